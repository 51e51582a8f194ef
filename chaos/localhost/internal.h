/* Declares what the files of the census share. All functions need its lock. */
#ifndef SEVER_CHAOS_LOCALHOST_INTERNAL_H
#define SEVER_CHAOS_LOCALHOST_INTERNAL_H

#include <limits.h>
#include <linux/seccomp.h>
#include <pthread.h>

#include "chaos/localhost/census.h"
#include "chaos/localhost/host.h"
#include "chaos/localhost/supervision.h"
#include "chaos/process/inheritance.h"
#include "chaos/process/log_writer.h"
#include "proxy/base/hash_table.h"
#include "proxy/clock/clock_page.h"

enum { NODE_NONE = -1, NODE_INHERITED = -2 };
enum { PARTS_MAX = 8, CENSUS_PORTS_MAX = 32, PROGRAM_MISSED_SCANS_MAX = 3, AWAITED_PIPES_MAX = 64 };

struct command {
    char *path, *directory, **arguments, **environment;
    uid_t user;
    gid_t group;
    int64_t began_s;                 /* the wall-clock time of the exec */
    struct inheritance *inheritance; /* This is NULL if Sever has started the node. */
    uint64_t file_arguments;    /* Bit i is set if argument i named an existing file at the exec. */
    bool has_used_input;        /* Its unrecorded input had ended when it opened its first port. */
    int64_t startup_s;          /* It took at most this long to open its first port. */
    struct text first_messages; /* See channels.c. */
};

/* The program matches this pattern of a node, but is not one of its daemons yet (daemons.c). */
struct daemon_match {
    bool is_pending;
    size_t node, pattern;
    unsigned missed_scans;
};

enum { RECENT_BINDS_MAX = 64, KNOWN_SENDERS_MAX = 64 };

struct program_addresses { /* See addresses.c. Each is an IPv4 address in the host's byte order. */
    struct recent_bind {
        uint32_t host;
        uint16_t port; /* This is 0 if the kernel chooses it only when the socket connects. */
        uint32_t inode;
    } binds[RECENT_BINDS_MAX]; /* a ring */
    size_t bind_count;
    uint64_t bound_ns;
    uint32_t servers[EXPERIMENT_NODES_MAX]; /* These are known to belong to separate servers. */
    size_t server_count;
};

struct unbound_sockets { /* See unbound.c. */
    struct held_socket { /* the copy of a new socket of a process with several nodes */
        int fd, node;
        bool is_udp;
        uint32_t inode;
        uint64_t created_ns;
    } *held;
    size_t held_count;
    int changes;          /* This epoll instance becomes readable when one of them connects. */
    int datagrams;        /* See datagrams_open. This is -1 until it is needed. */
    struct known_sender { /* a UDP socket that is not held, at the index that its inode selects */
        uint32_t inode;
        const struct program *program; /* Only the address is used. */
        bool is_unbound;               /* That program has the socket, and has not bound it. */
    } senders[KNOWN_SENDERS_MAX];
    uint64_t search_ns;
    bool has_warned;
};

struct program {
    struct program *parent;
    uint64_t serial;
    pid_t pid;              /* its first process, or 0 for the root of a watch */
    struct command command; /* This is empty for such a root, and for a fork that is a server. */
    const char *name;       /* the name of its file or script */
    int node;
    uint64_t group; /* the serial of the server that stands for its group, or 0 */
    bool is_fixed; /* It was started as the node, so no port can move its descendants to another. */
    bool is_guest; /* It has the node's links and clock, but is not one of its processes. */
    bool serves, is_launcher, is_shared, has_been_part;
    bool has_used_network; /* It has created an IP socket. */
    bool is_cancelled;     /* It was told to exit while it was parked, and so must never serve. */
    bool is_followed;      /* outputs_follow has examined it. */
    ino_t output;          /* a pipe that leads to the launcher's log, or 0 */
    uint32_t bound_socket; /* the inode of the socket that it has bound last */
    unsigned bound_count;
    struct clock_page *page;
    char *page_path;
    int followed; /* The page is a copy of this node's, at this sequence number. */
    uint32_t sequence;
    unsigned missed_scans;
    unsigned supervised_number; /* It is an agent of the node with this number, unless that is 0. */
    uint64_t records_until_ns;  /* Sever looks for its first messages until this time. */
    uint64_t began_ns;
    uint64_t socket_ns; /* It or a descendant has last created an IP socket at this time, or 0. */
    struct daemon_match match;
    struct program_addresses addresses;
};

