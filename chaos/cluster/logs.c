/* Reads logs, warns about those that exceed their size limit, and finds a busy port in them. */
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/internal.h"
#include "chaos/experiment/experiment.h"
#include "chaos/process/log_file.h"
#include "chaos/process/log_tail.h"
#include "proxy/base/safe_path.h"

/* The beginning of a log stays where it is, even after the middle has been dropped. */
static void read_beginning(int fd, uint64_t *position, struct text *out)
{
    char part[CLUSTER_LOG_PART_BYTES / 64];
    for (ssize_t n, left = 64;
         left-- && (n = pread(fd, part, sizeof(part), (off_t)*position)) > 0;) {
        text_append_bytes(out, part, (size_t)n);
        *position += (uint64_t)n;
    }
}

bool cluster_read_log(const struct real_cluster *cluster, size_t node, uint64_t *position,
                      struct text *out)
{
    const char *name = cluster->nodes[node].log_path + strlen(cluster->directory) + 1;
    int fd = safe_path_open_beneath(cluster->directory_fd, cluster->directory, name, NULL);
    if (fd < 0)
        return true;
    bool is_complete = true;
    if (*position + CLUSTER_LOG_PART_BYTES <= LOG_FILE_KEPT_BYTES)
        read_beginning(fd, position, out);
    else
        is_complete = log_file_read_new(fd, position, out);
    close(fd);
    return is_complete;
}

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
    static const char *const others[] = {"clients", "formed", "init", "once"};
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

/* The advice comes first, because a long line of the log may fill the rest of the message. */
void cluster_explain_busy_port(const struct real_cluster *cluster, size_t index,
                               struct error *error)
{
    static const char *const phrases[] = {"already in use", "address in use", "addrinuse"};
    const struct cluster_node *node = &cluster->nodes[index];
    bool is_busy = false;
    for (size_t k = 0; cluster->type->relays_streams && k <= node->sidecar_count; k++) {
        char own[PATH_MAX];
        const char *path = cluster_own_path(cluster, cluster_log_path_at(node, k), own);
        for (size_t i = 0; i < sizeof(phrases) / sizeof(phrases[0]); i++)
            is_busy |= process_log_tail_has(path, phrases[i]);
    }
    if (!is_busy || !error)
        return;
    struct error cause = *error;
    error_set(error, cause.code,
              "%s found its port in use; on routes a server can't listen on 0.0.0.0, so bind it to "
              "{address} or write 'network: lab'",
              cluster_node_name(cluster, index));
    error_append_details(error, "; %s", cause.message);
}
