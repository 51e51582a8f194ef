/* Tries the points of a sweep, and confirms their findings. */
#ifndef SEVER_CHAOS_SWEEP_TRIAL_H
#define SEVER_CHAOS_SWEEP_TRIAL_H

#include "chaos/sweep/runner.h"

/* Why the points are being tried. */
enum sweep_pass {
    SWEEP_PASS_FIRST,
    SWEEP_PASS_WARM,        /* A warm server sends fewer requests, so they were listed again. */
    SWEEP_PASS_LONGER_RUNS, /* They were listed again with those that follow the command. */
    SWEEP_PASS_DAMAGE,      /* The list is kept, and the first point without a recovery ends it. */
};

/* What a new server has shown without faults. */
enum sweep_baseline {
    SWEEP_BASELINE_NONE,
    SWEEP_BASELINE_REGULAR,
    SWEEP_BASELINE_ERRATIC,  /* Most runs differed in their number of requests. */
    SWEEP_BASELINE_RUNS_OUT, /* The command fails after many runs, so no final test is possible. */
};

/* What the final tests have seen of a server's background work. */
struct sweep_background {
    bool has_had_poller;    /* One has run on this server or an earlier one. */
    bool has_spared_poller; /* A poller has got fewer faults than planned. */
    bool may_have_hit_task; /* The same fault has failed the command only some of the time. */
    unsigned quiet;         /* A poller has not returned to these services. */
    unsigned unsubscribed;  /* The server has not subscribed to these again. */
    unsigned abandoned;     /* It may have had a subscriber there that Sever cannot read. */
    size_t reset_count;     /* This many connections were reset, */
    size_t open_count;      /* and this many were open afterwards. */
};

/* The final tests run once, and after a failure once more with a new server. */
struct sweep_final {
    struct sweep_schedule schedule;
    size_t series_length;
    uint64_t recovery_ns;   /* The command may fail for this long. */
    uint64_t background_ns; /* Pollers and subscribers are awaited for at most this long. */
    size_t suspect_faults;  /* The first server has failed after this many faults, or it is 0. */
    bool has_no_leak;       /* A server has survived the repeated faults. */
    bool was_shortened;     /* The schedule has ended the series or the search for a leak. */
};

struct sweep {
    struct sweep_result result;
    struct sweep_runner runner;
    struct sweep_point *points;
    size_t point_count, done;
    size_t done_before;          /* An earlier pass has tried this many points. */
    struct sweep_point *history; /* The server has met these faults since its start. */
    size_t history_count;
    uint64_t hold_ns;                  /* Unless this is 0, a late fault ends after this time. */
    bool recycles_workers;             /* The server has replaced a worker without any fault. */
    struct sweep_cell *failed_cell;    /* This point has failed most recently, */
    enum sweep_outcome failed_outcome; /* and this would be its finding. */
    struct sweep_point first_suspect;  /* Without a server, no run has worked since this fault, */
    size_t suspect_count;              /* and this many faults have fired, including that one. */
    enum sweep_pass pass;
    size_t passes;
    enum sweep_baseline baseline;
    struct sweep_final final;
    struct sweep_background background;
    uint64_t start_ns, progress_ns;
};

struct sweep_cell *sweep_cell_of(struct sweep *sweep, struct sweep_point point);
/* Returns whether --time allows more work. */
bool sweep_has_time(const struct sweep *sweep);
/* Returns whether a stage of the final tests has time for work that takes this long. Under
 * --strict, only --time limits them, and they then count as incomplete. */
bool sweep_stage_has_time(struct sweep *sweep, enum sweep_stage stage, uint64_t work_ns);
/* The next run gets a new server. */
void sweep_retire_server(struct sweep *sweep);
/* Makes the latest run the cell's unconfirmed failure, and keeps its logs. */
void sweep_note_failure(struct sweep *sweep, struct sweep_cell *cell);
/* Fails if the run goes wrong, unless earlier faults of a server may have caused that. */
[[nodiscard]]
int sweep_run_control(struct sweep *sweep, struct error *error);
/* Fills the point's cell. */
[[nodiscard]]
int sweep_try_point(struct sweep *sweep, struct sweep_point point, struct error *error);
/* Tries a finding once more, and makes it unconfirmed if it does not repeat. */
[[nodiscard]]
int sweep_repeat_finding(struct sweep *sweep, struct sweep_point point, struct error *error);

#endif
