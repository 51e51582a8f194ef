/* Controls the nodes whose processes Sever starts itself.
 *
 * A node's command and environment are computed once, before its first start, so that a restart
 * repeats that start. Its clock page and the clock library come from severd. Without the library a
 * clock can't be shifted, and a step that tries it is refused (see clocks.c). */
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/environment.h"
#include "chaos/cluster/local/cpu.h"
#include "chaos/cluster/local/disks.h"
#include "chaos/cluster/local/images.h"
#include "chaos/cluster/local/internal.h"
#include "chaos/cluster/local/members.h"
#include "chaos/cluster/local/name_server.h"
#include "chaos/cluster/local/node_accesses.h"
#include "chaos/cluster/local/orphans.h"
#include "chaos/cluster/local/power.h"
#include "chaos/cluster/nodes.h"
#include "chaos/cluster/script.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/placeholders.h"
#include "chaos/experiment/type.h"
#include "proxy/base/monotonic.h"
#include "proxy/clock/clock_page.h"
#include "proxy/clock/clock_program.h"

#define PROOF_TIMEOUT_NS (2 * NS_PER_S)

/* ---- preparing ------------------------------------------------------------------------------- */

static char *join(const char *head, const char *tail)
{
    struct text text = {0};
    text_append(&text, "%s%s", head, tail);
    char *result = memory_copy_text(text_get(&text));
    text_free(&text);
    return result;
}

json_t *cluster_read_clock_pages(struct real_cluster *cluster)
{
    json_t *response = NULL, *pages = json_object(), *clock;
    size_t i;
    if (wire_client_request(cluster->client, "GET", "/v1/clocks", NULL, &response, NULL) == 0) {
        json_array_foreach(json_object_get(response, "clocks"), i, clock)
        {
            const char *node = json_string_value(json_object_get(clock, "node"));
            json_t *page = json_object_get(clock, "page");
            if (node && json_is_string(page))
                json_object_set(pages, node, page);
        }
    }
    json_decref(response);
    return pages;
}

const char *cluster_clock_library(const struct real_cluster *cluster)
{
    json_t *mechanisms = json_object_get(cluster->status, "mechanisms");
    json_t *clock = json_object_get(mechanisms, "clock");
    return json_string_value(json_object_get(clock, "library"));
}

static bool shifts_clocks(const struct experiment *experiment)
{
    for (size_t i = 0; i < experiment->step_count; i++)
        if (step_type_of(experiment->steps[i].action)->family == STEP_CLOCK)
            return true;
    return experiment->nemesis.kinds >> NEMESIS_CLOCK & 1;
}

static void add_clock(struct real_cluster *cluster, const char *page, struct cluster_node *node)
{
    char ***words = &node->environment;
    const char *library = cluster_clock_library(cluster);
    /* A run without a clock step leaves the clocks alone. In wrap, which has no duration, and
     * under a command, severctl may set a clock at any time. */
    bool wanted = shifts_clocks(cluster->experiment);
    if (!wanted && cluster->experiment->duration_ns != 0 &&
        !workload_type_of(cluster->experiment->workload.kind)->runs_command)
        return;
    if (!page || !library || access(library, R_OK) < 0)
        return;
    /* Forcing the tracer sets no_new_privs, so do it only if the library cannot be preloaded. */
    struct clock_program program = clock_program_inspect_path(node->arguments[0]);
    node->local->clock = (struct process_clock){memory_copy_text(page),
                                                wanted && (program.is_static || program.is_go)};
    if (node->local->image) { /* The host's values must not be inherited. */
        environment_add_value(words, "LD_PRELOAD", "");
        environment_add_value(words, "ASAN_OPTIONS", "");
    }
    environment_put_first("LD_PRELOAD", library, words);
    environment_put_first("ASAN_OPTIONS", CLOCK_SANITIZER_OPTION, words);
    placeholders_add_word(words, join(CLOCK_PAGE_ENVIRONMENT "=", page));
}

