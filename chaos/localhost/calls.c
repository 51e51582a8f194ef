/* Answers the system calls that the seccomp filter reports. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/experiment/placeholders.h"
#include "chaos/localhost/internal.h"
#include "chaos/process/streams.h"
#include "chaos/process/view_limits.h"
#include "chaos/process/view_renames.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"
#include "proxy/clock/clock_filter.h"
#include "proxy/clock/clock_worker.h"

/* A handler returns one of these, or the call's result. */
enum { CONTINUES = 1, IS_ANSWERED, IS_HELD };
enum { CHUNK_BYTES = 256, STRING_BYTES_MAX = 1 << 17, WORDS_MAX = 1 << 14 };

static bool peek(pid_t pid, uint64_t address, void *buffer, size_t size)
{
    struct iovec here = {buffer, size}, there = {(void *)(uintptr_t)address, size};
    return process_vm_readv(pid, &here, 1, &there, 1, 0) == (ssize_t)size;
}

/* An aligned chunk never crosses into a page that is not mapped. */
static char *peek_string(pid_t pid, uint64_t address)
{
    struct text text = {0};
    char chunk[CHUNK_BYTES];
    for (size_t size = 0, length = 0; length == size && text.length < STRING_BYTES_MAX;) {
        size = CHUNK_BYTES - (address + text.length) % CHUNK_BYTES;
        length = peek(pid, address + text.length, chunk, size) ? strnlen(chunk, size) : 0;
        text_append_bytes(&text, chunk, length);
    }
    return text.data ?: memory_copy_text("");
}

static char **peek_words(pid_t pid, uint64_t address)
{
    char **words = memory_allocate_zeroed(1, sizeof(*words));
    for (uint64_t i = 0, word = 0; i < WORDS_MAX && peek(pid, address + 8 * i, &word, 8) && word;
         i++)
        placeholders_add_word(&words, peek_string(pid, word));
    return words;
}

static ino_t read_inode(pid_t pid, const char *file)
{
    char path[64];
    struct stat status;
    snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, file);
    return stat(path, &status) == 0 ? status.st_ino : 0;
}

int call_install(const struct call *call, int fd, int number, unsigned flags)
{
    struct seccomp_notif_addfd add = {.id = call->notice.id,
                                      .flags = number < 0 ? SECCOMP_ADDFD_FLAG_SEND
                                                          : SECCOMP_ADDFD_FLAG_SETFD,
                                      .srcfd = (unsigned)fd,
                                      .newfd = number < 0 ? 0 : (unsigned)number,
                                      .newfd_flags = flags};
    return ioctl(call->watch->listener, SECCOMP_IOCTL_NOTIF_ADDFD, &add) < 0 ? -errno : 0;
}

/* The caller must not get a raw socket with our capabilities. */
[[nodiscard]]
static int take_socket(struct census *census, const struct call *call)
{
    const __u64 *arguments = call->notice.data.args;
    int type = (int)arguments[1] & ~(SOCK_CLOEXEC | SOCK_NONBLOCK);
    uint32_t mark = hosted_choose_mark(census, call->program, -1);
    if (type == SOCK_DGRAM) /* The new socket may get the port of an earlier sender. */
        unbound_read_datagrams(census);
    call->watch->has_used_network = true;
    call->program->has_used_network = true;
    for (struct program *at = call->program; at; at = at->parent)
        at->socket_ns = monotonic_now_ns();
    if ((type != SOCK_STREAM && type != SOCK_DGRAM) || visitors_is_outside_nodes(call) ||
        read_inode(call->pid, "ns/net") != census->network)
        return CONTINUES;
    int fd = socket((int)arguments[0], (int)arguments[1] | SOCK_CLOEXEC, (int)arguments[2]);
    if (fd < 0)
        return -errno;
    int code = setsockopt(fd, SOL_SOCKET, SO_MARK, &mark, sizeof(mark)) < 0
                   ? -errno
                   : call_install(call, fd, -1, arguments[1] & SOCK_CLOEXEC ? O_CLOEXEC : 0);
    if (code == 0)
        unbound_take_socket(census, call->program, fd, type == SOCK_DGRAM);
    else
        close(fd);
    return code ?: IS_ANSWERED;
}

