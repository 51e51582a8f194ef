/* Runs the experiments of examples/ as they are, and reads their verdicts. */
#ifndef SEVER_TESTS_INTEGRATION_LIB_EXAMPLES_H
#define SEVER_TESTS_INTEGRATION_LIB_EXAMPLES_H

#include "tests/integration/lib/sever.h"

/* These tests run a database in real time for half a minute each, and sanitizers would disturb
 * their timing. test_run_lab covers the same code in every build, and one short test still parses
 * real responses under the sanitizers. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
enum { SHORT = 1 };
#else
enum { SHORT = 0 };
#endif

/* Skips the test if an ordinary user cannot create a lab. */
void become_ordinary(void);

const char *example(const char *name, char *path, size_t size);

/* `more` holds further arguments, or is NULL. */
void start_example(struct child *child, const char *name, const char *out,
                   const char *const more[]);

void finish_example(struct child *child, const char *out, int expected);
void run_example(const char *name, const char *out, const char *const more[], int expected);

/* Checks the verdict of the expectation that begins with `sentence`. */
void expect_verdict(const char *out, const char *sentence, const char *verdict);

#endif
