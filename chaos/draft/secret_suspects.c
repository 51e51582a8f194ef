#include "chaos/draft/secret_suspects.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/array.h"
#include "proxy/base/text.h"

#define SEPARATORS " \t;&|(){},?'\""
#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define UPPER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS "0123456789"
#define NAME_CHARACTERS LOWER UPPER DIGITS "_-."

enum { TOKEN_BYTES_MIN = 20, TOKEN_DIGITS_MIN = 2, KEY_BYTES_MIN = 12 };

struct search {
    const char *start;
    struct suspects found;
};

static void add(struct search *search, const char *value, size_t length, const char *label,
                bool is_ordinary)
{
    struct suspect suspect = {(size_t)(value - search->start), length, memory_copy_text(label),
                              is_ordinary};
    ARRAY_APPEND(search->found.items, search->found.count, suspect);
}

/* ---- names ----------------------------------------------------------------------------------- */

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

static bool is_listed(const char *text, size_t length, const char *const *words)
{
    for (; *words; words++)
        if (strlen(*words) == length && strncasecmp(text, *words, length) == 0)
            return true;
    return false;
}

static bool contains_any(const char *name, const char *const *parts)
{
    for (; *parts; parts++)
        if (strcasestr(name, *parts))
            return true;
    return false;
}

/* Ignores case and punctuation, so that X-Api-Key ends in "apikey". */
static bool ends_with_any(const char *name, const char *const *endings)
{
    struct text letters = {0};
    bool found = false;
    for (; *name; name++)
        text_append_bytes(&letters, name, isalnum((unsigned char)*name) != 0);
    for (size_t at = 0; at < letters.length; at++)
        found |= is_listed(letters.data + at, letters.length - at, endings);
    text_free(&letters);
    return found;
}

bool suspects_name_is_public(const char *name)
{
    const char *last_word = name + strlen(name);
    while (last_word > name && isalnum((unsigned char)last_word[-1]))
        last_word--;
    return strcmp(name, "PWD") == 0 ||
           is_listed(last_word, strlen(last_word),
                     WORDS("user", "username", "logname", "port", "host", "hostname", "home", "dir",
                           "file", "path", "sock", "oldpwd", "xauthority", "askpass", "name",
                           "email", "date", "prefix", "type", "method", "mode", "plugin", "header",
                           "algorithm", "domain"));
}

/* etcd's cluster token only tells clusters apart. */
bool suspects_name_is_secret(const char *name)
{
    bool is_signature = is_listed(name, strlen(name), WORDS("sig"));
    return (is_signature ||
            contains_any(name, WORDS("pass", "pwd", "secret", "token", "key", "auth", "cookie",
                                     "credential", "license", "jwt", "signature", "hmac"))) &&
           !contains_any(name, WORDS("-no-", "empty", "bypass", "idempotency", "keyspace",
                                     "cluster-token", "cluster_token")) &&
           !suspects_name_is_public(name);
}

bool suspects_name_is_password(const char *name)
{
    return suspects_name_is_secret(name) &&
           ends_with_any(name, WORDS("password", "passwd", "passphrase", "pass", "pwd", "secret",
                                     "token", "authorization", "cookie", "masterauth", "apikey",
                                     "accesskey", "secretkey", "masterkey"));
}

/* ---- values ---------------------------------------------------------------------------------- */

struct literal {
    const char *start; /* This is NULL if there is no literal. */
    size_t length;
};

/* There is no literal if the value is empty, or comes from a variable, a placeholder, a command or
 * a file. `quote` has opened the value, or is NUL. */
static struct literal measure_literal(const char *value, char quote)
{
    if (strchr("`\"' ;&|{", *value) || (*value == '$' && quote != '\''))
        return (struct literal){0};
    size_t length = strcspn(value, quote ? (char[]){quote, '\0'} : " \t\"'`;&|<>)");
    if (length && value[length - 1] == '\\' && value[length] == '"')
        length--;
    return (struct literal){value, length};
}

static struct literal find_literal(const char *value)
{
    value += *value == '\\';
    char quote = *value == '"' || *value == '\'' ? *value++ : '\0';
    size_t length = strcspn(value, " ");
    if (value[length] && is_listed(value, length, WORDS("Bearer", "Basic", "Token", "ApiKey")))
        value += length + 1;
    return measure_literal(value, quote);
}

/* A value with a placeholder differs in each request, so it is the load's data. */
static void add_literal(struct search *search, struct literal literal, const char *label)
{
    if (!literal.start)
        return;
    char *value = memory_must(strndup(literal.start, literal.length));
    bool is_setting =
        is_listed(value, literal.length, WORDS("yes", "no", "true", "false", "null", "none"));
    if (!is_setting && !contains_any(value, WORDS("{key}", "{value}", "{env.", "{var.")))
        add(search, literal.start, literal.length, label, false);
    free(value);
}

