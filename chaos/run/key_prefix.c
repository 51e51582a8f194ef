#include "chaos/run/key_prefix.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "chaos/driver/driver.h"
#include "chaos/experiment/cluster_type.h"
#include "chaos/experiment/type.h"

#define STEM "sever"

/* The keys and values of `unique-keys` do not depend on the seed, because a repeated run must not
 * find its old ones. The prefix has only letters and digits, so that it fits any protocol. */
int key_prefix_draw(struct experiment *experiment, bool is_wrapped, struct error *error)
{
    uint64_t bits;
    bool has_unique_keys =
        workload_type_of(experiment->workload.kind)->data == WORKLOAD_DATA_UNIQUE_KEYS;
    bool keeps_keys = is_wrapped && experiment->cluster.localhost &&
                      experiment_workload_has_clients(&experiment->workload);
    if (!has_unique_keys && !keeps_keys && !experiment->cluster.client.calibrates)
        return 0;
    if (getrandom(&bits, sizeof(bits), 0) != sizeof(bits))
        return error_set(error, -EIO, "cannot get random bytes: %s", strerror(errno));
    if (has_unique_keys)
        experiment->workload.tag_seed = bits;
    snprintf(experiment->cluster.prefix, sizeof(experiment->cluster.prefix), STEM "%08x",
             (unsigned)(bits >> 32));
    return 0;
}

void key_prefix_make_schema(struct experiment_cluster *cluster)
{
    size_t length = strlen(cluster->prefix);
    if (driver_of(cluster->system) == &driver_postgres)
        snprintf(cluster->prefix + length, sizeof(cluster->prefix) - length, ".");
}

const char *key_prefix_in_use(const struct experiment_cluster *cluster)
{
    bool has_numeric_keys =
        system_type_of(cluster->system)->answers_by_program && !cluster->client.calibrates;
    return has_numeric_keys && !cluster_type_of(cluster->network)->adopts_nodes ? ""
                                                                                : cluster->prefix;
}

uint32_t key_prefix_as_offset(const struct experiment *experiment)
{
    enum { RANGES = 2000, RANGE_KEYS = 1000000 };
    enum workload_data data = workload_type_of(experiment->workload.kind)->data;
    bool has_single_keys = data == WORKLOAD_DATA_REGISTERS || data == WORKLOAD_DATA_STRINGS ||
                           data == WORKLOAD_DATA_UNIQUE_KEYS;
    if (!has_single_keys || !experiment->cluster.prefix[0] ||
        *key_prefix_in_use(&experiment->cluster))
        return 0;
    unsigned long bits = strtoul(experiment->cluster.prefix + strlen(STEM), NULL, 16);
    return (uint32_t)(1 + bits % RANGES) * RANGE_KEYS;
}
