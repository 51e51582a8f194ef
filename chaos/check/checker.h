/* Declares the state and the functions that the checkers of expectations share. */
#ifndef SEVER_CHAOS_CHECK_CHECKER_H
#define SEVER_CHAOS_CHECK_CHECKER_H

#include "chaos/check/check.h"
#include "chaos/experiment/expect/type.h"
#include "proxy/base/monotonic.h"

struct check_settings;

struct checker {
    const struct experiment_expectation *expectation;
    const struct history *history;
    const struct check_timeline *timeline;
    /* Only the checkers that search for an order need these two. */
    const struct experiment_workload *workload;
    const struct check_settings *settings;
    struct check_result *result;
    bool faults; /* The run had faults, the first from begin_ns and the last until end_ns. */
    uint64_t begin_ns, end_ns;
    bool excuses_stalls; /* It ignores violations that a stall of the machine may explain. */
    size_t examples;     /* the number of calls of checker_add_example */
    unsigned halved;     /* how often the kept examples were halved */
};

static inline double checker_seconds(uint64_t ns)
{
    return (double)ns / (double)NS_PER_S;
}

/* Returns a time as reports show it, in seconds from the start of the workload. */
static inline double checker_time(const struct checker *checker, uint64_t at_ns)
{
    return checker_seconds(at_ns) - checker_seconds(checker->timeline->start_ns);
}

/* Records the kind of a violation, and returns the checker for use in checker_conclude. */
static inline struct checker *checker_classify(struct checker *checker, const char *kind)
{
    checker->result->violation.kind = kind;
    return checker;
}

static inline void checker_show_log(struct checker *checker, size_t node, uint64_t at_ns)
{
    checker->result->log_place = (struct check_log_place){node, at_ns};
}

/* Fills in everything but the workload, the settings and the result. */
struct checker checker_begin(const struct experiment_expectation *expectation,
                             const struct history *history, const struct check_timeline *timeline);
/* Checks the expectation as EXPECTATIONS.md defines it. An operation belongs
 * to the node that it asked and to the period in which it began. An expectation that nothing in the
 * run has tested is unknown, and so is a missed deadline that a stall of the machine may
 * explain. */
void checker_run(struct checker checker, struct check_result *result);
#define CHECKER_NO_NODE SIZE_MAX
size_t checker_node_index(const struct checker *checker, const char *name);
/* Returns the last crash after which one of the nodes stayed down until the load ended, or NULL. */
const struct check_crash *checker_find_lasting_crash(const struct check_timeline *timeline,
                                                     node_set nodes);
/* Returns how often a leader was lost in the way that the expectation describes. */
size_t checker_count_lost_leaders(const struct checker *checker);
/* Changes the result according to the audit and to any garbage in the history. */
void checker_apply_audit(const struct checker *checker, struct check_result *result);
/* Returns how long before its recorded start a period's state may have begun. */
uint64_t checker_doubt_ns(const struct checker *checker, size_t period);
/* Sets an unknown verdict because the uncertainty from checker_doubt_ns leaves it unclear whether
 * the deadline was met. */
void checker_conclude_in_doubt(struct checker *checker, uint64_t doubt_ns);
void checker_add_evidence(struct checker *checker, size_t operation);
/* Offers an operation that shows the failure by itself as evidence. Up to six are kept, spread
 * evenly over all that are offered, because the first ones often have a different cause from the
 * rest. The earliest one dates the violation. */
void checker_add_example(struct checker *checker, size_t operation);
/* Sets the result. CAUSE_NONE passes, and CAUSE_VIOLATION fails. */
void checker_conclude(struct checker *checker, enum check_cause cause, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Concludes that the run has not tested the expectation. The format must be a string literal. */
#define checker_untested(checker, cause, ...)                                                      \
    checker_conclude(checker, cause, "not tested: " __VA_ARGS__)

/* Declares the checker of each kind of expectation. */
#define CHECKER(NAME, name) checker_##name(struct checker *checker)
void EXPERIMENT_EXPECTATION_LIST(CHECKER);
#undef CHECKER

/* Concludes with a failure and returns true if the audit has found a replica that is not ready. */
bool checker_blame_stale_replica(struct checker *checker);

#endif
