/* Keeps track of the programs, and of the processes that run them. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "chaos/experiment/placeholders.h"
#include "chaos/localhost/internal.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"
#include "proxy/packet/loopback.h"

#define RECENT_NS (250 * NS_PER_MS)
enum { FIRST_TAG = 1 << 30 };

struct program *program_create(struct census *census, struct program *parent, pid_t pid)
{
    struct program *program = memory_allocate_zeroed(1, sizeof(*program));
    size_t slot = 0;
    while (slot < census->program_count && census->programs[slot])
        slot++;
    if (slot == census->program_count)
        ARRAY_APPEND(census->programs, census->program_count, NULL);
    *program = (struct program){.parent = parent,
                                .pid = pid,
                                .node = NODE_INHERITED,
                                .serial = ++census->serials,
                                .began_ns = monotonic_now_ns()};
    struct rlimit limit;
    if (pid && prlimit(pid, RLIMIT_LOCKS, NULL, &limit) == 0)
        prlimit(pid, RLIMIT_LOCKS, &(struct rlimit){FIRST_TAG + slot, limit.rlim_max}, NULL);
    return census->programs[slot] = program;
}

/* Only /proc shows the limits of a process that has changed its user, such as a worker of nginx. */
static rlim_t read_tag(pid_t pid)
{
    static const char key[] = "\nMax file locks";
    char path[64], text[2048];
    struct rlimit limit = {0};
    if (prlimit(pid, RLIMIT_LOCKS, NULL, &limit) == 0 || errno != EPERM)
        return limit.rlim_cur;
    snprintf(path, sizeof(path), "/proc/%d/limits", (int)pid);
    const char *line = strstr(kernel_file_read(path, text, sizeof(text)), key);
    return line ? strtoull(line + strlen(key), NULL, 10) : 0;
}

struct program *program_with_tag(const struct census *census, uint64_t tag)
{
    uint64_t slot = tag - FIRST_TAG;
    return slot < census->program_count ? census->programs[slot] : NULL;
}

struct program *program_of(const struct census *census, pid_t pid)
{
    return program_with_tag(census, read_tag(pid));
}

long program_read_status(pid_t pid, const char *key)
{
    char path[64], text[1024];
    snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
    const char *line = strstr(kernel_file_read(path, text, sizeof(text)), key);
    return line ? strtol(line + strlen(key), NULL, 10) : 0;
}

const struct program *program_find_head(const struct program *program)
{
    while (program && program->node == NODE_INHERITED)
        program = program->parent;
    return program;
}

int program_node(const struct program *program)
{
    const struct program *head = program_find_head(program);
    return head && !head->is_guest ? head->node : NODE_NONE;
}

uint32_t program_mark(const struct census *census, const struct program *program)
{
    const struct program *head = program_find_head(program);
    if (!head)
        return loopback_mark(agents_find_number(program) ?: LOOPBACK_SHARED);
    return loopback_mark(head->node >= 0 ? census->nodes[head->node].number : LOOPBACK_SHARED);
}

bool program_descends(const struct program *program, const struct program *ancestor)
{
    while (program && program != ancestor)
        program = program->parent;
    return program != NULL;
}

struct program *program_executed(struct program *program)
{
    while (!program->command.path && program->parent)
        program = program->parent;
    return program;
}

const char *program_name(struct program *program)
{
    return program_executed(program)->name ?: "";
}

bool program_is_fixed(const struct program *program)
{
    const struct program *head = program_find_head(program);
    return head && head->is_fixed;
}

void programs_list_processes(const struct census *census, struct proc_tree *tree)
{
    pid_t *roots = NULL;
    size_t count = 0;
    ARRAY_APPEND(roots, count, census->setup.init_pid);
    for (const struct watch *watch = census->watches; watch; watch = watch->next)
        if (watch->process.running)
            ARRAY_APPEND(roots, count, watch->process.reaper);
        else if (watch->is_starting && watch->starting_parent)
            ARRAY_APPEND(roots, count, watch->starting_parent);
        else if (visitors_find_parent(watch))
            ARRAY_APPEND(roots, count, watch->severctl);
    proc_read_tree(roots, count, tree);
    free(roots);
}

const struct recent_scan *programs_list_recent(struct census *census)
{
    struct recent_scan *scan = &census->recent;
    if (scan->version == census->version && monotonic_now_ns() < scan->expiry_ns)
        return scan;
    proc_tree_free(&scan->tree);
    programs_list_processes(census, &scan->tree);
    scan->nodes = memory_resize(scan->nodes, scan->tree.count + 1, sizeof(*scan->nodes));
    for (size_t i = 0; i < scan->tree.count; i++)
        scan->nodes[i] = program_node(program_of(census, scan->tree.items[i].stat.pid));
    scan->version = census->version;
    scan->expiry_ns = monotonic_now_ns() + RECENT_NS;
    return scan;
}

