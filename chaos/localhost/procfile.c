/* Both files are read as foreman reads them, but a line of the Procfile that foreman would skip is
 * refused, because the cluster would lack a node. In .env, Sever also understands what a shell and
 * the dotenv libraries agree on: `export`, comments after a value, and quoted values of several
 * lines. Like foreman, it expands no variables there. */
#include "chaos/localhost/procfile.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/localhost.h"
#include "chaos/experiment/service.h"
#include "proxy/base/array.h"
#include "proxy/base/text_file.h"

#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
#define WORD LETTERS "0123456789_"
#define SPACE " \t\r"
#define EXPECTED_COMMAND "expected a label and a command, such as web: ./server --port 8000"

enum { FILE_BYTES_MAX = 1 << 20, STEM_MAX = RULESET_NAME_MAX - 8 };

struct parser {
    struct procfile *file;
    const char *path;
    unsigned number;     /* the number of the current line */
    unsigned bad_number; /* This is the first line that is no command, or 0. */
};

bool procfile_is_named(const char *path)
{
    const char *name = basename(path), *suffix = strrchr(name, '.') ?: "";
    return strcasestr(name, "procfile") && strcmp(suffix, ".yaml") != 0 &&
           strcmp(suffix, ".yml") != 0 && strcmp(suffix, ".json") != 0;
}

static const char *skip_space(const char *at)
{
    return at + strspn(at, SPACE);
}

static const char *trim_end(const char *start, const char *end)
{
    while (end > start && strchr(SPACE, end[-1]))
        end--;
    return end;
}

static char *copy_trimmed(const char *start, const char *end)
{
    return memory_must(strndup(start, (size_t)(trim_end(start, end) - start)));
}

static void warn(const struct parser *parser, const char *what)
{
    text_append(&parser->file->warnings, "%s:%u: %s\n", basename(parser->path), parser->number,
                what);
}

/* ---- commands -------------------------------------------------------------------------------- */

/* Returns the end of the line. */
static const char *read_command(struct parser *parser, const char *label)
{
    const char *end = strchrnul(label, '\n');
    const char *colon = skip_space(label + strspn(label, WORD "-."));
    if (colon == label || *colon != ':' || skip_space(colon + 1) == end) {
        parser->bad_number = parser->bad_number ?: parser->number;
        return end;
    }
    const struct procfile_line line = {.key = copy_trimmed(label, colon),
                                       .value = copy_trimmed(skip_space(colon + 1), end)};
    ARRAY_APPEND(parser->file->lines, parser->file->count, line);
    return end;
}

const struct procfile_line *procfile_find_node(const struct procfile *file, const char *node)
{
    for (size_t i = 0; i < file->count; i++)
        if (file->lines[i].node && strcmp(file->lines[i].node, node) == 0)
            return &file->lines[i];
    return NULL;
}

/* A node's name is a host name in the lab, and names a directory beside the run's `clocks`. */
static bool is_available(const struct procfile *file, const char *name)
{
    static const char *const loopback_names[] = {"localhost", "ip6-localhost", "ip6-loopback"};
    for (size_t i = 0; i < sizeof(loopback_names) / sizeof(loopback_names[0]); i++)
        if (strcasecmp(name, loopback_names[i]) == 0)
            return false;
    if (!isalnum((unsigned char)*name) || !strpbrk(name, LETTERS) ||
        strlen(name) >= RULESET_NAME_MAX)
        return false;
    if (strcmp(name, LOCALHOST_LAUNCHER) == 0 || strcmp(name, "clocks") == 0)
        return false;
    return !service_name_is_taken(name) && !procfile_find_node(file, name);
}

/* Appends a number to the label, as the translation of a Compose file does. */
static char *make_name(const struct procfile *file, const char *label)
{
    const char *stem = label + strspn(label, "-_.");
    char name[RULESET_NAME_MAX + TEXT_DECIMAL_MAX] = "";
    const char *letter = strpbrk(stem, LETTERS);
    if (!letter || letter - stem >= STEM_MAX)
        stem = "line";
    char separator = strcmp(stem, "client") == 0 ? '_' : '-';
    for (unsigned number = 1; !is_available(file, name); number++)
        snprintf(name, sizeof(name), "%.*s%c%u", STEM_MAX, stem, separator, number);
    return memory_copy_text(name);
}

/* The usable labels come first, so that no new name displaces one of them. */
static void name_nodes(struct procfile *file)
{
    for (size_t i = 0; i < file->count; i++)
        if (is_available(file, file->lines[i].key))
            file->lines[i].node = memory_copy_text(file->lines[i].key);
    for (size_t i = 0; i < file->count; i++)
        if (!file->lines[i].node)
            file->lines[i].node = make_name(file, file->lines[i].key);
}

/* ---- variables ------------------------------------------------------------------------------- */

/* Returns whether a value ends here, because its line ends or a comment begins. */
static bool ends_value(const char *at)
{
    const char *next = skip_space(at);
    return !*next || *next == '\n' || (*next == '#' && next > at);
}

/* Returns the next quote of the same kind that is not escaped, or NULL. */
static const char *find_next_quote(const char *quote)
{
    for (const char *at = quote + 1; *at; at++) {
        if (*at == *quote)
            return at;
        if (*quote == '"' && *at == '\\' && at[1])
            at++;
    }
    return NULL;
}

