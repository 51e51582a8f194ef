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
    char *text; /* of its file */
    size_t length;
    struct event_log event_log;
    struct report report;
    char *directory; /* as told to people; NULL: nothing is written */
    char *absolute;
    bool is_checked;        /* The results in the report are complete. */
    bool has_verdict_files; /* The files in the directory are complete too. */
    bool shrinks;           /* The run is shrunk when its verdict is printed. */
    bool defers_signals; /* account_close keeps catching signals, because a cluster is still up. */
    int folder;          /* the same, open; 0: not yet */
    int reserve;         /* a file that holds disk space for the verdict; 0 or less: none */
};

/* Prepares a zeroed account. */
void account_open(struct account *account, const struct run_options *options);
/* The experiment, as the options say. */
int account_read(struct account *account, struct error *error);
/* Once more, with the nodes that were adopted. On failure it stays as it was. */
int account_adopt(struct account *account, const struct experiment_adoption *adoption,
                  struct error *error);
/* Refuses what the file may say, but no run can do on this kind of network; and, once severd is
 * there, what it can't do on this machine, though on another it may. lab: NULL before. */
int account_check(struct account *account, const struct real_cluster *lab, struct error *error);
int account_make_directory(struct account *account, struct error *error);
/* The report begins: its history and what else is known by then come later. */
void account_begin(struct account *account);
/* Writes what is known, judges, writes and prints the verdict. Signals that come while it judges
 * end the program. */
enum report_outcome account_close(struct account *account);
/* Writes and prints a short verdict for the account in `context`, and returns the exit status. It
 * is meant for out_of_memory_catch. */
int account_close_without_memory(void *context);
/* Prints the verdict of the report. With --json it prints `verdict`, whose reference it takes. */
void account_print_verdict(const struct account *account, json_t *verdict);
/* Shows a line of progress, unless the event log is off, and returns how long to wait before the
 * next one. On a terminal each line replaces the last, and NULL removes it. */
#define ACCOUNT_PROGRESS_NS UINT64_C(2000000000) /* the time before the first line */
uint64_t account_show_progress(const struct account *account, const char *line,
                               uint64_t elapsed_ns);
/* Tells of a run that came to nothing before there was a report. */
void account_refuse(const struct account *account, const struct error *error);
void account_free(struct account *account);

#endif
