#include "chaos/process/hidden_terminal.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "chaos/process/streams.h"
#include "proxy/base/kernel.h"
#include "proxy/base/memory.h"

enum { ROWS = 100, COLUMNS = 250 }; /* tmux refuses to split a small window. */

struct hidden_terminal {
    int ends[2], stop;
    pthread_t thread;
    bool has_thread;
};

static void *discard_output(void *context)
{
    const struct hidden_terminal *self = context;
    struct pollfd polled[] = {{.fd = self->stop, .events = POLLIN},
                              {.fd = self->ends[0], .events = POLLIN}};
    char ignored[4096];
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, NULL);
    while (poll(polled, 2, -1) > 0 && !polled[0].revents)
        if (read(self->ends[0], ignored, sizeof(ignored)) <= 0)
            break;
    return NULL;
}

int hidden_terminal_open(struct hidden_terminal **terminal, struct error *error)
{
    struct hidden_terminal *self = *terminal = memory_allocate_zeroed(1, sizeof(*self));
    int code;
    *self = (struct hidden_terminal){.ends = {-1, -1}, .stop = eventfd(0, EFD_CLOEXEC)};
    if (self->stop < 0 || streams_open_output(true, self->ends) < 0)
        code = -errno;
    else
        code = -pthread_create(&self->thread, NULL, discard_output, self);
    if (code < 0)
        return error_set(error, code, "cannot open a pseudoterminal: %s", strerror(-code));
    self->has_thread = true;
    ioctl(self->ends[0], TIOCSWINSZ, &(struct winsize){.ws_row = ROWS, .ws_col = COLUMNS});
    return self->ends[1];
}

void hidden_terminal_close(struct hidden_terminal *terminal)
{
    if (!terminal)
        return;
    if (terminal->has_thread) {
        eventfd_write(terminal->stop, 1);
        pthread_join(terminal->thread, NULL);
    }
    kernel_close(&terminal->ends[0]);
    kernel_close(&terminal->ends[1]);
    kernel_close(&terminal->stop);
    free(terminal);
}
