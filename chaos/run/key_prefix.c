#include "chaos/run/key_prefix.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "chaos/experiment/cluster_type.h"
#include "chaos/experiment/type.h"

/* The keys and values of `unique-keys` do not depend on the seed, because a repeated run must not
 * find its old ones. The prefix has only letters and digits, so that it fits any protocol. */
int key_prefix_draw(struct experiment *experiment, bool is_wrapped, struct error *error)
{
    uint64_t bits;
    bool has_unique_keys =
        workload_type_of(experiment->workload.kind)->data == WORKLOAD_DATA_UNIQUE_KEYS;
    bool keeps_keys = is_wrapped && experiment->cluster.localhost &&
                      experiment_workload_has_clients(&experiment->workload);
    if (!has_unique_keys && !keeps_keys)
        return 0;
    if (getrandom(&bits, sizeof(bits), 0) != sizeof(bits))
        return error_set(error, -EIO, "cannot get random bytes: %s", strerror(errno));
    if (has_unique_keys)
        experiment->workload.tag_seed = bits;
    snprintf(experiment->cluster.prefix, sizeof(experiment->cluster.prefix), "sever%08x",
             (unsigned)(bits >> 32));
    return 0;
}

const char *key_prefix_in_use(const struct experiment_cluster *cluster)
{
    bool has_numeric_keys =
        system_type_of(cluster->system)->answers_by_program && !cluster->client.calibrates;
    return has_numeric_keys && !cluster_type_of(cluster->network)->adopts_nodes ? ""
                                                                                : cluster->prefix;
}
