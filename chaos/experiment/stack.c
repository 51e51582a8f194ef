#include "chaos/experiment/stack.h"

#include <string.h>

#include <jansson.h>

#include "chaos/experiment/reader.h"
#include "proxy/base/json_text.h"

enum { NAMES_MAX = 256 };

/* Reads a string or a list of strings. */
[[nodiscard]]
static int read_names(const struct reader *reader, const struct document_node *node,
                      const char *what, struct experiment_words *words)
{
    bool is_list = node->kind == DOCUMENT_LIST;
    int result = is_list ? reader_check_list(reader, node, what, 1, NAMES_MAX) : 0;
    for (size_t i = 0; !result && i < (is_list ? node->count : 1); i++) {
        const char *text;
        result =
            reader_line(reader, is_list ? node->items[i] : node, what, READER_ARGUMENT_MAX, &text);
        if (!result)
            experiment_add_unique_word(words, text);
    }
    return result;
}

[[nodiscard]]
static int read_compose(const struct reader *reader, const struct document_node *node)
{
    static const char *const keys[] = {"files", "profiles", "without"};
    struct experiment_stack *stack = &reader->experiment->stack;
    const struct document_node *profiles = document_get(node, "profiles");
    const struct document_node *without = document_get(node, "without");
    if (node->kind != DOCUMENT_MAP)
        return read_names(reader, node, "compose", &stack->files);
    int result = reader_check_map(reader, node, "compose", keys, 3, 1);
    if (!result)
        result = read_names(reader, document_get(node, "files"), "files", &stack->files);
    if (!result && without)
        result = read_names(reader, without, "without", &stack->without);
    return result || !profiles ? result
                               : read_names(reader, profiles, "profiles", &stack->profiles);
}

[[nodiscard]]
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

/* Every value gets the position of `place`. The keys of `nodes` name the values below them. */
static struct document_node *convert(struct document *document, json_t *value, const json_t *nodes,
                                     const struct document_node *place)
{
    struct document_node *node = document_add_at(document, DOCUMENT_SCALAR, place);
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
        struct document_node *key = document_add_at(document, DOCUMENT_SCALAR, place);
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

/* A system for the whole cluster does not apply to the services that look like jobs. */
static void apply_guess(const struct document_node *root, json_t *guessed, json_t *keys)
{
    const struct document_node *own = document_get(root, "cluster");
    const struct document_node *system = document_get(own, "system");
    const struct document_node *workload = document_get(root, "workload");
    const struct document_node *load = workload ? document_get(workload, "service") : NULL;
    if (!json_object_size(guessed) || document_get(own, "jobs") || !system ||
        document_get(system, "nodes"))
        return;
    json_t *names = json_object();
    for (void *at = json_object_iter(guessed); at; at = json_object_iter_next(guessed, at)) {
        const char *name = json_object_iter_key(at);
        if (!(load && load->text && strcmp(load->text, name) == 0))
            json_object_set_new(names, name, json_string("non-voting"));
    }
    json_object_set_new(keys, "without_clients", names);
}

/* Lays the user's cluster, except for the value `omitted`, over the converted one. */
static void replace_cluster(struct document_node *root, struct document_node *cluster,
                            const struct document_node *omitted)
{
    const struct document_node *own = document_get(root, "cluster");
    merge(cluster, own, omitted);
    for (size_t i = 1; i < root->count; i += 2)
        if (root->items[i] == own)
            root->items[i] = cluster;
}

[[nodiscard]]
static int apply_labels(const struct reader *reader, const struct document_node *own,
                        const char *labels, struct document *document)
{
    const struct document_node *procfile = document_get(own, "procfile");
    const char *path = "";
    if (!procfile || document_get(own, "nodes"))
        return 0;
    int result = reader_line(reader, procfile, "a path", READER_ARGUMENT_MAX, &path);
    reader->experiment->stack.procfile = memory_copy_text(path);
    if (result || !labels)
        return result;
    json_t *keys = memory_must(json_pack("{s:o}", "nodes", json_loads(labels, 0, NULL)));
    replace_cluster(document->root, convert(document, keys, NULL, procfile), NULL);
    reader->experiment->stack.labels = memory_copy_text(labels);
    json_decref(keys);
    return 0;
}

int stack_apply(const struct reader *reader, const char *text, struct document *document)
{
    struct experiment_stack *stack = &reader->experiment->stack;
    struct document_node *root = document->root;
    const struct document_node *own = root ? document_get(root, "cluster") : NULL;
    const struct document_node *compose = own ? document_get(own, "compose") : NULL;
    if (!compose)
        return own ? apply_labels(reader, own, text, document) : 0;
    int result = format_check(reader, root);
    if (!result)
        result = read_compose(reader, compose) ?: check_other_keys(reader, own);
    if (result || !text)
        return result;
    json_t *all = memory_must(json_loads(text, 0, NULL)), *keys = json_object_get(all, "cluster");
    apply_guess(root, json_object_get(all, "guessed"), keys);
    struct document_node *cluster =
        convert(document, keys, json_object_get(keys, "overrides"), compose);
    replace_cluster(root, cluster, compose);
    json_t *masked = json_object_get(all, "masked");
    for (void *at = json_object_iter(masked); at; at = json_object_iter_next(masked, at))
        experiment_add_unique_word(&stack->masked, json_object_iter_key(at));
    stack->publishes_ports = json_array_size(json_object_get(all, "published")) > 0;
    stack->chooses_ready = !document_get(own, "ready");
    stack->text = memory_copy_text(text);
    json_decref(all);
    return 0;
}

node_set stack_find_procfile_workers(const struct experiment *experiment)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    node_set workers = 0;
    if (!experiment_has_procfile(cluster))
        return 0;
    for (size_t i = 0; i < cluster->node_count; i++)
        node_set_put(&workers, i, !cluster->localhost->servers[i].port_count);
    return workers & ~cluster->localhost->jobs;
}
