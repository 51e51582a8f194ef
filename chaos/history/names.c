#include "chaos/history/names.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/history/history.h"

enum { NUMBER_LENGTH = 20, SHOWN_MAX = 40, KEY_SHOWN_MAX = 24 };

void names_free(struct names *names)
{
    json_decref(names->indexes);
    json_decref(names->forms);
    json_decref(names->keys);
    json_decref(names->taken);
    text_free(&names->scratch);
    *names = (struct names){0};
}

static void must_succeed(int result)
{
    if (result)
        memory_must(NULL);
}

size_t names_index(struct names *names, struct edn value)
{
    if (!names->indexes) {
        names->indexes = memory_must(json_object());
        names->forms = memory_must(json_array());
        names->keys = memory_must(json_array());
        names->taken = memory_must(json_object());
    }
    text_clear(&names->scratch);
    edn_append_canonical(value, &names->scratch);
    const char *form = text_get(&names->scratch);
    const json_t *known = json_object_get(names->indexes, form);
    if (known)
        return (size_t)json_integer_value(known);
    size_t index = json_array_size(names->forms);
    must_succeed(
        json_object_set_new_nocheck(names->indexes, form, json_integer((json_int_t)index)));
    must_succeed(json_array_append_new(names->forms, json_string_nocheck(form)));
    return index;
}

int64_t names_number(struct names *names, struct edn value)
{
    int64_t number = value.type == EDN_INTEGER ? edn_integer(value) : NAMES_FIRST_NUMBER;
    return number > NAMES_FIRST_NUMBER ? number
                                       : NAMES_FIRST_NUMBER - (int64_t)names_index(names, value);
}

/* Returns the value for which the number at the start of the text stands, or NULL. */
static const char *find_form(const struct names *names, const char *text)
{
    char *end;
    if (strncmp(text, "-91", 3) != 0)
        return NULL;
    long long number = strtoll(text, &end, 10);
    if (end - text != NUMBER_LENGTH || number > NAMES_FIRST_NUMBER)
        return NULL;
    return json_string_value(json_array_get(names->forms, (size_t)(NAMES_FIRST_NUMBER - number)));
}

void names_restore(const struct names *names, struct text *text)
{
    struct text out = {0};
    int saved = 0; /* The columns that a line has lost; they are put back at the next gap. */
    for (const char *at = text_get(text); *at; at++) {
        const char *form = find_form(names, at);
        if (form) {
            size_t before = out.length;
            text_append(&out, "%.*s%s", SHOWN_MAX, form, strlen(form) > SHOWN_MAX ? "..." : "");
            saved += NUMBER_LENGTH - (int)(out.length - before);
            at += NUMBER_LENGTH - 1;
            continue;
        }
        bool gap = at[0] == ' ' && (at[1] == ' ' || at[1] == '|');
        if (gap && saved > 0)
            text_append(&out, "%*s", saved, "");
        saved = gap || *at == '\n' ? 0 : saved;
        text_append_bytes(&out, at, 1);
    }
    text_free(text);
    *text = out;
}

const char *names_key(struct names *names, struct edn key, bool bare)
{
    size_t index = names_index(names, key);
    if (index < json_array_size(names->keys))
        return json_string_value(json_array_get(names->keys, index));
    char name[HISTORY_KEY_MAX];
    text_clear(&names->scratch);
    edn_append_plain(key, &names->scratch);
    const char *plain = text_get(&names->scratch);
    bool fits = strlen(plain) == names->scratch.length && strlen(plain) < sizeof(name);
    plain += bare && plain[0] == ':';
    snprintf(name, sizeof(name), "%s", plain);
    for (size_t suffix = index + 1; !fits || json_object_get(names->taken, name); suffix++) {
        snprintf(name, sizeof(name), "%.*s#%zu", KEY_SHOWN_MAX, plain, suffix);
        fits = true;
    }
    must_succeed(json_object_set_new_nocheck(names->taken, name, json_true()));
    must_succeed(json_array_append_new(names->keys, json_string_nocheck(name)));
    return json_string_value(json_array_get(names->keys, index));
}
