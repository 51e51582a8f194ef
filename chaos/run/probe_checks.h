/* Connects a run with the rules for its shell probes (chaos/driver/external/check_status.h). */
#ifndef SEVER_CHAOS_RUN_PROBE_CHECKS_H
#define SEVER_CHAOS_RUN_PROBE_CHECKS_H

#include "chaos/run/load.h"

/* Call this before the first probe. */
void probe_checks_begin(const struct load *load);
/* Fails if a probe has turned out to be unable to fail, and the run relies on its outcomes.
 * It also fails if the replies of a probe are unreadable. */
[[nodiscard]]
int probe_checks_refuse_unreliable(const struct load *load, struct error *error);

#endif
