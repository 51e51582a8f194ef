/* Catches the signals that end a command. The handler only records the signal and makes a
 * descriptor readable, which the command's waits poll. */
#ifndef SEVER_CHAOS_TERMINAL_SIGNALS_H
#define SEVER_CHAOS_TERMINAL_SIGNALS_H

#include <stdatomic.h>
#include <stdbool.h>

#include "proxy/base/error.h"

/* Returns the descriptor that a signal makes readable, or a negative errno. */
[[nodiscard]]
int signals_open(struct error *error);
void signals_close(void);
/* Catches SIGINT, SIGTERM and SIGHUP, or restores their default action. A signal that was inherited
 * as ignored, as under nohup, stays ignored. SIGPIPE is ignored in either case. */
void signals_catch(bool catch);
/* Lets the next signal only ask the command to finish its work. It then counts as no signal. */
void signals_allow_finish(void);
void signals_forbid_finish(void);
bool signals_ask_to_finish(void);
/* Returns a flag that a signal sets. It is for computations that never poll. */
const atomic_bool *signals_stop(void);
/* Returns the number of signals that were caught. */
unsigned signals_count(void);
/* Returns the signal that asked to finish, or else the one that was caught, or 0. */
int signals_first(void);
/* Raises the caught signal again, so that a calling script is interrupted too. Returns if no signal
 * was caught. */
void signals_die(void);

#endif
