/* Defines the state of a node that Sever starts itself. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_INTERNAL_H
#define SEVER_CHAOS_CLUSTER_LOCAL_INTERNAL_H

#include "chaos/cluster/internal.h"
#include "chaos/cluster/local/standby.h"
#include "chaos/process/access_log.h"
#include "chaos/process/interruption.h"
#include "chaos/process/workers.h"
#include "proxy/base/platform.h"

struct cluster_disk {
    char *directory;  /* If this is set, the disk covers it instead of the node's own directory. */
    struct text path; /* This leads to the mount from outside the node. It is empty without one. */
    struct experiment_words exclusions; /* See disk_exclusions.h. */
    int covered;   /* With exclusions, this descriptor leads to the directory below the mount. */
    bool is_mixed; /* The directory has more than the data of one node. */
    struct text log_path;
    uint64_t shown_bytes; /* The user has seen this much of the log. */
    pid_t server;         /* This is 0 while there is none, and `socket` is not open then. */
    int socket;
    bool has_failed; /* A server has ended unexpectedly, with the wait status `status`. */
    int status;
    bool is_aimed;             /* The server may be holding operations for an aimed fault. */
    uint64_t next_eviction_ns; /* See page_cache.h. */
    /* The following fields are preserved across a power loss. */
    struct disk_fault fault;
    uint64_t affected_before;
    uint64_t applied_loss_ns; /* It equals power_lost_ns once the disk has lost its data. */
    /* A power loss has waited for a write from this time on, and it has come at that time. */
    uint64_t awaited_ns, arrived_ns;
    bool was_written;
    bool is_off;        /* The node has not been started since its power loss. */
    bool serves;        /* The workload has begun, and the node has responded since its start. */
    int64_t serving_ns; /* This is the wall-clock time at which `serves` last became true. */
    int64_t started_ns; /* This is the wall-clock time at which the node was last started. */
    int64_t settled_ns; /* With an image, writes before this wall-clock time count as durable. */
    struct disk_interval
        *data_times; /* A file that was last modified in one of these intervals is a data file. */
    size_t data_time_count;
    bool has_restarted;  /* The node was started again after a power loss. */
    bool has_lost_power; /* This is true from the first power loss on. */
    bool has_served;     /* The node has served since its last power loss. */
    bool has_synced;     /* The node has asked for a sync while it was serving. */
    uint64_t read_marks; /* See disks.c. */
    /* recent_marks identifies the files damaged since the node last served. */
    uint64_t damage_count, recent_marks;
    bool had_fault;      /* The disk has had a fault other than a power loss. */
    struct text shared;  /* This file of a shared volume has escaped a fault. */
    struct text stray;   /* The node has synced this file outside its volumes while serving. */
    struct text outside; /* The node writes to this file, which is not on its disk. */
};

struct local_node {
    struct cluster_disk disk;
    /* If this is set, the node shares the disk of that earlier node, and its own stays unused. */
    struct cluster_node *disk_owner;
    struct node_image *image; /* This is NULL for a node without an image. */
    struct power *power;      /* the state to which a power loss resets it, or NULL */
    bool dying; /* It was running when it was sent SIGKILL, and has not been awaited yet. */
    /* For each index of cluster_process_at, the name by which a step has killed it, or "". */
    char killed_as[1 + EXPERIMENT_FILES_MAX][RULESET_NAME_MAX];
    char **init; /* the init command, or NULL */
    char *init_log;
    struct process_clock clock;
    bool is_returning;    /* Its latest start was a planned restart, and it has a disk. */
    bool has_run;         /* Its command has been started before. */
    bool watches_orphans; /* See orphans.h. */
    struct workers_report orphans;
    struct standby standby;
    struct throttle *throttle; /* This is NULL unless the node is slow. */
    uint64_t next_scan_ns;     /* when the throttle next needs the list of its processes */
    /* These are the latest interruptions by a pause, and by a throttle that has ended. */
    struct interruption by_pause, by_throttle;
    uint64_t launched_ns;
    uint64_t late_start_ns;        /* its latest start, or 0 if that preceded the timeline */
    struct access_source accesses; /* See node_accesses.h. */
    char **retired_words; /* These had an earlier address. Other threads may still read them. */
};

static inline struct cluster_disk *cluster_disk_of(const struct cluster_node *node)
{
    return &(node->local->disk_owner ?: node)->local->disk;
}

struct local_cluster {
    uint64_t blackout_ns; /* when all nodes were last without power at once, or 0 */
    char **shared_paths;  /* the shared files that were already reported */
    size_t shared_count;
    struct name_server *name_server;
    struct access_log accesses;
};

extern const struct nodes nodes_local;
extern const struct owned_nodes owned_nodes_local;

/* Returns a new JSON object with the path of each node's clock page. */
json_t *cluster_read_clock_pages(struct real_cluster *cluster);
/* Returns the path of the library that shifts clocks, or NULL. */
const char *cluster_clock_library(const struct real_cluster *cluster);

/* Starts the node's command and its sidecar processes. */
[[nodiscard]]
int cluster_start_node(struct real_cluster *cluster, size_t node, struct error *error);
/* Returns whether the node awaits a planned restart, or has just exited as the policy expects. */
bool cluster_is_between_starts(struct real_cluster *cluster, size_t node);
/* Starts a process with the node's directory, environment and namespaces. If `shares_node` is set,
 * its exit does not kill the orphaned processes in the node. */
[[nodiscard]]
int cluster_launch_in_node(const struct real_cluster *cluster, struct cluster_node *node,
                           char *const *arguments, const char *log_path, bool shares_node,
                           struct process *process, struct error *error);
/* Returns whether one of its processes has exited. cluster_poll_exit still reports that. */
bool local_node_has_exited(struct cluster_node *node);
/* These implement `start` and `end` of struct owned_nodes. */
[[nodiscard]]
int cluster_start_in_order(struct real_cluster *cluster, uint64_t deadline_ns, struct error *error);
void cluster_kill_nodes(struct real_cluster *cluster);
[[nodiscard]]
int cluster_launch_prepare(struct real_cluster *cluster, size_t node, struct error *error);
void cluster_launch_free(struct cluster_node *node);
/* Returns the setup that cluster_launch_in_node uses. It points into `own` (PATH_MAX bytes). */
struct process_setup cluster_setup_in_node(const struct real_cluster *cluster,
                                           struct cluster_node *node, char *const *arguments,
                                           const char *log_path, char *own);
[[nodiscard]]
int cluster_launch_sidecars(struct real_cluster *cluster, size_t node, struct error *error);
/* Returns the node whose clock and CPU share apply to this node's process. */
size_t cluster_find_process_node(const struct real_cluster *cluster, size_t node);
/* Finds the first process that has exited, unless a step killed only that one. */
bool cluster_find_exited(struct cluster_node *node, size_t *index);
/* Sets *path to a file outside `directory` that the node has open for writing, and that was
 * modified after the wall-clock time `since_ns`, if there is one. */
void cluster_find_outside_file(const struct real_cluster *cluster, size_t node,
                               const char *directory, int64_t since_ns, struct text *path);
struct bypass_channels;
/* This implements `list_channels` of struct owned_nodes. */
void cluster_list_channels(struct real_cluster *cluster, bool is_thorough,
                           struct bypass_channels *channels);

/* This ends an error about something that the host does not allow, but a guest does. */
#define CLUSTER_VIRTUAL_ADVICE IF_VIRTUAL_TIME("; sever run --virtual needs no such permission")

#endif
