/* Carries out the steps of the nemesis on real nodes. Partitions and faults are in rules.c, and
 * signals are in faults.c. */
#include "chaos/cluster/control.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/commands.h"
#include "chaos/cluster/internal.h"
#include "chaos/cluster/log_reader.h"
#include "chaos/cluster/membership.h"
#include "chaos/cluster/nodes.h"
#include "chaos/cluster/rules.h"
#include "chaos/experiment/experiment.h"
#include "chaos/process/crash_reason.h"
#include "chaos/process/log_file.h"
#include "chaos/process/view_limits.h"
#include "proxy/base/array.h"
#include "proxy/wire/codec.h"

#define INFO_TIMEOUT_NS (300 * NS_PER_MS)
#define SILENT_AFTER_NS (250 * NS_PER_MS) /* The observer's query may start later. */
#define RESPONSE_TIMEOUT_NS (100 * NS_PER_MS)
#define INTERCEPTION_INTERVAL_NS (200 * NS_PER_MS)
#define BYPASS_INTERVAL_NS NS_PER_S
#define LOG_INTERVAL_PER_NODE_NS (2 * NS_PER_MS)
enum { LOG_MARKS_MAX = 1 << 16 };

static struct real_cluster *cluster_of(void *context)
{
    return ((struct cluster_control *)context)->cluster;
}

static const struct owned_nodes *owned_of(void *context)
{
    return cluster_of(context)->owned;
}

static uint64_t now(void *context)
{
    (void)context;
    return monotonic_now_ns();
}

[[nodiscard]]
static int wait_until(void *context, uint64_t until_ns, struct error *error)
{
    uint64_t now_ns = monotonic_now_ns(), left_ns = until_ns > now_ns ? until_ns - now_ns : 0;
    struct timespec timeout = {(time_t)(left_ns / NS_PER_S), (long)(left_ns % NS_PER_S)};
    const struct cluster_control *control = context;
    const struct wire_channel *channel = &control->cluster->channel;
    struct pollfd fds[] = {{.fd = control->cluster->abort_fd, .events = POLLIN},
                           {.fd = channel->fd, .events = POLLIN}};
    ppoll(fds, control->wakes_for_steps && channel->is_open ? 2 : 1, &timeout, NULL);
    return fds[0].revents ? error_set(error, -ECANCELED, "interrupted") : 0;
}

static enum cluster_node_state state(void *context, size_t node)
{
    return cluster_node_state(cluster_of(context), node);
}

/* The observer polls every node, so it knows which ones are not responding. The time before a
 * node's last resume or restart does not count. */
static bool is_silent(const struct cluster_node *node)
{
    uint64_t sent_ns = atomic_load(&node->unanswered_ns), since_ns = atomic_load(&node->since_ns);
    return sent_ns &&
           monotonic_now_ns() >= (sent_ns > since_ns ? sent_ns : since_ns) + SILENT_AFTER_NS;
}

static bool leads(void *context, size_t node, uint64_t *term)
{
    struct cluster_control *control = context;
    struct real_cluster *cluster = control->cluster;
    struct status_client *client = &control->status_clients[node];
    struct text info = {0};
    bool result = cluster_asks_role(cluster, node) && !is_silent(&cluster->nodes[node]) &&
                  status_client_query(client, cluster, node, INFO_TIMEOUT_NS, &info) == 0 &&
                  nemesis_info_leads(&cluster->experiment->cluster, &info, term);
    text_free(&info);
    if (result != node_set_has(control->leaders, node))
        atomic_store(&cluster->nodes[node].claim_changed_ns, monotonic_now_ns());
    node_set_put(&control->leaders, node, result);
    return result;
}

/* The nemesis can wait only briefly. The observer has a longer timeout, so it also sees the
 * response of a slow node. A trigger must not be delayed at all, so then only the observer asks,
 * except for the nodes that it does not query. */
static bool responds(void *context, size_t node)
{
    struct cluster_node *subject = &cluster_of(context)->nodes[node];
    bool may_wait =
        cluster_is_watched_by_listener(cluster_of(context), node) ||
        (!cluster_of(context)->experiment->has_triggers && !cluster_of(context)->plays_startup);
    bool serves = atomic_load(&subject->answered_ns) > atomic_load(&subject->since_ns) ||
                  (may_wait && cluster_node_serves(cluster_of(context), node, RESPONSE_TIMEOUT_NS));
    atomic_store(&subject->needs_ping, !serves && !may_wait);
    if (serves && owned_of(context) && !cluster_of(context)->plays_startup)
        owned_of(context)->note_serving(cluster_of(context), node, true);
    return serves;
}

