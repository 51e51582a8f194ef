/* Starts a cluster for the first time. It runs `init`, starts the nodes in order, runs `once`, and
 * waits until all nodes are ready.
 *
 * Readiness does not depend on logs: each node must respond to a direct PING, as clients need. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "chaos/cluster/internal.h"
#include "chaos/cluster/local/disks.h"
#include "chaos/cluster/local/node.h"
#include "chaos/cluster/local/power.h"
#include "chaos/driver/driver.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/placeholders.h"
#include "chaos/experiment/type.h"
#include "proxy/base/monotonic.h"

#define PORTS_WAIT_NS (10 * NS_PER_S)
#define LISTEN_WAIT_NS (3 * NS_PER_S)
#define QUERY_TIMEOUT_NS (500 * NS_PER_MS)
enum { INIT_PAUSE_MS = 10, ONCE_PAUSE_MS = 200, READY_PAUSE_MS = 20 };

/* Returns -ECANCELED if the run is interrupted. */
static int pause_for(const struct real_cluster *cluster, int pause_ms, struct error *error)
{
    struct pollfd wait = {.fd = cluster->abort_fd, .events = POLLIN};
    if (cluster->plays_startup)
        return cluster->play_startup(cluster->context, (uint64_t)pause_ms * NS_PER_MS, error);
    return poll(&wait, 1, pause_ms) == 1 ? error_set(error, -ECANCELED, "interrupted") : 0;
}

static int await_end(struct real_cluster *cluster, struct process *process,
                     struct cluster_wait *progress, uint64_t deadline_ns, struct error *error)
{
    while (process_poll(process)) {
        cluster_report_wait(cluster, progress);
        int code = pause_for(cluster, INIT_PAUSE_MS, error);
        if (code < 0)
            return code;
        if (monotonic_now_ns() >= deadline_ns)
            return error_set(error, -ETIMEDOUT, "it did not finish in time");
    }
    return 0;
}

static int run_init(struct real_cluster *cluster, size_t i, uint64_t deadline_ns,
                    struct error *error)
{
    struct cluster_node *node = &cluster->nodes[i];
    struct process process = {0};
    char status[64];
    const char *log;
    char *const *command = local_node_init_command(node, &log);
    if (!command)
        return 0;
    int code = cluster_launch_in_node(cluster, node, command, log, false, &process, error);
    if (code < 0)
        return code;
    struct cluster_wait progress = {.what = "'init'"};
    code = await_end(cluster, &process, &progress, deadline_ns, error);
    process_kill(&process);
    if (code == 0 && process.status != 0) {
        struct text tail = {0};
        cluster_append_log_tail(cluster, log, &tail);
        code = error_set(error, -ECHILD, "init of %s failed, %s", cluster_node_name(cluster, i),
                         process_describe_status(process.status, status, sizeof(status)));
        error_append_details(error, " (its log: %s)%s", log, text_get(&tail));
        text_free(&tail);
    } else if (code == -ETIMEDOUT) {
        error_set(error, code,
                  "init of %s did not finish in time: allow more time, for example with ready: "
                  "{within: 60s}",
                  cluster_node_name(cluster, i));
        error_append_details(error, " (its log: %s)", log);
    }
    return code;
}

