/* Describes how a guest differed from the host, for a user whose cluster works only on the host. */
#ifndef SEVER_CHAOS_VIRTUAL_DIFFERENCES_H
#define SEVER_CHAOS_VIRTUAL_DIFFERENCES_H

#include "chaos/virtual/guest.h"
#include "chaos/virtual/kernel/status.h"

/* Fills the outcome's differences and warnings. */
void guest_describe_differences(const struct guest_setup *setup, const struct sever_status *status,
                                struct guest_outcome *outcome);

#endif
