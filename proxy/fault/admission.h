/* Decides whether faults refuse or delay a connection before it carries any data.
 *
 * This code is pure, like the pipeline, and runs once when a connection starts. At each new plan,
 * the stream plane checks open connections again, but only against reject faults that refuse all
 * connections. */
#ifndef SEVER_FAULT_ADMISSION_H
#define SEVER_FAULT_ADMISSION_H

#include "proxy/fault/pipeline.h"

struct fault_admission {
    bool refused;                      /* A reject fault refused the connection. */
    uint64_t delay_ns;                 /* sum of the accept delays */
    uint16_t touched[FAULT_CHAIN_MAX]; /* the slots of the faults that refused or delayed it */
    size_t touched_count;
};

/* Applies `entries`, the result of fault_plan_chain for the client->server direction, to a new
 * connection. It honours toxicity, first_connections and after_ns, which here counts from when the
 * fault was set. A reject's draw is keyed by the flow's ordinal, and a refused connection skips the
 * rest of the chain.
 *
 * UDP sessions are always admitted, because the pipeline rejects their datagrams one by one. If
 * flow->states is set, each call counts a connection, so call this only once for each. */
void fault_admit(const struct fault_entry *entries, size_t count, const struct fault_flow *flow,
                 uint64_t now_ns, struct fault_admission *admission);

#endif