/* Repeats the command until it succeeds, because it may need the nodes to have found each other. */
static int run_once(struct real_cluster *cluster, char *const *arguments, const char *log,
                    uint64_t deadline_ns, struct error *error)
{
    char status[64] = "it is still running"; /* Each finished attempt overwrites this text. */
    struct cluster_wait progress = {.what = "'once'"};
    for (;;) {
        struct process process = {0};
        int code = cluster_launch_in_node(cluster, &cluster->nodes[0], arguments, log, true,
                                          &process, error);
        if (code < 0)
            return code;
        code = await_end(cluster, &process, &progress, deadline_ns, error);
        process_kill(&process);
        if ((code < 0 && code != -ETIMEDOUT) || (code == 0 && process.status == 0))
            return code;
        if (code == 0)
            process_describe_status(process.status, status, sizeof(status));
        int alive = cluster_check_alive(cluster, error);
        if (alive < 0)
            return alive;
        if (code == 0 && monotonic_now_ns() < deadline_ns) {
            code = pause_for(cluster, ONCE_PAUSE_MS, error);
            if (code < 0)
                return code;
            continue;
        }
        struct text tail = {0};
        cluster_append_log_tail(cluster, log, &tail);
        error_set(error, -ETIMEDOUT, "'once' did not succeed in time: %s", status);
        error_append_details(error, " (its log: %s)%s", log, text_get(&tail));
        text_free(&tail);
        return -ETIMEDOUT;
    }
}

static int launch_once(struct real_cluster *cluster, uint64_t deadline_ns, struct error *error)
{
    const struct experiment_words *words = &cluster->experiment->cluster.once;
    char **arguments = NULL, *log = NULL;
    if (!words->count)
        return 0;
    int code = cluster_launch_prepare_program(cluster, 0, words, "cluster.once", "once", &arguments,
                                              &log, error);
    if (code == 0)
        code = run_once(cluster, arguments, log, deadline_ns, error);
    placeholders_free_words(arguments);
    free(log);
    return code;
}

static bool status_has_line(struct real_cluster *cluster, size_t node, const char *line)
{
    struct text info = {0};
    bool result = cluster_query_info(cluster, node, QUERY_TIMEOUT_NS, &info) == 0 &&
                  resp_info_has_line(text_get(&info), info.length, line);
    text_free(&info);
    return result;
}

static bool lacks_system(const struct real_cluster *cluster)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    return system_type_of(section->system)->answers_by_program && !section->has_system;
}

/* The nodes may run different programs, so each needs only one of the cluster's ports. */
bool cluster_node_serves(struct real_cluster *cluster, size_t node, uint64_t timeout_ns)
{
    if (local_node_is_on_standby(&cluster->nodes[node]))
        return true;
    if (!cluster_is_queried(cluster, node))
        return !cluster->nodes[node].must_listen || cluster_listens(cluster, node, timeout_ns);
    return lacks_system(cluster) ? cluster_any_port_is_open(cluster, node, timeout_ns)
                                 : cluster_node_responds(cluster, node, timeout_ns);
}

static bool reports_ready(const struct real_cluster *cluster)
{
    return system_type_of(cluster->experiment->cluster.system)->reports_ready &&
           !lacks_system(cluster);
}

/* A witness or a proxy may never open a TCP port, so the wait for one is short, unless it is the
 * `first` node. If it opens one, it has to do so after each restart too. */
static bool has_unqueried_started(struct real_cluster *cluster, size_t index)
{
    struct cluster_node *node = &cluster->nodes[index];
    bool is_first =
        strcmp(cluster_node_name(cluster, index), cluster->experiment->cluster.first) == 0;
    node->must_listen |= is_first || cluster_listens(cluster, index, QUERY_TIMEOUT_NS);
    return node->must_listen ? cluster_listens(cluster, index, QUERY_TIMEOUT_NS)
                             : monotonic_now_ns() >= atomic_load(&node->since_ns) + LISTEN_WAIT_NS;
}

static bool is_ready(struct real_cluster *cluster, size_t node)
{
    /* A spare may be unable to respond to its clients before it is added. */
    if (cluster->members &&
        node >= cluster->node_count - cluster->experiment->cluster.membership.spares)
        return local_node_is_on_standby(&cluster->nodes[node]) ||
               cluster_any_port_is_open(cluster, node, QUERY_TIMEOUT_NS);
    if (!cluster_is_queried(cluster, node))
        return has_unqueried_started(cluster, node);
    return reports_ready(cluster) ? status_has_line(cluster, node, "ready:1")
                                  : cluster_node_serves(cluster, node, QUERY_TIMEOUT_NS);
}

