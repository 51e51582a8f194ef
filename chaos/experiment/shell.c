/* Theory of operation
 *
 * A non-empty value without special characters is copied into the script as it is. Any other value
 * is assigned to a shell variable before the script starts, and the script gets a reference to that
 * variable, quoted to suit its context. A shell never executes the result of an expansion, so the
 * value stays data even if the scanner has misjudged the context.
 *
 * A script can contain the script of another shell, as in `flock FILE sh -c '...'`. That shell may
 * not see our variables, so the value is first quoted literally for the inner script. */
#include "chaos/experiment/shell.h"

#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NESTING_MAX = 8 };

/* ---- scripts as arguments and files ---------------------------------------------------------- */

/* Each name in `names` must have a space on both sides. */
static bool is_one_of(const char *path, const char *names)
{
    char name[16];
    const char *slash = strrchr(path, '/');
    int length = snprintf(name, sizeof(name), " %s ", slash ? slash + 1 : path);
    return length < (int)sizeof(name) && !strchr(slash ? slash : path, ' ') && strstr(names, name);
}

bool shell_is_program(const char *path)
{
    return is_one_of(path, " sh bash dash ash ksh mksh zsh $SHELL ");
}

void shell_command_add(struct shell_command *command, const char *word)
{
    bool first = command->state == SHELL_START;
    bool has_options = command->state == SHELL_OPTIONS || command->state == SHELL_SCRIPT;
    if (command->state == SHELL_EVAL || word[strspn(word, "0123456789")] == '\0')
        return; /* a number belongs to an option or to a redirection */
    if (has_options && (word[0] == '-' || word[0] == '+')) {
        if (word[1] == '-' ? strcmp(word, "--command") == 0 : strchr(word, 'c') != NULL)
            command->state = SHELL_SCRIPT;
        command->operands += word[1] != '-' && strchr("oO", word[strlen(word) - 1]);
    } else if (first && is_one_of(word, " eval trap ")) {
        command->state = strcmp(word, "eval") == 0 ? SHELL_EVAL : SHELL_SCRIPT;
    } else if (command->state != SHELL_SCRIPT && shell_is_program(word)) {
        command->state = SHELL_OPTIONS;
    } else if (command->state != SHELL_SCRIPT && is_one_of(word, " su runuser flock ")) {
        *command = (struct shell_command){.state = SHELL_OPTIONS, .operands = 1};
    } else if (command->state == SHELL_OPTIONS && command->operands > 0) {
        command->operands--;
    } else {
        *command = (struct shell_command){.state = SHELL_OTHER};
    }
}

bool shell_command_expects_script(const struct shell_command *command)
{
    return command->state == SHELL_SCRIPT || command->state == SHELL_EVAL;
}

bool shell_is_script_file(const char *name, const char *content)
{
    const char *extension = strrchr(name, '.');
    if (strncmp(content, "#!", 2) != 0)
        return extension && shell_is_program(extension + 1);
    bool found = false;
    for (const char *at = content + 2; !found && *at && *at != '\n'; at += strspn(at, " \t")) {
        char word[64];
        int length = (int)strcspn(at, " \t\n");
        snprintf(word, sizeof(word), "%.*s", length, at);
        found = shell_is_program(word);
        at += length;
    }
    return found;
}

/* ---- quoting --------------------------------------------------------------------------------- */

bool shell_is_plain(const char *text)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                "0123456789_-./:=,+@%";
    return text[strspn(text, plain)] == '\0';
}

static void append_escaped(struct text *out, const char *value, const char *special)
{
    for (const char *at = value; *at; at++)
        text_append(out, "%s%c", strchr(special, *at) ? "\\" : "", *at);
}

static void append_literal(struct text *out, const char *value, enum shell_quoting quoting)
{
    if (quoting == SHELL_DOUBLE_QUOTES || quoting == SHELL_HERE_DOCUMENT) {
        append_escaped(out, value, quoting == SHELL_DOUBLE_QUOTES ? "$`\\\"" : "$`\\");
        return;
    }
    const char *quote = quoting == SHELL_UNQUOTED ? "'" : "";
    text_append(out, "%s", quote);
    for (const char *at = value; *at; at++)
        text_append(out, *at == '\'' && quoting != SHELL_LITERAL_DOCUMENT ? "%c\\''" : "%c", *at);
    text_append(out, "%s", quote);
}

/* The name depends only on the value, so a script that sources another keeps its own values. */
static void append_reference(struct text *out, struct text *assignments, const char *value,
                             enum shell_quoting quoting)
{
    char name[32];
    uint32_t hash = 2166136261u; /* FNV-1a */
    for (const char *at = value; *at; at++)
        hash = (uint32_t)((uint64_t)(hash ^ (unsigned char)*at) * 16777619u);
    snprintf(name, sizeof(name), "sever_%lu", (unsigned long)hash);
    text_append(assignments, "%s=", name);
    append_literal(assignments, value, SHELL_UNQUOTED);
    text_append(assignments, "; ");
    if (quoting == SHELL_SINGLE_QUOTES)
        text_append(out, "'\"${%s}\"'", name);
    else
        text_append(out, quoting == SHELL_UNQUOTED ? "\"${%s}\"" : "${%s}", name);
}

/* `assignments` is NULL inside a nested shell's script. */
[[nodiscard]]
static int append_in_context(struct text *out, struct text *assignments, const char *value,
                             const struct shell_syntax *syntax, struct error *error)
{
    enum shell_quoting quoting = syntax->quoting;
    if (syntax->escaped) /* keeps that backslash from escaping what follows */
        text_append(out, quoting == SHELL_UNQUOTED ? "\n" : "\\");
    if (quoting == SHELL_COMMENT)
        return 0;
    if (assignments && quoting != SHELL_LITERAL_DOCUMENT) {
        append_reference(out, assignments, value, quoting);
        return 0;
    }
    if ((quoting == SHELL_HERE_DOCUMENT || quoting == SHELL_LITERAL_DOCUMENT) &&
        strchr(value, '\n'))
        return error_set(error, -EINVAL,
                         "a value with a line break cannot be substituted into this here-document");
    struct text literal = {0};
    append_literal(&literal, value, quoting);
    append_escaped(out, text_get(&literal), syntax->backquoted ? "$`\\" : "");
    text_free(&literal);
    return 0;
}

int shell_append_value(struct text *script, struct text *assignments, const char *value,
                       struct error *error)
{
    if (*value && shell_is_plain(value)) {
        text_append(script, "%s", value);
        return 0;
    }
    struct shell_syntax levels[NESTING_MAX];
    size_t count = 0;
    const char *inner = text_get(script);
    for (; inner && count < NESTING_MAX; inner = levels[count++].nested)
        shell_scan(inner, &levels[count]);
    int code =
        inner ? error_set(error, -EINVAL, "shells are nested more than %d deep", NESTING_MAX) : 0;
    struct text quoted = {0};
    text_append(&quoted, "%s", value);
    while (count-- > 0) {
        struct text outer = {0};
        if (code == 0)
            code = append_in_context(&outer, count == 0 ? assignments : NULL, text_get(&quoted),
                                     &levels[count], error);
        text_free(&quoted);
        quoted = outer;
        shell_syntax_free(&levels[count]);
    }
    text_append(script, "%s", text_get(&quoted));
    text_free(&quoted);
    return code;
}
