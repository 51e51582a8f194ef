/* Declares what pipeline.c (units in flight) and pipeline_apply.c (plan changes) share. */
#ifndef SEVER_FAULT_PIPELINE_INTERNAL_H
#define SEVER_FAULT_PIPELINE_INTERNAL_H

#include "proxy/fault/stage/stage.h"

/* Advances the pipeline's time to now_ns, unless it is later already, and returns it. */
uint64_t pipeline_advance(struct fault_pipeline *pipeline, uint64_t now_ns);
/* Forwards all units that stage `index` holds, at now_ns. */
void pipeline_flush(struct fault_pipeline *pipeline, size_t index, uint64_t now_ns);
/* Counts one effect of the stage's fault. */
void pipeline_note_expiry(struct fault_pipeline *pipeline, const struct fault_stage *stage);
void pipeline_touch(struct fault_pipeline *pipeline, const struct fault_stage *stage);
/* Ends the connection on behalf of the stage's fault, unless it has already ended. */
void pipeline_end(struct fault_pipeline *pipeline, const struct fault_stage *stage);
/* Returns whether the unit passes the fault's filter. Without a filter, every unit does. */
bool pipeline_matches(const struct fault_pipeline *pipeline, const struct fault_stage *stage,
                      const struct fault_unit *unit);
/* Passes a unit to a stage whose fault applies to it. */
enum stage_verdict pipeline_push_stage(const struct fault_pipeline *pipeline,
                                       struct fault_stage *stage, struct fault_unit *unit,
                                       struct stage_outcome *outcome);

/* These are defined in pipeline_packets.c. */

/* Returns whether the fault must distinguish the connections of this flow. */
bool pipeline_is_per_connection(const struct fault_pipeline *pipeline,
                                const struct ruleset_fault *spec);
/* Passes the unit to the stage if its fault currently applies to the unit's connection. */
enum stage_verdict pipeline_push_per_connection(const struct fault_pipeline *pipeline,
                                                struct fault_stage *stage, struct fault_unit *unit,
                                                struct stage_outcome *outcome);

/* These are defined in pipeline_point.c. */

/* Returns how many more bytes of a stream precede the fault's at_byte, or UINT64_MAX if none do. */
uint64_t pipeline_bytes_before_point(const struct fault_pipeline *pipeline,
                                     const struct fault_stage *stage);
/* Handles a stream's unit that arrives at a stage in the phase FAULT_POINT_REACHED. */
void pipeline_begin_at_point(const struct fault_pipeline *pipeline, struct fault_stage *stage,
                             uint64_t at_ns);
/* Counts a datagram of a route, and returns whether it is the one that the fault names. */
bool pipeline_selects_datagram(const struct fault_pipeline *pipeline, struct fault_stage *stage);
/* Counts a TCP segment, and sets the connection's reached_ns at the fault's point. */
void pipeline_count_segment(const struct fault_pipeline *pipeline, const struct fault_stage *stage,
                            struct fault_connection *connection, const struct fault_packet *packet,
                            uint64_t at_ns);
/* Returns whether a fault with a point applies to the packet. It counts a datagram. */
bool pipeline_selects_packet(const struct fault_pipeline *pipeline, const struct fault_stage *stage,
                             struct fault_connection *connection,
                             const struct fault_packet *packet);

/* Returns whether the stage is a silent reset that has cut its stream. Lowers *next_ns to the time
 * at which it will (stage/reset_peer.c). */
bool pipeline_is_silenced(struct fault_pipeline *pipeline, struct fault_stage *stage,
                          uint64_t now_ns, uint64_t *next_ns);

#endif
