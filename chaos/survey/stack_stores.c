#include "chaos/survey/stack_stores.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "chaos/cluster/node_settings.h"
#include "chaos/experiment/document.h"
#include "chaos/experiment/image.h"
#include "chaos/survey/dockerfile.h"
#include "proxy/base/text_file.h"

#define HOST_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-"

static struct node_settings settings_of(const struct stack_stores *stores, size_t node)
{
    return (struct node_settings){&stores->experiment->cluster, node, stores->directory,
                                  stores->bases[node]};
}

static const char *name_of(const struct document_node *system)
{
    return document_get(system, "name")->text;
}

/* ---- recognizing a node ---------------------------------------------------------------------- */

static bool is_off(const char *value)
{
    static const char *const words[] = {"no", "off", "false", "0"};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        if (strcasecmp(value, words[i]) == 0)
            return true;
    return false;
}

/* Returns the first of the settings that the node has turned on, or NULL. */
static const char *find_enabled(struct node_settings node, const struct document_node *list)
{
    const char *found = NULL;
    for (size_t i = 0; !found && i < list->count; i++) {
        char *value = node_settings_find(&node, list->items[i]->text);
        found = value && !is_off(value) ? list->items[i]->text : NULL;
        free(value);
    }
    return found;
}

/* An option overrides a variable, so the first setting that the node has decides. An empty value,
 * as in `--save ""`, leaves the decision to the later settings. */
bool stack_stores_is_cache(const struct stack_stores *stores, size_t node,
                           const struct document_node *map)
{
    const struct node_settings settings = settings_of(stores, node);
    const struct document_node *durable = system_file_detect(map, "durable");
    char *value = NULL;
    for (size_t i = 0; !(value && *value) && i < durable->count; i++) {
        free(value);
        value = node_settings_find(&settings, durable->items[i]->text);
    }
    bool loses_data = durable->count && (!value || !*value || is_off(value));
    free(value);
    return loses_data;
}

static bool has_default_port(struct node_settings node, const struct document_node *system)
{
    for (size_t i = 0; i < node.cluster->port_count; i++)
        if (experiment_node_has_port(node.cluster, node.node, i) &&
            node.cluster->ports[i].port == strtoul(system_file_default_port(system), NULL, 10))
            return true;
    return false;
}

/* The image of a store also runs its clients, backups and scripts. A script of the user's most
 * likely starts the server if the service has the server's port. */
static bool runs_server(struct node_settings node, const struct document_node *system, char *built)
{
    const struct experiment_cluster *cluster = node.cluster;
    const struct experiment_launch *launch = &cluster->launches[node.node];
    const struct document_node *programs = system_file_detect(system, "programs");
    const struct experiment_words command =
        built && !launch->command.count ? (struct experiment_words){&built, 1} : launch->command;
    bool runs = !launch->image->has_entrypoint &&
                (!command.count || command.items[0][strspn(command.items[0], "[\" ")] == '-');
    char *script = node_settings_read_script(&node);
    for (size_t i = 0; i < programs->count; i++)
        runs |= node_settings_starts(&command, programs->items[i]->text) ||
                node_settings_starts(&(struct experiment_words){&script, script != NULL},
                                     programs->items[i]->text) ||
                node_settings_starts(&launch->image->entrypoint, programs->items[i]->text);
    free(script);
    return runs || has_default_port(node, system);
}

/* Returns whether a directory such as /var/lib/postgresql/data is named after the system. */
static bool is_data_directory(const char *path, const struct document_node *system)
{
    const struct document_node *images = system_file_detect(system, "images");
    bool found = false;
    for (size_t i = 0; i < images->count; i++) {
        const char *at = strstr(path, images->items[i]->text);
        found |= at && at > path && at[-1] == '/';
    }
    return found && !strstr(path, "/run/"); /* Clients share the directory of the socket. */
}

/* An image of the user's own has a name that says nothing. An application has the password too, but
 * neither the port nor the data. A connection pool has the port too, but no volume. */
static bool looks_like_server(struct node_settings node, const struct document_node *system)
{
    const struct experiment_image *image = experiment_image_of(node.cluster, node.node);
    const struct document_node *logins = document_get(system, "login");
    bool has_data = false, has_password = false;
    for (size_t i = 0; i < image->volume_count; i++)
        has_data |= image->volumes[i].name && (has_default_port(node, system) ||
                                               (is_data_directory(image->volumes[i].path, system) &&
                                                runs_server(node, system, NULL)));
    for (size_t i = 0; logins && i < logins->count; i++) {
        const struct document_node *password = document_get(logins->items[i], "password");
        char *value =
            password && password->text[0] == '$' ? node_settings_find(&node, password->text) : NULL;
        has_password |= value != NULL;
        free(value);
    }
    return has_data && has_password;
}

