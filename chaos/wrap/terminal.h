/* Gives the launcher of a wrap a pseudoterminal, and relays between that and the user's terminal.
 *
 * Sever thereby sees what the user answers when a command of the shell asks a question. The answers
 * are added to the shell's history (shell.h). Of input that the terminal does not echo, such
 * as a password, the history notes only that it occurred.
 *
 * A shell gets all keys, and so does a full-screen program such as tmux. Sever's own output is held
 * back while such a program has the screen. Otherwise Ctrl-C and Ctrl-Z signal Sever. */
#ifndef SEVER_CHAOS_WRAP_TERMINAL_H
#define SEVER_CHAOS_WRAP_TERMINAL_H

#include <stdbool.h>

#include "proxy/base/error.h"

struct wrap_terminal;

enum wrap_terminal_user {
    WRAP_TERMINAL_SHELL,
    WRAP_TERMINAL_SCRIPT, /* Its output goes to the launcher's log, whose prompts are shown. */
    WRAP_TERMINAL_SUITE,
};

/* Starts the thread that relays. The history and the log are in the directory. Returns a borrowed
 * descriptor for the launcher, 0 if standard input is no terminal, or -errno. Call
 * wrap_terminal_close even after a failure. */
[[nodiscard]]
int wrap_terminal_open(int directory_fd, enum wrap_terminal_user user,
                       struct wrap_terminal **terminal, struct error *error);

/* The other functions accept NULL. This one returns whether the user has answered a script. */
bool wrap_terminal_has_answers(const struct wrap_terminal *terminal);
/* Restores the user's terminal, where Ctrl-C then reaches Sever. The output is still relayed. */
void wrap_terminal_end_input(struct wrap_terminal *terminal);
void wrap_terminal_close(struct wrap_terminal *terminal);

#endif
