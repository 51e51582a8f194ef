#include "proxy/adopt/follow.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proxy/adopt/proc.h"
#include "proxy/adopt/space.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

enum { IMMINENT_MS = 2, URGENT_MS = 10, STOPPED_MS = 100, QUIET_MS = 500 };
#define GONE_NS (3 * NS_PER_S)
/* Compose removes all containers before it creates the new ones. */
#define COMPOSED_GONE_NS (60 * NS_PER_S)
#define YOUNG_NS (5 * NS_PER_S)
/* the time allowed between a fork and entering the container's namespaces */
#define ENTERING_NS (30 * NS_PER_MS)
#define SEARCH_NS (10 * NS_PER_MS)
#define QUERY_OFTEN_NS (100 * NS_PER_MS)
#define QUERY_COMMAND_NS (2 * NS_PER_S)

[[nodiscard]]
static int move_to(struct follow *follow, const char *path, struct error *error)
{
    if (space_is_at(follow->space, path))
        return 0;
    int space = space_open(path);
    if (space == -EINVAL)
        return error_set(error, space, "%s is not a network namespace", path);
    if (space < 0)
        return error_set(error, space, "%s: %s%s", path, strerror(-space),
                         space == -EACCES ? SPACE_ADVICE : "");
    if (space_is_at(space, SPACE_OWN)) {
        close(space);
        return error_set(error, -EINVAL,
                         "it shares severd's network namespace (as with --network host), so it "
                         "cannot be adopted");
    }
    kernel_close(&follow->space);
    follow->space = space;
    follow->moves++;
    return 0;
}

[[nodiscard]]
static int take_process(struct follow *follow, pid_t pid, struct error *error)
{
    char path[SPACE_PATH_MAX];
    int process = kernel_open_process(pid);
    if (process < 0)
        return error_set(error, -ENOENT, "process %d: %s", (int)pid, strerror(errno));
    int result = move_to(follow, space_path_of(pid, path), error);
    if (result) {
        close(process);
        return result;
    }
    follow->process = process;
    follow->pid = pid;
    follow->running = true;
    follow->missed_ns = 0;
    return 0;
}

/* Returns the ID of the container whose network this one uses, or NULL. */
static const char *network_owner_of(const char *mode)
{
    static const char shared[] = "container:";
    return strncmp(mode, shared, strlen(shared)) == 0 ? mode + strlen(shared) : NULL;
}

/* Returns whether the process belongs to the container. If it shares another container's network,
 * Docker gives it that container's files, and rootless Docker may give it no cgroup. */
static bool belongs_to_container(const struct follow *follow, pid_t pid, const char *mode)
{
    return proc_has_files_of(pid, follow->id) || proc_is_in_cgroup_of(pid, follow->id) ||
           (network_owner_of(mode) && proc_has_files_of(pid, network_owner_of(mode)));
}

[[nodiscard]]
static int check_network(const struct target *target, const char *mode, struct error *error)
{
    if (strcmp(mode, "host") == 0)
        return error_set(error, target->implied ? -EXDEV : -EINVAL,
                         "it uses the host's network, so it cannot be adopted");
    if (target->implied && network_owner_of(mode))
        return error_set(error, -EXDEV,
                         "it shares another container's network: adopt that container instead");
    return 0;
}

static void take_ports(struct follow *follow, json_t *response)
{
    follow->inspected = true;
    follow->relayed = target_publishes(response) && space_owner(follow->space) != 0 &&
                      proc_is_podmans(follow->pid, follow->id);
    target_read_ports(response, &follow->ports);
}

/* Updates the published ports from a late response of the runtime. They can change at each start of
 * the container, which severd often detects before the runtime responds. */
static void take_ports_late(struct follow *follow, json_t *response)
{
    char id[TARGET_ID_MAX];
    pid_t pid;
    if (target_read_state(response, follow->target->what, id, &pid) == 0 && pid)
        take_ports(follow, response);
}

/* Follows the process that the runtime's response names. Returns -ENOENT if there is no such
 * container. */
[[nodiscard]]
static int take_state(struct follow *follow, json_t *response, struct error *error)
{
    pid_t pid;
    int result = target_read_state(response, follow->target->what, follow->id, &pid);
    if (result || !pid)
        return error_set(error, result ? result : -ESRCH, "it is not running");
    const char *mode = target_network_mode(response);
    if ((result = check_network(follow->target, mode, error)))
        return result;
    if (!belongs_to_container(follow, pid, mode))
        return error_set(
            error, -ESRCH,
            "its process %d has just exited or is not visible: run severd on the same machine as "
            "the container runtime, with --pid host if severd is in a container",
            (int)pid);
    if ((result = take_process(follow, pid, error)) == 0)
        take_ports(follow, response);
    return result;
}

int follow_begin(struct follow *follow, const struct target *target, int stop, struct error *error)
{
    json_t *response = NULL;
    *follow = (struct follow){.target = target,
                              .space = -1,
                              .process = -1,
                              .mounts = -1,
                              .running = true,
                              .call.fd = -1,
                              .search.fd = -1};
    if (target->kind == TARGET_PATH) {
        follow->mounts = open("/proc/self/mounts", O_RDONLY | O_CLOEXEC);
        return move_to(follow, target->what, error);
    }
    if (target->kind == TARGET_PROCESS)
        return take_process(follow, (pid_t)strtol(target->what, NULL, 10), error);
    int result = runtime_query(target->runtime, target->what, stop, &response, error);
    pid_t pid = 0;
    if (result == 0)
        result = target_read_state(response, target->what, follow->id, &pid);
    if (result == -ENOENT || (result == 0 && !pid))
        result = error_set(error,
                           target->implied ? -EXDEV
                           : result        ? result
                                           : -ESRCH,
                           "it has just exited");
    if (result == 0)
        result = take_state(follow, response, error);
    json_decref(response);
    return result;
}

