/* Declares the options of `sever check`, its result for a file, and how it prints that. */
#ifndef SEVER_CHAOS_CLI_CHECK_FINDING_H
#define SEVER_CHAOS_CLI_CHECK_FINDING_H

#include "chaos/history/file.h"
#include "chaos/run/command.h"

enum { CHECK_HISTORY_MAX = 1 << 30 /* bytes */, CHECK_IGNORED_MAX = 16 };

struct check_options {
    uint64_t memory_bytes;  /* the limit per file, or 0 for the checkers' defaults */
    uint64_t timeout_ns;    /* the limit per file, or 0 to limit the search steps instead */
    const char *model_name; /* The argument of --model, or NULL. */
    enum txn_model model;
    bool has_initial;
    int64_t initial;
    struct edn initial_value; /* a non-integer initial value; if present, it replaces `initial` */
    bool negative_balances;
    bool within_leases; /* A lock is held only until its lease runs out. */
    const char *ignored_fields[CHECK_IGNORED_MAX];
    size_t ignored_count;
    bool json;
};

struct check_outcome {  /* One file's result. The caller zeroes it and frees its finding. */
    struct error error; /* If its code is set, the file is refused and the rest means nothing. */
    struct check_result finding; /* Its `counted` is NULL if the check did not finish. */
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
enum verdict_outcome cli_check_supervise(const char *path, const struct check_options *options);
/* Reads a file or directory and checks all of its parts. */
void cli_check_file(const struct check_job *job, struct check_outcome *outcome);
/* Reads a directory that has one of Cobra's logs for each session. Returns 0 or -errno; the caller
 * frees the file in either case. */
[[nodiscard]]
int cli_check_read_cobra(int directory_fd, const char *directory, struct history_file *file,
                         struct error *error);
enum verdict_outcome cli_check_exit_code(const struct check_outcome *outcome);
/* Prints the outcome, frees its finding and returns the exit code. */
enum verdict_outcome cli_check_print(const struct check_job *job, struct check_outcome *outcome);

#endif
