#include "ctl/lib/table_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/text_file.h"
#include "proxy/fault/ruleset.h"
#include "proxy/fault/ruleset_text.h"

/* Derives a table name from the file's base name without its extension, truncated to fit. */
static void name_after(const char *path, char name[RULESET_NAME_MAX])
{
    const char *slash = strrchr(path, '/');
    snprintf(name, RULESET_NAME_MAX, "%s", slash ? slash + 1 : path);
    char *dot = strrchr(name, '.');
    if (dot && dot != name)
        *dot = '\0';
}

[[nodiscard]]
static json_t *make_body(const char *path, const char *name, const struct ruleset_table *table,
                         struct error *error)
{
    char chosen[RULESET_NAME_MAX];
    name_after(path, chosen);
    if (!ruleset_text_is_printable(name ? name : chosen, strlen(name ? name : chosen))) {
        error_set_at(error, -EINVAL, path,
                     "the file name is not a valid table name: rename the file");
        return NULL;
    }
    json_t *list = json_array();
    for (size_t i = 0; i < table->count; i++)
        json_array_append_new(list, json_integer(table->values[i]));
    return json_pack("{s:s, s:o}", "name", name ? name : chosen, "values", list);
}

json_t *table_file_parse(enum table_text_kind kind, const char *text, size_t length,
                         const char *path, const char *name, struct error *error)
{
    struct ruleset_table table = {0};
    if (table_text_parse(kind, text, length, &table, error)) {
        char message[ERROR_PLACE_MAX + ERROR_MESSAGE_MAX];
        error_text(error, message, sizeof(message));
        error_set_at(error, error->code, path, "%s", message);
        return NULL;
    }
    json_t *body = make_body(path, name, &table, error);
    free(table.values);
    return body;
}

json_t *table_file_read(enum table_text_kind kind, const char *path, const char *name,
                        struct error *error)
{
    struct text content = {0};
    json_t *body = NULL;
    if (text_file_read(path, TABLE_TEXT_BYTES_MAX, &content, error) == 0)
        body = table_file_parse(kind, text_get(&content), content.length, path, name, error);
    text_free(&content);
    return body;
}

/* Combines the errors of the trace parser and the distribution parser if they differ. */
static void combine_errors(const struct error *trace, const char *path, struct error *error)
{
    char distribution[ERROR_MESSAGE_MAX];
    snprintf(distribution, sizeof(distribution), "%s", error->message);
    if (strcmp(trace->message, distribution) != 0)
        error_set_at(error, error->code, path,
                     "the file is neither a link trace (%.200s) nor a delay distribution (%.200s)",
                     trace->message, distribution);
}

json_t *table_file_read_either(const char *path, const char *name, struct error *error)
{
    struct text content = {0};
    struct error trace = {0};
    json_t *body = NULL;
    if (text_file_read(path, TABLE_TEXT_BYTES_MAX, &content, error) == 0) {
        const char *text = text_get(&content);
        body = table_file_parse(TABLE_TEXT_TRACE, text, content.length, path, name, &trace);
        if (!body)
            body =
                table_file_parse(TABLE_TEXT_DISTRIBUTION, text, content.length, path, name, error);
        if (!body)
            combine_errors(&trace, path, error);
    }
    text_free(&content);
    return body;
}
