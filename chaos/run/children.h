/* Runs experiments in child processes, several at once, and collects their verdicts. A crash or a
 * hang therefore affects only one run.
 *
 *     struct children children = {0};
 *     struct child_result result;
 *     while (more || children.count) {
 *         while (more && children.count < jobs && !signals_count())
 *             children_start(&children, &(struct child_job){.options = &options, .tag = n++});
 *         if (children_wait(&children, UINT64_MAX, &result)) {
 *             ...
 *             child_result_free(&result);
 *         }
 *     }
 *
 * A child is a fork without an exec, so the caller must have no other threads at that moment. The
 * caller should catch signals (signals.h): children_wait then passes Ctrl-C on to the children,
 * which clean up as a single run does. If the caller dies, its children are killed. */
#ifndef SEVER_CHAOS_RUN_CHILDREN_H
#define SEVER_CHAOS_RUN_CHILDREN_H

#include <sys/types.h>

#include "chaos/run/run.h"

enum { CHILDREN_MAX = 64 };

struct child_job { /* The child has its own copy of everything, so nothing needs to stay valid. */
    const struct run_options *options; /* The child runs or simulates this, as with --json. */
    /* If `options` is NULL, the child calls this instead. It returns an object like that of
     * report_verdict_json. */
    json_t *(*work)(void *context, uint64_t tag);
    void *context;
    uint64_t tag;        /* any number, which comes back in the result */
    uint64_t timeout_ns; /* The child is stopped as hung after this time. 0 means no limit. */
};

struct child_result {
    uint64_t tag;
    enum report_outcome outcome;
    /* The object that --json prints, which is never NULL. If the child crashed, hung or could not
     * be started, the outcome is REPORT_CANNOT_RUN, and the field "obstacle" says what happened. */
    json_t *verdict;
    bool cancelled;     /* A signal or children_cancel has ended the run, so it proves nothing. */
    struct text errors; /* what the child wrote to standard error */
    uint64_t took_ns;
};
void child_result_free(struct child_result *result);
/* Returns the verdict of the expectation with this text, or CHECK_UNKNOWN if there is none. */
enum check_verdict child_result_expectation(const struct child_result *result, const char *text);
/* Returns the verdict of one item of the list "expectations". */
enum check_verdict children_parse_verdict(const json_t *expectation);

struct children { /* It starts zeroed, and owns nothing while `count` is 0. */
    size_t count; /* of the children whose result has not been collected */
    struct child_process {
        pid_t pid; /* It is negative errno if the child could not be started. */
        int output_fd, errors_fd;
        struct text output;
        uint64_t tag, began_ns, timeout_ns, stopped_ns;
        bool cancelled;
    } items[CHILDREN_MAX];
};

/* Returns how many runs to do at once unless the user says otherwise. */
unsigned children_default_jobs(bool simulated);
/* Returns the time after which a run of this experiment counts as hung. */
uint64_t children_default_timeout_ns(const struct experiment *experiment, bool simulated);

/* Starts a child. `count` must be below CHILDREN_MAX. An error becomes the child's result. */
void children_start(struct children *children, const struct child_job *job);
/* Waits until a child has ended and fills *result. Returns false at the monotonic deadline, or if
 * there are no children. */
bool children_wait(struct children *children, uint64_t deadline_ns, struct child_result *result);
/* Asks the children with this tag or a higher one to end. Their results must still be collected. */
void children_cancel(struct children *children, uint64_t lowest_tag);

#endif
