/* Theory of operation. The nodes' processes are children of this process, so only it can see them
 * exit and start them again. It reports both to severd, where severctl finds them. While a node is
 * down it also polls severd for a restart request (proxy/api/v1/lab_processes.c).
 *
 * When the last node exits there is normally nothing left to do, and the exit statuses decide that
 * of `sever wrap`. During a partition, however, every node may shut down for lack of a majority.
 * The user will want to heal the partition and restart them, so the lab stays up.
 *
 * For the web UI, an observer polls the nodes for their roles. Its threads only set flags, and the
 * main thread reports them, because the client of severd belongs to that thread. */
#include "chaos/cli/wrap_watch.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "chaos/cluster/observer.h"
#include "chaos/cluster/process_report.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "chaos/verdict/input.h"
#include "proxy/base/monotonic.h"
#include "proxy/wire/lab_process.h"

#define STOP_TIMEOUT_NS (10 * NS_PER_S)
#define PROGRESS_NS (2 * NS_PER_S)
#define ABSENCE_PAUSE_NS (4 * NS_PER_S) /* The survey after this pause is 7.5 s after the start. */
#define SURVEY_MAX_NS (60 * NS_PER_S)
#define SEVERD_END_NS (20 * NS_PER_S) /* on a busy machine */
enum { WATCH_PAUSE_MS = 100, END_PAUSE_MS = 20 };

static size_t count_running(const struct real_cluster *cluster)
{
    size_t count = 0;
    for (size_t i = 0; i < cluster_node_count(cluster); i++)
        count += cluster_node_state(cluster, i) != CLUSTER_DOWN;
    return count;
}

int wrap_report_processes(struct real_cluster *cluster, struct error *error)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < cluster_node_count(cluster); i++)
        code = cluster_report_process(cluster, i, false, "", error);
    return code;
}

/* Returns how many nodes have exited since the last call. A report fails if the user has removed
 * the node from the lab, which is fine, or if severd has ended, which the caller checks. */
static size_t report_exits(struct real_cluster *cluster)
{
    char what[CLUSTER_EXIT_TEXT_MAX];
    size_t count = 0;
    for (int node; (node = cluster_poll_exit(cluster, what, sizeof(what))) >= 0; count++) {
        const char *name = cluster_node_name(cluster, (size_t)node);
        if (cluster_apply_restart_policy(cluster, (size_t)node)) {
            printf("%s will be restarted: %s\n", name, what);
            continue;
        }
        bool reported = cluster_report_process(cluster, (size_t)node, false, "", NULL) == 0;
        printf("%s %s\n", name, what);
        if (reported && count_running(cluster) > 0)
            printf("  To start it again, run: severctl lab restart %s\n", name);
    }
    return count;
}

static bool is_restart_requested(json_t *nodes, const char *name)
{
    json_t *node;
    size_t index;
    json_array_foreach(nodes, index, node)
    {
        struct wire_process process;
        const char *other = json_string_value(json_object_get(node, "name"));
        if (other && strcmp(other, name) == 0)
            return wire_decode_process(json_object_get(node, "process"), &process, NULL) == 0 &&
                   process.state == WIRE_PROCESS_RESTARTING;
    }
    return false;
}

static void restart_requested(struct real_cluster *cluster)
{
    json_t *response = NULL;
    if (count_running(cluster) == cluster_node_count(cluster) ||
        wire_client_request(cluster_client(cluster), "GET", "/v1/lab", NULL, &response, NULL) < 0)
        return;
    for (size_t i = 0; i < cluster_node_count(cluster); i++) {
        const char *name = cluster_node_name(cluster, i);
        struct error failure = {0};
        if (cluster_node_state(cluster, i) != CLUSTER_DOWN ||
            !is_restart_requested(json_object_get(response, "nodes"), name))
            continue;
        int code = cluster_restart(cluster, i, &failure);
        if (code == 0)
            printf("%s was restarted (pid %d)\n", name, (int)cluster_node_pid(cluster, i));
        else
            terminal_print_line(stdout, "%s could not be restarted: %s", name, failure.message);
        cluster_report_process(cluster, i, false, code == 0 ? "" : failure.message, NULL);
    }
    json_decref(response);
}

