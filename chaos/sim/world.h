/* The files of the simulator share this state. All of it belongs to one run, and none is static. */
#ifndef SEVER_CHAOS_SIM_WORLD_H
#define SEVER_CHAOS_SIM_WORLD_H

#include "chaos/check/liveness/readiness.h"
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

#define SIM_BEGIN_NS NS_PER_S                 /* 0 stands for "not reached" in records */
#define SIM_CUSTOM_ROUND_NS (250 * NS_PER_MS) /* An HTTP client asks for the role this often. */

enum sim_node_state { SIM_DOWN, SIM_RUNNING, SIM_PAUSED };

struct sim_mail;

struct sim_node {
    struct sim_world *world;
    size_t index;
    enum sim_node_state state;
    void *system; /* NULL while it is down */
    void *disk;
    struct sim_disk *files;       /* This is NULL if the system supports no disk faults. */
    struct disk_fault power_loss; /* the latest power loss, which may still be in progress */
    struct disk_effect lost;      /* This is what that power loss did. */
    uint64_t power_lost_ns;
    struct sim_timer power_ends;
    struct sim_timer restart; /* This is set while the node waits for the restart policy. */
    uint64_t stop_began_ns;   /* It is 0 unless this process was asked to stop. */
    char **arguments;         /* its command line */
    size_t argument_count;
    uint64_t starts, turns; /* its total starts, and its turns since the last start */
    /* They trigger a turn after input, and at the node's own deadline. */
    struct sim_timer soon, due;
    struct sim_mail *first_mail, **mail_end; /* the input that arrived while it was paused */
    struct clock_shift clock;
    size_t role_span;          /* the index of its latest span, if it has a reported role */
    const char *reported_role; /* the role last observed since its start, or NULL */
    uint64_t reported_term;
    bool was_ready; /* The observer has found this process of a custom system ready. */
    struct readiness_history readiness;
    uint64_t first_ready_ns;
    struct text unread_log; /* the lines that the triggers have not seen yet */
    bool exited;            /* It exited by itself, and the nemesis has not noticed yet. */
    int exit_status;
    uint64_t exited_ns;
    char failure[SIM_ASSERTION_MAX]; /* Why its process has crashed, or "". */
    uint64_t news;                   /* The term and leadership that were announced last. */
    uint64_t turn_ns;                /* The time of its last turn. */
    unsigned turns_at_once;          /* The number of its turns at that instant. */
};

/* A session is a client's connection to a node. It runs one operation at a time. */
struct sim_session {
    struct sim_world *world;
    size_t index, node;
    unsigned connection;    /* the connection's number at the node, or 0 if it is closed */
    uint64_t connections;   /* the number of connections opened so far */
    uint64_t request;       /* the number of the current request */
    struct sim_timer timer; /* the operation's timeout */
    bool waits, answered;   /* whether a response is awaited, and whether it has been sent */
    bool sent;              /* The node may have received the request. */
    bool is_half_open;      /* The node has lost the connection together with its power. */
    struct text answer;
    struct exchange exchange;
    struct exchange_session *client_session;   /* Its writes use this, unless it is NULL. */
    bool over;                                 /* The operation has its outcome. */
    void (*done)(struct sim_session *session); /* the completion callback, or NULL */
};

/* This is an administrative request of the nemesis. */
struct sim_request {
    struct sim_node *node;
    uint64_t starts;     /* the node's start count, to detect a restart that ends the connection */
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
    struct sim_session *sessions; /* for the clients, the watchdogs, the probes and the audit */
    size_t session_count;
    /* Nodes reach their clients through these, normally sim_session_response and
     * sim_sessions_lose. */
    void (*answer)(struct sim_world *world, unsigned connection, const void *bytes, size_t length);
    void (*lose)(struct sim_world *world, size_t node);
    struct sim_clients *clients;
    struct sim_probes *probes;
    struct check_baseline *baseline; /* Only a custom system is measured before the load. */
    node_set served, failed;         /* Requests to these nodes have ended since the last tick. */
    struct read_back read_back;
    struct sim_request requests[CLUSTER_REQUESTS_MAX];
    unsigned request_count;
    struct sim_invariants invariants;
    bool has_news; /* A node has changed its term or has been elected since the nemesis looked. */
    struct random_stream turns; /* the random source for turn durations and client latencies */
    bool stopped;               /* The clients start no more operations. */
    uint64_t stopped_ns;
};

static inline uint64_t sim_now(const struct sim_world *world)
{
    return world->events.now_ns;
}

static inline void sim_note_request(struct sim_world *world, size_t node,
                                    const struct history_operation *operation)
{
    bool is_answered = operation->outcome == HISTORY_OK || operation->outcome == HISTORY_MISMATCH;
    node_set_put(is_answered ? &world->served : &world->failed, node, true);
}

/* Creates the network and the nodes, which are down, in a world that has its setup, experiment,
 * system and result. sim_run begins with this, and so do tests that supply their own system. */
[[nodiscard]]
int sim_world_create(struct sim_world *world, struct error *error);
void sim_world_free(struct sim_world *world); /* Call this even if creation failed. */

/* Creates the nemesis, which the result owns. Its timeline begins at result->start_ns. */
struct nemesis *sim_create_nemesis(struct sim_world *world);

/* Runs events until until_ns, or until *done is true. Returns 0 or -ECANCELED. */
[[nodiscard]]
int sim_play(struct sim_world *world, uint64_t until_ns, const bool *done, struct error *error);

