/* The system files that are built into Sever. To add one, write chaos/systems/NAME.yaml, test it
 * against the real server, and add it to this table, to the schema and to SYSTEMS.md. */
#include <string.h>

#include "chaos/experiment/document.h"
#include "chaos/experiment/system_file.h"

static const char system_text_clickhouse[] = {
#embed "chaos/systems/clickhouse.yaml" suffix(, 0)
};
static const char system_text_consul[] = {
#embed "chaos/systems/consul.yaml" suffix(, 0)
};
static const char system_text_etcd[] = {
#embed "chaos/systems/etcd.yaml" suffix(, 0)
};
static const char system_text_galera[] = {
#embed "chaos/systems/galera.yaml" suffix(, 0)
};
static const char system_text_kafka[] = {
#embed "chaos/systems/kafka.yaml" suffix(, 0)
};
static const char system_text_mariadb[] = {
#embed "chaos/systems/mariadb.yaml" suffix(, 0)
};
static const char system_text_minio[] = {
#embed "chaos/systems/minio.yaml" suffix(, 0)
};
static const char system_text_mongodb[] = {
#embed "chaos/systems/mongodb.yaml" suffix(, 0)
};
static const char system_text_mysql[] = {
#embed "chaos/systems/mysql.yaml" suffix(, 0)
};
static const char system_text_nats[] = {
#embed "chaos/systems/nats.yaml" suffix(, 0)
};
static const char system_text_patroni[] = {
#embed "chaos/systems/patroni.yaml" suffix(, 0)
};
static const char system_text_postgres[] = {
#embed "chaos/systems/postgres.yaml" suffix(, 0)
};
static const char system_text_rabbitmq[] = {
#embed "chaos/systems/rabbitmq.yaml" suffix(, 0)
};
static const char system_text_redis[] = {
#embed "chaos/systems/redis.yaml" suffix(, 0)
};
static const char system_text_valkey[] = {
#embed "chaos/systems/valkey.yaml" suffix(, 0)
};
static const char system_text_zookeeper[] = {
#embed "chaos/systems/zookeeper.yaml" suffix(, 0)
};
static const char system_source_mongodb[] = {
#embed "chaos/systems/mongodb.js" suffix(, 0)
};
static const char system_source_connection[] = {
#embed "chaos/systems/rabbitmq_connection.erl" suffix(, 0)
};
static const char system_source_requests[] = {
#embed "chaos/systems/rabbitmq_requests.erl" suffix(, 0)
};

/* If several files fit a service, `sever init` takes the first. */
const struct system_bundle system_bundles[] = {
    {"clickhouse", .text = system_text_clickhouse},
    {"etcd", .text = system_text_etcd},
    {"mysql", .text = system_text_mysql},
    {"mariadb", .text = system_text_mariadb},
    {"galera", .text = system_text_galera},
    {"minio", .text = system_text_minio},
    {"mongodb", .text = system_text_mongodb},
    {"postgres", .text = system_text_postgres},
    {"rabbitmq", .text = system_text_rabbitmq},
    {"redis", .text = system_text_redis},
    {"valkey", .text = system_text_valkey},
    {"consul", .text = system_text_consul, .needs_survey = true},
    {"nats", .text = system_text_nats, .needs_survey = true},
    {"patroni", .text = system_text_patroni, .needs_survey = true},
    {"zookeeper", .text = system_text_zookeeper, .needs_survey = true},
    {"kafka", .text = system_text_kafka, .needs_survey = true},
};
const size_t system_bundle_count = sizeof(system_bundles) / sizeof(system_bundles[0]);

static struct system_bundle own_bundle;

int system_catalog_add(const char *path, const char *text, struct error *error)
{
    int code = system_file_check(path, text, error);
    if (code == 0)
        own_bundle = (struct system_bundle){path, text, .needs_survey = true};
    return code;
}

const struct system_bundle *system_catalog_at(size_t index)
{
    if (own_bundle.name && index-- == 0)
        return &own_bundle;
    return index < system_bundle_count ? &system_bundles[index] : NULL;
}

const char *system_bundle_find_source(const char *reference)
{
    static const struct {
        const char *reference, *text;
    } sources[] = {{"bundled:mongodb.js", system_source_mongodb},
                   {"bundled:rabbitmq_connection.erl", system_source_connection},
                   {"bundled:rabbitmq_requests.erl", system_source_requests}};
    for (size_t i = 0; i < sizeof(sources) / sizeof(sources[0]); i++)
        if (strcmp(sources[i].reference, reference) == 0)
            return sources[i].text;
    return NULL;
}

const struct document_node *system_file_detect(const struct document_node *system, const char *key)
{
    static const struct document_node none = {.kind = DOCUMENT_LIST};
    return document_get(document_get(system, "detect") ?: &none, key) ?: &none;
}

bool system_file_detects(const struct document_node *system, const char *key, const char *word)
{
    const struct document_node *list = system_file_detect(system, key);
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->items[i]->text, word) == 0)
            return true;
    return false;
}

/* Returns the length without the tag and the digest. A registry's port also follows a colon. */
static size_t measure_repository(const char *image)
{
    size_t length = strcspn(image, "@"), last = length;
    while (last > 0 && image[last - 1] != '/')
        last--;
    return last + strcspn(image + last, ":@");
}

bool system_file_has_image(const struct document_node *system, const char *image)
{
    const struct document_node *detect = document_get(system, "detect");
    const struct document_node *names = detect ? document_get(detect, "images") : NULL;
    size_t length = measure_repository(image);
    for (size_t i = 0; names && i < names->count; i++) {
        size_t own = strlen(names->items[i]->text);
        if (own <= length && strncmp(image + length - own, names->items[i]->text, own) == 0 &&
            (own == length || image[length - own - 1] == '/'))
            return true;
    }
    return false;
}

bool system_file_is_store(const char *image)
{
    struct document document = {0};
    bool found = false;
    for (size_t i = 0; !found && i < system_bundle_count; i++)
        found = !system_bundles[i].needs_survey &&
                system_file_has_image(system_file_open(&system_bundles[i], &document), image);
    document_free(&document);
    return found;
}

const struct document_node *system_file_open_named(const char *system, struct document *document)
{
    for (size_t i = 0; system_catalog_at(i); i++)
        if (strcmp(system_catalog_at(i)->name, system) == 0)
            return system_file_open(system_catalog_at(i), document);
    return NULL;
}
