/* The state of a calibration. calibrate.c has its phases, ports.c selects its ports,
 * requests.c sends its requests, and report.c writes its messages. */
#ifndef SEVER_CHAOS_CALIBRATION_INTERNAL_H
#define SEVER_CHAOS_CALIBRATION_INTERNAL_H

#include "chaos/calibration/calibrate.h"
#include "chaos/driver/external/calibrated.h"
#include "proxy/base/random.h"

enum { CALIBRATE_OVERDUE_MAX = 3, CALIBRATE_OBSTACLE_MAX = 400 };

struct calibrate_write {
    size_t node;
    struct calibrated_request request;
    struct calibrated_response response;
    uint64_t latency_ns;
    uint64_t written_ns; /* when its response arrived */
    uint64_t missed_ns;  /* when the latest read began that did not return it, or 0 */
    bool is_stored;
    node_set asked; /* These nodes were asked for it in the current pass. */
};

struct calibrate_port { /* A response with an empty quote has not been received. */
    struct calibrated_response setup, write, read;
};

struct calibrate_node {
    struct program_caller caller;
    struct calibrated_connection connection;
    struct port_search search;
    size_t first_port_count; /* It had this many ports when the calibration began. */
    struct calibrate_port latest[PORT_SEARCH_MAX];
    uint16_t suspect; /* This is the latest open port that has not responded to a request, or 0. */
    /* The node's current request has these members. */
    struct calibrated_request request;
    struct calibrated_response response;
    uint64_t timeout_ns, latency_ns, ended_ns;
};

struct calibration {
    const struct calibrate_setup *setup;
    struct calibrated *learned;
    struct calibrate_node *nodes;
    size_t node_count;
    node_set members; /* These nodes may serve clients. */
    node_set helpers; /* These nodes have no clients, but one of them may be a router. */
    const struct calibrate_memory *known; /* This is NULL unless an earlier calibration applies. */
    bool uses_port, has_addresses;
    bool has_fixed_write, has_fixed_read; /* Only the other command goes to the node's {port}. */
    bool is_slow;       /* The client is so slow that it gets as few requests as possible. */
    bool is_starting;   /* The cluster has recently done something new. */
    bool sends_nothing; /* The latest writes have sent no packet. */
    bool lacks_id;      /* Only the read has {key}, and no word of a response works for it. */
    bool has_forgotten; /* A write was read back, and was missing later. */
    bool is_insert_only, ignores_overwrites;
    struct calibrated_response rejection; /* the response of such a store to an overwrite */
    struct output_layout layout;
    struct random_stream random;
    unsigned key_count;
    size_t alias_attempts;     /* This many last attempts with short values have begun. */
    uint64_t aliases_until_ns; /* No further one begins after this time. */
    uint64_t began_ns, timeout_ns;
    struct calibrate_write *writes; /* the writes of the current phase */
    size_t write_count;
    struct calibrate_write overdue[CALIBRATE_OVERDUE_MAX]; /* See delay.c. */
    size_t overdue_count;
    uint64_t patience_ns; /* Each wait for a value is this much longer. */
    uint64_t delay_ns;    /* A new key was missing for this long, and then appeared. */
    /* The remaining members belong to calibrator.h. The first is NULL for `unique-keys`. */
    const struct calibrator *calibrator;
    struct sample **samples;
    size_t sample_count;
    struct knowledge draft;
    uint64_t proven_outline; /* that of the latest response which has proven a node, or 0 */
    bool is_familiar;        /* The earlier calibration knows that response. */
    struct calibrated_response absence;    /* a read of the counter before it existed */
    char obstacle[CALIBRATE_OBSTACLE_MAX]; /* why a node that responds has not been proven */
};

/* Prepares those of the nodes that have had no request yet. */
[[nodiscard]]
int calibrate_open_nodes(struct calibration *self, node_set nodes, struct error *error);
void calibrate_close_nodes(struct calibration *self);
/* Returns -ERESTART if the clients should move to a group in front of the members, or should
 * leave a group that only works for the others. */