/* ---- nodes ----------------------------------------------------------------------------------- */

[[nodiscard]]
int sim_nodes_create(struct sim_world *world, struct error *error);
void sim_nodes_free(struct sim_world *world);
/* Starts the node from the state on its disk. */
[[nodiscard]]
int sim_node_start(struct sim_node *node, struct error *error);
/* Sets the command for the next starts of a node that is down. The program's name is ignored. */
[[nodiscard]]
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
/* A rule with zero offset and drift restores the true time. */
void sim_node_set_clock(struct sim_node *node, const struct clock_rule *rule);
/* Schedules a turn, because something has changed for the node. */
void sim_node_wake(struct sim_node *node);
/* Returns whether the node accepts connections, as it does even while it is paused. */
bool sim_node_listens(const struct sim_node *node);
/* Appends the node's status, including ready:0 or ready:1. Returns false if it cannot respond. */
bool sim_node_report(struct sim_node *node, struct text *out);

/* These are the kinds of input. A paused node receives its input when it resumes. */
enum sim_mail_kind { SIM_MESSAGE, SIM_REQUEST, SIM_DISCONNECT };
/* Delivers input. `from` is a node's index or a client's connection number. */
void sim_node_take(struct sim_node *node, enum sim_mail_kind kind, size_t from, const void *bytes,
                   size_t length);

/* ---- sessions -------------------------------------------------------------------------------- */

/* Initializes a session. Sessions are assigned to nodes round-robin by index. */
void sim_session_init(struct sim_session *session, struct sim_world *world, size_t index);
void sim_session_free(struct sim_session *session);
/* Starts an operation; see exchange_begin for the arguments. Any elements that it reads are left in
 * session->exchange. */
void sim_session_operate(struct sim_session *session, struct history_operation *operation,
                         struct txn_history *txns, uint64_t deadline_ns);
/* Closes the connection between two operations. The next one goes to `node`. */
void sim_session_move(struct sim_session *session, size_t node);
void sim_session_give_up(struct sim_session *session); /* Cancels the pending operation. */
/* Sends a node's response to the client. */
void sim_session_response(struct sim_world *world, unsigned connection, const void *bytes,
                          size_t length);
/* Closes all client connections to a node that has gone down. Without power, it tells no client. */
void sim_sessions_lose(struct sim_world *world, size_t node);

/* ---- the workload's clients ------------------------------------------------------------------ */

void sim_clients_start(struct sim_world *world);
/* Stops new operations and, with `abandon`, cancels pending ones. Returns a flag that becomes true
 * when none is in flight. */
const bool *sim_clients_stop(struct sim_world *world, bool abandon);
void sim_clients_collect(struct sim_world *world);
void sim_clients_free(struct sim_world *world);

/* ---- probes ---------------------------------------------------------------------------------- */

size_t sim_probes_count_sessions(const struct experiment *experiment);
void sim_probes_start(struct sim_world *world); /* They stop together with the clients. */
bool sim_probes_are_idle(const struct sim_world *world);
void sim_probes_collect(struct sim_world *world);
void sim_probes_free(struct sim_world *world);

/* ---- custom systems -------------------------------------------------------------------------- */

/* Returns what a query for readiness would find now. */
bool sim_custom_is_ready(const struct sim_node *node);
/* Returns whether a real run would know that the node has started. */
bool sim_custom_responds(const struct sim_node *node);
/* Adapts the defaults and measures the baseline, once the nodes are ready. */
[[nodiscard]]
int sim_custom_prepare(struct sim_world *world, struct error *error);
/* Waits for the requests in flight after the load has stopped. */
[[nodiscard]]
int sim_custom_drain(struct sim_world *world, const bool *clients_are_idle, struct error *error);
/* These are events of the nemesis. */
void sim_custom_on_takeover(void *context, const struct nemesis_record *record, node_set leaders,
                            uint64_t waited_ns);
void sim_custom_on_tick(void *context, uint64_t now_ns, const uint8_t *side);

/* ---- the audit ------------------------------------------------------------------------------- */

/* These are `send` and `probe` of the audit's operations. Their context is the world. */
[[nodiscard]]
int sim_send_directly(void *context, size_t node, struct workload_request *request,
                      uint64_t deadline_ns);
[[nodiscard]]
int sim_probe_send(void *context, size_t probe, size_t node, struct workload_request *request,
                   uint64_t deadline_ns);
/* Sends a read and each probe to every node, for world->baseline. Returns 0 or -ECANCELED. */
[[nodiscard]]
int sim_measure_baseline(struct sim_world *world);
/* Runs the audit after the load. Returns 0 or -ECANCELED. */
[[nodiscard]]
int sim_audit(struct sim_world *world, struct error *error);

/* ---- what happens to nodes ------------------------------------------------------------------- */

/* Starts polling the roles of all nodes. */
void sim_observer_start(struct sim_world *world);

/* These are send_request and poll_request of the cluster's operations. */
[[nodiscard]]
int sim_request_send(void *context, size_t slot, enum experiment_action action, size_t node,
                     size_t subject, struct error *error);
[[nodiscard]]
int sim_request_poll(void *context, size_t slot, struct text *out);
/* Returns false if the connection belongs to a client. */
bool sim_request_take_reply(struct sim_world *world, unsigned connection, const void *bytes,
                            size_t length);

/* These let the nemesis act on a world, which is their context. */
extern const struct cluster_operations sim_cluster_operations;

#endif
