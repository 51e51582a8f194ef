/* The kernel does not report whether a signal was sent to a process or to its group. The witness is
 * a member of the group that nobody signals individually, so it receives only the second kind. */
#include "chaos/with/signals.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

/* Some programs, such as timeout(1), signal a process and then its group. Two signals within this
 * time count as one. */
#define MERGE_NS (50 * NS_PER_MS)

void with_signals_request(pid_t receiver, int number)
{
    sigqueue(receiver, SIGRTMIN, (union sigval){.sival_int = number});
}

/* Tools that select sever by its name or its command line must not select the witness too. */
static void change_name(void)
{
    char line[4096];
    int fd = open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC);
    ssize_t length = fd < 0 ? 0 : read(fd, line, sizeof(line));
    kernel_close(&fd);
    if (length > 0 && strncmp(line, program_invocation_name, (size_t)length) == 0)
        strncpy(program_invocation_name, "witness", (size_t)length - 1);
    prctl(PR_SET_NAME, "witness");
}

static bool receive(int number, siginfo_t *info, const struct timespec *timeout)
{
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, number);
    return sigtimedwait(&one, info, timeout) == number;
}

pid_t with_signals_start_witness(pid_t guard)
{
    uint64_t merged_until_ns[NSIG] = {0};
    sigset_t all;
    pid_t parent = getpid(), witness = fork();
    if (witness != 0)
        return witness;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    change_name();
    (void)kernel_close_from(STDERR_FILENO + 1);
    while (getppid() == parent) {
        siginfo_t info;
        if (!receive(SIGRTMIN, &info, NULL) || info.si_pid != parent)
            continue;
        int number = info.si_value.sival_int;
        bool is_repeated = monotonic_now_ns() < merged_until_ns[number];
        if (receive(number, &info, &(struct timespec){.tv_nsec = MERGE_NS})) {
            merged_until_ns[number] = monotonic_now_ns() + MERGE_NS;
            with_signals_request(guard, -number);
        } else if (!is_repeated) {
            with_signals_request(guard, number);
        }
    }
    _exit(0);
}
