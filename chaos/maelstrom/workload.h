/* A workload defines its requests, the form of its responses, and its checker. It is implemented in
 * workload_NAME.c and listed in MAELSTROM_WORKLOAD_LIST. */
#ifndef SEVER_CHAOS_MAELSTROM_WORKLOAD_H
#define SEVER_CHAOS_MAELSTROM_WORKLOAD_H

#include "chaos/maelstrom/maelstrom.h"
#include "chaos/maelstrom/raw.h"
#include "chaos/sim/events.h"

struct maelstrom_function {
    const char *type;               /* of the request; that of the answer has "_ok" behind it */
    const char *member;             /* that the answer has besides; NULL: none */
    bool (*fits)(struct raw value); /* of that member; NULL: anything does */
    const char *shape;              /* the same in words */
    bool reads;                     /* it changes nothing: without an answer it has failed */
    bool never_fails;               /* whatever error is answered, it may have happened */
    bool follows;                   /* Maelstrom counts it as a part of the operation before */
    bool optional;                  /* Maelstrom passes nodes on which it never succeeds */
};

struct maelstrom_operation {
    const struct maelstrom_function *function;
    size_t node, client;    /* addresses */
    uint32_t process;       /* as histories count them */
    char *request, *answer; /* bodies; answer: NULL when none came */
    struct raw result;      /* the function's member of a good answer */
    int64_t code;           /* of an error; else -1 */
    enum history_outcome outcome;
    bool last;     /* asked after the recovery */
    bool hindered; /* kill or pause left its node no fair chance to answer */
    uint64_t begun_ns, ended_ns;
    size_t messages[2]; /* numbers of request and answer; SIZE_MAX: none */
};

enum { MAELSTROM_NO_KEY = 20, MAELSTROM_OTHER_VALUE = 22 };
/* An error that a store gives when all is well. */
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
    size_t operation;    /* its latest */
    unsigned last_tries; /* requests since the recovery */
    struct sim_timer timeout;
};

enum { MAELSTROM_FUNCTIONS_MAX = 4 };

/* What is absent is NULL or false. */
struct maelstrom_workload {
    const char *name;
    struct maelstrom_function functions[MAELSTROM_FUNCTIONS_MAX];
    bool has_topology;
    bool impatient;                        /* its clients wait for 1 s, or ten latencies */
    bool finds_other;                      /* see maelstrom_found_other */
    bool has_history;                      /* that `sever check` can judge */
    void (*begin)(struct maelstrom *test); /* may set test->state */
    void (*free_state)(void *state);
    void (*ask)(struct maelstrom *test, struct maelstrom_client *client);
    /* An operation has ended; it may ask something more at once. */
    void (*learn)(struct maelstrom *test, struct maelstrom_client *client,
                  const struct maelstrom_operation *operation);
    /* After the recovery, again and again until it returns false. When it hasn't asked anything,
     * the next call comes a little later. */
    bool (*ask_last)(struct maelstrom *test, struct maelstrom_client *client);
    void (*check)(struct maelstrom *test);
};

#define MAELSTROM_WORKLOAD_LIST(X)                                                                 \
    X(echo), X(unique_ids), X(broadcast), X(g_set), X(g_counter), X(pn_counter), X(lin_kv),        \
        X(txn_list_append), X(txn_rw_register), X(kafka)
#define MAELSTROM_WORKLOAD(name) maelstrom_##name
extern const struct maelstrom_workload MAELSTROM_WORKLOAD_LIST(MAELSTROM_WORKLOAD);

/* ---- for asking ------------------------------------------------------------------------------ */

/* Sends a request. format: of its members but type and msg_id. */
void maelstrom_ask(struct maelstrom_client *client, size_t function, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* It is another client from now on, with another name. */
void maelstrom_replace_client(struct maelstrom_client *client);
/* Below bound, by the seed and the number of the request. */
size_t maelstrom_draw(struct maelstrom *test, size_t bound);
/* One of --key-count keys, each half as likely as the one before. value: if not NULL, gets one
 * that was never written to that key. */
size_t maelstrom_draw_key(struct maelstrom *test, size_t *value);
/* An ask_last: function 0, without members, until it is answered; three times at most. */
bool maelstrom_read_last(struct maelstrom *test, struct maelstrom_client *client);

/* ---- for judging ----------------------------------------------------------------------------- */

size_t maelstrom_function_of(const struct maelstrom *test,
                             const struct maelstrom_operation *operation);
int64_t maelstrom_asked(const struct maelstrom_operation *operation, const char *member);
/* Who asked whom, when, and how it ended. */
struct history_operation maelstrom_history_operation(const struct maelstrom *test,
                                                     const struct maelstrom_operation *operation,
                                                     enum history_function function);
/* The first of the worst findings is the verdict. True when this one is, so far. */
bool maelstrom_conclude(struct maelstrom *test, enum check_verdict verdict, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Whether there is a fault that Maelstrom doesn't have, so that it has no verdict to keep to. */
bool maelstrom_is_strict(const struct maelstrom *test);
/* What Maelstrom lets pass: a warning, which in a strict test counts as this verdict. */
void maelstrom_doubt(struct maelstrom *test, enum check_verdict verdict, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* An operation that shows what was just concluded. */
void maelstrom_blame(struct maelstrom *test, size_t operation);
/* Unknown, unless each node that has a client answered a last read. */
void maelstrom_need_last_reads(struct maelstrom *test);

#endif
