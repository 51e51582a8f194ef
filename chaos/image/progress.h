/* Tells the user on standard error what a slow fetch is doing, and notices an interruption. */
#ifndef SEVER_CHAOS_IMAGE_PROGRESS_H
#define SEVER_CHAOS_IMAGE_PROGRESS_H

#include <stdatomic.h>
#include <stdint.h>

#include "proxy/base/error.h"

struct image_progress {
    const char *name;
    const atomic_bool *stop; /* This may be NULL. */
    uint64_t start_ns;
    uint64_t shown_ns; /* the time from the start to the last line */
};

/* Waits briefly for `fd` to become readable, and now and then prints the activity with the last
 * line of a log. Either descriptor may be -1. Fails with -ECANCELED once `stop` is set. */
[[nodiscard]]
int image_progress_wait(struct image_progress *progress, const char *activity, int fd, int log_fd,
                        struct error *error);

#endif
