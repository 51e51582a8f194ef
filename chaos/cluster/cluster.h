/* A run's cluster consists of severd, its ruleset and the nodes. The nodes are processes on private
 * loopback addresses (subnet.h) or in a lab (network.h), or they already run and severd adopts
 * them. Only the thread that created the cluster may call these functions, except for
 * cluster_node_state, cluster_query_info and cluster_go_to_*. */
#ifndef SEVER_CHAOS_CLUSTER_CLUSTER_H
#define SEVER_CHAOS_CLUSTER_CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <jansson.h>

#include "chaos/nemesis/cluster.h"
#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"
#include "proxy/fault/ruleset.h"
#include "proxy/wire/client.h"

struct experiment;

/* Every two seconds of something that takes long: what, and for how long it has by now. */
typedef void (*cluster_progress_fn)(void *context, const char *what, double seconds);

/* Nodes have been adopted: the experiment is to be read again, in place, with them. */
typedef int (*cluster_adoption_fn)(void *context, const struct experiment_adoption *adoption,
                                   struct error *error);

struct cluster_setup {
    const struct experiment *experiment; /* must outlive the cluster */
    const char *directory;               /* absolute; exists; everything goes below it */
    /* This descriptor of the directory must outlive the cluster. Sever opens its own files
     * through it, so that renaming a parent directory cannot redirect them. */
    int directory_fd;
    const char *file_directory; /* the experiment's: `files` are found from there */
    uint64_t seed;
    char *const *extra_arguments; /* appended to every node's command */
    size_t extra_count;
    int abort_fd; /* readable: waits end with -ECANCELED */
    const char
        *subnet; /* of network: lab, "10.77.0.0/24" or "10.77.0.0/24,fd77::/64"; NULL: these */
    unsigned control_port;        /* of 127.0.0.1, for severd's API beside its socket; 0: none */
    cluster_progress_fn progress; /* of making the lab and starting its nodes; NULL: nobody asks */
    cluster_adoption_fn on_adoption; /* of network: adopt */
    void *context;                   /* of both */
    const char *namespace, *ruleset; /* On Kubernetes, these name the run's Ruleset resource. */
};

struct real_cluster;

/* Starts severd and configures the nodes, the clients and their network. Call it before any thread
 * starts, because a lab may change this process's user namespace. A failure leaves nothing
 * behind. */
int cluster_create(const struct cluster_setup *setup, struct real_cluster **cluster,
                   struct error *error);
/* Of adopted nodes, last before cluster_destroy, which else does it in silence: their cables are
 * whole, and what steps have killed or paused runs. */
int cluster_leave(struct real_cluster *cluster, struct error *error);
/* Ends everything that was started, and waits until it is gone. */
void cluster_destroy(struct real_cluster *cluster);

/* Starts every node that is not adopted: writes its files, runs its init, and starts its processes.
 * `first` must respond before the others start. Fails with -ETIMEDOUT, -ECANCELED or -ECHILD. */
int cluster_start_nodes(struct real_cluster *cluster, uint64_t deadline_ns, struct error *error);
/* Sends SIGTERM to every node's processes. cluster_poll_exit reports when they exit. */
void cluster_ask_to_end(struct real_cluster *cluster);
/* Waits until each node responds directly and is ready (experiment.h), and, if a leader is required
 * and the experiment has a leader line, until one node shows it. Fails with -ETIMEDOUT, -ECANCELED,
 * or -ECHILD and the log tail if a node or severd exited. */
int cluster_wait_ready(struct real_cluster *cluster, bool led, uint64_t deadline_ns,
                       struct error *error);
/* Asked now, directly. */
bool cluster_node_answers(struct real_cluster *cluster, size_t node, uint64_t timeout_ns);
/* What a node says of itself (driver.h), asked directly. 0 or negative errno. */
int cluster_query_info(const struct real_cluster *cluster, size_t node, uint64_t timeout_ns,
                       struct text *info);

struct wire_client *cluster_client(struct real_cluster *cluster);
/* What requests to the control port must carry. */
const char *cluster_token(const struct real_cluster *cluster);
/* "127.20.7.0/24", "10.77.0.0/24, each in a network of its own" */
void cluster_describe_network(const struct real_cluster *cluster, struct text *out);
size_t cluster_node_count(const struct real_cluster *cluster);
const char *cluster_node_name(const struct real_cluster *cluster, size_t node);
/* Any thread. */
enum cluster_node_state cluster_node_state(const struct real_cluster *cluster, size_t node);
/* The workload's port of a node: as clients reach it, and the process itself. */
const struct address *cluster_public_addresses(const struct real_cluster *cluster);
uint16_t cluster_sentinel_port(const struct real_cluster *cluster); /* 0: none */
/* Returns the client programs of `system: client`, and otherwise NULL. */
struct programs *cluster_programs(const struct real_cluster *cluster);
/* What they last wrote to standard error, a line for each node where that is anything. */
void cluster_append_client_words(const struct real_cluster *cluster, struct text *out);
/* Any thread. Another pointer once an adopted node was started again: its network is new. */
const struct address *cluster_private_address(const struct real_cluster *cluster, size_t node);
/* Per client of the workload: where it dials from; NULL: any address, from where it is. */
const struct address *cluster_client_addresses(const struct real_cluster *cluster);
/* From now on, sockets that the calling thread and its later threads open belong to this node,
 * which they reach directly, or to this client. Any thread may call these. They matter only in a
 * lab, because addresses suffice elsewhere. They return -ESRCH if severd is gone. */
