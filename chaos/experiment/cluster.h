/* The `cluster` section of an experiment. */
#ifndef SEVER_CHAOS_EXPERIMENT_CLUSTER_H
#define SEVER_CHAOS_EXPERIMENT_CLUSTER_H

#include "chaos/disk/fault.h"
#include "chaos/experiment/client.h"
#include "chaos/experiment/cluster_type.h"
#include "chaos/experiment/limits.h"
#include "chaos/experiment/localhost.h"
#include "chaos/experiment/node_set.h"
#include "chaos/experiment/restart.h"
#include "chaos/experiment/step/type_list.h"
#include "chaos/experiment/system.h"
#include "proxy/fault/ruleset.h"

struct experiment_port {
    char name[RULESET_NAME_MAX];
    uint16_t port;
};

struct experiment_process {
    char name[RULESET_NAME_MAX];
    struct experiment_words command;
};

struct experiment_health {
    bool is_given, is_off;           /* The check of a fetched image counts as given. */
    struct experiment_words command; /* If this is empty, the image's command applies. */
    uint64_t interval_ns, timeout_ns;
    bool has_interval, has_timeout;
};

/* What distinguishes a node from the others, apart from its programs. */
struct experiment_settings {
    struct experiment_pair *environment; /* These variables take precedence over the cluster's. */
    size_t environment_count;
    bool has_ports, has_restart; /* These say whether the next two fields apply. */
    uint64_t ports;              /* one bit for each entry of the cluster's `ports` */
    struct restart_policy restart;
    struct experiment_health health;
    uint64_t optional_ns; /* Unless this is 0, others wait only this long for it to be healthy. */
    struct experiment_words aliases;
    char hostname[RULESET_NAME_MAX], address[16]; /* Each may be "". */
};

/* What a node or job waits for before its first start. */
enum experiment_condition { AFTER_STARTED, AFTER_HEALTHY, AFTER_COMPLETED, AFTER_CONDITIONS };

/* The keys `after`, `first` and `start` all become this. Its sets include jobs. */
struct experiment_order {
    node_set after[EXPERIMENT_NODES_MAX][AFTER_CONDITIONS];
    node_set awaited; /* These must become healthy before `once` runs. */
    node_set
        must_listen; /* These are awaited by name, so mere uptime does not make them healthy. */
    uint8_t sequence[EXPERIMENT_NODES_MAX]; /* Each entry follows those that it waits for. */
};

/* What runs on a node or as a job. */
struct experiment_launch {
    struct experiment_image *image; /* This may be NULL. With an image, `command` may be empty. */
    struct experiment_words command, init; /* `init` may be empty. */
    struct experiment_words files; /* literal paths, relative to the experiment's directory */
    struct experiment_process *also;
    size_t also_count;
    struct experiment_words joining; /* the command with the membership's `join` arguments */
    struct experiment_settings settings;
};

struct experiment_membership {
    bool is_described; /* If this is false, all other fields are zero. */
    bool can_wipe;
    bool starts_when_added; /* A server runs only once it has been added. */
    int64_t removed_exit;   /* Such a server may exit with this status after its removal. */
    size_t spares; /* The last nodes are not members at first. Their commands have `join`. */
    struct experiment_words members; /* This optional command lists the members. */
    /* The request of each action is a command if `members` is given, and is otherwise sent in the
 * Redis protocol. It has no words if the file lacks it. */
    struct experiment_words requests[EXPERIMENT_ACTIONS];
};

/* The targets of an adopted cluster are pods, and the run takes place in a pod of its own. */
struct experiment_kubernetes {
    char *image;                     /* This is NULL unless the cluster is on Kubernetes. */
    char *namespace, *context;       /* NULL leaves the choice to kubectl. */
    char *template;                  /* This file has a patch for the run's pod. It may be NULL. */
    struct experiment_words files;   /* These paths are below the experiment's directory. */
    struct experiment_words groups;  /* Each name is followed by its selector. */
    bool uses_services;              /* Each pod is reached through the Service of the same name. */
    struct ruleset_ports host_ports; /* Traffic to these ports of a host is no bypass. */
};

/* The groups that a file names, such as deployment/api, with their nodes at the adoption. */
enum { EXPERIMENT_GROUPS_MAX = 32 };
struct experiment_named_groups {
    char names[EXPERIMENT_GROUPS_MAX][RULESET_NAME_MAX];
    node_set nodes[EXPERIMENT_GROUPS_MAX];
    size_t count;
};

