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

#include "chaos/driver/resp.h"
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
struct programs;

struct driver_place {
    const struct address *target;               /* the workload's port of a node; borrowed */
    const struct address *source;               /* NULL: any. postgres can't choose it */
    int abort_fd;                               /* readable: calls end with -ECANCELED. -1: none */
    size_t node_count;                          /* of the cluster */
    uint16_t sentinel_port;                     /* redis: beside the target, 0: none */
    struct programs *programs;                  /* client: those of the cluster; borrowed */
    size_t node;                                /* whose place it is */
    const struct experiment_workload *workload; /* for `prepare`; elsewhere NULL */
    unsigned client;    /* of the workload, from 1; 0: who asks the node itself */
    uint64_t since_ns;  /* read_status ignores what a node reported before this time. */
    const char *prefix; /* of the cluster (experiment.h), borrowed; NULL: none */
    struct exchange_session *session; /* raftkv sends writes in it, unless it is NULL. Borrowed. */
};

/* What the server has before each key; "" where all of it is ours, and has to be empty. */
const char *driver_prefix(const struct driver_place *place);

struct driver {
    void *(*open)(const struct driver_place *place); /* not connected yet */
    void (*close)(void *client);
    /* Until it could operate; NULL: it always can. 0, -ETIMEDOUT, -ECANCELED, ... */
    int (*await)(void *client, uint64_t deadline_ns, struct error *error);
    /* Does the operation, whose function, key, value and expected are set, and fills outcome, value
     * and reason. 0, or the negative errno for which there was no answer. */
    int (*operate)(void *client, struct history_operation *operation, uint64_t deadline_ns);
    /* The same of a transaction, the last of txns, whose reads it fills in; NULL: it has none. */
    int (*transact)(void *client, struct history_operation *operation, struct txn_history *txns,
                    uint64_t deadline_ns);
    /* The same of what is answered with a list (HISTORY_LIST, HISTORY_POLL), which the caller
     * frees; NULL: `read_set` does it. */
    int (*list)(void *client, struct history_operation *operation, int64_t **elements,
                size_t *count, uint64_t deadline_ns);
    /* Appends what the node says of itself as lines "name:value" (experiment.h). Beside role, term
     * and leader: ready:1 when it is at work (not raftkv, of which an answer is enough), or ready:0
     * and waiting:FOR WHAT, sentinel_master:HOST:PORT. 0 or negative errno: -ETIMEDOUT, -ECANCELED,
     * -ECONNREFUSED, ...; when it was answered with an error, that is the line refused:ERROR. */
    int (*read_status)(void *client, uint64_t deadline_ns, struct text *out);
    /* Whether it answers at all. */
    bool (*ping)(void *client, uint64_t deadline_ns);
    /* Makes what the workload needs, and finds it empty. keys: 0 for what isn't registers. 1: done;
     * 0: not by this node, or not now; -EEXIST when something is there, -ECANCELED. node: its name,
     * for messages. error: also of 0, when the node said why. */
    int (*prepare)(void *client, unsigned keys, const char *node, uint64_t deadline_ns,
                   struct error *error);
    /* The elements of the set on this node, with all that it has been sent so far; NULL where there
     * are no sets. 0 or negative errno; the caller frees *values. error: of what says more. Of a
     * queue all messages are taken out, and *values has those before an error, too: -EINPROGRESS
     * when one more may be gone. -EBADMSG means garbage, which `error` quotes. Any other error leaves *values NULL. */
    int (*read_set)(void *client, uint64_t deadline_ns, int64_t **values, size_t *count,
                    struct error *error);
    /* Ends what clients have given up and the server may still be at, so that none of it is done
     * after this; NULL where nothing lasts longer than its answer. */
    int (*end_given_up)(void *client, uint64_t deadline_ns);
    uint64_t patience_ns; /* with `prepare`, where it takes more than a second */
};

const struct driver *driver_of(enum experiment_system system);
/* Performs the request with the driver's function for it. With `is_final`, a read of all elements is
 * the final read. Returns 0, or the negative errno that explains why there was no response. */
int driver_perform(const struct driver *driver, void *client, struct workload_request *request,
                   bool is_final, uint64_t deadline_ns);

