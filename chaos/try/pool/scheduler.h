/* Admits the rows of a try, and gives them to a pool of clusters. It is a pure step function, which
 * learns about the rows, the time and the machine's load only from its events.
 *
 * Theory of operation
 *
 * The caller describes each row with its prerequisites and its cost (task.h), and again whenever a
 * row has shown something. admission.h decides from that which rows are played, and when.
 *
 * A cluster starts with a list of rows of one kind, and plays them in order. After each row, it
 * asks whether to go on. It stops after trouble or at the end of its list, and its final audit then
 * gives its last row a verdict. The rows that it has not reached wait for another cluster.
 *
 * While the pool has room, a new cluster takes a share of the rows (share.h). For example, the
 * first cluster gets ten rows, and runs alone until the caller has measured it and raised the
 * limit to two. A second cluster takes its last four rows. The first one then waits a minute for a
 * failover, so a third takes over its other rows as soon as the second has ended.
 *
 * Clusters can slow each other down. A result that this could explain does not count if the row has
 * had company, and the machine was saturated for a quarter of its time. That row is played again
 * with its whole group, in a cluster that plays alone. Final audits that merely wait may go on
 * beside it. They too must end if the result is in doubt again, or the cluster did not start. */
#ifndef SEVER_CHAOS_TRY_POOL_SCHEDULER_H
#define SEVER_CHAOS_TRY_POOL_SCHEDULER_H

#include "chaos/try/pool/size.h"
#include "chaos/try/pool/task.h"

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

enum admission_state : uint8_t {
    ADMISSION_GRANTED,
    ADMISSION_BLOCKED, /* No new cluster takes the row yet. */
    /* A row with one of the others is left out. */
    ADMISSION_REPEATS_FINDING,
    ADMISSION_LACKS_PREREQUISITE,
    ADMISSION_LACKS_FAILOVER,
    ADMISSION_EXCEEDS_BUDGET,
};

struct admission {
    enum admission_state state;
    size_t cause; /* This is the row of the prerequisite that it lacks. */
};

struct scheduler_clock {
    uint64_t now_ns;
    uint64_t saturated_ns; /* The machine has been saturated for this long in total. */
};

struct scheduler_row {
    struct scheduler_task task;
    struct admission admission;
    bool is_awaited;         /* A blocked row waits for this one. */
    unsigned extra_attempts; /* It is played again after this many clean results. */

    enum scheduler_state state;
    unsigned cluster; /* This is valid from QUEUED to AUDITING. */
    struct scheduler_clock began;
    bool had_company, was_saturated;
    bool is_to_be_alone;
    bool needs_empty_pool; /* Not even a waiting audit may keep it company. */
};

enum cluster_phase { CLUSTER_FREE, CLUSTER_STARTING, CLUSTER_PLAYING, CLUSTER_ENDING };

struct scheduler_cluster {
    enum cluster_phase phase;
    uint64_t began_ns;
    bool is_alone, needs_empty_pool;
};

/* It begins zeroed, which allows one cluster. Only scheduler_step changes it. */
struct scheduler {
    struct pool_size size;
    struct scheduler_row rows[SCHEDULER_ROWS_MAX];
    size_t row_count;
    struct scheduler_cluster clusters[POOL_CLUSTERS_MAX];
    struct scheduler_clock clock;
    uint64_t busy_ns;       /* A cluster played, or the machine was saturated, until this time. */
    uint64_t start_ns;      /* This is how long the latest cluster took to become ready, or 0. */
    uint64_t started_kinds; /* This has a bit for each kind whose cluster has become ready. */
    unsigned ceiling;       /* Unless this is 0, a failed start has lowered the limit to it. */
    unsigned new_starts;    /* This many failed starts have not counted. */
    bool has_played;        /* The previous cluster has got as far as its faults. */
    bool is_round_open;     /* Every cluster of the round is still to report. */
};

enum scheduler_result {
    RESULT_CLEAN,
    RESULT_CERTAIN,  /* It shows something that no load can cause, such as a lost write. */
    RESULT_DOUBTFUL, /* It shows an outage, a crash or a missed failover, or is unknown. */
    RESULT_NO_START, /* The cluster never got to its first row. */
    RESULT_VOID,     /* The row has not been tested, and waits again. */
};

enum scheduler_event_kind : uint8_t {
    EVENT_ROOM,          /* The caller could start a cluster now. */
    EVENT_READY,         /* The cluster begins its first row. */
    EVENT_ROW_ENDED,     /* It asks whether to go on. */
    EVENT_CLUSTER_ENDED, /* The result is that of its last row. */
    EVENT_DESCRIBED,     /* These are all rows now. A cluster plays its own in this order. */
    EVENT_RESIZED,       /* The pool has this size now. */
};

struct scheduler_event {
    enum scheduler_event_kind kind;
    struct scheduler_clock clock;
    unsigned cluster;
    enum scheduler_result result;
    bool has_trouble;     /* The row has left its cluster unfit for another. */
    bool has_played;      /* The cluster that has ended has got as far as its faults. */
    bool wants_new_start; /* It has not, but another may succeed with what it has shown. */
    const struct scheduler_task *tasks; /* The known rows keep their indexes. */
    size_t task_count;
    struct pool_size size;
};

enum scheduler_action_kind : uint8_t {
    ACTION_NONE,
    ACTION_START,
    ACTION_GO_ON,
    ACTION_STOP,
    ACTION_START_AGAIN, /* The wish for a new start is granted, and the result does not count. */
    ACTION_GIVE_UP,     /* The first cluster has failed to start, or two in a row have. */
};

struct scheduler_action {
    enum scheduler_action_kind kind;
    unsigned cluster; /* A new one gets all rows that now have this number. */
    bool is_doubted;  /* The result of the event does not count. */
};

/* If a played row waits again after this step, the caller must forget its result. After any
 * result, it describes the rows before it offers room. */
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
