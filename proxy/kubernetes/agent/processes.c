#include "proxy/kubernetes/agent/processes.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/ptrace.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text_file.h"

enum { UID_LENGTH = 36, URGENT_MS = 10, QUIET_MS = 250, FORKED_WITHOUT_EXEC = 0x40 };

struct process {
    pid_t pid;
    char uid[UID_LENGTH + 1];
    uint64_t found_ns, due_ns;
};

struct follower {
    struct processes *processes;
    struct follower *next;
    char uid[UID_LENGTH + 1];
    pthread_t thread;
    int nudge; /* This eventfd is -1 while there is no thread. */
    bool followed;
    _Atomic enum hold hold;
    atomic_bool urgent, stop;
    struct pod_view view;
    int pidfds[POD_CONTAINERS_MAX];      /* Each is the first process of one of view.containers. */
    unsigned starts[POD_CONTAINERS_MAX]; /* Each identifies a start, and outlasts its container. */
    bool is_killing;                     /* The previous examination has sent SIGKILL. */
};

struct program {
    pid_t pid;
    unsigned long long start;
    ino_t mounts;
    bool has_executed;
};

struct processes {
    const char *proc;
    int wake;
    ino_t host_network, own_network;
    struct follower *followers;
    pthread_mutex_t views_lock, table_lock;
    struct process *table; /* All processes of the host are listed here, sorted by PID. */
    size_t count;
    uint64_t scanned_ns;
};

#define PATH_OF(processes, pid, name) path_of((char[PATH_MAX]){0}, processes, pid, name)
static const char *path_of(char *path, const struct processes *all, pid_t pid, const char *name)
{
    snprintf(path, PATH_MAX, "%s/%d/%s", all->proc, (int)pid, name);
    return path;
}

static ino_t inode_of(const char *path)
{
    struct stat status;
    return stat(path, &status) ? 0 : status.st_ino;
}

/* Returns the next entry that is a PID, or closes the directory and returns 0. */
static pid_t next_pid(DIR *directory)
{
    for (const struct dirent *entry; directory && (entry = readdir(directory));)
        if (entry->d_name[0] >= '1' && entry->d_name[0] <= '9')
            return (pid_t)strtol(entry->d_name, NULL, 10);
    if (directory)
        closedir(directory);
    return 0;
}

/* Reads a pod's UID from a cgroup path, where it follows "pod". systemd writes underscores for its
 * hyphens. Only the first match is used, because a pod may name the cgroups below its own. */
static void read_uid(const struct processes *all, struct process *process)
{
    char groups[4096];
    const char *at = kernel_file_read(PATH_OF(all, process->pid, "cgroup"), groups, sizeof(groups));
    while ((at = strstr(at, "pod")) && strspn(at += 3, "0123456789abcdef-_") != UID_LENGTH)
        ;
    snprintf(process->uid, sizeof(process->uid), "%.*s", UID_LENGTH, at ?: "");
    for (char *underscore; (underscore = strchr(process->uid, '_'));)
        *underscore = '-';
}

static int compare_pids(const void *a, const void *b)
{
    return ((const struct process *)a)->pid - ((const struct process *)b)->pid;
}

/* Updates the table of processes. A runtime may move a new process to another cgroup, so the cgroup
 * is read again at doubling intervals. */
static void scan(struct processes *all, uint64_t now_ns)
{
    struct process *table = NULL;
    size_t count = 0;
    bool recent = all->count && now_ns - all->scanned_ns < NS_PER_S; /* PIDs are reused. */
    DIR *directory = opendir(all->proc);
    for (pid_t pid; (pid = next_pid(directory));) {
        struct process process = {.pid = pid, .found_ns = now_ns};
        const struct process *known =
            recent ? bsearch(&process, all->table, all->count, sizeof(process), compare_pids)
                   : NULL;
        process = known ? *known : process;
        if (now_ns >= process.due_ns) {
            read_uid(all, &process);
            process.due_ns = 2 * now_ns - process.found_ns;
        }
        ARRAY_APPEND(table, count, process);
    }
    if (count)
        qsort(table, count, sizeof(*table), compare_pids);
    free(all->table);
    all->table = table;
    all->count = count;
    all->scanned_ns = now_ns;
}

