/* The parts of `sever check`: its options, its findings about a file, and how it reports them. */
#ifndef SEVER_CHAOS_CLI_CHECK_FINDING_H
#define SEVER_CHAOS_CLI_CHECK_FINDING_H

#include "chaos/history/file.h"
#include "chaos/run/commands.h"

enum { CHECK_HISTORY_MAX = 1 << 30 /* bytes */, CHECK_IGNORED_MAX = 16 };

struct check_options {
    uint64_t memory_bytes;  /* For each file; 0 stands for the checkers' defaults. */
    uint64_t timeout_ns;    /* For each file; with 0, a number of steps bounds the search. */
    const char *model_name; /* The argument of --model, or NULL. */
    enum txn_model model;
    bool has_initial;
    int64_t initial;
    struct edn initial_value; /* If it is not absent, it is no integer, and replaces `initial`. */
    bool negative_balances;
    const char *ignored_fields[CHECK_IGNORED_MAX];
    size_t ignored_count;
    bool json;
};

struct check_finding { /* Zero it, and free it with check_finding_free. */
    enum report_outcome outcome;
    struct error error;  /* For REPORT_CANNOT_RUN, which uses none of the other fields. */
    struct text summary; /* One line: "12 operations, key k1". */
    struct text why;     /* The lines that explain a failure. */
    /* These are for --json. */
    const char *counted; /* "operations" or "transactions"; NULL if the check did not finish. */
    size_t count;
    const char *model;
    char key[HISTORY_KEY_MAX]; /* It is empty if there is no key to name. */
    struct text reason;        /* Why the file does not pass. */
    struct history_counts counts;
};

/* The check of one file. */
struct check_job {
    const char *path;
    const struct check_options *options;
    uint64_t deadline_ns; /* On the monotonic clock, or 0. */
    atomic_int *phase;    /* enum check_phase; the supervising process reads it. */
};
enum check_phase { CHECK_READING, CHECK_CHECKING, CHECK_REPORTING, CHECK_STOPPED };

/* Checks and reports a file in a child process, which is stopped if it exceeds the options' time or
 * memory. */
enum report_outcome check_supervise(const char *path, const struct check_options *options);
/* Reads a file or directory and checks all of its parts. */
void check_file(const struct check_job *job, struct check_finding *finding);
/* Checks one part with the checker for its kind, or refuses an option that does not apply. */
void check_part(const struct check_job *job, const struct history_file *file,
                struct history_part *part, struct check_finding *finding);

/* Reads a directory that has one of Cobra's logs for each session. Returns 0 or -errno; the caller
 * frees the history in either case. `folder` is the open directory. */
int check_read_cobra(int folder, const char *directory, struct txn_history *history,
                     struct error *error);
/* As command_check_kv, for a history that has been read. Only the command's bounds are used. */
void check_kv_history(const struct kv_history *history, const struct command_kv *command,
                      struct check_linearizable *result, struct text *why,
                      command_progress_fn progress, void *context);

/* These fill a finding from the result of a checker. */
void check_finding_set(struct check_finding *finding, const struct check_linearizable *result);
void check_finding_set_result(struct check_finding *finding, const struct check_result *result,
                              const char *counted, size_t count, const char *model);
void check_finding_set_txns(struct check_finding *finding, const struct txn_history *history,
                            const struct txn_result *result);
void check_finding_print(const char *path, const struct check_finding *finding, bool json);
void check_finding_free(struct check_finding *finding);

#endif
