/* Applies the faults that act on a whole connection: reject and accept_delay.
 *
 * A new connection is checked once, just before it is dialled. An open connection is checked at
 * each new plan against the reject faults that refuse everybody, and its toxicity draw is the same
 * every time. Only faults without a window apply to it, because a window affects the connections
 * that start while it is open. */
#include "proxy/fault/admission.h"
#include "proxy/stream/internal.h"

struct fault_flow stream_connection_describe(const struct stream_connection *connection)
{
    return (struct fault_flow){.medium = FAULT_STREAM,
                               .ordinal = connection->flow_key,
                               .begun_ns = connection->begun_ns,
                               .begun_version = connection->begun_version,
                               .states = connection->plane->states};
}

static bool is_unbounded_reject(const struct ruleset_fault *fault)
{
    return fault->type == RULESET_REJECT &&
           fault->reject.probability_ppb >= RULESET_PROBABILITY_MAX && fault->after_ns == 0 &&
           fault->first_connections == 0 && fault->connection == 0 &&
           !ruleset_fault_needs_packets(fault);
}

bool stream_fault_refuses_all(const struct ruleset_fault *fault)
{
    return is_unbounded_reject(fault) && fault->spared_ppb == 0 && !fault->open_now;
}

/* Asks the fault engine whether to admit the connection, and counts the result. */
static void check_admission(const struct stream_connection *connection,
                            const struct fault_flow *description, const struct fault_entry *entries,
                            size_t count, struct fault_admission *admission)
{
    struct stream_plane *plane = connection->plane;
    fault_admit(entries, count, description, loop_now_ns(plane->loop), admission);
    for (size_t i = 0; i < admission->touched_count; i++)
        if (admission->touched[i] < RULESET_FAULTS_MAX) {
            relaxed_add(&plane->counters->touched[admission->touched[i]], 1);
            relaxed_add(&plane->counters->significant[admission->touched[i]],
                        !connection->lacks_server);
        }
    if (admission->refused)
        relaxed_add(&connection->flows[STREAM_UP].counters->dropped[FAULT_CAUSE_REJECT], 1);
}

bool stream_connection_admit(struct stream_connection *connection)
{
    const struct stream_flow *up = &connection->flows[STREAM_UP];
    struct fault_entry entries[FAULT_CHAIN_MAX];
    struct fault_flow description = stream_connection_describe(connection);
    struct fault_admission admission = {0};
    connection->admitted = true;
    size_t count = fault_plan_chain(connection->plane->plan, up->from, up->to,
                                    connection->listener->spec->slot, RULESET_UPSTREAM, entries);
    if (count == 0)
        return true;
    check_admission(connection, &description, entries, count, &admission);
    connection->dial_ns = connection->begun_ns + admission.delay_ns;
    if (admission.delay_ns > 0)
        stream_report(connection, "is held for %.3f s by accept_delay",
                      (double)admission.delay_ns / NS_PER_S);
    return !admission.refused;
}

void stream_connection_review(struct stream_connection *connection,
                              const struct fault_entry *entries, size_t count)
{
    struct loop *loop = connection->plane->loop;
    struct fault_entry rejects[FAULT_CHAIN_MAX];
    struct fault_flow description = stream_connection_describe(connection);
    struct fault_admission admission = {0};
    size_t reject_count = 0;
    uint64_t delay_ns = 0;
    if (!connection->admitted || connection->ending)
        return; /* It will be checked before the dial, or is already ending. */
    for (size_t i = 0; i < count; i++) {
        if (entries[i].spec->type == RULESET_ACCEPT_DELAY)
            delay_ns += entries[i].spec->accept_delay.delay_ns;
        bool is_spared =
            entries[i].spec->open_now && fault_flow_is_later(&description, &entries[i]);
        if (is_unbounded_reject(entries[i].spec) && !is_spared)
            rejects[reject_count++] = entries[i];
    }
    description.states = NULL; /* The connection must not be counted a second time. */
    if (reject_count > 0)
        check_admission(connection, &description, rejects, reject_count, &admission);
    if (admission.refused)
        connection->ending = STREAM_TO_RESET;
    if (connection->dial_ns > connection->begun_ns + delay_ns)
        connection->dial_ns = connection->begun_ns + delay_ns; /* The delay has been reduced. */
    if (admission.refused || connection->state == STREAM_HELD)
        loop_timer_set(loop, &connection->flows[STREAM_UP].timer, loop_now_ns(loop));
}