/* Lists a pod's processes, except the runtime's helpers, which use the host's network. */
static size_t list_pod(const struct follower *follower, uint64_t age_ns, pid_t **pids)
{
    struct processes *all = follower->processes;
    size_t count = 0;
    pthread_mutex_lock(&all->table_lock);
    if (monotonic_now_ns() - all->scanned_ns >= age_ns)
        scan(all, monotonic_now_ns());
    for (const struct process *one = all->table; one && one < all->table + all->count; one++) {
        ino_t network =
            strcmp(one->uid, follower->uid) ? 0 : inode_of(PATH_OF(all, one->pid, "ns/net"));
        if (network && network != all->host_network && network != all->own_network)
            ARRAY_APPEND(*pids, count, one->pid);
    }
    pthread_mutex_unlock(&all->table_lock);
    return count;
}

/* If the process has exited, the result has not executed and sorts last. */
static struct program read_program(const struct processes *all, pid_t pid)
{
    char line[1024];
    unsigned flags = FORKED_WITHOUT_EXEC;
    unsigned long long start = ULLONG_MAX;
    const char *rest = strrchr(kernel_file_read(PATH_OF(all, pid, "stat"), line, 1024), ')');
    sscanf(rest ?: "",
           ") %*s %*s %*s %*s %*s %*s %u %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s "
           "%*s %llu",
           &flags, &start);
    return (struct program){pid, start, inode_of(PATH_OF(all, pid, "ns/mnt")),
                            !(flags & FORKED_WITHOUT_EXEC)};
}

/* kubelet mounts a termination log into each container, but not into the sandbox. Its path has the
 * container's name, and a random number that differs with each start. */
static bool find_container(const struct follower *follower, pid_t pid,
                           char name[CONTAINER_NAME_MAX], unsigned *start)
{
    char log[64];
    struct text mounts = {0};
    struct error ignored;
    snprintf(log, sizeof(log), "/%s/containers/", follower->uid);
    (void)text_file_read(PATH_OF(follower->processes, pid, "mountinfo"), 1 << 20, &mounts,
                         &ignored);
    const char *at = strstr(text_get(&mounts), log);
    bool found = at && sscanf(at + strlen(log), "%63[a-z0-9-]/%x", name, start) >= 1;
    text_free(&mounts);
    return found;
}

static size_t index_of(const struct pod_view *view, const char *container)
{
    size_t i = 0;
    while (i < POD_CONTAINERS_MAX && strcmp(view->containers[i], container) != 0)
        i++;
    return i;
}

static bool is_known_start(const struct follower *follower, unsigned start)
{
    for (size_t i = 0; i < POD_CONTAINERS_MAX; i++)
        if (start && follower->starts[i] == start)
            return true;
    return false;
}

static int compare_programs(const void *a, const void *b)
{
    const struct program *one = a, *other = b;
    return (one->start > other->start) - (one->start < other->start) ?: one->pid - other->pid;
}

static size_t find_oldest(const struct program *programs, ino_t mounts)
{
    size_t i = 0;
    while (programs[i].mounts != mounts)
        i++;
    return i;
}

/* Lists the processes that run a program, oldest first. A container has none until its first
 * process calls exec. Before that, the runtime may run hooks in it, as it does on kind. */
static size_t list_programs(const struct processes *all, const pid_t *pids, size_t count,
                            struct program **programs)
{
    struct program *found = NULL;
    size_t found_count = 0, program_count = 0;
    for (size_t i = 0; i < count; i++) {
        const struct program program = read_program(all, pids[i]);
        if (program.mounts)
            ARRAY_APPEND(found, found_count, program);
    }
    if (found_count)
        qsort(found, found_count, sizeof(*found), compare_programs);
    for (size_t i = 0; i < found_count; i++)
        if (found[i].has_executed && found[find_oldest(found, found[i].mounts)].has_executed)
            ARRAY_APPEND(*programs, program_count, found[i]);
    free(found);
    return program_count;
}