void follow_end(struct follow *follow)
{
    if (follow->call.fd >= 0)
        runtime_call_end(&follow->call);
    if (follow->search.fd >= 0)
        runtime_call_end(&follow->search);
    kernel_close(&follow->process);
    kernel_close(&follow->mounts);
    kernel_close(&follow->space);
}

static void note_missing(struct follow *follow, bool missing, uint64_t now_ns)
{
    if (!missing || !follow->missed_ns)
        follow->missed_ns = missing ? now_ns : 0;
    follow->gone = missing && now_ns - follow->missed_ns >=
                                  (follow->target->project[0] ? COMPOSED_GONE_NS : GONE_NS);
}

/* Follows a namespace by its path. A deleted namespace is closed, because its devices cannot
 * disappear while this process holds it open. */
static void follow_path(struct follow *follow, uint64_t now_ns)
{
    follow->running = move_to(follow, follow->target->what, NULL) == 0;
    if (!follow->running && follow->space >= 0) {
        kernel_close(&follow->space);
        follow->moves++;
    }
    note_missing(follow, !follow->running, now_ns);
}

static void poll_runtime(struct follow *follow, bool hurried, uint64_t now_ns)
{
    json_t *response = NULL;
    const struct target *target = follow->target;
    bool often = hurried || runtime_socket_path(target->runtime);
    if (follow->call.fd < 0 &&
        now_ns < follow->queried_ns + (often ? QUERY_OFTEN_NS : QUERY_COMMAND_NS))
        return;
    follow->queried_ns = now_ns;
    if (follow->call.fd < 0 &&
        runtime_call_begin(&follow->call, target->runtime, target->what, NULL))
        return;
    int result = runtime_call_continue(&follow->call, &response, NULL);
    if (result == 0 && !follow->running)
        result = take_state(follow, response, NULL);
    else if (result == 0)
        take_ports_late(follow, response);
    json_decref(response);
    if (result != -EAGAIN)
        note_missing(follow, result == -ENOENT && !follow->running, now_ns);
}

static void search_id(struct follow *follow, bool hurried, uint64_t now_ns)
{
    json_t *response = NULL;
    const struct target *target = follow->target;
    if (follow->search.fd < 0 && (!hurried || !runtime_socket_path(target->runtime) ||
                                  now_ns < follow->searched_ns + SEARCH_NS))
        return;
    follow->searched_ns = now_ns;
    if (follow->search.fd < 0 &&
        runtime_call_search(&follow->search, target->runtime, target->what))
        return;
    if (runtime_call_continue(&follow->search, &response, NULL) == 0 && !follow->running)
        (void)target_find_id(response, target->what, follow->id);
    json_decref(response);
}

/* Any user can mount a file of any name in private namespaces, so their owner must be unchanged. */
static bool is_first_process(const struct follow *follow, pid_t pid)
{
    char path[SPACE_PATH_MAX];
    int space = space_open(space_path_of(pid, path));
    bool is = space >= 0 && space_owner(space) == space_owner(follow->space) &&
              proc_has_files_of(pid, follow->id);
    kernel_close(&space);
    return is;
}

/* Follows the process if it is the container's first. Returns whether it should be examined
 * again. */
static bool examine(struct follow *follow, const struct follow_young *young, uint64_t now_ns)
{
    bool before_exec = proc_is_before_exec(young->pid),
         own_mounts = proc_has_own_mounts(young->pid);
    if (own_mounts && is_first_process(follow, young->pid))
        (void)take_process(follow, young->pid, NULL);
    follow->imminent |= own_mounts && before_exec;
    return before_exec && now_ns - young->seen_ns < (own_mounts ? YOUNG_NS : ENTERING_NS);
}

static void look_for_start(struct follow *follow, uint64_t now_ns)
{
    size_t kept = 0;
    follow->imminent = false;
    for (size_t i = 0; i < follow->young_count && !follow->running; i++)
        if (examine(follow, &follow->young[i], now_ns))
            follow->young[kept++] = follow->young[i];
    pid_t newest = proc_newest();
    if (newest < follow->newest || newest - follow->newest > FOLLOW_YOUNG_MAX)
        follow->newest = newest - FOLLOW_YOUNG_MAX;
    while (follow->newest < newest && !follow->running) {
        const struct follow_young young = {++follow->newest, now_ns};
        if (examine(follow, &young, now_ns) && kept < FOLLOW_YOUNG_MAX)
            follow->young[kept++] = young;
    }
    follow->young_count = kept;
}

int follow_step(struct follow *follow, bool urgent)
{
    uint64_t now_ns = monotonic_now_ns();
    if (follow->target->kind == TARGET_PATH) {
        follow_path(follow, now_ns);
        return QUIET_MS;
    }
    if (poll(&(struct pollfd){.fd = follow->process, .events = POLLIN}, 1, 0) > 0) {
        kernel_close(&follow->process);
        follow->pid = 0;
        follow->running = follow->inspected = false;
        follow->gone = follow->target->kind == TARGET_PROCESS;
    }
    if (!follow->running && !follow->gone)
        look_for_start(follow, now_ns);
    bool hurried = urgent && follow->imminent && !follow->running;
    search_id(follow, hurried, now_ns);
    bool uninspected =
        follow->target->kind == TARGET_CONTAINER && !follow->inspected && !follow->gone;
    if (follow->call.fd >= 0 || uninspected)
        poll_runtime(follow, hurried, now_ns);
    if (follow->running)
        return uninspected ? STOPPED_MS : QUIET_MS;
    return follow->imminent ? IMMINENT_MS : urgent ? URGENT_MS : STOPPED_MS;
}