int cluster_go_to_node(const struct real_cluster *cluster, size_t node, struct error *error);
int cluster_go_to_client(const struct real_cluster *cluster, unsigned client, struct error *error);
/* Adds the node, and the clients that are cut with it, to a group of a partition. */
void cluster_append_side(const struct real_cluster *cluster, size_t node, json_t *group);
/* Where processes of the node bind and are reached; borrowed. */
const char *cluster_node_address(const struct real_cluster *cluster, size_t node);
int64_t cluster_node_log_size(const struct real_cluster *cluster,
                              size_t node); /* in bytes; -1 without a log */
pid_t cluster_node_pid(const struct real_cluster *cluster, size_t node); /* of its command */
/* Wait status of its command, or of the further process whose end was the node's, once it is
 * CLUSTER_DOWN. */
int cluster_node_status(const struct real_cluster *cluster, size_t node);
/* Why a fault can do nothing on this kind of network; NULL when it can. */
const char *cluster_fault_useless(enum experiment_network network,
                                  const struct ruleset_fault *fault);
/* Why severd can't do it on this machine; NULL when it can. */
const char *cluster_fault_unavailable(const struct real_cluster *cluster,
                                      const struct ruleset_fault *fault);
/* -EOPNOTSUPP when a kill, pause, resume or restart can't be done to a node that it may mean. */
int cluster_check_step(const struct real_cluster *cluster, const struct experiment_step *step,
                       struct error *error);
/* What severd said about itself at start (GET /v1/status); borrowed. */
json_t *cluster_severd_status(const struct real_cluster *cluster);

/* These implement `signal` and `confirm` of chaos/nemesis/cluster.h. A signal reaches everything
 * that the node's command has started, even if it has left its process group or its parent. They
 * return -ECHILD if a node had just ended by itself, and -EBUSY if it still responds after a kill
 * or a pause. */
int cluster_signal(struct real_cluster *cluster, const struct experiment_step *step, node_set nodes,
                   struct error *error);
int cluster_confirm(struct real_cluster *cluster, const struct experiment_step *step, size_t node,
                    struct cluster_outcome *outcome, struct error *error);
/* Starts a node again, and first kills it if it runs. The node must not be an adopted one. It is
 * ready when cluster_node_answers says so. */
int cluster_restart(struct real_cluster *cluster, size_t node, struct error *error);
/* Whether a process of the node listens on the workload's port. If not, evidence says so. */
bool cluster_has_server(struct real_cluster *cluster, size_t node, struct text *evidence);
/* Whether each of its processes reads the node's clock, or is one of `except`. evidence: by which
 * means each does, or why not. */
bool cluster_reads_clock(const struct real_cluster *cluster, size_t index,
                         const struct experiment_programs *except, struct text *evidence);
/* This does the same without a cluster, for the descendants of `root` and this clock page. */
bool cluster_descendants_read_clock(pid_t root, const char *page,
                                    const struct experiment_programs *except,
                                    struct text *evidence);

/* Returns a node that exited by itself since the last call, or -1. `what` (CLUSTER_EXIT_TEXT_MAX
 * bytes) gets how it exited and its log tail. cluster_node_status returns the status. */
int cluster_poll_exit(struct real_cluster *cluster, char *what, size_t size);
/* Kills all nodes that are not adopted, for the run is over. Those that had ended by themselves
 * until then are for cluster_poll_exit to find: nobody ends unseen. */
void cluster_end_nodes(struct real_cluster *cluster);
/* Works like cluster_poll_exit, but finds a process that crashed (by SIGSEGV, SIGABRT or the like)
 * while the node's command kept running, because it is one of several or was restarted. This needs
 * Linux 6.15, and a process that has lived for a second. */
int cluster_poll_crash(struct real_cluster *cluster, char *what, size_t size);
/* Fails with -ECHILD if severd has ended, and with -EIO if the server of a disk has. */
int cluster_check_severd(struct real_cluster *cluster, struct error *error);
/* Looks for traffic that goes around severd: a node's process that reaches another node's private
 * address, from whatever address, or that dials a route from an address that is not its own.
 * -EREMOTE with who, to whom. It sees what is established now, over TCP. Nothing can in a lab. */
int cluster_check_bypass(struct real_cluster *cluster, struct error *error);
/* Appends a line for each Unix socket or written file that several nodes have open at this moment,
 * unless `warnings` has that line already. */
void cluster_warn_of_shared_files(struct real_cluster *cluster, struct text *warnings);
/* Appends a line for each log that has exceeded its size limit. Sets intact_bytes[node] to the
 * length of the part that has kept its offsets, if that node's own log is one of them. */
void cluster_warn_of_long_logs(const struct real_cluster *cluster, struct text *warnings,
                               uint64_t *intact_bytes);
/* Checks that no packet bypassed severd since the last call (-EREMOTE), and that only steps started
 * adopted nodes (-ECHILD). `faulty` says that a cut or fault was active meanwhile. */
int cluster_check_hold(struct real_cluster *cluster, bool faulty, struct error *error);

#endif
