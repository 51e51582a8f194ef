#include "chaos/cli/dockerfile.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proxy/base/array.h"

#define BLANKS " \t\r"

struct stage {
    const char *name, *base, *entrypoint, *command;
};

/* Returns NULL at the end of the line. */
static const char *take_word(char **rest)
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

struct dockerfile_stage dockerfile_find_stage(const char *text, const char *target)
{
    char *copy = memory_copy_text(text), *lines = copy;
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
    struct dockerfile_stage found = {last.base ? memory_copy_text(last.base) : NULL, command.data};
    free(stages);
    free(copy);
    return found;
}