static node_set find_finished(void *context)
{
    return services_find_finished(cluster_of(context));
}

/* A test suite stops its servers with signals or requests, after which they may exit with any
 * status. Only the signal of a program error shows a crash. */
static void excuse_suites_stop(const struct real_cluster *cluster, int status,
                               struct cluster_exit *exit)
{
    const struct experiment_localhost *localhost = cluster->experiment->cluster.localhost;
    char described[64];
    exit->is_intended = localhost && localhost->is_suite && !exit->node_survives &&
                        !exit->has_segfaulted && !crash_is_status(status);
    if (exit->is_intended)
        snprintf(exit->what, sizeof(exit->what), "has stopped, %s",
                 process_describe_status(status, described, sizeof(described)));
}

static void excuse_deliberate_stop(const struct real_cluster *cluster, size_t node, int status,
                                   struct cluster_exit *exit)
{
    char described[64];
    if (!cluster->backend->was_stopped || exit->is_intended || exit->node_survives ||
        exit->has_segfaulted || !cluster->backend->was_stopped(cluster, node))
        return;
    exit->is_intended = true;
    snprintf(exit->what, sizeof(exit->what), "was stopped by another process, %s",
             process_describe_status(status, described, sizeof(described)));
}

static bool has_ended_entirely(const struct real_cluster *cluster, size_t node)
{
    if (cluster->nodes[node].sidecar_count)
        return false;
    return !cluster->backend->has_processes || !cluster->backend->has_processes(cluster, node);
}

/* `check` reports such an exit as an error of the run. */
static bool note_limit_of_view(struct real_cluster *cluster, size_t node, const char *what)
{
    struct text limit = {0};
    if (!view_limits_explain((int)node, what, &limit))
        return false;
    if (!cluster->view_failure.length)
        text_append(&cluster->view_failure, "%s; %s %s", limit.data,
                    cluster_node_name(cluster, node), what);
    text_free(&limit);
    return true;
}

static bool poll_exit(void *context, struct cluster_exit *exit)
{
    struct real_cluster *cluster = cluster_of(context);
    int node = cluster_poll_crash(cluster, exit->what, sizeof(exit->what));
    exit->node_survives = node >= 0;
    if (node < 0)
        node = cluster_poll_exit(cluster, exit->what, sizeof(exit->what));
    if (node < 0)
        return false;
    /* A node is not to blame if the server of its disk no longer responds. `check` reports that. */
    if (cluster->owned)
        cluster->owned->count_disk(cluster, (size_t)node);
    if (cluster->owned && cluster->owned->check_disks(cluster, NULL) < 0)
        return false;
    int status = cluster_node_status(cluster, (size_t)node);
    exit->node = (size_t)node;
    memcpy(exit->message, cluster->nodes[node].exit_message, sizeof(exit->message));
    int crash_signal = cluster->nodes[node].exit_signal;
    cluster->nodes[node].exit_message[0] = '\0';
    cluster->nodes[node].exit_signal = 0;
    exit->at_ns = monotonic_now_ns();
    exit->status = cluster_exit_status(status);
    /* An adopted node has a signal as its status only if the real status is unknown. */
    bool is_adopted = cluster_type_of(cluster->experiment->cluster.network)->adopts_nodes;
    bool is_known = !is_adopted && status != PROCESS_STATUS_UNKNOWN;
    exit->ended_entirely = !exit->node_survives && has_ended_entirely(cluster, exit->node);
    exit->signal = is_known && WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    exit->was_killed = !exit->node_survives &&
                       (exit->status == 128 + SIGKILL ||
                        (!is_adopted && WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL));
    if (!crash_signal && !exit->node_survives) /* The log of an adopted node is not at hand. */
        crash_signal = crash_reason_find_signal("", 0, status);
    exit->has_segfaulted = crash_signal == SIGSEGV;
    exit->has_aborted = crash_signal == SIGABRT;
    excuse_suites_stop(cluster, status, exit);
    excuse_deliberate_stop(cluster, (size_t)node, status, exit);
    bool has_failed = exit->node_survives || (status && !exit->is_intended && !exit->was_killed);
    return !has_failed || !note_limit_of_view(cluster, exit->node, exit->what);
}

static void plan_restart(void *context, size_t node, uint64_t at_ns)
{
    cluster_plan_restart(cluster_of(context), node, at_ns);
}

