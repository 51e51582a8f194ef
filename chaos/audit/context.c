/* Every stage of the audit uses these functions to name nodes, to send and to report an outage. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/audit/internal.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/experiment/recipient.h"
#include "proxy/base/minmax.h"

uint64_t audit_now_ns(const struct audit *audit)
{
    return audit->setup.operations->now_ns(audit->setup.context);
}

const char *audit_node_name(const struct audit *audit, size_t node)
{
    return audit->experiment->cluster.nodes[node];
}

const char *audit_reader_name(const struct audit *audit, size_t node)
{
    return recipient_find(&audit->experiment->cluster, EXPERIMENT_REQUEST_READ,
                          audit_node_name(audit, node));
}

const char *audit_writer_name(const struct audit *audit, const struct history_operation *write)
{
    return recipient_find(&audit->experiment->cluster, EXPERIMENT_REQUEST_WRITE, write->node);
}

size_t audit_find_node(const struct audit *audit, const char *name)
{
    size_t node = audit->experiment->cluster.node_count - 1;
    while (node > 0 && strcmp(name, audit_node_name(audit, node)) != 0)
        node--;
    return node;
}

double audit_time_s(const struct audit *audit, uint64_t at_ns)
{
    uint64_t start_ns = (audit->setup.startup ?: audit->setup.periods)->begin_ns;
    return (double)(int64_t)(at_ns - start_ns) / (double)NS_PER_S;
}

void audit_append_names(const struct audit *audit, node_set nodes, struct text *out)
{
    for (size_t node = 0; node < audit->experiment->cluster.node_count; node++)
        if (node_set_has(nodes, node))
            text_append(out, "%s%s", node == node_set_first(nodes) ? "" : ",",
                        audit_node_name(audit, node));
}

/* Each request gets a short timeout even after the audit's deadline, because another node that
 * hangs may have used up all the time. */
uint64_t audit_request_deadline_ns(const struct audit *audit,
                                   const struct experiment_workload *workload)
{
    uint64_t now_ns = audit_now_ns(audit);
    uint64_t until_ns = now_ns + max_uint64(workload->timeout_ns, TIMES_SILENCE_NS);
    uint64_t least_ns =
        now_ns + times_prompt_ns(max_uint64(audit->slowest_ns, workload->latency_ns));
    if (audit->timeout_ns)
        return now_ns + audit->timeout_ns;
    if (audit->is_impatient)
        return now_ns + workload->timeout_ns + TIMES_PROMPT_NS;
    until_ns = until_ns < audit->deadline_ns ? until_ns : audit->deadline_ns;
    return until_ns > least_ns ? until_ns : least_ns;
}

bool audit_send(struct audit *audit, size_t node, struct workload_request *request)
{
    uint64_t began_ns = audit_now_ns(audit);
    uint64_t deadline_ns = audit_request_deadline_ns(audit, &audit->experiment->workload);
    request->operation.outcome = HISTORY_FAIL;
    request->follows_redirects = audit->acts_as_client;
    if (!audit->is_interrupted)
        audit->is_interrupted = audit->setup.operations->send(audit->setup.context, node, request,
                                                              deadline_ns) == -ECANCELED;
    if (audit->is_interrupted || !history_is_answered(&request->operation))
        return false;
    uint64_t took_ns = audit_now_ns(audit) - began_ns;
    audit->slowest_ns = took_ns > audit->slowest_ns ? took_ns : audit->slowest_ns;
    return true;
}

bool audit_is_excused(const struct audit *audit)
{
    return audit->down &
           ~(audit->findings->service_is_expected ? progress_find_lost(&audit->timeline) : 0);
}

static bool have_all_crashed(const struct audit *audit)
{
    return audit->members && !(audit->members & ~audit->crashed);
}

void audit_report_outage(struct audit *audit, const char *reason)
{
    struct check_audit *findings = audit->findings;
    if (findings->service != CHECK_SERVICE_RESUMED)
        return;
    bool is_excused =
        audit_is_excused(audit) && !(findings->service_is_expected && have_all_crashed(audit));
    findings->service = is_excused          ? CHECK_SERVICE_NODES_DOWN
                        : audit->has_served ? CHECK_SERVICE_LOST
                                            : CHECK_SERVICE_NEVER;
    struct text excuse = {0};
    if (is_excused) {
        node_set nodes = audit->crashed ?: audit->down;
        audit_append_names(audit, nodes, &excuse);
        text_append(&excuse, " %s down, and ",
                    audit->crashed              ? "crashed and stayed"
                    : node_set_count(nodes) > 1 ? "were left"
                                                : "was left");
    }
    snprintf(findings->outage, sizeof(findings->outage), "%s%.1f s after the %s, %s",
             text_get(&excuse),
             (double)(audit_now_ns(audit) - (audit->faults_end_ns ?: findings->began_ns)) /
                 (double)NS_PER_S,
             audit->faults_end_ns ? "last fault" : "load",
             audit->running ? reason : "no node was running");
    text_free(&excuse);
}
