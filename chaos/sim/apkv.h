/* Invariant checks use these functions to inspect a node of sim_apkv (system.h) and its disk. */
#ifndef SEVER_CHAOS_SIM_APKV_H
#define SEVER_CHAOS_SIM_APKV_H

#include "examples/apkv/core/replica.h"

struct replica *sim_apkv_replica(void *node);
struct replica_output *sim_apkv_output(void *node); /* Returns the pending output. */
bool sim_apkv_is_synced(const void *node); /* Returns true if a crash would lose nothing. */
struct bytes *sim_apkv_journal(void *disk);

#endif
