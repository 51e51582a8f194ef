#include "chaos/calibration/model/reply.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proxy/base/array.h"
#include "proxy/base/random.h"

#define DIGITS "0123456789"
#define BLANKS " \t\r\n"
#define SEPARATORS BLANKS "\"'\\,;:=|(){}[]<>"

enum { DISTINCT_LENGTH = 9 }; /* An argument of this length does not occur by chance. */
enum { ENCODED_MAX = 28 };    /* the length of the longest number in base64 */

struct scanner {
    const struct reply_source *source;
    struct reply *reply;
    const char *at;
    const char *string_end; /* the closing quote of a string that is split into words, or NULL */
    const char *label, *key;
    unsigned line, depth, brackets;
};

static bool parse_decimal(const char *text, struct reply_word *word)
{
    char *end;
    text += *text == '$';
    if (!isdigit((unsigned char)text[*text == '-']))
        return false;
    errno = 0;
    int64_t number = strtoll(text, &end, 10);
    const char *fraction = *end == '.' ? end + 1 : end;
    if (errno || number == INT64_MIN || fraction[strspn(fraction, DIGITS)])
        return false;
    word->has_fraction = fraction[strspn(fraction, "0")] != '\0';
    word->number = number - (word->has_fraction && *text == '-');
    return true;
}

static bool parse_base64(const char *text, struct reply_word *word)
{
    static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz" DIGITS;
    char decoded[ENCODED_MAX] = "";
    size_t length = strlen(text), count = 0, letters = strspn(text, alphabet);
    unsigned bits = 0, bit_count = 0;
    if (length % 4 || length > ENCODED_MAX || text[letters + strspn(text + letters, "=")])
        return false;
    for (size_t i = 0; i < letters; i++) {
        bits = bits << 6 | (unsigned)(strchr(alphabet, text[i]) - alphabet);
        bit_count += 6;
        if (bit_count >= 8) {
            bit_count -= 8;
            decoded[count++] = (char)(bits >> bit_count & 0xff);
        }
    }
    return strlen(decoded) == count && parse_decimal(decoded, word);
}

static bool repeats(const struct reply_word *word, const char *argument)
{
    struct reply_word sent = {0};
    bool is_number = parse_decimal(argument, &sent);
    if (strlen(argument) < DISTINCT_LENGTH)
        return !is_number && *argument && strcmp(word->text, argument) == 0;
    return strstr(word->text, argument) ||
           (is_number && word->kind == REPLY_NUMBER && word->number == sent.number);
}

static void classify(const struct reply_source *source, struct reply_word *word)
{
    if (parse_decimal(word->text, word) || parse_base64(word->text, word))
        word->kind = REPLY_NUMBER;
    else
        word->kind = strpbrk(word->text, DIGITS) ? REPLY_CODE : REPLY_TEXT;
    for (size_t i = 0; i < source->echo_count && !word->echo; i++)
        if (repeats(word, source->echoes[i].text))
            word->echo = source->echoes[i].name;
    if (word->echo)
        word->kind = REPLY_TEXT;
}

/* The words with one label form a chain, in which each place follows from the previous one. */
static void assign_place(struct reply *reply, struct reply_word *word)
{
    uint64_t previous = 0;
    for (size_t i = reply->count; !previous && i-- > 0;)
        if (!reply->words[i].is_key && strcmp(reply->words[i].label, word->label) == 0)
            previous = reply->words[i].place;
    word->place = (uint32_t)random_key_fold_text(previous, word->label) | 1;
    if (!*word->label)
        reply->outline++;
    else if (!previous)
        reply->outline += random_key_fold_text(0, word->label);
}

static void add_word(struct scanner *self, const char *text, size_t length)
{
    struct reply *reply = self->reply;
    const struct reply_word *last = reply->count ? &reply->words[reply->count - 1] : NULL;
    char next = self->at[strspn(self->at, " ")];
    struct reply_word word = {.text = memory_must(strndup(text, length)),
                              .label = self->label,
                              .name = self->key,
                              .is_key = next == ':' || next == '=',
                              .line = self->line,
                              .depth = self->depth,
                              .brackets = self->brackets};
    classify(self->source, &word);
    if (!*word.label && last && last->line == word.line && last->kind == REPLY_TEXT)
        word.name = last->text;
    if (word.is_key) {
        self->key = word.text;
        self->label = word.echo ?: word.kind == REPLY_TEXT ? word.text : "#";
    } else {
        assign_place(reply, &word);
    }
    ARRAY_APPEND(reply->words, reply->count, word);
}

/* A string without spaces is one word, whatever its punctuation. */
static void scan_quote(struct scanner *self)
{
    const char *quote = self->at++, *end = self->at;
    if (self->string_end && quote <= self->string_end)
        return;
    while (*end && *end != '"' && *end != '\n')
        end += end[0] == '\\' && end[1] ? 2 : 1;
    if (*end != '"')
        return;
    self->string_end = end;
    if (quote + 1 + strcspn(quote + 1, BLANKS "\\\"") < end)
        return;
    self->at = end + 1;
    add_word(self, quote + 1, (size_t)(end - quote - 1));
}

static bool has_form(const char *text, const char *form)
{
    for (; *form; text++, form++)
        if (*form == '0' ? !isdigit((unsigned char)*text) : *text != *form)
            return false;
    return true;
}

