/* Describes a row to the scheduler: its prerequisites, its cost, and what it has shown so far. */
#ifndef SEVER_CHAOS_TRY_POOL_TASK_H
#define SEVER_CHAOS_TRY_POOL_TASK_H

#include <stddef.h>
#include <stdint.h>

/* The result of a row may still change while it has one of the first four. */
enum task_standing : uint8_t {
    STANDING_UNPLAYED,
    STANDING_PROMISING, /* It has ended well. */
    STANDING_TROUBLED,
    STANDING_SPOILED, /* It has missed writes, so it is not clean even if they reappear. */
    STANDING_CLEAN,
    STANDING_FAILED,
    STANDING_UNTESTED, /* Its fault is impossible, or has had no effect. */
    STANDING_INCONCLUSIVE,
};

/* Says what a row shows about failovers. */
enum task_takeover : uint8_t {
    TAKEOVER_NONE, /* It shows nothing. */
    TAKEOVER_POSSIBLE,
    TAKEOVER_EXPECTED, /* It is still to come too, but is sure to hit the leader. */
    TAKEOVER_SERVED,   /* The other replicas have served, perhaps under the same leader. */
    TAKEOVER_SEEN,     /* They have served under a new leader. */
    TAKEOVER_MISSED,
};

/* These flags say what a row needs of another. */
enum scheduler_need : unsigned {
    NEED_PLAY = 1 << 0,       /* That row has been played. */
    NEED_RESULT = 1 << 1,     /* Its result is final. */
    NEED_TEST = 1 << 2,       /* It has not turned out to be untested. */
    NEED_NO_FAILURE = 1 << 3, /* It has not failed, and is not in trouble. It may be unplayed. */
    NEED_PASS = 1 << 4,       /* It is clean. */
    NEED_FAILOVER = 1 << 5,   /* Whichever rows test failovers have shown that they work. */
};

struct task_prerequisite {
    size_t row;
    unsigned needs;
};

struct task_cost {
    unsigned budget; /* Unless this is 0, the rows with this number share the limit. */
    unsigned rank;   /* The lowest ranks get the time first, and rank 0 gets it in any case. */
    uint64_t length_ns, limit_ns;
};

struct task_report {
    enum task_standing standing;
    enum task_takeover takeover;
    uint64_t findings;        /* This has a bit for each class. */
    bool is_suspect;          /* Its audit may confirm a finding. */
    bool has_doubted_failure; /* It has failed on a saturated machine. */
};

constexpr size_t TASK_PREREQUISITES_MAX = 2;

struct scheduler_task {
    unsigned kind;      /* Only rows of one kind, up to 63, can share a cluster. */
    unsigned group;     /* Unless this is 0, the rows with this number need each other. */
    bool needs_audit;   /* Only the final audit of its cluster gives it a result. */
    bool needs_luck;    /* It meets a bug only by chance, so one clean repetition proves little. */
    bool may_not_start; /* If its cluster fails to start, that says nothing about other rows. */
    bool is_gate;       /* It is never played, but stands for rows that follow its admission. */
    uint64_t estimate_ns; /* its expected length */

    unsigned type; /* up to 63 */
    /* This has a bit for each type. Two rows of these with the same finding make it needless. */
    uint64_t alike_types;
    struct task_prerequisite prerequisites[TASK_PREREQUISITES_MAX];
    struct task_cost cost;

    struct task_report shown;
};

#endif
