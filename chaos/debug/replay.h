/* Replays a run in a guest whose kernel reports to us. The guest's results are discarded. */
#ifndef SEVER_CHAOS_DEBUG_REPLAY_H
#define SEVER_CHAOS_DEBUG_REPLAY_H

#include "chaos/run/guest/virtual.h"
#include "chaos/virtual/kernel/debug.h"

struct replay_message {
    struct sever_report report;
    union {
        struct sever_exit exit;
        unsigned char data[SEVER_DATA_MAX];
    };
    size_t size; /* of the data */
};

enum { REPLAY_DONE = 1 };

struct replay {
    struct run_context *context;
    struct sever_request request; /* replay_run fills in the key and the names. */
    /* Returns 0 to continue, and REPLAY_DONE or a negative errno to kill the guest. No watchdog
     * runs until it returns. */
    int (*on_message)(struct replay *replay, const struct replay_message *message);
    void *argument;
    const char *purpose; /* This begins each line of progress. */
    uint64_t origin_ns;  /* the guest's time that the event log calls 0 */
    struct error *error;

    /* replay_run sets these. The caller frees the result. */
    int socket;
    struct virtual_replay result;
};

/* Returns 0 if the run has reached its end, and otherwise REPLAY_DONE or a negative errno. */
[[nodiscard]]
int replay_run(struct replay *replay);
/* Returns 0, -EAGAIN if no message has arrived, or -EPIPE if the kernel has ended. */
[[nodiscard]]
int replay_receive(const struct replay *replay, struct replay_message *message);

#endif
