/* The event loop of sever-disk. A slow operation waits in a queue before libfuse sees it, so the
 * server goes on answering others, and a power loss in the meantime finds it undone. */
#include "chaos/disk/fuse/server.h"

#include <errno.h>
#include <linux/fuse.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"
#include "proxy/io/busy_poll.h"

enum { DEVICE = 0, CONTROL = 1 };
enum { BURST_MAX = 32 }; /* The server polls the control socket after this many requests. */
enum { STREAK_MIN = 8 }; /* Switching to blocking reads costs about this many system calls. */
#define NEVER UINT64_MAX
#define POLLING_NS UINT64_C(20000) /* This is about the CPU time of a request that wakes a core. */

static struct disk *disk;
static struct disk_trace trace;
static struct fuse_session *session;
struct disk_usage server_usage;
bool server_abandons_syncs, server_is_losing_power;
static struct delayed {
    struct fuse_buf request;
    uint64_t due_ns;
    char sync_class[DISK_PATTERN_MAX];
} *queue; /* The requests are served in order. One that waits for an aimed fault is never due. */
static size_t queue_count;
static volatile sig_atomic_t was_signalled;

/* Reading the clock is expensive in virtual time, so a request does that at most once here. */
static void note_time(void)
{
    int64_t now_ns = disk->exposed || disk_trace_needs_stamp(disk) ? wall_now_ns() : 0;
    for (; disk->exposed; disk->exposed &= disk->exposed - 1)
        server_usage.exposed_ns[__builtin_ctz(disk->exposed)] = now_ns;
    disk_trace_stamp(disk, now_ns);
}

static void serve_delayed(uint64_t until_ns)
{
    while (queue_count && queue[0].due_ns <= until_ns) {
        fuse_session_process_buf(session, &queue[0].request);
        note_time();
        free(queue[0].request.mem);
        memmove(queue, queue + 1, --queue_count * sizeof(*queue));
    }
}

/* Notes the request in server_usage, and returns whether it has to wait. */
static bool examine(const struct fuse_in_header *header)
{
    uint32_t code = header->opcode;
    bool syncs = aim_classify(header) == DISK_SYNC, syncs_all = syncs && code == FUSE_IOCTL;
    if (syncs)
        server_usage.synced_ns = wall_now_ns();
    if (code == FUSE_FSYNC && disk->options.is_layered)
        stray_note_sync(disk, disk->files[header->nodeid]);
    /* During read errors, a read may fail, and it may be sever that lists a directory. */
    if ((code == FUSE_READ || code == FUSE_READDIR || code == FUSE_READLINK) &&
        disk->fault.kind != DISK_READ_ERROR)
        server_usage.read_marks |= disk->files[header->nodeid]->marks;
    if (syncs_all && queue_count && disk->fault.kind == DISK_SLOW_WRITE)
        return true; /* syncfs has sent the mapped pages, but the kernel did not wait for them. */
    enum disk_fault_kind kind = syncs               ? DISK_SLOW_FSYNC
                                : code == FUSE_READ ? DISK_SLOW_READ
                                                    : DISK_SLOW_WRITE;
    return (syncs || code == FUSE_READ || code == FUSE_WRITE) &&
           disk_affects(disk, kind, disk->files[header->nodeid]);
}

/* Busy-polls briefly for the next request, which costs less than ppoll and a wakeup if the request
 * comes at once. Polling after a write has its own backoff, because a sync often follows. Returns
 * the request's size, which is not positive if none has come. */
static ssize_t poll_for_request(void *buffer, size_t room, bool after_write)
{
    static struct busy_poll_state polling[2];
    if (!busy_poll_is_due(&polling[after_write]) || !busy_poll_is_enabled())
        return 0;
    ssize_t size = 0;
    for (uint64_t end_ns = monotonic_now_ns() + POLLING_NS;
         size <= 0 && monotonic_now_ns() < end_ns;)
        size = read(DEVICE, buffer, room);
    busy_poll_note(&polling[after_write], size > 0, 0);
    return size;
}

