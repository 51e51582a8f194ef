/* This is a raftkv node without a clock, sockets or files. It takes commands, messages and the
 * time, and produces responses and messages. The server and the simulator both use it as
 * follows.
 *
 *   1. Call node_open. Load the persisted state with storage_open, and then call node_start.
 *   2. Call node_set_time, and then node_receive for messages and client_take for commands.
 *   3. End the turn with node_turn, and call client_advance for each dirty client. Repeat this
 *      while a client or node_can_go_on asks for another turn.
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

/* What a node asks of whoever runs it. */
struct node_outlet {
    void *context;
    /* Makes durable what the actions want to be (raft.h), before it returns. A negative errno is
     * final: the node ends. */
    int (*persist)(void *context, const struct raft *raft, const struct raft_actions *actions,
                   struct error *error);
    /* False: it certainly won't be sent, there is no connection. */
    bool (*send)(void *context, const struct raft_message *message);
    enum node_link (*link)(void *context, uint8_t node); /* the way to it */
    /* How many bytes of proposals node can be sent now, without endangering what is queued for it:
     * 0 also when there is no connection. */
    size_t (*room)(void *context, uint8_t node);
    uint64_t (*clock_ns)(void *context); /* monotonic, now: for what must not take long */
    int64_t (*wall_ns)(void *context);   /* the same of the day: for TIME, and for leases */
    void (*log)(void *context, enum log_level level, const char *line);
};

struct node_setup {
    const struct raftkv_options *options; /* must outlive the node */
    struct node_outlet outlet;
    uint64_t origin; /* a random number for each start */
    uint64_t seed;   /* of the election timeouts */
    int process_id;  /* for INFO */
};

struct request;
struct admin_command;

struct node_shutdown {
    uint64_t deadline_ns; /* It is 0 until node_begin_stop. */
    uint64_t linger_ns;   /* Until then, other nodes may still take this one for their leader. */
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
    uint64_t now_ns; /* of this turn */
    uint64_t started_ns;
    struct raft_status status; /* as of this turn */
    uint64_t quorum_lost_ns;   /* since when status.quorum is false; 0 while it is true */
    bool had_quorum;
    bool ended;    /* by itself */
    int exit_code; /* then */

    struct request **request_slots; /* by the low bits of the id */
    uint32_t *free_slots;
    uint32_t slot_count, free_count; /* up to REQUESTS_MAX */
    uint64_t next_generation;        /* of request ids; starts anywhere */
    uint64_t next_batch;             /* of reads, one for each ask; starts anywhere */
    struct request *first_request, *last_request;
    struct request *first_queued; /* the one that is worked on; all behind it are queued */
    uint64_t worked_ns;           /* when that is done */
    uint32_t waiting_count, granted_count;
    uint64_t commands_processed;
    uint64_t ask_again_ns;  /* a leader refused: nothing is asked before this, or a transition */
    uint64_t look_again_ns; /* when to look for asks that may have been lost */
    bool check_overwritten; /* the leadership changed while writes were out */
    uint64_t large_ns;      /* when a part of a large message was last sent or received */

    struct admin_command *admin_commands; /* These are the open RAFT commands. */
    struct node_shutdown shutdown;
    uint64_t logged_membership; /* This is the index of the membership that was logged last. */

    uint32_t client_count;
    uint64_t next_client_id;
    struct resp_command command; /* the one that is being read: too large for a stack */
};

/* With an empty log. -EINVAL when the core refuses the options. */
int node_open(struct node *node, const struct node_setup *setup, uint64_t now_ns,
              struct error *error);
void node_start(struct node *node, uint64_t now_ns); /* its time begins */
/* Clients are closed before. Fine for a zeroed one. */
void node_close(struct node *node);

/* Begins an orderly shutdown (shutdown.c), after which the node ends with the exit code 0. Send the
 * responses of its last turn, too. */
void node_begin_stop(struct node *node);

void node_set_time(struct node *node, uint64_t now_ns); /* of all that comes until the next one */
/* A message of another node, which it may change. */
void node_receive(struct node *node, uint8_t from, struct raft_message *message);
/* A part of a large message came from that node, or was acknowledged by it. */
void node_note_part(struct node *node, uint8_t from);
/* Submits what waits, and carries out what the core wants. Look at node->ended then. */
void node_turn(struct node *node);
/* There is something that another turn can do at once. */
bool node_can_go_on(const struct node *node);
uint64_t node_next_due_ns(const struct node *node); /* when it wants a turn without input */

/* Gives an event to the Raft core, with the time. */
void node_step(struct node *node, struct raft_event event, struct raft_actions *actions);
/* What INFO says, as lines "name:value". */
void node_describe(const struct node *node, struct bytes *text);
/* Ends it, after a line in the log. */
void node_fail(struct node *node, const char *why);
void node_log(const struct node *node, enum log_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
const char *node_name(const struct node *node, uint8_t other); /* "none" for RAFT_NONE */
bool node_reaches(const struct node *node, uint8_t other);
/* Returns whether the node was started with --join and has not yet received a membership. */
bool node_awaits_membership(const struct node *node);
/* Writes an error and returns true if the node is shutting down or is not a member. */
bool node_refuses(const struct node *node, struct bytes *reply);

#endif