/* A user without a password is a secret only if it is as long as a token. */
static void examine_urls(struct search *search, const char *line)
{
    for (const char *at = line; (at = strstr(at, "://"));) {
        at += strlen("://");
        const char *end = memrchr(at, '@', strcspn(at, "/ \"'"));
        const char *colon = end ? memchr(at, ':', (size_t)(end - at)) : NULL;
        const char *value = colon ? colon + 1 : at;
        if (end && end > value && !strchr("${`", *value) && (colon || end - at >= TOKEN_BYTES_MIN))
            add_literal(search, (struct literal){value, (size_t)(end - value)}, "a URL's password");
    }
}

/* Some APIs take their key as the user, with an empty password. */
static void examine_login(struct search *search, const char *text, const char *label)
{
    char quote = *text == '"' || *text == '\'' ? *text++ : '\0';
    size_t length = strcspn(text, ": ");
    if (text[length] != ':')
        return;
    if (strchr(" '\"", text[length + 1]))
        add_literal(search, (struct literal){measure_literal(text, quote).start, length}, label);
    else
        add_literal(search, measure_literal(text + length + 1, quote), label);
}

/* A browser also sends cookies such as theme=dark. */
static void examine_cookies(struct search *search, const char *text, const char *label)
{
    text += strspn(text, "\\\"'");
    for (size_t length; (length = strspn(text, NAME_CHARACTERS)) && text[length] == '=';) {
        char *name = memory_must(strndup(text, length));
        struct literal literal = measure_literal(text + length + 1, '\0');
        bool is_login = suspects_name_is_secret(name) || contains_any(name, WORDS("sess", "id"));
        if (is_login || literal.length >= KEY_BYTES_MIN)
            add_literal(search, literal, label);
        free(name);
        text += strcspn(text, "; \"'");
        if (*text != ';')
            return;
        text += strspn(text, "; ");
    }
}

static void examine_password(struct search *search, const char *text, const char *label)
{
    add_literal(search, find_literal(text), label);
}

/* Returns the end of the command that begins here. */
static const char *find_command_end(const char *at)
{
    for (char quote = '\0'; *at && (quote || !strchr(";|&", *at)); at++)
        if (*at == quote)
            quote = '\0';
        else if (!quote && strchr("'\"", *at))
            quote = *at;
    return at;
}

/* These clients take a secret after an option whose name does not show it. */
static void examine_clients(struct search *search, const char *line)
{
    static const struct client {
        const char *program, *option;
        void (*examine)(struct search *search, const char *text, const char *label);
        bool is_attached; /* A word after a space is something else. */
    } clients[] = {{"redis-cli", " -a", examine_password, false},
                   {"valkey-cli", " -a", examine_password, false},
                   {"mysql", " -p", examine_password, true},
                   {"mariadb", " -p", examine_password, true},
                   {"mongosh", " -p", examine_password, false},
                   {"curl", " -u", examine_login, false},
                   {"curl", " --user", examine_login, false},
                   {"curl", " -b", examine_cookies, false},
                   {"curl", " --oauth2-bearer", examine_password, false},
                   {"http ", " -a", examine_login, false},
                   {"http ", " --auth", examine_login, false},
                   {"etcdctl", " --user", examine_login, false}};
    for (size_t i = 0; i < sizeof(clients) / sizeof(clients[0]); i++) {
        const struct client *client = &clients[i];
        struct text label = {0};
        text_append(&label, "%.*s%s", (int)strcspn(client->program, " "), client->program,
                    client->option);
        for (const char *command = line; (command = strstr(command, client->program)); command++) {
            const char *end = find_command_end(command);
            for (const char *at = command; (at = strstr(at, client->option)) && at < end;) {
                at += strlen(client->option);
                at += client->is_attached ? 0 : strspn(at, " =");
                if (*at != '-')
                    client->examine(search, at, label.data);
            }
        }
        text_free(&label);
    }
}

/* A name such as `key` or --auth often has a harmless value, such as a word or a file's name. */
static bool looks_generated(struct literal literal)
{
    const char *dot = memrchr(literal.start, '.', literal.length);
    bool is_file = dot && (size_t)(dot - literal.start) + sizeof(".json") > literal.length;
    return literal.length >= KEY_BYTES_MIN && strcspn(literal.start, DIGITS) < literal.length &&
           !is_file && !memchr(literal.start, '{', literal.length);
}

/* The name may be a variable, an option, a header or a key of a configuration file. `rest` is what
 * follows it on its line. */