/* A long run keeps every second mark, which makes the times of its lines less exact. */
static void note_length(struct nemesis_log *log, int64_t size)
{
    if (log->count == LOG_MARKS_MAX) {
        log->count /= 2;
        for (size_t i = 0; i < log->count; i++)
            log->marks[i] = log->marks[2 * i + 1];
    }
    if (size >= 0 && (!log->count || log->marks[log->count - 1].length != (uint64_t)size))
        ARRAY_APPEND(log->marks, log->count,
                     (struct nemesis_log_mark){monotonic_now_ns(), (uint64_t)size});
}

/* A line of a log may have no time, or that of a shifted clock. The length of the log at each
 * moment tells when the line was written. */
static void note_logs(struct cluster_control *control)
{
    for (size_t i = 0; i < control->cluster->node_count; i++) {
        note_length(&control->logs[i], cluster_node_log_size(control->cluster, i, 0));
        for (size_t k = 0; k < control->cluster->nodes[i].sidecar_count; k++) {
            struct nemesis_log *log = &control->sidecar_logs[i][k];
            int64_t size = cluster_node_log_size(control->cluster, i, k + 1);
            /* Later offsets change if the log loses its middle. */
            note_length(log, size < LOG_FILE_KEPT_BYTES ? size : LOG_FILE_KEPT_BYTES);
        }
    }
}

static void read_log(void *context, size_t node, struct text *lines)
{
    log_reader_read(((struct cluster_control *)context)->readers[node], lines);
}

[[nodiscard]]
static int check(void *context, struct error *error)
{
    struct cluster_control *control = context;
    uint64_t now_ns = monotonic_now_ns();
    if (now_ns >= control->next_logs_ns) {
        note_logs(control);
        if (!control->cluster->experiment->duration_ns) /* A large wrap may be idle for hours. */
            control->next_logs_ns =
                now_ns + control->cluster->node_count * LOG_INTERVAL_PER_NODE_NS;
    }
    int code = cluster_check_severd(control->cluster, error);
    if (code == 0 && control->cluster->backend->check_restarts)
        code = control->cluster->backend->check_restarts(control->cluster, false, error);
    if (code == 0 && owned_of(context)) {
        owned_of(context)->renew_faults(control->cluster);
        code = owned_of(context)->advance_membership(control->cluster, error);
    }
    if (code == 0 && now_ns >= control->next_interception_ns) {
        control->next_interception_ns = now_ns + INTERCEPTION_INTERVAL_NS;
        code = cluster_check_interception(control->cluster, control->was_faulty, error);
        control->was_faulty = control->partition_count || control->fault_count;
    }
    if (code == 0 && control->partition_count && now_ns >= control->next_bypass_ns) {
        control->next_bypass_ns = now_ns + BYPASS_INTERVAL_NS;
        code = cluster_check_bypass(control->cluster, error);
    }
    if (code == 0)
        bypasses_update(&control->bypasses, control->cluster);
    return code;
}

static size_t *count_of(struct cluster_control *control, const struct cluster_rule *rule)
{
    return rule->fault_count ? &control->fault_count : &control->partition_count;
}

[[nodiscard]]
static int change_network(void *context, const struct cluster_change *change, struct error *error)
{
    struct cluster_control *control = context;
    for (size_t i = 0; i < change->removed_count; i++)
        --*count_of(control, change->removed[i]);
    for (size_t i = 0; i < change->added_count; i++)
        ++*count_of(control, change->added[i]);
    control->was_faulty = true;
    control->next_interception_ns = control->next_bypass_ns = 0;
    int code = cluster_change_rules(control->cluster, change, error);
    if (code == 0)
        bypasses_take_change(&control->bypasses, control->cluster, change);
    return code;
}

[[nodiscard]]
static int measure(void *context, struct cluster_rule *rule, struct text *evidence,
                   struct error *error)
{
    return cluster_measure_rule(cluster_of(context), rule, evidence, error);
}

static uint64_t starved(void *context, size_t node)
{
    struct cluster_control *control = context;
    return control->cluster->type->adopts_nodes
               ? 0
               : starvation_measure(control->cluster, node, &control->scheduled[node]);
}

[[nodiscard]]
static int set_clock(void *context, size_t node, const struct clock_rule *rule, struct error *error)
{
    struct real_cluster *cluster = cluster_of(context);
    char path[512] = "/v1/clocks/";
    wire_path_append(path, sizeof(path), cluster_node_name(cluster, node));
    json_t *body = wire_encode_clock(&(struct ruleset_clock){.rule = *rule});
    json_object_del(body, "node");
    int code = wire_client_request(cluster->client, "PUT", path, body, NULL, error);
    json_decref(body);
    return code;
}