/* A time of day, a URL, an address and the padding of base64 stay in one piece. */
static size_t measure_word(const char *text)
{
    size_t length = strcspn(text, SEPARATORS);
    bool is_address = has_form(text, "0") && strspn(text, DIGITS ".") == length &&
                      memchr(text, '.', length) != memrchr(text, '.', length);
    bool is_time = length >= 2 && has_form(text + length - 2, "00:00:00");
    if (is_address || is_time || has_form(text + length, "://"))
        while (text[length] == ':')
            length += 1 + strcspn(text + length + 1, SEPARATORS);
    size_t padding = strspn(text + length, "=");
    if (padding && (length + padding) % 4 == 0 && strchr(BLANKS, text[length + padding]))
        length += padding;
    return length;
}

static void scan_word(struct scanner *self)
{
    const char *text = self->at;
    size_t length = measure_word(text);
    bool has_content = false;
    self->at += length;
    for (size_t i = 0; i < length; i++)
        has_content |= isalnum((unsigned char)text[i]) || (unsigned char)text[i] > '~';
    /* redis-cli numbers the elements of a list, as in `1) "alice"`. */
    bool is_numbering = strspn(text, DIGITS) == length && has_form(self->at, ") ") && !self->depth;
    if (has_content && !is_numbering)
        add_word(self, text, length - (text[length - 1] == '.'));
}

static void scan_separator(struct scanner *self)
{
    char separator = *self->at++;
    if (strchr("{[(", separator))
        self->depth++;
    else if (strchr("}])", separator) && self->depth)
        self->depth--;
    self->brackets += strchr("{[()]}", separator) != NULL;
    self->line += separator == '\n';
    if (separator == '\n' && !self->depth)
        self->label = self->key = "";
}

void reply_parse(const struct reply_source *source, struct reply *reply)
{
    const char *text = source->text + strspn(source->text, BLANKS);
    size_t length = strlen(text);
    while (length && strchr(BLANKS, text[length - 1]))
        length--;
    uint64_t statuses =
        random_key_fold((uint64_t)source->exit_status, (uint64_t)source->http_status);
    *reply = (struct reply){.text = memory_must(strndup(text, length)),
                            .outline = random_key_fold(statuses, source->error_signs),
                            .error_signs = source->error_signs};
    struct scanner self = {source, reply, reply->text, .label = "", .key = ""};
    while (*self.at && reply->count < REPLY_WORDS_MAX) {
        if (*self.at == '"')
            scan_quote(&self);
        else if (strchr(SEPARATORS, *self.at))
            scan_separator(&self);
        else
            scan_word(&self);
    }
    reply->is_too_long = *self.at != '\0';
}

void reply_free(struct reply *reply)
{
    for (size_t i = 0; i < reply->count; i++)
        free(reply->words[i].text);
    free(reply->words);
    free(reply->text);
    *reply = (struct reply){0};
}

const struct reply_word *reply_find(const struct reply *reply, uint32_t place)
{
    for (size_t i = 0; place && i < reply->count; i++)
        if (reply->words[i].place == place)
            return &reply->words[i];
    return NULL;
}

bool reply_find_number(const struct reply *reply, uint32_t place, int64_t *number)
{
    const struct reply_word *word = reply_find(reply, place);
    if (!word || word->kind != REPLY_NUMBER)
        return false;
    *number = word->number;
    return true;
}

static bool lists_part(const char *const *parts, const char *part, size_t length)
{
    for (; *parts; parts++) {
        size_t wanted = strcspn(*parts, "*");
        bool fits = (*parts)[wanted] ? length >= wanted : length == wanted;
        if (fits && strncasecmp(part, *parts, wanted) == 0)
            return true;
    }
    return false;
}

bool reply_name_has(const char *name, const char *const *parts)
{
    const unsigned char *at = (const unsigned char *)name;
    while (*at) {
        size_t length = 1;
        while (isalpha(at[0]) && isalpha(at[length]) &&
               !(islower(at[length - 1]) && isupper(at[length])))
            length++;
        if (lists_part(parts, (const char *)at, length))
            return true;
        at += length;
    }
    return false;
}

static bool is_date(const char *text)
{
    static const char names[] = "Mon Tue Wed Thu Fri Sat Sun Jan Feb Mar Apr May Jun Jul Aug Sep "
                                "Oct Nov Dec";
    if (has_form(text, "0000-00-00") || has_form(text, "00:00:00"))
        return true;
    return strlen(text) == 3 && isupper((unsigned char)*text) && strstr(names, text);
}

bool reply_is_time(const struct reply_word *word)
{
    static const char *const parts[] = {
        "time*",  "ts",   "at",      "now",      "date",      "expir*", "ttl", "deadline", "until",
        "uptime", "took", "elapsed", "duration", "ms",        "us",     "ns",  "millis*",  "nanos*",
        "sec",    "secs", "seconds", "latency",  "remaining", "clock",  NULL};
    return is_date(word->text) || reply_name_has(word->name, parts);
}

bool reply_names_request(const struct reply_word *word)
{
    static const char *const parts[] = {"req",    "reqid", "request*",    "rid",
                                        "trace*", "span",  "correlation", NULL};
    return reply_name_has(word->name, parts);
}

bool reply_names_server(const struct reply_word *word)
{
    static const char *const parts[] = {"leader", "primary",  "master",  "coordinator", "node",
                                        "server", "member",   "host*",   "port",        "pid",
                                        "worker", "instance", "machine", "cluster",     "served",
                                        "term",   "shard",    "role",    "datacenter",  NULL};
    return reply_name_has(word->name, parts);
}
