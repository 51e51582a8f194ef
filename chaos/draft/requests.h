/* Chooses the requests of a generated experiment. The first rule that applies decides:
 *
 * 1. --write, --read and the other operations become a calibrated client, or the store of --store
 *    gets its own.
 * 2. --check becomes a probe, and there is no workload.
 * 3. The client of the user's experiment stays, with unique keys if it can read and write keys.
 * 4. The probes of the user's experiment stay, and there is no workload.
 * 5. A recognized store gets its bundled client. If requests are optional, --role prevents this,
 *    because that client would replace it, and so does a store that refuses writes.
 * 6. The workload is empty if requests are optional. Otherwise the choice fails.
 *
 * A client also gets --check beside it, or else the experiment's own probes. A choice that succeeds
 * always has a section `workload`. */
#ifndef SEVER_CHAOS_DRAFT_REQUESTS_H
#define SEVER_CHAOS_DRAFT_REQUESTS_H

#include "chaos/draft/facts.h"
#include "chaos/draft/stores.h"
#include "chaos/try/checks/options.h"

struct request_options { /* These are the user's options. Each may be NULL. */
    const char *file, *setup, *check, *role, *store;
    struct check_options checks;
    const char *const *assignments; /* Each is NAME=VALUE. */
    size_t assignment_count;
    const char *const *non_voters; /* the names of nodes */
    size_t non_voter_count;
};

/* Returns whether the user has given the commands of a client. */
static inline bool draft_has_commands(const struct request_options *options)
{
    return options->checks.write || check_options_replace_write(&options->checks);
}

struct request_choice {
    /* The caller collects these. */
    struct request_options options;
    const struct experiment *parsed; /* the user's experiment */
    const json_t *original;          /* the same as it is written, with its variables filled in */
    struct experiment_cluster *section; /* its cluster, in which the choice places the clients */
    const json_t *stack;                /* This is NULL without a Compose file. */
    struct recognition recognition;
    const char *redis_client; /* This is redis-cli or valkey-cli if one is installed, or NULL. */
    bool has_mongo_shell;
    bool is_optional;      /* The experiment may lack requests. */
    bool rehearses;        /* Its rate is an upper bound, and it states only the user's timeouts. */
    bool claims_consensus; /* The claim covers only a named port, so that is not spread. */
    uint64_t timeout_ns;   /* Unless it is 0, this is the timeout of all rehearsed requests. */

    /* The choice completes these. */
    struct cluster_facts *facts; /* Its `sections` begin with a copy of the user's cluster. */
    json_t *cluster;             /* that copy */
    node_set requested;          /* These nodes get requests. */
    struct text warnings;
};

/* Sets the system, client, workload and probes, and the facts about the store and the checks. */
[[nodiscard]]
int draft_choose_requests(struct request_choice *choice, struct error *error);
/* Parses an experiment that has these sections and one expectation. It uses the Compose file and
 * the system file of `original`. The caller frees *parsed even after an error. */
[[nodiscard]]
int draft_parse_sections(json_t *sections, const char *expectation,
                         const struct experiment *original, struct experiment *parsed,
                         struct error *error);

#endif
