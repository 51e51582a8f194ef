/* A workload defines its requests, the form of its responses, and its checker. It is implemented in
 * workload_NAME.c and listed in MAELSTROM_WORKLOAD_LIST. */
#ifndef SEVER_CHAOS_MAELSTROM_WORKLOAD_H
#define SEVER_CHAOS_MAELSTROM_WORKLOAD_H

#include "chaos/maelstrom/maelstrom.h"
#include "chaos/maelstrom/raw.h"
#include "chaos/sim/events.h"

struct maelstrom_function {
    const char *type;               /* the request type; the response type adds "_ok" */
    const char *member;             /* the response's result member, or NULL */
    bool (*fits)(struct raw value); /* validates that member; NULL accepts any value */
    const char *shape;              /* describes valid values, for error messages */
    bool reads;                     /* It is read-only, so a timeout counts as a failure. */
    bool never_fails;               /* It may have taken effect despite any error response. */
    bool follows;                   /* Maelstrom counts it as part of the previous operation. */
    bool optional;                  /* Maelstrom passes nodes on which it never succeeds */
};

struct maelstrom_operation {
    const struct maelstrom_function *function;
    size_t node, client;      /* addresses */
    uint32_t process;         /* the process number in the history */
    char *request, *response; /* the bodies; the second is NULL without a response */
    struct raw result;        /* the result member of a valid response */
    int64_t code;             /* the error code, or -1 */
    enum history_outcome outcome;
    bool last;        /* It was sent after the recovery period. */
    bool interrupted; /* A kill or pause prevented the node from responding. */
    uint64_t begun_ns, ended_ns;
    size_t messages[2]; /* the message numbers of the request and response, or SIZE_MAX */
};

enum { MAELSTROM_NO_KEY = 20, MAELSTROM_OTHER_VALUE = 22 };
/* Returns true for a missing key or a cas mismatch, which a healthy store also reports. */
static inline bool maelstrom_found_other(const struct maelstrom_operation *operation)
{
    return operation->code == MAELSTROM_NO_KEY || operation->code == MAELSTROM_OTHER_VALUE;
}

struct maelstrom_client {
    struct maelstrom *test;
    size_t index, node, address;
    uint32_t process;
    int64_t msg_id;
    bool waits;
    size_t operation;    /* the index of its latest operation */
    unsigned last_tries; /* requests since the recovery */
    struct sim_timer timeout;
};

enum { MAELSTROM_FUNCTIONS_MAX = 4 };

/* Optional members are NULL or false when unused. */
struct maelstrom_workload {
    const char *name;
    struct maelstrom_function functions[MAELSTROM_FUNCTIONS_MAX];
    bool has_topology;
    bool short_timeout; /* Requests time out after 1 s, or ten latencies if that is longer. */
    bool finds_other;   /* see maelstrom_found_other */
    bool has_history;   /* `sever check` can check its history. */
    void (*begin)(struct maelstrom *test); /* may set test->state */
    void (*free_state)(void *state);
    void (*send_request)(struct maelstrom *test, struct maelstrom_client *client);
    /* Is called when an operation ends, and may send another request immediately. */
    void (*learn)(struct maelstrom *test, struct maelstrom_client *client,
                  const struct maelstrom_operation *operation);
    /* Sends the final requests. It is called repeatedly after the recovery until it returns false.
     * If it sends nothing, the next call is delayed briefly. */
    bool (*send_final)(struct maelstrom *test, struct maelstrom_client *client);
    void (*check)(struct maelstrom *test);
};

#define MAELSTROM_WORKLOAD_LIST(X)                                                                 \
    X(echo), X(unique_ids), X(broadcast), X(g_set), X(g_counter), X(pn_counter), X(lin_kv),        \
        X(txn_list_append), X(txn_rw_register), X(kafka)
#define MAELSTROM_WORKLOAD(name) maelstrom_##name
extern const struct maelstrom_workload MAELSTROM_WORKLOAD_LIST(MAELSTROM_WORKLOAD);

/* ---- sending requests ------------------------------------------------------------------------ */

/* Sends a request. `format` produces all members except type and msg_id. */
void maelstrom_request(struct maelstrom_client *client, size_t function, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Gives the client a new address and process number, so that it counts as a new client. */
void maelstrom_replace_client(struct maelstrom_client *client);
/* Returns a random number below `bound`, determined by the seed and the request's number. */
size_t maelstrom_draw(struct maelstrom *test, size_t bound);
/* Chooses one of --key-count keys, each half as likely as the previous one. Unless `value` is NULL,
 * it receives a value that was never written to that key. */
size_t maelstrom_draw_key(struct maelstrom *test, size_t *value);
/* Sends function 0 without arguments as the final read, with up to three attempts. */
bool maelstrom_read_last(struct maelstrom *test, struct maelstrom_client *client);

/* ---- checking -------------------------------------------------------------------------------- */

size_t maelstrom_function_of(const struct maelstrom *test,
                             const struct maelstrom_operation *operation);
int64_t maelstrom_request_integer(const struct maelstrom_operation *operation, const char *member);
/* Returns a history entry with the operation's client, node, times and outcome. */
struct history_operation maelstrom_history_operation(const struct maelstrom *test,
                                                     const struct maelstrom_operation *operation,
                                                     enum history_function function);
/* Records a finding. The first finding of the worst severity becomes the verdict. Returns true if
 * that is currently this one. */
bool maelstrom_conclude(struct maelstrom *test, enum check_verdict verdict, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Returns true if the test uses a fault that Maelstrom lacks, so their verdicts need not match. */
bool maelstrom_is_strict(const struct maelstrom *test);
/* Warns of a problem that Maelstrom accepts. In a strict test, it counts as `verdict`. */
void maelstrom_doubt(struct maelstrom *test, enum check_verdict verdict, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Records an operation as evidence for the latest finding. */
void maelstrom_blame(struct maelstrom *test, size_t operation);
/* Makes the verdict unknown unless every node with a client responded to a final read. */
void maelstrom_need_last_reads(struct maelstrom *test);

#endif
