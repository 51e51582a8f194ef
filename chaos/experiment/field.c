#include "chaos/experiment/field.h"

#include <string.h>

#include "chaos/experiment/client.h"

enum { KEYS_MAX = 5 };

#define REQUESTS "(request)"
#define METHODS "get put post delete patch"

/* Each level lists its possible keys, and "*" matches any key. All other fields are text. */
static const struct {
    enum field_syntax syntax;
    const char *levels[KEYS_MAX + 1];
} fields[] = {
    {FIELD_COMMAND, {"cluster", "command init once"}},
    {FIELD_COMMAND, {"cluster", "also", "*"}},
    {FIELD_COMMAND, {"cluster", "overrides", "*", "command init"}},
    {FIELD_COMMAND, {"cluster", "overrides", "*", "also", "*"}},
    {FIELD_COMMAND, {"cluster", "image", "entrypoint"}},
    {FIELD_COMMAND, {"cluster", "overrides", "*", "image", "entrypoint"}},
    {FIELD_COMMAND, {"cluster", "membership", "members join add remove transfer snapshot"}},
    {FIELD_COMMAND, {"cluster", "client", "command"}},
    {FIELD_COMMAND, {"cluster", "system", "client", "command"}},
    {FIELD_COMMAND, {"workload", "command"}},
    {FIELD_COMMAND, {"timeline", "run check"}},
    {FIELD_COMMAND, {"timeline", "*", "command"}},
    {FIELD_COMMAND, {"nemesis", "commands", "*"}},
    {FIELD_COMMAND, {"nemesis", "commands", "*", "command"}},
    {FIELD_SCRIPT, {"requires"}},
    {FIELD_SCRIPT, {"cluster", "client", REQUESTS}},
    {FIELD_SCRIPT, {"cluster", "system", "client", REQUESTS}},
    {FIELD_SCRIPT, {"probes", "*", "shell"}},
    {FIELD_URL, {"cluster", "client", REQUESTS, METHODS}},
    {FIELD_URL, {"cluster", "system", "client", REQUESTS, METHODS}},
    {FIELD_URL, {"probes", "*", METHODS}},
};

static bool level_matches(const char *level, const char *key)
{
    if (strcmp(level, REQUESTS) == 0) {
        for (enum experiment_request_kind kind = 0; kind < EXPERIMENT_REQUESTS; kind++)
            if (strcmp(key, experiment_request_name(kind)) == 0)
                return true;
        return false;
    }
    for (const char *at = level; *at; at += strspn(at, " ")) {
        size_t length = strcspn(at, " ");
        if (*at == '*' || (strncmp(at, key, length) == 0 && !key[length]))
            return true;
        at += length;
    }
    return false;
}

static bool path_matches(const char *const *levels, const struct field_path *path)
{
    size_t count = 0;
    while (levels[count])
        count++;
    for (; count && path && level_matches(levels[count - 1], path->key); count--)
        path = path->parent;
    return !count && !path;
}

enum field_syntax field_syntax_of(const struct field_path *path)
{
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
        if (path_matches(fields[i].levels, path))
            return fields[i].syntax;
    return FIELD_TEXT;
}
