#include "chaos/experiment/pasted.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/shell.h"
#include "proxy/base/text_file.h"

#define PROMPT "$ "
#define NO_BREAK_SPACE "\u00a0"
#define HAS_QUOTES "has typographic quotes: replace them with ' or \""

static bool begins_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

static bool begins_with_quote(const char *text)
{
    static const char *const quotes[] = {"\u2018", "\u2019", "\u201a", "\u201c",
                                         "\u201d", "\u201e", "\u00ab", "\u00bb"};
    for (size_t i = 0; i < sizeof(quotes) / sizeof(quotes[0]); i++)
        if (begins_with(text, quotes[i]))
            return true;
    return false;
}

static enum shell_quoting find_quoting(const char *command, const char *at)
{
    struct shell_syntax syntax;
    char *before = memory_must(strndup(command, (size_t)(at - command)));
    shell_scan(before, &syntax);
    enum shell_quoting quoting = syntax.quoting;
    shell_syntax_free(&syntax);
    free(before);
    return quoting;
}

/* The delimiter of a here-document must keep the line end that its last line has. */
void pasted_clean_command(const char *command, struct text *out)
{
    command += text_mark_length(command, strlen(command));
    const char *first = command + strspn(command, " \t\r\n");
    if (begins_with(first, PROMPT))
        command = first + strlen(PROMPT);
    bool keeps_line_ends = strstr(command, "<<") != NULL;
    for (const char *at = command; *at; at++) {
        bool ends_line = *at == '\r' && strchr("\n", at[strspn(at, "\r")]);
        if (!ends_line || keeps_line_ends || find_quoting(command, at) != SHELL_UNQUOTED)
            text_append_bytes(out, at, 1);
    }
}

/* Returns the last character before this place that is no space, or a line break. */
static char find_previous(const char *text, const char *at)
{
    while (at > text && at[-1] == ' ')
        at--;
    return (char)(at > text ? at[-1] : '\n');
}

/* Inside real quotes, a typographic one may be data, unless JSON or SQL would begin a string. */
static const char *find_at(const char *command, const char *at)
{
    char previous = find_previous(command, at);
    bool begins_word = at == command || isspace((unsigned char)at[-1]);
    const char *cause = NULL;
    if (*at == '\r')
        cause = "has a carriage return: end its lines with a line feed alone";
    else if (begins_with(at, PROMPT) && previous == '\n')
        cause = "has a line that begins with '$ ': remove that prompt";
    else if (begins_with(at, NO_BREAK_SPACE))
        cause = "has a no-break space (U+00A0): replace it with a space";
    else if (begins_word && (begins_with(at, "\u2013") || begins_with(at, "\u2014")))
        cause = "has a typographic dash: replace it with - or --";
    else if (begins_with_quote(at) && (at == command || !isalpha((unsigned char)at[-1])))
        cause = HAS_QUOTES;
    if (!cause)
        return NULL;
    enum shell_quoting quoting = find_quoting(command, at);
    bool opens_string = begins_with_quote(at) && strchr("{[(,:=", previous);
    return quoting == SHELL_UNQUOTED || (opens_string && quoting != SHELL_COMMENT) ? cause : NULL;
}

const char *pasted_find_in_command(const char *command)
{
    const char *cause = NULL;
    for (const char *at = command; *at && !cause; at++)
        cause = find_at(command, at);
    return cause;
}

#define VARIABLE(name)                                                                             \
    {"{" name "}",                                                                                 \
     "<" name ">",                                                                                 \
     "</" name ">",                                                                                \
     "${" name "}",                                                                                \
     "$" name,                                                                                     \
     name,                                                                                         \
     "has <" name ">, which Sever does not replace: write {" name "}",                             \
     "has the shell variable ${" name "}, which Sever does not set: write {" name "}"}

static const struct variable {
    const char *ours, *tag, *closing_tag, *braced, *bare, *name;
    const char *tag_cause, *shell_cause;
} variables[] = {VARIABLE("key"), VARIABLE("value"), VARIABLE("port")};

static bool has_own_spelling(const char *command, const struct variable *variable)
{
    for (const char *at = command; (at = strstr(at, variable->ours)); at++)
        if (at == command || at[-1] != '$')
            return true;
    return false;
}

static bool has_name(const char *command, const char *name)
{
    for (const char *at = command; (at = strstr(at, name)); at++)
        if (!isalnum((unsigned char)at[strlen(name)]) && at[strlen(name)] != '_')
            return true;
    return false;
}

/* This recognizes NAME=VALUE and `for NAME in`. */
static bool is_assigned(const char *command, const char *name)
{
    for (const char *at = command; (at = strstr(at, name)); at++) {
        const char *next = at + strlen(name);
        bool begins_word = at == command || strchr(" \n;(", at[-1]);
        if (begins_word && (*next == '=' || begins_with(next, " in ")))
            return true;
    }
    return false;
}

const char *pasted_find_in_request(const char *command)
{
    for (size_t i = 0; i < sizeof(variables) / sizeof(variables[0]); i++) {
        const struct variable *variable = &variables[i];
        if (has_own_spelling(command, variable))
            continue;
        if (strcasestr(command, variable->tag) && !strcasestr(command, variable->closing_tag))
            return variable->tag_cause;
        bool expands = strstr(command, variable->braced) || has_name(command, variable->bare);
        if (expands && !is_assigned(command, variable->name))
            return variable->shell_cause;
    }
    return pasted_find_in_command(command);
}

const char *pasted_find_in_value(const char *value)
{
    if (strcmp(value, "$") == 0 || begins_with(value, PROMPT))
        return "begins with '$ ': remove that prompt";
    if (*value && value[strlen(value) - 1] == '\r')
        return "ends with a carriage return: remove it";
    return begins_with_quote(value) ? HAS_QUOTES : NULL;
}

const char *pasted_find_in_script(const char *content)
{
    if (text_mark_length(content, strlen(content)))
        return "begins with a byte-order mark (BOM): save it as UTF-8 without one";
    if (strstr(content, "\r\n"))
        return "has carriage returns as line ends (CRLF): convert it with dos2unix";
    return pasted_find_in_lines(content) ?: pasted_find_in_command(content);
}

const char *pasted_find_in_lines(const char *content)
{
    const char *end = content + strcspn(content, "\r\n");
    bool is_alone = *end == '\r' && end[strspn(end, "\r")] != '\n';
    return is_alone ? "has carriage returns as line ends (CR): convert it with mac2unix" : NULL;
}