/* A client without `ready`, `read` or `final` cannot tell whether the server has started. */
static bool is_client_blind(const struct real_cluster *cluster)
{
    const bool *answers = cluster->programs ? programs_client(cluster->programs)->answers : NULL;
    return answers && !lacks_system(cluster) && !answers[EXPERIMENT_REQUEST_READY] &&
           !answers[EXPERIMENT_REQUEST_READ] && !answers[EXPERIMENT_REQUEST_FINAL];
}

static bool has_leader(struct real_cluster *cluster)
{
    for (size_t i = 0; i < cluster->node_count; i++) {
        if (status_has_line(cluster, i, cluster->experiment->cluster.leader_line))
            return true;
    }
    return false;
}

int cluster_check_alive(struct real_cluster *cluster, struct error *error)
{
    char what[CLUSTER_EXIT_TEXT_MAX];
    if (cluster->plays_startup)
        return pause_for(cluster, 0, error);
    int node = cluster_poll_exit(cluster, what, sizeof(what));
    if (node < 0)
        return cluster_check_severd(cluster, error);
    int status = cluster_node_status(cluster, (size_t)node);
    if (WIFEXITED(status) &&
        restart_policy_expects(&cluster->experiment->cluster.restart, WEXITSTATUS(status))) {
        cluster->nodes[node].early_restarts += cluster_apply_restart_policy(cluster, (size_t)node);
        return 0;
    }
    error_set(error, -ECHILD, "before it was ready, %s %s",
              cluster_node_name(cluster, (size_t)node), what);
    cluster_explain_busy_port(cluster, (size_t)node, error);
    return -ECHILD;
}

void cluster_warn_of_early_restarts(const struct real_cluster *cluster, struct text *warnings)
{
    for (size_t i = 0; i < cluster->node_count; i++) {
        size_t count = cluster->nodes[i].early_restarts;
        if (count)
            text_append(warnings, "%s exited and was restarted %zu time%s during the startup\n",
                        cluster_node_name(cluster, i), count, count == 1 ? "" : "s");
    }
}

/* Reports what node `i` is still waiting for, if that is known, and its log tail. */
static int report_not_ready(struct real_cluster *cluster, size_t i, struct error *error)
{
    char waiting[ERROR_MESSAGE_MAX / 2] = "";
    struct text info = {0}, why = {0};
    int code = cluster_query_info(cluster, i, QUERY_TIMEOUT_NS, &info);
    if (resp_info_field(text_get(&info), info.length, "refused", waiting, sizeof(waiting)))
        text_append(&why, "is not ready: it answers %s", waiting);
    else if (lacks_system(cluster) || !cluster_is_queried(cluster, i))
        text_append(&why, "has opened none of its ports");
    else if (!reports_ready(cluster))
        text_append(&why, "does not answer PING");
    else if (code < 0)
        text_append(&why, "is not ready: it does not answer");
    else if (resp_info_field(text_get(&info), info.length, "waiting", waiting, sizeof(waiting)))
        text_append(&why, "is not ready: %s%s", cluster->programs ? "" : "it is waiting for ",
                    waiting);
    else
        text_append(&why, "is not ready");
    if (cluster->type->adopts_nodes)
        text_append(&why,
                    "; sever contacts it at %s (if it is not a server of the cluster, leave it out "
                    "of '%s')",
                    cluster_node_address(cluster, i), cluster->type->targets_key);
    error_set(error, -ETIMEDOUT, "%s %s", cluster_node_name(cluster, i), text_get(&why));
    text_clear(&why);
    if (!cluster->type->adopts_nodes)
        text_append(&why, " (its log: %s%s)", cluster->nodes[i].log_path,
                    cluster->programs ? "; see also clients.log in the same directory" : "");
    cluster_append_log_tail(cluster, cluster->nodes[i].log_path, &why);
    error_append_details(error, "%s", text_get(&why));
    cluster_explain_busy_port(cluster, i, error);
    text_free(&info);
    text_free(&why);
    return -ETIMEDOUT;
}

