/* This is a raftkv node without a clock, sockets or files. It takes commands, messages and the
 * time, and produces responses and messages. The server and the simulator both use it as
 * follows.
 *
 *   1. Call node_open. Load the persisted state with storage_open, and then call node_start.
 *   2. Call node_set_time, and then node_receive for messages and client_take for commands.
 *   3. End the turn with node_turn, and call client_advance for each dirty client. Repeat this
 *      while a client or node_has_work asks for another turn.
 *   4. Continue with the next input, or at node_next_due_ns. */
#ifndef RAFTKV_NODE_NODE_H
#define RAFTKV_NODE_NODE_H

#include "examples/common/bytes.h"
#include "examples/common/resp.h"
#include "examples/raftkv/core/raft.h"
#include "examples/raftkv/node/kv.h"
#include "examples/raftkv/node/options.h"
#include "examples/raftkv/node/snapshot.h"
#include "proxy/base/error.h"
#include "proxy/base/log.h"

enum { NODE_EXIT_FAILED = 1, NODE_EXIT_USAGE = 2, NODE_EXIT_MINORITY = 3 };

/* The server or the simulator provides these functions to the node. */
struct node_outlet {
    void *context;
    /* Makes the changes of the actions durable (raft.h). A negative errno ends the node. */
    int (*persist)(void *context, const struct raft *raft, const struct raft_actions *actions,
                   struct error *error);
    /* Returns false if the message will certainly not be sent, because there is no connection. */
    bool (*send)(void *context, const struct raft_message *message);
    enum node_link (*link)(void *context, uint8_t node);
    /* Returns how many bytes of proposals fit into the queue of a node, or 0 if it is down. */
    size_t (*room)(void *context, uint8_t node);
    uint64_t (*clock_ns)(void *context); /* It reads the monotonic clock, to bound long work. */
    int64_t (*wall_ns)(void *context);   /* It reads the wall clock, for TIME and for leases. */
    void (*log)(void *context, enum log_level level, const char *line);
};

struct node_setup {
    const struct raftkv_options *options; /* They must outlive the node. */
    struct node_outlet outlet;
    uint64_t origin;          /* This random number differs for each start. */
    uint64_t seed;            /* It determines the election timeouts. */
    uint64_t commit_delay_ns; /* See raft_config. */
    int process_id;           /* INFO reports it. */
};

struct request;
struct admin_command;

struct node_shutdown {
    uint64_t deadline_ns; /* It is 0 until node_begin_stop. */
    uint64_t
        earliest_exit_ns; /* Until then, other nodes may still take this one for their leader. */
    bool handing_over, no_successor;
};

struct node {
    const struct raftkv_options *options;
    struct node_outlet outlet;
    char cluster[CLUSTER_TEXT_MAX];
    struct raft *raft;
    struct raft_actions actions;
    struct kv *kv;
    struct sessions sessions;
    struct snapshots snapshots;
    uint64_t applied_index;
    uint64_t skipped_index; /* A snapshot stood in for the entries up to this one. */
    uint64_t origin;
    int process_id;
    uint64_t now_ns; /* This is the time of the current turn. */
    uint64_t started_ns;
    struct raft_status status; /* It is updated before and after the actions of a turn. */
    uint64_t quorum_lost_ns;   /* The quorum was lost at this time. It is 0 while there is one. */
    bool had_quorum;
    bool ended; /* The node has failed or shut down, and must get no further turn. */
    int exit_code;

    struct request **request_slots; /* The low bits of a request's ID select its slot. */
    uint32_t *free_slots;
    uint32_t slot_count, free_count; /* There are at most REQUESTS_MAX slots. */
    uint64_t next_generation;        /* It supplies the high bits of request IDs. */
    uint64_t next_batch;             /* It numbers batches of reads, and RAFT commands. */
    struct request *first_request, *last_request;
    struct request *first_queued; /* With --work, this request is being processed. */
    uint64_t worked_ns;           /* Its processing ends at this time. */
    uint32_t waiting_count, granted_count;
    uint64_t commands_processed;
    uint64_t retry_ns;      /* After a rejection, requests wait until then or for a new leader. */
    uint64_t look_again_ns; /* Unanswered read requests are checked at this time. */
    bool check_overwritten; /* The leader has changed while writes were pending. */
    uint64_t large_ns;      /* A part of a large message was last in transit at this time. */

    struct admin_command *admin_commands; /* These are the pending RAFT commands. */
    struct node_shutdown shutdown;
    uint64_t logged_membership; /* This is the index of the membership that was logged last. */

    uint32_t client_count;
    uint64_t next_client_id;
    struct resp_command command; /* The command being parsed is too large for the stack. */
};

/* Creates a node with an empty log. Returns -EINVAL if the core rejects the options. */
[[nodiscard]]
int node_open(struct node *node, const struct node_setup *setup, uint64_t now_ns,
              struct error *error);
void node_start(struct node *node, uint64_t now_ns);
/* Close the clients first. A zeroed node is accepted. */
void node_close(struct node *node);

/* Begins an orderly shutdown (shutdown.c), after which the node ends with the exit code 0. Send the
 * responses of its last turn, too. */
void node_begin_stop(struct node *node);

void node_set_time(struct node *node, uint64_t now_ns); /* It holds until the next call. */
/* Handles a message from another node, and fills in its sender and receiver. */
void node_receive(struct node *node, uint8_t from, struct raft_message *message);
/* Notes that a node has sent or acknowledged a part of a large message. */
void node_note_part(struct node *node, uint8_t from);
/* Submits the waiting requests and performs the core's actions. Check node->ended afterwards. */
void node_turn(struct node *node);
/* Returns whether another turn could do more work at once. */
bool node_has_work(const struct node *node);
/* Returns when the node needs its next turn if there is no input. */
uint64_t node_next_due_ns(const struct node *node);

/* Passes an event and the current time to the Raft core. */
void node_step(struct node *node, struct raft_event event, struct raft_actions *actions);
/* Appends the response to INFO, as lines of the form "name:value". */
void node_describe(const struct node *node, struct bytes *text);
/* Logs the reason and ends the node. */
void node_fail(struct node *node, const char *why);
void node_log(const struct node *node, enum log_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
const char *node_name(const struct node *node, uint8_t other); /* RAFT_NONE is "none". */
bool node_reaches(const struct node *node, uint8_t other);
/* Returns whether the node was started with --join and has not yet received a membership. */
bool node_awaits_membership(const struct node *node);
/* Writes an error and returns true if the node is shutting down or is not a member. */
bool node_refuses(const struct node *node, struct bytes *reply);

#endif
