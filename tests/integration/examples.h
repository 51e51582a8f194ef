/* Runs the experiments of examples/ as they are, and reads their verdicts. */
#ifndef SEVER_TESTS_INTEGRATION_EXAMPLES_H
#define SEVER_TESTS_INTEGRATION_EXAMPLES_H

#include "tests/integration/sever.h"

/* They judge databases by the clock for half a minute each, and what they say of sever and severd
 * test_run_lab says in every build. A sanitizer's memory and slowness would only be in their way:
 * the short one is left, for the way through the programs' real answers. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
enum { SHORT = 1 };
#else
enum { SHORT = 0 };
#endif

/* Skips where an ordinary user can have no lab. */
void become_ordinary(void);

const char *example(const char *name, char *path, size_t size);

/* `more` holds further arguments, or is NULL. */
void start_example(struct child *child, const char *name, const char *out,
                   const char *const more[]);

void finish_example(struct child *child, const char *out, int expected);
void run_example(const char *name, const char *out, const char *const more[], int expected);

/* The verdict on an expectation whose sentence begins like this. */
void expect_verdict(const char *out, const char *sentence, const char *verdict);

#endif