static bool uses_clock(void *context, size_t node, const struct experiment_step *step, bool first,
                       struct text *evidence)
{
    return (!first || cluster_has_server(cluster_of(context), node, evidence)) &&
           owned_of(context)->reads_clock(cluster_of(context), node, &step->except, evidence);
}

[[nodiscard]]
static int set_cpu(void *context, size_t node, uint32_t share_ppb, struct error *error)
{
    return owned_of(context)->set_cpu(cluster_of(context), node, share_ppb, error);
}

static bool measure_cpu(void *context, size_t node, struct text *evidence)
{
    bool has_effect = owned_of(context)->measure_cpu(cluster_of(context), node, evidence);
    if (has_effect && ((const struct cluster_control *)context)->has_virtual_time)
        text_append(evidence, " (in virtual time, computing takes no time, so the fault is only "
                              "these periodic pauses)");
    return has_effect;
}

[[nodiscard]]
static int set_disk(void *context, size_t node, const struct disk_fault *fault,
                    struct text *evidence, struct error *error)
{
    _Static_assert((int)EXPERIMENT_NODES_MAX <= (int)VIEW_NODES_MAX, "each node needs an entry");
    if (fault->kind == DISK_READ_ONLY)
        view_limits_note_read_only_fault(node);
    return owned_of(context)->set_disk(cluster_of(context), node, fault, evidence, error);
}

static uint64_t count_disk(void *context, size_t node)
{
    return owned_of(context)->count_disk(cluster_of(context), node);
}

static void aim_disk(void *context, size_t node, const struct disk_aim *aim)
{
    owned_of(context)->aim_disk(cluster_of(context), node, aim);
}

static struct disk_progress poll_aim(void *context, size_t node)
{
    return owned_of(context)->poll_aim(cluster_of(context), node);
}

static uint64_t disk_idle_ns(void *context, size_t node, enum disk_fault_kind kind)
{
    return owned_of(context)->disk_idle_ns(cluster_of(context), node, kind);
}

static bool awaits_data(void *context, node_set nodes)
{
    return owned_of(context) && owned_of(context)->awaits_data(cluster_of(context), nodes);
}

static bool has_read_damage(void *context, size_t node, size_t damage)
{
    return owned_of(context)->has_read_damage(cluster_of(context), node, damage);
}

[[nodiscard]]
static int send_signal(void *context, const struct experiment_step *step, node_set nodes,
                       struct error *error)
{
    if (owned_of(context))
        owned_of(context)->release_cpu(cluster_of(context), nodes);
    return cluster_signal(cluster_of(context), step, nodes, error);
}

[[nodiscard]]
static int confirm(void *context, const struct experiment_step *step, size_t node,
                   struct cluster_outcome *outcome, struct error *error)
{
    ((struct cluster_control *)context)->next_interception_ns = 0;
    int code = cluster_confirm(cluster_of(context), step, node, outcome, error);
    if (code == 0 && step_stops_nodes(step->action) &&
        cluster_of(context)->nodes[node].service.is_finished) {
        text_clear(&outcome->evidence);
        text_append(&outcome->evidence, "%s had finished its work",
                    cluster_node_name(cluster_of(context), node));
        outcome->failed = true;
    }
    return code;
}

[[nodiscard]]
static int signal_process(void *context, size_t node, enum experiment_action action,
                          const char *name, struct text *evidence, struct error *error)
{
    owned_of(context)->release_cpu(cluster_of(context), node_set_of(node));
    return owned_of(context)->signal_process(cluster_of(context), node, action, name, evidence,
                                             error);
}

[[nodiscard]]
static int replace(void *context, const struct experiment_step *step, node_set *nodes,
                   struct error *error)
{
    return cluster_of(context)->backend->replace(cluster_of(context), step, nodes, error);
}

[[nodiscard]]
static int poll_stoppable(void *context, size_t node, struct error *error)
{
    const struct nodes *nodes = cluster_of(context)->backend->nodes;
    return nodes->poll_stoppable ? nodes->poll_stoppable(cluster_of(context), node, error) : 0;
}

[[nodiscard]]
static int poll_replacement(void *context, size_t node, struct error *error)
{
    return cluster_of(context)->backend->poll_replacement(cluster_of(context), node, error);
}