static struct address read_local_address(int fd)
{
    struct address address = {.length = sizeof(address.storage)};
    getsockname(fd, (struct sockaddr *)&address.storage, &address.length);
    return address;
}

static int read_option(int fd, int level, int name)
{
    int value = 0;
    getsockopt(fd, level, name, &value, &(socklen_t){sizeof(value)});
    return value;
}

static void note_bind(const struct census *census, struct program *program, int fd,
                      const struct endpoint *bound)
{
    int node = program_node(program);
    program->bound_socket = bound->inode;
    program->bound_count++;
    addresses_note_bind(program, fd, bound);
    if (node == NODE_NONE || !census->nodes[node].hosting.is_told_apart)
        return;
    uint32_t mark = hosted_choose_mark(census, program, fd);
    setsockopt(fd, SOL_SOCKET, SO_MARK, &mark, sizeof(mark));
}

/* We make the call ourselves, so that its effect is known before the caller continues. */
[[nodiscard]]
static int open_port(struct census *census, struct call *call, int fd)
{
    const __u64 *arguments = call->notice.data.args;
    bool listens = call->notice.data.nr == SYS_listen;
    struct address wanted = read_local_address(fd);
    struct stat status;
    bool is_in_cluster = call->watch->is_visitor
                             ? read_inode(call->pid, "ns/net") == census->network
                             : read_option(fd, SOL_SOCKET, SO_MARK) != 0;
    if (!is_in_cluster || fstat(fd, &status) < 0 ||
        (wanted.storage.ss_family != AF_INET && wanted.storage.ss_family != AF_INET6) ||
        (!listens && ((socklen_t)arguments[2] > sizeof(wanted.storage) ||
                      !peek(call->pid, arguments[1], &wanted.storage, (socklen_t)arguments[2]))))
        return CONTINUES;
    struct endpoint endpoint = {
        .port = {.address = wanted,
                 .is_udp = read_option(fd, SOL_SOCKET, SO_PROTOCOL) == IPPROTO_UDP,
                 .is_ipv6_only = read_option(fd, IPPROTO_IPV6, IPV6_V6ONLY)},
        .inode = (uint32_t)status.st_ino};
    bool serves = listens || (endpoint.port.is_udp && address_port(&wanted));
    serves = serves && !visitors_is_private_port(census, call, &endpoint.port);
    if (serves && call->program->pid != call->pid) /* A fork may be a node of its own. */
        call->program = program_create(census, call->program, call->pid);
    if (serves && holds_take_port(census, call, &endpoint.port))
        return IS_HELD;
    if (endpoint.port.is_udp && address_port(&wanted))
        unbound_release_udp_ports(census);
    if (listens ? listen(fd, (int)arguments[1])
                : bind(fd, (struct sockaddr *)&wanted.storage, (socklen_t)arguments[2]))
        return -errno;
    endpoint.port.address = read_local_address(fd);
    census->is_random[address_port(&endpoint.port.address)] |= !address_port(&wanted);
    unbound_note_bind(census, &endpoint, serves);
    if (!listens)
        note_bind(census, call->program, fd, &endpoint);
    if (!serves)
        return 0;
    endpoint.program = restarts_find_owner(call->program, endpoint.inode);
    if (!call->program->is_followed) {
        restarts_note_listen(endpoint.program, endpoint.program->pid);
        outputs_follow(census, call);
    }
    call->program->is_followed = true;
    servers_add_endpoint(census, endpoint);
    return 0;
}

[[nodiscard]]
static int take_port(struct census *census, struct call *call)
{
    int fd = program_borrow_descriptor(call->pid, (int)call->notice.data.args[0]);
    int code = fd < 0 ? CONTINUES : open_port(census, call, fd);
    kernel_close(&fd);
    return code;
}

static int pass_to_tracer(const struct call *call, const char *path)
{
    struct clock_passed_call passed = {.call = call->notice};
    snprintf(passed.path, sizeof(passed.path), "%s", path ?: "");
    return send(call->watch->tracer, &passed, sizeof(passed), MSG_NOSIGNAL) < 0 ? CONTINUES
                                                                                : IS_ANSWERED;
}

/* A README gives each server a terminal of its own. In the background of one shell, a server that
 * reads commands would be stopped. */