/* A command that Sever has started has one filter for all its descendants. */
struct watch {
    struct watch *next;
    struct program *root;
    int tracer, listener;
    bool is_starting;
    pid_t starting_parent;  /* This stands in for the reaper until `process` is filled in. */
    bool has_used_network;  /* One of its processes has created an IP socket. */
    struct process process; /* This is empty for a guest and for a visitor. */
    bool is_visitor;        /* See visitors.c. Only a visitor has the members below. */
    pid_t severctl;         /* the parent of its first process */
    int severctl_pidfd;
};

struct endpoint { /* a listening socket */
    struct program *program;
    struct host_port port;
    uint32_t inode;
    uint64_t opened_ns, closed_ns;
    bool lasts, is_listed;
    bool serves_peers, serves_clients; /* unbound.c has seen such a connection. */
    uint64_t unbound_ns; /* An unbound socket of its process has last used it then, or this is 0. */
    enum port_tie tie;   /* See grouping.h. */
    int node;
    int owner; /* the node that lists it among its ports, or NODE_NONE */
};

struct output {
    struct program *program;
    int fd;
    bool is_pipe;
    ino_t inode;
    struct text pending; /* This waits until the program has a node. */
};

enum restart_loss {
    LOSS_NONE,
    LOSS_HARMLESS, /* It cannot keep the server from starting. */
    LOSS_OF_INPUT, /* It matters only if the server reads its standard input. */
    LOSS_SERIOUS,
};

/* This describes Sever's latest restart of a part. */
struct restart {
    enum restart_loss loss; /* This becomes LOSS_NONE once the server has reopened its port. */
    struct text lost;
    int channel;         /* our end of a substitute for a channel to the launcher, or -1 */
    struct text unsent;  /* These messages have yet to be repeated on that channel. */
    uint64_t checked_ns; /* This is 0 until the server has sent a message there. */
    uint64_t waited_ns;  /* It has slept for this long since that message. */
    bool lacks_reader, has_failed, runs_script;
};

/* A process of the cluster has sent a signal that tells the server to exit (stops.c). */
struct stop_request {
    uint64_t until_ns; /* The signal explains an exit until this time. */
    bool is_deliberate;
};

enum part_life {
    PART_ENDED,
    PART_RUNS,    /* It lives until `pid` exits and no other process holds its port. */
    PART_AWAITED, /* It counts as running while the launcher starts it, until `deadline_ns`. */
    PART_DUE,     /* It is a daemon that counts as running until Sever has started it. */
};

/* A node has several parts if the user has grouped separate servers, or if they share a port. */
struct part {
    enum part_life life;
    struct program *origin; /* A restart repeats the command of this server. */
    struct program *current, *parked;
    struct program *server; /* the topmost program that has listened in this life, or NULL */
    struct host_port port;  /* the main port of that program, or of the one in an earlier life */
    pid_t pid;
    int pidfd;
    int status;          /* This applies if the kernel does not report the exit status. */
    int earlier_status;  /* An earlier process of this life has failed with this status, or 0. */
    int signal;          /* Sever has sent this to end the present life, or 0. */
    struct watch *watch; /* This is set if the process is our child. */
    uint64_t ended_ns, deadline_ns;
    uint64_t last_serial; /* This was the latest program when Sever last ended the part. */
    bool is_supervised;   /* The launcher has been seen to restart it. */
    bool is_daemon;       /* See daemons.c. Its failed starts are repeated until `deadline_ns`. */
    bool has_finished;    /* The daemon has exited by itself with status 0. */
    bool has_warned_of_exit;
    struct restart restart;
    struct stop_request stop;
};

struct hosting {              /* See hosted.c and hosted_life.c. */
    struct census_node *host; /* This is NULL unless the node is hosted. */
    uint32_t address;         /* This is 0 unless the node shares its process. */
    int life;                 /* A host counts its restarts here. */
    bool is_told_apart;       /* The sockets of this host get their marks by their addresses. */
    bool has_changed;         /* They need new marks. */
    bool is_signalled;        /* Sever has begun to end this hosted node. */
};

