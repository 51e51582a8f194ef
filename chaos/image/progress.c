#include "chaos/image/progress.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>

#include "chaos/process/log_tail.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

enum { WAIT_MS = 50 };

int image_progress_wait(struct image_progress *progress, const char *activity, int fd, int log_fd,
                        struct error *error)
{
    poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, WAIT_MS);
    if (progress->stop && *progress->stop)
        return error_set(error, -ECANCELED, "interrupted");
    uint64_t elapsed_ns = monotonic_now_ns() - progress->start_ns;
    if (elapsed_ns < progress->shown_ns + progress->shown_ns / 5 + 2 * NS_PER_S)
        return 0;
    struct text tail = {0}, line = {0};
    progress->shown_ns = elapsed_ns;
    if (log_fd >= 0)
        process_append_open_log_tail(log_fd, &tail);
    plain_append_line(&line, "sever: image %s: %s (%u s)%s", progress->name, activity,
                      (unsigned)(elapsed_ns / NS_PER_S), text_get(&tail));
    fputs(text_get(&line), stderr);
    text_free(&tail);
    text_free(&line);
    return 0;
}