/* If severd is killed, the nodes exit well before it does, because its packet rings are slow to
 * free. This request therefore also checks that severd still responds. */
static int get_partitions(struct real_cluster *cluster, bool *partitioned, struct error *error)
{
    const uint64_t deadline_ns = monotonic_now_ns() + SEVERD_END_NS;
    struct error silent = {0};
    json_t *response = NULL;
    int code = wire_client_request(cluster_client(cluster), "GET", "/v1/partitions", NULL,
                                   &response, &silent);
    *partitioned = json_array_size(json_object_get(response, "partitions")) > 0;
    json_decref(response);
    while (code < 0 && monotonic_now_ns() < deadline_ns) {
        if (cluster_check_severd(cluster, error) < 0)
            return code;
        poll(NULL, 0, END_PAUSE_MS);
    }
    if (code < 0)
        *error = silent;
    return code;
}

static enum verdict_outcome outcome_of_exits(const struct real_cluster *cluster)
{
    for (size_t i = 0; i < cluster_node_count(cluster); i++) {
        if (cluster_node_status(cluster, i) != 0)
            return VERDICT_FAIL;
    }
    return VERDICT_PASS;
}

static void print_warnings(const char *lines)
{
    for (const char *end; (end = strchr(lines, '\n')); lines = end + 1)
        terminal_print_line(stdout, "warning: %.*s", (int)(end - lines), lines);
    fflush(stdout);
}

/* The search for files that nodes share, and for their sockets. Servers open most of both when they
 * start, so the pauses between searches grow. */
struct survey {
    struct text warnings;
    uint64_t last_ns, pause_ns;
    node_set with_sockets;
};

/* A command such as `docker run` only asks a daemon to start the server, outside the lab. */
static void warn_of_absent_servers(const struct real_cluster *cluster, struct survey *survey)
{
    struct text names = {0};
    for (size_t i = 0; i < cluster_node_count(cluster); i++) {
        if (node_set_has(survey->with_sockets, i) || cluster_has_sockets(cluster, i))
            node_set_put(&survey->with_sockets, i, true);
        else if (cluster_node_state(cluster, i) != CLUSTER_DOWN)
            text_append(&names, "%s%s", names.length ? ", " : "", cluster_node_name(cluster, i));
    }
    if (names.length && survey->pause_ns == ABSENCE_PAUSE_NS)
        text_append(&survey->warnings,
                    "nothing listens or connects in %s yet. Faults miss a server that runs outside "
                    "the lab, as after 'docker run'. For containers, use 'sever wrap compose.yaml' "
                    "or 'severctl adopt'.\n",
                    text_get(&names));
    text_free(&names);
}

static void survey_when_due(struct real_cluster *cluster, struct survey *survey)
{
    size_t printed = survey->warnings.length;
    if (monotonic_now_ns() - survey->last_ns < survey->pause_ns)
        return;
    cluster_warn_of_shared_files(cluster, &survey->warnings);
    if (survey->pause_ns <= ABSENCE_PAUSE_NS)
        warn_of_absent_servers(cluster, survey);
    print_warnings(text_get(&survey->warnings) + printed);
    survey->last_ns = monotonic_now_ns();
    survey->pause_ns = 2 * survey->pause_ns < SURVEY_MAX_NS ? 2 * survey->pause_ns : SURVEY_MAX_NS;
}

struct leaders {
    const struct experiment_cluster *section;
    atomic_bool leads[EXPERIMENT_NODES_MAX];
    node_set reported;
    pid_t pids[EXPERIMENT_NODES_MAX]; /* The restart policy changes a reported PID. */
};

static void note_role(void *context, const struct observer_change *change)
{
    struct leaders *leaders = context;
    atomic_store(&leaders->leads[change->node],
                 verdict_is_leader(leaders->section, change->now.role));
}

