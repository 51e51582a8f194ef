/* Declares what the files of this directory share. */
#ifndef SEVER_CHAOS_CLUSTER_INTERNAL_H
#define SEVER_CHAOS_CLUSTER_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "chaos/cluster/cluster.h"
#include "chaos/cluster/crash.h"
#include "chaos/cluster/process/process.h"
#include "chaos/cluster/subnet.h"
#include "chaos/driver/external/programs.h"
#include "chaos/experiment/placeholders.h"
#include "proxy/base/monotonic.h"
#include "proxy/wire/lab.h"
#include "proxy/wire/token.h"

struct experiment;

#define CONTROL_TIMEOUT_NS (15 * NS_PER_S) /* also on a busy machine */

struct cluster_also { /* a further process of a node */
    struct process process;
    char **arguments;
    char *log_path;
};

/* Where an adopted node is, until it is started again. Other threads may still be at earlier ones,
 * so all are kept, unchanged, to the end. */
struct cluster_site {
    int network;            /* its namespace, open; 0 for a pod, which clients do not enter */
    struct address address; /* with the workload's port */
    pid_t pid;              /* 0: of a bare namespace */
    int process;            /* pidfd of that */
    struct cluster_site *before;
};

/* A thread that tests whether a paused node is silent. That takes 100 ms, in which the timeline
 * must go on. */
struct cluster_silence_test {
    struct real_cluster *cluster; /* NULL: there is no thread */
    size_t node;
    pthread_t thread;
    uint64_t paused_ns;
    bool serves;
    atomic_bool done;
};

struct cluster_disk {
    struct text path; /* This leads to the mount from outside the node. It is empty without one. */
    struct text log_path;
    pid_t server; /* This is 0 while there is none, and `socket` is not open then. */
    int socket;
    bool has_failed; /* A server has ended unexpectedly, with the wait status `status`. */
    int status;
    /* The rest outlives a power loss. */
    struct disk_fault fault;
    uint64_t affected_before;
    bool was_written;
    bool is_off;        /* The node has not been started since its power loss. */
    bool serves;        /* The workload has begun, and the node has responded since its start. */
    int64_t serving_ns; /* This is the wall-clock time at which that last became true. */
    int64_t started_ns; /* This is the wall-clock time at which the node was last started. */
    struct disk_interval
        *data_times; /* A file that was last modified in one of these holds data. */
    size_t data_time_count;
    bool has_restarted;                  /* The node was started again after a power loss. */
    bool has_lost_power;                 /* This is true from the first power loss on. */
    bool has_synced;                     /* The node has asked for a sync while it was serving. */
    uint64_t read_marks;                 /* See disks.c. */
    uint64_t damage_count, recent_marks; /* The marks are of the damage since it last served. */
    struct text outside; /* The node writes to this file, which is not on its disk. */
};

struct cluster_node {
    struct cluster_disk disk;
    struct cluster_silence_test silence_test;
    bool dying; /* It was running when it was sent SIGKILL, and has not been awaited yet. */
    struct process process;
    struct cluster_also *also;
    size_t also_count;
    char **init; /* NULL: none */
    char *init_log;
    char **arguments; /* expanded, [0] absolute */
    char **environment;
    struct process_clock clock;
    char *directory;
    char *log_path;
    _Atomic int state; /* enum cluster_node_state; observers read it */
    int status;        /* wait status of what ended first, once it is CLUSTER_DOWN */
    struct address private_address;
    uint32_t *listeners; /* their inodes, at the last cluster_has_closed_port */
    size_t listener_count;
    struct cluster_site *_Atomic site; /* NULL: it is not adopted */
    pid_t home;                        /* in a lab: its first process; else 0 */
    _Atomic uint64_t since_ns;         /* when something was last done to it */
    _Atomic uint64_t unanswered_ns;    /* since when the observer has awaited its status, or 0 */
    _Atomic uint64_t answered_ns;      /* when the observer sent the last query that it answered */
    struct cluster_membership membership; /* as it last reported it; see membership.c */
    char evidence[CLUSTER_EXIT_TEXT_MAX]; /* of the last signal */
    uint64_t earliest_ns;                 /* See struct cluster_outcome. */
};

struct real_cluster {
    const struct experiment *experiment;
    char *directory;
    int directory_fd; /* the same, open */
    uint64_t seed;
    char *const *extra_arguments;
    size_t extra_count;
    int abort_fd;
    char *file_directory;
    uid_t user; /* of the nodes' processes; 0: as we are */
    gid_t group;
    const struct network *network;
    struct subnet subnet;      /* of routes; the lock is -1 without */
    const char *wanted_subnet; /* of a lab; "": the default */
    char cluster_subnet[WIRE_LAB_ADDRESS_MAX];
    char token[WIRE_TOKEN_MAX];
    cluster_progress_fn progress; /* NULL: none */
    cluster_adoption_fn on_adoption;
    void *context;           /* of both */
    struct adopted *adopted; /* NULL: the nodes are ours */
    struct pods *pods;       /* This is set as well if the adopted nodes are pods. */
    pid_t *client_homes;     /* of a lab's client nodes */
    size_t client_node_count;
    struct process severd;
    char *severd_log;
    struct wire_client *client;
    json_t *status;
    struct cluster_node *nodes;
    size_t node_count;
    uint64_t blackout_ns; /* when all nodes were last without power at once, or 0 */
    struct crash_watch crashes;
    struct cluster_command *commands; /* those that `run` steps have started, the latest first */
    struct resp_client *requests[CLUSTER_REQUESTS_MAX]; /* those of steps such as `add` */
    struct template_place *places;                      /* per node */
    struct address *public_addresses;                   /* per node */
    struct cluster_clients *clients; /* those of system: client, and then those of each probe */
    struct process load;             /* the workload's command */
    struct programs *programs;       /* theirs */
    struct address
        *client_addresses; /* per client; NULL: they are where cluster_go_to_client goes */
    char **shared_paths;   /* A warning has already named each of these. */
    size_t shared_count;
};

