/* A run's cluster consists of severd, its ruleset and the nodes. Sever either starts the nodes or
 * adopts running ones (backend.h). Only the thread that created the cluster may call these
 * functions, except for cluster_node_state, cluster_query_info and cluster_go_to_*. */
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
#include "proxy/wire/channel.h"
#include "proxy/wire/client.h"

/* A run on Kubernetes leaves its last GET /v1/adopted in this file of its directory. */
#define CLUSTER_PODS_FILE "pods.json"

struct experiment;

/* This is called every two seconds during a long wait, with its subject and its duration so far. */
typedef void (*cluster_progress_fn)(void *context, const char *what, double seconds);

/* This is called once the adopted nodes are known. It must parse the experiment again with their
 * names, into the same struct. */
typedef int (*cluster_adoption_fn)(void *context, const struct experiment_adoption *adoption,
                                   struct error *error);

/* Injects the faults of the startup for this long, and fails if the cluster can't become ready. */
typedef int (*cluster_startup_fn)(void *context, uint64_t for_ns, struct error *error);

struct cluster_setup {
    const struct experiment *experiment; /* It must outlive the cluster. */
    /* This is the same experiment, to which a cluster on localhost adds what it finds.
     * That includes new nodes if it `may_grow`. */
    struct experiment *discovered;
    bool is_wrapped, may_grow;
    const char *directory; /* the absolute path of the run's directory, which must exist */
    /* This descriptor of the directory must outlive the cluster. Sever opens its own files
     * through it, so that renaming a parent directory cannot redirect them. */
    int directory_fd;
    const char *file_directory; /* the experiment's directory, to which `files` are relative */
    const char *repository;     /* the top of the repository around that directory, or NULL */
    uint64_t seed;
    char *const *extra_arguments; /* appended to every node's command */
    size_t extra_count;
    int abort_fd; /* Once this is readable, waits fail with -ECANCELED. */
    const char
        *subnet; /* a lab's subnets, such as "10.77.0.0/24,fd77::/64", or NULL for the default */
    unsigned control_port;        /* an additional port on 127.0.0.1 for severd's API, or 0 */
    bool is_port_read_only;       /* severd refuses all changes on that port. */
    bool is_unattended;           /* No user needs the path of severd's socket. */
    bool is_supervised;           /* severd passes steps on to cluster_channel. */
    void (*prepare_server)(void); /* If set, each server calls this before its exec. */
    void (*notify)(void *context, const char *line); /* This may be NULL. */
    cluster_progress_fn progress;                    /* This may be NULL. */
    cluster_adoption_fn on_adoption; /* This is required if the nodes are adopted. */
    /* If set, this is called before each node is first launched. From then on, it replaces the
     * pauses and the checks for exits in cluster_start_nodes and cluster_wait_ready. */
    cluster_startup_fn play_startup;
    /* If set, this is called when the machine allows no lab. It may give the experiment another
     * network of local nodes, and returns whether it has done so. */
    bool (*replace_lab)(void *context);
    void *context;                   /* the argument of the callbacks */
    const char *namespace, *ruleset; /* On Kubernetes, these name the run's Ruleset resource. */
};

struct real_cluster;

/* Starts severd and configures the nodes, the clients and their network. Call it before any thread
 * starts, because a lab may change this process's user namespace. A failure leaves nothing
 * behind. */
[[nodiscard]]
int cluster_create(const struct cluster_setup *setup, struct real_cluster **cluster,
                   struct error *error);
/* Restores the connectivity of adopted nodes, and runs those that steps have killed or paused. Call
 * it just before cluster_destroy, which otherwise does the same but cannot report a failure. */
[[nodiscard]]
int cluster_leave(struct real_cluster *cluster, struct error *error);
/* Ends everything that was started, and waits until it is gone. */
void cluster_destroy(struct real_cluster *cluster);

/* Starts every node that is not adopted: writes its files, runs its init, and starts its processes.
 * It keeps the start order and runs the jobs. Fails with -ETIMEDOUT, -ECANCELED or -ECHILD. */
