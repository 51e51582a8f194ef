#include "chaos/audit/anomalies.h"

#include <stdio.h>

#include "chaos/audit/patience.h"

static bool was_found(const struct keys_search *search, const struct history_operation *write)
{
    for (size_t i = 0; i < search->count; i++)
        if (search->writes[i].operation->value == write->value)
            return search->writes[i].state == KEYS_FOUND ||
                   search->writes[i].state == KEYS_DISPUTED;
    return false;
}

/* A write that never reappears is reported as lost instead. */
static struct check_anomaly find_leader_gaps(const struct keys_search *search)
{
    const struct audit *audit = search->audit;
    const struct audit_notes *notes = audit->setup.notes;
    struct check_anomaly found = {.examined = notes ? notes->writes_read : 0};
    if (patience_excuses(audit->experiment, ANOMALY_LEADER_GAP))
        return found;
    for (size_t i = 0; notes && i < notes->gap_count; i++) {
        const struct audit_gap *gap = &notes->gaps[i];
        if (!was_found(search, &gap->write) || found.count++)
            continue;
        found.node = gap->node;
        found.at_ns = gap->at_ns;
        proof_add_request(&found.proof, &gap->write);
        proof_add_observation(&found.proof, audit_node_name(audit, gap->node), gap->at_ns,
                              "a read of that key did not return the value");
        snprintf(found.summary, sizeof(found.summary),
                 "the leader lacked a write: at %.2f s, %s served with a majority, but without "
                 "the write of %s that %s had acknowledged at %.2f s; that write reappeared later",
                 audit_time_s(audit, gap->at_ns), audit_node_name(audit, gap->node), gap->write.key,
                 audit_writer_name(audit, &gap->write), audit_time_s(audit, gap->write.return_ns));
    }
    return found;
}

void anomalies_find(const struct keys_search *search, struct check_anomaly *anomalies)
{
    anomalies[ANOMALY_STALE_READ] = anomalies_find_stale_reads(search->audit);
    anomalies[ANOMALY_LEADER_GAP] = find_leader_gaps(search);
    anomalies[ANOMALY_MAJORITY_OUTAGE] = anomalies_find_majority_outages(search->audit);
}