static void examine_name(struct search *search, const char *name, const char *rest)
{
    size_t quotes = strspn(rest, "\\\"'");
    bool is_member = quotes && rest[quotes] == ':';
    rest += is_member ? quotes : 0;
    bool is_option = *name == '-';
    bool is_variable = *rest == '=' && !is_option;
    bool is_keyword = is_listed(name, strlen(name), WORDS("password", "requirepass", "masterauth"));
    bool takes_next_word = *rest == ' ' && (is_option || is_keyword);
    if (*rest != '=' && *rest != ':' && !takes_next_word)
        return;
    const char *text = is_variable ? rest + 1 : rest + 1 + strspn(rest + 1, " ");
    struct literal literal = find_literal(text);
    if (!literal.start || (takes_next_word && *literal.start == '-'))
        return;
    bool is_path = *literal.start == '/' || strncmp(literal.start, "./", 2) == 0;
    bool is_text = !is_path && (!is_member || literal.start > text);
    if (strcasestr(name, "cookie") && literal.start[strspn(literal.start, NAME_CHARACTERS)] == '=')
        examine_cookies(search, literal.start, name);
    else if (is_text && (suspects_name_is_password(name) ||
                         (suspects_name_is_secret(name) && looks_generated(literal))))
        add_literal(search, literal, name);
    else if (is_variable)
        add(search, literal.start, literal.length, name, true);
}

static bool is_found(const struct search *search, const char *at)
{
    for (size_t i = 0; i < search->found.count; i++) {
        const struct suspect *suspect = &search->found.items[i];
        const char *value = search->start + suspect->offset;
        if (!suspect->is_ordinary && at >= value && at < value + suspect->length)
            return true;
    }
    return false;
}

/* A hash or an ID rarely has both cases, and the name of a class has hardly any digits. */
static bool looks_random(const char *word, size_t length)
{
    size_t digits = 0;
    for (size_t i = 0; i < length; i++)
        digits += isdigit((unsigned char)word[i]) != 0;
    return length >= TOKEN_BYTES_MIN && digits >= TOKEN_DIGITS_MIN &&
           strcspn(word, LOWER) < length && strcspn(word, UPPER) < length;
}

/* A token may have a prefix, as in sk_live_. */
static void examine_random_words(struct search *search, const char *line)
{
    for (const char *at = line; *at;) {
        size_t length = strspn(at, LOWER UPPER DIGITS "_-");
        bool is_token = false;
        for (size_t k = 0, size; k < length; k += size + 1) {
            size = strspn(at + k, LOWER UPPER DIGITS);
            is_token |= looks_random(at + k, size) && !is_found(search, at + k);
        }
        if (is_token && *at != '-')
            add(search, at, length, "a token", false);
        at += length ?: 1;
    }
}

static void examine_line(struct search *search, const char *line)
{
    for (const char *at = line; *(at += strspn(at, SEPARATORS));) {
        char *name = memory_must(strndup(at, strspn(at, NAME_CHARACTERS)));
        if (*name)
            examine_name(search, name, at + strlen(name));
        /* The value of an option may have a name too, as in --data=token=a. */
        bool has_value = *name == '-' && at[strlen(name)] == '=';
        at += has_value ? strlen(name) + 1 : strcspn(at, SEPARATORS);
        free(name);
    }
    examine_clients(search, line);
    examine_urls(search, line);
    examine_random_words(search, line);
    const char *key = strstr(line, "PRIVATE KEY-----");
    if (key)
        add(search, key, 0, "a private key", false);
    /* Many shells keep such a line out of their history. Pasted lines are indented further. */
    if (line[0] == ' ' && isgraph((unsigned char)line[1]))
        add(search, line, 0, "a command that you began with a space", false);
}

struct suspects suspects_find(const char *commands)
{
    char *copy = memory_copy_text(commands), *rest = copy;
    struct search search = {.start = copy};
    for (const char *line; (line = strsep(&rest, "\n"));)
        examine_line(&search, line);
    free(copy);
    return search.found;
}

void suspects_note_argument(struct suspects *suspects, const char *commands, size_t offset,
                            size_t length)
{
    const char *word = commands + offset;
    size_t name_length = *word == '-' ? strspn(word, NAME_CHARACTERS) : 0;
    size_t value = offset + (name_length && word[name_length] == '=' ? name_length + 1 : 0);
    for (size_t i = 0; i < suspects->count; i++) {
        struct suspect *suspect = &suspects->items[i];
        if (suspect->offset == value && suspects_name_is_password(suspect->label))
            suspect->length = offset + length - value;
    }
}

void suspects_free(struct suspects *suspects)
{
    for (size_t i = 0; i < suspects->count; i++)
        free(suspects->items[i].label);
    free(suspects->items);
}