[[nodiscard]]
static int prepare(struct real_cluster *cluster, size_t i, json_t *pages, struct error *error)
{
    const struct experiment_cluster *described = &cluster->experiment->cluster;
    struct cluster_node *node = &cluster->nodes[i];
    int code = cluster_make_directories(cluster, i, error);
    if (code == 0)
        code = placeholders_expand_words(described, cluster->places, i, node->directory,
                                         &described->launches[i].command, "cluster.command",
                                         &node->arguments, error);
    if (code == 0)
        code = placeholders_expand_environment(described, cluster->places, i, node->directory,
                                               &node->environment, error);
    if (code == 0)
        code = images_prepare(cluster, i, error);
    if (code == 0)
        code = cluster_resolve_program(cluster, i, node->arguments, "cluster.command", error);
    if (code < 0)
        return code;
    for (size_t k = 0; i < cluster->node_count && k < cluster->extra_count; k++)
        placeholders_add_word(&node->arguments, memory_copy_text(cluster->extra_arguments[k]));
    add_clock(cluster, json_string_value(json_object_get(pages, described->nodes[i])), node);
    if (!node->local->image)
        cluster_inherit_environment(cluster, cluster->user ? described->user : NULL,
                                    &node->environment);
    /* Python buffers what it prints to a pipe, and loses that when a signal ends it. */
    const char *unbuffered = node->local->image ? NULL : getenv("PYTHONUNBUFFERED");
    environment_add_value(&node->environment, "PYTHONUNBUFFERED", unbuffered ?: "1");
    return cluster_launch_prepare(cluster, i, error);
}

[[nodiscard]]
static int prepare_all(struct real_cluster *cluster, struct error *error)
{
    json_t *pages = cluster_read_clock_pages(cluster);
    int code = cluster_find_user(cluster, error);
    for (size_t i = 0; code == 0 && i < cluster->node_count + cluster->job_count; i++)
        code = prepare(cluster, i, pages, error) ?: health_prepare(cluster, i, error);
    json_decref(pages);
    services_prepare(cluster);
    if (code == 0)
        code = images_mount_all(cluster, cluster_clock_library(cluster), error);
    if (code == 0)
        code = node_accesses_prepare(cluster, error);
    return code < 0 ? code : members_prepare(cluster, error) ?: name_server_start(cluster, error);
}

/* ---- starting -------------------------------------------------------------------------------- */

int cluster_start_node(struct real_cluster *cluster, size_t i, struct error *error)
{
    struct cluster_node *node = &cluster->nodes[i];
    node->local->is_returning = node->restart_ns && cluster->experiment->cluster.has_disks;
    node->restart_ns = 0;
    node->service.is_finished = false;
    node->local->launched_ns = monotonic_now_ns();
    memset(node->local->killed_as, 0, sizeof(node->local->killed_as));
    cluster_note_serving(cluster, i, false);
    name_server_update(cluster, node_set_of(i));
    int code = power_reconnect(cluster, i, error) ?: images_begin_start(node, error);
    if (code == 0 && standby_defers_start(cluster, i))
        return 0;
    if (code == 0)
        code = cluster_launch_in_node(cluster, node, node->arguments, node->log_path, false,
                                      &node->process, error);
    if (code == 0) {
        orphans_watch_node(cluster, i);
        code = cluster_launch_sidecars(cluster, i, error);
    }
    if (code == 0)
        cluster_set_state(node, CLUSTER_RUNNING);
    return code;
}

void cluster_terminate(struct real_cluster *cluster, node_set nodes)
{
    for (size_t i = 0; i < cluster->node_count; i++) {
        if (!node_set_has(nodes, i))
            continue;
        cluster->nodes[i].restart_ns = 0;
        cluster->nodes[i].service.may_finish = false; /* Its exit has to be reported now. */
        process_terminate(&cluster->nodes[i].process);
        for (size_t k = 0; k < cluster->nodes[i].sidecar_count; k++)
            process_terminate(&cluster->nodes[i].sidecars[k].process);
    }
}

