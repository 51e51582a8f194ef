#include "chaos/run/episode_outages.h"

#include "chaos/check/liveness/failing.h"
#include "chaos/experiment/times.h"
#include "chaos/report/suite.h"

/* A probe may print nothing, or only the page that has come with the status. */
static json_t *encode_response(const struct history_operation *failure)
{
    enum { FIRST_ERROR = 400 };
    if (!failure || failure->timed_out || failure->is_unconnected)
        return json_null();
    if (failure->http_status >= FIRST_ERROR)
        return json_sprintf("HTTP %u", failure->http_status);
    return suite_encode_text(failure->reason);
}

static void add_outage(const struct failing *outage, const char *node, bool is_of_reads,
                       json_t *list)
{
    const struct history_operation *typical = outage->typical ?: &(struct history_operation){};
    json_array_append_new(
        list, json_pack("{s:b, s:s?, s:I, s:b, s:I, s:I, s:o, s:I, s:b}", "of_reads", is_of_reads,
                        "node", node, "length_ns", (json_int_t)outage->length_ns, "ended",
                        outage->has_ended, "sent", (json_int_t)outage->sent, "failed",
                        (json_int_t)outage->failed, "response", encode_response(outage->typical),
                        "latency_ns", (json_int_t)(typical->settled_ns - typical->invoke_ns),
                        "timed_out", typical->timed_out));
}

/* The clients of different nodes never notice an outage at quite the same time. */
static void add_outages(const struct effect_scope *scope, bool are_of_reads, json_t *list)
{
    const struct failing whole = failing_of_cluster(scope), worst = failing_of_worst_node(scope);
    if (whole.length_ns)
        add_outage(&whole, nullptr, are_of_reads, list);
    if (worst.length_ns > (whole.length_ns ? whole.length_ns + TIMES_PROMPT_NS : 0))
        add_outage(&worst, scope->cluster->nodes[node_set_first(worst.nodes)], are_of_reads, list);
}

void episode_outages_encode(struct effect_scope scope, json_t *entry)
{
    json_t *list = json_array();
    scope.end_ns = HISTORY_NEVER - 1;
    add_outages(&scope, false, list);
    uint64_t slowest_ns = failing_find_slowest_ns(&scope);
    if (!scope.selects_reads) {
        scope.selects_reads = true;
        add_outages(&scope, true, list);
        slowest_ns = max_uint64(slowest_ns, failing_find_slowest_ns(&scope));
    }
    json_object_set_new(entry, "outages", list);
    json_object_set_new(entry, "slowest_ns", json_integer((json_int_t)slowest_ns));
}