[[nodiscard]]
int cluster_start_nodes(struct real_cluster *cluster, uint64_t deadline_ns, struct error *error);
/* Sends SIGTERM to these nodes' processes. cluster_poll_exit reports when they exit. */
void cluster_terminate(struct real_cluster *cluster, node_set nodes);
/* Waits until each node responds directly and is ready (experiment.h), and, if a leader is required
 * and the experiment has a leader line, until one node shows it. Fails with -ETIMEDOUT, -ECANCELED,
 * or -ECHILD and the log tail if a node or severd exited. */
[[nodiscard]]
int cluster_wait_ready(struct real_cluster *cluster, bool needs_leader, uint64_t deadline_ns,
                       struct error *error);
/* Works like cluster_node_responds. A node without a system serves once one of its ports is
 * open. */
bool cluster_node_serves(struct real_cluster *cluster, size_t node, uint64_t timeout_ns);
/* Returns whether a running node does not serve, and has none of its ports open. */
bool cluster_node_is_closed(struct real_cluster *cluster, size_t node, uint64_t timeout_ns);
/* The user's client is not asked again once it has called a node ready. This makes Sever ask. */
void cluster_forget_readiness(struct real_cluster *cluster, size_t node);
/* Chooses whether the user's client keeps testing followers that have been ready. */
void cluster_retest_replicas(struct real_cluster *cluster, bool retests);
/* Returns whether a node used to report its role, but does not do so now. If the role is the only
 * request that Sever can send, this tells a node that hangs from one that serves. */
bool cluster_has_lost_role(struct real_cluster *cluster, size_t node);
/* A client without `ready` may call a node ready that is still starting. This gives such nodes some
 * seconds to open a port. They need not, because they may be standbys. */
void cluster_await_ports(struct real_cluster *cluster, node_set nodes);
/* Fails with -ECHILD if a node or severd has exited. The waits of the startup call this. */
[[nodiscard]]
int cluster_check_alive(struct real_cluster *cluster, struct error *error);
/* Returns how long the node had needed to become ready, or 0 if it is adopted. */
uint64_t cluster_node_start_ns(const struct real_cluster *cluster, size_t node);
/* Returns whether the node responds to a ping that bypasses severd. */
bool cluster_node_responds(struct real_cluster *cluster, size_t node, uint64_t timeout_ns);
/* Requests the node's status (driver.h), bypassing severd. Returns 0 or a negative errno. */
[[nodiscard]]
int cluster_query_info(const struct real_cluster *cluster, size_t node, uint64_t timeout_ns,
                       struct text *info);

struct wire_client *cluster_client(struct real_cluster *cluster);
/* Returns our end of the channel to severd (proxy/api/supervisor.h), which may be closed. */
struct wire_channel *cluster_channel(struct real_cluster *cluster);
/* Returns the token that requests to the control port must carry. */
const char *cluster_token(const struct real_cluster *cluster);
/* Appends a description such as "127.20.7.0/24". */
void cluster_describe_network(const struct real_cluster *cluster, struct text *out);
/* Appends lines that explain how the user can get a shell in a node. */
void cluster_describe_access(const struct real_cluster *cluster, struct text *out);
size_t cluster_node_count(const struct real_cluster *cluster);
size_t cluster_client_node_count(const struct real_cluster *cluster);
const char *cluster_node_name(const struct real_cluster *cluster, size_t node);
enum cluster_node_state cluster_node_state(const struct real_cluster *cluster, size_t node);
/* Returns the address at which clients reach each node, with the workload's port. */
const struct address *cluster_public_addresses(const struct real_cluster *cluster);
/* Returns 0 if there is none. */
uint16_t cluster_sentinel_port(const struct real_cluster *cluster, size_t node);
/* Returns the nodes that run a Redis Sentinel, which are known once the cluster is ready. */
node_set cluster_sentinels(const struct real_cluster *cluster);
/* Returns the client programs of `system: client`, and otherwise NULL. */
struct programs *cluster_programs(const struct real_cluster *cluster);
/* Appends the last line that the client programs of each node wrote to standard error. */
void cluster_append_client_log_tails(const struct real_cluster *cluster, struct text *out);
/* Returns the address at which the node itself listens. Any thread may call this. The pointer
 * changes when an adopted node restarts, because the node then has a new network namespace. */
