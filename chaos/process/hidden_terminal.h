/* Provides a pseudoterminal that nobody looks at, for programs such as tmux that refuse to start
 * without one. It never has input, and a thread discards its output. */
#ifndef SEVER_CHAOS_PROCESS_HIDDEN_TERMINAL_H
#define SEVER_CHAOS_PROCESS_HIDDEN_TERMINAL_H

#include "proxy/base/error.h"

struct hidden_terminal;

/* Returns a borrowed descriptor for the program, or -errno. Call hidden_terminal_close, which
 * accepts NULL, even after a failure. */
[[nodiscard]]
int hidden_terminal_open(struct hidden_terminal **terminal, struct error *error);
void hidden_terminal_close(struct hidden_terminal *terminal);

#endif
