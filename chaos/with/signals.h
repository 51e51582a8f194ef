/* Decides which signals the command still needs. It shares this process's group, so a signal for
 * the group has already reached it, whereas a signal for this process alone has not. */
#ifndef SEVER_CHAOS_WITH_SIGNALS_H
#define SEVER_CHAOS_WITH_SIGNALS_H

#include <sys/types.h>

/* Asks a witness or a guard to forward a signal. The request is a SIGRTMIN with this value. */
void with_signals_request(pid_t receiver, int number);
/* Forks the witness, and returns its PID or -1. It passes each request on to the guard, and negates
 * the number if the whole group has received that signal. The caller must have blocked SIGRTMIN. */
pid_t with_signals_start_witness(pid_t guard);

#endif
