#include "chaos/experiment/system_file.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/image.h"
#include "chaos/experiment/placeholders.h"
#include "chaos/experiment/reader.h"
#include "chaos/experiment/type.h"
#include "chaos/experiment/write.h"
#include "proxy/base/array.h"

enum { PATH_LENGTH_MAX = 1024, LIST_MAX = 32 };

/* ---- trees ----------------------------------------------------------------------------------- */

/* Aliases share their nodes, so these functions never change a node that they did not create. */
static struct document_node *add_text(struct document *document, const char *text,
                                      const struct document_node *place)
{
    struct document_node *node = document_add_at(document, DOCUMENT_SCALAR, place);
    node->text = memory_copy_text(text);
    return node;
}

static struct document_node *get(const struct document_node *map, const char *key)
{
    for (size_t i = 0; map && map->kind == DOCUMENT_MAP && i < map->count; i += 2)
        if (strcmp(map->items[i]->text, key) == 0)
            return map->items[i + 1];
    return NULL;
}

/* Returns a copy of the map in which the key has this value. NULL removes the key. */
static struct document_node *with(struct document *document, const struct document_node *map,
                                  const char *key, struct document_node *value)
{
    struct document_node *copy = document_add_at(document, DOCUMENT_MAP, map);
    for (size_t i = 0; i < map->count; i += 2) {
        bool matches = strcmp(map->items[i]->text, key) == 0;
        if (matches && !value)
            continue;
        document_append(copy, map->items[i]);
        document_append(copy, matches ? value : map->items[i + 1]);
    }
    if (value && !get(map, key)) {
        document_append(copy, add_text(document, key, value));
        document_append(copy, value);
    }
    return copy;
}

/* Maps are merged key by key, and an empty value removes its key. Either side may be NULL. */
/* NOLINTNEXTLINE(misc-no-recursion): The depth is limited by DOCUMENT_DEPTH_MAX. */
static struct document_node *lay_over(struct document *document, struct document_node *base,
                                      struct document_node *own)
{
    if (!own || !base || own->kind != DOCUMENT_MAP || base->kind != DOCUMENT_MAP)
        return own ?: base;
    struct document_node *merged = document_add_at(document, DOCUMENT_MAP, own);
    for (size_t i = 0; i < base->count; i++)
        if (!get(own, base->items[i - i % 2]->text))
            document_append(merged, base->items[i]);
    for (size_t i = 0; i < own->count; i += 2) {
        struct document_node *value = own->items[i + 1], *below = get(base, own->items[i]->text);
        if (value->empty && below)
            continue;
        document_append(merged, own->items[i]);
        document_append(merged, lay_over(document, below, value));
    }
    return merged;
}

/* Adds the nodes of a text to the document. They get the position of `place`, or else keep their
 * own in `file`. */
[[nodiscard]]
static int import(struct document *document, const char *text, const char *file,
                  const struct document_node *place, struct document_node **root,
                  struct error *error)
{
    struct document other;
    int result = document_parse(text, strlen(text), file, &other, error);
    for (size_t i = 0; i < other.node_count; i++) {
        struct document_node *node = other.nodes[i];
        node->file = place ? place->file : file;
        node->line = place ? place->line : node->line;
        node->column = place ? place->column : node->column;
        const char *source = system_bundle_find_source(node->text ?: "");
        if (source) {
            free(node->text);
            node->text = memory_copy_text(source);
        }
        ARRAY_PUSH(document->nodes, document->node_count, document->node_capacity, node);
    }
    *root = other.root ?: add_text(document, "", &(struct document_node){.line = 1, .column = 1});
    (*root)->file = place ? place->file : file;
    free(other.nodes);
    return result;
}

/* ---- resolving ------------------------------------------------------------------------------- */

static const struct system_bundle *find_bundle(const char *name)
{
    for (size_t i = 0; i < system_bundle_count; i++)
        if (strcmp(system_bundles[i].name, name) == 0)
            return &system_bundles[i];
    return NULL;
}

static bool is_driver(const char *name)
{
    for (enum experiment_system i = 0; i < EXPERIMENT_SYSTEMS; i++)
        if (strcmp(system_type_of(i)->name, name) == 0)
            return true;
    return false;
}

bool system_file_is_path(const char *name)
{
    const char *suffix = strrchr(name, '.') ?: "";
    return strchr(name, '/') || strcmp(suffix, ".yaml") == 0 || strcmp(suffix, ".yml") == 0;
}

