/* The system files that are built into Sever. To add one, write chaos/systems/NAME.yaml, test it
 * against the real server, and add it to this table, to the schema and to SYSTEMS.md. */
#include <string.h>

#include "chaos/experiment/document.h"
#include "chaos/experiment/system_file.h"
#include "proxy/base/embed.h"

#define EMBED(name) EMBED_FILE(system_text_##name, "chaos/systems/" #name ".yaml")
EMBED(clickhouse);
EMBED(etcd);
EMBED(galera);
EMBED(mariadb);
EMBED(minio);
EMBED(mongodb);
EMBED(mysql);
EMBED(postgres);
EMBED(rabbitmq);
EMBED(redis);
EMBED(valkey);

/* If several files fit a service, `sever init` takes the first. */
const struct system_bundle system_bundles[] = {
    {"clickhouse", system_text_clickhouse}, {"etcd", system_text_etcd},
    {"mysql", system_text_mysql},           {"mariadb", system_text_mariadb},
    {"galera", system_text_galera},         {"minio", system_text_minio},
    {"mongodb", system_text_mongodb},       {"postgres", system_text_postgres},
    {"rabbitmq", system_text_rabbitmq},     {"redis", system_text_redis},
    {"valkey", system_text_valkey},
};
const size_t system_bundle_count = sizeof(system_bundles) / sizeof(system_bundles[0]);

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
        found = system_file_has_image(system_file_open(&system_bundles[i], &document), image);
    document_free(&document);
    return found;
}

const struct document_node *system_file_open_named(const char *system, struct document *document)
{
    for (size_t i = 0; i < system_bundle_count; i++)
        if (strcmp(system_bundles[i].name, system) == 0)
            return system_file_open(&system_bundles[i], document);
    return NULL;
}
