/* The responses decide, because raftkv may have another name or run behind a script. */
#include "chaos/run/default_system.h"

#include <errno.h>
#include <string.h>

#include "chaos/cluster/local/recognition.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/times.h"
#include "proxy/base/monotonic.h"

#define QUERY_TIMEOUT_NS (200 * NS_PER_MS)

enum response { RESPONSE_NONE, RESPONSE_RAFTKV, RESPONSE_SAME_PROTOCOL, RESPONSE_OTHER_PROTOCOL };

static enum response query(struct real_cluster *cluster, size_t node)
{
    struct text info = {0};
    enum response response = RESPONSE_NONE;
    int code = cluster_query_info(cluster, node, QUERY_TIMEOUT_NS, &info);
    if (strstr(text_get(&info), "raftkv_version:"))
        response = RESPONSE_RAFTKV;
    else if (info.length)
        response = RESPONSE_SAME_PROTOCOL;
    else if (code == -EPROTO && !cluster_node_responds(cluster, node, QUERY_TIMEOUT_NS))
        response = RESPONSE_OTHER_PROTOCOL;
    text_free(&info);
    return response;
}

[[nodiscard]]
static int refuse(const char *node, const char *system, struct error *error)
{
    if (system)
        return error_set_at(error, -EPROTO, "cluster.system",
                            "%s runs %s, but the default workload and system are for raftkv: write "
                            "'system: %s'",
                            node, system, system);
    return error_set_at(error, -EPROTO, "cluster.system",
                        "%s does not respond as raftkv does, which is the default system. Name its "
                        "'system', add 'probes', or write 'workload: {}' to look only for crashes",
                        node);
}

int default_system_check(const struct experiment *experiment, struct real_cluster *cluster,
                         bool is_ready, uint64_t waited_ns, struct error *error)
{
    const struct experiment_cluster *section = &experiment->cluster;
    node_set queried = node_set_all(section->node_count) & ~section->unqueried;
    if (!section->has_default_system || !queried)
        return 0;
    size_t node = node_set_first(queried);
    const char *system = section->localhost ? recognition_find_candidate(cluster, node) : NULL;
    if (system && strcmp(system, "raftkv") == 0)
        return 0;
    enum response response = query(cluster, node);
    /* Only on localhost is it known that the server has opened its port. */
    bool stays_silent =
        response == RESPONSE_NONE && section->localhost && !is_ready && waited_ns >= TIMES_STALL_NS;
    bool is_unconfirmed = stays_silent || response == RESPONSE_SAME_PROTOCOL;
    if (response == RESPONSE_OTHER_PROTOCOL || is_unconfirmed)
        return refuse(section->nodes[node], system, error);
    return 0;
}
