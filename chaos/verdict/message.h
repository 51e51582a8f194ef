/* Decides whether two programs have failed with the same message.
 *
 * Times, ports, process IDs, addresses and temporary paths differ between any two runs, so they are
 * ignored. Other numbers count, because "expected 3, got 2" is not "expected 3, got 0". The last
 * line is not enough, because a test runner prints the same summary for different failures. */
#ifndef SEVER_CHAOS_VERDICT_MESSAGE_H
#define SEVER_CHAOS_VERDICT_MESSAGE_H

#include <stdbool.h>

#include "proxy/base/text.h"

/* Appends a short digest of the last lines of a program's output, which is empty if the program has
 * printed nothing. `directory` is the absolute path of the run's directory. */
void message_digest(const char *output, const char *directory, struct text *digest);
/* Returns whether both end with the same line, and the run has also printed the other lines with
 * which the control run ended. The run may have printed more, such as errors during a fault. */
bool message_is_same(const char *run, const char *control);

#endif
