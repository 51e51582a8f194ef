#include "chaos/process/proc.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/types.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

enum { REAP_PAUSE_MS = 1 };

bool proc_parse_stat(const char *text, struct proc_stat *stat)
{
    struct proc_stat found = {0};
    const char *name_end = strrchr(text, ')');
    if (!name_end)
        return false;
    if (sscanf(text, "%d (", &found.pid) != 1)
        return false;
    if (sscanf(name_end, ") %c %d %d", &found.state, &found.parent, &found.group) != 3)
        return false;
    const char *name = strchr(text, '(');
    snprintf(found.name, sizeof(found.name), "%.*s", name ? (int)(name_end - name - 1) : 0,
             name ? name + 1 : "");
    *stat = found;
    return true;
}

/* The functions that read processes do not call malloc. A reaper is forked from a process with
 * threads, so a sanitizer's allocator may be locked in it forever (see process.c). */
static bool read_stat(const char *pid, struct proc_stat *stat)
{
    char path[64], text[512];
    snprintf(path, sizeof(path), "/proc/%.20s/stat", pid);
    return proc_parse_stat(kernel_file_read(path, text, sizeof(text)), stat);
}

struct entry64 { /* a record of getdents64(2) */
    uint64_t inode;
    int64_t offset;
    uint16_t length;
    uint8_t type;
    char name[];
};

typedef void (*process_fn)(void *context, const struct proc_stat *stat);

struct listing { /* It starts zeroed, except for the directory's descriptor. */
    int fd;
    long at, length;
    _Alignas(struct entry64) char buffer[4096];
};

/* Returns the next name that is the number of a process or thread, or NULL. */
static const char *next_number(struct listing *listing)
{
    for (;;) {
        if (listing->at >= listing->length) {
            listing->at = 0;
            listing->length =
                syscall(SYS_getdents64, listing->fd, listing->buffer, sizeof(listing->buffer));
        }
        if (listing->length <= 0)
            return NULL;
        const struct entry64 *entry = (const void *)(listing->buffer + listing->at);
        listing->at += entry->length;
        if (entry->name[0] >= '1' && entry->name[0] <= '9')
            return entry->name;
    }
}

static bool has_exited(const struct proc_stat *stat)
{
    return stat->state == 'Z' || stat->state == 'X';
}

/* A process looks like a zombie once its first thread has exited, although the others may still run
 * and keep its sockets open. */
