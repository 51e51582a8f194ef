/* The result of checking one expectation or one history. Code decides by its verdict and its cause.
 * Its texts are only for people. */
#ifndef SEVER_CHAOS_CHECK_RESULT_H
#define SEVER_CHAOS_CHECK_RESULT_H

#include "chaos/check/proof.h"
#include "chaos/check/shortfall.h"
#include "chaos/history/history.h"
#include "proxy/base/text.h"

enum check_verdict { CHECK_UNKNOWN, CHECK_PASS, CHECK_FAIL }; /* A zeroed result is unknown. */
const char *check_verdict_name(enum check_verdict verdict);
/* Fail outranks unknown, and unknown outranks pass. */
enum check_verdict check_worse(enum check_verdict a, enum check_verdict b);

/* The cause determines the verdict: the first passes, the last fails, and all others are unknown.
 * If several causes apply, the one that is listed last is reported. */
enum check_cause {
    CAUSE_NONE,
    /* Other faults could have tested the expectation. This is the only cause that a search or a
     * suite may excuse. check_coverage replaces it unless the faults were random and the system was
     * serving at the end, so a checker does not have to consider either. */
    CAUSE_DRAWN_FAULTS,
    CAUSE_EXPERIMENT,    /* The experiment has to be changed to test the expectation. */
    CAUSE_NO_SERVICE,    /* The system did not serve, or its data could not be read. */
    CAUSE_CHECKER_LIMIT, /* The checker lacked the time, the memory or the information to decide. */
    CAUSE_MACHINE_STALL, /* A slow machine may explain a missed deadline. */
    CAUSE_DATA_ELSEWHERE, /* The power losses missed the data, because it is outside {dir}. */
    CAUSE_BYPASS,         /* Nodes have communicated past a network fault. */
    CAUSE_ABORTED,        /* The run did not complete. */
    CAUSE_BROKEN_TEST,    /* A client, probe or command does not work. */
    CAUSE_VIOLATION,
};
/* Returns the name that the cause has in JSON. */
const char *check_cause_name(enum check_cause cause);
/* Returns CAUSE_ABORTED if no cause has this name. */
enum check_cause check_cause_parse(const char *name);
/* Returns whether the cause means that there was nothing in which a violation could have shown. */
bool check_cause_is_untested(enum check_cause cause);

/* The report of a failure shows what this node had logged by this time, unless the time is 0. */
struct check_log_place {
    size_t node;
    uint64_t at_ns;
};

enum { CHECK_MESSAGE_MAX = 768 };

/* This describes a failure, so that reports can open at it, and shrinking and searches can tell
 * whether another run has failed in the same way. Every violation has a time and a node
 * (violation.h). A checker leaves out the other members if they do not apply. */
struct check_violation {
    const char *kind; /* This constant is NULL for the expectation's usual way of failing. */
    int status;       /* The exit status of a command or node, or -1 if it was killed. */
    uint64_t at_ns;
    char node[HISTORY_NODE_MAX];
    char message[CHECK_MESSAGE_MAX]; /* The node or the command has printed this about it. */
    unsigned line;                   /* The `check` step on this line of the file has failed. */
    unsigned other_checks;           /* This many other `check` steps have failed too. */
    size_t sample;                   /* A share was computed from this many started operations. */
    bool is_covered; /* The run also meets the coverage conditions, which a pass would need. */
};

/* A timeline must meet these coverage conditions on every occasion. Random faults must meet each of
 * them once, if they give any occasion. */
enum check_condition {
    CONDITION_MINORITY_ASKED,
    CONDITION_READ_COULD_BE_STALE,
    CONDITION_LOSS_COULD_BE_SEEN,
    CONDITION_LOCK_HELD_IN_RESTART,
    CONDITION_MEMBERSHIP_OBSERVED,
    CONDITION_BOUND_COULD_BE_EXCEEDED,
    CHECK_CONDITIONS,
};
struct check_conditions { /* Each has one bit for each condition. */
    uint64_t met, missed;
};

enum { CHECK_SUMMARY_MAX = 1024, CHECK_EVIDENCE_MAX = 64 };
struct check_result {
    enum check_verdict verdict; /* Only check_result_set and check_result_set_cause change these */
    enum check_cause cause;     /* two, so that they always agree. */
    /* This optional short form of the summary is for people. A new cause removes it. */
    char headline[CHECK_SUMMARY_MAX];
    char summary[CHECK_SUMMARY_MAX];     /* For example, "no node exited unexpectedly". */
    size_t evidence[CHECK_EVIDENCE_MAX]; /* These operations of the history show the failure. */
    size_t evidence_count;
    struct check_proof proof; /* Reports show these few requests. */
    bool explained;   /* The evidence belongs together and is what the explanation describes. */
    size_t reason_at; /* The explanation has the reason at this offset, unless it is 0. */
    struct check_log_place log_place;
    struct check_violation violation;
    struct check_conditions conditions;
    struct check_shortfalls shortfalls; /* It holds only if these occur without the faults too. */
    bool is_warning;                    /* It passes, but its summary is a warning. */
    bool is_waived;     /* It passes untested, because the expectation is optional. */
    bool doubts_client; /* It would be a failure, had the client ever been seen to work. */
    bool may_be_race;   /* It has failed with thread stalls, and delays do not explain that. */

    /* The checkers of whole histories also say what they have checked. */
    const char *counted; /* This is "operations" or "transactions". */
    size_t count;
    const char *model;
    char key[HISTORY_KEY_MAX]; /* It is empty if there is no key to name. */

    /* The result owns these texts. Only finding.h and its callers fill them. */
    struct text reason;      /* One sentence says why the history does not pass. */
    struct text explanation; /* Several lines explain the failure. */
    struct text models;      /* These are the strongest models that the transactions satisfy. */
    struct text log;         /* These lines of a log belong to the failure. */
};
void check_result_free(struct check_result *result);

/* Sets the cause and the verdict that follows from it. */
void check_result_set_cause(struct check_result *result, enum check_cause cause);
/* Also replaces the summary. The old summary may be one of the arguments. */
void check_result_set(struct check_result *result, enum check_cause cause, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Appends to the summary. */
void check_result_append(struct check_result *result, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Adds the operation unless the evidence has it already or is full. */
void check_result_add_evidence(struct check_result *result, size_t operation);

#endif
