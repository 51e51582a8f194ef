/* What the files of this folder share. */
#ifndef SEVER_CHAOS_LAB_INTERNAL_H
#define SEVER_CHAOS_LAB_INTERNAL_H

#include <stdatomic.h>

#include "chaos/client/programs.h"
#include "chaos/lab/crash.h"
#include "chaos/lab/lab.h"
#include "chaos/lab/subnet.h"
#include "chaos/process/process.h"
#include "chaos/timeline/template.h"
#include "proxy/base/monotonic.h"
#include "proxy/wire/lab.h"
#include "proxy/wire/token.h"

#define CONTROL_TIMEOUT_NS (15 * NS_PER_S) /* also on a busy machine */

struct lab_also { /* a further process of a node */
    struct process process;
    char **arguments;
    char *log_path;
};

/* Where an adopted node is, until it is started again. Other threads may still be at earlier ones,
 * so all are kept, unchanged, to the end. */
struct lab_site {
    int network;            /* its namespace, open */
    struct address address; /* with the workload's port */
    pid_t pid;              /* 0: of a bare namespace */
    int process;            /* pidfd of that */
    struct lab_site *before;
};

struct lab_node {
    struct process process;
    struct lab_also *also;
    size_t also_count;
    char **init; /* NULL: none */
    char *init_log;
    char **arguments; /* expanded, [0] absolute */
    char **environment;
    struct process_clock clock;
    char *directory;
    char *log_path;
    _Atomic int state; /* enum lab_node_state; observers read it */
    int status;        /* wait status of what ended first, once it is LAB_DOWN */
    struct address private_address;
    uint32_t *listeners; /* their inodes, at the last lab_has_closed_port */
    size_t listener_count;
    struct lab_site *_Atomic site; /* NULL: it is not adopted */
    pid_t home;                    /* in a lab: its first process; else 0 */
    _Atomic uint64_t since_ns;     /* when something was last done to it */
};

struct lab {
    const struct experiment *experiment;
    char *directory;
    int folder; /* the same, open */
    uint64_t seed;
    char *const *extra_arguments;
    size_t extra_count;
    int abort_fd;
    char *file_folder;
    uid_t user; /* of the nodes' processes; 0: as we are */
    gid_t group;
    const struct network *network;
    struct subnet subnet;      /* of routes; the lock is -1 without */
    const char *wanted_subnet; /* of a lab; "": the default */
    char lab_subnet[WIRE_LAB_ADDRESS_MAX];
    char token[WIRE_TOKEN_MAX];
    lab_progress_fn progress; /* NULL: none */
    lab_adoption_fn on_adoption;
    void *context;           /* of both */
    struct adopted *adopted; /* NULL: the nodes are ours */
    pid_t *client_homes;     /* of a lab's client nodes */
    size_t client_node_count;
    struct process severd;
    char *severd_log;
    struct wire_client *client;
    json_t *status;
    struct lab_node *nodes;
    size_t node_count;
    struct crash_watch crashes;
    struct template_place *places;    /* per node */
    struct address *public_addresses; /* per node */
    struct lab_clients *clients;      /* of system: client */
    struct programs *programs;        /* theirs */
    struct address *client_addresses; /* per client; NULL: they are where lab_go_to_client goes */
};

/* Sets its directory and log_path. */
int lab_make_folders(struct lab *lab, size_t node, struct error *error);
void lab_set_state(struct lab_node *node, enum lab_node_state state);
void lab_free_nodes(struct lab *lab);
/* Its command, and what runs beside that. */
int lab_start_node(struct lab *lab, size_t node, struct error *error);
/* What is at a path below the lab's directory, as this process opens it: by the open folder.
 * Returns buffer, which is of PATH_MAX bytes. */
const char *lab_own_path(const struct lab *lab, const char *path, char *buffer);
/* Appends the last line of a log that is not empty, if there is one, to a message. */
void lab_append_log_tail(const struct lab *lab, const char *path, struct text *message);
/* Before all are ready: -ECHILD when a node or severd is gone. */
int lab_check_alive(struct lab *lab, struct error *error);
/* Whether all ports of a node take connections, asked there. */
bool lab_ports_are_open(struct lab *lab, size_t node, uint64_t timeout_ns);
/* Whether the sockets that listened on the workload's port there at the last call are all closed,
 * also if others listen now. No connection is made. */
bool lab_has_closed_port(struct lab *lab, size_t node);
/* The port number that the workload uses. */
uint16_t lab_workload_port(const struct experiment *experiment);

/* limits.c: -EMFILE when this machine can't have so many clients. */
int lab_make_room(const struct experiment *experiment, struct error *error);

/* private.c: whether the experiment's directory must be made visible below a private one. */
bool lab_shows_file_folder(const struct lab *lab);
/* Refuses a file that `private` hides. A relative name is in the experiment's directory. */
int lab_check_visible(const struct lab *lab, const char *name, struct error *error);
/* Checks each word of a client's command that names a program or a file beside the experiment. */
int lab_check_words_visible(const struct lab *lab, const char *text, struct error *error);

/* clients.c: the programs of system: client. Nothing without one. */
int lab_clients_prepare(struct lab *lab, struct error *error);
/* The node has another place, in this network namespace. Nothing before they are prepared. */
int lab_clients_move(struct lab *lab, size_t node, int network, struct error *error);
void lab_clients_free(struct lab *lab);

/* launch.c: what is written and run before a node's processes start, and what runs beside its
 * command. All of it is worked out by lab_launch_prepare, which starts nothing. */
int lab_launch_find_user(struct lab *lab, struct error *error);
int lab_launch_prepare(struct lab *lab, size_t node, struct error *error);
void lab_launch_free(struct lab_node *node);
int lab_launch_prepare_program(struct lab *lab, size_t i, const struct experiment_words *words,
                               const char *what, const char *log_name, char ***arguments,
                               char **log, struct error *error);
/* visits: when it ends, what runs in the node goes on, also what has lost its parent. */
int lab_launch_beside(const struct lab *lab, const struct lab_node *node, char *const *arguments,
                      const char *log_path, bool visits, struct process *process,
                      struct error *error);
int lab_launch_also(struct lab *lab, size_t node, struct error *error);
void lab_launch_kill_also(struct lab_node *node);
/* The first of them that has ended; NULL when all run. */
struct lab_also *lab_launch_poll_also(struct lab_node *node);

/* ---- waits ----------------------------------------------------------------------------------- */

struct lab_wait {
    const char *what;
    uint64_t began_ns, told_ns; /* 0: at the first look */
};
/* Call it again and again: every two seconds it tells for how long. */
void lab_tell_wait(const struct lab *lab, struct lab_wait *wait);
/* A request to severd that is such a wait, and can be interrupted. */
int lab_ask_patiently(struct lab *lab, const char *what, const char *method, const char *path,
                      json_t *body, json_t **answer, struct error *error);

#endif
