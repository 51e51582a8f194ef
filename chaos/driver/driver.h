/* Each system has a driver, which consists of blocking calls with deadlines. If a server requires
 * authentication, clients use the credentials that driver_take_login has found.
 *
 * A client belongs to one thread. The thread may change its network namespace between calls, but a
 * connection stays where it was made. A client connects on demand. It drops a connection whose
 * response it did not wait for, so that it can't mistake that response for the next one. */
#ifndef SEVER_CHAOS_DRIVER_DRIVER_H
#define SEVER_CHAOS_DRIVER_DRIVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "chaos/driver/resp/connection.h"
#include "chaos/experiment/system.h"
#include "chaos/experiment/workload.h"
#include "chaos/history/history.h"
#include "chaos/history/txn.h"
#include "chaos/workload/outcome.h"
#include "chaos/workload/workload.h"
#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

struct exchange_session;
struct program_notes;
struct programs;

struct driver_endpoint {
    const struct address *target; /* the node's address with the workload's port (borrowed) */
    const struct address *source; /* the local address, or NULL for any; postgres ignores it */
    int abort_fd;                 /* Calls return -ECANCELED once this is readable. It may be -1. */
    size_t node_count;            /* the number of nodes that hold data and vote */
    node_set sentinels;           /* the nodes whose Redis Sentinel is queried */
    bool holds_no_data;           /* The node has only a Sentinel. */
    const void *context;          /* that of struct driver_setup */
    uint16_t sentinel_port;       /* the port of the node's Redis Sentinel, or 0 */
    struct programs *programs;    /* the external client programs (borrowed) */
    size_t node;                  /* the index of the node */
    const struct experiment_workload *workload; /* This is set only for Sever's direct requests. */
    const struct experiment_probe *probe;       /* This is NULL unless the client sends a probe. */
    unsigned client;        /* the workload's client, from 1, or 0 for a direct request */
    uint64_t since_ns;      /* read_status ignores what a node reported before this time. */
    const char *prefix;     /* the cluster's key prefix (borrowed), or NULL */
    bool follows_redirects; /* The clients of the workload always do. */
    struct exchange_session *session; /* raftkv sends writes in it, unless it is NULL. Borrowed. */
    struct program_notes *notes;      /* A client program fills these in, unless this is NULL. */
};

/* Returns the prefix of each key. It is "" if the run owns the whole server, which must be
 * empty. */
const char *driver_prefix(const struct driver_endpoint *endpoint);

