/* Declares what pipeline.c (units in flight) and pipeline_apply.c (plan changes) share. */
#ifndef SEVER_FAULT_PIPELINE_INTERNAL_H
#define SEVER_FAULT_PIPELINE_INTERNAL_H

#include "proxy/fault/stage/stage.h"

/* The later of now_ns and all times before it. */
uint64_t pipeline_advance(struct fault_pipeline *pipeline, uint64_t now_ns);
/* Sends what stage `index` holds on from it, at now_ns, and the stage is empty. */
void pipeline_flush(struct fault_pipeline *pipeline, size_t index, uint64_t now_ns);
/* Counts one effect of the stage's fault. */
void pipeline_touch(struct fault_pipeline *pipeline, const struct fault_stage *stage);
/* The fault of this stage ends the connection, unless one has already. */
void pipeline_end(struct fault_pipeline *pipeline, const struct fault_stage *stage);
/* Whether the unit passes the filter of the stage's fault, if that has one. */
bool pipeline_matches(const struct fault_pipeline *pipeline, const struct fault_stage *stage,
                      const struct fault_unit *unit);
/* Passes a unit to a stage whose fault applies to it. */
enum stage_verdict pipeline_push_stage(const struct fault_pipeline *pipeline,
                                       struct fault_stage *stage, struct fault_unit *unit,
                                       struct stage_outcome *outcome);

/* pipeline_packets.c */

/* Returns whether the fault must distinguish the connections of this flow. */
bool pipeline_is_per_connection(const struct fault_pipeline *pipeline,
                                const struct ruleset_fault *spec);
/* Passes the unit to the stage if its fault currently applies to the unit's connection. */
enum stage_verdict pipeline_push_per_connection(const struct fault_pipeline *pipeline,
                                                struct fault_stage *stage, struct fault_unit *unit,
                                                struct stage_outcome *outcome);

#endif
