/* Describes a cluster for the commands that write experiments.
 *
 * Theory of operation
 *
 * `sever try`, `sever init` and `sever wrap` all write a test in three steps. They collect facts
 * (chaos/survey), let this module decide, and then write the file once. This module does no I/O, so
 * that each decision has a unit test. requests.h chooses the requests, checks.h describes what
 * they check, loss.h says when a lost write counts, and expectations.h chooses the expectations.
 * first.h, saved.h and recorded.h lay out the files of the three commands with the writer in
 * yaml.h. */
#ifndef SEVER_CHAOS_DRAFT_FACTS_H
#define SEVER_CHAOS_DRAFT_FACTS_H

#include <jansson.h>

#include "chaos/experiment/experiment.h"

enum { FACT_TEXT_MAX = 1024 }; /* A longer text is cut. An empty one means that there is none. */

enum failover_chance {
    FAILOVER_UNKNOWN, /* No system file describes the node. */
    FAILOVER_LIKELY,
    FAILOVER_UNLIKELY,
    FAILOVER_IMPOSSIBLE,
};

struct node_facts {
    char name[RULESET_NAME_MAX], description[FACT_TEXT_MAX];
    char cannot_restart[FACT_TEXT_MAX], cannot_shift_clock[FACT_TEXT_MAX]; /* These are reasons. */
    char own_option[FACT_TEXT_MAX]; /* No other node has this option. */
    char data[FACT_TEXT_MAX];       /* The node keeps its files here. */
    /* Replicas or shards that run the same program for the same purpose have the same group. */
    char group[RULESET_NAME_MAX];
    node_set calls; /* It opens connections to these. Each bit is an index into the facts' nodes. */
    bool votes, gets_requests;
    bool has_port;
    bool shares_process;           /* It can be stopped only together with other nodes. */
    bool is_witness;               /* A recognized store reports that it only votes. */
    bool has_no_daemon;            /* Sever knows that only its server belongs to it. */
    bool is_spared;                /* No fault may kill it, pause it or take its power. */
    enum failover_chance failover; /* whether a replica may take over (failover.h) */
};

struct store_facts { /* This is the store that gets all requests, if there is one. */
    char name[RULESET_NAME_MAX];
    char sentence[FACT_TEXT_MAX];    /* such as "Found etcd in n1 to n5." */
    char assumptions[FACT_TEXT_MAX]; /* This sentence lists the client's `vars`. */
    bool is_cache;
    bool is_asynchronous; /* It has replicas that may lack acknowledged writes. */
    bool is_volatile;     /* It delays its commits, or has some tmpfs. */
    bool has_tmpfs_data;  /* That tmpfs is no usual place for temporary files. */
    bool may_evict;       /* These three are as in stores.h. */
    uint64_t loss_window_ns;
    uint16_t ports[EXPERIMENT_NODES_MAX];
};

struct route_facts { /* This is where the user's commands go. Sets are those of the experiment. */
    /* If the write and the read name different ports, these nodes own them. With {port}, a command
     * has no owner. */
    node_set write_owners, read_owners;
    /* Unless this is 0, both name the port of these nodes, which stands for that of each node of
     * their group. */
    node_set spread_from;
    bool seeks_front; /* Both have {port}, so a rehearsal may prefer another group. */
    node_set behind;  /* These accept the requests too, but that group calls them. */
    /* The audit's command with this key has {port}, so it goes where the load does. */
    char follower[RULESET_NAME_MAX];
    char check[FACT_TEXT_MAX];         /* the probe's command for a --check with {port} */
    char check_port[RULESET_NAME_MAX]; /* A rehearsal has replaced that variable with this. */
};

struct cluster_facts {
    struct node_facts nodes[EXPERIMENT_NODES_MAX]; /* The jobs of a Procfile are left out. */
    size_t node_count;
    node_set jobs; /* Those have these indexes in the experiment. */
    struct store_facts store;
    struct route_facts routes;
    bool checks_writes; /* `no acknowledged write lost` applies to the workload. */
    uint64_t claims;    /* as in struct check_facts */
    /* This script starts one node, and the user has not said whether restarts run it. */
    char skipped_script[FACT_TEXT_MAX];
    char after_total_outage[FACT_TEXT_MAX]; /* as in a system file */
    char outside[FACT_TEXT_MAX];  /* This directory has data, and is not in the private view. */
    char no_power[FACT_TEXT_MAX]; /* why a power loss would not reach the data of every node */

    /* These are parts of an experiment. Each may be NULL. */
    json_t *sections; /* `cluster` and `workload`, and perhaps `probes`, `audit` and `arguments` */
    json_t *data;     /* the cluster's key `data` for a power loss */
    json_t *own_data; /* the same for the nodes that can have a disk of their own */
    json_t *paths;    /* the key `paths` for a file in any checkout of the project */
    json_t *absolute_paths; /* the same for a file that lies anywhere on this machine */
    json_t *warnings;       /* a list of lines */
};

/* The text may be NULL. */
void facts_set_text(char field[FACT_TEXT_MAX], const char *text);
/* Returns the value of a key in one of the sections, or NULL. */
json_t *facts_find_key(const struct cluster_facts *facts, const char *section, const char *key);
/* Sets the client's `avoid_ports`, unless the count is 0. */
void facts_avoid_ports(struct cluster_facts *facts, const uint16_t *ports, size_t count);
/* Sets the audit's `settle` for all experiments that are written from these facts. */
void facts_set_settle(struct cluster_facts *facts, uint64_t settle_ns);
/* Makes the helper with this name a member of the store, with clients like the others. */
void facts_use_primary(struct cluster_facts *facts, const char *primary);
/* These carry the facts from a child process to its parent. The second returns false if the bytes
 * are incomplete. */
void facts_pack(const struct cluster_facts *facts, struct text *out);
bool facts_unpack(const char *bytes, size_t length, struct cluster_facts *facts);
void facts_free(struct cluster_facts *facts); /* It leaves the structure zeroed. */

#endif