struct census_node {
    struct census *census;
    const char *name;
    struct experiment_server wanted;
    unsigned number;
    struct host_port ports[CENSUS_PORTS_MAX]; /* They include those that are closed by now. */
    size_t port_count;
    struct part parts[PARTS_MAX];
    size_t part_count;
    unsigned found_daemons;           /* Bit i is set once a daemon has matched pattern i. */
    struct census_exit failed_daemon; /* Its status is 0 if there is none to report. */
    bool is_starting_daemons;
    bool is_job;    /* See struct census_node_setup. */
    bool is_held;   /* See census_release. */
    bool has_ended; /* A part has ended with `status` since census_start_node. */
    int status;
    bool was_stopped; /* See census_was_stopped. */
    bool has_warned_of_channel, has_warned_of_supervisor;
    bool is_regrouped; /* See struct census_server. */
    bool is_pinned;    /* A recorded step may name it. */
    enum restart_loss reported_loss;
    struct clock_page *page;
    char *page_path;
    char disk[PATH_MAX]; /* where its disk is mounted, or "" */
    struct log_writer *log;
    struct hosting hosting;
};

/* One scan of /proc serves the surveys of all nodes. */
struct recent_scan {
    struct proc_tree tree;
    int *nodes; /* the node of each process */
    uint64_t version, expiry_ns;
};

struct census {
    struct census_setup setup;
    pthread_mutex_t lock;
    pthread_t thread;
    bool has_thread, stops;
    int wake, clock_changes, sock_diag, visitor_listener;
    ino_t network;
    struct pollfd *polled;
    size_t polled_count, polled_capacity;
    uint64_t tick_ns, collect_ns, changed_ns, searched_ns, serials;
    struct host *host;
    struct watch *watches, *launcher;
    struct program **programs;  /* Some entries are NULL. */
    struct endpoint *endpoints; /* These are open. */
    struct endpoint *closed;    /* The grouping remembers these, of which the oldest is first. */
    struct hold *holds;
    size_t closed_count, hold_count;
    size_t stated_node_count; /* This many nodes existed before the first server. */
    bool needs_regrouping;
    bool records_channels; /* Some program may still get its first messages. */
    uint64_t version;      /* This grows whenever the nodes or their ports may have changed. */
    struct recent_scan recent;
    struct unbound_sockets unbound;
    struct access_source access_source;
    struct access_log accesses;
    ino_t awaited_pipes[AWAITED_PIPES_MAX]; /* a ring of the pipes for which an exec was held */
    size_t awaited_pipe_count;
    struct output *outputs;
    struct census_node nodes[EXPERIMENT_NODES_MAX];
    size_t program_count, endpoint_count, output_count, node_count;
    bool is_random[UINT16_MAX + 1]; /* The kernel has chosen this port for somebody. */
    struct log_writer *log;
    struct text notices;
    char *project;          /* the real path of the setup's project, or NULL */
    char **skipped_scripts; /* Sever has warned of these. */
};

struct call {
    struct seccomp_notif notice;
    struct watch *watch;
    struct program *program;
    pid_t pid;
};

/* This call has not had its response yet (holds.c). */
struct hold {
    struct call call;
    int node; /* The call opens `port` of this node. With NODE_NONE, it is an exec. */
    struct host_port port;
    bool is_stopped;
    int pipe; /* The exec waits for the end of this input, but only until the time below. */
    uint64_t until_ns;
};

static inline int node_index(const struct census_node *node)
{
    return (int)(node - node->census->nodes);
}

/* Starts a command for a node, or with NODE_INHERITED for none. It releases the lock meanwhile. */
[[nodiscard]]
int census_spawn(struct census *census, int node, const struct process_setup *setup,
                 struct watch **watch, struct error *error);

void census_free_node(struct census_node *node);
/* Works like census_vacate. */
void launcher_vacate(struct census_node *node);