/* A container runs as long as the oldest process of its mount namespace. Others may outlive that
 * briefly, so exits are applied last. `programs` is sorted by age. */
static void update_containers(struct follower *follower, const struct program *programs,
                              size_t count, struct pod_view *view)
{
    memcpy(view->containers, follower->view.containers, sizeof(view->containers));
    for (size_t i = 0, slot; i < count && (slot = index_of(view, "")) < POD_CONTAINERS_MAX; i++) {
        char name[CONTAINER_NAME_MAX] = "";
        unsigned start = 0;
        if (find_oldest(programs, programs[i].mounts) != i ||
            !find_container(follower, programs[i].pid, name, &start) ||
            index_of(view, name) < POD_CONTAINERS_MAX ||
            (follower->is_killing && is_known_start(follower, start)) ||
            (follower->pidfds[slot] = kernel_open_process(programs[i].pid)) < 0)
            continue;
        memcpy(view->containers[slot], name, sizeof(name));
        follower->starts[slot] = start;
        view->late_starts += follower->is_killing;
    }
    for (size_t i = 0; i < POD_CONTAINERS_MAX; i++) {
        struct pollfd exit = {.fd = follower->pidfds[i], .events = POLLIN};
        if (exit.fd >= 0 && poll(&exit, 1, 0) == 1) {
            kernel_close(&follower->pidfds[i]);
            view->containers[i][0] = '\0';
        }
    }
}

/* Pauses every thread with ptrace, and returns whether all of them were already paused. Only a
 * thread's tracer can interrupt it. */
static bool pause_process(const struct processes *all, pid_t pid, int *error)
{
    char network[64];
    bool paused = true;
    DIR *threads = opendir(PATH_OF(all, pid, "task"));
    for (pid_t tid; (tid = next_pid(threads));) {
        int refusal = ptrace(PTRACE_SEIZE, tid, NULL, NULL) ? errno : 0;
        snprintf(network, sizeof(network), "task/%d/ns/net", (int)tid); /* A zombie has none. */
        if (ptrace(PTRACE_INTERRUPT, tid, NULL, NULL) && inode_of(PATH_OF(all, pid, network)))
            *error = refusal;
        paused &= refusal != 0;
    }
    return paused;
}

static struct pod_view examine(struct follower *follower, uint64_t age_ns)
{
    const struct processes *all = follower->processes;
    enum hold hold = follower->hold;
    struct pod_view view = {.valid = true, .late_starts = follower->view.late_starts};
    pid_t *pids = NULL;
    struct program *programs = NULL;
    /* An older list cannot show that a hold is complete, because a process may have forked. */
    size_t count = list_pod(follower, hold == follower->view.hold ? age_ns : 0, &pids);
    size_t program_count = list_programs(all, pids, count, &programs);
    if (program_count)
        view.network = programs[0].pid;
    char name[CONTAINER_NAME_MAX];
    pid_t sandbox = view.network && !find_container(follower, view.network, name, &(unsigned){0})
                        ? view.network
                        : 0;
    view.program = program_count > (sandbox != 0);
    update_containers(follower, sandbox ? programs + 1 : programs, program_count - (sandbox != 0),
                      &view);
    free(programs);
    bool complete = true;
    for (size_t i = 0; i < count && view.network; i++) {
        if (pids[i] == sandbox || hold == HOLD_NONE)
            continue;
        complete &= hold == HOLD_PAUSE && pause_process(all, pids[i], &view.error);
        if (hold == HOLD_KILL && kill(pids[i], SIGKILL) && errno != ESRCH)
            view.error = errno;
    }
    follower->is_killing = hold == HOLD_KILL;
    view.hold = complete && !view.error ? hold : follower->view.hold;
    free(pids);
    return view;
}