struct driver {
    void *(*open)(const struct driver_endpoint *endpoint); /* This does not connect yet. */
    void (*close)(void *client);
    /* Waits until the client can send requests, and returns 0 or a negative errno. It is NULL if
     * the client is always ready. */
    int (*await)(void *client, uint64_t deadline_ns, struct error *error);
    /* Performs the operation, whose function, key and arguments are set, and fills in its outcome,
     * value and reason. Returns 0, or a negative errno if there was no response. */
    int (*operate)(void *client, struct history_operation *operation, uint64_t deadline_ns);
    /* Performs the last transaction of `txns` like `operate`, and fills in its reads. It is NULL if
     * the system has no transactions. */
    int (*transact)(void *client, struct history_operation *operation, struct txn_history *txns,
                    uint64_t deadline_ns);
    /* Performs an operation that returns a list, which the caller frees. If this is NULL,
     * `read_set` is used instead. */
    int (*list)(void *client, struct history_operation *operation, int64_t **elements,
                size_t *count, uint64_t deadline_ns);
    /* Appends the node's status as lines of "name:value". They are `role`, `term`, `leader` and
     * `sentinel_master`, and either "ready:1", or "ready:0" with "waiting:REASON". raftkv needs no
     * `ready`, because any response shows that it is ready. Returns 0 or a negative errno. If the
     * node responds with an error, the line is "refused:ERROR". */
    int (*read_status)(void *client, uint64_t deadline_ns, struct text *out);
    /* Returns whether the node responds. */
    bool (*ping)(void *client, uint64_t deadline_ns);
    /* Creates what the workload needs, and checks that it is empty. `keys` is the number of
     * registers or strings, and `node` is the name for messages. Returns 1 on success, -EEXIST if
     * there is data, or -ECANCELED. Returns 0 if this node cannot do it now, with the reason if
     * there is one. */
    int (*prepare)(void *client, unsigned keys, const char *node, uint64_t deadline_ns,
                   struct error *error);
    /* Reads the node's set, including all updates that the node has received. It is NULL if the
     * system has no sets. Returns 0 or a negative errno, and the caller frees *values. -EBADMSG
     * means garbage, which `error` quotes. Any other error leaves *values NULL, except for a queue.
     * A queue is drained, so *values keeps the messages from before an error, and -EINPROGRESS
     * means that one more may have been removed. */
    int (*read_set)(void *client, uint64_t deadline_ns, int64_t **values, size_t *count,
                    struct error *error);
    /* Ends abandoned requests that the server may still be processing, so that none takes effect
     * later. It is NULL if the system has no such requests. */
    int (*end_abandoned)(void *client, uint64_t deadline_ns);
    /* Returns how long the client should rest after its last operation, because that was expensive.
     * It is NULL if the client never rests. */
    uint64_t (*rest_ns)(void *client);
    uint64_t prepare_timeout_ns; /* If this is 0, `prepare` gets one second. */
    bool
        reports_applied_term; /* A new leader reports the old term until it has applied an entry. */
};

const struct driver *driver_of(enum experiment_system system);
/* Performs the request with the driver's function for it. With `is_final`, a read of all elements
 * is the final read. Returns 0, or the negative errno that explains why there was no response. */
[[nodiscard]]
int driver_perform(const struct driver *driver, void *client, struct workload_request *request,
                   bool is_final, uint64_t deadline_ns);

#define DRIVER(NAME, name) driver_##name
extern const struct driver EXPERIMENT_SYSTEM_LIST(DRIVER);
#undef DRIVER
/* This driver sends a probe, which is a `ready` request to the probe's client program. */
extern const struct driver driver_probe;

/* Removes SEVER_USER, SEVER_PASSWORD and SEVER_DATABASE from the environment, so that no child
 * process inherits them. Call it at startup, before any thread is created. */
void driver_take_login(void);
/* Sets the login that a system file has found. Each part may be NULL.
 * SEVER_USER replaces all of it, and the other two variables their parts. */
void driver_set_login(const char *user, const char *password, const char *database);
/* These return NULL if the login lacks that part. */
const char *driver_database(void);
const char *driver_user(void);
const char *driver_password(void);
/* Returns the value of SEVER_PASSWORD or NULL, and never a password from the nodes' settings. */
const char *driver_exported_password(void);

/* ---- Pure functions ------------------------------------------------------------------------- */

/* Returns advice on passwords if the server's error is about authentication, and otherwise "". */
const char *driver_advise_login(const char *refusal);
/* Appends the status line "refused:ERROR", with advice on passwords if that applies. */
void driver_describe_refusal(const char *text, size_t length, struct text *out);

/* Builds a node's status from INFO replication and INFO sentinel. `sentinel` is "" if the node has
 * no sentinel or it does not respond, and `info` is NULL if it has only a sentinel. */
void driver_describe_redis(const char *info, const char *sentinel, size_t sentinel_count,
                           size_t node_count, struct text *out);

struct driver_insert {    /* the result of a statement in PostgreSQL */
    bool done, sent;      /* whether it succeeded, and whether the server may have seen it */
    const char *warning;  /* the server's warning, or NULL */
    const char *sqlstate; /* the error's code, or NULL if the connection failed */
    bool fatal;           /* The error ended the session. */
    const char *message;
};
void driver_interpret_insert(struct history_operation *operation,
                             const struct driver_insert *insert);

#endif
