#include "chaos/terminal/signals.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

/* A launcher such as timeout(1) may deliver one signal twice. */
#define ECHO_NS (100 * NS_PER_MS)

static int abort_fd = -1;
static volatile sig_atomic_t caught; /* the last signal, or 0 */
static volatile sig_atomic_t count;
static atomic_bool stop, allows_finish, asks_to_finish;
static _Atomic uint64_t asked_ns;
static volatile sig_atomic_t asked_with; /* the signal that asked to finish */

static void on_signal(int number)
{
    int saved = errno;
    if (allows_finish && !asks_to_finish) {
        asked_ns = monotonic_now_ns();
        asked_with = number;
        asks_to_finish = true;
    }
    if (allows_finish && number == asked_with && monotonic_now_ns() < asked_ns + ECHO_NS)
        return;
    caught = number;
    count++;
    stop = true;
    eventfd_write(abort_fd, 1);
    errno = saved;
}

int signals_open(struct error *error)
{
    abort_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    return abort_fd < 0 ? error_set(error, -errno, "can't create an eventfd: %s", strerror(errno))
                        : abort_fd;
}

void signals_close(void)
{
    kernel_close(&abort_fd);
}

void signals_catch(bool catch)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    struct sigaction action = {.sa_handler = catch ? on_signal : SIG_DFL};
    struct sigaction ignore = {.sa_handler = SIG_IGN};
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        struct sigaction present;
        if (sigaction(numbers[i], NULL, &present) == 0 && present.sa_handler != SIG_IGN)
            sigaction(numbers[i], &action, NULL);
    }
    sigaction(SIGPIPE, &ignore, NULL);
}

void signals_allow_finish(void)
{
    allows_finish = true;
}

void signals_forbid_finish(void)
{
    allows_finish = false;
}

bool signals_ask_to_finish(void)
{
    return asks_to_finish;
}

const atomic_bool *signals_stop(void)
{
    return &stop;
}

unsigned signals_count(void)
{
    return (unsigned)count;
}

int signals_first(void)
{
    return asked_with ?: caught;
}

void signals_die(void)
{
    if (!caught)
        return;
    fflush(NULL);
    raise(caught); /* Its default action has been restored. */
}
