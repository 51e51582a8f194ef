/* The report of a run holds its results. This module turns it into a verdict, a journal, JUnit XML
 * and text, and writes those to the run's directory. */
#ifndef SEVER_CHAOS_REPORT_H
#define SEVER_CHAOS_REPORT_H

#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "chaos/check/check.h"
#include "chaos/driver/threads.h"
#include "chaos/history/history.h"
#include "chaos/nemesis/periods.h"
#include "chaos/nemesis/record.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

struct experiment;

/* The exit codes of `sever`. */
enum report_outcome {
    REPORT_PASS = 0,
    REPORT_FAIL = 1,
    REPORT_CANNOT_RUN = 2,
    REPORT_UNKNOWN = 3,
};
const char *report_outcome_name(enum report_outcome outcome); /* "pass", ... "cannot run" */

enum { REPORT_FILE_MAX = 1 << 30 };

struct report { /* all borrowed but what report_free says */
    const struct experiment *experiment;
    const char *file;      /* of the experiment, as given */
    const char *directory; /* as it is printed; NULL if the run writes no files */
    int directory_fd;      /* The files are created beneath it. */
    bool has_html;         /* The verdict names report.html only if this is set. */
    bool simulated;
    uint64_t first_seed, searched; /* of a search; `searched` is 0 for a single seed */
    const char *search_result;  /* the end of the line "seeds:"; NULL derives it from the outcome */
    struct text search_summary; /* further lines about the search; owned */
    json_t *search_details;     /* further fields of "searched"; NULL without a search; owned */
    bool network_given;         /* on the command line, not by the file */
    char *const *extra_arguments;
    size_t extra_count;
    uint64_t seed;
    int64_t started_wall_ns;
    uint64_t start_ns, end_ns; /* of the workload; 0: it did not come to that */
    json_t *severd_status;     /* may be NULL; owned */
    const struct nemesis_record *records;
    size_t record_count;
    const struct nemesis_exit *exits;
    size_t exit_count;
    const struct periods *periods;    /* NULL when the run did not get through */
    const struct nemesis_log *logs;   /* per node; NULL: nobody looked */
    const struct text *log_texts;     /* per node, in a simulated run; NULL: the logs are files */
    struct report_role_change *roles; /* owned */
    size_t role_count;
    const struct history *history;
    /* These are the probes, with their names as keys. Without a workload of Sever's clients, this
     * is the same as `history`. It is NULL without probes. */
    const struct history *probes;
    const struct check_command *command;       /* NULL unless the workload's command has ended */
    const struct check_audit *audit;           /* NULL unless the run is complete */
    const struct check_invariants *invariants; /* NULL unless the run is simulated */
    struct check_result *results; /* per expectation, owned; NULL until they are checked */
    size_t result_count;
    struct text explanation; /* of a failure, by a checker that explains; owned */
    size_t reason_at;        /* If it ends with a reason after a drawing, the reason begins here. */
    struct text clients;     /* what programs that are no clients of ours said last; owned */
    struct text warnings;    /* one per line; they don't change the verdict; owned */
    /* This owned text says why the power losses may not have reached the data. An expectation about
     * data then passes with a warning, or is unknown if `data_is_elsewhere`. */
    struct text power_doubt;
    bool data_is_elsewhere;
    /* Per node: its log has lost its middle, and only so many bytes kept their offsets; 0: all. */
    uint64_t intact_log_bytes[EXPERIMENT_NODES_MAX];
    bool test_is_broken;          /* A client, a probe or the command does not work. */
    char run_error[1024];         /* why the run could not be done; "" when it could */
    char run_error_summary[1024]; /* This is the run error without its details, if it has any. */
};
void report_free(struct report *report);

/* The first reason stays. */
void report_set_run_error(struct report *report, const struct error *error);
/* Sets a run error that also keeps the failures of the run from counting as findings. */
void report_set_broken_test(struct report *report, const struct error *error);
/* A failed expectation decides the outcome, whatever else happened. Otherwise a run error or an
 * obstructing step means that the run has shown nothing. Only then does an unknown verdict
 * count. */
enum report_outcome report_decide(const struct report *report);
/* Counts the faults that should have had an effect and show none. A restart is not a fault. */
size_t report_count_unproved(const struct report *report);
/* Returns whether the step prevents a pass, because it failed or had no effect. */
bool report_step_obstructs(const struct report *report, const struct nemesis_record *record);
/* The command that runs it again, quoted for a shell; and of a simulated one, for real. */
void report_append_command(const struct report *report, struct text *out);
void report_append_real_command(const struct report *report, struct text *out);
/* Appends the options --set and --duration that reproduce the experiment, each after a space. */
void report_append_overrides(const struct experiment *experiment, struct text *out);

/* What `--json` prints: name, seed, outcome, expectations, faults, files. New reference. */
json_t *report_verdict_json(const struct report *report);
/* journal.json. New reference. */
json_t *report_journal_json(const struct report *report);
/* logs.json: how long the log of each node was when, {"n1": [[0, 434], [3401000000, 512]]}. New
 * reference. */
json_t *report_logs_json(const struct report *report);
void report_append_junit(const struct report *report, struct text *out);
/* Appends the verdict of each expectation, the explanation and the location of the files. */
void report_append_verdict(const struct report *report, struct text *out);

/* Atomically writes a file beneath the run's directory. */
int report_write_file(const struct report *report, const char *name, const struct text *content,
                      struct error *error);
/* Writes junit.xml, journal.json and report.txt, which begins with the event log. It tries each
 * file, and returns the first error. */
int report_write_files(const struct report *report, const char *event_log, struct error *error);
/* Writes what no check changes: history.jsonl and logs.json, where there are any. */
int report_write_history(const struct report *report, struct error *error);
/* Reads the journal of an open run directory, whose name is used in messages. */
int report_read_journal(int directory_fd, const char *directory, json_t **journal,
                        struct error *error);
/* Removes the files that state a verdict, so that none of them can be left with an outdated one. */
void report_remove_verdict(const struct report *report);
/* Writes report.html. */
int report_write_html(const struct report *report, struct error *error);
/* Writes report.html into an open run directory, whose name is used in messages. */
int report_make_html(int directory_fd, const char *directory, const json_t *journal,
                     const struct history *history, struct error *error);

/* ---- small pure parts ------------------------------------------------------------------------ */

/* Appends text as one shell word, on one line and in printable characters. */
void report_append_shell_word(struct text *out, const char *word);

/* "minority n1,n4: 0 ok, 38 refused (NOQUORUM); majority n2,n3,n5: 120 ok": what each side
 * answered between two readings of the counters. When no node is on a side: "all nodes: 400 ok". */
void report_append_sides(const char (*nodes)[RULESET_NAME_MAX], size_t count, const uint8_t *side,
                         const struct workload_counts *before, const struct workload_counts *now,
                         struct text *out);

#endif
