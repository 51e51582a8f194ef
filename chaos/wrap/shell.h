/* `sever wrap --localhost` without a command opens a shell, whose history becomes the test's
 * launcher.
 *
 * The shell and Sever both append lines to that history. The shell writes each command before it
 * runs, together with the ports that are open then, and writes its status afterwards. Sever's lines
 * describe the command that is running. */
#ifndef SEVER_CHAOS_WRAP_SHELL_H
#define SEVER_CHAOS_WRAP_SHELL_H

#include "chaos/experiment/localhost.h"
#include "proxy/base/text.h"

#define WRAP_SHELL_HISTORY "shell-history"
#define WRAP_SHELL_ANSWER "#answer "
#define WRAP_SHELL_HIDDEN "#hidden input"
#define WRAP_SHELL_FULL_SCREEN "#full screen"
#define WRAP_SHELL_FAULT "#first fault"
#define WRAP_SHELL_END "#end"
/* Each line with which the script waits for a port begins with this word. */
#define WRAP_SHELL_WAIT "wait_for_port"

/* Replaces the launcher by "bash -c" and more words. The history goes to the run's `directory`. */
void wrap_shell_set_command(const char *directory, struct experiment_words *launcher);
/* Appends a line to the history in the run's directory. */
void wrap_shell_note(int directory_fd, const char *line);
/* Appends the commands that have succeeded before the first fault, with the answers that they got.
 * `section` has the ports of the nodes. This changes `history`, which may be NULL. */
void wrap_shell_append_script(char *history, const struct experiment_localhost *section,
                              struct text *script, struct text *warnings);

#endif
