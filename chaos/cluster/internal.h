/* Declares what the files of this directory share. */
#ifndef SEVER_CHAOS_CLUSTER_INTERNAL_H
#define SEVER_CHAOS_CLUSTER_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "chaos/cluster/cluster.h"
#include "chaos/cluster/crash.h"
#include "chaos/cluster/health.h"
#include "chaos/cluster/nodes.h"
#include "chaos/cluster/published.h"
#include "chaos/cluster/services.h"
#include "chaos/cluster/severd.h"
#include "chaos/cluster/store_roles.h"
#include "chaos/driver/external/programs.h"
#include "chaos/experiment/placeholders.h"
#include "chaos/process/process.h"
#include "proxy/base/monotonic.h"
#include "proxy/wire/token.h"

struct experiment;

#define CONTROL_TIMEOUT_NS (15 * NS_PER_S) /* This is enough even on a busy machine. */

/* A node that can move gets a new location with each restart. Other threads may still use an
 * earlier one, so all are kept unchanged until the end of the run. */
struct cluster_location {
    int network;            /* a descriptor of its namespace, or 0 if clients do not enter it */
    struct address address; /* its address, with the workload's port */
    pid_t pid;              /* its main process, or 0 if that is unknown */
    int process;            /* a pidfd of that process, or -1 */
    struct cluster_location *before;
};

/* A thread that tests whether a paused node is silent. That takes 100 ms, in which the timeline
 * must go on. */
struct cluster_silence_test {
    struct real_cluster *cluster; /* This is NULL while there is no thread. */
    size_t node;
    pthread_t thread;
    uint64_t paused_ns;
    bool serves;
    atomic_bool done;
};

struct cluster_sidecar { /* a process that runs beside a node's command */
    struct process process;
    char **arguments;
    char *log_path;
};

struct cluster_node {
    struct cluster_silence_test silence_test;
    struct health health;
    struct service_state service;
    struct published_ports published;
    char *resolver_directory; /* If this is set, its clients look up names with these files. */
    char *directory;
    char *log_path;
    _Atomic int state;                    /* an enum cluster_node_state, which other threads read */
    int status;                           /* the wait status of the first process that exited */
    char exit_message[CHECK_MESSAGE_MAX]; /* what that process gave as the reason */
    int exit_signal;                      /* its result of crash_reason_find_signal */
    size_t early_restarts;                /* how often that happened before the cluster was ready */
    bool was_skipped; /* It is optional, and the start order stopped waiting for it. */
    struct restart_count restarts;
    struct address private_address;
    /* the inodes of its listening sockets at the last cluster_has_closed_port */
    uint32_t *listeners;
    size_t listener_count;
    bool must_listen;                          /* See cluster_is_watched_by_listener. */
    struct cluster_location *_Atomic location; /* This is NULL if the node never moves. */
    uint64_t start_ns;                 /* how long it took to become ready for the first time */
    _Atomic uint64_t since_ns;         /* when its state last changed */
    _Atomic uint64_t unanswered_ns;    /* since when the observer has awaited its status, or 0 */
    _Atomic uint64_t answered_ns;      /* when the observer sent the last query that it answered */
    _Atomic uint64_t claim_changed_ns; /* when the nemesis saw it gain or lose the lead */
    uint64_t seen_ready_ns;            /* when a wrap last found it ready */
    _Atomic uint64_t led_ns, followed_ns; /* when it last reported that it leads, or another role */
    atomic_bool is_cold_standby;          /* It counts as ready although its ports are closed. */
    atomic_bool was_cold_standby;
    atomic_bool has_reported_role;
    atomic_bool needs_ping;     /* The observer has to find out whether it serves again. */
    atomic_bool has_opened_tcp; /* One of its TCP ports has been open at some time. */
    atomic_bool has_served_udp; /* It has counted as ready with only a UDP port. */
    struct cluster_membership membership; /* as it last reported it; see membership.c */
    _Atomic uint64_t leader_claim;        /* its term plus 1 if it last claimed to lead, or 0 */
    char evidence[CLUSTER_EXIT_TEXT_MAX]; /* the effect of the last signal */
    uint64_t earliest_ns;                 /* See struct cluster_outcome. */

