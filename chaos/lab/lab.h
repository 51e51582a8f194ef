/* The cluster of a run: severd, its ruleset, and one process per node, on loopback addresses of
 * its own (chaos/lab/subnet.h) or in a lab of severd's (chaos/lab/network.h); or nodes that run
 * already, which severd adopts. All functions but lab_node_state, lab_query_info and lab_go_to_...
 * are for the thread that made the lab. */
#ifndef SEVER_CHAOS_LAB_H
#define SEVER_CHAOS_LAB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <jansson.h>

#include "chaos/experiment/experiment.h"
#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"
#include "proxy/fault/ruleset.h"
#include "proxy/wire/client.h"

/* Every two seconds of something that takes long: what, and for how long it has by now. */
typedef void (*lab_progress_fn)(void *context, const char *what, double seconds);

/* Nodes have been adopted: the experiment is to be read again, in place, with them. */
typedef int (*lab_adoption_fn)(void *context, const struct experiment_adoption *adoption,
                               struct error *error);

struct lab_setup {
    const struct experiment *experiment; /* must outlive the lab */
    const char *directory;               /* absolute; exists; everything goes below it */
    int folder; /* a descriptor of it, outliving the lab: what we write and read ourselves is opened
                 * beneath, so that nobody leads us elsewhere by renaming what is above */
    const char *file_folder; /* the experiment's: `files` are found from there */
    uint64_t seed;
    char *const *extra_arguments; /* appended to every node's command */
    size_t extra_count;
    int abort_fd; /* readable: waits end with -ECANCELED */
    const char
        *subnet; /* of network: lab, "10.77.0.0/24" or "10.77.0.0/24,fd77::/64"; NULL: these */
    unsigned control_port;       /* of 127.0.0.1, for severd's API beside its socket; 0: none */
    lab_progress_fn progress;    /* of making the lab and starting its nodes; NULL: nobody asks */
    lab_adoption_fn on_adoption; /* of network: adopt */
    void *context;               /* of both */
};

enum lab_node_state { LAB_DOWN, LAB_RUNNING, LAB_PAUSED };

struct lab;

/* Starts severd and puts nodes, clients and what connects them in force. Call before threads start:
 * in a lab this process may change its user namespace. On failure nothing is left. */
int lab_create(const struct lab_setup *setup, struct lab **lab, struct error *error);
/* Of adopted nodes, last before lab_destroy, which else does it in silence: their cables are whole,
 * and what steps have killed or paused runs. */
int lab_leave(struct lab *lab, struct error *error);
/* Ends everything that was started, and waits until it is gone. */
void lab_destroy(struct lab *lab);

/* Starts every node that is not adopted: its files are written, init runs to its end, and then the
 * processes. `first` answers before the others are begun. -ETIMEDOUT, -ECANCELED, -ECHILD. */
int lab_start_nodes(struct lab *lab, uint64_t deadline_ns, struct error *error);
/* SIGTERM to every node's processes; lab_poll_exit tells when they end. */
void lab_ask_to_end(struct lab *lab);
/* Until each node answers directly, is ready (experiment.h) and, if it is to be led and the
 * experiment names a leader line, one shows it. -ETIMEDOUT, -ECANCELED, or -ECHILD when a node or
 * severd ended, with the end of its log. */
int lab_wait_ready(struct lab *lab, bool led, uint64_t deadline_ns, struct error *error);
/* Asked now, directly. */
bool lab_node_answers(struct lab *lab, size_t node, uint64_t timeout_ns);
/* What a node says of itself (driver.h), asked directly. 0 or negative errno. */
int lab_query_info(const struct lab *lab, size_t node, uint64_t timeout_ns, struct text *info);

struct wire_client *lab_client(struct lab *lab);
/* What requests to the control port must carry. */
const char *lab_token(const struct lab *lab);
/* "127.20.7.0/24", "10.77.0.0/24, each in a network of its own" */
void lab_describe_network(const struct lab *lab, struct text *out);
size_t lab_node_count(const struct lab *lab);
const char *lab_node_name(const struct lab *lab, size_t node);
/* Any thread. */
enum lab_node_state lab_node_state(const struct lab *lab, size_t node);
/* The workload's port of a node: as clients reach it, and the process itself. */
const struct address *lab_public_addresses(const struct lab *lab);
uint16_t lab_sentinel_port(const struct lab *lab); /* 0: none */
/* Of system: client, whose answers they are; else NULL. */
struct programs *lab_programs(const struct lab *lab);
/* What they last wrote to standard error, a line for each node where that is anything. */
void lab_append_client_words(const struct lab *lab, struct text *out);
/* Any thread. Another pointer once an adopted node was started again: its network is new. */
const struct address *lab_private_address(const struct lab *lab, size_t node);
/* Per client of the workload: where it dials from; NULL: any address, from where it is. */
const struct address *lab_client_addresses(const struct lab *lab);
/* What the calling thread, and threads that it starts later, open from now on are sockets of this
 * node, which then reaches itself directly, and of this client of the workload. Any thread; a
 * lab's only, elsewhere the addresses alone tell. -ESRCH when severd is gone. */
