/* Faults that act per connection on a link that carries packets.
 *
 * Theory of operation. Such a link has one pipeline for all its connections. A stage whose fault
 * is restricted to some connections, or to a part of each, is therefore never idle.
 * Instead, it looks up the connection of each packet (connections.h), and decides for that packet.
 *
 * The toxicity is drawn from the seed, the fault's name and the connection's number. Neither the
 * direction nor the client's random port is part of the key, so both directions agree, and a run
 * can be repeated. A connection that was open before the fault has no number, and draws by its
 * ports. Its age is unknown, so it counts from when the stage began to track connections.
 *
 * With open_now, a TCP connection is older than the fault if the table has not seen its SYN. UDP
 * has no handshake that could tell an old session from a new one, so all sessions are spared. */
#include "proxy/base/random.h"
#include "proxy/fault/pipeline_internal.h"
#include "proxy/fault/reach.h"
#include "proxy/fault/stage/stage.h"

bool pipeline_is_per_connection(const struct fault_pipeline *pipeline,
                                const struct ruleset_fault *spec)
{
    if (!pipeline->flow.connections || !fault_acts_on_packets(spec->type))
        return false;
    if (pipeline->flow.tracks_only_segments)
        return fault_type_of(spec->type)->on_segments;
    return fault_type_of(spec->type)->on_segments || spec->spared_ppb || spec->first_connections ||
           spec->open_now || spec->after_ns || spec->connection || ruleset_fault_has_point(spec);
}

static bool is_spared(const struct fault_pipeline *pipeline, const struct fault_stage *stage,
                      const struct fault_packet *packet, struct fault_connection *connection)
{
    struct fault_state *state = &pipeline->flow.states->by_slot[stage->fault_slot];
    struct fault_reach reach = {.number = FAULT_REACH_UNCOUNTED};
    if (connection && !fault_connection_number(connection, state, &reach.number))
        return true;
    reach.is_later = reach.number != FAULT_REACH_UNCOUNTED || packet->refuses;
    uint64_t ordinal = reach.number == FAULT_REACH_UNCOUNTED ? packet->connection : reach.number;
    reach.toxicity_draw = fault_reach_draw(random_key_fold(stage->fault_key, ordinal));
    return fault_reach_spares(&reach, stage->spec);
}

enum stage_verdict pipeline_push_per_connection(const struct fault_pipeline *pipeline,
                                                struct fault_stage *stage, struct fault_unit *unit,
                                                struct stage_outcome *outcome)
{
    const struct stage_operations *type = stage_operations_of(stage->type);
    struct fault_packet packet;
    if (!pipeline->sink.identify(pipeline->sink.context, unit, &packet) ||
        (type->push_segment && packet.kind == FAULT_PACKET_SESSION))
        return STAGE_PASS;
    /* The filter may not match the SYN, so every connection is tracked. Only those with a packet
     * that matches get a number. */
    uint64_t fault = fault_identity(stage->fault_slot, stage->generation);
    struct fault_connection *connection =
        fault_connections_track(pipeline->flow.connections, fault, &packet, unit->at_ns);
    bool counts_from_now = ruleset_fault_counts_from_now(stage->spec);
    if (!connection && (type->tracks_all || counts_from_now) && !packet.refuses)
        connection = fault_connections_add_older(pipeline->flow.connections, fault, &packet,
                                                 stage->tracked_ns);
    bool has_point = connection && ruleset_fault_has_point(stage->spec);
    if (has_point && !counts_from_now)
        pipeline_count_segment(pipeline, stage, connection, &packet, unit->at_ns);
    if (!pipeline_matches(pipeline, stage, unit) || is_spared(pipeline, stage, &packet, connection))
        return STAGE_PASS;
    if (has_point && counts_from_now) /* The requests of spared connections must not count. */
        pipeline_count_segment(pipeline, stage, connection, &packet, unit->at_ns);
    if (has_point ? !pipeline_selects_packet(pipeline, stage, connection, &packet)
                  : counts_from_now)
        return STAGE_PASS;
    uint64_t begun_ns = connection
                            ? atomic_load_explicit(&connection->begun_ns, memory_order_relaxed)
                            : stage->tracked_ns;
    uint64_t from_ns = has_point
                           ? atomic_load_explicit(&connection->reached_ns, memory_order_relaxed)
                           : stage_time_add(begun_ns, stage->spec->after_ns);
    if (stage->spec->after_ns && unit->at_ns < from_ns)
        return STAGE_PASS;
    if (!type->push_segment)
        return pipeline_push_stage(pipeline, stage, unit, outcome);
    /* Another worker's clock may have been read later than this packet arrived. */
    struct stage_segment segment = {.kind = packet.kind,
                                    .from_ns = from_ns < unit->at_ns ? from_ns : unit->at_ns,
                                    .connection = connection};
    return type->push_segment(stage, unit, &segment, outcome);
}
