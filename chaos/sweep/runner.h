/* Does one run of a sweep: the setup, the command and the check. None of their processes outlives
 * it. Their output goes to setup.log, command.log and check.log, which each run replaces. */
#ifndef SEVER_CHAOS_SWEEP_RUNNER_H
#define SEVER_CHAOS_SWEEP_RUNNER_H

#include "chaos/sweep/lab.h"
#include "chaos/sweep/limits.h"
#include "chaos/sweep/planner.h"
#include "chaos/sweep/traffic.h"

/* The first start shows how to tell that the application is ready. */
enum sweep_server_kind {
    SWEEP_KIND_UNKNOWN,
    SWEEP_KIND_LISTENER, /* It opens a TCP port. */
    SWEEP_KIND_WORKER,   /* It has served the command without one. */
};

/* What a server has met since its start. It only moves down this list. */
enum sweep_exposure {
    SWEEP_UNTOUCHED,  /* No fault has fired, so its traffic shows what is normal. */
    SWEEP_FAULTED,    /* A failure may be the late effect of a fault. */
    SWEEP_POOL_RESET, /* Any idle connection may be broken, even after the command has succeeded. */
};

struct sweep_runner {
    const struct sweep_result *result; /* It provides the plan, the options and the deadlines. */
    struct with_descriptors inherited;
    int directory_fd;
    char *directory;                                        /* its absolute path */
    void (*on_wait)(void *context, enum sweep_phase phase); /* It is called many times a second. */
    void *context;
    struct sweep_lab lab;

    /* Only server.c and startup.c change these. */
    enum sweep_server_kind kind;
    enum sweep_exposure exposure;
    struct with_daemon daemon; /* It has only a client, and only while the server runs. */
    int server_log;
    pid_t *residents; /* These processes of the server have outlived a run without faults. */
    size_t resident_count;
    size_t workers;           /* the largest number of its processes that have the same parent */
    size_t age;               /* how often the command has run against this server */
    bool has_lost_worker;     /* One of the residents has ended in the latest run. */
    uint64_t started_ns;      /* when this server was started */
    uint64_t waited_ns;       /* It grows by the time until the last failure of each recovery. */
    uint64_t worker_start_ns; /* A worker took this long to become ready at its first start. */
    uint64_t slowest_recovery_ns;
    /* Unless this is 0, no run has worked since a point's fault at this time. */
    uint64_t broken_since_ns;
    size_t age_at_fault;        /* the server's age at the latest point's fault */
    const char *log_prefix;     /* The runs after a fault must not replace the logs of that run. */
    struct sweep_listing start; /* what this server has sent until the end of its warm-up */
    struct sweep_strays strays;
    struct sweep_request task_request; /* The latest fault for a task was aimed at this. */

    /* These say what counts as a server's recovery. */
    enum sweep_wait wait;
    struct usual usual;
    unsigned steady,
        unsteady; /* In the baseline, these services always got their requests, or did not. */
    struct sweep_tasks tasks;
    uint64_t period_ns; /* Each task sends a request at least this often. */
    size_t subscribers[WITH_SERVICES_MAX];

    size_t series_length;    /* Unless this is 0, such a series follows every point. */
    bool doubts_subscribers; /* They may end without faults too, so a new server must keep them. */

    /* These describe the latest run. */
    bool has_given_up; /* See sweep_has_given_up. */
    unsigned silent;   /* It has succeeded, but without the usual requests to these services. */
    struct with_exit endings[SWEEP_PHASES];
    enum sweep_outcome outcome;
    struct text reason; /* It is a clause such as "the check exited with status 1". */
    struct text tail;   /* It begins with ": ", and quotes the output. */
    struct text log;    /* This file shows the failure. */
};

[[nodiscard]]
int sweep_runner_open(struct sweep_runner *runner, struct error *error);
void sweep_runner_close(struct sweep_runner *runner);
/* Does a run in a lab of its own, with the fault that the shared injection describes. Returns 0,
 * -EINTR after a signal, or another -errno if the setup or Sever itself failed. */
[[nodiscard]]
int sweep_runner_run(struct sweep_runner *runner, struct error *error);
/* Keeps the logs of the latest run, as NUMBER-command.log and so on. */
void sweep_runner_keep_logs(const struct sweep_runner *runner, size_t number);

/* server.c builds its runs from these. */

/* Replaces the log of a phase, and returns its descriptor or -errno. */
[[nodiscard]]
int sweep_runner_open_log(const struct sweep_runner *runner, enum sweep_phase phase,
                          struct error *error);
/* Runs the setup, the command or the check outside a lab, if there is one, and sets its ending. */
[[nodiscard]]
int sweep_runner_perform(struct sweep_runner *runner, enum sweep_phase phase, struct error *error);
/* Returns -ECANCELED with the reason if the setup has failed. */
[[nodiscard]]
int sweep_runner_require_setup(const struct sweep_runner *runner, struct error *error);
/* Sets the outcome, and describes it by the ending and the log of this phase. */
void sweep_runner_conclude(struct sweep_runner *runner, enum sweep_outcome outcome,
                           enum sweep_phase phase);
/* Does that for what the command and the check have shown. */
void sweep_runner_judge(struct sweep_runner *runner);
/* Appends ": " and the last error in a log, or else its last line, if it has one. */
void sweep_runner_append_tail(const struct sweep_runner *runner, enum sweep_phase phase,
                              struct text *out);
/* Counts the lines of the server's log which say that an exception has ended a thread or task. */
size_t sweep_runner_count_lost_threads(const struct sweep_runner *runner);

#endif