/* Returns false when the file system has been unmounted. */
static bool serve_kernel(void)
{
    static union {
        struct fuse_in_header header;
        char bytes[SERVER_WRITE_MAX + FUSE_MIN_READ_BUFFER];
    } buffer;
    ssize_t size = read(DEVICE, &buffer, sizeof(buffer));
    if (size <= 0)
        return size && (errno == EAGAIN || errno == ENOENT || errno == EINTR);
    for (unsigned served = 1; size > 0; served++) {
        struct fuse_buf request = {.mem = &buffer, .size = (size_t)size};
        uint32_t code = buffer.header.opcode;
        const char *sync_class = aim_count_sync(disk, &buffer.header);
        bool is_held = aim_holds(&buffer.header, sync_class);
        if (examine(&buffer.header) || is_held) {
            uint64_t due_ns = is_held ? NEVER : monotonic_now_ns() + disk->fault.delay_ns;
            request.mem = memory_copy(&buffer, request.size, 1);
            ARRAY_APPEND(queue, queue_count, (struct delayed){request, due_ns, ""});
            memcpy(queue[queue_count - 1].sync_class, sync_class, DISK_PATTERN_MAX);
        } else if (code != FUSE_INTERRUPT) { /* Signals do not interrupt disk I/O. */
            fuse_session_process_buf(session, &request);
        }
        note_time();
        if (queue_count || served == BURST_MAX)
            break;
        size = poll_for_request(&buffer, sizeof(buffer), code == FUSE_WRITE);
    }
    return true;
}

/* SIGTERM ends the control socket's input. No read of the device may block after a signal. */
static void on_signal(int number)
{
    int cause = errno;
    if (number == SIGTERM)
        shutdown(CONTROL, SHUT_RD);
    fcntl(DEVICE, F_SETFL, O_NONBLOCK);
    was_signalled = true;
    errno = cause;
}

/* The terminal's signals reach sever too, which stops the nodes before it stops their disks. */
static bool handle_signals(void)
{
    struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
    sigset_t blocked;
    sigfillset(&blocked);
    sigdelset(&blocked, SIGTERM);
    sigdelset(&blocked, SIGIO);
    return !sigaction(SIGTERM, &action, NULL) && !sigaction(SIGIO, &action, NULL) &&
           !sigprocmask(SIG_SETMASK, &blocked, NULL) && !fcntl(CONTROL, F_SETOWN, getpid());
}

/* Without busy polling, as in virtual time, a blocking read saves one of the three system calls of
 * a request. This serves the kernel until a request is delayed or the control socket raises SIGIO.
 * Returns false when the file system has been unmounted. */
static bool serve_kernel_blocking(void)
{
    bool is_mounted = true;
    was_signalled = false;
    if (!fcntl(DEVICE, F_SETFL, 0) && !fcntl(CONTROL, F_SETFL, O_ASYNC) &&
        !poll(&(struct pollfd){CONTROL, POLLIN, 0}, 1, 0))
        while (is_mounted && !was_signalled && !queue_count)
            is_mounted = serve_kernel();
    fcntl(CONTROL, F_SETFL, 0);
    fcntl(DEVICE, F_SETFL, O_NONBLOCK);
    return is_mounted;
}

static void respond(struct disk_response *response)
{
    response->usage = server_usage;
    send(CONTROL, response, sizeof(*response), MSG_NOSIGNAL);
}

static void mark_files(const struct disk_request *request, struct disk_response *response)
{
    for (size_t i = 0; i < disk->file_count; i++) {
        struct disk_file *file = disk->files[i];
        if (!file || file->modified_ns < request->during.first_ns)
            continue;
        if (file->modified_ns <= request->during.last_ns)
            file->marks |= request->mark;
        else if (file->marks & request->mark && response->modified_count < DISK_MARKED_MAX)
            response->modified_ns[response->modified_count++] = file->modified_ns;
    }
}

[[nodiscard]]
static int settle(void)
{
    struct disk_counters counters = disk->counters;
    enum disk_fault_kind active = disk->fault.kind;
    disk->fault.kind = DISK_HEALTHY;
    int code = disk_sync(disk, NULL);
    disk->fault.kind = active;
    disk->counters = counters;
    return code;
}

static void handle_request(const struct disk_request *request)
{
    struct disk_response response = {.effect.counters = disk->counters};
    if (request->command == DISK_INJECT)
        serve_delayed(NEVER - 1);
    if (request->command == DISK_HURRY || request->command == DISK_ABANDON) {
        server_abandons_syncs = request->command == DISK_ABANDON;
        /* Killing a command must not cancel an aim that holds nothing yet. */
        if (server_abandons_syncs || server_usage.progress.has_stopped)
            aim_set(&(struct disk_aim){0});
        serve_delayed(NEVER);
        server_abandons_syncs = false;
    }
    server_is_losing_power |= request->command == DISK_EXPECT_POWER_LOSS;
    if (request->command == DISK_INHERIT)
        server_usage.syncs = request->syncs;
    if (request->command == DISK_AIM) {
        aim_set(&request->fault.aim);
        for (size_t i = 0; i < queue_count; i++)
            if (aim_holds(queue[i].request.mem, queue[i].sync_class))
                queue[i].due_ns = NEVER;
    }
    if (request->command == DISK_INJECT)
        response.code = disk_inject(disk, &request->fault, &response.effect);
    if (request->command == DISK_SETTLE)
        response.code = settle();
    if (request->command == DISK_MARK)
        mark_files(request, &response);
    /* Damage changes a size. Only attributes are invalidated, because the kernel might wait for
     * this very thread while it invalidates pages. It drops them when the file is opened. */
    if (response.effect.damaged) {
        disk->files[response.effect.damaged]->marks |= request->mark;
        disk->files[response.effect.damaged]->is_stale = true;
        fuse_lowlevel_notify_inval_inode(session, response.effect.damaged, -1, 0);
    }
    respond(&response);
}

