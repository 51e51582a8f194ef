/* Holds the request and the results of one real or simulated run, and writes its output. */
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
    bool is_checked;        /* The results in the report are complete. */
    bool has_verdict_files; /* The files in the directory are complete too. */
    /* If set, this shrinks the run when its verdict is printed. It adds its result to the JSON
 * verdict, or prints it if `verdict` is NULL. */
    void (*shrink)(const struct run_context *context, json_t *verdict);
    bool
        defers_signals; /* run_context_close keeps catching signals, because a cluster is still up. */
    int directory_fd;   /* a descriptor of the run's directory, or 0 before it exists */
    int reserve;        /* a file that reserves disk space for the verdict, if positive */
};

/* Initializes a zeroed context. */
void run_context_open(struct run_context *context, const struct run_options *options);
/* Reads the experiment, and applies the options to it. */
int run_context_read(struct run_context *context, struct error *error);
/* Parses the experiment again with the adopted nodes. If parsing fails, it stays unchanged. */
int run_context_adopt(struct run_context *context, const struct experiment_adoption *adoption,
                      struct error *error);
/* Refuses what the experiment cannot do. If `cluster` is NULL, this checks the limits of its kind
 * of cluster. Otherwise it checks those of this machine and these nodes. */
int run_context_check(struct run_context *context, const struct real_cluster *lab,
                      struct error *error);
/* Refuses options that the experiment can't be searched with. */
int run_context_check_search(const struct run_context *context, struct error *error);
int run_context_make_directory(struct run_context *context, struct error *error);
/* Fills in the parts of the report that are known before the run. */
void run_context_begin(struct run_context *context);
/* Writes the history, checks it, and writes and prints the verdict. A signal during the check ends
 * the program, unless `defers_signals` is set. */
enum verdict_outcome run_context_close(struct run_context *context);
/* Writes and prints a short verdict for a struct run_context, and returns the exit status. It is
 * meant for out_of_memory_catch. */
int run_context_close_without_memory(void *argument);
/* Prints the verdict of the report. With --json it prints `verdict`, whose reference it takes. */
void run_context_print_verdict(const struct run_context *context, json_t *verdict);
/* Shows a line of progress, unless the event log is off, and returns how long to wait before the
 * next one. On a terminal each line replaces the last, and NULL removes it. */
#define RUN_PROGRESS_NS UINT64_C(2000000000) /* the time before the first line */
uint64_t run_context_show_progress(const struct run_context *context, const char *line,
                                   uint64_t elapsed_ns);
/* Prints an error that has prevented the run, before there is a report. */
void run_context_refuse(const struct run_context *context, const struct error *error);
void run_context_free(struct run_context *context);

#endif