static void *follow_pod(void *context)
{
    struct follower *follower = context;
    struct pod_view *last = &follower->view;
    for (int period_ms = URGENT_MS; !follower->stop;) {
        struct pod_view view = examine(follower, (uint64_t)period_ms * NS_PER_MS / 2);
        while (waitpid(-1, NULL, WNOHANG | __WALL | __WNOTHREAD) > 0)
            ; /* A parent learns of a traced child's exit only after the tracer has. */
        bool changed = !last->valid || view.network != last->network || view.hold != last->hold ||
                       view.program != last->program || view.error != last->error ||
                       memcmp(view.containers, last->containers, sizeof(view.containers)) != 0;
        pthread_mutex_lock(&follower->processes->views_lock);
        *last = view;
        pthread_mutex_unlock(&follower->processes->views_lock);
        if (changed)
            eventfd_write(follower->processes->wake, 1);
        period_ms = follower->urgent || view.hold != follower->hold ? URGENT_MS : QUIET_MS;
        struct pollfd events[1 + POD_CONTAINERS_MAX] = {{.fd = follower->nudge, .events = POLLIN}};
        for (size_t i = 0; i < POD_CONTAINERS_MAX; i++)
            events[1 + i] = (struct pollfd){.fd = follower->pidfds[i], .events = POLLIN};
        if (poll(events, 1 + POD_CONTAINERS_MAX, period_ms) > 0 &&
            eventfd_read(follower->nudge, &(eventfd_t){0}) == 0)
            period_ms = 0;
    }
    return NULL;
}

static void end_thread(struct follower *follower)
{
    follower->stop = true;
    if (follower->nudge >= 0 && eventfd_write(follower->nudge, 1) == 0)
        pthread_join(follower->thread, NULL);
    kernel_close(&follower->nudge);
    follower->stop = follower->is_killing = false;
}

struct pod_view processes_follow(struct processes *all, const char *uid, enum hold hold,
                                 bool urgent)
{
    struct follower *follower = all->followers;
    while (follower && strncmp(follower->uid, uid, UID_LENGTH) != 0)
        follower = follower->next;
    if (!follower) {
        follower = memory_allocate(sizeof(*follower));
        *follower = (struct follower){.processes = all, .next = all->followers, .nudge = -1};
        snprintf(follower->uid, sizeof(follower->uid), "%s", uid[0] ? uid : "none");
        memset(follower->pidfds, -1, sizeof(follower->pidfds));
        all->followers = follower;
    }
    bool changed = hold != follower->hold || urgent != follower->urgent;
    if (hold == HOLD_NONE && follower->hold != HOLD_NONE)
        end_thread(follower);
    follower->hold = hold;
    follower->urgent = urgent;
    follower->followed = true;
    if (follower->nudge < 0 && (follower->nudge = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) >= 0 &&
        pthread_create(&follower->thread, NULL, follow_pod, follower))
        kernel_close(&follower->nudge); /* The next call tries again. */
    if (changed)
        eventfd_write(follower->nudge, 1);
    pthread_mutex_lock(&all->views_lock);
    struct pod_view view = follower->view;
    pthread_mutex_unlock(&all->views_lock);
    return view;
}

void processes_sweep(struct processes *all)
{
    for (struct follower **link = &all->followers, *follower; (follower = *link);) {
        if (follower->followed) {
            follower->followed = false;
            link = &follower->next;
            continue;
        }
        *link = follower->next;
        end_thread(follower);
        for (size_t i = 0; i < POD_CONTAINERS_MAX; i++)
            kernel_close(&follower->pidfds[i]);
        free(follower);
    }
}

struct processes *processes_create(const char *proc, int wake)
{
    struct processes *all = memory_allocate(sizeof(*all));
    *all = (struct processes){.proc = proc,
                              .wake = wake,
                              .own_network = inode_of("/proc/self/ns/net"),
                              .views_lock = PTHREAD_MUTEX_INITIALIZER,
                              .table_lock = PTHREAD_MUTEX_INITIALIZER};
    all->host_network = inode_of(PATH_OF(all, 1, "ns/net"));
    return all;
}

void processes_destroy(struct processes *all)
{
    while (all->followers)
        processes_sweep(all);
    free(all->table);
    free(all);
}
