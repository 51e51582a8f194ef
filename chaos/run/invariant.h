/* Runs the command of `audit: {invariant: COMMAND}`, in the same place as a probe. */
#ifndef SEVER_CHAOS_RUN_INVARIANT_H
#define SEVER_CHAOS_RUN_INVARIANT_H

#include "chaos/run/load.h"

/* This implements run_invariant of struct audit_operations. */
[[nodiscard]]
int invariant_run(const struct load *load, const struct driver_setup *setup, size_t node,
                  struct text *output);

#endif