[[nodiscard]]
static int refuse_name(const struct reader *reader, const struct document_node *node)
{
    const char **names = NULL;
    struct text choice = {0};
    size_t count = 0;
    for (size_t i = 0; i < system_bundle_count; i++)
        ARRAY_APPEND(names, count, system_bundles[i].name);
    for (enum experiment_system i = 0; i < EXPERIMENT_SYSTEMS; i++)
        if (!find_bundle(system_type_of(i)->name))
            ARRAY_APPEND(names, count, system_type_of(i)->name);
    const char *nearest = reader_nearest(node->text, names, count);
    int result = nearest
                     ? reader_refuse(reader, node, "unknown system '%.60s': did you mean %s?",
                                     node->text, nearest)
                     : reader_refuse(reader, node,
                                     "unknown system '%.60s': write %s, which works with any other "
                                     "system, or name your own system file, as in ./mydb.yaml",
                                     node->text, reader_append_choice(&choice, names, count));
    text_free(&choice);
    free(names);
    return result;
}

[[nodiscard]]
static int check_detect(const struct reader *reader, const struct document_node *map)
{
    static const char *const keys[] = {"images",       "programs", "sentinels", "unless",
                                       "joins",        "durable",  "processes", "identify",
                                       "coordinators", "formed",   "arbiters"};
    const char *text;
    int result = reader_check_map(reader, map, "detect", keys, sizeof(keys) / sizeof(keys[0]), 0);
    for (size_t i = 1; !result && i < map->count; i += 2) {
        const struct document_node *list = map->items[i];
        result = reader_check_list(reader, list, map->items[i - 1]->text, 0, LIST_MAX);
        for (size_t k = 0; !result && k < list->count; k++)
            result = reader_line(reader, list->items[k], "an entry", PATH_LENGTH_MAX, &text);
    }
    return result;
}

static void keep_command(const struct document_node *system, const char *key, char ***words)
{
    const struct document_node *command = get(get(system, "detect"), key);
    for (size_t i = 0; command && i < command->count; i++)
        placeholders_add_word(words, memory_copy_text(command->items[i]->text));
}

[[nodiscard]]
static int check_keys(const struct reader *reader, const struct document_node *map)
{
    static const char *const keys[] = {"from",
                                       "nodes",
                                       "name",
                                       "driver",
                                       "port",
                                       "login",
                                       "client",
                                       "leader",
                                       "advice",
                                       "power_advice",
                                       "detect",
                                       "workload",
                                       "keys_client",
                                       "vars",
                                       "bootstrap_options",
                                       "failover",
                                       "after_total_outage"};
    return reader_check_map(reader, map, "a system", keys, sizeof(keys) / sizeof(keys[0]), 0);
}

/* A client with only these keys has no requests of its own, and adjusts another client. */
static bool only_adjusts(const struct document_node *client)
{
    static const char *const keys[] = {"environment", "on_node", "calls_others",
                                       "answers",     "shared",  "queue"};
    size_t count = 0;
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        count += get(client, keys[i]) != NULL;
    return client->kind == DOCUMENT_MAP && 2 * count == client->count;
}

/* Lays a system over the one that it extends. An inherited `keys_client` must not hide the
 * system's own `client` or `driver`, so it stays unchanged only if the system names it too. */
static struct document_node *extend(struct document *document, struct document_node *base,
                                    struct document_node *own)
{
    struct document_node *merged = lay_over(document, base, own);
    struct document_node *inherited = get(base, "keys_client"), *client = get(own, "client");
    if (!inherited || get(own, "keys_client"))
        return merged;
    if (client && only_adjusts(client)) {
        merged = with(document, merged, "keys_client", lay_over(document, inherited, client));
        return get(base, "client") ? merged : with(document, merged, "client", NULL);
    }
    const struct document_node *driver = get(own, "driver");
    if (!client && (!driver || strcmp(driver->text ?: "", "client") == 0))
        return merged;
    client = get(merged, "client");
    return with(document, merged, "keys_client", get(client, "write") ? client : NULL);
}

/* Leaves *map at NULL if the user's file is awaited. Only an experiment can name such a file, and
 * no bundled file leads back to itself, so the recursion ends. */
