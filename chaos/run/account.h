/* Holds the request and the results of one real or simulated run, and writes its output. */
#ifndef SEVER_CHAOS_RUN_ACCOUNT_H
#define SEVER_CHAOS_RUN_ACCOUNT_H

#include "chaos/experiment/experiment.h"
#include "chaos/report/event_log.h"
#include "chaos/report/report.h"
#include "chaos/run/run.h"

struct real_cluster;

struct account {
    struct run_options options;
    struct experiment experiment;
    char *file; /* the experiment's path; options.file points to it after account_read */
    char *text; /* the contents of that file */
    size_t length;
    struct event_log event_log;
    struct report report;
    char *directory; /* the run's directory as it is printed, or NULL if no files are written */
    char *absolute;
    bool is_checked;        /* The results in the report are complete. */
    bool has_verdict_files; /* The files in the directory are complete too. */
    bool shrinks;           /* The run is shrunk when its verdict is printed. */
    bool defers_signals; /* account_close keeps catching signals, because a cluster is still up. */
    int folder;          /* a descriptor of the run's directory, or 0 before it exists */
    int reserve;         /* a file that reserves disk space for the verdict, if positive */
};

/* Initializes a zeroed context. */
void account_open(struct account *account, const struct run_options *options);
/* Reads the experiment, and applies the options to it. */
int account_read(struct account *account, struct error *error);
/* Parses the experiment again with the adopted nodes. If parsing fails, it stays unchanged. */
int account_adopt(struct account *account, const struct experiment_adoption *adoption,
                  struct error *error);
/* Refuses what the experiment cannot do. If `cluster` is NULL, this checks the limits of its kind
 * of cluster. Otherwise it checks those of this machine and these nodes. */
int account_check(struct account *account, const struct real_cluster *lab, struct error *error);
int account_make_directory(struct account *account, struct error *error);
/* Fills in the parts of the report that are known before the run. */
void account_begin(struct account *account);
/* Writes the history, checks it, and writes and prints the verdict. A signal during the check ends
 * the program, unless `defers_signals` is set. */
enum report_outcome account_close(struct account *account);
/* Writes and prints a short verdict for a struct run_context, and returns the exit status. It is
 * meant for out_of_memory_catch. */
int account_close_without_memory(void *context);
/* Prints the verdict of the report. With --json it prints `verdict`, whose reference it takes. */
void account_print_verdict(const struct account *account, json_t *verdict);
/* Shows a line of progress, unless the event log is off, and returns how long to wait before the
 * next one. On a terminal each line replaces the last, and NULL removes it. */
#define ACCOUNT_PROGRESS_NS UINT64_C(2000000000) /* the time before the first line */
uint64_t account_show_progress(const struct account *account, const char *line,
                               uint64_t elapsed_ns);
/* Prints an error that has prevented the run, before there is a report. */
void account_refuse(const struct account *account, const struct error *error);
void account_free(struct account *account);

#endif