static void take_state_of_live_thread(struct proc_stat *stat)
{
    char tasks[32];
    struct proc_stat thread;
    snprintf(tasks, sizeof(tasks), "/proc/%d/task", stat->pid);
    struct listing listing = {.fd = open(tasks, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    for (const char *name; has_exited(stat) && (name = next_number(&listing));)
        if (read_stat(name, &thread))
            stat->state = thread.state;
    kernel_close(&listing.fd);
}

static void visit(const char *pid, process_fn fn, void *context)
{
    struct proc_stat stat;
    if (!read_stat(pid, &stat))
        return;
    if (has_exited(&stat))
        take_state_of_live_thread(&stat);
    if (!has_exited(&stat))
        fn(context, &stat);
}

/* Returns false if the kernel has no such list, or if the list is too long. */
static bool visit_children(const char *tasks, const char *thread, process_fn fn, void *context)
{
    char path[96], list[4096];
    snprintf(path, sizeof(path), "%s/%.20s/children", tasks, thread);
    size_t length = strlen(kernel_file_read(path, list, sizeof(list)));
    static atomic_bool has_lists;
    if (!has_lists)
        has_lists = access("/proc/thread-self/children", R_OK) == 0;
    if (!has_lists || length == sizeof(list) - 1)
        return false;
    for (char *pid = list, *end; (end = strchr(pid, ' ')); pid = end + 1) {
        *end = '\0';
        visit(pid, fn, context);
    }
    return true;
}

/* Calls fn for every live child of a process, or for every live process if `parent` is 0. Returns
 * false if it could not list the children, so that the caller has to look at every process. */
static bool each_process(pid_t parent, process_fn fn, void *context)
{
    char tasks[32];
    snprintf(tasks, sizeof(tasks), "/proc/%d/task", parent);
    struct listing listing = {
        .fd = open(parent ? tasks : "/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    bool complete = true;
    for (const char *name; complete && (name = next_number(&listing));) {
        if (parent)
            complete = visit_children(tasks, name, fn, context);
        else
            visit(name, fn, context);
    }
    kernel_close(&listing.fd);
    return complete;
}

/* Allocates zeroed memory without malloc. */
static void *allocate_pages(size_t size)
{
    void *pages = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    return memory_must(pages == MAP_FAILED ? NULL : pages);
}

/* ---- the tree -------------------------------------------------------------------------------- */

struct all {
    struct proc_stat *stats;
    size_t count, capacity;
};

static void grow(struct all *all)
{
    size_t capacity = all->capacity ? 2 * all->capacity : 1024;
    struct proc_stat *larger = allocate_pages(capacity * sizeof(*larger));
    if (all->capacity) {
        memcpy(larger, all->stats, all->count * sizeof(*larger));
        munmap(all->stats, all->capacity * sizeof(*larger));
    }
    all->stats = larger;
    all->capacity = capacity;
}

static void remember(void *context, const struct proc_stat *stat)
{
    struct all *all = context;
    size_t i = 0;
    while (i < all->count && all->stats[i].pid != stat->pid)
        i++;
    if (i == all->capacity)
        grow(all);
    all->count += i == all->count;
    all->stats[i] = *stat;
}

/* A process that exits meanwhile hands its children to one whose list may have been read already,
 * and can make the kernel skip an entry of a list. The second pass finds those. */
static void remember_descendants(const pid_t *roots, size_t root_count, struct all *all)
{
    bool complete = true;
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; complete && i < root_count + all->count; i++) {
            pid_t parent = i < root_count ? roots[i] : all->stats[i - root_count].pid;
            complete = parent <= 0 || each_process(parent, remember, all);
        }
    }
    if (!complete)
        each_process(0, remember, all);
}

/* Adds the children of `parent`, which is in the tree unless it is a root (top 0). */
static void add_children(const struct all *all, pid_t parent, pid_t top, size_t root,
                         struct proc_tree *tree)
{
    for (size_t i = 0; i < all->count; i++) {
        if (all->stats[i].parent != parent || tree->count == all->count)
            continue;
        tree->items[tree->count].stat = all->stats[i];
        tree->items[tree->count].root = root;
        tree->items[tree->count++].top = top ? top : all->stats[i].pid;
    }
}

void proc_tree_create(size_t room, struct proc_tree *tree)
{
    *tree = (struct proc_tree){.size = (room + 1) * sizeof(*tree->items)};
    tree->items = allocate_pages(tree->size);
}

void proc_read_tree(const pid_t *roots, size_t root_count, struct proc_tree *tree)
{
    struct all all = {0};
    remember_descendants(roots, root_count, &all);
    proc_tree_create(all.count, tree);
    for (size_t i = 0; i < root_count; i++) {
        if (roots[i] > 0) /* Every process on the machine descends from PID 0. */
            add_children(&all, roots[i], 0, i, tree);
    }
    /* The list serves as the queue of a breadth-first search. */
    for (size_t done = 0; done < tree->count; done++)
        add_children(&all, tree->items[done].stat.pid, tree->items[done].top,
                     tree->items[done].root, tree);
    if (all.capacity)
        munmap(all.stats, all.capacity * sizeof(*all.stats));
}

void proc_tree_free(struct proc_tree *tree)
{
    if (tree->items)
        munmap(tree->items, tree->size);
    *tree = (struct proc_tree){0};
}

/* State t means stopped under a tracer, such as the clock tracer. */
static bool is_stopped(const struct proc_stat *stat)
{
    return stat->state == 'T' || stat->state == 't';
}

/* A parent in vfork sleeps uninterruptibly until its child execs; when the child is stopped before
 * that, the parent can't run either, and never shows T. */
bool proc_tree_is_stopped(const struct proc_tree *tree, size_t index)
{
    const struct proc_stat *stat = &tree->items[index].stat;
    bool stopped = is_stopped(stat);
    for (size_t i = index + 1; stat->state == 'D' && i < tree->count; i++)
        stopped |= tree->items[i].stat.parent == stat->pid && is_stopped(&tree->items[i].stat);
    return stopped;
}

struct signalling {
    int number;
    size_t count;
};

static void signal_child(void *context, const struct proc_stat *stat)
{
    struct signalling *signalling = context;
    if (stat->parent != getpid())
        return;
    kill(stat->pid, signalling->number);
    signalling->count++;
}

size_t proc_signal_children(int number)
{
    struct signalling signalling = {.number = number};
    if (!each_process(getpid(), signal_child, &signalling))
        each_process(0, signal_child, &signalling);
    return signalling.count;
}

/* A child that somebody waits for is in our process group, or leads its own. */
void proc_reap_helpers(void)
{
    char path[64], list[16384];
    struct proc_stat stat;
    snprintf(path, sizeof(path), "/proc/self/task/%d/children", (int)getpid());
    if (!*kernel_file_read(path, list, sizeof(list)))
        return;
    for (char *pid = list, *end; (end = strchr(pid, ' ')); pid = end + 1) {
        *end = '\0';
        if (read_stat(pid, &stat) && has_exited(&stat) && stat.group != stat.pid &&
            stat.group != getpgrp() && strncmp(stat.name, "sever-", strlen("sever-")) == 0)
            waitpid(stat.pid, NULL, WNOHANG);
    }
}

void proc_kill_children(uint64_t timeout_ns)
{
    uint64_t deadline_ns = monotonic_now_ns() + timeout_ns;
    /* The children of a killed child become ours, so repeat until none is left. */
    for (;;) {
        proc_signal_children(SIGKILL);
        pid_t pid = waitpid(-1, NULL, WNOHANG);
        if ((pid < 0 && errno == ECHILD) || monotonic_now_ns() >= deadline_ns)
            return;
        if (pid == 0)
            poll(NULL, 0, REAP_PAUSE_MS);
    }
}

/* ---- one process ----------------------------------------------------------------------------- */

/* The permissions of a link in /proc/PID/fd show how the file was opened. */
void proc_each_descriptor(pid_t pid, proc_descriptor_fn fn, void *context)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "/proc/%d/fd", pid);
    DIR *directory = opendir(path);
    if (!directory)
        return;
    for (const struct dirent *entry; (entry = readdir(directory));) {
        struct stat link;
        ssize_t length = readlinkat(dirfd(directory), entry->d_name, path, sizeof(path) - 1);
        if (length < 0 || fstatat(dirfd(directory), entry->d_name, &link, AT_SYMLINK_NOFOLLOW) < 0)
            continue;
        path[length] = '\0';
        fn(context, &(struct proc_descriptor){.number = (int)strtol(entry->d_name, NULL, 10),
                                              .target = path,
                                              .is_readable = link.st_mode & S_IRUSR,
                                              .is_writable = link.st_mode & S_IWUSR});
    }
    closedir(directory);
}

