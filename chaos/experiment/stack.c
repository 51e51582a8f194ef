#include "chaos/experiment/stack.h"

#include <string.h>

#include <jansson.h>

#include "chaos/experiment/reader.h"
#include "proxy/base/json_text.h"

/* Reads a string or a list of strings. */
static int read_names(const struct reader *reader, const struct document_node *node,
                      const char *what, struct experiment_words *words)
{
    bool is_list = node->kind == DOCUMENT_LIST;
    int result = is_list ? reader_check_list(reader, node, what, 1, EXPERIMENT_FILES_MAX) : 0;
    for (size_t i = 0; !result && i < (is_list ? node->count : 1); i++) {
        const char *text;
        result =
            reader_line(reader, is_list ? node->items[i] : node, what, READER_ARGUMENT_MAX, &text);
        if (!result)
            experiment_add_unique_word(words, text);
    }
    return result;
}

static int read_compose(const struct reader *reader, const struct document_node *node)
{
    static const char *const keys[] = {"files", "profiles"};
    struct experiment_stack *stack = &reader->experiment->stack;
    const struct document_node *profiles = document_get(node, "profiles");
    if (node->kind != DOCUMENT_MAP)
        return read_names(reader, node, "compose", &stack->files);
    int result = reader_check_map(reader, node, "compose", keys, 2, 1);
    if (!result)
        result = read_names(reader, document_get(node, "files"), "files", &stack->files);
    return result || !profiles ? result
                               : read_names(reader, profiles, "profiles", &stack->profiles);
}

static int check_other_keys(const struct reader *reader, const struct document_node *cluster)
{
    static const char *const keys[] = {"nodes", "command", "image", "adopt", "kubernetes"};
    const struct document_node *node;
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        if ((node = document_get(cluster, keys[i])))
            return reader_refuse(reader, node,
                                 "the Compose file describes the nodes: remove '%s', or change one "
                                 "node with 'overrides'",
                                 keys[i]);
    node = document_get(cluster, "network");
    if (node && strcmp(node->text ?: "", "lab") != 0)
        return reader_refuse(reader, node, "a Compose file runs in a lab: remove 'network'");
    return 0;
}

static struct document_node *add_at(struct document *document, enum document_kind kind,
                                    const struct document_node *place)
{
    struct document_node *node = document_add(document, kind);
    node->line = place->line;
    node->column = place->column;
    node->service = place->service;
    return node;
}

/* Every value gets the position of `place`. The keys of `nodes` name the values below them. */
static struct document_node *convert(struct document *document, json_t *value, const json_t *nodes,
                                     const struct document_node *place)
{
    struct document_node *node = add_at(document, DOCUMENT_SCALAR, place);
    const char *name;
    json_t *item;
    if (json_is_object(value) || json_is_array(value))
        node->kind = json_is_object(value) ? DOCUMENT_MAP : DOCUMENT_LIST;
    else if (json_is_string(value))
        node->text = memory_copy_text(json_text(value));
    else
        node->text = memory_must(json_dumps(value, JSON_ENCODE_ANY));
    for (size_t i = 0; i < json_array_size(value); i++)
        document_append(node, convert(document, json_array_get(value, i), nodes, place));
    json_object_foreach(value, name, item)
    {
        struct document_node *key = add_at(document, DOCUMENT_SCALAR, place);
        key->text = memory_copy_text(name);
        if (value == nodes)
            key->service = key->text;
        document_append(node, key);
        document_append(node, convert(document, item, nodes, key));
    }
    return node;
}

/* Lays the entries of the user's map, except for the value `omitted`, over a converted map. Ports
 * are replaced as a whole, because a node has only one name for each. */
static void merge(struct document_node *base, const struct document_node *own,
                  const struct document_node *omitted)
{
    for (size_t i = 0; i < own->count; i += 2) {
        struct document_node *key = own->items[i], *value = own->items[i + 1];
        size_t at = 0;
        while (at < base->count && strcmp(base->items[at]->text, key->text) != 0)
            at += 2;
        if (value == omitted)
            continue;
        if (at == base->count) {
            document_append(base, key);
            document_append(base, value);
        } else if (value->kind == DOCUMENT_MAP && base->items[at + 1]->kind == DOCUMENT_MAP &&
                   strcmp(key->text, "ports") != 0) {
            merge(base->items[at + 1], value, NULL);
        } else {
            base->items[at + 1] = value;
        }
    }
}

int stack_apply(const struct reader *reader, const char *text, struct document *document)
{
    struct experiment_stack *stack = &reader->experiment->stack;
    struct document_node *root = document->root;
    const struct document_node *own = root ? document_get(root, "cluster") : NULL;
    const struct document_node *compose = own ? document_get(own, "compose") : NULL;
    if (!compose)
        return 0;
    int result = read_compose(reader, compose) ?: check_other_keys(reader, own);
    if (result || !text)
        return result;
    json_t *all = memory_must(json_loads(text, 0, NULL)), *keys = json_object_get(all, "cluster");
    struct document_node *cluster =
        convert(document, keys, json_object_get(keys, "overrides"), compose);
    merge(cluster, own, compose);
    for (size_t i = 1; i < root->count; i += 2)
        if (root->items[i] == own)
            root->items[i] = cluster;
    json_t *masked = json_object_get(all, "masked");
    for (void *at = json_object_iter(masked); at; at = json_object_iter_next(masked, at))
        experiment_add_unique_word(&stack->masked, json_object_iter_key(at));
    stack->chooses_ready = !document_get(own, "ready");
    stack->text = memory_copy_text(text);
    json_decref(all);
    return 0;
}
