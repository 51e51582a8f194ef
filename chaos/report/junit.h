/* Writes a test suite as JUnit XML, which CI services display. Every text is escaped. */
#ifndef SEVER_CHAOS_REPORT_JUNIT_H
#define SEVER_CHAOS_REPORT_JUNIT_H

#include <stdint.h>

#include "proxy/base/text.h"

enum junit_result : uint8_t {
    JUNIT_PASSED,
    JUNIT_SKIPPED,
    JUNIT_ERROR,
    JUNIT_FAILURE,
    JUNIT_RESULTS
};

struct junit_case {
    const char *name;
    enum junit_result result;
    const char *message; /* It may be NULL, and a case that has passed shows none. */
    const char *details;
    double seconds; /* This is 0 if it is unknown. */
};

/* The caller sets the first four members, and zeroes the others. */
struct junit_suite {
    const char *name, *class_name;
    const char *remarks; /* It may be NULL. */
    double seconds;
    struct text cases;
    size_t counts[JUNIT_RESULTS];
};

void junit_add(struct junit_suite *suite, struct junit_case added);
/* Appends the whole document, and frees the suite's cases. */
void junit_finish(struct junit_suite *suite, struct text *out);

#endif