    /* The remaining fields stay empty for an adopted node. */
    struct local_node *local; /* This is private to local/. */
    struct process process;
    struct cluster_sidecar *sidecars;
    size_t sidecar_count;
    char **arguments; /* the expanded command, with the program's absolute path */
    char **environment;
    _Atomic uint64_t restart_ns;   /* when it will be restarted, or 0; other threads read it */
    uint64_t power_lost_ns;        /* when the last power loss stopped its processes */
    pid_t init_pid;                /* the PID of the node init in a lab, and otherwise 0 */
    atomic_bool is_on_standby;     /* It has no processes until it is added as a member. */
    bool runs_as_pid_1;            /* The image's entry point has no init process above it. */
    const struct lab_image *image; /* This and the next are NULL for a node without an image. */
    const json_t *image_configuration;
};

struct real_cluster {
    const struct experiment *experiment;
    char *directory;
    int directory_fd; /* a descriptor of that directory */
    int abort_fd;
    uint64_t seed;
    char **extra_arguments; /* with the values of their secrets */
    size_t extra_count;
    void (*prepare_server)(void);
    char *file_directory;
    char *project; /* the repository around that directory, or else the directory itself */
    struct experiment_words log_patterns;
    uid_t user; /* the user of the nodes' processes, or 0 for our own */
    gid_t group;
    const struct cluster_type *type;
    const struct cluster_backend *backend;
    const struct owned_nodes *owned; /* This and `local` are NULL if the nodes are adopted. */
    void *state;                     /* Only the backend knows its type. */
    int lock_fd;                     /* The reapers keep this descriptor open, unless it is -1. */
    char token[WIRE_TOKEN_MAX];
    cluster_startup_fn play_startup; /* This may be NULL. */
    bool plays_startup; /* That function has been called, and the workload has not begun. */
    void (*notify)(void *context, const char *line); /* This may be NULL. */
    cluster_progress_fn progress;                    /* This may be NULL. */
    void *context;                                   /* the argument of the setup's callbacks */
    size_t client_node_count; /* severd knows these clients as "client-1" and so on. */
    pid_t *client_init_pids;  /* the node init of each, or NULL if they have no namespaces */
    bool lab_was_refused;     /* The machine allows no lab. */
    bool has_explained_silence, has_warned_of_cut;
    struct severd severd;
    char *severd_log;
    struct wire_client *client;
    struct wire_client *step_client; /* It sets the faults of external steps, unless it is NULL. */
    struct wire_channel channel;
    json_t *status;
    struct cluster_node *nodes;
    size_t node_count;
    size_t job_count;                  /* The jobs follow the nodes in `nodes` and `places`. */
    _Atomic uint64_t without_sentinel; /* These nodes hold data, and others run the Sentinels. */
    struct local_cluster *local;       /* This is private to local/. */
    /* If the nodes cannot reach the host's network, this lists what they can reach (inherit.h). */
    struct text reachable_hosts;
    struct crash_watch crashes;
    struct cluster_command *commands; /* the commands of `run` steps, latest first */
    struct resp_client *requests[CLUSTER_REQUESTS_MAX]; /* the connections of steps such as `add` */
    struct members *members;          /* NULL unless the membership has commands */
    struct template_place *places;    /* the addresses of each node, for placeholders */
    struct address *public_addresses; /* one for each node */
    /* the client programs of `system: client`, then of each probe */
    struct cluster_clients *clients;
    size_t refused_logins;
    struct process load;       /* the workload's command */
    struct programs *programs; /* the client programs of `system: client`, or NULL */
    struct store_roles store_roles;
    struct address *client_addresses; /* the source address of each client, or NULL */
    struct text view_failure;         /* See cluster_check_view. */
};

/* Index 0 is the node's command, and the sidecar processes follow it. */
static inline struct process *cluster_process_at(struct cluster_node *node, size_t index)
{
    return index ? &node->sidecars[index - 1].process : &node->process;
}

static inline const char *cluster_log_path_at(const struct cluster_node *node, size_t index)
{
    return index ? node->sidecars[index - 1].log_path : node->log_path;
}

/* Starts the run's own severd. This implements `connect` of struct cluster_backend. */
[[nodiscard]]
int cluster_start_severd(struct real_cluster *cluster, const struct cluster_setup *setup,
                         struct error *error);
