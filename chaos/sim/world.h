/* The files of the simulator share this state. All of it belongs to one run, and none is static. */
#ifndef SEVER_CHAOS_SIM_WORLD_H
#define SEVER_CHAOS_SIM_WORLD_H

#include "chaos/sim/disk.h"
#include "chaos/sim/events.h"
#include "chaos/sim/network.h"
#include "chaos/sim/sim.h"
#include "chaos/sim/system.h"
#include "chaos/workload/exchange.h"
#include "chaos/workload/read_back.h"
#include "chaos/workload/workload.h"
#include "proxy/base/clock_rule.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"

struct experiment;

#define SIM_BEGIN_NS NS_PER_S /* 0 stands for "not reached" in records */

enum sim_node_state { SIM_DOWN, SIM_RUNNING, SIM_PAUSED };

struct sim_mail;

struct sim_node {
    struct sim_world *world;
    size_t index;
    enum sim_node_state state;
    void *system; /* NULL while it is down */
    void *disk;
    struct sim_disk *files;       /* This is NULL if the system supports no disk faults. */
    struct disk_fault power_loss; /* This is the latest one, which may still be under way. */
    struct disk_effect lost;      /* This is what that power loss did. */
    uint64_t power_lost_ns;
    struct sim_timer power_ends;
    uint64_t stop_began_ns; /* It is 0 unless this process was asked to stop. */
    char **arguments;       /* its command line */
    size_t argument_count;
    uint64_t starts, turns;     /* so far; since it was started last */
    struct sim_timer soon, due; /* for its next turn: something has come; it wants one */
    struct sim_mail *first_mail, **mail_end; /* that came while it was paused */
    struct clock_shift clock;
    const char *reported_role; /* to the observer, last; NULL: nothing since it was started */
    uint64_t reported_term;
    bool exited; /* by itself, and nobody has looked yet */
    int exit_status;
    uint64_t exited_ns;
    char failure[SIM_ASSERTION_MAX]; /* Why its process has crashed, or "". */
    uint64_t news;                   /* The term and leadership that were announced last. */
    uint64_t turn_ns;                /* The time of its last turn. */
    unsigned turns_at_once;          /* The number of its turns at that instant. */
};

/* Somebody with a connection to a node, and one operation at a time. */
struct sim_session {
    struct sim_world *world;
    size_t index, node;
    unsigned connection;    /* by which the node knows it; 0: there is none */
    uint64_t connections;   /* so far */
    uint64_t request;       /* the number of the one that is under way */
    struct sim_timer timer; /* for the end of its patience */
    bool waits, answered;   /* for an answer; it is on its way */
    bool sent;              /* the node may have seen the question */
    struct text answer;
    struct exchange exchange;
    struct exchange_session *client_session;   /* Its writes use this, unless it is NULL. */
    bool over;                                 /* the operation is judged */
    void (*done)(struct sim_session *session); /* then; may be NULL */
};

/* This is an administrative request of the nemesis. */
struct sim_request {
    struct sim_node *node;
    uint64_t starts;     /* The connection ends with this start of the node. */
    unsigned connection; /* It is 0 if there is none. */
    struct text reply;
};

struct sim_world {
    const struct sim_setup *setup;
    const struct experiment *experiment;
    const struct sim_system *system;
    struct sim_result *result;
    struct sim_events events;
    struct sim_network network;
    struct sim_node *nodes;
    size_t node_count;
    struct sim_session *sessions; /* the workload's clients, then who reads at the end */
    size_t session_count;
    /* How nodes reach them: sim_session_response and sim_sessions_lose. */
    void (*answer)(struct sim_world *world, unsigned connection, const void *bytes, size_t length);
    void (*lose)(struct sim_world *world, size_t node);
    struct sim_clients *clients;
    struct read_back read_back;
    struct sim_request requests[CLUSTER_REQUESTS_MAX];
    unsigned request_count;
    struct sim_invariants invariants;
    bool has_news; /* A node has changed its term or has been elected since the nemesis looked. */
    struct random_stream turns; /* how long they take */
    bool stopped;               /* no new operations */
};

static inline uint64_t sim_now(const struct sim_world *world)
{
    return world->events.now_ns;
}

/* Creates the network and the nodes, which are down, in a world that has its setup, experiment,
 * system and result. sim_run begins with this, and so do tests that supply their own system. */
