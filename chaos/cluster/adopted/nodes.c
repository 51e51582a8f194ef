/* Controls adopted nodes. Only a container runtime can kill and pause them reversibly, so the
 * cleanup process sends these requests to it. */
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "chaos/cluster/adopted/adopted.h"
#include "chaos/cluster/adopted/cleanup_process.h"
#include "chaos/cluster/nodes.h"
#include "chaos/process/resolver.h"
#include "proxy/base/text_file.h"

#define STATUS_TIMEOUT_NS (2 * NS_PER_S)
#define ADOPTION_TIMEOUT_NS (20 * NS_PER_S)
enum { PAUSE_MS = 20, CGROUPS_MAX = 64 * 1024 };

static const struct runtime_container *container_of(const struct real_cluster *cluster, size_t i)
{
    return &adopted_of(cluster)->nodes[i].container;
}

[[nodiscard]]
static int collect(const struct real_cluster *cluster, size_t i, bool waits,
                   struct runtime_state *state, struct error *error)
{
    return cleanup_process_collect(adopted_of(cluster)->cleanup_process, cluster->abort_fd,
                                   adopted_of(cluster)->results, i, waits, state, error);
}

[[nodiscard]]
static int inspect(const struct real_cluster *cluster, size_t i, struct runtime_state *state,
                   struct error *error)
{
    cleanup_process_send(adopted_of(cluster)->cleanup_process, i, container_of(cluster, i),
                         RUNTIME_INSPECT);
    return collect(cluster, i, true, state, error);
}

/* Returns false if the run is interrupted. */
static bool pause_briefly(const struct real_cluster *cluster)
{
    struct pollfd abort = {.fd = cluster->abort_fd, .events = POLLIN};
    return poll(&abort, 1, PAUSE_MS) != 1;
}

/* ---- preparing ------------------------------------------------------------------------------- */

/* A restart may change the container's files, so this is called again then. */
static void copy_resolver(struct real_cluster *cluster, size_t i)
{
    struct cluster_node *node = &cluster->nodes[i];
    struct text directory = {0};
    char own[PATH_MAX];
    text_append(&directory, "%s/.resolver", node->directory);
    if (resolver_copy(adopted_pid(cluster, i), cluster_own_path(cluster, directory.data, own)) &&
        !node->resolver_directory)
        node->resolver_directory = memory_copy_text(directory.data);
    text_free(&directory);
}

[[nodiscard]]
static int prepare_one(struct real_cluster *cluster, size_t i, struct error *error)
{
    struct adopted_node *node = &adopted_of(cluster)->nodes[i];
    struct runtime_container *container = &node->container;
    struct runtime_state state = {0};
    snprintf(container->runtime, RUNTIME_NAME_MAX, "%s", adopted_text(cluster, i, "engine"));
    snprintf(container->id, RUNTIME_NAME_MAX, "%s", adopted_text(cluster, i, "id"));
    snprintf(container->name, RUNTIME_NAME_MAX, "%s", adopted_text(cluster, i, "container"));
    snprintf(container->node, RUNTIME_NAME_MAX, "%s", cluster_node_name(cluster, i));
    int code = container->runtime[0] ? inspect(cluster, i, &state, error) : 0;
    if (code == 0 && state.paused)
        return error_set_at(error, -EBUSY, "cluster.adopt", "container %s is paused: unpause it",
                            container->name);
    node->ephemeral = state.ephemeral;
    cluster_set_state(&cluster->nodes[i], CLUSTER_RUNNING);
    code = code ?: cluster_make_directories(cluster, i, error);
    if (code == 0)
        copy_resolver(cluster, i);
    return code;
}

[[nodiscard]]
static int prepare(struct real_cluster *cluster, struct error *error)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < cluster->node_count; i++)
        code = prepare_one(cluster, i, error);
    return code;
}

/* Runtimes name a cgroup after the container's ID. If the list is unreadable, assume that it
 * exists. */
static bool has_cgroup(const struct real_cluster *cluster, size_t i)
{
    char path[64];
    struct text groups = {0};
    snprintf(path, sizeof(path), "/proc/%d/cgroup", (int)adopted_pid(cluster, i));
    bool has = text_file_read(path, CGROUPS_MAX, &groups, NULL) < 0 ||
               strstr(text_get(&groups), container_of(cluster, i)->id);
    text_free(&groups);
    return has;
}

static const char *unable(const struct real_cluster *cluster, size_t i,
                          enum experiment_action action)
{
    bool ends = action == EXPERIMENT_KILL || action == EXPERIMENT_RESTART;
    if (!container_of(cluster, i)->runtime[0])
        return "it was adopted by its PID or namespace, so no container runtime could restart it; "
               "adopt a container by its name, or isolate the node instead";
    if (ends && adopted_of(cluster)->nodes[i].ephemeral)
        return "its container is removed when it exits; start it without --rm";
    if (!ends && !has_cgroup(cluster, i))
        return "its container has no cgroup that can be frozen, which is usual for rootless "
               "containers under cgroups v1; kill or isolate it instead";
    return NULL;
}

/* ---- exits ----------------------------------------------------------------------------------- */

/* Returns -1 if the exit code is unknown. The runtime learns of the exit later than sever does. */
static int find_exit_code(const struct real_cluster *cluster, size_t i, pid_t pid)
{
    uint64_t deadline_ns = monotonic_now_ns() + STATUS_TIMEOUT_NS;
    struct runtime_state state;
    do {
        if (!container_of(cluster, i)->runtime[0] || inspect(cluster, i, &state, NULL) < 0)
            return -1;
    } while (state.pid == pid && monotonic_now_ns() < deadline_ns && pause_briefly(cluster));
    return state.pid ? -1 : state.exit_code;
}

