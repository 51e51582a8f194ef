#include "chaos/draft/yaml.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/document.h"
#include "chaos/experiment/write.h"

enum { LINE_WIDTH = 100 };

/* An experiment ignores the types of scalars. They only spare the written file its quotes. */
static json_t *decode_scalar(const struct document_node *value)
{
    char digits[TEXT_DECIMAL_MAX];
    long long number = strtoll(value->text, NULL, 10);
    text_format_decimal(number, digits);
    if (value->empty && strcmp(value->text, "null") != 0)
        return json_null();
    if (strcmp(value->text, "true") == 0 || strcmp(value->text, "false") == 0)
        return json_boolean(value->text[0] == 't');
    return strcmp(digits, value->text) == 0 ? json_integer(number) : json_string(value->text);
}

/* NOLINTNEXTLINE(misc-no-recursion): The depth is limited by DOCUMENT_DEPTH_MAX. */
json_t *draft_yaml_decode(const struct document_node *value)
{
    if (value->kind == DOCUMENT_SCALAR)
        return decode_scalar(value);
    json_t *copy = value->kind == DOCUMENT_LIST ? json_array() : json_object();
    for (size_t i = 0; i < value->count; i++) {
        if (value->kind == DOCUMENT_LIST)
            json_array_append_new(copy, draft_yaml_decode(value->items[i]));
        else if (i % 2)
            json_object_set_new(copy, value->items[i - 1]->text,
                                draft_yaml_decode(value->items[i]));
    }
    return copy;
}

json_t *draft_yaml_parse(const char *text)
{
    struct document document;
    (void)document_parse(text, strlen(text), "", &document, &(struct error){0});
    json_t *value = document.root ? draft_yaml_decode(document.root) : NULL;
    document_free(&document);
    return value;
}

void draft_yaml_append_value(json_t *value, struct text *out)
{
    const char *key, *separator = "";
    json_t *item;
    if (json_is_string(value)) {
        experiment_write_string(out, json_string_value(value));
    } else if (json_is_object(value)) {
        text_append(out, "{");
        json_object_foreach(value, key, item)
        {
            text_append(out, "%s", separator);
            experiment_write_string(out, key);
            text_append(out, ": ");
            draft_yaml_append_value(item, out);
            separator = ", ";
        }
        text_append(out, "}");
    } else if (json_is_array(value)) {
        text_append(out, "[");
        for (size_t i = 0; i < json_array_size(value); i++) {
            text_append(out, "%s", i ? ", " : "");
            draft_yaml_append_value(json_array_get(value, i), out);
        }
        text_append(out, "]");
    } else {
        char *scalar = memory_must(json_dumps(value, JSON_ENCODE_ANY));
        text_append(out, "%s", scalar);
        free(scalar);
    }
}

void draft_yaml_append_entries(json_t *map, int indent, struct text *out)
{
    const char *key;
    json_t *value;
    json_object_foreach(map, key, value)
    {
        struct text line = {0};
        draft_yaml_append_value(value, &line);
        text_append(out, "%*s", indent, "");
        experiment_write_string(out, key);
        if (json_is_object(value) && (size_t)indent + strlen(key) + line.length + 2 > LINE_WIDTH) {
            text_append(out, ":\n");
            draft_yaml_append_entries(value, indent + 2, out);
        } else {
            text_append(out, ": %s\n", text_get(&line));
        }
        text_free(&line);
    }
}

void draft_yaml_append_typed(const json_t *value, struct text *out)
{
    const char *word = json_string_value(value);
    bool is_plain = word && !word[strspn(word, "abcdefghijklmnopqrstuvwxyz ")];
    char *json = memory_must(json_dumps(value, JSON_ENCODE_ANY));
    text_append(out, "%s", is_plain ? word : json);
    free(json);
}

void draft_yaml_append_phrases(const char *key, json_t *phrases, struct text *out)
{
    if (key && json_array_size(phrases))
        text_append(out, "%s:\n", key);
    for (size_t i = 0; i < json_array_size(phrases); i++) {
        const char *phrase = json_string_value(json_array_get(phrases, i));
        text_append(out, "  %s%s\n", *phrase == '#' ? "" : "- ", phrase);
    }
    json_decref(phrases);
}