/* Returns the quote that ends the value, or NULL if there is none. */
static const char *find_closing_quote(const char *opening)
{
    const char *quote = find_next_quote(opening), *end = strchrnul(opening, '\n');
    if (quote && ends_value(quote + 1))
        return quote;
    /* Within one line, foreman also accepts inner quotes, and a backslash before the last one. */
    for (; quote && quote < end; quote = find_next_quote(quote))
        if (ends_value(quote + 1))
            return quote;
    const char *last = trim_end(opening, end) - 1;
    return last > opening && *last == *opening ? last : NULL;
}

static char *unquote(const char *opening, const char *closing)
{
    char *value = memory_allocate_zeroed((size_t)(closing - opening), 1), *out = value;
    for (const char *at = opening + 1; at < closing; at++) {
        bool is_escaped = *opening == '"' && *at == '\\' && at + 1 < closing;
        if (is_escaped)
            at++;
        if (at[0] == '\r' && at[1] == '\n')
            at++;
        if (is_escaped && *at == 'n')
            *out++ = '\n';
        else if (!is_escaped || *at != '\n') /* A backslash joins two lines. */
            *out++ = *at;
    }
    return value;
}

/* Reads what follows the equals sign, and returns the end of its last line. */
static const char *read_value(const struct parser *parser, const char *text, char **value)
{
    const char *start = skip_space(text), *end = text;
    if (*start == '"' || *start == '\'') {
        const char *closing = find_closing_quote(start);
        if (closing) {
            *value = unquote(start, closing);
            return strchrnul(closing, '\n');
        }
        warn(parser, "no quote ends this value, so it keeps its quotes, as it does under foreman");
    }
    while (!ends_value(end))
        end = skip_space(end) + 1;
    *value = end > start ? copy_trimmed(start, end) : memory_copy_text("");
    return strchrnul(end, '\n');
}

/* Returns the end of the variable's last line. */
static const char *read_variable(const struct parser *parser, const char *name)
{
    if (strncmp(name, "export", 6) == 0 && isblank((unsigned char)name[6]))
        name = skip_space(name + 6);
    const char *equals = skip_space(name + strspn(name, WORD "."));
    if (equals == name || *equals != '=') {
        warn(parser, "this line is skipped: expected a variable, such as PORT=8000");
        return strchrnul(name, '\n');
    }
    struct procfile_line line = {.key = copy_trimmed(name, equals)};
    const char *end = read_value(parser, equals + 1, &line.value);
    ARRAY_APPEND(parser->file->lines, parser->file->count, line);
    return end;
}

/* ---- files ----------------------------------------------------------------------------------- */

static void read_lines(struct parser *parser, const char *at, enum procfile_kind kind)
{
    while (*(at = skip_space(at))) {
        const char *end = strchrnul(at, '\n');
        if (strncmp(at, "$ ", 2) == 0) /* The line was copied with its prompt. */
            at = skip_space(at + 1);
        if (at < end && *at != '#')
            end = kind == PROCFILE_COMMANDS ? read_command(parser, at) : read_variable(parser, at);
        for (; at <= end && *at; at++)
            parser->number += *at == '\n';
    }
}

/* A carriage return alone ends a line too. If other lines end with a line feed, one between quotes
 * is data. */
static void convert_line_ends(char *text)
{
    bool has_line_feeds = strchr(text, '\n') != NULL;
    char quote = '\0';
    for (char *at = text, *line = text; *at; at++) {
        bool is_alone = *at == '\r' && at[strspn(at, "\r")] != '\n';
        if (is_alone && (!quote || !has_line_feeds))
            *at = '\n';
        if (*at == '\n')
            line = at + 1;
        if (*at == '\n' || *at == quote)
            quote = '\0';
        else if (!quote && strchr("'\"", *at) && *skip_space(line) != '#')
            quote = *at;
    }
}

int procfile_parse(const char *text, size_t length, const char *path, enum procfile_kind kind,
                   struct procfile *file, struct error *error)
{
    *file = (struct procfile){0};
    if (memchr(text, '\0', length))
        return error_set_at(error, -EINVAL, path, "the file is not text: save it as UTF-8");
    char *copy = memory_must(strndup(text, length));
    char *start = copy + text_mark_length(copy, length);
    convert_line_ends(start);
    struct parser parser = {.file = file, .path = path, .number = 1};
    read_lines(&parser, start, kind);
    free(copy);
    if (kind == PROCFILE_VARIABLES)
        return 0;
    if (!file->count)
        return error_set_at(error, -EINVAL, path, "the file has no commands: " EXPECTED_COMMAND);
    if (file->count > EXPERIMENT_NODES_MAX)
        return error_set_at(error, -EINVAL, path,
                            "a cluster has at most %d nodes: remove some lines",
                            EXPERIMENT_NODES_MAX);
    name_nodes(file);
    if (parser.bad_number)
        return error_set_at(error, -EINVAL, path,
                            "line %u: " EXPECTED_COMMAND ". Correct the line, or begin it with #",
                            parser.bad_number);
    return 0;
}

int procfile_read(const char *path, enum procfile_kind kind, struct procfile *file,
                  struct error *error)
{
    struct text text = {0};
    *file = (struct procfile){0};
    int code = text_file_read(path, FILE_BYTES_MAX, &text, error)
                   ?: procfile_parse(text_get(&text), text.length, path, kind, file, error);
    text_free(&text);
    return code;
}

void procfile_free(struct procfile *file)
{
    for (size_t i = 0; i < file->count; i++) {
        free(file->lines[i].key);
        free(file->lines[i].value);
        free(file->lines[i].node);
    }
    free(file->lines);
    text_free(&file->warnings);
}