/* In a bare namespace, only the port shows whether the server runs. */
static bool has_ended(struct real_cluster *cluster, size_t i, char *what, size_t size)
{
    const struct cluster_location *location = cluster->nodes[i].location;
    const char *name = container_of(cluster, i)->name;
    if (adopted_of(cluster)->nodes[i].is_changing)
        return false;
    if (location->pid ? !location_has_ended(location) : !cluster_has_closed_port(cluster, i))
        return false;
    int code = find_exit_code(cluster, i, location->pid);
    cluster->nodes[i].status = code < 0 ? W_EXITCODE(0, SIGKILL) : W_EXITCODE(code & 0xff, 0);
    if (code >= 0)
        snprintf(what, size, "ended by itself, exit status %d (see the logs of container %s)", code,
                 name);
    else if (location->pid)
        snprintf(what, size, "ended by itself: pid %d is gone", (int)location->pid);
    else
        snprintf(what, size, "ended by itself: it has closed port %u",
                 address_port(&location->address));
    return true;
}

/* ---- faults ---------------------------------------------------------------------------------- */

static void request(struct real_cluster *cluster, size_t i, enum runtime_verb verb)
{
    adopted_of(cluster)->nodes[i].is_changing = true;
    adopted_of(cluster)->nodes[i].verb = verb;
    cleanup_process_send(adopted_of(cluster)->cleanup_process, i, container_of(cluster, i), verb);
}

/* Under cgroups v1 a frozen container does not die, so a kill resumes it first. A node that is down
 * is inspected before its restart, because somebody else may have started it. */
[[nodiscard]]
static int begin(struct real_cluster *cluster, size_t i, enum experiment_action action,
                 struct error *error)
{
    static const enum runtime_verb first_of_kill[] = {[CLUSTER_DOWN] = RUNTIME_INSPECT,
                                                      [CLUSTER_RUNNING] = RUNTIME_KILL,
                                                      [CLUSTER_PAUSED] = RUNTIME_UNPAUSE};
    enum cluster_node_state before = cluster_node_state(cluster, i);
    char what[CLUSTER_EXIT_TEXT_MAX];
    if (action == EXPERIMENT_PAUSE || action == EXPERIMENT_RESUME)
        request(cluster, i, action == EXPERIMENT_PAUSE ? RUNTIME_PAUSE : RUNTIME_UNPAUSE);
    else if (before != CLUSTER_DOWN && has_ended(cluster, i, what, sizeof(what)))
        return error_set(error, -ECHILD, "%s had just %s", cluster_node_name(cluster, i), what);
    else
        request(cluster, i, first_of_kill[before]);
    return 0;
}

/* Returns -EAGAIN until severd has adopted the restarted container. */
[[nodiscard]]
static int poll_adoption(struct real_cluster *cluster, size_t i, struct error *error)
{
    struct adopted_node *node = &adopted_of(cluster)->nodes[i];
    int code = adopted_refresh(cluster, error);
    if (code < 0)
        return code;
    const char *state = adopted_text(cluster, i, "state");
    if (adopted_pid(cluster, i) == node->started_pid && strcmp(state, "adopted") == 0) {
        node->started_pid = 0;
        node->devices = 0;
        copy_resolver(cluster, i);
        code = location_update(cluster, i, error);
        if (code == 0)
            cluster_set_state(&cluster->nodes[i], CLUSTER_RUNNING);
        return code;
    }
    if (kill(node->started_pid, 0) < 0 && errno == ESRCH)
        return error_set(error, -ECHILD,
                         "%s exited immediately after it was started: see the logs of container %s",
                         cluster_node_name(cluster, i), node->container.name);
    if (strcmp(state, "failed") == 0 || monotonic_now_ns() >= node->deadline_ns)
        return error_set(error, -EREMOTE, "severd has not adopted %s again; its state is '%s' %s",
                         cluster_node_name(cluster, i), state, adopted_text(cluster, i, "problem"));
    return -EAGAIN;
}

/* Collects the result of the last request, and sends the next one that the action needs. */
[[nodiscard]]
static int advance(struct real_cluster *cluster, size_t i, enum experiment_action action,
                   struct error *error)
{
    struct adopted_node *node = &adopted_of(cluster)->nodes[i];
    struct runtime_state state = {0};
    int code = collect(cluster, i, false, &state, error);
    if (code < 0)
        return code;
    snprintf(cluster->nodes[i].evidence, sizeof(cluster->nodes[i].evidence),
             "the container runtime reports that container %s %s", node->container.name,
             runtime_describe(&state));
    if (node->verb == RUNTIME_INSPECT && state.pid)
        return adopted_report_restart(cluster, i, error);
    if (node->verb == RUNTIME_START) {
        node->started_pid = state.pid;
        node->deadline_ns = monotonic_now_ns() + ADOPTION_TIMEOUT_NS;
    } else if (node->verb == RUNTIME_UNPAUSE && action != EXPERIMENT_RESUME) {
        request(cluster, i, RUNTIME_KILL);
    } else if (action == EXPERIMENT_RESTART) {
        request(cluster, i, RUNTIME_START);
    } else {
        return 0;
    }
    return -EAGAIN;
}

[[nodiscard]]
static int complete(struct real_cluster *cluster, size_t i, enum experiment_action action,
                    struct error *error)
{
    struct adopted_node *node = &adopted_of(cluster)->nodes[i];
    int code = node->started_pid ? -EAGAIN : advance(cluster, i, action, error);
    if (node->started_pid)
        code = poll_adoption(cluster, i, error);
    node->is_changing = code < 0;
    return code;
}

const struct nodes nodes_adopted = {
    .prepare = prepare,
    .unable = unable,
    .begin = begin,
    .complete = complete,
    .has_ended = has_ended,
};