static struct dockerfile_stage read_dockerfile(const char *directory,
                                               const struct experiment_build *build)
{
    struct text path = {0}, text = {0};
    const char *file = build->dockerfile ?: "Dockerfile";
    if (file[0] != '/')
        text_append(&path, "%s/%s/", build->context[0] == '/' ? "" : directory, build->context);
    text_append(&path, "%s", file);
    (void)text_file_read(text_get(&path), EXPERIMENT_TEXT_MAX, &text, &(struct error){0});
    struct dockerfile_stage stage =
        dockerfile_find_stage(text_get(&text), build->target, &build->arguments);
    text_free(&text);
    text_free(&path);
    return stage;
}

/* Returns whether the image is that of a well-known store without a bundled system. */
static bool is_other_store(const char *image)
{
    static const char names[] =
        " activemq activemq-artemis activemq-classic aerospike aerospike-server arangodb "
        "azure-sql-edge azurite beanstalkd cassandra ceph chroma cockroach confluent-local consul "
        "couchbase couchbase/server couchdb cp-kafka cp-server cp-zookeeper crate db2 dgraph "
        "dragonfly druid dynamodb-local eclipse-mosquitto elasticmq elasticsearch "
        "elasticsearch-oss emqx eventstore faktory ferretdb firebird foundationdb garage gearmand "
        "hazelcast hbase hivemq-ce ignite influxdb kafka kafka-native keydb kvrocks lavinmq "
        "localstack loki manticore meilisearch memcached memgraph milvus mosquitto mssql/server "
        "nats nats-streaming neo4j nsq opensearch oracle-free oracle-xe orientdb pinot prometheus "
        "pulsar qdrant questdb ravendb redpanda rethinkdb rocketmq rqlite scylla seaweedfs solr "
        "surrealdb tarantool tdengine tidb tikv typesense vault vernemq victoria-metrics weaviate "
        "yugabyte zookeeper ";
    for (const char *at = image; at; at = strchr(at, '/')) {
        char word[64];
        at += *at == '/';
        size_t length = strcspn(at, ":@");
        snprintf(word, sizeof(word), " %.*s ", (int)length, at);
        if (!strchr(at + length, '/') && strstr(names, word))
            return true;
    }
    return false;
}

static bool looks_for(const struct stack_stores *stores, const struct system_bundle *system)
{
    return !system->needs_survey || stores->knows_all_systems;
}

static void note_other_store(const struct stack_stores *stores, size_t node, const char *image,
                             struct text *note)
{
    const char *name = stores->experiment->cluster.nodes[node];
    struct document document = {0};
    text_append(note, "Nothing checks the data of %s, ", name);
    size_t i = 0;
    while (i < system_bundle_count &&
           !system_file_has_image(system_file_open(&system_bundles[i], &document), image))
        i++;
    if (i < system_bundle_count)
        text_append(note, "but 'sever try --store %s' tests it.\n", system_bundles[i].name);
    else
        text_append(note, "because Sever has no client for %s.\n", image);
    document_free(&document);
}

static const struct system_bundle *recognize(struct stack_stores *stores, size_t node,
                                             struct document *document,
                                             const struct document_node **map)
{
    const struct experiment_cluster *cluster = &stores->experiment->cluster;
    const struct experiment_image *image = experiment_image_of(cluster, node);
    const struct system_bundle *found = NULL;
    struct text note = {0};
    struct dockerfile_stage stage = image && image->build.context
                                        ? read_dockerfile(stores->directory, &image->build)
                                        : (struct dockerfile_stage){0};
    snprintf(stores->bases[node], sizeof(stores->bases[node]), "%s", stage.base ?: "");
    for (size_t i = 0; image && system_catalog_at(i); i++) {
        if (!looks_for(stores, system_catalog_at(i)))
            continue;
        *map = system_file_open(system_catalog_at(i), document);
        if (!system_file_has_image(*map, image->name ?: "") &&
            !system_file_has_image(*map, stage.base ?: ""))
            continue;
        const char *setting =
            find_enabled(settings_of(stores, node), system_file_detect(*map, "unless"));
        text_clear(&note);
        if (!setting && runs_server(settings_of(stores, node), *map, stage.command)) {
            found = system_catalog_at(i);
            break;
        }
        text_append(&note, "%s has the image of %s, but ", cluster->nodes[node], name_of(*map));
        if (!setting) {
            text_append(&note, "its command does not seem to start the server.\n");
            break; /* A later system with this image is only a variant of this one. */
        }
        text_append(&note, "Sever has no client for a server with %.*s.\n",
                    (int)strcspn(setting, "@"), setting);
    }
    for (size_t i = 0; image && !found && !note.length && i < system_bundle_count; i++) {
        *map = system_file_open(&system_bundles[i], document);
        if (!system_bundles[i].needs_survey && looks_like_server(settings_of(stores, node), *map) &&
            !find_enabled(settings_of(stores, node), system_file_detect(*map, "unless")))
            found = &system_bundles[i];
    }
    if (image && !found && !note.length &&
        (is_other_store(image->name) || is_other_store(stage.base)))
        note_other_store(stores, node, stage.base ?: image->name, &note);
    text_append(&stores->notes, "%s", text_get(&note));
    text_free(&note);
    free(stage.base);
    free(stage.command);
    return found;
}

/* ---- replicas -------------------------------------------------------------------------------- */