static void lose_power(const struct disk_fault *fault, struct disk_response *response)
{
    for (size_t i = 0; i < queue_count; i++) {
        const struct fuse_in_header *header = queue[i].request.mem;
        if (aim_classify(header) == DISK_SYNC)
            disk_trace_sync(disk, header->opcode == FUSE_IOCTL ? NULL : disk->files[header->nodeid],
                            FATE_INTERRUPTED);
    }
    note_time();
    response->code = disk_inject(disk, fault, &response->effect);
    disk_trace_read(disk, &trace);
}

/* Returns true if a power loss has ended the service, and then fills *response and the trace. */
static bool serve(struct disk_response *response)
{
    struct pollfd polls[] = {{DEVICE, POLLIN, 0}, {CONTROL, POLLIN, 0}};
    unsigned streak = 0; /* the number of the kernel's requests since the last control request */
    for (;;) {
        if (streak >= STREAK_MIN && !queue_count && !busy_poll_is_enabled() &&
            !serve_kernel_blocking())
            return false;
        uint64_t now_ns = queue_count ? monotonic_now_ns() : 0;
        serve_delayed(now_ns);
        bool has_timer = queue_count && queue[0].due_ns != NEVER;
        uint64_t wait_ns = has_timer ? queue[0].due_ns - now_ns : NS_PER_S;
        struct timespec timeout = {(time_t)(wait_ns / NS_PER_S), (long)(wait_ns % NS_PER_S)};
        if (ppoll(polls, 2, has_timer ? &timeout : NULL, NULL) <= 0)
            continue;
        struct disk_request request;
        if (polls[0].revents && !serve_kernel())
            return false;
        streak = polls[1].revents ? 0 : streak + 1;
        if (!polls[1].revents)
            continue;
        if (recv(CONTROL, &request, sizeof(request), 0) != sizeof(request))
            return false;
        if (request.command == DISK_INJECT && request.fault.kind == DISK_POWER_OFF) {
            lose_power(&request.fault, response);
            return true;
        }
        handle_request(&request);
    }
}

int main(int argc, char **argv)
{
    while (argc > 3 && strncmp(argv[argc - 1], "./", 2) == 0)
        argc--;
    host_exclude(argv + argc);
    struct disk_options options = {.strict_names = argc >= 3 && !strcmp(argv[1], "posix"),
                                   .is_layered = argc >= 4 && !strcmp(argv[argc - 1], "layered")};
    bool is_journaled = argc >= 4 && !strcmp(argv[argc - 1], "journaled");
    if (argc != 3 + options.is_layered + is_journaled ||
        (!options.strict_names && strcmp(argv[1], "ext4") != 0) ||
        units_parse_size(argv[2], &options.memory_bytes, NULL)) {
        fputs("sever-disk is the file system behind disk faults. Only sever starts it.\n", stderr);
        return 2;
    }
    if (!handle_signals() || !(disk = host_import(&options, is_journaled)))
        return 1;
    disk_trace_start(disk);
    struct fuse_args arguments = FUSE_ARGS_INIT(1, argv);
    session = memory_must(
        fuse_session_new(&arguments, &server_operations, sizeof(server_operations), disk));
    fuse_opt_free_args(&arguments);
    struct disk_response response = {0};
    bool mounted = !fcntl(DEVICE, F_SETFL, O_NONBLOCK) && !fuse_session_mount(session, "/dev/fd/0");
    if (mounted)
        respond(&response);
    bool lost_power = mounted && serve(&response);
    fuse_session_destroy(session); /* This fails the requests that still wait. */
    if (!lost_power)
        response.code = disk_sync(disk, NULL);
    int code = host_export(disk);
    response.code = response.code ? response.code : code;
    if (lost_power) {
        respond(&response);
        send(CONTROL, &trace,
             sizeof(trace) - (DISK_TRACE_MAX - trace.count) * sizeof(trace.entries[0]),
             MSG_NOSIGNAL);
    }
    while (queue_count)
        free(queue[--queue_count].request.mem);
    free(queue);
    return !mounted || response.code;
}