void proc_each_socket(pid_t pid, proc_socket_fn fn, void *context)
{
    char path[64], target[64];
    unsigned inode;
    snprintf(path, sizeof(path), "/proc/%d/fd", pid);
    DIR *directory = opendir(path);
    if (!directory)
        return;
    for (struct dirent *entry; (entry = readdir(directory));) {
        ssize_t n = readlinkat(dirfd(directory), entry->d_name, target, sizeof(target) - 1);
        if (n < 0)
            continue;
        target[n] = '\0';
        if (sscanf(target, "socket:[%u]", &inode) == 1 && !fn(context, inode))
            break;
    }
    closedir(directory);
}

/* This is from <linux/pidfd.h> of Linux 6.15. Older headers lack it. */
struct pidfd_response {
    __u64 mask, cgroup;
    __u32 pid, group, parent, users[8];
    __s32 exit_code;
};
#define PIDFD_QUERY _IOWR(0xFF, 11, struct pidfd_response)
#define PIDFD_EXIT (1u << 3)

/* The kernel looks up the status and then the process. If that disappears in between, the request
 * fails with ESRCH and the next succeeds. The last field of a zombie's stat is its status. While
 * the parent is reaping it, its state is X, and only that field has the status. */
bool proc_read_exit(pid_t pid, int pidfd, int *status)
{
    struct pidfd_response response = {.mask = PIDFD_EXIT};
    struct proc_stat zombie;
    char path[64], text[1024];
    snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    if (pid && proc_parse_stat(kernel_file_read(path, text, sizeof(text)), &zombie) &&
        has_exited(&zombie))
        *status = (int)strtol(strrchr(text, ' '), NULL, 10);
    int code = ioctl(pidfd, PIDFD_QUERY, &response);
    if (code < 0)
        code = ioctl(pidfd, PIDFD_QUERY, &response);
    if (code == 0 && response.mask & PIDFD_EXIT)
        *status = response.exit_code;
    return code < 0 || (response.mask & PIDFD_EXIT);
}
