/* Finds what a consensus protocol rules out, and other stores may do (enum check_anomaly_kind).
 * Spot checks and the final audit use the same rules, whether or not an expectation asks for them.
 * keys_copies.c finds the replicas that disagree. */
#ifndef SEVER_CHAOS_AUDIT_ANOMALIES_H
#define SEVER_CHAOS_AUDIT_ANOMALIES_H

#include "chaos/audit/keys.h"

/* Each of these examines the whole run so far, and sends no request. */
struct check_anomaly anomalies_find_stale_reads(const struct audit *audit);
struct check_anomaly anomalies_find_majority_outages(const struct audit *audit);
/* Fills in all kinds but ANOMALY_DIVERGENCE, once the search has ended. */
void anomalies_find(const struct keys_search *search, struct check_anomaly *anomalies);

#endif