[[nodiscard]]
int calibrate_seek_front(struct calibration *self, struct error *error);
/* Returns -ERESTART if only the owner of the port that the user has named should get clients. */
[[nodiscard]]
int calibrate_check_spread(struct calibration *self, struct error *error);

/* Updates the ports of these nodes, and whether they are open. */
void calibrate_find_ports(struct calibration *self, node_set nodes);
/* Selects the next port of each of the nodes, and returns those that have one. */
node_set calibrate_advance_ports(struct calibration *self, node_set nodes, uint64_t elapsed_ns);
/* Selects the final port of each member, once this write has been read back. */
void calibrate_settle_ports(struct calibration *self, const struct calibrate_write *proof);
/* Fails if a node has exited. If a request seems to have killed it, the error names the port. */
[[nodiscard]]
int calibrate_check_nodes(struct calibration *self, struct error *error);

/* Directs the node's next requests to its current port. */
void calibrate_select_port(struct calibration *self, size_t node);
/* Records the result of a proof (calibrator.h) as if it were a write. `read` may be NULL. */
void calibrate_record_attempt(struct calibration *self, const struct calibrate_write *attempt,
                              const struct calibrated_response *read);
/* Each of these sends its requests to the current ports of `nodes`. */
void calibrate_set_up(struct calibration *self, node_set nodes);
/* With a calibrator, a proof takes the place of each write, which is stored if the node serves. */
void calibrate_write_new_keys(struct calibration *self, node_set nodes);
/* Returns the nodes that return the write. */
node_set calibrate_find_readers(struct calibration *self, node_set nodes,
                                const struct calibrated_request *write);
/* These do the work of the last two if there is no calibrator. */
void calibrate_send_writes(struct calibration *self, node_set nodes);
node_set calibrate_send_reads(struct calibration *self, node_set nodes,
                              const struct calibrated_request *write);
/* Overwrites each stored write from the index `first` on through its node. Returns their number. */
size_t calibrate_overwrite(struct calibration *self, size_t first);
/* Sends the write again. Its node then has the response. */
void calibrate_repeat(struct calibration *self, const struct calibrate_write *write);
/* Reads the writes back, and updates the model. It waits this long for apparent successes. */
void calibrate_read_back(struct calibration *self, uint64_t wait_ns);
/* Call this after an attempt in which no write was read back. */
void calibrate_look_for_late_values(struct calibration *self);
void calibrate_expect_delay(struct calibration *self, uint64_t delay_ns);
/* Examines the writes of the current phase. Returns whether it has found a queue or ids. */
bool calibrate_find_access(struct calibration *self);
/* Lets the checks learn the responses to their further requests (key_samples.h). */
[[nodiscard]]
int calibrate_key_responses(struct calibration *calibration, struct error *error);
/* Learns how each node responds once the queue is empty. */
void calibrate_drain_queue(struct calibration *self);
uint64_t calibrate_now_ns(const struct calibration *self);
/* Returns false if the run is interrupted. */
bool calibrate_pause(const struct calibration *self, int pause_ms);

/* Returns whether the responses show a mistake in the commands, which waiting cannot cure. */
bool calibrate_has_mistake(const struct calibration *self);
/* Returns whether every likely port of the members has another protocol or lacks the URL. */
bool calibrate_has_only_foreign_ports(const struct calibration *self);
/* Returns whether a server may have received the writes, and stored none for their values. */
bool calibrate_may_refuse_values(const struct calibration *self);
/* Returns whether the writes have reached only ports that may be meant for something else. */
bool calibrate_may_lack_port(const struct calibration *self);
void calibrate_print_responses(const struct calibration *self);
[[nodiscard]]
int calibrate_report_failure(const struct calibration *self, struct error *error);
void calibrate_report_success(const struct calibration *self);

#endif
