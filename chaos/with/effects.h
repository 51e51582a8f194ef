/* Decides for each service whether a fault has tested the command, and prints the table
 * at the end. Traffic for a service that is down proves nothing. */
#ifndef SEVER_CHAOS_WITH_EFFECTS_H
#define SEVER_CHAOS_WITH_EFFECTS_H

#include "chaos/nemesis/cluster.h"
#include "chaos/with/network.h"

/* A service must be live during the fault itself, because it may go down between two faults. */
struct with_liveness {
    bool is_live;
    long long traffic_before; /* the service's traffic when the fault began */
    uint64_t dismissed;       /* the fault's last measurement at which the service was down */
};

/* This is what one fault has done to each service. The index after the last one stands for DNS. */
struct with_proof {
    char rule[RULESET_NAME_MAX];
    const struct with_fault *option; /* It is NULL for a random fault. */
    struct with_liveness liveness[WITH_SERVICES_MAX + 1];
    struct text evidence[WITH_SERVICES_MAX + 1];
};

struct with_effects {
    const struct with_plan *plan;
    struct with_daemon *daemon;
    const struct with_path *path;
    /* The other members start as zero. The index after the last service stands for DNS. */
    long long bytes_before[WITH_SERVICES_MAX + 1][2]; /* sent and received */
    struct with_proof *proofs; /* There is one for each name that a rule has had. */
    size_t proof_count;
};

/* Excludes the traffic so far from the table. A lab's nodes send some when they start. */
[[nodiscard]]
int with_effects_begin(struct with_effects *effects, struct error *error);
/* Call this just before the rule is added. `option` is NULL for a random fault. */
void with_effects_begin_fault(struct with_effects *effects, const struct cluster_rule *rule,
                              const struct with_fault *option);
/* Works like rules_measure for such a rule. */
[[nodiscard]]
int with_effects_measure(struct with_effects *effects, bool on_routes, struct cluster_rule *rule,
                         struct text *evidence, struct error *error);
/* Prints the traffic of each service, and what the faults did to it, on standard error. */
[[nodiscard]]
int with_effects_print(const struct with_effects *effects, struct error *error);
void with_effects_free(struct with_effects *effects);

#endif
