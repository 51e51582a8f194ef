/* Chooses the expectations of every generated experiment. Each function returns a new list of
 * phrases for draft_yaml_append_phrases. */
#ifndef SEVER_CHAOS_DRAFT_EXPECTATIONS_H
#define SEVER_CHAOS_DRAFT_EXPECTATIONS_H

#include <jansson.h>

#include "chaos/draft/checks.h"
#include "chaos/draft/loss.h"
#include "chaos/experiment/experiment.h"

/* Returns a deadline for something that has been measured once. */
uint64_t expectations_deadline_s(uint64_t measured_ns, uint64_t margin_s);

/* ---- sever init ------------------------------------------------------------------------------ */

struct first_basis {
    enum loss_rule loss;
    bool has_template; /* The user will adapt a client for a register. */
    bool has_roles, has_requests;
};
json_t *expectations_for_localhost(const struct first_basis *basis);
/* An empty list leaves the store of a Compose file with the defaults of its workload. */
json_t *expectations_for_store(enum loss_rule loss);
json_t *expectations_for_stack(void);
/* These are only suggestions, in comments. */
json_t *expectations_for_workers(const struct experiment_cluster *section, node_set workers);
json_t *expectations_for_command(void);

/* ---- sever wrap ------------------------------------------------------------------------------ */

struct load_basis {
    enum loss_rule loss;
    const struct experiment *original; /* the experiment that lacked requests */
    bool has_load;                     /* The session has --load. */
    bool is_chosen_load;       /* The session itself sends the requests that Sever has chosen. */
    bool has_write, has_check; /* The user has given these options. */
    bool is_stack, has_own_file;
};
/* This list may contain the user's own text. */
json_t *expectations_for_load(const struct load_basis *basis);

struct demonstrated {    /* The session has shown these things. */
    uint64_t shutdown_s; /* A minority shuts down within this deadline, unless it is 0. */
    bool all_come_back, needs_strict_audit;
    node_set senders;    /* These nodes keep sending to others without any request. */
    uint64_t recovery_s; /* No recovery has taken longer. */
};
json_t *expectations_for_session(const struct experiment_cluster *section,
                                 const struct demonstrated *shown);

/* ---- sever try ------------------------------------------------------------------------------- */

struct minority_counts { /* Each member counts the partitions in which that has happened. */
    size_t partitions;
    size_t writes, reads, stale_reads, shutdowns, losses;
    size_t early_writes; /* The minority has accepted writes for a while, and then stopped. */
    size_t majority_stops, undecided_losses;
};

struct table_basis { /* This describes the rows that one file repeats. */
    struct check_list checks;
    bool claims_consensus;
    bool is_known[FINDING_CLASSES];
    bool is_measured; /* The other members are valid. */
    bool leaves_minority, has_majority;
    uint64_t failover_ns, exit_ns, recovery_ns, length_ns; /* the longest of each */
    bool has_unmeasured_recovery, has_unserved_majority, has_total_outage, may_diverge;
    struct minority_counts minority;
};
json_t *expectations_for_table(const struct table_basis *basis);
/* Returns whether the finding is known, or can follow from a known one. */
bool expectations_is_known(const struct table_basis *basis, enum finding_class finding);
/* Returns the list `expected`. */
json_t *expectations_list_known(const struct table_basis *basis);
/* Returns how long a partition must last to test those expectations, or 0. */
uint64_t expectations_partition_ns(const struct table_basis *basis);
bool expectations_demand_convergence(const struct table_basis *basis);

#endif
