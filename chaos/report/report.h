/* The report of a run holds its observations and findings. This module condenses it into a result
 * and a journal, and writes the run's files from those two. */
#ifndef SEVER_CHAOS_REPORT_H
#define SEVER_CHAOS_REPORT_H

#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "chaos/check/check.h"
#include "chaos/driver/threads.h"
#include "chaos/experiment/cluster_mode.h"
#include "chaos/experiment/virtual.h"
#include "chaos/history/history.h"
#include "chaos/history/transcript.h"
#include "chaos/nemesis/observations.h"
#include "chaos/verdict/judge.h"
#include "chaos/verdict/verdict.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

struct experiment;

enum { REPORT_FILE_MAX = 1 << 30 };

/* The options from which the command that repeats the run is made. The strings are borrowed. */
struct report_options {
    const char *file;
    uint64_t seed;
    enum cluster_mode mode;
    struct virtual_options virtual;
    bool network_given; /* The command line has overridden the file's network. */
    char *const *extra_arguments;
    size_t extra_count;
};

/* A report owns its verdicts, its JSON values, each struct text that it contains, and the observed
 * roles. It borrows everything else. */
struct report {
    const struct experiment *experiment;
    struct report_options options;
    struct observations observed;
    struct verdict_findings verdicts;
    json_t *severd_status; /* It may be NULL. */
    /* A calibration has chosen these for the servers. See struct proof_names. */
    int64_t value_offset;
    char **accounts;
    size_t account_count;
    struct transcript transcript;
    const char *directory; /* This name is printed. It is NULL if the run writes no files. */
    int directory_fd;      /* The files are created beneath it. */
};
void report_free(struct report *report);

/* Records the run error, unless there already is one that a search cannot excuse. */
void report_set_run_error(struct report *report, const struct error *error);
/* Records that a part of the test does not work, so that its failures are no findings. */
void report_set_broken_test(struct report *report, enum test_part part, const struct error *error);
/* The caller frees the result. */
struct run_result report_result(const struct report *report);
/* Returns the member `drawn` of a seed's result. */
json_t *report_drawn_values(const struct experiment *experiment, uint64_t seed);
enum verdict_outcome report_decide(const struct report *report);
/* Counts the faults that should have had an effect and show none. A restart is not a fault. */
size_t report_count_unproved(const struct report *report);
/* Returns whether the step prevents a pass, because it failed or had no effect. */
bool report_step_obstructs(const struct report *report, const struct nemesis_record *record);
/* These append the shell command that repeats the run. The second always uses `sever run`. */
void report_append_command(const struct report *report, struct text *out);
void report_append_real_command(const struct report *report, struct text *out);
/* Appends the command that simulates the run again and shrinks it. */
void report_append_shrinking_command(const struct report *report, struct text *out);
/* Appends the options --set and --duration that reproduce the experiment, each after a space. */
void report_append_overrides(const struct experiment *experiment, struct text *out);

/* Returns a new reference to the contents of journal.json, without its "verdict". */
json_t *report_journal_json(const struct report *report);
/* Returns a new reference to the contents of logs.json, which has each log's length over time:
 * {"n1": [[0, 434], [3401000000, 512]]}. */
json_t *report_logs_json(const struct report *report);

/* Atomically writes a file beneath the run's directory. */
[[nodiscard]]
int report_write_file(const struct report *report, const char *name, const struct text *content,
                      struct error *error);
/* Puts the result into the journal, and writes journal.json. */
[[nodiscard]]
int report_write_journal(const struct report *report, const struct run_result *result,
                         json_t *journal, struct error *error);
/* Writes that file, junit.xml and report.txt, which begins with the event log. It tries each file,
 * and returns the first error. */
[[nodiscard]]
int report_write_files(const struct report *report, const struct run_result *result,
                       json_t *journal, const char *event_log, struct error *error);
/* Writes history.jsonl, probes.jsonl and logs.json, if the run has data for them. */
[[nodiscard]]
int report_write_history(const struct report *report, struct error *error);
/* Reads the journal of an open run directory, whose name is used in messages. */
[[nodiscard]]
int report_read_journal(int directory_fd, const char *directory, json_t **journal,
                        struct error *error);
/* Reads the history in the same way. It stays empty if the run has none. */
[[nodiscard]]
int report_read_history(int directory_fd, const char *directory, struct history *history,
                        struct error *error);
/* Removes the files that state a verdict, so that none of them can be left with an outdated one. */
void report_remove_verdict(const struct report *report);
/* Writes index.html from the encoded result of a search. */
[[nodiscard]]
int report_write_search_page(const struct report *report, const json_t *result,
                             struct error *error);
/* Writes all pages of a run. If the report has no histories, they are read from files. */
[[nodiscard]]
int report_write_html(const struct report *report, const json_t *journal, struct error *error);
/* Writes report.html from the files of an open run directory, whose name is used in messages. */
[[nodiscard]]
int report_rebuild_html(int directory_fd, const char *directory, struct error *error);

/* ---- small pure parts ------------------------------------------------------------------------ */

/* Appends text as one shell word, on one line and in printable characters. */
void report_append_shell_word(struct text *out, const char *word);

/* Summarizes each side's responses between two readings of the counters, as in "minority n1,n4: 0
 * ok, 38 failed (NOQUORUM); majority n2,n3,n5: 120 ok". Without sides, it prints "all nodes: 400
 * ok". */
void report_append_sides(const char (*nodes)[RULESET_NAME_MAX], size_t count, const uint8_t *side,
                         const struct workload_counts *before, const struct workload_counts *now,
                         struct text *out);

#endif