/* Returns whether its ports show that a node is ready for others to join. A client's check of the
 * whole cluster cannot pass yet, and most servers open their port once they work. */
static bool starts_by_port(const struct real_cluster *cluster)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    return section->port_count > 0 && !lacks_system(cluster) &&
           (!section->has_system || system_type_of(section->system)->answers_by_program);
}

static bool has_started(struct real_cluster *cluster, size_t node)
{
    if (local_node_is_on_standby(&cluster->nodes[node]))
        return true;
    if (!cluster_is_queried(cluster, node))
        return has_unqueried_started(cluster, node);
    return starts_by_port(cluster) ? cluster_ports_are_open(cluster, node, QUERY_TIMEOUT_NS)
                                   : cluster_node_serves(cluster, node, QUERY_TIMEOUT_NS);
}

static int report_closed_ports(const struct real_cluster *cluster, size_t node, struct error *error)
{
    struct text tail = {0};
    cluster_append_log_tail(cluster, cluster->nodes[node].log_path, &tail);
    error_set(error, -ETIMEDOUT, "%s has not opened all of its ports",
              cluster_node_name(cluster, node));
    error_append_details(error, " (its log: %s)%s", cluster->nodes[node].log_path, text_get(&tail));
    cluster_explain_busy_port(cluster, node, error);
    text_free(&tail);
    return -ETIMEDOUT;
}

static int await_start(struct real_cluster *cluster, size_t node, uint64_t deadline_ns,
                       struct error *error)
{
    char what[RULESET_NAME_MAX + 16];
    struct cluster_wait wait = {.what = what};
    snprintf(what, sizeof(what), "starting %s", cluster_node_name(cluster, node));
    for (;;) {
        cluster_report_wait(cluster, &wait);
        int code = cluster_check_alive(cluster, error);
        if (code < 0 || has_started(cluster, node))
            return code;
        if (monotonic_now_ns() >= deadline_ns)
            return starts_by_port(cluster) ? report_closed_ports(cluster, node, error)
                                           : report_not_ready(cluster, node, error);
        code = pause_for(cluster, READY_PAUSE_MS, error);
        if (code < 0)
            return code;
    }
}

static int begin(struct real_cluster *cluster, size_t i, uint64_t deadline_ns, struct error *error)
{
    int code = run_init(cluster, i, deadline_ns, error);
    code = code < 0 ? code : power_save(cluster, i, error);
    code = code < 0 ? code : cluster_mount_disk(cluster, i, error);
    cluster->plays_startup = cluster->play_startup != NULL;
    code = code < 0 ? code : pause_for(cluster, 0, error);
    return code < 0 ? code : cluster_start_node(cluster, i, error);
}

int cluster_start_nodes(struct real_cluster *cluster, uint64_t deadline_ns, struct error *error)
{
    const char *first = cluster->experiment->cluster.first;
    bool one_by_one = cluster->experiment->cluster.one_by_one;
    int code = 0;
    if (cluster->type->adopts_nodes)
        return 0;
    for (size_t i = 0; code == 0 && i < cluster->node_count; i++) {
        if (strcmp(cluster_node_name(cluster, i), first) != 0)
            continue;
        code = begin(cluster, i, deadline_ns, error);
        if (code == 0)
            code = await_start(cluster, i, deadline_ns, error);
    }
    for (size_t i = 0; code == 0 && i < cluster->node_count; i++) {
        if (strcmp(cluster_node_name(cluster, i), first) == 0)
            continue;
        code = begin(cluster, i, deadline_ns, error);
        if (code == 0 && one_by_one)
            code = await_start(cluster, i, deadline_ns, error);
    }
    return code < 0 ? code : launch_once(cluster, deadline_ns, error);
}

