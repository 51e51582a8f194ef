/* Finds the servers that a launcher starts, and keeps track of which node each process belongs to.
 *
 * Theory of operation
 *
 * All processes run in one lab node, under the seccomp filter of the clock tracer. A thread of ours
 * receives their calls first. Each exec begins a *program*, whose record has its command and its
 * parent. The record's index becomes the process's RLIMIT_LOCKS, which Linux ignores but lets every
 * descendant inherit. One system call therefore identifies a process, even after it has become a
 * daemon or its PID has been reused.
 *
 * A program that listens, or binds a UDP port of its choice, is a *server*. Once a server has been
 * assigned to a node, so have its descendants. The thread creates their sockets for them, with the
 * node's number as the mark by which severd switches their packets (proxy/packet/loopback.h). It
 * also marks the sockets that they have opened before.
 *
 * grouping.h decides which servers form a node, and hosted.c divides a process that has several.
 *
 * Only the thread that has created the census may call these functions. */
#ifndef SEVER_CHAOS_LOCALHOST_CENSUS_H
#define SEVER_CHAOS_LOCALHOST_CENSUS_H

#include "chaos/experiment/limits.h"
#include "chaos/experiment/localhost.h"
#include "chaos/process/access_log.h"
#include "chaos/process/process.h"

struct census;

struct census_setup {
    pid_t init_pid, gateway_pid; /* the inits of the lab's first two nodes */
    bool publishes;              /* The servers' ports are opened on the host too. */
    bool is_suite;        /* The launcher is a test suite, which writes to the user's streams. */
    bool finds_agents;    /* See supervision.h. */
    const char *log_path; /* the launcher's log */
    const char *project;  /* The nodes' scripts lie below this directory, which may be NULL. */
    enum localhost_restarts restarts;
    /* These three must outlive the census. The page is that of the lab's first node. */
    char *const *data; /* the directory of each node's disk, or NULL */
    const char *page_path;
    const struct experiment_words *log_patterns;
};

/* The caller has one thread, and has joined the lab's user namespace. It moves from the host's
 * network to the cluster's. Call census_destroy, which accepts NULL, even after a failure. */
[[nodiscard]]
int census_create(const struct census_setup *setup, struct census **census, struct error *error);
void census_destroy(struct census *census);

struct census_node_setup {
    const struct experiment_server *wanted; /* A server that matches this joins the node at once. */
    unsigned number;                        /* the node's number in the lab */
    const char *page_path, *log_path;
    const char *name; /* This must outlive the census. */
    bool is_job;      /* The node ends with its command, unless that leaves a server behind. */
};
/* The nodes have the indexes 0, 1 and so on. */
[[nodiscard]]
int census_add_node(struct census *census, const struct census_node_setup *setup,
                    struct error *error);

struct census_server {
    struct experiment_server server;
    struct experiment_server open; /* This has those of a node's ports that are open now. */
    bool is_found;                 /* It has opened a port. */
    bool is_shared;                /* It is known to serve all nodes. */
    bool is_regrouped;             /* The node has lost a server since census_confirm. */
    char program[RULESET_NAME_MAX], command[256];
    uint64_t serial; /* This identifies the server, and is 0 for a node that has none. */
    char order[256]; /* The rest is private. */
    uint32_t hosted_address;
};
struct census_view {
    struct census_server nodes[EXPERIMENT_NODES_MAX];
    /* These servers belong to no node. Their order does not depend on which has started first. */
    struct census_server others[EXPERIMENT_NODES_MAX + 1];
    size_t other_count;
    uint64_t changed_ns; /* when the latest port was opened, or 0 */
    uint64_t version;    /* This is private, and starts at 0. */
};
/* Also appends the warnings since the last call, each as a line. */
void census_read(struct census *census, struct census_view *view, struct text *notices);
/* Makes one of the `others` a part of the node. */
void census_assign(struct census *census, const struct census_server *server, size_t node);
/* Notes that the user knows the nodes' present ports, so that a name follows them from now on. */
void census_confirm(struct census *census);
/* Removes the last node, and moves its servers to `vacant`, which has none and may be that node.
 * Returns false, and does nothing, if the user or a step has tied the last node to its ports. */
bool census_remove_last_node(struct census *census, size_t vacant);
/* Keeps the confirmed ports in their nodes for good, because a step depends on them. */
void census_pin(struct census *census);