static void detach_from_terminal(const struct call *call)
{
    char path[64], text[1024];
    int group, foreground;
    snprintf(path, sizeof(path), "/proc/%d/stat", (int)call->pid);
    const char *fields = strrchr(kernel_file_read(path, text, sizeof(text)), ')');
    if (!fields || sscanf(fields, ") %*c %*d %d %*d %*d %d", &group, &foreground) != 2 ||
        foreground <= 0 || group == foreground)
        return;
    int input = program_borrow_descriptor(call->pid, STDIN_FILENO);
    int endless = isatty(input) ? streams_open_endless_input() : -1;
    if (endless >= 0)
        (void)call_install(call, endless, STDIN_FILENO, 0);
    kernel_close(&input);
    kernel_close(&endless);
}

/* A search in PATH tries many files that do not exist. Some servers overwrite their arguments, so
 * /proc would not have them later. */
static int take_exec(struct census *census, struct call *call)
{
    const __u64 *arguments = call->notice.data.args + (call->notice.data.nr == SYS_execveat);
    char link[64], directory[PATH_MAX] = "", *name = peek_string(call->pid, arguments[0]);
    struct text path = {0};
    snprintf(link, sizeof(link), "/proc/%d/cwd", (int)call->pid);
    (void)!readlink(link, directory, sizeof(directory) - 1);
    text_append(&path, "%s%s%s", *name == '/' ? "" : directory, *name == '/' ? "" : "/", name);
    free(name);
    /* A node's disk may be stalled by now, and its descendants need no record of their own. */
    bool exists = program_find_head(call->program) ? access(path.data, F_OK) == 0
                                                   : programs_can_access(census, path.data, F_OK);
    if (!exists) {
        text_free(&path);
        return pass_to_tracer(call, page_provide(census, program_executed(call->program)));
    }
    struct inheritance *inheritance =
        program_is_fixed(call->program) ? NULL : inheritance_read(call->pid);
    if (inheritance && holds_take_exec(census, call, inheritance)) {
        inheritance_free(inheritance);
        text_free(&path);
        return IS_HELD;
    }
    if (call->program == call->watch->root && !census->setup.is_suite && !call->watch->is_visitor)
        call->program->output = read_inode(call->pid, "fd/2");
    struct program *program = program_create(census, call->program, call->pid);
    program->command = (struct command){.path = path.data,
                                        .began_s = wall_now_ns() / (int64_t)NS_PER_S,
                                        .directory = memory_copy_text(directory),
                                        .arguments = peek_words(call->pid, arguments[1]),
                                        .environment = peek_words(call->pid, arguments[2]),
                                        .user = (uid_t)program_read_status(call->pid, "\nUid:"),
                                        .group = (gid_t)program_read_status(call->pid, "\nGid:")};
    program->command.inheritance = inheritance;
    if (inheritance)
        program->command.file_arguments = restarts_find_file_arguments(&program->command);
    if (!call->watch->is_visitor)
        detach_from_terminal(call);
    servers_name_program(program);
    bool is_own_command = program->parent == call->watch->root && !call->watch->is_visitor;
    if (program->is_shared && !is_own_command) /* Sever's restart of it stays in its node. */
        program->node = NODE_NONE;
    channels_note_exec(census, program);
    if (!call->watch->is_visitor) /* A user who repeats a command is not a supervisor. */
        parts_note_exec(census, program);
    call->program = program;
    bool may_be_daemon = daemons_note_exec(census, program);
    if (may_be_daemon || program->is_fixed ||
        (program->parent == call->watch->root && program_node(program) >= 0))
        outputs_follow(census, call);
    return pass_to_tracer(call, page_provide(census, program));
}

/* A guest gets no table, because its tag may have been reused by a node. */
[[nodiscard]]
static int take_table_request(const struct census *census, const struct call *call)
{
    if (call->watch->root->is_guest)
        return CONTINUES;
    return call_install(call, census->access_source.fd, -1, O_CLOEXEC) ?: IS_ANSWERED;
}