/* ---- the restart policy ---------------------------------------------------------------------- */

bool local_node_has_exited(struct cluster_node *node)
{
    return !node->restart_ns && cluster_find_exited(node, &(size_t){0});
}

bool cluster_is_between_starts(struct real_cluster *cluster, size_t i)
{
    struct cluster_node *node = &cluster->nodes[i];
    size_t k;
    return node->restart_ns ||
           (cluster_find_exited(node, &k) &&
            (services_has_done_its_work(cluster, i) ||
             restart_policy_expects(experiment_restart_of(&cluster->experiment->cluster, i),
                                    cluster_exit_status(cluster_process_at(node, k)->status))));
}

/* Carries out the planned restart if it is due. Returns true and fills `what` if that fails. */
static bool fails_to_restart(struct real_cluster *cluster, size_t i, char *what, size_t size)
{
    struct error error = {0};
    if (monotonic_now_ns() < cluster->nodes[i].restart_ns || !services_may_restart(cluster, i) ||
        cluster_start_node(cluster, i, &error) == 0)
        return false;
    cluster->nodes[i].status = W_EXITCODE(127, 0); /* A shell would exit with this status. */
    snprintf(what, size, "could not be started: %.400s", error.message);
    return true;
}

/* ---- faults on processes --------------------------------------------------------------------- */

static void describe_exit(const struct real_cluster *cluster, struct cluster_node *node,
                          const struct process *process, const char *name, const char *log_path,
                          char *what, size_t size)
{
    char status[64];
    struct text tail = {0};
    if (process->is_pid_1 && WIFSIGNALED(process->status) && WTERMSIG(process->status) == SIGSEGV)
        text_append(&tail, " (in PID 1, abort() also ends with this signal)");
    if (!WIFSIGNALED(process->status) || WTERMSIG(process->status) != SIGKILL)
        cpu_explain_exit(node, &tail);
    cluster_append_exit_reason(cluster, process, log_path, process->status, node, &tail);
    bool hides_signal = node->exit_signal == SIGSEGV &&
                        !(WIFSIGNALED(process->status) && WTERMSIG(process->status) == SIGSEGV);
    snprintf(what, size, "%s%sended by itself, %s%s%s", name, *name ? " " : "",
             process_describe_status(process->status, status, sizeof(status)),
             hides_signal ? " after a segmentation fault"
             : process->daemonized
                 ? " (it went to the background, which ends a node; keep it in the foreground with "
                   "an option such as -f, --foreground or --daemonize no)"
             : process->status == 0 && process->is_pid_1 && !cluster->experiment->cluster.is_stack
                 ? " (a server must stay in the foreground)"
             : process->status == 0 && cluster->experiment->cluster.is_stack && !*name
                 ? " (if it is meant to finish, list it in 'jobs')"
                 : "",
             text_get(&tail));
    text_free(&tail);
}

#define HALT_TIMEOUT_NS (100 * NS_PER_MS)

/* Kills all processes of the node. Returns false if its command had already exited. */
static bool kill_all(struct cluster_node *node)
{
    process_kill(&node->process);
    cluster_kill_sidecars(node);
    node->status = node->process.status;
    return WIFSIGNALED(node->status) && WTERMSIG(node->status) == SIGKILL;
}

void cluster_halt_nodes(struct real_cluster *cluster, node_set nodes)
{
    if (node_set_count(nodes) < 2)
        return;
    for (size_t i = 0; i < cluster->node_count; i++)
        if (node_set_has(nodes, i))
            (void)process_pause(&cluster->nodes[i].process, HALT_TIMEOUT_NS, &(size_t){0},
                                &(struct error){0});
}