/* Sets its directory and log_path. */
int cluster_make_directories(struct real_cluster *cluster, size_t node, struct error *error);
void cluster_set_state(struct cluster_node *node, enum cluster_node_state state);
void cluster_end_silence_test(struct cluster_node *node);
void cluster_free_nodes(struct real_cluster *cluster);
/* Its command, and what runs beside that. */
int cluster_start_node(struct real_cluster *cluster, size_t node, struct error *error);
/* Writes a path below the cluster's directory, by way of its open descriptor, into `buffer`
 * (PATH_MAX bytes), and returns it. */
const char *cluster_own_path(const struct real_cluster *cluster, const char *path, char *buffer);
/* Appends the last line of a log that is not empty, if there is one, to a message. */
void cluster_append_log_tail(const struct real_cluster *cluster, const char *path,
                             struct text *message);
/* Before all are ready: -ECHILD when a node or severd is gone. */
int cluster_check_alive(struct real_cluster *cluster, struct error *error);
/* Whether all ports of a node take connections, asked there. */
bool cluster_ports_are_open(struct real_cluster *cluster, size_t node, uint64_t timeout_ns);
bool cluster_any_port_is_open(struct real_cluster *cluster, size_t node, uint64_t timeout_ns);
/* Whether the sockets that listened on the workload's port there at the last call are all closed,
 * also if others listen now. No connection is made. */
bool cluster_has_closed_port(struct real_cluster *cluster, size_t node);
/* Works like cluster_node_answers. A node without a system serves once one of its ports is open. */
bool cluster_node_serves(struct real_cluster *cluster, size_t node, uint64_t timeout_ns);
/* Returns the number of clients that severd knows as "client-1" and so on. */
size_t cluster_count_named_clients(const struct real_cluster *cluster);
/* Returns whether the workload's command reaches the nodes by routes of its own (load.c). */
bool cluster_load_has_routes(const struct real_cluster *cluster);
/* The port number that the workload uses. */
uint16_t cluster_workload_port(const struct experiment *experiment);

/* limits.c: -EMFILE when this machine can't have so many clients. */
int cluster_make_room(const struct experiment *experiment, struct error *error);

/* private.c: whether the experiment's directory must be made visible below a private one. */
bool cluster_shows_file_directory(const struct real_cluster *cluster);
/* Refuses a file that `private` hides. A relative name is in the experiment's directory. */
int cluster_check_visible(const struct real_cluster *cluster, const char *name,
                          struct error *error);
/* Checks each word of a client's command that names a program or a file beside the experiment. */
int cluster_check_words_visible(const struct real_cluster *cluster, const char *text,
                                struct error *error);

/* clients.c: the programs of system: client. Nothing without one. */
int cluster_clients_prepare(struct real_cluster *cluster, struct error *error);
/* The node has another place, in this network namespace. Nothing before they are prepared. */
int cluster_clients_move(struct real_cluster *cluster, size_t node, int network,
                         struct error *error);
/* Finds a program beside the experiment's file or in PATH. `what` is the place of an error. */
char *cluster_find_client_program(const struct real_cluster *cluster, const char *name,
                                  const char *what, struct error *error);
/* Adds SEVER_USER and SEVER_PASSWORD if sever was given them, and sever's own environment. */
void cluster_add_client_environment(char ***environment);
void cluster_clients_free(struct real_cluster *cluster);

/* launch.c: what is written and run before a node's processes start, and what runs beside its
 * command. All of it is worked out by cluster_launch_prepare, which starts nothing. */
int cluster_launch_find_user(struct real_cluster *cluster, struct error *error);
/* Works like process_find_program, but follows the experiment's `paths`. */
char *cluster_find_program(const struct real_cluster *cluster, const char *name,
                           struct error *error);
int cluster_launch_prepare(struct real_cluster *cluster, size_t node, struct error *error);
void cluster_launch_free(struct cluster_node *node);
int cluster_launch_prepare_program(struct real_cluster *cluster, size_t i,
                                   const struct experiment_words *words, const char *what,
                                   const char *log_name, char ***arguments, char **log,
                                   struct error *error);
/* visits: when it ends, what runs in the node goes on, also what has lost its parent. */
int cluster_launch_beside(const struct real_cluster *cluster, struct cluster_node *node,
                          char *const *arguments, const char *log_path, bool visits,
                          struct process *process, struct error *error);
int cluster_launch_also(struct real_cluster *cluster, size_t node, struct error *error);
void cluster_launch_kill_also(struct cluster_node *node);
/* The first of them that has ended; NULL when all run. */
struct cluster_also *cluster_launch_poll_also(struct cluster_node *node);

/* ---- waits ----------------------------------------------------------------------------------- */

struct cluster_wait {
    const char *what;
    uint64_t began_ns, reported_ns; /* 0: at the first look */
};
/* Call this repeatedly. Every two seconds it reports how long the wait has lasted. */
void cluster_report_wait(const struct real_cluster *cluster, struct cluster_wait *wait);
/* A request to severd that is such a wait, and can be interrupted. */
int cluster_ask_patiently(struct real_cluster *cluster, const char *what, const char *method,
                          const char *path, json_t *body, json_t **answer, struct error *error);

/* Sets *path to a file outside the run's directory that the node has open for writing, and that was
 * modified after the wall-clock time `since_ns`, if there is one. */
void cluster_find_outside_file(const struct real_cluster *cluster, size_t node, int64_t since_ns,
                               struct text *path);

#endif
