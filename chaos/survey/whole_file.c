#include "chaos/survey/whole_file.h"

#include <string.h>

/* These keys belong to the cluster, or say nothing about what is tested. */
static bool is_basic(const char *key)
{
    static const char *const keys[] = {"format", "name", "duration", "cluster", "vars", "matrix"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        if (strcmp(key, keys[i]) == 0)
            return true;
    return false;
}

bool whole_file_has_only_cluster(const struct document_node *root)
{
    for (size_t i = 0; i < root->count; i += 2)
        if (!is_basic(root->items[i]->text))
            return false;
    return true;
}

/* Returns the brace that opens the root, or NULL if that is written as a block. */
static const char *find_brace(const struct document_node *root, const char *text)
{
    for (unsigned line = 1; line < root->line && strchr(text, '\n'); line++)
        text = strchr(text, '\n') + 1;
    text += strnlen(text, root->column - 1);
    return *text == '{' ? text : NULL;
}

static void add_key(const struct document_node *root, const char *key, const char *value,
                    struct text *text)
{
    if (document_get(root, key))
        return;
    const char *old = text_get(text), *brace = find_brace(root, old);
    struct text longer = {0};
    if (brace)
        text_append(&longer, "%.*s{%s: %s, %s", (int)(brace - old), old, key, value, brace + 1);
    else
        text_append(&longer, "%s\n%*s%s: %s\n", old, (int)root->column - 1, "", key, value);
    text_free(text);
    *text = longer;
}

void whole_file_complete(const struct document_node *root, struct text *text)
{
    add_key(root, "name", "cluster", text);
    add_key(root, "duration", "1h", text);
    add_key(root, "expect", "[no node crashes]", text);
    if (!document_get(root, "probes"))
        add_key(root, "workload", "{}", text);
}

static bool is_kept(const json_t *own, const json_t *chosen, const char *key)
{
    return json_equal(json_object_get(own, key), json_object_get(chosen, key));
}

static bool is_used(const char *key, const struct document_node *value, const json_t *original,
                    const json_t *sections)
{
    const json_t *own = json_object_get(original, key), *chosen = json_object_get(sections, key);
    if (is_basic(key) || strcmp(key, "paths") == 0)
        return true;
    if (strcmp(key, "workload") == 0)
        return !document_get(value, "command") && !document_get(value, "service") &&
               (!document_get(value, "kind") || is_kept(own, chosen, "kind"));
    for (size_t i = 0; strcmp(key, "probes") == 0 && i < value->count; i += 2)
        if (!is_kept(own, chosen, value->items[i]->text))
            return false;
    return chosen != NULL;
}

void whole_file_list_unused(const struct document_node *written, const json_t *original,
                            const json_t *sections, struct text *out)
{
    for (size_t i = 0; i < written->count; i += 2)
        if (!is_used(written->items[i]->text, written->items[i + 1], original, sections))
            text_append(out, "%s'%s'", out->length ? ", " : "", written->items[i]->text);
    const json_t *audit = json_object_get(original, "audit");
    if (json_object_get(audit, "invariant") &&
        !is_kept(audit, json_object_get(sections, "audit"), "invariant"))
        text_append(out, "%s'invariant'", out->length ? ", " : "");
}
