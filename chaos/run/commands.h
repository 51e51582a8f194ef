/* The subcommands of `sever`. Each returns the exit code (enum report_outcome). argv[0] is the
 * subcommand's name. */
#ifndef SEVER_CHAOS_RUN_COMMANDS_H
#define SEVER_CHAOS_RUN_COMMANDS_H

#include <stddef.h>
#include <stdio.h>

#include "chaos/check/finding.h"
#include "chaos/report/report.h"
#include "proxy/base/error.h"

int run_command(int argc, char **argv);
int sim_command(int argc, char **argv);
int page_command(int argc, char **argv);
int check_command(int argc, char **argv);
int report_command(int argc, char **argv);
int diff_command(int argc, char **argv);
int lesson_command(int argc, char **argv);
int wrap_command(int argc, char **argv);
int init_command(int argc, char **argv);
int maelstrom_command(int argc, char **argv); /* with the exit codes of Maelstrom */
int maelstrom_serve(struct error *error);     /* 0 or -errno */

/* Reads a whole file, at most limit bytes, as text_file_read does. */
int command_read_file(const char *path, size_t limit, char **content, size_t *length,
                      struct error *error);
/* Prints one line, in which what others wrote stays text (proxy/base/plain.h); adds its end. */
void command_print_line(FILE *out, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Prints "sever: place: message" on standard error. */
void command_print_error(const struct error *error);
/* Flushes standard output. When not all of it could be written, says so, and a verdict that nobody
 * was told is REPORT_CANNOT_RUN, but for a failure, which stays one. Returns the outcome. */
enum report_outcome command_end_output(enum report_outcome outcome);
/* In the program that BROWSER names, else the desktop's; says so where there is none. */
void command_open_browser(char *path);
/* Columns of the terminal on standard output, 100 when it is none. */
unsigned command_width(void);

/* Says that it still works: every two seconds, with how long it has been. NULL: all is done on the
 * caller's thread, and nothing is told. */
typedef void (*command_progress_fn)(void *context, double seconds);
/* run(argument) in a thread, with progress, until it returns; *stop becomes true after timeout_ns,
 * if that isn't 0. False: there is no thread, and nothing was run. */
bool command_run_bounded(void *(*run)(void *), void *argument, atomic_bool *stop,
                         uint64_t timeout_ns, command_progress_fn progress, void *context);
/* Calls check(argument, settings) with settings that let the checkers use all cores, and that stop
 * them after timeout_ns. With a timeout of 0, a number of steps bounds each search. */
void command_run_checks(void (*check)(void *argument, const struct check_settings *settings),
                        void *argument, struct check_settings settings, uint64_t timeout_ns,
                        command_progress_fn progress, void *context);

#endif
