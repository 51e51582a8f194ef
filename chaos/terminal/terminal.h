/* Prints the messages of sever's subcommands. Each function masks the user's secrets
 * (proxy/base/secret.h), so a text that may quote a command, a response or a log must pass here. */
#ifndef SEVER_CHAOS_TERMINAL_TERMINAL_H
#define SEVER_CHAOS_TERMINAL_TERMINAL_H

#include <stdbool.h>
#include <stdio.h>

#include "chaos/verdict/outcome.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

/* Prints a finished text, such as a table or JSON. */
void terminal_write(FILE *out, const char *text);
/* Prints one line and its newline. Control characters are escaped (see proxy/base/plain.h). */
void terminal_print_line(FILE *out, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Prints the label and a line on standard error, and wraps them if that is a terminal. */
void terminal_print_wrapped(const char *label, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Prints "sever: place: message" on standard error. */
void terminal_print_error(const struct error *error);
/* Prints a message like an error. On a terminal, both are wrapped. */
void terminal_print_message(const char *message);
/* Flushes standard output and returns the outcome. If the output could not be written, it prints an
 * error, and any outcome other than a failure becomes VERDICT_CANNOT_RUN. */
enum verdict_outcome terminal_end_output(enum verdict_outcome outcome);
/* Returns the width of the terminal on standard output, or 100 if there is no terminal. */
unsigned terminal_width(void);
/* Replaces that default in a process whose result another one prints. 0 restores it. */
void terminal_inherit_width(unsigned width);
/* Returns whether the stream, which may be NULL, is a terminal that can redraw a line. */
bool terminal_is_interactive(FILE *out);
bool terminal_has_colour(FILE *out);
/* Replaces the unfinished last line of an interactive terminal. An empty line erases it, and so
 * does terminal_print_line. */
void terminal_show_status(FILE *out, const char *line);
/* Appends the label and a sanitized line, which is wrapped at the terminal's width and keeps its
 * indentation. A longer word stays whole, so that a path can be copied. */
void terminal_append_wrapped(struct text *out, const char *label, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
