/* The records of a run: the steps that were played, the exits of nodes, and their roles. */
#ifndef SEVER_CHAOS_NEMESIS_RECORD_H
#define SEVER_CHAOS_NEMESIS_RECORD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/experiment/experiment.h"

enum { NEMESIS_EXIT_TEXT_MAX = 512 };

enum nemesis_proof {
    NEMESIS_NOT_NEEDED, /* heal and clear */
    NEMESIS_PENDING,
    NEMESIS_PROVED,
    NEMESIS_UNPROVED, /* ended without a sign that it did anything */
};
const char *nemesis_proof_name(enum nemesis_proof proof);

/* One step as it was played. Times are monotonic; 0: not reached. */
struct nemesis_record {
    const struct experiment_step *step;
    size_t number;                    /* It selects the step's random choices, and counts from 0. */
    bool nodes[EXPERIMENT_NODES_MAX]; /* those of an isolate, a clock step, a signal or a run */
    uint64_t commands; /* the set of nodes on which the command of a run has not ended */
    uint64_t began_ns, done_ns;
    uint64_t postponed_ns; /* see nemesis_postponement */
    char *became;          /* "split n1,n4 / n2,n3,n5 (brain)"; owned */
    enum nemesis_proof proof;
    uint64_t proved_ns;
    char *evidence; /* owned; NULL while there is none */
};

/* Returns how reports call the proof of a step, such as "took effect" or "FAILED". */
const char *nemesis_proof_word(const struct nemesis_record *record);

/* A step can end late, for example when it has to wait for a leader. The rest of the timeline is
 * then postponed, so that each fault still lasts as long as planned. Returns by how much: late_ns,
 * or 0 if that is less than 100 ms and less than a tenth of the time to the next step. */
uint64_t nemesis_postponement(const struct experiment *experiment, size_t step, uint64_t late_ns);

/* A fault on a link that is cut meets no traffic. If the timeline heals the cut and then clears the
 * fault at the same time, chance would decide whether a packet slips through between the two steps.
 * Such a `clear` therefore waits until its faults have affected traffic, but at most for 5 s.
 * Returns whether the step has to go on waiting. */
bool nemesis_clear_waits(const struct nemesis_record *records, size_t step, uint64_t late_ns);

/* A node, or a process of one that went on, that ended without being asked to. */
struct nemesis_exit {
    uint64_t at_ns;
    size_t node;
    char what[NEMESIS_EXIT_TEXT_MAX];
    bool excused; /* see nemesis_excuses_status */
};

/* Returns whether a node without a majority may end by itself with this exit status. It may with 0,
 * with a status that the experiment allows, and with raftkv's 3, but never by a signal (-1). */
bool nemesis_excuses_status(const struct experiment_cluster *cluster, int exit_status);

/* The log of a node was so long when it was looked at: about 50 times a second, but not while a
 * step is played. Marks are in time order, each with another length than the one before. */
struct nemesis_log_mark {
    uint64_t at_ns, length;
};
struct nemesis_log {
    struct nemesis_log_mark *marks;
    size_t count;
};

/* What a node said of itself from this moment on. */
struct report_role_change {
    uint64_t at_ns;
    size_t node;
    char role[24];
    char term[24];
    char leader[RULESET_NAME_MAX];
};

#endif
