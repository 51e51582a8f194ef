/* Reports a fault that has left something behind in a service, such as a lock without an expiry.
 *
 * Such a failure cannot be repeated, because no later run works. It is a finding if the command has
 * worked until a point's fault, and never since. If it has stopped working between two runs without
 * faults, it has probably used up a quota, and the sweep cannot run. */
#ifndef SEVER_CHAOS_SWEEP_DAMAGE_H
#define SEVER_CHAOS_SWEEP_DAMAGE_H

#include "chaos/sweep/trial.h"

/* Call this when the points have ended with -ECANCELED. Returns whether that is a finding, which is
 * then in the result. */
bool sweep_report_damage(struct sweep *sweep);

#endif