struct experiment_cluster {
    enum experiment_system system;
    bool has_system;            /* Without a system, only open ports show that a node is up. */
    bool has_default_system;    /* The file needs a system but names none, which means raftkv. */
    bool has_recognized_leader; /* A wrap has set `leader_line`, for only some nodes. */
    enum experiment_network network;
    char (*nodes)[RULESET_NAME_MAX];
    size_t node_count;                  /* 0 while the nodes await adoption */
    size_t job_count;                   /* The jobs follow the nodes in `nodes` and `launches`. */
    struct experiment_words targets;    /* the adoption targets, in severd's syntax */
    char prefix[EXPERIMENT_PREFIX_MAX]; /* prefixes a run's keys and tables, or is "" */
    struct experiment_launch *launches; /* one per node, or NULL for an adopted cluster */
    struct experiment_order order;
    size_t load_job;                 /* the index of the job that is the workload, or 0 */
    bool mentions_directory;         /* A template contains {dir}. */
    bool is_stack;                   /* See experiment_is_stack. */
    struct experiment_words once;    /* an optional command to run after all nodes have started */
    struct experiment_client client; /* used with EXPERIMENT_CLIENT */
    char user[RULESET_NAME_MAX];     /* the user that runs the nodes, or "" for Sever's own */
    struct experiment_words private_directories; /* absolute paths, private to each lab node */
    char subnet[128];                            /* the lab's subnet, or "" for the default */
    char dns[RULESET_NAME_MAX]; /* In a lab, this node is the name server. "" means none. */
    bool is_closed;  /* It is on localhost or has a list in `allow`, and it is not open. */
    bool is_open;    /* It has `allow: all`. */
    bool privileged; /* Programs in a lab keep capabilities that reach beyond their node. */
    struct experiment_words allowed;
    struct experiment_port ports[EXPERIMENT_PORTS_MAX];
    size_t port_count;
    uint64_t override_ports;             /* one bit for each port that only overrides name */
    char *peer_template;                 /* If NULL, commands cannot use {peers}. */
    struct experiment_pair *environment; /* values are templates */
    size_t environment_count;
    char *leader_line;                        /* If NULL, the timeline cannot use `leader`. */
    bool minority_exits[EXPERIMENT_STATUSES]; /* the exit statuses that the file lists */
    struct restart_policy restart;
    uint64_t ready_within_ns;
    bool states_ready_limit;
    bool simulates_startup; /* A simulated run does not wait until the cluster is ready. */
    /* The file has a disk step, lists a disk fault for the nemesis, or has the key `disk`. */
    bool has_disks;
    /* It says whether the disks are synced when the workload begins. The seed may still change
     * after the file has been read, so experiment_has_synced_start makes the draw. */
    enum { DISK_START_UNSYNCED, DISK_START_SYNCED, DISK_START_DRAWN } disk_start;
    bool rehearses; /* The measured cluster sets the rates, timeouts and lengths of faults. */
    struct disk_options disk;
    struct experiment_membership membership;
    struct experiment_kubernetes kubernetes;
    struct experiment_localhost *localhost; /* This is NULL in other kinds of cluster. */
    struct experiment_named_groups groups;
    /* Each key is "env.NAME". Its value is the placeholder itself until cluster_load_secrets. */
    struct experiment_pair *secrets;
    size_t secret_count;
    node_set dependencies; /* A long outage of these nodes allows an exit (`may_exit_without`). */
    /* The nodes of `without_clients` are not required to serve. They include the unqueried. */
    node_set clientless;
    node_set non_voters; /* These do not count for a majority, but may have clients. */
    node_set unqueried;  /* These have no role and no data, so no driver talks to them. */
};

struct experiment_adoption {
    char nodes[EXPERIMENT_NODES_MAX][RULESET_NAME_MAX];
    size_t node_count; /* at least 1 */
    char prefix[EXPERIMENT_PREFIX_MAX];
    struct experiment_named_groups groups;
};

static inline size_t experiment_launch_count(const struct experiment_cluster *cluster)
{
    return cluster->node_count + cluster->job_count;
}

/* `port` is an index into the cluster's `ports`. */
bool experiment_node_has_port(const struct experiment_cluster *cluster, size_t node, size_t port);
bool experiment_node_has_ports(const struct experiment_cluster *cluster, size_t node);
const struct restart_policy *experiment_restart_of(const struct experiment_cluster *cluster,
                                                   size_t node);
/* Returns the largest sum of `delay` and `within` among the nodes' restart policies. */
uint64_t experiment_longest_restart_ns(const struct experiment_cluster *cluster);
/* Returns whether this is the node's name, its host name or one of its aliases. */
bool experiment_node_is_called(const struct experiment_cluster *cluster, size_t node,
                               const char *name);

/* Returns the node or the nodes of the group with this name, which may be none. */
node_set experiment_find_nodes(const struct experiment_cluster *cluster, const char *name);
/* Returns the selector that defines a group such as group/primary, or NULL. */
const char *experiment_find_selector(const struct experiment_cluster *cluster, const char *name);

/* Parses "routes", "lab", "localhost" or "adopt". Returns 0 or -EINVAL. */
[[nodiscard]]
int experiment_parse_network(const char *text, enum experiment_network *network,
                             struct error *error);
const char *experiment_network_name(enum experiment_network network);

/* Returns whether a node that reports this role is the leader. */
bool experiment_is_leader_role(const struct experiment_cluster *cluster, const char *role);

#endif