int lab_go_to_node(const struct lab *lab, size_t node, struct error *error);
int lab_go_to_client(const struct lab *lab, unsigned client, struct error *error);
/* Adds the node, and the clients that are cut with it, to a group of a partition. */
void lab_append_side(const struct lab *lab, size_t node, json_t *group);
/* Where processes of the node bind and are reached; borrowed. */
const char *lab_node_address(const struct lab *lab, size_t node);
int64_t lab_node_log_size(const struct lab *lab, size_t node); /* in bytes; -1 without a log */
pid_t lab_node_pid(const struct lab *lab, size_t node);        /* of its command */
/* Wait status of its command, or of the further process whose end was the node's, once it is
 * LAB_DOWN. */
int lab_node_status(const struct lab *lab, size_t node);
/* Why a fault can do nothing on this kind of network; NULL when it can. */
const char *lab_fault_useless(enum experiment_network network, const struct ruleset_fault *fault);
/* Why severd can't do it on this machine; NULL when it can. */
const char *lab_fault_unavailable(const struct lab *lab, const struct ruleset_fault *fault);
/* -EOPNOTSUPP when a kill, pause, resume or restart can't be done to a node that it may mean. */
int lab_check_step(const struct lab *lab, const struct experiment_step *step, struct error *error);
/* What severd said about itself at start (GET /v1/status); borrowed. */
json_t *lab_severd_status(const struct lab *lab);

/* Faults on processes; each returns with the proof in evidence ("killed by signal 9 (Killed)",
 * "process 7 is paused"), which is of evidence_size bytes. -EINVAL when the node is not in the
 * state for it, -ECHILD when it had ended by itself just before; kill and pause: -EBUSY when it
 * still answers PING afterwards. They reach all that the node's command started, also what left its
 * group or its parent. */
int lab_kill(struct lab *lab, size_t node, char *evidence, size_t evidence_size,
             struct error *error);
int lab_pause(struct lab *lab, size_t node, char *evidence, size_t evidence_size,
              struct error *error);
int lab_resume(struct lab *lab, size_t node, char *evidence, size_t evidence_size,
               struct error *error);
/* Starts it again (killing it first when it runs). It is ready when lab_node_answers says so. */
int lab_restart(struct lab *lab, size_t node, struct error *error);
/* Whether a process of the node listens on the workload's port. If not, evidence says so. */
bool lab_has_server(struct lab *lab, size_t node, struct text *evidence);
/* Whether each of its processes reads the node's clock, or is one of `except`. evidence: by which
 * means each does, or why not. */
bool lab_reads_clock(const struct lab *lab, size_t index, const struct experiment_programs *except,
                     struct text *evidence);

/* Finds a node that ended by itself since the last call, -1 when none did. what: how it ended, and
 * its last words; LAB_EXIT_TEXT_MAX is enough. lab_node_status tells the status. */
enum { LAB_EXIT_TEXT_MAX = 512 };
int lab_poll_exit(struct lab *lab, char *what, size_t size);
/* Kills all nodes that are not adopted, for the run is over. Those that had ended by themselves
 * until then are for lab_poll_exit to find: nobody ends unseen. */
void lab_end_nodes(struct lab *lab);
/* Finds a process of a node that has crashed since the last call (ended by SIGSEGV, SIGABRT or the
 * like) though the node's command went on: it is one of several, or was started again. As
 * lab_poll_exit. It takes Linux 6.15 to tell, and a process that has lived for a second. */
int lab_poll_crash(struct lab *lab, char *what, size_t size);
/* -ECHILD when severd has ended. */
int lab_check_severd(struct lab *lab, struct error *error);
/* Looks for traffic that goes around severd: a node's process that reaches another node's private
 * address, from whatever address, or that dials a route from an address that is not its own.
 * -EREMOTE with who, to whom. It sees what is established now, over TCP. Nothing can in a lab. */
int lab_check_bypass(struct lab *lab, struct error *error);
/* Appends a line for each Unix socket or written file that several nodes have open at this moment,
 * unless `warnings` has that line already. */
void lab_warn_of_shared_files(const struct lab *lab, struct text *warnings);
/* Appends a line for each log that has exceeded its size limit. Sets intact_bytes[node] to the
 * length of the part that has kept its offsets, if that node's own log is one of them. */
void lab_warn_of_long_logs(const struct lab *lab, struct text *warnings, uint64_t *intact_bytes);
/* Whether severd has had all packets of adopted nodes since the last call, and only steps have
 * started them. faulty: a cut or fault was in force meanwhile. -EREMOTE, -ECHILD. */
int lab_check_hold(struct lab *lab, bool faulty, struct error *error);

#endif
