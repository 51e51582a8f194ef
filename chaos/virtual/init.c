/* This is the first process of a guest. guest.h describes its work. */
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/reboot.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/virtual/environment.h"
#include "chaos/virtual/guest.h"
#include "chaos/virtual/layout.h"
#include "chaos/virtual/mounts.h"
#include "chaos/virtual/own_programs.h"
#include "chaos/virtual/save.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"

#define SETUP_NS NS_PER_S
#define RESTART_NS (1500 * NS_PER_MS)
#define START_NS (2 * NS_PER_S)
#define POLL_NS (100 * NS_PER_MS)
enum { HOSTFS_MAGIC = 0xc0ffee, OPEN_FILES_MAX = 65536, INHERITED_HOST_FD = 63 };

static int open_channel(int host, int channel, int flags)
{
    char name[16];
    snprintf(name, sizeof(name), "%d", channel);
    return openat(host, name, flags | O_CLOEXEC);
}

static enum guest_order read_order(int host)
{
    char name[16];
    struct stat file;
    snprintf(name, sizeof(name), "%d", GUEST_FD_ORDER);
    return fstatat(host, name, &file, 0) < 0 ? GUEST_ORDER_NONE : (enum guest_order)file.st_size;
}

/* Linux derives some of its default limits from the size of the memory, and others are too low for
 * servers. Elasticsearch, for example, refuses to start without 262,144 memory maps, 65,536 open
 * files and 4,096 threads, or if it was told to lock its memory and cannot. */
[[nodiscard]]
static int raise_limits(void)
{
    static const char *const settings[][2] = {{"/proc/sys/vm/max_map_count", "1048576"},
                                              {"/proc/sys/kernel/threads-max", "32768"},
                                              {"/proc/sys/fs/file-max", "1048576"}};
    const struct rlimit unlimited = {RLIM_INFINITY, RLIM_INFINITY};
    int code = 0;
    if (setrlimit(RLIMIT_NOFILE, &(struct rlimit){OPEN_FILES_MAX, OPEN_FILES_MAX}) < 0 ||
        setrlimit(RLIMIT_NPROC, &unlimited) < 0 || setrlimit(RLIMIT_MEMLOCK, &unlimited) < 0)
        return -errno;
    for (size_t i = 0; code == 0 && i < sizeof(settings) / sizeof(settings[0]); i++)
        code = kernel_file_write(settings[i][0], settings[i][1]);
    return code;
}

/* With unlimited overcommit, a lack of memory always ends in a kill, which the launcher sees. The
 * victim must be the process that allocates, because no other one would get to run and exit.
 *
 * The command starts at a fixed time and with fresh entropy, however long the setup has taken. */
[[nodiscard]]
static int prepare_system(const char *entropy, struct error *error)
{
    struct ifreq loopback = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int code = ioctl(fd, SIOCSIFFLAGS, &loopback) < 0 || sethostname("sever", 5) < 0
                   ? -errno
                   : kernel_file_write("/proc/sys/vm/overcommit_memory", "1");
    kernel_close(&fd);
    if (code == 0)
        code = kernel_file_write("/proc/sys/vm/oom_kill_allocating_task", "1") ?: raise_limits();
    monotonic_sleep_until(START_NS);
    if (code == 0)
        code = kernel_file_write("/sys/module/sever/parameters/seed", entropy);
    return code < 0 ? error_set(error, code, "can't configure the guest: %s", strerror(-code)) : 0;
}

/* Returns the channel's texts, followed by NULL. An exec frees them. */
static char **read_texts(int host, int channel)
{
    FILE *in = memory_must(fdopen(open_channel(host, channel, O_RDONLY), "r"));
    char **texts = NULL, *text = NULL;
    size_t count = 0;
    for (size_t size = 0; getdelim(&text, &size, '\0', in) > 0; text = NULL)
        ARRAY_APPEND(texts, count, text);
    free(text);
    ARRAY_APPEND(texts, count, NULL);
    fclose(in);
    return texts;
}

static void inherit_as(int fd, int number)
{
    if (fd < 0 || dup2(fd, number) < 0 || fcntl(number, F_SETFD, 0) < 0)
        _exit(127);
}

