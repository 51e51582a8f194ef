/* Decides from toxicity, first_connections and open_now whether a fault acts on a connection. This
 * header is internal to proxy/fault, where pipelines and admission use it.
 *
 * The random draw and the connection's number are fixed when the fault first sees the connection,
 * and are then compared with the current parameters. No other change causes a new draw. Raising the
 * toxicity therefore keeps the fault on the affected connections and adds some more. */
#ifndef SEVER_FAULT_REACH_H
#define SEVER_FAULT_REACH_H

#include "proxy/fault/pipeline.h"

/* A connection that began before the fault was set: no number. */
#define FAULT_REACH_UNCOUNTED UINT32_MAX

/* The flow and the fault of this entry meet. key: the entry's, with the flow's ordinal folded in.
 * Every connection that began since the fault was set counts, spared by its toxicity or not; one
 * that meets it in both directions counts once (flow->opposite). */
struct fault_reach fault_reach_meet(const struct fault_entry *entry, const struct fault_flow *flow,
                                    uint64_t key);
/* The two halves of that: the toxicity_draw of a key, and the number of the next connection. */
uint32_t fault_reach_draw(uint64_t key);
uint32_t fault_reach_take_number(struct fault_state *state);
/* Whether the fault leaves the connection alone. */
bool fault_reach_spares(const struct fault_reach *reach, const struct ruleset_fault *spec);

#endif
