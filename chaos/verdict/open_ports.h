/* Judges `serves again` if Sever has had no request to send, and has seen only open ports.
 *
 * A server that hangs keeps its ports open, so only a response to one of the user's checks can show
 * that it serves. A stack names its unchecked services in a warning of its own. */
#ifndef SEVER_CHAOS_VERDICT_OPEN_PORTS_H
#define SEVER_CHAOS_VERDICT_OPEN_PORTS_H

#include "chaos/verdict/judge.h"

/* Changes only a pass of that expectation. */
void open_ports_qualify(const struct judge *judge, const struct experiment_expectation *expectation,
                        struct check_result *result);
/* Warns if a test such as a recorded one has sent no request, but may pass all the same. */
void open_ports_warn(const struct judge *judge);

#endif
