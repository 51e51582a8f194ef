#include "chaos/cluster/process_report.h"

#include <stdio.h>
#include <sys/wait.h>

#include "proxy/wire/lab_process.h"

int cluster_report_process(struct real_cluster *cluster, size_t node, bool leads,
                           const char *failure, struct error *error)
{
    struct wire_process process = {.pid = cluster_node_pid(cluster, node),
                                   .leader = leads,
                                   .paused = cluster_node_state(cluster, node) == CLUSTER_PAUSED};
    char path[RULESET_NAME_MAX + 32];
    if (cluster_node_state(cluster, node) == CLUSTER_DOWN) {
        int status = cluster_node_status(cluster, node);
        process.state = WIRE_PROCESS_EXITED;
        process.signal = WIFSIGNALED(status) ? (unsigned)WTERMSIG(status) : 0;
        process.exit_status = WIFEXITED(status) ? (unsigned)WEXITSTATUS(status) : 0;
    }
    snprintf(process.error, sizeof(process.error), "%s", failure);
    snprintf(path, sizeof(path), "/v1/processes/%s", cluster_node_name(cluster, node));
    json_t *body = wire_encode_process(&process);
    int code = wire_client_request(cluster_client(cluster), "PUT", path, body, NULL, error);
    json_decref(body);
    return code;
}
