#include "chaos/survey/dockerfile.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proxy/base/array.h"

#define BLANKS " \t\r"
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

struct stage {
    const char *name, *base, *entrypoint, *command;
};

/* Returns NULL at the end of the line. */
static char *take_word(char **rest)
{
    if (*rest)
        *rest += strspn(*rest, BLANKS);
    return *rest && **rest ? strsep(rest, BLANKS) : NULL;
}

static struct stage read_from(char **rest, const struct stage *earlier, size_t count)
{
    struct stage stage = {0};
    do
        stage.base = take_word(rest);
    while (stage.base && stage.base[0] == '-');
    const char *base = stage.base;
    for (size_t i = 0; base && i < count; i++)
        stage = strcasecmp(earlier[i].name, base) == 0 ? earlier[i] : stage;
    const char *name = take_word(rest) ? take_word(rest) : NULL;
    stage.name = name ?: "";
    return stage;
}

static void join_continued_lines(char *text)
{
    for (char *at = text; (at = strchr(at, '\\')); at++) {
        char *end = at + 1 + strspn(at + 1, BLANKS);
        if (*end == '\n')
            *at = *end = ' ';
    }
}

/* Returns the value of the last NAME=VALUE with this name, or NULL. */
static const char *find_value(const struct experiment_words *list, const char *name, size_t length)
{
    for (size_t i = list->count; i-- > 0;)
        if (strncmp(list->items[i], name, length) == 0 && list->items[i][length] == '=')
            return list->items[i] + length + 1;
    return NULL;
}

/* Replaces $NAME and ${NAME}, and removes quotes. Other forms stay as they are. */
static char *substitute(const char *word, const struct experiment_words *arguments,
                        const struct experiment_words *defaults)
{
    struct text out = {0};
    text_append(&out, "%s", "");
    for (const char *at = word; *at;) {
        bool has_braces = *at == '$' && at[1] == '{';
        const char *name = at + 1 + has_braces, *value = NULL;
        size_t length = *at == '$' ? strspn(name, NAME_CHARACTERS) : 0;
        if (length && (!has_braces || name[length] == '}'))
            value = find_value(arguments, name, length) ?: find_value(defaults, name, length);
        for (const char *part = value ?: (char[]){*at, '\0'}; *part; part++)
            text_append_bytes(&out, part, *part != '"' && *part != '\'');
        at = value ? name + length + has_braces : at + 1;
    }
    return out.data;
}

struct dockerfile_stage dockerfile_find_stage(const char *text, const char *target,
                                              const struct experiment_words *arguments)
{
    char *copy = memory_copy_text(text), *lines = copy;
    struct experiment_words defaults = {0}; /* These point into the copy. */
    struct stage *stages = NULL;
    size_t count = 0;
    join_continued_lines(copy);
    for (char *rest; (rest = strsep(&lines, "\n"));) {
        const char *word = take_word(&rest) ?: "";
        if (strcasecmp(word, "FROM") == 0) {
            if (count && target && strcasecmp(stages[count - 1].name, target) == 0)
                break;
            struct stage stage = read_from(&rest, stages, count);
            ARRAY_APPEND(stages, count, stage);
        } else if (!count && strcasecmp(word, "ARG") == 0) {
            for (char *argument; (argument = take_word(&rest));)
                ARRAY_APPEND(defaults.items, defaults.count, argument);
        } else if (count && strcasecmp(word, "CMD") == 0) {
            stages[count - 1].command = rest;
        } else if (count && strcasecmp(word, "ENTRYPOINT") == 0) {
            stages[count - 1].entrypoint = rest;
        }
    }
    struct stage last = count ? stages[count - 1] : (struct stage){0};
    struct text command = {0};
    if (last.entrypoint || last.command)
        text_append(&command, "%s%s%s", last.entrypoint ?: "", last.entrypoint ? "\n" : "",
                    last.command ?: "");
    struct dockerfile_stage found = {last.base ? substitute(last.base, arguments, &defaults) : NULL,
                                     command.data};
    free(defaults.items);
    free(stages);
    free(copy);
    return found;
}
