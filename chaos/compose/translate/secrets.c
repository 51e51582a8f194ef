/* Finds the values that reach a program from outside the Compose files. */
#include <stdlib.h>
#include <string.h>

#include "chaos/compose/translate/internal.h"
#include "proxy/base/json_text.h"
#include "proxy/base/secret.h"

json_t *compose_find_variable(const struct compose_input *input, const char *name)
{
    size_t length = strlen(name);
    for (char *const *entry = input->environment; *entry; entry++)
        if (strncmp(*entry, name, length) == 0 && (*entry)[length] == '=')
            return json_string(*entry + length + 1);
    return compose_unescape(
        json_object_get(json_object_get(input->model, COMPOSE_VARIABLES), name));
}

/* Each line is a secret by itself, because a log may put a prefix before it. */
static void consider(const struct translation *all, const char *value, json_t *found)
{
    for (const char *at = value; *at; at += strspn(at, "\n")) {
        char *line = memory_must(strndup(at, strcspn(at, "\n")));
        if (strlen(line) >= SECRET_BYTES_MIN && strstr(text_get(&all->passed), line) &&
            !strstr(all->input->source, line))
            json_object_set_new(found, line, json_true());
        at += strlen(line);
        free(line);
    }
}

static void consider_map(const struct translation *all, json_t *map, json_t *found)
{
    const char *name;
    json_t *value;
    json_object_foreach(map, name, value)
    {
        json_t *plain = compose_unescape(value);
        consider(all, json_text(plain), found);
        json_decref(plain);
    }
}

json_t *compose_find_secrets(const struct translation *all)
{
    json_t *found = json_object(), *keys;
    const char *name;
    for (char *const *entry = all->input->environment; *entry; entry++)
        consider(all, (strchr(*entry, '=') ?: "=") + 1, found);
    consider_map(all, json_object_get(all->input->model, COMPOSE_VARIABLES), found);
    json_object_foreach(all->services, name, keys) /* These include the values of env_file. */
        consider_map(all, json_object_get(keys, "environment"), found);
    return found;
}
