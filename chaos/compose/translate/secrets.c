/* Finds the values that reach a program from outside the Compose files. */
#include <stdlib.h>
#include <string.h>

#include "chaos/compose/translate/internal.h"
#include "proxy/base/json_text.h"
#include "proxy/base/secret.h"

#define BLANKS " \t\r\n"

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

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Returns the lines of a file without the blanks around them, which programs usually remove. It
 * leaves out certificates, which are long and public. */
static json_t *list_secret_lines(const struct translation *all, const char *text)
{
    json_t *lines = json_array();
    bool is_public = false;
    for (const char *at = text; *(at += strspn(at, BLANKS)); at += strcspn(at, "\n")) {
        size_t length = strcspn(at, "\n");
        while (strchr(BLANKS, at[length - 1]))
            length--;
        is_public |= begins_with(at, "-----BEGIN CERTIFICATE");
        if (!is_public && length >= SECRET_BYTES_MIN &&
            !memmem(all->input->source, strlen(all->input->source), at, length))
            json_array_append_new(lines, json_stringn(at, length));
        is_public &= !begins_with(at, "-----END CERTIFICATE");
    }
    return lines;
}

/* Only so many values can be masked. The files take turns, so that a long one cannot displace a
 * password. */
static void consider_files(struct translation *all, json_t *found)
{
    json_t *files = json_object(), *value;
    const char *name;
    size_t longest = 0;
    json_object_foreach(json_object_get(all->model, "secrets"), name, value)
    {
        json_t *lines = list_secret_lines(all, json_text_at(value, COMPOSE_CONTENT));
        longest = json_array_size(lines) > longest ? json_array_size(lines) : longest;
        json_object_set_new(files, name, lines);
    }
    for (size_t i = 0; i < longest; i++) {
        json_object_foreach(files, name, value)
        {
            const char *line = json_string_value(json_array_get(value, i));
            if (line && json_object_size(found) < SECRETS_MASKED_MAX - SECRETS_MAX)
                json_object_set_new(found, line, json_true());
            else if (line && !json_object_get(found, line))
                json_object_set_new(all->unmasked, name, json_true());
        }
    }
    json_decref(files);
}

json_t *compose_find_secrets(struct translation *all)
{
    json_t *found = json_object(), *keys;
    const char *name;
    for (char *const *entry = all->input->environment; *entry; entry++)
        consider(all, (strchr(*entry, '=') ?: "=") + 1, found);
    consider_map(all, json_object_get(all->input->model, COMPOSE_VARIABLES), found);
    json_object_foreach(all->services, name, keys) /* These include the values of env_file. */
        consider_map(all, json_object_get(keys, "environment"), found);
    consider_files(all, found);
    return found;
}
