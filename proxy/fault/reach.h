/* Decides from a fault's restrictions, such as toxicity, whether it acts on a connection. This
 * header is internal to proxy/fault, where pipelines and admission use it.
 *
 * The random draw and the connection's number are fixed when the fault first sees the connection,
 * and are then compared with the current parameters. No other change causes a new draw. Raising the
 * toxicity therefore keeps the fault on the affected connections and adds some more. */
#ifndef SEVER_FAULT_REACH_H
#define SEVER_FAULT_REACH_H

#include "proxy/fault/pipeline.h"

/* Marks a connection that has no number, because it began before the fault was set. */
#define FAULT_REACH_UNCOUNTED UINT32_MAX

/* Draws and numbers a flow when a fault first sees it. `key` is the entry's key with the flow's
 * ordinal folded in. Every connection that began after the fault was set gets a number, even if the
 * toxicity spares it. Its two directions share that number (flow->opposite). */
struct fault_reach fault_reach_meet(const struct fault_entry *entry, const struct fault_flow *flow,
                                    uint64_t key);
/* These are the two steps of fault_reach_meet: the toxicity draw, and the numbering. */
uint32_t fault_reach_draw(uint64_t key);
uint32_t fault_reach_take_number(struct fault_state *state);
/* Returns whether the connection is exempt from the fault. */
bool fault_reach_spares(const struct fault_reach *reach, const struct ruleset_fault *spec);

#endif
