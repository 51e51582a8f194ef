#include <string.h>

#include "chaos/compose/translate/internal.h"
#include "proxy/base/json_text.h"

void compose_ignore(struct translation *all, const char *key)
{
    json_object_set_new(all->ignored, key, json_true());
}

bool compose_is_among(const char *word, const char *list)
{
    for (const char *at = list; *at; at += strspn(at, " ")) {
        size_t length = strcspn(at, " ");
        if (strncmp(at, word, length) == 0 && !word[length])
            return true;
        at += length;
    }
    return false;
}

/* Compose prints each dollar sign twice, so that its output is a valid Compose file. */
static json_t *convert(const json_t *value, bool is_template)
{
    struct text text = {0};
    for (const char *at = json_text(value); *at; at++) {
        text_append_bytes(&text, at, 1);
        if (is_template && (*at == '{' || *at == '}'))
            text_append_bytes(&text, at, 1);
        at += at[0] == '$' && at[1] == '$';
    }
    json_t *result = json_is_string(value) ? json_string(text_get(&text)) : NULL;
    text_free(&text);
    return result;
}

json_t *compose_unescape(const json_t *value)
{
    return convert(value, false);
}

json_t *compose_pass_text(struct translation *all, const json_t *value, bool is_template)
{
    json_t *plain = compose_unescape(value);
    text_append(&all->passed, "%s\n", json_text(plain));
    json_decref(plain);
    return convert(value, is_template);
}

json_t *compose_pass_command(struct translation *all, const json_t *list)
{
    json_t *command = json_is_array(list) ? json_array() : NULL;
    for (size_t i = 0; i < json_array_size(list); i++)
        json_array_append_new(command, compose_pass_text(all, json_array_get(list, i), true));
    return command;
}

/* A variable without a value is not set. */
json_t *compose_pass_map(struct translation *all, json_t *map, bool is_template)
{
    json_t *result = json_is_object(map) ? json_object() : NULL, *value;
    const char *name;
    json_object_foreach(map, name, value)
        json_object_set_new(result, name, compose_pass_text(all, value, is_template));
    return result;
}

void compose_set(json_t *map, const char *key, json_t *value)
{
    if (json_string_length(value) || json_array_size(value) || json_object_size(value))
        json_object_set(map, key, value);
    json_decref(value);
}

void compose_add_unique(json_t *list, json_t *value)
{
    size_t at = 0;
    while (at < json_array_size(list) && !json_equal(json_array_get(list, at), value))
        at++;
    if (at == json_array_size(list))
        json_array_append(list, value);
    json_decref(value);
}
