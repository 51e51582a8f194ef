#include "proxy/api/toxiproxy/fields.h"

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proxy/base/plain.h"

enum { KEY_SHOWN_MAX = 64 };

static const char *word_for(const json_t *json)
{
    static const char *const words[] = {[JSON_OBJECT] = "an object", [JSON_ARRAY] = "an array",
                                        [JSON_STRING] = "a string",  [JSON_INTEGER] = "a number",
                                        [JSON_REAL] = "a number",    [JSON_TRUE] = "true",
                                        [JSON_FALSE] = "false",      [JSON_NULL] = "null"};
    return words[json_typeof(json)];
}

int toxiproxy_wrong_type(const json_t *json, const char *key, const char *wanted,
                         struct error *error)
{
    return error_set(error, -EINVAL, TOXIPROXY_BAD_BODY "%s%sexpected %s, not %s", key,
                     key[0] ? ": " : "", wanted, word_for(json));
}

json_t *toxiproxy_field(const json_t *object, const char *key)
{
    json_t *found = NULL, *value, *same = json_object_get(object, key);
    const char *name;
    if (same)
        return json_is_null(same) ? NULL : same;
    json_object_foreach((json_t *)(uintptr_t)object, name, value) if (strcasecmp(name, key) == 0)
        found = value;
    return json_is_null(found) ? NULL : found;
}

int toxiproxy_find_text(const json_t *object, const char *key, const char **text, size_t size,
                        struct error *error)
{
    const json_t *value = toxiproxy_field(object, key);
    if (!value)
        return 0;
    if (!json_is_string(value))
        return toxiproxy_wrong_type(value, key, "a string", error);
    if (json_string_length(value) >= size)
        return error_set(error, -EINVAL, "%s can have at most %zu bytes, not %zu", key, size - 1,
                         json_string_length(value));
    *text = json_string_value(value);
    return 0;
}

int toxiproxy_read_text(const json_t *object, const char *key, char *text, size_t size,
                        struct error *error)
{
    const char *found = NULL;
    int code = toxiproxy_find_text(object, key, &found, size, error);
    if (found)
        snprintf(text, size, "%s", found);
    return code;
}

static bool is_known(const char *key, const char *const known[])
{
    while (*known && strcasecmp(*known, key) != 0)
        known++;
    return *known != NULL;
}

void toxiproxy_warn_unknown(const json_t *object, const char *const known[], const char *noun,
                            const char *place, struct text *warnings)
{
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)(uintptr_t)object, key, value)
    {
        /* Toxiproxy's own response to GET /proxies has an empty "Logger" in each proxy. */
        if (is_known(key, known) || strcmp(key, "Logger") == 0)
            continue;
        text_append(warnings, "%s: ignoring the unknown %s '", place, noun);
        plain_append(warnings, key, strnlen(key, KEY_SHOWN_MAX), PLAIN_LINE);
        text_append(warnings, "' (known: %s", known[0] ? "" : "none");
        for (size_t i = 0; known[i]; i++)
            text_append(warnings, "%s%s", i ? ", " : "", known[i]);
        text_append(warnings, ")\n");
    }
}