/* NOLINTNEXTLINE(misc-no-recursion) */
[[nodiscard]]
static int resolve(const struct reader *reader, const char *source, struct document *document,
                   struct document_node **map)
{
    const struct document_node *from = get(*map, "from");
    struct document_node *base = NULL;
    const char *name = "";
    int result = check_keys(reader, *map);
    if (result || !from || (result = reader_line(reader, from, "system", PATH_LENGTH_MAX, &name)))
        return result;
    if (system_file_is_path(name) && from->file)
        return reader_refuse(reader, from, "a system file can only build on a bundled system");
    if (system_file_is_path(name)) {
        struct system_file *file = &reader->experiment->system_file;
        file->path = memory_copy_text(name);
        file->source = source ? memory_copy_text(source) : NULL;
        result = source ? import(document, source, file->path, NULL, &base, reader->error) : 0;
    } else if (find_bundle(name)) {
        result = import(document, find_bundle(name)->text, name, from, &base, reader->error);
    } else if (is_driver(name)) {
        base = with(document, document_add_at(document, DOCUMENT_MAP, from), "driver",
                    add_text(document, name, from));
    } else {
        return refuse_name(reader, from);
    }
    if (!result && base)
        result = resolve(reader, NULL, document, &base);
    *map = base ? extend(document, base, with(document, *map, "from", NULL)) : NULL;
    return result;
}

const struct document_node *system_file_open(const struct system_bundle *bundle,
                                             struct document *document)
{
    struct error error = {0};
    const struct reader reader = {.error = &error, .experiment = &(struct experiment){}};
    struct document_node *map;
    int result = import(document, bundle->text, bundle->name, NULL, &map, &error)
                     ?: resolve(&reader, NULL, document, &map);
    assert(result == 0);
    (void)result;
    return map;
}

/* Recognition reads these keys before any experiment has checked them. */
[[nodiscard]]
static int check_recognizable(const struct reader *reader, const struct document_node *map)
{
    static const char *const required[] = {"name", "port", "detect"};
    const struct document_node *port = get(map, "port");
    const char *text;
    int result = 0;
    for (size_t i = 0; i < sizeof(required) / sizeof(required[0]); i++)
        if (!get(map, required[i]))
            return reader_refuse(reader, map, "Sever needs the key '%s' to recognize this system",
                                 required[i]);
    for (size_t i = 0; !result && i < (port->count ?: 1); i++)
        result = reader_line(reader, port->count ? port->items[i] : port, "port", PATH_LENGTH_MAX,
                             &text);
    return result ?: check_detect(reader, get(map, "detect")) ?: experiment_read_system(reader, map);
}

int system_file_check(const char *path, const char *text, struct error *error)
{
    struct experiment experiment = {0};
    const struct reader reader = {.error = error, .experiment = &experiment, .file = path};
    struct document document = {0};
    struct document_node *map;
    int result = import(&document, text, path, NULL, &map, error)
                     ?: resolve(&reader, NULL, &document, &map) ?: check_recognizable(&reader, map);
    system_file_free(&experiment.system_file);
    document_free(&document);
    return result;
}

/* ---- the ordinary keys ----------------------------------------------------------------------- */

static bool names_client_port(const struct document_node *cluster)
{
    const struct document_node *overrides = get(cluster, "overrides");
    for (size_t i = 1; overrides && i < overrides->count; i += 2)
        if (get(get(overrides->items[i], "ports"), "client"))
            return true;
    return get(get(cluster, "ports"), "client") != NULL;
}

/* Such a cluster has no key `ports`, because each node has its own. */
static bool is_on_localhost(const struct document_node *cluster)
{
    const struct document_node *name = get(cluster, "network");
    enum experiment_network network;
    return name && experiment_parse_network(name->text ?: "", &network, NULL) == 0 &&
           cluster_type_of(network)->runs_in_project;
}

/* The default port is the last entry. The experiment may already have another name for it. */
static struct document_node *add_port(struct document *document, struct document_node *cluster,
                                      struct document_node *port)
{
    struct document_node *ports =
        get(cluster, "ports") ?: document_add_at(document, DOCUMENT_MAP, port);
    port = port->kind == DOCUMENT_LIST && port->count ? port->items[port->count - 1] : port;
    if (ports->kind != DOCUMENT_MAP || names_client_port(cluster))
        return cluster;
    for (size_t i = 1; port->text && i < ports->count; i += 2)
        if (strcmp(ports->items[i]->text ?: "", port->text) == 0)
            return cluster;
    return with(document, cluster, "ports", with(document, ports, "client", port));
}

/* Like the default workload of a nemesis, that of a system yields to probes. */
static void replace_cluster(struct document *document, struct document_node *cluster)
{
    struct document_node *root = with(document, document->root, "cluster", cluster);
    struct document_node *workload = get(get(cluster, "system"), "workload");
    bool takes_default = get(root, "nemesis") && !get(root, "workload") && !get(root, "probes");
    document->root = takes_default ? with(document, root, "workload", workload) : root;
}