static void describe_replacement(void *context, size_t node, struct text *evidence)
{
    cluster_of(context)->backend->describe_replacement(cluster_of(context), node, evidence);
}

[[nodiscard]]
static int start_command(void *context, const struct experiment_step *step, size_t node,
                         const char *leader, struct error *error)
{
    return commands_start(cluster_of(context), step, node, leader, error);
}

[[nodiscard]]
static int poll_command(void *context, const struct experiment_step *step, size_t node,
                        struct text *evidence)
{
    return commands_poll(cluster_of(context), step, node, evidence);
}

static int command_status(void *context, const struct experiment_step *step, size_t node,
                          bool *is_silent)
{
    return commands_status(cluster_of(context), step, node, is_silent);
}

static node_set find_responders(void *context, const struct experiment_step *step, size_t node)
{
    return commands_find_responders(cluster_of(context), step, node);
}

static const char *command_log(void *context, const struct experiment_step *step, size_t node)
{
    return commands_log(cluster_of(context), step, node);
}

static bool membership(void *context, size_t node, struct cluster_membership *out)
{
    return cluster_get_membership(cluster_of(context), node, out);
}

[[nodiscard]]
static int send_request(void *context, size_t slot, enum experiment_action action, size_t node,
                        size_t subject, struct error *error)
{
    return cluster_send_request(cluster_of(context), slot, action, node, subject, error);
}

[[nodiscard]]
static int poll_request(void *context, size_t slot, struct text *reply)
{
    return cluster_poll_request(cluster_of(context), slot, reply);
}

static bool nodes_have_talked(void *context)
{
    const struct cluster_control *control = context;
    return cluster_nodes_have_talked(control->cluster);
}

struct nemesis_cluster cluster_control_open(struct cluster_control *control,
                                            struct real_cluster *cluster)
{
    static const struct cluster_operations operations = {
        .now = now,
        .wait = wait_until,
        .state = state,
        .leads = leads,
        .responds = responds,
        .find_finished = find_finished,
        .poll_exit = poll_exit,
        .plan_restart = plan_restart,
        .check = check,
        .starved = starved,
        .read_log = read_log,
        .change_network = change_network,
        .measure = measure,
        .set_clock = set_clock,
        .uses_clock = uses_clock,
        .set_cpu = set_cpu,
        .measure_cpu = measure_cpu,
        .set_disk = set_disk,
        .count_disk = count_disk,
        .aim_disk = aim_disk,
        .poll_aim = poll_aim,
        .disk_idle_ns = disk_idle_ns,
        .awaits_data = awaits_data,
        .nodes_have_talked = nodes_have_talked,
        .has_read_damage = has_read_damage,
        .signal = send_signal,
        .confirm = confirm,
        .signal_process = signal_process,
        .replace = replace,
        .poll_replacement = poll_replacement,
        .describe_replacement = describe_replacement,
        .poll_stoppable = poll_stoppable,
        .start_command = start_command,
        .poll_command = poll_command,
        .command_log = command_log,
        .command_status = command_status,
        .find_responders = find_responders,
        .membership = membership,
        .send_request = send_request,
        .poll_request = poll_request,
    };
    control->cluster = cluster;
    if (cluster->owned && !cluster->plays_startup)
        cluster->owned->note_workload(cluster);
    for (size_t i = 0; cluster->experiment->has_triggers && i < cluster->node_count; i++)
        control->readers[i] = log_reader_create(cluster, i);
    note_logs(control);
    return (struct nemesis_cluster){&operations, control,
                                    .signals_are_slow = cluster->type->adopts_nodes,
                                    .has_unknown_timeouts = true};
}

void cluster_control_end_startup(struct cluster_control *control)
{
    control->cluster->plays_startup = false;
    if (control->cluster->owned)
        control->cluster->owned->note_workload(control->cluster);
}

void cluster_control_forget_logs(struct cluster_control *control)
{
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++) {
        control->logs[i].count = 0;
        for (size_t k = 0; k < EXPERIMENT_FILES_MAX; k++)
            control->sidecar_logs[i][k].count = 0;
    }
    note_logs(control);
}

void cluster_control_free(struct cluster_control *control)
{
    bypasses_free(&control->bypasses);
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++) {
        free(control->logs[i].marks);
        for (size_t k = 0; k < EXPERIMENT_FILES_MAX; k++)
            free(control->sidecar_logs[i][k].marks);
        log_reader_destroy(control->readers[i]);
        status_client_close(&control->status_clients[i]);
    }
}
