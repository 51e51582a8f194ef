/* Connects the steps that wait for writes (chaos/nemesis/writes.h) with the clients of a run. */
#ifndef SEVER_CHAOS_RUN_AWAITED_WRITES_H
#define SEVER_CHAOS_RUN_AWAITED_WRITES_H

#include <jansson.h>

#include "chaos/nemesis/record.h"

struct run;

/* Passes the new acknowledgements to the nemesis, and tells the clients how many it still needs. */
void awaited_writes_tick(struct run *run);
/* This is the nemesis's `on_writes`, whose context is the run. */
[[nodiscard]]
int awaited_writes_end(void *context, const struct nemesis_record *record, struct error *error);
/* Describes the waits from this record on for faults.json. Returns a new list. */
json_t *awaited_writes_encode(const struct run *run, size_t first_record);

#endif
