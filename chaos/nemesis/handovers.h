/* Finds the planned steps of a run (chaos/check/liveness/planned.h) from the observed roles. */
#ifndef SEVER_CHAOS_NEMESIS_HANDOVERS_H
#define SEVER_CHAOS_NEMESIS_HANDOVERS_H

#include "chaos/nemesis/nemesis.h"

/* Sets `marked` and `leaders` in the periods. Call it between nemesis_finish and the audit. */
void handovers_note_roles(struct nemesis *nemesis, const struct check_role_span *spans,
                          size_t count);

#endif
