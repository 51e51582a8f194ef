/* The `cluster` section of an experiment. */
#ifndef SEVER_CHAOS_EXPERIMENT_CLUSTER_H
#define SEVER_CHAOS_EXPERIMENT_CLUSTER_H

#include "chaos/disk/fault.h"
#include "chaos/experiment/client.h"
#include "chaos/experiment/limits.h"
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

/* What runs on a node. */
struct experiment_launch {
    struct experiment_words command, init; /* init: count 0 when there is none */
    struct experiment_words files;         /* paths from the experiment's directory, no templates */
    struct experiment_process *also;
    size_t also_count;
    struct experiment_words joining; /* the command with the membership's `join` arguments */
};

/* What is between the nodes: routes of severd on loopback addresses, its lab, or the cables of
 * nodes that it has adopted. */
enum experiment_network { EXPERIMENT_ROUTES, EXPERIMENT_LAB, EXPERIMENT_ADOPT };

struct experiment_membership {
    bool is_described; /* If this is false, so is everything else. */
    bool can_wipe;
    size_t spares; /* The last nodes are not members at first. Their commands have `join`. */
    /* The request of each action, in the Redis protocol. It has no words if the file lacks it. */
    struct experiment_words requests[EXPERIMENT_ACTIONS];
};

/* The targets of an adopted cluster are pods, and the run takes place in a pod of its own. */
struct experiment_kubernetes {
    char *image;                   /* This is NULL unless the cluster is on Kubernetes. */
    char *namespace, *context;     /* NULL leaves the choice to kubectl. */
    struct experiment_words files; /* These paths are below the experiment's directory. */
    bool uses_services;            /* Each pod is reached through the Service of the same name. */
};

struct experiment_cluster {
    enum experiment_system system;
    bool speaks; /* Otherwise there is no `system`, and only ports show that a node is up. */
    enum experiment_network network;
    char (*nodes)[RULESET_NAME_MAX];
    size_t node_count;                  /* 0: they are yet to be adopted */
    struct experiment_words targets;    /* of EXPERIMENT_ADOPT, as severd takes them */
    char prefix[EXPERIMENT_PREFIX_MAX]; /* there: before each key and table of a run; else "" */
    struct experiment_launch *launches; /* per node; NULL of adopted ones */
    char first[RULESET_NAME_MAX];       /* "": all are started at once */
    bool one_by_one;                    /* each answers before the next is started */
    struct experiment_words once;       /* count 0: nothing is run when all have started */
    struct experiment_client client;    /* of EXPERIMENT_CLIENT */
    char user[RULESET_NAME_MAX];        /* "": as sever itself */
    struct experiment_words private_directories; /* of a lab's nodes: each has its own; absolute */
    char subnet[128];                            /* of a lab, as wrap's --subnet; "": the default */
    char dns[RULESET_NAME_MAX]; /* In a lab, this node is the name server. "" means none. */
    bool privileged; /* in a lab: programs keep capabilities that reach beyond the node */
    struct experiment_port ports[EXPERIMENT_PORTS_MAX];
    size_t port_count;
    char *peer_template;                 /* NULL: {peers} is refused in the command */
    struct experiment_pair *environment; /* values are templates */
    size_t environment_count;
    char *leader_line;                        /* NULL: `leader` is refused in the timeline */
    bool minority_exits[EXPERIMENT_STATUSES]; /* by exit status: as the file names them, no more */
    uint64_t ready_within_ns;
    bool simulates_startup; /* A simulated run does not wait until the cluster is ready. */
    /* The file has a disk step, lists a disk fault for the nemesis, or has the key `disk`. */
    bool has_disks;
    struct disk_options disk;
    struct experiment_membership membership;
    struct experiment_kubernetes kubernetes;
};

struct experiment_adoption {
    char nodes[EXPERIMENT_NODES_MAX][RULESET_NAME_MAX];
    size_t node_count; /* not 0 */
    char prefix[EXPERIMENT_PREFIX_MAX];
};

/* "routes", "lab" or "adopt". -EINVAL. */
int experiment_parse_network(const char *text, enum experiment_network *network,
                             struct error *error);
const char *experiment_network_name(enum experiment_network network);

#endif