/* Reports that there is no leader, with the role of each node that has one. */
static int report_no_leader(struct real_cluster *cluster, struct error *error)
{
    struct text roles = {0};
    for (size_t i = 0; i < cluster->node_count; i++) {
        struct text info = {0};
        char role[100] = "";
        cluster_query_info(cluster, i, QUERY_TIMEOUT_NS, &info);
        if (resp_info_field(text_get(&info), info.length, "role", role, sizeof(role)) ||
            resp_info_field(text_get(&info), info.length, "no_role", role, sizeof(role)))
            text_append(&roles, "%s%s: %s", roles.length ? "; " : "", cluster_node_name(cluster, i),
                        role);
        text_free(&info);
    }
    error_set(error, -ETIMEDOUT, "there is no leader: no node reports %s%s%s%s",
              cluster->experiment->cluster.leader_line, roles.length ? " (" : "", text_get(&roles),
              roles.length ? ")" : "");
    text_free(&roles);
    return -ETIMEDOUT;
}

/* Nodes are asked in turn, so this is an upper bound. */
static void note_ready(struct real_cluster *cluster, size_t index)
{
    struct cluster_node *node = &cluster->nodes[index];
    if (!node->start_ns && !cluster->type->adopts_nodes && atomic_load(&node->since_ns))
        node->start_ns = monotonic_now_ns() - atomic_load(&node->since_ns);
}

void cluster_await_ports(struct real_cluster *cluster, node_set nodes)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    struct cluster_wait wait = {.what = "waiting for the ports of all nodes"};
    uint64_t until_ns = monotonic_now_ns() + PORTS_WAIT_NS;
    if (!cluster->programs ||
        programs_client(cluster->programs)->answers[EXPERIMENT_REQUEST_READY] ||
        cluster->type->adopts_nodes)
        return;
    for (size_t i = 0; i < cluster->node_count - section->membership.spares; i++) {
        uint64_t began_ns = monotonic_now_ns();
        while (node_set_has(nodes, i) && !cluster_any_port_is_open(cluster, i, QUERY_TIMEOUT_NS)) {
            cluster_report_wait(cluster, &wait);
            if (monotonic_now_ns() >= until_ns || pause_for(cluster, READY_PAUSE_MS, NULL) < 0)
                return;
        }
        cluster->nodes[i].start_ns += monotonic_now_ns() - began_ns;
    }
}

uint64_t cluster_node_start_ns(const struct real_cluster *cluster, size_t node)
{
    return cluster->nodes[node].start_ns;
}

int cluster_wait_ready(struct real_cluster *cluster, bool needs_leader, uint64_t deadline_ns,
                       struct error *error)
{
    needs_leader = needs_leader && cluster->experiment->cluster.leader_line;
    size_t ready = 0; /* The nodes before this index are ready. */
    /* The wait for open ports has its own limit, because a port may be for UDP or never open. */
    uint64_t ports_until_ns = is_client_blind(cluster) ? monotonic_now_ns() + PORTS_WAIT_NS : 0;
    for (;;) {
        int code = cluster_check_alive(cluster, error);
        if (code < 0)
            return code;
        bool by_port = monotonic_now_ns() < ports_until_ns && monotonic_now_ns() < deadline_ns;
        while (ready < cluster->node_count && is_ready(cluster, ready) &&
               (!by_port || !cluster_is_queried(cluster, ready) ||
                cluster_ports_are_open(cluster, ready, QUERY_TIMEOUT_NS)))
            note_ready(cluster, ready++);
        if (ready == cluster->node_count && (!needs_leader || has_leader(cluster)))
            return 0;
        if (!by_port && monotonic_now_ns() >= deadline_ns)
            return ready < cluster->node_count ? report_not_ready(cluster, ready, error)
                                               : report_no_leader(cluster, error);
        code = pause_for(cluster, READY_PAUSE_MS, error);
        if (code < 0)
            return code;
    }
}
