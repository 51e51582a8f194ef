#include "chaos/cli/dockerfile.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proxy/base/array.h"

#define BLANKS " \t\r"

struct stage {
    const char *name, *base; /* The base is NULL once a stage has replaced the command. */
};

static struct stage read_from(char **rest, const struct stage *earlier, size_t count)
{
    const char *base;
    do
        base = strtok_r(NULL, BLANKS, rest);
    while (base && base[0] == '-');
    const char *name = strtok_r(NULL, BLANKS, rest) ? strtok_r(NULL, BLANKS, rest) : NULL;
    for (size_t i = 0; base && i < count; i++)
        if (strcasecmp(earlier[i].name, base) == 0)
            return (struct stage){name ?: "", earlier[i].base};
    return (struct stage){name ?: "", base};
}

char *dockerfile_find_base(const char *text, const char *target)
{
    char *copy = memory_copy_text(text), *lines = copy, *rest;
    struct stage *stages = NULL;
    size_t count = 0;
    for (char *line; (line = strsep(&lines, "\n"));) {
        const char *word = strtok_r(line, BLANKS, &rest) ?: "";
        if (strcasecmp(word, "FROM") == 0) {
            if (count && target && strcasecmp(stages[count - 1].name, target) == 0)
                break;
            struct stage stage = read_from(&rest, stages, count);
            ARRAY_APPEND(stages, count, stage);
        } else if (count && (!strcasecmp(word, "CMD") || !strcasecmp(word, "ENTRYPOINT"))) {
            stages[count - 1].base = NULL;
        }
    }
    char *base = count && stages[count - 1].base ? memory_copy_text(stages[count - 1].base) : NULL;
    free(stages);
    free(copy);
    return base;
}
