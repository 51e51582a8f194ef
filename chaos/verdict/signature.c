#include "chaos/verdict/signature.h"

#include <ctype.h>
#include <string.h>

#define DIGITS "0123456789"
#define HEX_DIGITS DIGITS "abcdefABCDEF"
#define PATH_ENDS " \t\"'`:,;()[]{}<>="
#define JOINERS " ,.:;-+/_%" /* These join the parts of a date, an address or a list. */

/* A long message is cut after a number of bytes, which leaves more words if its numbers are short.
 * Only the beginning of a signature is therefore reliable. */
enum { SIGNATURE_BYTES = 256, IDENTIFIER_LETTERS = 4 };

static bool is_letter_or_digit(char byte)
{
    return isalnum((unsigned char)byte) || (unsigned char)byte >= 0x80;
}

static size_t measure_word(const char *at)
{
    size_t length = 0;
    while (is_letter_or_digit(at[length]))
        length++;
    return length;
}

/* The list has a space on both sides of each word. */
static bool is_listed(const char *list, const char *word, size_t length)
{
    for (const char *at = list; length && (at = strchr(at, ' ')); at++)
        if (strncmp(at + 1, word, length) == 0 && at[length + 1] == ' ')
            return true;
    return false;
}

/* Returns the length of the directories with which a path begins here, or 0. */
static size_t measure_directories(const char *message, const char *at)
{
    size_t length = 0, slashes = 0;
    if (at > message && !strchr(PATH_ENDS, at[-1]))
        return 0;
    for (size_t i = 0; at[i] && !strchr(PATH_ENDS, at[i]); i++) {
        slashes += at[i] == '/';
        length = at[i] == '/' && at[i + 1] && !strchr(PATH_ENDS, at[i + 1]) ? i + 1 : length;
    }
    return slashes > 1 || at[0] == '/' || at[0] == '.' ? length : 0;
}

/* Returns the length of an extension with a line number, such as ".c:12", that begins here. */
static size_t measure_source_line(const char *at)
{
    static const char extensions[] = " c cc cpp cxx cs d erl ex go h hh hpp java js jl kt lua mjs "
                                     "ml php pl py rb rs scala sh swift ts zig ";
    static const char *const separators[] = {":",       "\", line ", "\" on line ",
                                             ", line ", " line ",    "\",\"line\":"};
    if (*at != '.' || !is_listed(extensions, at + 1, measure_word(at + 1)))
        return 0;
    size_t length = 1 + measure_word(at + 1);
    for (size_t i = 0; i < sizeof(separators) / sizeof(separators[0]); i++) {
        size_t number = length + strlen(separators[i]);
        if (strncmp(at + length, separators[i], strlen(separators[i])) == 0 &&
            isdigit((unsigned char)at[number]))
            return number + strspn(at + number, DIGITS);
    }
    return 0;
}

static size_t measure_node_name(const char *at, const struct experiment_cluster *cluster)
{
    size_t longest = 0;
    for (size_t i = 0; i < cluster->node_count; i++) {
        size_t length = strlen(cluster->nodes[i]);
        if (length > longest && strncmp(at, cluster->nodes[i], length) == 0 &&
            !is_letter_or_digit(at[length]))
            longest = length;
    }
    return longest;
}

/* Returns the length of the signature up to its last placeholder if only joiners follow, or 0. */
static size_t find_last_placeholder(const struct text *out)
{
    size_t length = out->length;
    while (length > 0 && strchr(JOINERS, out->data[length - 1]))
        length--;
    return length > 0 && out->data[length - 1] == '#' ? length : 0;
}

/* A series of varying parts gets one placeholder, because its length varies too. */
static void append_placeholder(struct text *out)
{
    size_t length = find_last_placeholder(out);
    bool continues = length > 0;
    if (!continues)
        length = out->length - (out->length && out->data[out->length - 1] == '-'); /* a sign */
    if (length < out->length)
        out->data[out->length = length] = '\0';
    if (!continues)
        text_append(out, "#");
}

/* Returns how many bytes at the beginning of a word stay the same, as "conn" does in "conn12". */
static size_t measure_constant(const char *word, size_t length, const struct text *out)
{
    static const char dates[] = " Mon Tue Wed Thu Fri Sat Sun Jan Feb Mar Apr May Jun Jul Aug Sep "
                                "Oct Nov Dec AM PM ";
    size_t letters = 0;
    while (letters < length && !isdigit((unsigned char)word[letters]))
        letters++;
    bool continues_number = find_last_placeholder(out) && (length > 1 || word[-1] == ':');
    bool is_hexadecimal = strspn(word, HEX_DIGITS) == length &&
                          (letters < length || length >= IDENTIFIER_LETTERS || continues_number);
    bool is_temporary = length > strlen("tmp") && strncmp(word, "tmp", strlen("tmp")) == 0;
    bool is_mixed = letters + strspn(word + letters, DIGITS) < length;
    return is_hexadecimal || is_temporary || is_mixed || is_listed(dates, word, length) ? 0
                                                                                        : letters;
}

/* Appends what stays of the part of the message that begins here, and returns its length. */
static size_t append_part(const char *at, const struct experiment_cluster *cluster,
                          struct text *out)
{
    size_t length = measure_word(at), name = length ? measure_node_name(at, cluster) : 0;
    if (length) {
        size_t constant = name ? 0 : measure_constant(at, length, out);
        text_append_bytes(out, at, constant);
        if (constant < length)
            append_placeholder(out);
        return name ?: length;
    }
    if (isspace((unsigned char)*at)) { /* Padding depends on the width of a number. */
        if (out->length && !strchr(" [(", out->data[out->length - 1]))
            text_append(out, " ");
        return 1;
    }
    length = measure_source_line(at) ?: 1;
    text_append_bytes(out, at, length);
    return length;
}

struct text signature_of(const char *message, const struct experiment_cluster *cluster)
{
    struct text out = {0};
    for (const char *at = message; *at && out.length < SIGNATURE_BYTES;)
        at += measure_directories(message, at) ?: append_part(at, cluster, &out);
    return out;
}