const struct address *cluster_private_address(const struct real_cluster *cluster, size_t node);
/* Returns the source address of each client, or NULL if clients need not bind to one. */
const struct address *cluster_client_addresses(const struct real_cluster *cluster);
/* From now on, sockets that the calling thread and its later threads open belong to this node,
 * which they reach directly, or to this client. Any thread may call these. They matter only in a
 * lab, because addresses suffice elsewhere. They return -ESRCH if severd is gone. */
[[nodiscard]]
int cluster_go_to_node(const struct real_cluster *cluster, size_t node, struct error *error);
[[nodiscard]]
int cluster_go_to_client(const struct real_cluster *cluster, unsigned client, struct error *error);
/* Adds the node, and the clients that are cut with it, to a group of a partition. */
void cluster_append_side(const struct real_cluster *cluster, size_t node, json_t *group);
/* Returns the IP address to which the node's processes bind. The cluster owns the string. */
const char *cluster_node_address(const struct real_cluster *cluster, size_t node);
/* Returns bytes, or -1 if there is no log. Process 0 is the command, and the sidecars follow it. */
int64_t cluster_node_log_size(const struct real_cluster *cluster, size_t node, size_t process);
/* Appends what the node's command has logged after *position, and advances that. It may stop
 * after CLUSTER_LOG_PART_BYTES. Returns false if it had to skip a part of a long log. */
enum { CLUSTER_LOG_PART_BYTES = 1 << 20 };
bool cluster_read_log(const struct real_cluster *cluster, size_t node, uint64_t *position,
                      struct text *out);
/* the PID of its command */
pid_t cluster_node_pid(const struct real_cluster *cluster, size_t node);
/* Returns the wait status of a node that is CLUSTER_DOWN. It is that of the node's command, or of
 * the sidecar process whose exit ended the node. */
int cluster_node_status(const struct real_cluster *cluster, size_t node);
/* Returns why a fault can have no effect in this kind of cluster, or NULL. */
const char *cluster_fault_useless(enum experiment_network network,
                                  const struct ruleset_fault *fault);
/* Returns why severd cannot inject a fault on this machine, or NULL. */
const char *cluster_fault_unavailable(const struct real_cluster *cluster,
                                      const struct ruleset_fault *fault);
/* Fails with -EOPNOTSUPP if the step may select a node that cannot be killed, paused, resumed or
 * restarted as it requires. Also checks that the step's program exists. */
[[nodiscard]]
int cluster_check_step(const struct real_cluster *cluster, const struct experiment_step *step,
                       struct error *error);
/* Returns severd's response to GET /v1/status at its start. The cluster owns it. */
json_t *cluster_severd_status(const struct real_cluster *cluster);

/* These implement `signal` and `confirm` of chaos/nemesis/cluster.h. A signal reaches everything
 * that the node's command has started, even if it has left its process group or its parent. They
 * return -ECHILD if a node had just ended by itself, and -EBUSY if it still responds after a kill
 * or a pause. */
[[nodiscard]]
int cluster_signal(struct real_cluster *cluster, const struct experiment_step *step, node_set nodes,
                   struct error *error);
[[nodiscard]]
int cluster_confirm(struct real_cluster *cluster, const struct experiment_step *step, size_t node,
                    struct cluster_outcome *outcome, struct error *error);
/* Starts a node again, and first kills it if it runs. The node must not be an adopted one. It is
 * ready when cluster_node_responds says so. */
[[nodiscard]]
int cluster_restart(struct real_cluster *cluster, size_t node, struct error *error);
/* Returns whether a process of the node listens on the workload's port. If none does, it appends
 * that to `evidence`. */