static void report_leaders(struct real_cluster *cluster, struct leaders *leaders)
{
    for (size_t i = 0; i < cluster_node_count(cluster); i++) {
        bool is_down = cluster_node_state(cluster, i) == CLUSTER_DOWN;
        if (is_down)
            atomic_store(&leaders->leads[i], false);
        bool leads = !is_down && atomic_load(&leaders->leads[i]);
        pid_t pid = cluster_node_pid(cluster, i);
        if (!is_down && pid &&
            (leads != node_set_has(leaders->reported, i) || pid != leaders->pids[i]))
            cluster_report_process(cluster, i, leads, "", NULL);
        node_set_put(&leaders->reported, i, leads);
        leaders->pids[i] = pid;
    }
}

static enum verdict_outcome watch(struct real_cluster *cluster, int abort_fd, struct survey *survey,
                                  struct leaders *leaders, struct wrap_disks *disks)
{
    struct error error = {0};
    for (;;) {
        struct pollfd wait[] = {{.fd = abort_fd, .events = POLLIN},
                                {.fd = disks->listener, .events = POLLIN}};
        bool partitioned = false, exited = report_exits(cluster) > 0;
        fflush(stdout);
        int code = exited ? get_partitions(cluster, &partitioned, &error)
                          : cluster_check_severd(cluster, &error);
        if (code < 0) {
            terminal_print_error(&error);
            return VERDICT_CANNOT_RUN;
        }
        if (exited && count_running(cluster) == 0) {
            if (!partitioned) {
                printf("every command has ended\n");
                return outcome_of_exits(cluster);
            }
            printf(
                "All nodes have exited during a partition. The lab stays up: run severctl heal,\n"
                "and then severctl lab restart NODE for each node.\n");
        }
        report_leaders(cluster, leaders);
        wrap_disks_serve(disks, cluster);
        restart_requested(cluster);
        survey_when_due(cluster, survey);
        fflush(stdout);
        if (poll(wait, 2, WATCH_PAUSE_MS) > 0 && wait[0].revents)
            return VERDICT_PASS;
    }
}

enum verdict_outcome wrap_watch(struct real_cluster *cluster,
                                const struct experiment_cluster *section, struct wrap_disks *disks,
                                int abort_fd)
{
    uint64_t intact_bytes[EXPERIMENT_NODES_MAX];
    struct survey survey = {.last_ns = monotonic_now_ns(), .pause_ns = NS_PER_S / 2};
    struct leaders leaders = {.section = section};
    struct observer *observer = NULL;
    struct error error = {0};
    if (section && section->leader_line &&
        observer_start(cluster, section->system, note_role, &leaders, &observer, &error) < 0)
        terminal_print_line(stdout, "warning: the web UI can't show the leader: %s", error.message);
    enum verdict_outcome outcome = watch(cluster, abort_fd, &survey, &leaders, disks);
    if (observer)
        observer_stop(observer);
    text_clear(&survey.warnings);
    cluster_warn_of_long_logs(cluster, &survey.warnings, intact_bytes);
    print_warnings(text_get(&survey.warnings));
    text_free(&survey.warnings);
    return outcome;
}

static void print_waiting(const struct real_cluster *cluster)
{
    printf("Waiting for");
    for (size_t i = 0; i < cluster_node_count(cluster); i++) {
        if (cluster_node_state(cluster, i) != CLUSTER_DOWN)
            printf(" %s", cluster_node_name(cluster, i));
    }
    printf(" to exit. Press Ctrl-C again to send SIGKILL.\n");
    fflush(stdout);
}

void wrap_stop_nodes(struct real_cluster *cluster)
{
    char what[CLUSTER_EXIT_TEXT_MAX];
    uint64_t began_ns = monotonic_now_ns(), printed_ns = began_ns;
    unsigned signals = signals_count();
    cluster_terminate(cluster);
    while (count_running(cluster) > 0 && signals_count() == signals &&
           monotonic_now_ns() - began_ns < STOP_TIMEOUT_NS) {
        while (cluster_poll_exit(cluster, what, sizeof(what)) >= 0)
            ;
        if (monotonic_now_ns() - printed_ns >= PROGRESS_NS) {
            printed_ns = monotonic_now_ns();
            print_waiting(cluster);
        }
        poll(NULL, 0, END_PAUSE_MS);
    }
}