/* Returns a listening socket in the caller's network, or -1 with errno set. */
int visitors_listen(pid_t init_pid);
void visitors_accept(struct census *census);
/* Returns the severctl that has started the watch's command if it still runs, or else 0. */
pid_t visitors_find_parent(const struct watch *watch);
/* The sockets of such a caller have no mark, so that no fault applies to them. */
bool visitors_is_outside_nodes(const struct call *call);
/* Returns whether a visitor opens a port that has nothing to do with the nodes. */
bool visitors_is_private_port(const struct census *census, const struct call *call,
                              const struct host_port *port);

void calls_take(struct census *census, struct watch *watch);
void calls_respond(struct census *census, struct call *call);
/* Gives the caller a copy of `fd` with this number, or with -1 as the result of its call. */
[[nodiscard]]
int call_install(const struct call *call, int fd, int number, unsigned flags);

/* Creates a program, and tags the process with it unless `pid` is 0. */
struct program *program_create(struct census *census, struct program *parent, pid_t pid);
void program_free(struct program *program);
struct program *program_with_tag(const struct census *census, uint64_t tag);
/* Returns NULL for a process without a tag. The next four functions accept that. */
struct program *program_of(const struct census *census, pid_t pid);
/* Returns the nearest of the program and its ancestors that does not inherit its node, or NULL. */
const struct program *program_find_head(const struct program *program);
int program_node(const struct program *program);
uint32_t program_mark(const struct census *census, const struct program *program);
bool program_descends(const struct program *program, const struct program *ancestor);
/* Returns the nearest of the program and its ancestors that has a command. */
struct program *program_executed(struct program *program);
const char *program_name(struct program *program);
/* Returns whether it descends from a program that was started as a node, or in one. */
bool program_is_fixed(const struct program *program);
/* Sets the program's node, and gives its descendants the marks and clocks that follow from that. */
void program_assign(struct census *census, struct program *program, int node);
/* Returns the number after this key in /proc/PID/status, or 0. */
long program_read_status(pid_t pid, const char *key);
/* Works like access, and also finds the files that exist only on a node's disk. */
bool programs_can_access(const struct census *census, const char *path, int mode);
/* Returns a copy of a descriptor of the process, or -1. */
int program_borrow_descriptor(pid_t pid, int fd);
void programs_list_processes(const struct census *census, struct proc_tree *tree);
const struct recent_scan *programs_list_recent(struct census *census);
/* Frees the programs that nothing refers to. */
void programs_collect(struct census *census);

void servers_name_program(struct program *program);
/* Sets the tie and the node of a port that is being opened. */
void servers_find_tie(const struct census *census, struct endpoint *endpoint);
bool servers_is_open(const struct census_node *node, const struct host_port *port);
void servers_add_endpoint(struct census *census, struct endpoint endpoint);
void servers_update(struct census *census);
void servers_describe_node(const struct census *census, size_t node, struct census_server *out);
size_t servers_list_new(const struct census *census, struct census_server *servers, size_t room);

void regroup(struct census *census);
/* Returns whether the port is declared for another node than that of its process. */
bool regroup_is_hosted(const struct census *census, const struct endpoint *endpoint);

/* The next three return an address of 127.0.0.0/8, or 0. */
uint32_t addresses_get_loopback(const struct address *address);
/* The socket or its listener must have been bound to it. */
uint32_t addresses_read_bound(int fd);
/* It must be the own address of one of several servers that the process may have. */
uint32_t addresses_get_own(const struct endpoint *endpoint);
void addresses_note_bind(struct program *program, int fd, const struct endpoint *bound);
void addresses_update(struct census *census, bool is_urgent);

/* Returns a packet socket for the present network, or -1. */
[[nodiscard]] int datagrams_open(void);
typedef void (*datagram_fn)(struct census *census, const struct address *from,
                            const struct address *to);
/* Calls fn for each IPv4 datagram that has arrived since the last call. */
void datagrams_read(int fd, datagram_fn fn, struct census *census);

/* Takes over the census's descriptor of a socket that the program has just created. */
void unbound_take_socket(struct census *census, const struct program *program, int fd, bool is_udp);
void unbound_note_bind(struct census *census, const struct endpoint *bound, bool serves);
/* Call this before a bind to a chosen UDP port, which a socket may have had a moment ago. */
void unbound_release_udp_ports(struct census *census);
void unbound_read_datagrams(struct census *census);
void unbound_examine_new_sockets(struct census *census);
void unbound_free(struct unbound_sockets *unbound);
void unbound_update(struct census *census, uint64_t now_ns);

