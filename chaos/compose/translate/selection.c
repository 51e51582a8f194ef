/* Leaves services out, and decides which refused ones the rest of the stack can do without. */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/compose/translate/internal.h"
#include "chaos/experiment/system_file.h"
#include "proxy/base/json_text.h"

static bool uses(const json_t *keys, const char *kind, const char *name)
{
    const json_t *entries = json_object_get(keys, kind);
    for (size_t i = 0; i < json_array_size(entries); i++)
        if (strcmp(json_text_at(json_array_get(entries, i), "source"), name) == 0)
            return true;
    return json_object_get(entries, name) != NULL;
}

static json_t *find_users(json_t *services, const char *kind, const char *name)
{
    json_t *users = json_array(), *keys;
    const char *service;
    json_object_foreach(services, service, keys)
    {
        if (strcmp(kind, "services") == 0 ? strcmp(service, name) == 0 : uses(keys, kind, name))
            json_array_append_new(users, json_string(service));
    }
    return users;
}

json_t *compose_find_users(const struct translation *all, const char *kind, const char *name)
{
    return name ? find_users(all->services, kind, name) : json_array();
}

static void remove_orphans(struct translation *all, const char *kind)
{
    json_t *section = json_object_get(all->model, kind), *entry;
    const char *name;
    json_object_foreach(json_object_get(all->input->model, kind), name, entry)
    {
        json_t *before = find_users(json_object_get(all->input->model, "services"), kind, name);
        json_t *now = find_users(all->services, kind, name);
        if (json_array_size(before) && !json_array_size(now))
            json_object_del(section, name);
        json_decref(before);
        json_decref(now);
    }
}

void compose_select_services(struct translation *all)
{
    static const char *const kinds[] = {"volumes", "networks", "secrets", "configs"};
    const struct experiment_words *without = all->input->without;
    all->model = json_deep_copy(all->input->model);
    all->services = json_object_get(all->model, "services");
    for (size_t i = 0; without && i < without->count; i++)
        if (json_object_del(all->services, without->items[i]) < 0)
            error_set(&all->error, -EINVAL,
                      "there is no active service '%s': remove it from 'without'",
                      without->items[i]);
    for (size_t i = 0; without && i < sizeof(kinds) / sizeof(kinds[0]); i++)
        remove_orphans(all, kinds[i]);
}

/* ---- side services --------------------------------------------------------------------------- */

bool compose_is_store(const json_t *keys)
{
    /* These stores have no system file. */
    static const char others[] =
        "cassandra cockroach couchdb cp-kafka cp-server cp-zookeeper elasticsearch influxdb kafka "
        "kafka-native memcached nats neo4j opensearch pulsar redpanda scylla solr zookeeper";
    const char *image = json_text_at(keys, "image"), *slash = strrchr(image, '/');
    const char *last = slash ? slash + 1 : image;
    char *name = memory_must(strndup(last, strcspn(last, ":@")));
    bool found = compose_is_among(name, others) || strstr(image, "mssql/server");
    free(name);
    return found || system_file_is_store(image);
}

static bool is_in_host_name(char character)
{
    return isalnum((unsigned char)character) || (character && strchr("-_.", character));
}

/* Returns whether a value, or a value below it, is a URL or a HOST:PORT with this host. */
static bool mentions_host(json_t *value, const char *host)
{
    const char *text = json_text(value), *key;
    size_t length = strlen(host);
    bool found = false;
    json_t *item;
    for (const char *at = text; length && !found && (at = strstr(at, host)); at++) {
        bool is_in_url =
            (at > text && at[-1] == '@') || (at > text + 1 && !strncmp(at - 2, "//", 2));
        bool has_port = at[length] == ':' && isdigit((unsigned char)at[length + 1]);
        found = (at == text || !is_in_host_name(at[-1])) && !is_in_host_name(at[length]) &&
                (is_in_url || has_port);
    }
    for (size_t i = 0; i < json_array_size(value); i++)
        found |= mentions_host(json_array_get(value, i), host);
    json_object_foreach(value, key, item) found |=
        mentions_host(item, host) ||
        (length && strstr(key, "HOST") && strcmp(json_text(item), host) == 0);
    return found;
}

static bool connects_to(json_t *client, const char *host)
{
    return mentions_host(json_object_get(client, "environment"), host) ||
           mentions_host(json_object_get(client, "entrypoint"), host) ||
           mentions_host(json_object_get(client, "command"), host);
}

static bool connects_to_any_name(json_t *client, const struct service *service)
{
    const char *key;
    json_t *network, *alias;
    size_t i;
    bool found = connects_to(client, service->name) ||
                 connects_to(client, json_text_at(service->keys, "container_name")) ||
                 connects_to(client, json_text_at(service->keys, "hostname"));
    json_object_foreach(json_object_get(service->keys, "networks"), key, network)
    {
        json_array_foreach(json_object_get(network, "aliases"), i, alias)
        {
            found |= connects_to(client, json_text(alias));
        }
    }
    return found;
}

/* Compose itself adds `depends_on` for links and for shared namespaces and volumes. */
static bool is_needed(const struct service *service)
{
    const char *name;
    json_t *other;
    json_object_foreach(service->all->services, name, other)
    {
        if (other != service->keys &&
            (json_object_get(json_object_get(other, "depends_on"), service->name) ||
             connects_to_any_name(other, service)))
            return true;
    }
    return compose_is_store(service->keys) || compose_find_build(service);
}

json_t *compose_choose_side_services(struct translation *all)
{
    json_t *side = json_object(), *refusal, *name;
    bool is_enough = true;
    size_t i, k;
    json_array_foreach(all->refusals, i, refusal)
    {
        is_enough &= json_array_size(json_object_get(refusal, "services")) > 0;
        json_array_foreach(json_object_get(refusal, "services"), k, name)
        {
            const struct service service = {all, json_text(name),
                                            json_object_get(all->services, json_text(name))};
            is_enough &= !is_needed(&service);
            if (!json_object_get(side, service.name))
                json_object_set_new(side, service.name,
                                    json_sprintf("%s: %s", json_text_at(refusal, "place"),
                                                 json_text_at(refusal, "reason")));
        }
    }
    if (!is_enough || json_object_size(side) == json_object_size(all->services))
        json_object_clear(side);
    return side;
}
