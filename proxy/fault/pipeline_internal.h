/* What pipeline.c (units on their way) and pipeline_apply.c (changes of plan) share. */
#ifndef SEVER_FAULT_PIPELINE_INTERNAL_H
#define SEVER_FAULT_PIPELINE_INTERNAL_H

#include "proxy/fault/stage.h"

/* The later of now_ns and all times before it. */
uint64_t pipeline_advance(struct fault_pipeline *pipeline, uint64_t now_ns);
/* Sends what stage `index` holds on from it, at now_ns, and the stage is empty. */
void pipeline_flush(struct fault_pipeline *pipeline, size_t index, uint64_t now_ns);
/* The fault of this stage ends the connection, unless one has already. */
void pipeline_end(struct fault_pipeline *pipeline, const struct fault_stage *stage);
/* Whether the unit passes the filter of the stage's fault, if that has one. */
bool pipeline_matches(const struct fault_pipeline *pipeline, const struct fault_stage *stage,
                      const struct fault_unit *unit);
/* Has the stage judge a unit that its fault applies to. */
enum stage_verdict pipeline_push_stage(const struct fault_pipeline *pipeline,
                                       struct fault_stage *stage, struct fault_unit *unit,
                                       struct stage_outcome *outcome);

/* pipeline_packets.c */

/* Whether the fault has to tell the connections of this flow apart. */
bool pipeline_is_per_connection(const struct fault_pipeline *pipeline,
                                const struct ruleset_fault *spec);
/* Has the stage judge the unit if its fault applies to the unit's connection now. */
enum stage_verdict pipeline_push_per_connection(const struct fault_pipeline *pipeline,
                                                struct fault_stage *stage, struct fault_unit *unit,
                                                struct stage_outcome *outcome);

#endif
