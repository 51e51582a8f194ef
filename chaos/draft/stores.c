#include "chaos/draft/stores.h"

#include <stdio.h>
#include <string.h>

#include "chaos/draft/yaml.h"
#include "chaos/experiment/document.h"
#include "chaos/experiment/type.h"
#include "proxy/base/json_text.h"

/* Returns whether a shell command seems to use the system's own client. */
static bool uses_client_of(const char *system, const char *command)
{
    static const struct {
        const char *system, *word;
    } clients[] = {{"etcd", "etcdctl"},     {"etcd", "/v3/kv/"},      {"mongodb", "mongo"},
                   {"postgres", "psql"},    {"redis", "redis-cli"},   {"redis", "valkey-cli"},
                   {"valkey", "redis-cli"}, {"valkey", "valkey-cli"}, {"raftkv", "redis-cli"},
                   {"apkv", "redis-cli"}};
    for (size_t i = 0; i < sizeof(clients) / sizeof(clients[0]); i++)
        if (strcmp(clients[i].system, system) == 0 && strstr(command, clients[i].word))
            return true;
    return false;
}

/* The store with the most nodes ranks highest. etcd often only coordinates another store, and a
 * cache matters less than a database. */
static size_t rank(const struct recognized_store *store)
{
    bool is_auxiliary = store->is_cache || strcmp(store->system, "etcd") == 0;
    return 2 * node_set_count(store->nodes) + !is_auxiliary;
}

const struct recognized_store *draft_choose_store(const struct recognition *found,
                                                  const char *command)
{
    const struct recognized_store *best = NULL;
    for (size_t i = 0; i < found->store_count; i++) {
        const struct recognized_store *store = &found->stores[i];
        if (command && !uses_client_of(store->system, command))
            continue;
        if (!best || rank(store) > rank(best))
            best = store;
    }
    return best;
}

json_t *draft_read_system_key(const char *system, const char *key)
{
    struct document document = {0};
    const struct document_node *file = system_file_open_named(system, &document);
    const struct document_node *value = file ? document_get(file, key) : NULL;
    json_t *copy = value ? draft_yaml_decode(value) : NULL;
    document_free(&document);
    return copy;
}

enum experiment_system draft_find_driver(const char *system)
{
    enum experiment_system found = EXPERIMENT_CLIENT;
    json_t *driver = draft_read_system_key(system, "driver");
    for (enum experiment_system i = 0; i < EXPERIMENT_SYSTEMS; i++)
        if (strcmp(system_type_of(i)->name, json_string_value(driver) ?: system) == 0)
            found = i;
    json_decref(driver);
    return found;
}

bool draft_has_driver(const struct recognized_store *store)
{
    return !system_type_of(draft_find_driver(store->system))->answers_by_program &&
           !store->is_sharded;
}

json_t *draft_encode_names(const struct experiment_cluster *section, node_set nodes)
{
    json_t *names = json_array();
    for (; nodes; nodes &= nodes - 1)
        json_array_append_new(names, json_string(section->nodes[node_set_first(nodes)]));
    return names;
}

static bool are_numbered(const json_t *nodes)
{
    char name[RULESET_NAME_MAX];
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        snprintf(name, sizeof(name), "n%zu", i + 1);
        if (strcmp(name, json_text(json_array_get(nodes, i))) != 0)
            return false;
    }
    return true;
}

void draft_describe_store(const struct experiment_cluster *section,
                          const struct recognized_store *store, struct text *out)
{
    const char *system = store->system;
    json_t *nodes = draft_encode_names(section, store->nodes);
    size_t count = json_array_size(nodes);
    json_t *name = draft_read_system_key(system, "name");
    text_append(out, "Found %s in %s", json_string_value(name) ?: system,
                json_text(json_array_get(nodes, 0)));
    if (count > 2 && are_numbered(nodes))
        text_append(out, " to n%zu", count);
    else
        for (size_t i = 1; i < count; i++)
            text_append(out, "%s%s", i + 1 < count ? ", " : " and ",
                        json_text(json_array_get(nodes, i)));
    text_append(out, ".");
    json_decref(name);
    json_decref(nodes);
}
