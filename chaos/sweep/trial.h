/* Tries the points of a sweep, and confirms their findings. */
#ifndef SEVER_CHAOS_SWEEP_TRIAL_H
#define SEVER_CHAOS_SWEEP_TRIAL_H

#include "chaos/sweep/runner.h"

struct sweep {
    struct sweep_result result;
    struct sweep_runner runner;
    struct sweep_point *points;
    size_t point_count, done;
    struct sweep_point *history; /* The server has met these faults since its start. */
    size_t history_count;
    uint64_t hold_ns;       /* Unless this is 0, a late fault ends after this time. */
    bool recycles_workers;  /* The server has replaced a worker without any fault. */
    bool suspects_damage;   /* The points are tried again to find the one that has done it. */
    bool wears_out;         /* After many runs, the command fails without faults. */
    bool has_no_leak;       /* The server has survived the repeated faults. */
    bool has_had_poller;    /* One has run on this server or an earlier one. */
    bool has_spared_poller; /* A poller has got too few faults to empty a pool. */
    bool has_lost_thread;   /* After the reset, the server has logged an uncaught exception. */
    bool may_have_hit_task; /* The same fault has failed the command only some of the time. */
    bool lacks_subscriber;  /* A whole subscriber is missing, and not only one of its channels. */
    bool is_erratic;        /* In the baseline, most runs differed in their number of requests. */
    unsigned unsubscribed;  /* The server has not subscribed to these services again. */
    unsigned abandoned;     /* It may have had a subscriber there that Sever cannot read. */
    size_t passes;          /* how often the requests have been listed */
    size_t reset_count;     /* The final tests have reset this many connections, */
    size_t open_count;      /* and this many were open afterwards. */
    uint64_t start_ns, progress_ns;
};

struct sweep_cell *sweep_cell_of(struct sweep *sweep, struct sweep_point point);
/* Returns whether --time allows more work. */
bool sweep_has_time(const struct sweep *sweep);
/* The next run gets a new server. */
void sweep_retire_server(struct sweep *sweep);
/* Makes the latest run the cell's unconfirmed failure, and keeps its logs. */
void sweep_note_failure(struct sweep *sweep, struct sweep_cell *cell);
/* Fails if the run goes wrong, unless earlier faults of a server may have caused that. */
int sweep_run_control(struct sweep *sweep, struct error *error);
/* Fills the point's cell. */
int sweep_try_point(struct sweep *sweep, struct sweep_point point, struct error *error);
/* Tries a finding once more, and makes it unconfirmed if it does not repeat. */
int sweep_repeat_finding(struct sweep *sweep, struct sweep_point point, struct error *error);

#endif