#define DRIVER(NAME, name) driver_##name
extern const struct driver EXPERIMENT_SYSTEM_LIST(DRIVER);
#undef DRIVER
/* Sends the request of a probe, which is `ready` to the programs of its place. */
extern const struct driver driver_probe;

/* Takes SEVER_USER and SEVER_PASSWORD out of the environment, before anything is started that would
 * inherit them. Call first of all, with one thread. */
void driver_take_login(void);
/* NULL when it is not given. */
const char *driver_user(void);
const char *driver_password(void);

/* ---- pure parts ------------------------------------------------------------------------------ */

/* How to give a password, to follow a server's error that asks for one; else "". */
const char *driver_advise_login(const char *refusal);
/* Appends the line of an answer that was an error, with that advice. */
void driver_describe_refusal(const char *text, size_t length, struct text *out);

/* Whether a client that isn't ours ever did what it was asked: -EOPNOTSUPP when each read, write or
 * add ended with the same words. */
int driver_check_client(const struct history *history, struct error *error);

/* Completes what redis says (INFO replication) and its sentinel (INFO sentinel; "" when there is
 * none or it does not answer). */
void driver_describe_redis(const char *info, const char *sentinel, bool has_sentinel,
                           size_t node_count, struct text *out);

/* Standard base64, of what has few bytes. decode: false when it is not, or does not fit. */
void driver_append_base64(struct text *out, const void *bytes, size_t length);
bool driver_decode_base64(const char *text, char *bytes, size_t size, size_t *length);
/* The request for an operation: path ("/v3/kv/put") and JSON body. Returns the path. prefix: as
 * driver_prefix, here and below. */
const char *driver_build_etcd(const char *prefix, const struct history_operation *operation,
                              struct text *body);
/* What an answer means. status: of HTTP. */
void driver_interpret_etcd(struct history_operation *operation, long status, const char *body,
                           size_t length);
/* A transaction, the last of txns, is a request to /v3/kv/txn that reads its keys, and one that
 * writes them if none has changed since. take: fills in what it read, and appends the second one;
 * nothing, when it only reads. 0; -EPROTO: this is no answer to the first; -ERANGE as driver_play.
 */
void driver_build_etcd_reads(const char *prefix, const struct txn_history *txns, struct text *body);
int driver_take_etcd_reads(const char *prefix, struct txn_history *txns, const char *body,
                           size_t length, struct text *writes);
/* The same of a get, whose string is taken, and of an append, which writes. */
void driver_build_etcd_get(const char *prefix, const struct history_operation *operation,
                           struct text *body);
int driver_take_etcd_get(const char *prefix, struct history_operation *operation, const char *body,
                         size_t length, struct text *write);
/* The text of an answer that is an error, or its HTTP status. */
void driver_append_etcd_error(long status, const char *body, size_t length, struct text *out);
/* What the status answer says, as lines. -EPROTO. */
int driver_describe_etcd(const char *body, size_t length, struct text *out);

/* What an operation is to a program, as the body of a message; a new reference. */
json_t *driver_build_request(const struct history_operation *operation);
/* The same of a transaction, and of its answer, whose reads are filled in. */
json_t *driver_build_txn(const struct txn_history *txns, size_t index);
void driver_interpret_txn(struct history_operation *operation, bool sent, const json_t *answer,
                          const char *message, struct txn_history *txns);
/* What its answer means. answer: the body; NULL: none came, and message tells why. */
void driver_interpret_response(struct history_operation *operation, bool sent, const json_t *answer,
                               const char *message);
/* Reads the elements in a response to `read` or `final`. Returns -EBADMSG if it holds garbage, which
 * `error` quotes. The caller always frees *values. */
int driver_read_elements(const json_t *answer, int64_t **values, size_t *count,
                         struct error *error);
/* As driver_interpret_response, of an operation that is answered with a list. */
void driver_interpret_list(struct history_operation *operation, const json_t *answer,
                           const char *message, int64_t **elements, size_t *count);

struct driver_insert {    /* how an INSERT ended */
    bool done, sent;      /* carried out; the server may have seen it */
    const char *warning;  /* that came with it, NULL: none */
    const char *sqlstate; /* of an error, NULL when the connection failed instead */
    bool fatal;           /* the error ended the session */
    const char *message;
};
void driver_interpret_insert(struct history_operation *operation,
                             const struct driver_insert *insert);

#endif
