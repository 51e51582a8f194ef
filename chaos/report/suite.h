/* Holds the results of `sever test`, and writes them as a table, as JSON, as JUnit XML and as an
 * HTML index. */
#ifndef SEVER_CHAOS_REPORT_SUITE_H
#define SEVER_CHAOS_REPORT_SUITE_H

#include "chaos/experiment/overrides.h"
#include "chaos/verdict/verdict.h"
#include "proxy/base/error.h"

struct suite_run {
    struct run_result result;
    bool is_complete; /* The run was started, and has either failed or not been cancelled. */
    uint64_t took_ns;
    char *report; /* the path of report.html below the suite's directory; NULL if there is none */
};

/* A test is one file with one combination of its matrix. It owns its strings and runs. */
struct suite_test {
    char *file;
    char *label; /* the file, followed by the values of its variables */
    struct experiment_overrides overrides;
    uint64_t first_seed, timeout_ns;
    bool draws_faults; /* Another seed has other faults. */
    bool is_shrunk;    /* Shrinking has written the file. */
    struct experiment_draw *draws;
    size_t draw_count;
    struct experiment_expected expected;
    bool exclusive;         /* It adopts a running cluster, which other tests might use too. */
    struct suite_run *runs; /* one for each seed */
    size_t run_count;       /* If this is 0, the next two members say why. */
    enum suite_result result;
    char *reason;
    json_t *totals; /* These are the totals of its runs, as a search has them, or NULL. */
};

struct suite {
    struct suite_test *tests;
    size_t count;
    bool forbids_skips;
    const char *directory; /* as it is printed */
    int directory_fd;
    char error[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX]; /* why the results could not be written */
};
void suite_free(struct suite *suite);

/* Returns whether an expected failure has not occurred, but might with other random faults. */
bool suite_test_needs_another_seed(const struct suite_test *test);
enum verdict_outcome suite_decide(const struct suite *suite);

/* Returns a JSON string with invalid bytes and control characters escaped, or null for NULL. */
json_t *suite_encode_text(const char *text);
void suite_append_table(const struct suite *suite, struct text *out);
/* Appends the short form for terminals (brief.h), in which the worst results come last. */
void suite_append_brief(const struct suite *suite, struct text *out);
void suite_append_json(const struct suite *suite, struct text *out);
void suite_append_junit(const struct suite *suite, struct text *out);
void suite_append_index(const struct suite *suite, struct text *out);

#endif