int sim_world_create(struct sim_world *world, struct error *error);
void sim_world_free(struct sim_world *world); /* also after a failure */

/* Creates the nemesis, which the result owns. Its timeline begins at result->start_ns. */
struct nemesis *sim_create_nemesis(struct sim_world *world);

/* Plays until then, or until *done. 0, or -ECANCELED. */
int sim_play(struct sim_world *world, uint64_t until_ns, const bool *done, struct error *error);

/* ---- nodes ----------------------------------------------------------------------------------- */

int sim_nodes_create(struct sim_world *world, struct error *error); /* command lines and disks */
void sim_nodes_free(struct sim_world *world);
/* With what is on its disk. */
int sim_node_start(struct sim_node *node, struct error *error);
/* Sets the command for the next starts of a node that is down. The program's name is ignored. */
int sim_node_set_command(struct sim_node *node, const struct experiment_words *command,
                         struct error *error);
void sim_node_kill(struct sim_node *node);
/* Asks a running node to shut down, as SIGTERM does. It is killed after the time limit. */
void sim_node_stop(struct sim_node *node, uint64_t within_ns);
/* Gives a node that is down an empty disk. */
void sim_node_wipe(struct sim_node *node);
/* Fills in the addresses of all nodes, for the placeholders of commands. */
void sim_make_places(const struct sim_world *world, struct template_place *places);
/* The power loss is complete when node->files->power is SIM_POWER_ON again. */
void sim_node_power_off(struct sim_node *node, const struct disk_fault *fault);
void sim_node_pause(struct sim_node *node);
void sim_node_resume(struct sim_node *node);
/* At true time: offset and drift 0. */
void sim_node_set_clock(struct sim_node *node, const struct clock_rule *rule);
/* Its turn comes soon: something has changed for it. */
void sim_node_wake(struct sim_node *node);
/* Appends what it says of itself, with a line ready:0 or ready:1. False: it does not answer. */
bool sim_node_report(struct sim_node *node, struct text *out);

/* What has come for it, now or when it goes on. */
enum sim_mail_kind { SIM_MESSAGE, SIM_REQUEST, SIM_FAREWELL };
/* from: a node, or a client's connection. */
void sim_node_take(struct sim_node *node, enum sim_mail_kind kind, size_t from, const void *bytes,
                   size_t length);

/* ---- sessions -------------------------------------------------------------------------------- */

/* Of a client, with its node. */
void sim_session_init(struct sim_session *session, struct sim_world *world, size_t index);
void sim_session_free(struct sim_session *session);
/* Does an operation on its node. operation, txns: as exchange_begin's; elements are then in
 * `exchange`. */
void sim_session_operate(struct sim_session *session, struct history_operation *operation,
                         struct txn_history *txns, uint64_t deadline_ns);
/* Closes the connection between two operations. The next one goes to `node`. */
void sim_session_move(struct sim_session *session, size_t node);
void sim_session_give_up(struct sim_session *session); /* the one that is under way */
/* A node's answer has left it. */
void sim_session_response(struct sim_world *world, unsigned connection, const void *bytes,
                          size_t length);
/* All connections to a node end with it. */
void sim_sessions_lose(struct sim_world *world, size_t node);

/* ---- the workload's clients ------------------------------------------------------------------ */

void sim_clients_start(struct sim_world *world);
/* No new operations. Becomes true when none is in flight any more. abandon: they are given up. */
const bool *sim_clients_stop(struct sim_world *world, bool abandon);
void sim_clients_collect(struct sim_world *world);
void sim_clients_free(struct sim_world *world);

/* Runs the audit after the load. Returns 0 or -ECANCELED. */
int sim_audit(struct sim_world *world, struct error *error);

/* ---- what happens to nodes ------------------------------------------------------------------- */

/* Asks all nodes in turn who they are, from now on. */
void sim_observer_start(struct sim_world *world);

/* These are send_request and poll_request of the cluster's operations. */
int sim_request_send(void *context, size_t slot, enum experiment_action action, size_t node,
                     size_t subject, struct error *error);
int sim_request_poll(void *context, size_t slot, struct text *out);
/* Returns false if the connection belongs to a client. */
bool sim_request_take_reply(struct sim_world *world, unsigned connection, const void *bytes,
                            size_t length);

/* These let the nemesis act on a world, which is their context. */
extern const struct cluster_operations sim_cluster_operations;

#endif
