#include "tests/unit/proxy/fault/random_fault.h"

void random_add_tables(struct ruleset *ruleset)
{
    int32_t jitter[] = {-32768, 0, 7, 32767}, trace[] = {0, 5, 5, 100000};
    struct ruleset_table tables[] = {{.values = jitter, .count = 4}, {.values = trace, .count = 4}};
    snprintf(tables[0].name, RULESET_NAME_MAX, "%s", random_distribution_table);
    snprintf(tables[1].name, RULESET_NAME_MAX, "%s", random_trace_table);
    ruleset_set_table(ruleset, &tables[0]);
    ruleset_set_table(ruleset, &tables[1]);
}

uint64_t random_within(struct random_stream *dice, uint64_t low, uint64_t high)
{
    return low + random_below(random_next(dice), high - low + 1);
}

/* Adjusts the parameters whose valid range depends on another parameter. */
static void random_make_consistent(struct ruleset_fault *fault)
{
    if (fault->type == RULESET_TRACE)
        snprintf(fault->trace.table, RULESET_NAME_MAX, "%s", random_trace_table);
    if (fault->type == RULESET_LATENCY && fault->latency.distribution == RULESET_TABLE)
        snprintf(fault->latency.table, RULESET_NAME_MAX, "%s", random_distribution_table);
    if (fault->type == RULESET_LOSS && fault->loss.model == RULESET_LOSS_MARKOV) {
        fault->loss.p14_ppb %= RULESET_PROBABILITY_MAX - fault->loss.p13_ppb + 1;
        fault->loss.p32_ppb %= RULESET_PROBABILITY_MAX - fault->loss.p31_ppb + 1;
    }
    if (fault->type == RULESET_DNS) {
        snprintf(fault->dns.name_pattern, sizeof(fault->dns.name_pattern), "*.test");
        snprintf(fault->dns.rcode, sizeof(fault->dns.rcode), "%s",
                 fault->dns.silence ? "" : "servfail");
    }
    if (fault->type == RULESET_FLAP) {
        uint64_t up_ns = fault->flap.up_ns, down_ns = fault->flap.down_ns;
        fault->flap.jitter_ns %= (up_ns < down_ns ? up_ns : down_ns) / 2 + 1;
    }
    if (fault->type == RULESET_RESET_PEER)
        fault->reset_peer.silent &=
            fault->reset_peer.timeout_ns && !fault->reset_peer.wait_for_data;
    if (fault->type == RULESET_RATE && fault->rate.shared)
        fault->rate.queue_packets = 0;
}

struct ruleset_fault random_fault_of(struct random_stream *dice, enum ruleset_fault_type type,
                                     bool may_share)
{
    struct ruleset_fault fault = {.type = type};
    size_t count;
    const struct ruleset_parameter *parameters = ruleset_parameters(type, &count);
    for (size_t i = 0; i < count; i++)
        if (!ruleset_parameter_is_text(&parameters[i]) &&
            ruleset_parameter_applies(&parameters[i], &fault))
            ruleset_parameter_set(
                &parameters[i], &fault,
                random_within(dice, parameters[i].minimum, parameters[i].maximum));
    if (type == RULESET_RATE && !may_share)
        fault.rate.shared = false;
    random_make_consistent(&fault);
    return fault;
}

void random_reach(struct random_stream *dice, struct ruleset_fault *fault)
{
    if (random_below(random_next(dice), 2))
        fault->spared_ppb = (uint32_t)random_within(dice, 0, RULESET_PROBABILITY_MAX);
    if (random_below(random_next(dice), 2))
        fault->first_connections = (uint32_t)random_within(dice, 1, RULESET_CONNECTIONS_MAX);
    if (random_below(random_next(dice), 2))
        fault->after_ns = random_within(dice, 1, RULESET_DELAY_NS_MAX);
    if (random_below(random_next(dice), 2))
        fault->span.for_ns = random_within(dice, RULESET_SPAN_NS_MAX / 2, RULESET_SPAN_NS_MAX);
    fault->open_now = !fault->first_connections && random_below(random_next(dice), 2);
    const char *key;
    struct ruleset_fault pointed = *fault;
    uint32_t *place =
        random_below(random_next(dice), 2) ? &pointed.point.request : &pointed.point.at_byte;
    *place = (uint32_t)random_within(dice, 1, RULESET_POINT_MAX);
    pointed.point.once = random_below(random_next(dice), 2);
    pointed.connection = (uint32_t)random_below(random_next(dice), 3);
    if (!ruleset_fault_acts_on(fault->type, RULESET_UDP) &&
        !ruleset_fault_needs_packets(&pointed) && !ruleset_check_reach(&pointed, &key))
        *fault = pointed;
    if (fault->type == RULESET_RECORD) {
        fault->open_now = false;
        fault->after_ns = 0;
    }
}