/* Records a call for which clock_filter_is_access is true. */
void accesses_note_call(struct census *census, const struct call *call);
void accesses_update(struct census *census);

/* Returns the node that has this node's processes. */
struct census_node *hosted_resolve(struct census *census, size_t node);
/* Returns the node that lists the port, or NODE_NONE. */
int hosted_find_owner(const struct census *census, const struct endpoint *endpoint);
/* Returns the mark for a socket of the program. With an `fd` of -1, the socket is a new one. */
uint32_t hosted_choose_mark(const struct census *census, const struct program *program, int fd);
/* Returns the endpoint's address if that needs a node of its own, or else 0. */
uint32_t hosted_find_new_address(const struct census *census, const struct endpoint *endpoint);
void hosted_assign(struct census *census, const struct census_server *server, size_t node);
void hosted_update(struct census *census);
/* Frees the hosted nodes of the processes that a test suite has stopped. */
void hosted_forget_stopped(struct census *census);
/* Works like census_start_node, and takes the lock. Returns false unless the node is hosted. */
bool hosted_start(struct census_node *node, struct process *process);

void agents_update(struct census *census);
/* Warns once of a program that may be an agent of the node, but has no peer. */
void agents_warn_of_supervisor(struct census_node *node);
/* Returns the number of the node whose agent is the program or one of its ancestors, or 0. */
unsigned agents_find_number(const struct program *program);
bool agents_is_launcher(const struct program *program);
bool agents_is_user_shell(const struct program *program);

/* The result points into the program, which must have a command. */
struct supervision_command daemons_view_command(const struct program *program);
/* Returns whether the program matches the pattern of a daemon. */
bool daemons_note_exec(struct census *census, struct program *program);
void daemons_update(struct census *census);
bool daemons_has_server_below(const struct census *census, const struct program *program);
/* Returns the topmost process of the tree that runs the program itself, or 0. */
pid_t daemons_find_process(const struct census *census, const struct proc_tree *tree,
                           const struct program *program);
/* Returns the daemon of a node that is the program or one of its ancestors, or NULL. */
const struct part *daemons_find_part(const struct census *census, const struct program *program);
/* Call this if the daemon has ended by itself. */
void daemons_note_exit(struct census_node *node, struct part *part, int status);
/* It releases the lock during each start. */
void daemons_start_due(struct census_node *node, const struct process_setup *setup);

/* Returns whether a call that creates or removes this directory should succeed without an effect.
 * `directory` is a descriptor of the caller, or AT_FDCWD. */
bool mount_points_is_bare(const struct census *census, const struct call *call, int directory,
                          const char *name);

void stops_note_signal(struct census *census, const struct call *call);
/* Returns whether an exit with this wait status is the clean end of a deliberate stop. */
bool stops_is_clean(const struct census *census, const struct part *part, int status);

/* These return whether they have held the call. */
bool holds_take_port(struct census *census, const struct call *call, const struct host_port *port);
bool holds_take_exec(struct census *census, const struct call *call,
                     const struct inheritance *inheritance);
/* Returns a held program with which the launcher has restarted the part, or NULL. */
struct program *holds_find_successor(const struct census_node *node, const struct part *part);
/* Responds to the calls that need not wait any longer. */
void holds_update(struct census *census);
/* Lets the held and parked processes exit that somebody wants to end. */
void holds_cancel_signalled(const struct census *census);
void holds_free(struct census *census);

uint64_t restarts_find_file_arguments(const struct command *command);
bool restarts_has_started_other_node(const struct census_node *node, const struct program *program);
/* Returns the program whose server opens a port if `caller` listens on the socket `inode`. */
struct program *restarts_find_owner(struct program *caller, uint32_t inode);
void restarts_note_listen(struct program *owner, pid_t pid);
/* Returns why Sever cannot repeat the part's command, or NULL. */
const char *restarts_refuse(const struct census_node *node, const struct part *part);
const char *restarts_refuse_command(const struct command *command);
/* Works like census_spawn, with the command of the part's origin. */
[[nodiscard]]
int restarts_spawn(struct census_node *node, struct part *part, struct process_setup setup,
                   struct watch **watch, struct error *error);
