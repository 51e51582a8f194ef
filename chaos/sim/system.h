/* A simulated system provides its nodes as objects without clocks, sockets or files. Each system
 * has one table row and one file (raftkv.c, apkv.c), which wraps the code of the real server.
 *
 * During a turn, a node receives messages and commands as they arrive. `turn` then ends the turn,
 * as the server's loop does, and emits the outgoing messages and responses. Whatever must be
 * durable for those is on the node's disk by then. A node that is stopped in mid-turn loses the
 * input since its last turn, but keeps its disk. */
#ifndef SEVER_CHAOS_SIM_SYSTEM_H
#define SEVER_CHAOS_SIM_SYSTEM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/experiment/workload.h"
#include "chaos/sim/invariants.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"
#include "proxy/fault/ruleset.h"

struct sim_time {
    uint64_t now_ns; /* monotonic; never goes back */
    int64_t wall_ns; /* what the node's clock says, offset and drift included */
};

/* These callbacks take a node's output. They must copy any bytes that they keep. */
struct sim_outlet {
    void *context;
    /* The label is a constant that tells people what kind of message it is. A system that has
     * files decides what may still leave while their power fails. */
    void (*send)(void *context, size_t to, const char *label, const void *bytes, size_t length);
    /* Sends one or more complete RESP responses, in the order of the client's requests. */
    void (*answer)(void *context, unsigned client, const void *bytes, size_t length);
    void (*log)(void *context, const char *line);
    /* Returns true if a connection to the node is open. */
    bool (*reaches)(void *context, size_t to);
};

struct sim_node_setup {
    size_t self;
    const char (*nodes)[RULESET_NAME_MAX];
    size_t node_count;
    /* The node's command line without the program, variables expanded: "--id", "n1", ... */
    char *const *arguments;
    size_t argument_count;
    uint64_t seed; /* the seed of this start, for identities and election timeouts */
    struct sim_outlet outlet;
    struct sim_invariants *invariants;
    void *context; /* This is sim_setup.system_context. */
};

enum sim_role { SIM_FOLLOWER, SIM_PRE_CANDIDATE, SIM_CANDIDATE, SIM_LEADER, SIM_REPLICA };
enum { SIM_NOBODY = -1 };

/* Entries of a log that have one term, from index `first` up to the next stretch. The term is 0 for
 * entries that the node knows only through a snapshot. */
struct sim_stretch {
    uint64_t term, first;
};

/* What a node knows. Nodes are numbered as in the experiment. */
struct sim_view {
    enum sim_role role;
    int leader, vote; /* node indexes, or SIM_NOBODY */
    bool serves;      /* The node is in contact with enough peers to serve requests. */
    uint8_t hears, needs;
    uint64_t term, last_index, commit_index;
    uint64_t snapshot_index;   /* Its snapshot covers the entries up to here. */
    uint64_t installs;         /* the number of snapshots received since the node started */
    node_set voters, learners; /* Its latest membership has one bit for each node. */
    uint64_t membership_index; /* It is 0 for the initial membership. */
    uint64_t version;          /* changes with its keys and values */
    const struct sim_stretch *stretches; /* valid until its next turn */
    size_t stretch_count;
};

struct sim_system {
    const char *program; /* the last part of a command's first word: "raftkv" */
    /* Checks the command line and makes a node with this disk, which it keeps up to date. */
    int (*start)(const struct sim_node_setup *setup, void *disk, struct sim_time time, void **node,
                 struct error *error);
    void (*stop)(void *node); /* Stops the node at once, like a crash. */
    /* Begins an orderly shutdown, which a later turn ends. If it is NULL, SIGTERM acts at once. */
    void (*begin_stop)(void *node, struct sim_time time);
    void (*receive)(void *node, size_t from, const void *bytes, size_t length,
                    struct sim_time time);
    /* Delivers one complete RESP command from a client. */
    void (*handle_request)(void *node, unsigned client, const void *bytes, size_t length,
                           struct sim_time time);
    void (*leave)(void *node, unsigned client); /* The client has disconnected. */
    /* Ends the turn. Returns false and sets *status if the node exits. */
    bool (*turn)(void *node, struct sim_time time, int *status);
    uint64_t (*next_due_ns)(const void *node); /* when it wants a turn without input */
    /* Appends the node's status, as the "name:value" lines of INFO. */
    void (*read_status)(void *node, struct sim_time time, struct text *out);
    /* Appends the lines about readiness to a status. If it is NULL, a running node is ready. */
    void (*describe_readiness)(size_t node_count, struct text *status);
    /* The next three change nothing, so a run is the same whether it is watched or not. The first
     * is a cheap part of the view, and is NULL for a system without leaders. */
    bool (*leads)(const void *node, uint64_t *term);
    struct sim_view (*view)(const void *node, uint64_t now_ns);
    /* Returns a key's value or a set's size in the node's own state, or HISTORY_NIL. */
    int64_t (*peek)(void *node, enum experiment_workload_kind kind, const char *key);
    void *(*disk_create)(void);
    void (*disk_free)(void *disk);
    /* Returns the part of a disk that disk faults act on. Without it, they are refused. */
    struct sim_disk *(*disk_files)(void *disk);
    /* Makes the last checks of a run, and frees invariants->shared. It may be NULL. */
    void (*finish)(struct sim_invariants *invariants, void *const *disks, size_t count);
    /* Only a custom system has these. They return whether the node has opened its port, and whether
     * the client's request `ready` would then succeed. */
    bool (*listens)(const void *node, uint64_t now_ns);
    bool (*is_ready)(const void *node, uint64_t now_ns);
    /* Performs the command of a `run` step at once. Without this function, such steps are
     * refused. */
    void (*run_command)(void *node, const char *program);
};

extern const struct sim_system sim_raftkv, sim_apkv;

/* ---- helpers for the systems ---- */

/* Builds an argv that getopt may permute. The caller frees the array. */
char **sim_make_arguments(const struct sim_node_setup *setup, char *program);
/* Finds a node's index by name. Returns -EINVAL, with `option` as the location, if it is
 * unknown. */
[[nodiscard]]
int sim_find_place(const struct sim_node_setup *setup, const char *name, const char *option,
                   size_t *place, struct error *error);
/* Returns the number in a RESP integer or bulk string, or else `otherwise`. */
int64_t sim_reply_number(const void *bytes, size_t length, int64_t otherwise);

#endif