/* If the death of one node orphans a process group, the kernel sends SIGHUP to the halted nodes in
 * that group. That is part of our own kill. */
void cluster_kill_nodes(struct real_cluster *cluster)
{
    node_set running = 0;
    for (size_t i = 0; i < cluster->node_count; i++)
        if (cluster_node_state(cluster, i) != CLUSTER_DOWN)
            node_set_put(&running, i, process_poll(&cluster->nodes[i].process));
    cluster_halt_nodes(cluster, node_set_all(cluster->node_count));
    for (size_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        if (cluster_node_state(cluster, i) == CLUSTER_DOWN)
            continue;
        bool was_killed = kill_all(node);
        bool was_hung_up = node_set_has(running, i) && WTERMSIG(node->status) == SIGHUP;
        if (was_killed || was_hung_up || cluster_is_between_starts(cluster, i))
            cluster_set_state(node, CLUSTER_DOWN);
    }
}

[[nodiscard]]
static int begin(struct real_cluster *cluster, size_t i, enum experiment_action action,
                 struct error *error)
{
    struct cluster_node *node = &cluster->nodes[i];
    int signal = action == EXPERIMENT_PAUSE    ? SIGSTOP
                 : action == EXPERIMENT_RESUME ? SIGCONT
                                               : SIGKILL;
    (void)error;
    node->local->dying = signal == SIGKILL && cluster_node_state(cluster, i) != CLUSTER_DOWN;
    if (action == EXPERIMENT_RESUME)
        cpu_note_resume(node);
    process_signal(&node->process, signal);
    for (size_t k = 0; k < node->sidecar_count; k++)
        process_signal(&node->sidecars[k].process, signal);
    return 0;
}

[[nodiscard]]
static int kill_node(struct real_cluster *cluster, size_t i, char *evidence, size_t evidence_size,
                     struct error *error)
{
    struct cluster_node *node = &cluster->nodes[i];
    bool ran = node->local->dying || cluster_node_state(cluster, i) != CLUSTER_DOWN;
    node->local->dying = false;
    cluster_set_state(node, CLUSTER_DOWN);
    bool by_us = kill_all(node);
    process_describe_status(node->status, evidence, evidence_size);
    if (by_us || !ran || cluster_is_between_starts(cluster, i))
        return 0;
    char what[CLUSTER_EXIT_TEXT_MAX];
    describe_exit(cluster, node, &node->process, "", node->log_path, what, sizeof(what));
    cluster_set_state(node, CLUSTER_RUNNING); /* cluster_poll_exit has yet to report this exit. */
    return error_set(error, -ECHILD, "%s had just %s", cluster_node_name(cluster, i), what);
}

[[nodiscard]]
static int pause_node(struct real_cluster *cluster, size_t i, char *evidence, size_t evidence_size,
                      struct error *error)
{
    struct cluster_node *node = &cluster->nodes[i];
    size_t count = 0;
    int code = 0;
    for (size_t k = 0; code == 0 && k <= node->sidecar_count; k++) {
        size_t more = 0;
        if (!node->local->killed_as[k][0])
            code = process_pause(cluster_process_at(node, k), PROOF_TIMEOUT_NS, &more, error);
        count += more;
    }
    if (count > 1)
        snprintf(evidence, evidence_size, "process %d and %zu of its descendants are paused",
                 (int)node->process.pid, count - 1);
    else
        snprintf(evidence, evidence_size, "process %d is paused", (int)node->process.pid);
    return code;
}

[[nodiscard]]
static int resume_node(struct real_cluster *cluster, size_t i, char *evidence, size_t evidence_size,
                       struct error *error)
{
    struct cluster_node *node = &cluster->nodes[i];
    int code = 0;
    for (size_t k = 0; code == 0 && k <= node->sidecar_count; k++)
        if (!node->local->killed_as[k][0])
            code = process_resume(cluster_process_at(node, k), PROOF_TIMEOUT_NS, error);
    snprintf(evidence, evidence_size, "pid %d is running again", (int)node->process.pid);
    return code;
}

