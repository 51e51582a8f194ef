/* Holds the request and the results of one run. Results flow in one direction:
 *
 *     run_context_start -> run_perform -> further runs -> run_publish -> run_context_end
 *
 * run_perform turns the report into a result and a journal. That result is then combined with those
 * of further runs, such as a control run. Only then is any report rendered (publish.h). */
#ifndef SEVER_CHAOS_RUN_CONTEXT_H
#define SEVER_CHAOS_RUN_CONTEXT_H

#include "chaos/experiment/experiment.h"
#include "chaos/report/event_log.h"
#include "chaos/report/report.h"
#include "chaos/run/run.h"

struct real_cluster;

struct run_context {
    struct run_options options;
    struct experiment experiment;
    char *file;       /* the experiment's path; options.file points to it after run_context_read */
    struct text text; /* the contents of that file */
    struct event_log event_log;
    struct report report;
    char *directory; /* the run's directory as it is printed, or NULL if no files are written */
    char *absolute;
    struct run_result result;
    struct text search_summary; /* In the short form, these lines replace the notes of a search. */
    json_t *journal;            /* This is NULL until the result is set. */
    bool has_verdict_files;     /* The files in the directory state that result. */
    /* The report borrows from the state of the run, which this function releases at the end. */
    void (*release)(void *state);
    void *state;
    bool holds;       /* The cluster stays up until then, so signals remain caught. */
    int abort_fd;     /* A signal makes it readable. */
    int directory_fd; /* a descriptor of the run's directory, or 0 before it exists */
    int reserve;      /* a file that reserves disk space for the verdict, if positive */
};

/* Reads and checks the experiment, creates its directory, and catches signals. The context must be
 * zeroed. If the experiment cannot run, this prints why and returns false. */
bool run_context_start(struct run_context *context, const struct run_options *options);
/* Does the same, but returns the error instead of printing it. */
[[nodiscard]]
int run_context_prepare(struct run_context *context, const struct run_options *options,
                        struct error *error);
/* Drops what run_perform has left, so that it can be called again for a run in a guest. */
void run_context_forget(struct run_context *context);
/* Frees the context, and returns the exit status. After a signal, it ends the process instead. */
enum verdict_outcome run_context_end(struct run_context *context, enum verdict_outcome outcome);

/* Initializes a zeroed context. */
void run_context_open(struct run_context *context, const struct run_options *options);
/* Reads the experiment, and applies the options to it. */
[[nodiscard]]
int run_context_read(struct run_context *context, struct error *error);
/* Parses the experiment again with the adopted nodes. If parsing fails, it stays unchanged. */
[[nodiscard]]
int run_context_adopt(struct run_context *context, const struct experiment_adoption *adoption,
                      struct error *error);
/* Gives the experiment of a simulated search the variables that this seed draws. */
[[nodiscard]]
int run_context_draw(struct run_context *context, uint64_t seed, struct error *error);
/* Parses the experiment with the variables of another seed, and the caller frees it. Returns false
 * if seeds draw none, or if they are invalid, which that seed's run reports. */
bool run_context_preview(const struct run_context *context, uint64_t seed,
                         struct experiment *drawn);
/* Returns run_timeout_ns for this seed, whose variables may change the length of the run. */
uint64_t run_context_timeout_ns(const struct run_context *context, uint64_t seed);
/* Refuses what the experiment cannot do. If `cluster` is NULL, this checks the limits of its kind
 * of cluster. Otherwise it checks those of this machine and these nodes. */
[[nodiscard]]
int run_context_check(struct run_context *context, const struct real_cluster *lab,
                      struct error *error);
[[nodiscard]]
int run_context_make_directory(struct run_context *context, struct error *error);
/* Fills in the parts of the report that are known before the run. */
void run_context_begin(struct run_context *context);
/* Warns on standard error if the history will be too long to check. run_context_begin calls it. */
void run_context_warn_of_size(const struct run_context *context);
/* Writes the history, checks it, and sets the result and the journal. A signal during the check
 * ends the program, unless the cluster is held. */
void run_context_conclude(struct run_context *context);
/* Takes those two from the files that a guest or pod has left in the directory. */
[[nodiscard]]
int run_context_receive(struct run_context *context, struct error *error);
/* Shows a line of progress, unless the event log is off, and returns how long to wait before the
 * next one. On a terminal each line replaces the last, and NULL removes it. */
#define RUN_PROGRESS_NS UINT64_C(2000000000) /* the time before the first line */
uint64_t run_context_show_progress(const struct run_context *context, const char *line,
                                   uint64_t elapsed_ns);
void run_context_free(struct run_context *context);

#endif