bool cluster_has_server(struct real_cluster *cluster, size_t node, struct text *evidence);
/* Returns whether each process of the node reads the node's clock or is listed in `except`. Appends
 * to `evidence` how each one is shifted, or why it is not. */
bool cluster_reads_clock(const struct real_cluster *cluster, size_t index,
                         const struct experiment_programs *except, struct text *evidence);
/* This does the same without a cluster, for the descendants of `root` and this clock page. */
bool cluster_descendants_read_clock(pid_t root, const char *page,
                                    const struct experiment_programs *except,
                                    struct text *evidence);

/* Returns a node that exited by itself since the last call, or -1. `what` (CLUSTER_EXIT_TEXT_MAX
 * bytes) gets how it exited and its log tail. cluster_node_status returns the status. */
int cluster_poll_exit(struct real_cluster *cluster, char *what, size_t size);
/* Plans the restart of a node that has just exited, and returns true, if the restart policy asks
 * for one. The node counts as running, and a later cluster_poll_exit starts its processes. */
bool cluster_apply_restart_policy(struct real_cluster *cluster, size_t node);
/* Appends a line for each node that was restarted or skipped before the cluster was ready. */
void cluster_warn_of_startup(const struct real_cluster *cluster, struct text *warnings);
/* Kills all nodes at the end of the run, unless they are adopted. cluster_poll_exit still reports
 * those that had already exited by themselves. */
void cluster_end_nodes(struct real_cluster *cluster);
/* Pauses nodes that are about to be killed together, so that none exits because another has. */
void cluster_halt_nodes(struct real_cluster *cluster, node_set nodes);
/* If a node has ended in a segmentation fault or an abort before the workload, this describes that
 * and returns its signal. Otherwise it returns 0. */
int cluster_find_start_crash(const struct real_cluster *cluster, struct text *description);
/* Works like cluster_poll_exit, but finds a process that crashed (by SIGSEGV, SIGABRT or the like)
 * while the node's command kept running, because it is one of several or was restarted. This needs
 * Linux 6.15, and a process that has lived for a second. */
int cluster_poll_crash(struct real_cluster *cluster, char *what, size_t size);
/* Fails with -ECHILD if severd has ended, and with -EIO if the server of a disk has. */
[[nodiscard]]
int cluster_check_severd(struct real_cluster *cluster, struct error *error);
/* Fails if a limit of the private view has ended a node. The previous function includes this. */
[[nodiscard]]
int cluster_check_view(const struct real_cluster *cluster, struct error *error);
/* Fails with -EREMOTE if an established TCP connection bypasses severd. On routes, that is one from
 * a node to another node's private address, or to a route from an address that is not the node's
 * own. A lab cannot be bypassed. */
[[nodiscard]]
int cluster_check_bypass(struct real_cluster *cluster, struct error *error);
/* Returns whether the network of a lab node has a TCP or UDP socket at this moment. */
bool cluster_has_sockets(const struct real_cluster *cluster, size_t node);
/* Appends a line for each Unix socket or written file that several nodes have open at this moment,
 * unless an earlier call has reported it. */
void cluster_warn_of_shared_files(struct real_cluster *cluster, struct text *warnings);
/* If the nodes have never exchanged a packet, this appends a line about a partition that therefore
 * cut nothing between them, and one about the likely reason. Each is given only once. */
void cluster_warn_of_silence(struct real_cluster *cluster, bool was_partitioned,
                             struct text *warnings);
/* Appends a line for each log that has exceeded its size limit. Sets intact_bytes[node] to the
 * length of the part that has kept its offsets, if that node's own log is one of them. */
void cluster_warn_of_long_logs(const struct real_cluster *cluster, struct text *warnings,
                               uint64_t *intact_bytes);
/* Checks that no packet bypassed severd since the last call (-EREMOTE), and that only steps started
 * adopted nodes (-ECHILD). `faulty` says that a cut or fault was active meanwhile. */
[[nodiscard]]
int cluster_check_interception(struct real_cluster *cluster, bool faulty, struct error *error);

#endif