/* Each of the system's `vars` reaches the client as an environment variable in upper case. */
static struct document_node *add_variables(struct document *document, struct document_node *client,
                                           const struct document_node *variables)
{
    struct document_node *environment = document_add_at(document, DOCUMENT_MAP, client);
    if (!variables || variables->kind != DOCUMENT_MAP || client->kind != DOCUMENT_MAP)
        return client;
    for (size_t i = 0; i < variables->count; i += 2) {
        struct document_node *name = add_text(document, variables->items[i]->text, variables);
        for (char *at = name->text; *at; at++)
            *at = (char)toupper((unsigned char)*at);
        document_append(environment, name);
        document_append(environment, variables->items[i + 1]);
    }
    return with(document, client, "environment",
                lay_over(document, environment, get(client, "environment")));
}

/* A program and a list of requests cannot be merged into one client. */
static bool can_merge(const struct document_node *base, const struct document_node *own)
{
    return !own || only_adjusts(own) || !get(base, "command") == !get(own, "command");
}

/* Leaves the system with one client, over which the cluster's `own` is laid afterwards. A `client`
 * that can write keys is never replaced. */
static struct document_node *choose_client(struct document *document, struct document_node *system,
                                           const struct document_node *own)
{
    const struct document_node *kind = get(get(document->root, "workload"), "kind");
    struct document_node *client = get(system, "client"), *for_keys = get(system, "keys_client");
    bool needs_keys = kind && strcmp(kind->text ?: "", "unique-keys") == 0;
    bool has_keys = get(client, "write") || get(own, "write") || get(own, "command");
    if (for_keys && !for_keys->empty && can_merge(for_keys, own) &&
        (!client || (needs_keys && !has_keys)))
        client = for_keys;
    if (client && client->empty)
        client = NULL;
    if (client)
        client = add_variables(document, client, get(system, "vars"));
    system = with(document, with(document, system, "keys_client", NULL), "vars", NULL);
    return with(document, system, "client", client);
}

int system_file_apply(const struct reader *reader, const char *source, struct document *document)
{
    struct document_node *cluster = get(document->root, "cluster"),
                         *system = get(cluster, "system");
    if (!system || system->kind == DOCUMENT_LIST || system->empty)
        return 0;
    /* The name of a driver is complete without a file, which only adds what images need. */
    bool is_plain = system->text && is_driver(system->text);
    if (is_plain && !(find_bundle(system->text) && experiment_names_image(cluster)))
        return 0;
    if (system->text)
        system = with(document, document_add_at(document, DOCUMENT_MAP, system), "from", system);
    int result = resolve(reader, source, document, &system);
    if (!result && get(system, "detect"))
        result = check_detect(reader, get(system, "detect"));
    if (result || !system)
        return result;
    keep_command(system, "formed", &reader->experiment->system_file.formation_check);
    keep_command(system, "identify", &reader->experiment->system_file.identity_check);
    if (get(system, "vars") && get(system, "vars")->kind != DOCUMENT_MAP)
        return reader_refuse(reader, get(system, "vars"),
                             "vars must be a map, as in {queue: jobs}");
    system =
        choose_client(document, with(document, system, "detect", NULL), get(cluster, "client"));
    if (!is_plain) {
        struct text definition = {0};
        experiment_write_value(system, &definition);
        reader->experiment->system_file.definition = definition.data;
    }
    cluster = with(document, cluster, "system", system);
    cluster = with(document, cluster, "client",
                   lay_over(document, get(system, "client"), get(cluster, "client")));
    cluster = with(document, cluster, "leader", get(cluster, "leader") ?: get(system, "leader"));
    bool has_ports = get(cluster, "ports") || get(get(document->root, "workload"), "port");
    if (get(system, "port") && !is_on_localhost(cluster) && !(is_plain && has_ports))
        cluster = add_port(document, cluster, get(system, "port"));
    replace_cluster(document, cluster);
    return 0;
}

const char *system_file_default_port(const struct document_node *system)
{
    const struct document_node *port = document_get(system, "port");
    return port->count ? port->items[port->count - 1]->text : port->text;
}

int system_file_restore(const struct experiment *experiment, struct document *document,
                        struct error *error)
{
    const char *definition = experiment->system_file.definition;
    struct document_node *cluster = get(document->root, "cluster"), *system;
    if (!definition)
        return 0;
    int result = import(document, definition, "system", cluster, &system, error);
    if (!result)
        replace_cluster(document, with(document, cluster, "system", system));
    return result;
}