/* The disks are mounted only in the namespace of the servers. Ours comes first, because it cannot
 * stall. */
bool programs_can_access(const struct census *census, const char *path, int mode)
{
    struct text inside = {0};
    if (access(path, mode) == 0)
        return true;
    text_append(&inside, "/proc/%d/root%s", (int)census->setup.init_pid, path);
    bool can = access(inside.data, mode) == 0;
    text_free(&inside);
    return can;
}

int program_borrow_descriptor(pid_t pid, int fd)
{
    int process = kernel_open_process(pid);
    int copy = (int)syscall(SYS_pidfd_getfd, process, fd, 0);
    kernel_close(&process);
    return copy;
}

static void mark_sockets(const struct census *census, const struct program *program, pid_t pid)
{
    char path[64], target[8];
    snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
    DIR *directory = opendir(path);
    for (struct dirent *entry; directory && (entry = readdir(directory));) {
        if (readlinkat(dirfd(directory), entry->d_name, target, sizeof(target)) < 7 ||
            memcmp(target, "socket:", 7) != 0)
            continue;
        int fd = program_borrow_descriptor(pid, (int)strtol(entry->d_name, NULL, 10));
        uint32_t mark = hosted_choose_mark(census, program, fd);
        setsockopt(fd, SOL_SOCKET, SO_MARK, &mark, sizeof(mark));
        kernel_close(&fd);
    }
    if (directory)
        closedir(directory);
}

void program_assign(struct census *census, struct program *program, int node)
{
    struct proc_tree tree;
    program->node = node;
    programs_list_processes(census, &tree);
    for (size_t i = 0; i < tree.count; i++) {
        const struct program *own = program_of(census, tree.items[i].stat.pid);
        if (program_descends(own, program))
            mark_sockets(census, own, tree.items[i].stat.pid);
    }
    proc_tree_free(&tree);
    pages_update(census);
}

static void program_keep(struct program *program)
{
    for (; program; program = program->parent)
        program->missed_scans = 0;
}

static void keep_tees(const struct census *census, struct program *server)
{
    const struct inheritance *inheritance = program_executed(server)->command.inheritance;
    for (size_t i = 0; inheritance && i < inheritance->file_count; i++)
        program_keep(tees_find(census, &inheritance->files[i]));
}

void program_free(struct program *program)
{
    page_free(program);
    free(program->command.path);
    free(program->command.directory);
    placeholders_free_words(program->command.arguments);
    placeholders_free_words(program->command.environment);
    text_free(&program->command.first_messages);
    inheritance_free(program->command.inheritance);
    free(program);
}

/* One scan of /proc can miss a process that moves to another parent. */
void programs_collect(struct census *census)
{
    struct proc_tree tree;
    for (size_t i = 0; i < census->program_count; i++)
        if (census->programs[i])
            census->programs[i]->missed_scans++;
    programs_list_processes(census, &tree);
    for (size_t i = 0; i < tree.count; i++)
        program_keep(program_of(census, tree.items[i].stat.pid));
    proc_tree_free(&tree);
    for (const struct watch *watch = census->watches; watch; watch = watch->next)
        program_keep(watch->root);
    for (size_t i = 0; i < census->endpoint_count; i++)
        program_keep(census->endpoints[i].program);
    for (size_t i = 0; i < census->closed_count; i++)
        program_keep(census->closed[i].program);
    for (size_t i = 0; i < census->hold_count; i++)
        program_keep(census->holds[i].call.program);
    for (size_t i = 0; i < census->output_count; i++)
        program_keep(census->outputs[i].is_pipe ? census->outputs[i].program : NULL);
    for (size_t i = 0; i < census->node_count; i++)
        for (size_t k = 0; k < census->nodes[i].part_count; k++) {
            program_keep(census->nodes[i].parts[k].origin);
            keep_tees(census, census->nodes[i].parts[k].origin);
            program_keep(census->nodes[i].parts[k].current);
            program_keep(census->nodes[i].parts[k].parked);
            program_keep(census->nodes[i].parts[k].server);
        }
    outputs_copy(census); /* This drops the files of the programs that are about to be freed. */
    for (size_t i = 0; i < census->program_count; i++)
        if (census->programs[i] && census->programs[i]->missed_scans >= PROGRAM_MISSED_SCANS_MAX) {
            program_free(census->programs[i]);
            census->programs[i] = NULL;
        }
}
