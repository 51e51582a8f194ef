/* Runs the command or the server of a sweep under `sever with`, in a child process. The sweep
 * itself thus keeps its one thread, and can go on starting processes. */
#ifndef SEVER_CHAOS_SWEEP_LAB_H
#define SEVER_CHAOS_SWEEP_LAB_H

#include "chaos/sweep/inject.h"
#include "chaos/with/with.h"
#include "proxy/wire/token.h"

/* The child shares this with its parent. */
struct sweep_shared {
    struct sweep_injection injection;
    struct with_exit ending;
    struct error error;
    int code;
    /* A server's child sets these while it runs. */
    char url[sizeof(((struct severd *)0)->url)], token[WIRE_TOKEN_MAX];
    bool has_lab;
    atomic_bool has_daemon; /* The members above are valid, and severd records the requests. */
    atomic_bool is_ready;   /* It listens on a port, or the parent has found that it needs none. */
    atomic_bool has_exited;
};

struct sweep_lab {
    struct sweep_shared *shared;
    pid_t child; /* This is 0 if none is running. */
    int output;  /* the pipe for the output of its command, or -1 once that has ended */
    struct log_writer
        *writer; /* It masks that output, and exists from its first byte to the stop. */
};

/* Starts the words with the observer. Returns 0 or -errno. */
[[nodiscard]]
int sweep_lab_start(struct sweep_lab *lab, const struct with_plan *plan, char *const *words,
                    const struct with_observer *observer, struct error *error);
/* Appends new output to the log, and waits for it for up to `timeout_ms`. Returns false once the
 * child has ended. */
bool sweep_lab_poll(struct sweep_lab *lab, int log, int timeout_ms);
/* Ends the child if it still runs, and waits until all its processes are gone. Returns its result,
 * which is 0 or -errno. */
[[nodiscard]]
int sweep_lab_stop(struct sweep_lab *lab, int log, struct error *error);

#endif