static int take_rename(const struct call *call)
{
    const struct seccomp_data *data = &call->notice.data;
    bool has_directories = data->nr == SYS_renameat || data->nr == SYS_renameat2;
    char *old_name = peek_string(call->pid, data->args[has_directories ? 1 : 0]);
    char *new_name = peek_string(call->pid, data->args[has_directories ? 3 : 1]);
    struct view_rename_path from = {has_directories ? (int)data->args[0] : AT_FDCWD, old_name};
    struct view_rename_path to = {has_directories ? (int)data->args[2] : AT_FDCWD, new_name};
    unsigned flags = data->nr == SYS_renameat2 ? (unsigned)data->args[4] : 0;
    bool is_done = view_limits_intercepts_renames() &&
                   view_renames_perform(call->pid, program_node(call->program), from, to, flags);
    free(old_name);
    free(new_name);
    return is_done ? 0 : CONTINUES;
}

static int take_directory(const struct census *census, const struct call *call)
{
    const struct seccomp_data *data = &call->notice.data;
    bool has_parent = data->nr == SYS_mkdirat || data->nr == SYS_unlinkat;
    char *name = peek_string(call->pid, data->args[has_parent]);
    bool is_bare =
        mount_points_is_bare(census, call, has_parent ? (int)data->args[0] : AT_FDCWD, name);
    free(name);
    return is_bare ? 0 : CONTINUES;
}

[[nodiscard]]
static int handle(struct census *census, struct call *call)
{
    const struct seccomp_data *data = &call->notice.data;
    const struct program *head = program_find_head(call->program);
    const char *disk = head && head->node >= 0 ? census->nodes[head->node].disk : "";
    if (data->nr == SYS_socket)
        return take_socket(census, call);
    if (data->nr == SYS_sync || data->nr == SYS_syncfs)
        return *disk ? pass_to_tracer(call, disk) : CONTINUES;
    /* The library reports the renames of other programs. */
    if (clock_filter_is_access(data->nr) && clock_filter_is_in_program(data->instruction_pointer))
        accesses_note_call(census, call);
    if (clock_filter_is_rename(data->nr))
        return take_rename(call);
    if (clock_filter_is_access(data->nr))
        return CONTINUES;
    if (data->nr == SYS_listen && (int)data->args[0] == ACCESS_TABLE_DESCRIPTOR)
        return take_table_request(census, call);
    if (clock_filter_is_about_directory(data->nr))
        return take_directory(census, call);
    if (clock_filter_is_wait(data->nr))
        return pass_to_tracer(call, NULL);
    call->pid = (pid_t)program_read_status(call->pid, "\nTgid:");
    if (call->pid <= 0)
        return CONTINUES;
    if (data->nr == SYS_kill || data->nr == SYS_pidfd_send_signal) {
        stops_note_signal(census, call);
        return CONTINUES;
    }
    if (data->nr == SYS_exit_group || (int)data->args[0] == CLOCK_FILTER_EXIT_DESCRIPTOR) {
        parts_note_exit(census, call->pid,
                        W_EXITCODE((int)data->args[data->nr == SYS_listen] & 0xff, 0));
        return CONTINUES;
    }
    return data->nr == SYS_bind || data->nr == SYS_listen ? take_port(census, call)
                                                          : take_exec(census, call);
}

void calls_respond(struct census *census, struct call *call)
{
    int code = handle(census, call);
    struct seccomp_notif_resp response = {
        .id = call->notice.id,
        .error = code < 0 ? code : 0,
        .flags = code == CONTINUES ? (unsigned)SECCOMP_USER_NOTIF_FLAG_CONTINUE : 0};
    if (code != IS_ANSWERED && code != IS_HELD)
        ioctl(call->watch->listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

void calls_take(struct census *census, struct watch *watch)
{
    struct call call = {.watch = watch};
    if (ioctl(watch->listener, SECCOMP_IOCTL_NOTIF_RECV, &call.notice) < 0)
        return;
    call.pid = (pid_t)call.notice.pid;
    /* On a busy machine, a server may listen before the thread that has started it runs again. */
    if (watch->is_starting && !watch->starting_parent && !watch->root->is_guest)
        watch->starting_parent = (pid_t)program_read_status(call.pid, "\nPPid:");
    /* A program such as su resets the limits of its child, and with them the tag. A guest's tag may
     * have been reused, because no scan finds its processes. */
    call.program = watch->root->is_guest ? watch->root : NULL;
    for (pid_t pid = call.pid; !call.program && pid > 1;)
        if (!(call.program = program_of(census, pid)))
            pid = (pid_t)program_read_status(pid, "\nPPid:");
    call.program = call.program ?: watch->root;
    calls_respond(census, &call);
}
