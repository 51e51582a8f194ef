#include "chaos/process/interruption.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"

#define RECENT_NS (3 * NS_PER_S)
enum { THREADS_MAX = 128 }; /* The search prolongs the pause. */

static const struct {
    const char *name;
    int number;
    int timeout_option; /* If this is not 0, the call fails only on a socket with that timeout. */
} calls[] = {
#ifdef SYS_epoll_wait
    {"epoll_wait", SYS_epoll_wait, 0},
#endif
#ifdef SYS_epoll_pwait2
    {"epoll_pwait2", SYS_epoll_pwait2, 0},
#endif
    {"epoll_pwait", SYS_epoll_pwait, 0},       {"io_getevents", SYS_io_getevents, 0},
    {"io_uring_enter", SYS_io_uring_enter, 0}, {"semop", SYS_semop, 0},
    {"semtimedop", SYS_semtimedop, 0},         {"sigtimedwait", SYS_rt_sigtimedwait, 0},
    {"accept", SYS_accept, SO_RCVTIMEO},       {"accept4", SYS_accept4, SO_RCVTIMEO},
    {"read", SYS_read, SO_RCVTIMEO},           {"readv", SYS_readv, SO_RCVTIMEO},
    {"recvfrom", SYS_recvfrom, SO_RCVTIMEO},   {"recvmsg", SYS_recvmsg, SO_RCVTIMEO},
    {"recvmmsg", SYS_recvmmsg, SO_RCVTIMEO},   {"connect", SYS_connect, SO_SNDTIMEO},
    {"write", SYS_write, SO_SNDTIMEO},         {"writev", SYS_writev, SO_SNDTIMEO},
    {"sendto", SYS_sendto, SO_SNDTIMEO},       {"sendmsg", SYS_sendmsg, SO_SNDTIMEO},
};

/* Only a socket is borrowed, because closing a file could wait for a stalled disk. */
static bool has_timeout(pid_t pid, int fd, int option)
{
    struct timeval timeout = {0};
    char path[64], first = '/';
    snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)pid, fd);
    if (readlink(path, &first, 1) < 0 || first == '/')
        return false;
    int process = kernel_open_process(pid);
    int copy = (int)syscall(SYS_pidfd_getfd, process, fd, 0);
    if (copy >= 0)
        getsockopt(copy, SOL_SOCKET, option, &timeout, &(socklen_t){sizeof(timeout)});
    kernel_close(&copy);
    kernel_close(&process);
    return timeout.tv_sec || timeout.tv_usec;
}

static bool examine_thread(pid_t pid, const char *thread, struct interruption *latest)
{
    char path[64], text[256], *arguments;
    snprintf(path, sizeof(path), "/proc/%d/task/%.16s/syscall", (int)pid, thread);
    errno = 0;
    const char *line = kernel_file_read(path, text, sizeof(text));
    if (errno == EPERM || errno == EACCES)
        *latest = (struct interruption){monotonic_now_ns(), NULL};
    long number = strtol(line, &arguments, 10);
    for (size_t i = 0; arguments != line && i < sizeof(calls) / sizeof(calls[0]); i++) {
        if (calls[i].number != number)
            continue;
        int option = calls[i].timeout_option;
        if (option && !has_timeout(pid, (int)strtol(arguments, NULL, 16), option))
            return false;
        *latest = (struct interruption){monotonic_now_ns(), calls[i].name};
        return true;
    }
    return false;
}

bool interruption_find(pid_t pid, struct interruption *latest)
{
    char path[32];
    bool is_found = false;
    snprintf(path, sizeof(path), "/proc/%d/task", (int)pid);
    DIR *threads = opendir(path);
    if (!threads)
        return false;
    const struct dirent *entry;
    for (int i = 0; i < THREADS_MAX && !is_found && (entry = readdir(threads)); i++)
        is_found = entry->d_name[0] != '.' && examine_thread(pid, entry->d_name, latest);
    closedir(threads);
    return is_found;
}

void interruption_explain(struct interruption latest, const char *fault, struct text *out)
{
    if (!latest.at_ns || monotonic_now_ns() > latest.at_ns + RECENT_NS)
        return;
    text_append(out,
                " (the SIGSTOP and SIGCONT of the fault '%s' %s interrupted %s: check that the "
                "server retries after EINTR)",
                fault, latest.call ? "had just" : "may have", latest.call ?: "a system call");
}