bool restarts_take_failure(struct census_node *node, bool is_final, struct text *message);
void restarts_use_command(struct process_setup *setup, const struct command *command);
void restarts_forget(struct restart *restart);
/* Returns the program whose command starts the part's server, apart from any script. */
struct program *restarts_find_server(const struct census_node *node, const struct part *part);

/* Returns the program that a restart repeats, which is the server or its script. */
const struct program *scripts_choose_repeated(const struct census_node *node,
                                              const struct program *server);
/* Returns whether the restart of a server runs a script that also starts the daemon. */
bool scripts_start_daemon(const struct census_node *node, const struct part *daemon);
/* Warns once of each script that a restart of the server skips, unless the user wants that. */
void scripts_warn_of_skipped(const struct census_node *node, const struct program *server);
/* Warns that a restart has run a script, which has ended without opening a port. */
void scripts_warn_of_failure(const struct census_node *node);

void channels_note_exec(struct census *census, struct program *program);
void channels_record(struct census *census);
/* Returns whether the file is the channel to a Node.js parent, and now has a substitute. */
bool channels_replace(struct restart *restart, const struct command *command,
                      struct inherited_file *file);
/* Discards what the server has sent to that substitute, and sends the messages that are due.
 * Kills a server that waits in vain for a response. */
void channels_serve(struct part *part);

/* Returns the tee that reads or has read this output, or NULL. */
struct program *tees_find(const struct census *census, const struct inherited_file *output);
/* Returns whether the program is a tee that copies the output of a running server. */
bool tees_is_of_server(const struct census *census, const struct program *program);
/* Returns the pipe to a new tee, or -1. It releases the lock meanwhile. */
int tees_start(struct census *census, const struct command *command, struct process_setup setup);

enum process_choice {
    PROCESS_ANY,            /* any process of the part */
    PROCESS_WITH_PORT,      /* a process of the part that holds one of the node's ports */
    PROCESS_WITH_MAIN_PORT, /* any process, except for a launcher, that holds the part's port */
};
/* Returns the topmost such process, or 0. */
pid_t holders_find(const struct census_node *node, const struct part *part,
                   enum process_choice choice);
/* Returns a process with which the launcher seems to be restarting the part, or 0. */
pid_t holders_find_rival(const struct census_node *node, const struct part *part);

extern const struct process_group parts_group; /* Its functions take the lock. */
void parts_note_port(struct census *census, const struct endpoint *endpoint);
/* Returns false if the node has no room. */
bool parts_add_daemon(struct census_node *node, struct program *program, pid_t pid);
/* It releases the lock meanwhile. After a failure, the daemon has ended. */
[[nodiscard]]
int parts_start_daemon(struct census_node *node, struct part *part, struct process_setup setup,
                       struct error *error);
/* Removes the parts whose programs have ceased to be topmost servers of the node. */
void parts_drop_departed(struct census_node *node);
/* Returns whether the program looks like a new start of the part's server. */
bool parts_may_succeed(const struct part *part, struct program *program);
void parts_note_exec(struct census *census, struct program *program);
void parts_note_exit(struct census *census, pid_t pid, int status);
/* Notes the parts that have ended, and returns whether all are alive. */
bool parts_update(struct census_node *node);
bool parts_share_command(const struct census_node *node);
void parts_forget(struct census_node *node);

/* Returns NULL after a failure. */
struct clock_page *page_map(const char *path, bool creates);
/* Returns the path of the clock page for a program that is starting. */
const char *page_provide(struct census *census, struct program *program);
void page_free(struct program *program);
void pages_update(struct census *census);

struct log_writer *outputs_open_log(const struct census *census, const char *path);
void outputs_close_log(struct log_writer *writer);
bool outputs_is_launcher_log(const struct program *program, ino_t inode);
void outputs_follow(struct census *census, const struct call *call);
/* Follows only the files to which the process has redirected its output by now. */
void outputs_follow_files(struct census *census, struct program *program, pid_t pid);
void outputs_copy(struct census *census);

#endif
