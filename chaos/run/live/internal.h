/* Declares what the files of this directory share. */
#ifndef SEVER_CHAOS_RUN_LIVE_INTERNAL_H
#define SEVER_CHAOS_RUN_LIVE_INTERNAL_H

#include "chaos/cluster/condition.h"
#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/external.h"
#include "chaos/run/live/live.h"
#include "proxy/base/log_pattern.h"

struct live_request {
    json_t *id, *body;
    const struct live_handler *handler;
    uint64_t deadline_ns, retry_ns;
    node_set nodes;
    /* A request for a step owns it until it has begun, and then has a record. */
    struct experiment_step *step;
    size_t record, record_count;
    bool has_record;
    struct live_search *search; /* A wait for a log line owns this. */
};

struct live_search {
    struct log_pattern pattern;
    uint64_t positions[EXPERIMENT_NODES_MAX];
};

/* Both functions return 0 or an error. `begin` may be NULL. `poll` sets *result, or returns -EAGAIN
 * with what it waits for, which becomes the error at the request's deadline. */
struct live_handler {
    const char *name;
    int (*begin)(struct live *live, struct live_request *request, struct error *error);
    int (*poll)(struct live *live, struct live_request *request, json_t **result,
                struct error *error);
};
extern const struct live_handler live_step, live_end_faults, live_disks, live_wait, live_log;

struct live {
    struct live_setup setup;
    struct real_cluster *cluster;
    struct wire_channel *channel;
    struct live_request *requests;
    size_t request_count;
    struct text effects[EXPERIMENT_NODES_MAX]; /* the evidence of each node's last step */
    struct workload_counts counts[EXPERIMENT_NODES_MAX];
    bool has_counts, has_ended;
    uint64_t ended_faults_ns; /* when DELETE /v1/steps was last answered */
    struct live_node {
        struct cluster_condition condition;
        uint64_t rested_ns;               /* No survey is due before this time. */
        char problem[CONDITION_TEXT_MAX]; /* what is wrong with it, or "" */
        uint64_t problem_ns;              /* since when, or 0 once a wrap has printed it */
        bool is_obstacle, was_reported;
    } nodes[EXPERIMENT_NODES_MAX];
    struct live_recovery {
        uint64_t began_ns, changed_ns;
        bool has_ended_faults;
        node_set restarted;
        uint64_t served[EXPERIMENT_NODES_MAX]; /* the counts at changed_ns */
    } recovery;
    json_t *shown; /* the state that severd has */
    uint64_t shown_ns;
    json_t *refusals; /* For each node of a wrap, this lists the faults that it cannot have. */
    uint64_t refusals_ns;
};

/* Returns a JSON string, also for text that is not valid UTF-8. */
json_t *live_encode_text(const char *text);
/* Appends the node's disk fault, such as "slow-fsync, delay: 2s", unless it has none. */
void live_describe_disk(const struct live *live, size_t node, struct text *out);
/* Updates the conditions of the nodes. It checks `urgent` ones before they are due. */
void live_survey(struct live *live, node_set urgent);
/* Adds the node's role, readiness and cut links to its JSON. */
void live_encode_condition(const struct live *live, size_t node, json_t *json);
/* If no node leads, this adds what the nodes report instead to the error. */
void live_explain_roles(const struct live *live, struct error *error);
/* Returns an error if this cluster cannot play the step. */
[[nodiscard]]
int live_check_step(const struct live *live, const struct experiment_step *step,
                    struct error *error);
/* Computes `refusals` again, unless they are recent. */
void live_update_refusals(struct live *live);
/* Tells severd of whatever has changed in the state of the nodes. */
void live_show(struct live *live);
/* Returns how a node that is down has ended by itself, or NULL. */
const struct nemesis_exit *live_find_exit(const struct live *live, size_t node);

#endif