static bool names_node(const struct experiment_cluster *cluster, const char *value, size_t node)
{
    bool found = false;
    for (const char *at = value; *at && !found;) {
        size_t length = strspn(at, HOST_CHARACTERS);
        char *word = memory_must(strndup(at, length));
        found = length && (experiment_node_is_called(cluster, node, word) ||
                           strcmp(word, cluster->launches[node].settings.address) == 0);
        free(word);
        at += length ?: 1;
    }
    return found;
}

/* Looks for a script or an address that names both nodes. A node need not name itself. */
static bool are_named_together(const struct stack_stores *stores, size_t first, size_t second)
{
    const struct experiment_cluster *cluster = &stores->experiment->cluster;
    bool found = false;
    for (size_t i = 0; !found && i < experiment_launch_count(cluster); i++) {
        struct node_settings settings = settings_of(stores, i);
        struct experiment_words texts = node_settings_list_texts(&settings);
        for (size_t k = 0; k < texts.count; k++)
            found |= (i == first || names_node(cluster, texts.items[k], first)) &&
                     (i == second || names_node(cluster, texts.items[k], second));
        experiment_free_words(&texts);
    }
    return found;
}

/* A single node may name only itself, as in 1@localhost:9093. */
static bool is_remote(const char *addresses)
{
    return strchr(addresses, ',') ||
           (!strstr(addresses, "@localhost:") && !strstr(addresses, "@127.0.0.1:"));
}

/* Equal addresses show one cluster. Separate ones often have equal names, such as rs0. */
static bool joins(const struct stack_stores *stores, const struct document_node *list, size_t node,
                  size_t other)
{
    struct node_settings first = settings_of(stores, node), second = settings_of(stores, other);
    bool found = false;
    for (size_t i = 0; !found && i < list->count; i++) {
        char *own = node_settings_find(&first, list->items[i]->text);
        char *theirs = node_settings_find(&second, list->items[i]->text);
        found = (own && names_node(first.cluster, own, other)) ||
                (theirs && names_node(first.cluster, theirs, node)) ||
                (own && theirs && *own && strcmp(own, theirs) == 0 &&
                 (strpbrk(own, ":/") ? is_remote(own) : are_named_together(stores, node, other)));
        free(own);
        free(theirs);
    }
    return found;
}

/* A node may connect stores that were separate so far, as a primary does with its replicas. */
static void add_node(struct stack_stores *stores, size_t node, const struct system_bundle *system,
                     const struct document_node *map)
{
    const struct node_settings settings = settings_of(stores, node);
    struct stack_store store = {system, .is_cache = stack_stores_is_cache(stores, node, map)};
    size_t kept = 0;
    node_set_put(node_settings_make_arbiter(&settings, map) ? &store.arbiters : &store.nodes, node,
                 true);
    for (size_t i = 0; i < stores->count; i++) {
        const struct stack_store *other = &stores->items[i];
        bool is_same = false;
        node_set members = other->system == system ? other->nodes | other->arbiters : 0;
        for (node_set rest = members; rest; rest &= rest - 1)
            is_same |= joins(stores, system_file_detect(map, "joins"), node, node_set_first(rest));
        if (is_same) {
            store.nodes |= other->nodes;
            store.arbiters |= other->arbiters;
            store.is_cache &= other->is_cache;
        } else {
            stores->items[kept++] = *other;
        }
    }
    stores->items[kept] = store;
    stores->count = kept + 1;
}

void stack_stores_find(struct stack_stores *stores)
{
    for (size_t node = 0; node < stores->experiment->cluster.node_count; node++) {
        struct document document = {0};
        const struct document_node *map;
        const struct system_bundle *system = recognize(stores, node, &document, &map);
        if (system)
            add_node(stores, node, system, map);
        document_free(&document);
    }
    size_t kept = 0;
    for (size_t i = 0; i < stores->count; i++)
        if (stores->items[i].nodes)
            stores->items[kept++] = stores->items[i];
    stores->count = kept;
}

/* Only a number is copied, so that no other value of a variable reaches the file. */
uint16_t stack_stores_find_port(const struct stack_stores *stores, size_t index)
{
    const struct stack_store *store = &stores->items[index];
    const struct node_settings node = settings_of(stores, node_set_first(store->nodes));
    struct document document = {0};
    const struct document_node *port =
        document_get(system_file_open(store->system, &document), "port");
    uint16_t found = 0;
    for (size_t i = 0; port && i + 1 < port->count; i++) {
        char *value = node_settings_find(&node, port->items[i]->text), *end = NULL;
        const char *colon = value ? strrchr(value, ':') : NULL; /* as in HOST:PORT */
        const char *digits = colon ? colon + 1 : value ?: "";
        unsigned long number = isdigit((unsigned char)*digits) ? strtoul(digits, &end, 10) : 0;
        bool is_port = number && number <= UINT16_MAX && !*end;
        if (is_port && strcmp(digits, port->items[port->count - 1]->text) != 0)
            found = (uint16_t)number;
        free(value);
        if (is_port)
            break;
    }
    document_free(&document);
    return found;
}
