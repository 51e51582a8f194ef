/* Does one run of a sweep: the setup, the command and the check. None of their processes outlives
 * it. Their output goes to setup.log, command.log and check.log, which each run replaces. */
#ifndef SEVER_CHAOS_SWEEP_RUNNER_H
#define SEVER_CHAOS_SWEEP_RUNNER_H

#include "chaos/sweep/inject.h"
#include "chaos/sweep/result.h"
#include "chaos/with/with.h"

/* The process that runs the command shares this with its parent. */
struct sweep_shared {
    struct sweep_injection injection;
    struct with_exit ending;
    struct error error;
    int code;
};

struct sweep_runner {
    const struct sweep_result *result; /* It provides the plan, the options and the deadlines. */
    struct with_descriptors inherited;
    int directory_fd;
    char *directory;                                        /* its absolute path */
    void (*on_wait)(void *context, enum sweep_phase phase); /* It is called many times a second. */
    void *context;
    struct sweep_shared *shared;
    struct with_exit endings[SWEEP_PHASES]; /* These describe the latest run. */
};

int sweep_runner_open(struct sweep_runner *runner, struct error *error);
void sweep_runner_close(struct sweep_runner *runner);
/* Returns 0, -EINTR after a signal, or another -errno if the setup or Sever itself failed. */
int sweep_runner_run(struct sweep_runner *runner, struct sweep_point point, enum sweep_aim aim,
                     struct error *error);
/* Keeps the latest logs of the command and the check as NUMBER-command.log and NUMBER-check.log. */
void sweep_runner_keep_logs(const struct sweep_runner *runner, size_t number);
/* Appends ": " and the last line of the latest log, if it has one. */
void sweep_runner_append_tail(const struct sweep_runner *runner, enum sweep_phase phase,
                              struct text *out);

#endif