int cluster_restart(struct real_cluster *cluster, size_t i, struct error *error)
{
    char evidence[CLUSTER_EXIT_TEXT_MAX];
    int code = kill_node(cluster, i, evidence, sizeof(evidence), error);
    if (code < 0 || services_are_dependencies_back(cluster, i))
        return code ?: cluster_start_node(cluster, i, error);
    cluster->nodes[i].service.is_finished = false;
    cluster_plan_restart(cluster, i, monotonic_now_ns());
    return 0;
}

[[nodiscard]]
static int complete(struct real_cluster *cluster, size_t i, enum experiment_action action,
                    struct error *error)
{
    char *evidence = cluster->nodes[i].evidence;
    size_t size = sizeof(cluster->nodes[i].evidence);
    if (action == EXPERIMENT_RESTART)
        return cluster_restart(cluster, i, error);
    if (action == EXPERIMENT_KILL)
        return kill_node(cluster, i, evidence, size, error);
    int code = action == EXPERIMENT_PAUSE ? pause_node(cluster, i, evidence, size, error)
                                          : resume_node(cluster, i, evidence, size, error);
    /* A reaper reports the exit status a moment after the last process has gone. */
    bool may_wait =
        monotonic_now_ns() < atomic_load(&cluster->nodes[i].since_ns) + PROOF_TIMEOUT_NS;
    bool has_policy = experiment_restart_of(&cluster->experiment->cluster, i)->delay_ns != 0;
    size_t exited;
    if (cluster_is_between_starts(cluster, i)) {
        snprintf(evidence, size, "the node was waiting to be restarted");
        return 0;
    }
    if (code != -ESRCH)
        return code;
    return may_wait && (has_policy || !cluster_find_exited(&cluster->nodes[i], &exited)) ? -EAGAIN
                                                                                         : -ECHILD;
}

/* The disk of a node that its policy has restarted must learn when that node serves again. */
static void follow_return(struct real_cluster *cluster, size_t i)
{
    struct cluster_node *node = &cluster->nodes[i];
    if (!node->local->is_returning || cluster_disk_of(node)->serves || cluster->plays_startup)
        return;
    if (atomic_load(&node->answered_ns) > atomic_load(&node->since_ns))
        cluster_note_serving(cluster, i, true);
    else
        atomic_store(&node->needs_ping, true);
}

static bool has_ended(struct real_cluster *cluster, size_t i, char *what, size_t size)
{
    struct cluster_node *node = &cluster->nodes[i];
    if (cluster_node_state(cluster, i) != CLUSTER_RUNNING && cluster_is_between_starts(cluster, i))
        return false;
    if (node->restart_ns)
        return fails_to_restart(cluster, i, what, size);
    size_t k;
    follow_return(cluster, i);
    if (!cluster_find_exited(node, &k))
        return false;
    const struct process *process = cluster_process_at(node, k);
    node->status = process->status;
    describe_exit(cluster, node, process,
                  k ? cluster->experiment->cluster.launches[i].also[k - 1].name : "",
                  k ? node->sidecars[k - 1].log_path : node->log_path, what, size);
    struct text advice = {0};
    if (k == 0 && WIFEXITED(node->status) && WEXITSTATUS(node->status) != 0)
        script_append_advice(cluster, i, node->arguments, node->log_path, &advice);
    if (node->service.may_finish && node->service.has_outlasted_startup && node->status != 0)
        text_append(&advice, " (if it must finish before the faults, list it in 'jobs')");
    snprintf(what + strlen(what), size - strlen(what), "%s", text_get(&advice));
    text_free(&advice);
    return true;
}

const struct nodes nodes_local = {
    .prepare = prepare_all,
    .begin = begin,
    .complete = complete,
    .has_ended = has_ended,
    .owned = &owned_nodes_local,
};
