/* Prints the messages of sever's subcommands. */
#ifndef SEVER_CHAOS_TERMINAL_TERMINAL_H
#define SEVER_CHAOS_TERMINAL_TERMINAL_H

#include <stdbool.h>
#include <stdio.h>

#include "chaos/verdict/outcome.h"
#include "proxy/base/error.h"

/* Prints one line and its newline. Control characters are escaped (see proxy/base/plain.h). */
void terminal_print_line(FILE *out, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Prints "sever: place: message" on standard error. */
void terminal_print_error(const struct error *error);
/* Flushes standard output and returns the outcome. If the output could not be written, it prints an
 * error, and any outcome other than a failure becomes VERDICT_CANNOT_RUN. */
enum verdict_outcome terminal_end_output(enum verdict_outcome outcome);
/* Returns the width of the terminal on standard output, or 100 if there is no terminal. */
unsigned terminal_width(void);

#endif