/* Creates the node's directories, and sets its `directory` and `log_path`. */
[[nodiscard]]
int cluster_make_directories(struct real_cluster *cluster, size_t node, struct error *error);
void cluster_set_state(struct cluster_node *node, enum cluster_node_state state);
void cluster_end_silence_test(struct cluster_node *node);
void cluster_free_nodes(struct real_cluster *cluster);
/* Works like environment_inherit, but omits the proxies that the nodes' network cannot reach. */
void cluster_inherit_environment(const struct real_cluster *cluster, const char *user,
                                 char ***words);
void cluster_kill_sidecars(struct cluster_node *node);
/* Returns the exit status in a wait status, or -1 if a signal ended the process. */
int cluster_exit_status(int wait_status);
/* Counts a restart before the cluster is ready. `what` describes the exit. */
void cluster_note_early_restart(struct real_cluster *cluster, size_t node, const char *what);
/* This implements `plan_restart` of chaos/nemesis/cluster.h. */
void cluster_plan_restart(struct real_cluster *cluster, size_t node, uint64_t at_ns);
/* Writes a path below the cluster's directory, by way of its open descriptor, into `buffer`
 * (PATH_MAX bytes), and returns it. */
const char *cluster_own_path(const struct real_cluster *cluster, const char *path, char *buffer);
/* Appends the last line of a log that is not empty, if there is one, to a message. */
void cluster_append_log_tail(const struct real_cluster *cluster, const char *path,
                             struct text *message);
/* Adds advice to the error of a node that did not start, if its logs show that it may have tried to
 * listen on an address that a route occupies. */
void cluster_explain_busy_port(const struct real_cluster *cluster, size_t node,
                               struct error *error);
/* Works like cluster_append_log_tail, but prefers a panic or assertion of this process. Unless
 * `node` is NULL, this also sets its exit_message and exit_signal for that wait status. */
void cluster_append_exit_reason(const struct real_cluster *cluster, const struct process *process,
                                const char *path, int status, struct cluster_node *node,
                                struct text *description);
/* Waits during the startup. Returns -ECANCELED if the run is interrupted. */
[[nodiscard]]
int cluster_pause(const struct real_cluster *cluster, int pause_ms, struct error *error);
/* Returns whether the nodes that wait for this one to be healthy may start. The second function
 * explains why not, and returns -ETIMEDOUT. */
bool cluster_has_started(struct real_cluster *cluster, size_t node);
[[nodiscard]]
int cluster_report_not_started(struct real_cluster *cluster, size_t node, struct error *error);
/* Returns whether neither a driver nor a known port shows when the node has restarted. If it had a
 * listening socket at first, it must then have one again. Only the main thread can check that. */
bool cluster_is_watched_by_listener(const struct real_cluster *cluster, size_t node);
/* These connect to the node's ports directly, and return whether all or any of them are open. */
bool cluster_ports_are_open(struct real_cluster *cluster, size_t node, uint64_t timeout_ns);
bool cluster_any_port_is_open(struct real_cluster *cluster, size_t node, uint64_t timeout_ns);
/* Returns whether a UDP socket is bound to one of the node's ports. */
bool cluster_any_udp_port_is_open(struct real_cluster *cluster, size_t node);
bool cluster_udp_ports_are_open(struct real_cluster *cluster, size_t node);
/* Returns those of the ports on which the node listens. It makes no connection. Both sets have one
 * bit for each entry of the cluster's `ports`. */
uint64_t cluster_find_listening(struct real_cluster *cluster, size_t node, uint64_t ports);
/* Returns whether all sockets that listened on the workload's port at the last call are closed,
 * even if new ones listen now. It makes no connection. */