/* Returns whether some process may still become a server, or be setting the servers up. */
bool census_is_busy(struct census *census);
/* Returns whether the launcher runs. *status gets its wait status, or 0 if there is none yet. */
bool census_poll_launcher(struct census *census, int *status);

[[nodiscard]]
int census_start_launcher(struct census *census, const struct process_setup *setup,
                          struct error *error);
/* Starts a command that has the node's links and clock, but is not signalled with it. */
[[nodiscard]]
int census_start_guest(struct census *census, size_t node, const struct process_setup *setup,
                       struct process *process, struct error *error);
/* Makes *process stand for all processes of the node, and starts them unless they are running.
 * Without `arguments`, the setup is completed with the commands that the launcher has used. */
[[nodiscard]]
int census_start_node(struct census *census, size_t node, const struct process_setup *setup,
                      struct process *process, struct error *error);

/* Returns whether each server of the node is alive, whoever has started it. */
bool census_is_running(struct census *census, size_t node);
/* Returns whether the launcher has been seen to restart a server of the node. */
bool census_is_supervised(struct census *census, size_t node);
/* Returns whether the node's latest exit was clean, and another process had asked for it. */
bool census_was_stopped(struct census *census, size_t node);
/* Returns whether any process of the node is alive, such as a worker whose parent has exited. */
bool census_has_processes(struct census *census, size_t node);
struct census_exit {
    char program[RULESET_NAME_MAX];
    int status; /* its wait status */
};
/* Returns true once after a daemon of the node has failed. */
bool census_take_failed_daemon(struct census *census, size_t node, struct census_exit *exit);
/* Returns true once if a restart of the node may lack the responses of a Node.js parent. */
bool census_take_channel_warning(struct census *census, size_t node);
/* Returns true if the node's present life had a TCP listener at this address a moment ago.
 * Unlike the other functions, this one may be called by any thread. */
bool census_listens(struct census *census, size_t node, const struct address *address);
/* After Sever has ended a node, its launcher cannot bring it back until this is called. */
void census_release(struct census *census, size_t node);
/* Returns the other node whose process has opened this node's port in place of a process of its
 * own, or else the node itself. */
size_t census_find_host(struct census *census, size_t node);
/* Returns the node, and all others that have an address of their own in its process. */
node_set census_find_sharers(struct census *census, size_t node);
/* Returns whether such a node has its own traffic. */
bool census_is_told_apart(struct census *census, size_t node);
struct census_unbound { /* An unbound socket of the node's own process has reached this port. */
    size_t node;
    struct address address;
    uint64_t used_ns;
};
/* Lists the ports at which such sockets may bypass the faults. The caller frees the list. */
size_t census_list_unbound(struct census *census, struct census_unbound **targets);
/* Starts to record accesses, or stops and forgets them. */
void census_watch_accesses(struct census *census, bool is_watched);
/* The caller frees the result with access_log_watch. */
struct access_log census_copy_accesses(struct census *census);
/* Returns whether a process listens on several addresses that may yet turn out to be servers. */
bool census_may_find_addresses(struct census *census);
/* Such a node can neither be restarted nor have a clock of its own. */
bool census_is_forked(struct census *census, size_t node);
#define CENSUS_FORKED                                                                              \
    "it was forked from the same process as another node, and has no command of its own"
/* Returns the path within the project of a script that has started only one node, or NULL. The
 * caller frees it. *can_repeat says whether a restart could run that script. */
char *census_find_script(struct census *census, bool *can_repeat);
/* Returns the arguments with which the node's server was started, and sets the directory of that
 * time. The caller frees both. Returns NULL if they are unknown. */
char **census_copy_arguments(struct census *census, size_t node, char **directory);
/* Returns why a restart with the launcher's commands is known to fail, or NULL. */
const char *census_refuse_restart(struct census *census, size_t node);
/* Returns true once, and appends a message, if a restart that lacked something has ended before it
 * reopened its port. With `is_final`, a restart that still runs without its port has failed too. */
bool census_take_failed_restart(struct census *census, size_t node, bool is_final,
                                struct text *message);
/* Returns false if the port could not be opened on the host. */
bool census_is_published(struct census *census, uint16_t port);

#endif