static _Noreturn void become_command(int host)
{
    host = fcntl(host, F_DUPFD_CLOEXEC, GUEST_FD_COUNT);
    setsid();
    inherit_as(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
    inherit_as(open("/dev/null", O_WRONLY | O_CLOEXEC), STDOUT_FILENO);
    inherit_as(open_channel(host, GUEST_FD_ERRORS, O_WRONLY), STDERR_FILENO);
    for (int channel = GUEST_FD_REQUEST; channel <= GUEST_FD_COMPUTING; channel++)
        inherit_as(open_channel(host, channel, O_RDWR), channel);
    execle(GUEST_BIN "/sever", "sever", GUEST_RUN_COMMAND, NULL,
           read_texts(host, GUEST_FD_ENVIRONMENT));
    _exit(127);
}

/* Reaps orphans and obeys the launcher until the command has ended. Returns its wait status. */
static int supervise(int host, pid_t command)
{
    sigset_t children;
    sigemptyset(&children);
    sigaddset(&children, SIGCHLD);
    sigprocmask(SIG_BLOCK, &children, NULL);
    for (enum guest_order obeyed = GUEST_ORDER_NONE;;) {
        int status;
        for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;)
            if (pid == command)
                return status;
        enum guest_order order = read_order(host);
        if (order >= GUEST_ORDER_ABORT)
            return W_EXITCODE(0, SIGKILL);
        if (order > obeyed && kill(command, SIGINT) == 0)
            obeyed = order;
        sigtimedwait(&children, NULL, &(struct timespec){.tv_nsec = POLL_NS});
    }
}

[[nodiscard]]
static int run_command(int host, int *status, struct error *error)
{
    pid_t command = fork();
    if (command < 0)
        return error_set(error, -errno, "the guest can't start a process: %s", strerror(errno));
    if (command == 0)
        become_command(host);
    *status = supervise(host, command);
    dprintf(open_channel(host, GUEST_FD_SAVING, O_WRONLY), "\n");
    kill(-1, SIGKILL);
    monotonic_sleep_until(monotonic_now_ns() + POLL_NS); /* This lets them release their memory. */
    return guest_save_files(GUEST_OUT, open_channel(host, GUEST_FD_OUT, O_PATH), error);
}

/* The init has started with the host's libraries and configuration, so it executes itself again
 * without them. The sleeps hide how long each stage has taken. Returns only after a failure. */
[[nodiscard]]
static int restart_in_new_root(int host, const char *entropy, struct error *error)
{
    monotonic_sleep_until(SETUP_NS);
    int code = mounts_build_root(read_texts(host, GUEST_FD_HIDDEN), error);
    if (code < 0)
        return code;
    guest_hide_virtualenv_path();
    code = guest_isolate_own_programs();
    monotonic_sleep_until(RESTART_NS);
    if (code == 0) {
        inherit_as(host, INHERITED_HOST_FD);
        execl(GUEST_BIN "/sever", "sever", GUEST_INIT_COMMAND, entropy, NULL);
        code = -errno;
    }
    return error_set(error, code,
                     "cannot set up the guest: %s; if its kernel is from another "
                     "version of Sever, run 'make virtual'",
                     strerror(-code));
}

/* Returns a descriptor like that of mounts_open_host, or -1 outside a guest. */
static int find_host(void)
{
    struct statfs system;
    if (getpid() != 1)
        return -1;
    if (fstatfs(INHERITED_HOST_FD, &system) == 0 && system.f_type == HOSTFS_MAGIC)
        return fcntl(INHERITED_HOST_FD, F_SETFD, FD_CLOEXEC) < 0 ? -1 : INHERITED_HOST_FD;
    return statfs("/", &system) == 0 && system.f_type == HOSTFS_MAGIC ? mounts_open_host() : -1;
}

int guest_init_main(const char *entropy)
{
    struct guest_result result = {0};
    struct error error = {0};
    int host = entropy ? find_host() : -1;
    if (host < 0) {
        fprintf(stderr, "sever: this command works only as the first process of a guest\n");
        return 2;
    }
    int result_fd = open_channel(host, GUEST_FD_RESULT, O_WRONLY);
    if ((host != INHERITED_HOST_FD && restart_in_new_root(host, entropy, &error) < 0) ||
        prepare_system(entropy, &error) < 0 || run_command(host, &result.status, &error) < 0)
        error_text(&error, result.failure, sizeof(result.failure));
    /* The launcher lists the kernel's open files before it gives the last order. */
    if (write(result_fd, &result, sizeof(result)) == sizeof(result))
        while (read_order(host) != GUEST_ORDER_POWER_OFF)
            monotonic_sleep_until(monotonic_now_ns() + POLL_NS);
    return reboot(RB_POWER_OFF);
}