bool cluster_has_closed_port(struct real_cluster *cluster, size_t node);
/* Returns false for a node that has no role and no data, such as a witness. */
bool cluster_is_queried(const struct real_cluster *cluster, size_t node);
/* Returns whether the node runs a Redis Sentinel and holds no data. */
bool cluster_is_sentinel(const struct real_cluster *cluster, size_t node);
/* If there are such nodes, this finds out which of the others have no Sentinel. */
void cluster_find_sentinels(struct real_cluster *cluster, uint64_t timeout_ns);
/* Returns whether the node listens on any TCP port. For an adopted one, only `ports` count. */
bool cluster_listens(struct real_cluster *cluster, size_t node, uint64_t timeout_ns);
uint16_t cluster_workload_port(const struct experiment *experiment, size_t node);
/* Derives the node's public and private address from its place. */
void cluster_set_addresses(struct real_cluster *cluster, size_t node);

/* Raises the limit on open files for the workload's clients. Fails with -EMFILE if the hard limit
 * is too low. */
[[nodiscard]]
int cluster_raise_file_limit(const struct experiment *experiment, struct error *error);

/* Returns whether the experiment's directory must be made visible below a private one. */
bool cluster_shows_file_directory(const struct real_cluster *cluster);
/* Refuses a file that `private` hides. A relative name is in the experiment's directory. */
[[nodiscard]]
int cluster_check_visible(const struct real_cluster *cluster, const char *name,
                          struct error *error);
/* Checks each word of a client's command that names a program or a file beside the experiment. */
[[nodiscard]]
int cluster_check_words_visible(const struct real_cluster *cluster, const char *text,
                                struct error *error);

/* Configures the client programs of `system: client` and of the probes, if there are any. */
[[nodiscard]]
int cluster_clients_prepare(struct real_cluster *cluster, struct error *error);
/* Moves on to the system's next login if a starting node refuses the current one. */
void cluster_try_next_login(struct real_cluster *cluster, size_t node);
/* Points the client programs to the node's new address and network namespace. This does nothing
 * before cluster_clients_prepare. */
[[nodiscard]]
int cluster_clients_move(struct real_cluster *cluster, size_t node, int network,
                         struct error *error);
/* Finds a program beside the experiment's file or in PATH. `what` is the place of an error. */
[[nodiscard]]
char *cluster_find_client_program(const struct real_cluster *cluster, const char *name,
                                  const char *what, struct error *error);
/* Adds SEVER_USER and SEVER_PASSWORD if sever was given them, and sever's own environment. */
void cluster_add_client_environment(const struct real_cluster *cluster, char ***environment);
void cluster_clients_free(struct real_cluster *cluster);

/* Looks up `cluster.user`, which applies only if sever runs as root. */
[[nodiscard]]
int cluster_find_user(struct real_cluster *cluster, struct error *error);
/* Reads one of a node's `files`, with `directory` as its {dir}. The caller frees *expanded. */
[[nodiscard]]
int cluster_expand_file(const struct real_cluster *cluster, size_t node, const char *directory,
                        const char *name, char **expanded, struct error *error);
/* Works like process_find_program, but follows the experiment's `paths`. */
[[nodiscard]]
char *cluster_find_program(const struct real_cluster *cluster, const char *name,
                           struct error *error);
/* Replaces the first argument by the program's path, for a node or for CLUSTER_HOST. A program in
 * an image is looked up only when it starts. `what` is the place of an error, or NULL. */
[[nodiscard]]
int cluster_resolve_program(const struct real_cluster *cluster, size_t node, char **arguments,
                            const char *what, struct error *error);
[[nodiscard]]
int cluster_prepare_program(struct real_cluster *cluster, size_t i,
                            const struct experiment_words *words, const char *what,
                            const char *log_name, char ***arguments, char **log,
                            struct error *error);

/* ---- waits ----------------------------------------------------------------------------------- */

struct cluster_wait {
    const char *what;
    uint64_t began_ns, reported_ns; /* These are 0 until the first report. */
};
/* Call this repeatedly. Every two seconds it reports how long the wait has lasted. */
void cluster_report_wait(const struct real_cluster *cluster, struct cluster_wait *wait);
/* Works like cluster_report_wait, and quotes the last line of the log. */
void cluster_report_wait_with_log(const struct real_cluster *cluster, struct cluster_wait *wait,
                                  const char *log);
/* Sends severd a request that may take long. It reports progress, and can be interrupted. */
[[nodiscard]]
int cluster_send_slow_request(struct real_cluster *cluster, const char *what, const char *method,
                              const char *path, json_t *body, json_t **response,
                              struct error *error);

#endif
