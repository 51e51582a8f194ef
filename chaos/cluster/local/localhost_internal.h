/* Declares what the files about localhost share. localhost.c explains the design. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_LOCALHOST_INTERNAL_H
#define SEVER_CHAOS_CLUSTER_LOCAL_LOCALHOST_INTERNAL_H

#include <limits.h>

#include "chaos/cluster/local/discovery.h"
#include "chaos/cluster/local/internal.h"
#include "chaos/cluster/local/launcher.h"
#include "chaos/experiment/experiment.h"
#include "chaos/localhost/census.h"
#include "chaos/localhost/procfile.h"

#define ONE_PROCESS_ADVICE                                                                         \
    "start each server as a process of its own, or let each listen on its own loopback address "   \
    "and connect from it"

struct localhost_idleness {
    struct activity *activity; /* This is NULL until a server has been blocked. */
    uint64_t since_ns, sampled_ns;
    unsigned awake_samples; /* This many in a row have found a thread that was not asleep. */
};

struct localhost {
    struct experiment *experiment;
    struct experiment_cluster *section;
    bool is_wrapped, grows, finds_helpers;
    node_set stated_non_voters; /* These stay so, whichever helpers are found. */
    int gate;                   /* See WIRE_LAB_GATE_SUFFIX. */
    int64_t began_ns;           /* This is a time of the wall clock. */
    pid_t init_pid;
    char *page;
    char directory[PATH_MAX]; /* The commands run here. */
    struct procfile procfile, variables;
    struct launcher_streams streams;
    struct hidden_terminal *hidden_terminal;
    struct census *census;
    struct census_view view;
    struct localhost_idleness idleness; /* See localhost_check_idle_start. */
    struct text log_path, notices;
    struct text failed_restart; /* See discovery_check_restarts. */
    struct text refusal;        /* the latest result of localhost_refuse_hosted */
    json_t *hosts;              /* See localhost_report_hosts. */
    size_t pinned_steps;        /* See discovery_note_steps. */
    uint64_t port_warning_ns;   /* when to warn of a Procfile without ports, or 0 */
    unsigned warned;            /* one bit for each check of localhost_bypasses.c */
};

static inline struct localhost *localhost_of(const struct real_cluster *cluster)
{
    return cluster->state;
}

extern const struct nodes nodes_localhost;

/* Makes a node of the experiment known to severd and the census, and calls the second function. */
[[nodiscard]]
int localhost_add_node(struct real_cluster *cluster, size_t node, struct error *error);
[[nodiscard]]
int localhost_prepare_node(struct real_cluster *cluster, size_t node, struct error *error);
/* Adds a node for the daemons that match the pattern. Call discovery_take afterwards. */
[[nodiscard]]
int localhost_add_worker(struct real_cluster *cluster, const char *pattern, struct error *error);
/* Derives the node's addresses from its entry in the experiment. */
void localhost_set_place(struct real_cluster *cluster, size_t node);
/* Adds our own environment, and what the census needs. `page` is a node's clock page, or NULL. */
void localhost_complete_environment(const struct real_cluster *cluster, const char *page,
                                    char ***words);

/* Returns whether a regrouping has left the node without a server. */
bool localhost_is_vacated(const struct real_cluster *cluster, size_t node);
/* Call this with a new view, before its ports are copied to the experiment. */
[[nodiscard]]
int localhost_follow_regrouping(struct real_cluster *cluster, struct error *error);
/* Returns whether a restart has failed by Sever's fault (census_take_failed_restart). */
bool localhost_note_failed_restart(struct real_cluster *cluster, size_t node, bool is_final);

/* Tells severd which nodes run in the process of another one, whenever that has changed. */
void localhost_report_hosts(struct real_cluster *cluster);
/* For such a node, these return why the step cannot be applied, and append an explanation. */
const char *localhost_refuse_hosted(const struct real_cluster *cluster,
                                    const struct experiment_step *step, size_t node);
void localhost_explain_hosted(const struct real_cluster *cluster, size_t node, struct text *out);

/* Call this while a server has no port. It fails if the cluster waits for a blocked server. */
[[nodiscard]]
int localhost_check_idle_start(struct real_cluster *cluster, struct error *error);

/* These implement the operations of struct cluster_backend. */
[[nodiscard]]
int localhost_start(struct real_cluster *cluster, uint64_t deadline_ns, struct error *error);
[[nodiscard]]
int localhost_launch(const struct real_cluster *cluster, size_t node, struct process_setup *setup,
                     struct process *process, struct error *error);
const char *localhost_refuse_step(const struct real_cluster *cluster,
                                  const struct experiment_step *step, size_t node);
void localhost_warn_of_bypasses(struct real_cluster *cluster, struct text *warnings);

struct bypass_channels;
/* Returns the nodes that have a Unix socket which is connected to one of another node. Unless
 * `channels` is NULL, it gets those with a name. A pair without one often only signals an exit. */
node_set localhost_find_unix_sockets(struct real_cluster *cluster,
                                     struct bypass_channels *channels);
void localhost_find_unbound(struct real_cluster *cluster, struct bypass_channels *channels);
/* Returns the nodes, but only one of those that run in the same process. */
node_set localhost_find_process_owners(struct real_cluster *cluster);

#endif
