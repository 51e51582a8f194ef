/* The rehearsal and the pacing use the clock, the running clients and the cluster through these
 * operations and the nemesis, so that they can be tested in simulated time. Each operation works
 * like the function that load_operations.c assigns to it. */
#ifndef SEVER_CHAOS_RUN_LOAD_OPERATIONS_H
#define SEVER_CHAOS_RUN_LOAD_OPERATIONS_H

#include "chaos/audit/audit.h"
#include "chaos/driver/threads.h"

struct activity;
struct check_statuses;
struct load;
struct nemesis;
struct process;
struct real_cluster;

struct load_operations {
    uint64_t (*now_ns)(void);

    /* These concern the clients, or one probe. */
    void (*copy_operations)(struct threads *threads, struct history *copy);
    uint64_t (*find_settled_ns)(const struct threads *threads);
    void (*find_overdue)(struct threads *threads, uint64_t *sent_ns);
    uint64_t (*find_cost_ns)(struct threads *threads);
    void (*explain_cost)(struct threads *threads, struct text *out);
    void (*quote_failure)(struct threads *threads, size_t node, struct text *request,
                          struct text *response);
    bool (*have_repeats)(struct threads *threads);
    void (*set_pace)(struct threads *threads, const struct pace_limits *limits);
    void (*set_steady)(struct threads *threads, node_set nodes);

    /* These send the audit's requests. */
    int (*find_page_size)(const struct load *load, const struct driver_setup *setup,
                          struct nemesis *nemesis, enum audit_moment moment, size_t *size,
                          struct error *error);
    int (*check_first_writes)(struct load *load, const struct driver_setup *setup,
                              struct nemesis *nemesis, bool *are_missing, struct error *error);
    int (*check_writes)(struct load *load, const struct driver_setup *setup,
                        struct nemesis *nemesis, struct history *history, uint64_t from_ns,
                        bool awaits_settling, struct audit_spot_check *result, struct error *error);

    /* These look at the cluster. */
    struct activity *(*create_activity)(struct real_cluster *cluster);
    bool (*is_starting)(struct activity *activity, uint64_t quiet_ns);
    /* This returns NULL for a probe that Sever sends itself. */
    struct check_statuses *(*find_statuses)(const struct real_cluster *cluster, size_t probe);
    void (*find_calls)(struct real_cluster *cluster, node_set *calls);
    int (*poll_formation)(struct real_cluster *cluster, struct process *attempt, bool *is_formed,
                          struct error *error);
};

extern const struct load_operations load_real_operations;

#endif
