/* Gives the rows of a try to a pool of clusters. It is a pure step function, which learns the time
 * and the machine's load from its events.
 *
 * Theory of operation
 *
 * A cluster starts with a list of rows of one kind, and plays them in order. After each row, it
 * asks whether to go on. It stops after trouble or at the end of its list, and its final audit then
 * gives its last row a verdict. The rows that it has not reached wait for another cluster.
 *
 * While the pool has room, a new cluster takes a share of the waiting rows. If there are none, it
 * takes the end of the longest list, provided that those rows then end sooner. For example, the
 * first cluster gets ten rows, and runs alone until the caller has measured it and raised the
 * limit to two. A second cluster takes its last four rows. The first one then waits a minute for a
 * failover, so a third takes over its other rows as soon as the second has ended.
 *
 * Clusters can slow each other down. A result that this could explain does not count if the row has
 * had company, and the machine was saturated for a quarter of its time. That row is played again
 * with its whole group, in a cluster that runs alone. */
#ifndef SEVER_CHAOS_TRY_POOL_SCHEDULER_H
#define SEVER_CHAOS_TRY_POOL_SCHEDULER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/try/pool/size.h"

enum { SCHEDULER_ROWS_MAX = 512 };

/* scheduler.c has the table of the allowed transitions. */
enum scheduler_state {
    SCHEDULER_WAITING,  /* No cluster has the row. */
    SCHEDULER_QUEUED,   /* It is in a cluster's list. */
    SCHEDULER_PLAYING,  /* Its cluster is playing it, or is starting in order to. */
    SCHEDULER_AUDITING, /* It has been played, and awaits the verdict of its cluster. */
    SCHEDULER_HELD,     /* It is clean, but its group may yet be played again. */
    SCHEDULER_DONE,
    SCHEDULER_STATES,
};

struct scheduler_task { /* The caller describes a row with this. */
    unsigned kind;      /* Only rows of one kind, up to 63, can share a cluster. */
    unsigned group;     /* Unless this is 0, the rows with this number need each other. */
    bool needs_audit;   /* Only the final audit of its cluster gives it a result. */
    bool needs_luck;    /* It meets a bug only by chance, so one clean repetition proves little. */
    uint64_t estimate_ns; /* its expected length */
};

struct scheduler_clock {
    uint64_t now_ns;
    uint64_t saturated_ns; /* The machine has been saturated for this long in total. */
};

struct scheduler_row {
    struct scheduler_task task;
    bool is_blocked;         /* No new cluster takes the row. */
    unsigned extra_attempts; /* It is played again after this many clean results. */

    enum scheduler_state state;
    unsigned cluster; /* This is valid from QUEUED to AUDITING. */
    struct scheduler_clock began;
    bool had_company, was_saturated;
    bool is_to_be_alone;
};

enum cluster_phase { CLUSTER_FREE, CLUSTER_STARTING, CLUSTER_PLAYING, CLUSTER_ENDING };

struct scheduler_cluster {
    enum cluster_phase phase;
    uint64_t began_ns;
    bool is_alone;
};

/* It begins zeroed, which allows one cluster. Only the functions of this module change it. */
struct scheduler {
    struct pool_size size;
    struct scheduler_row rows[SCHEDULER_ROWS_MAX];
    size_t row_count;
    struct scheduler_cluster clusters[POOL_CLUSTERS_MAX];
    struct scheduler_clock clock;
    uint64_t start_ns;      /* This is how long the first cluster took to become ready, or 0. */
    uint64_t started_kinds; /* This has a bit for each kind whose cluster has become ready. */
    unsigned ceiling;       /* Unless this is 0, a failed start has lowered the limit to it. */
};

enum scheduler_result {
    RESULT_CLEAN,
    RESULT_CERTAIN,  /* It shows something that no load can cause, such as a lost write. */
    RESULT_DOUBTFUL, /* It shows an outage, a crash or a missed failover, or is unknown. */
    RESULT_NO_START, /* The cluster never got to its first row. */
    RESULT_VOID,     /* The row has not been tested, and waits again. */
};

struct scheduler_event {
    enum {
        EVENT_ROOM,            /* The caller could start a cluster now. */
        EVENT_READY,           /* The cluster begins its first row. */
        EVENT_ROW_ENDED,       /* It asks whether to go on. */
        EVENT_CLUSTER_ENDED,   /* The result is that of its last row. */
        EVENT_LEFT_OUT,        /* The caller no longer needs this waiting row. */
        EVENT_ROW_REVISED,     /* The row has this estimate now, and may be blocked. */
        EVENT_FAILURE_DOUBTED, /* The row waits again, after a failure that does not count. */
        EVENT_RESIZED,         /* The pool has this size now. */
    } kind;
    struct scheduler_clock clock;
    unsigned cluster;
    size_t row;
    enum scheduler_result result;
    bool has_trouble; /* The row has left its cluster unfit for another. */
    bool is_blocked;
    uint64_t estimate_ns;
    struct pool_size size;
};

struct scheduler_action {
    enum { ACTION_NONE, ACTION_START, ACTION_GO_ON, ACTION_STOP } kind;
    unsigned cluster; /* A new one gets all rows that now have this number. */
    bool is_doubted;  /* The result of the event does not count. */
};

/* Returns the index of the new row, which waits. Rows are played in the order of their indexes. */
size_t scheduler_add_row(struct scheduler *scheduler, struct scheduler_task task);
/* If a played row waits again after this step, the caller must forget its result. */
struct scheduler_action scheduler_step(struct scheduler *scheduler,
                                       const struct scheduler_event *event);

/* Counts the clusters that have completed their start, and still play rows. */
unsigned scheduler_count_players(const struct scheduler *scheduler);
bool scheduler_has_row(const struct scheduler *scheduler, unsigned cluster, size_t row);
/* Returns the row that the cluster is playing, or else the last that it has played. */
size_t scheduler_find_present_row(const struct scheduler *scheduler, unsigned cluster);
/* Returns whether the machine was saturated for so much of this time that it can explain
 * trouble. */
bool scheduler_was_saturated(struct scheduler_clock from, struct scheduler_clock to);

#endif
