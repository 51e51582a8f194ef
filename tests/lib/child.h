/* Starts child processes and communicates with them through pipes. A child is killed when the test
 * exits for any reason. These functions fail the running test on any error. */
#ifndef SEVER_TESTS_LIB_CHILD_H
#define SEVER_TESTS_LIB_CHILD_H

#include <stddef.h>
#include <sys/types.h>

#include "proxy/base/text.h"

enum { CHILD_NOT_FOUND = 127 }; /* the exit code when the program can't be executed */

struct child {
    pid_t pid;  /* This is 0 unless the child is running. */
    int input;  /* writes to its standard input; -1 when closed */
    int output; /* reads its standard output and standard error; -1 when closed */
};

/* Fails the test with advice if the program is not in PATH. Call it before running any program that
 * the build does not produce, even through a shell. */
void child_needs(const char *program);

/* Looks up argv[0] in PATH. In `environment`, which may be NULL, "NAME=VALUE" sets a variable and
 * "NAME" removes it. Both lists end with NULL. */
void child_start(struct child *child, const char *const argv[], const char *const environment[]);
void child_write(struct child *child, const char *text);
/* Reads a line without its newline. Returns false at the end, and fails after 30 s of silence. */
int child_read_line(struct child *child, char *line, size_t size);
/* Closes its input, appends the rest of its output to *output (may be NULL), waits for its end.
 * Fails after 30 s of silence. Returns its exit code, or 128 + the signal. */
int child_finish(struct child *child, struct text *output);
/* Sends SIGKILL and waits, if the child is running. */
void child_kill(struct child *child);
/* Runs a program to its end. `input` is its standard input, or NULL. */
int child_run(const char *const argv[], const char *const environment[], const char *input,
              struct text *output);

#endif
