/* Warns about logs that have exceeded their size limit. */
#include <unistd.h>

#include "chaos/cluster/internal.h"
#include "chaos/cluster/process/log_file.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/safe_path.h"

/* Returns whether the middle of the log was dropped. `name` is relative to the run's directory. */
static bool warn_if_long(const struct real_cluster *cluster, const char *name,
                         struct text *warnings)
{
    int fd = safe_path_open_beneath(cluster->directory_fd, cluster->directory, name, NULL);
    if (fd < 0)
        return false;
    bool lost = log_file_describe_loss(fd, name, warnings);
    text_append(warnings, "%s", lost ? "\n" : "");
    close(fd);
    return lost;
}

static bool warn_of_node(const struct real_cluster *cluster, size_t node, const char *name,
                         const char *suffix, struct text *warnings)
{
    struct text path = {0};
    text_append(&path, "%s/%s%s", cluster_node_name(cluster, node), name, suffix);
    bool lost = warn_if_long(cluster, text_get(&path), warnings);
    text_free(&path);
    return lost;
}

void cluster_warn_of_long_logs(const struct real_cluster *cluster, struct text *warnings,
                               uint64_t *intact_bytes)
{
    static const char *const others[] = {"clients", "init", "once"};
    for (size_t i = 0; i < cluster->node_count; i++) {
        if (warn_of_node(cluster, i, "log", "", warnings))
            intact_bytes[i] = LOG_FILE_KEPT_BYTES;
        for (size_t k = 0; k < sizeof(others) / sizeof(others[0]); k++)
            warn_of_node(cluster, i, others[k], ".log", warnings);
        for (size_t k = 0; k < cluster->nodes[i].sidecar_count; k++)
            warn_of_node(cluster, i, cluster->experiment->cluster.launches[i].also[k].name, ".log",
                         warnings);
    }
    warn_if_long(cluster, "severd.log", warnings);
}
