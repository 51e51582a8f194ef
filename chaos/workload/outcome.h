/* These pure functions derive the outcome of an operation from the server's response. */
#ifndef SEVER_CHAOS_WORKLOAD_OUTCOME_H
#define SEVER_CHAOS_WORKLOAD_OUTCOME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/history/history.h"
#include "chaos/history/txn.h"
#include "chaos/workload/resp.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

/* Marks the response as garbage, and quotes it in the reason. A read of garbage is recorded as a
 * successful read of HISTORY_GARBAGE, so that every checker rejects it. */
void driver_set_garbage(struct history_operation *operation, const char *text, size_t length);
void driver_set_garbage_reply(struct history_operation *operation, const struct resp_reply *reply);
/* Moves the garbage that driver_take_read has found, if any, from `txns` to the operation. */
void driver_take_garbage(struct history_operation *operation, struct txn_history *txns);
/* Returns the number from `least` on that the text holds, or HISTORY_GARBAGE. */
int64_t driver_parse_number(const char *text, size_t length, int64_t least);

/* Why a transaction did not happen where a server only says that it did not. */
#define DRIVER_OVERTAKEN "conflict: a key changed after it was read"
#define DRIVER_DECLINED "declined: there is less in the account"
void driver_refuse(struct history_operation *operation, const char *reason);
/* A transfer of more than there is was answered, as a comparison that found another value. */
void driver_decline(struct history_operation *operation);

/* Whatever a server says becomes one printable line, cut to what fits. */
void driver_set_reason(struct history_operation *operation, const char *text, size_t length);

/* What a get found; a NUL becomes '?'. */
void driver_set_string(struct history_operation *operation, const char *text, size_t length);

/* From how the call ended to outcome, value and reason of *operation.
 * code: resp_call's result (or resp_connect's, with sent false); reply: when code is 0; message:
 * what went wrong when it is not. -NOQUORUM and -NOTDONE mean that it did not happen; any other
 * error of a write or cas that was sent leaves it unknown. A read that failed has no effect and is
 * never unknown. */
void driver_interpret_register(struct history_operation *operation, int code, bool sent,
                               const struct resp_reply *reply, const char *message);

/* From how a SADD ended to outcome and reason. As driver_interpret_register: READONLY, NOREPLICAS,
 * LOADING, MASTERDOWN and the like mean that it did not happen. */
void driver_interpret_add(struct history_operation *operation, int code, bool sent,
                          const struct resp_reply *reply, const char *message);
/* The same of an INCRBY, or of the GET of a counter. */
void driver_interpret_count(struct history_operation *operation, int code, bool sent,
                            const struct resp_reply *reply, const char *message);
/* The same of a GET, SET or APPEND of a string. */
void driver_interpret_string(struct history_operation *operation, int code, bool sent,
                             const struct resp_reply *reply, const char *message);
/* The same of a transaction. ended: the server may have seen its EXEC, and it appends; reply: the
 * last. */
void driver_interpret_exec(struct history_operation *operation, int code, bool ended,
                           const struct resp_reply *reply, const char *message);
/* What a transaction, the last of txns, does to what is under this key: fills in what its reads
 * found. text: as the server has it, of length 0 when nothing is there. 1: it makes *now of it; 0:
 * it only reads; -ERANGE: it takes more than there is. */
int driver_play(struct txn_history *txns, uint32_t key, const char *text, size_t length,
                struct text *now);
/* One step of it alone, on such a text, "" when nothing is there. new_value: what then is to be
 * written, in a list behind the others; 1, or -ERANGE. */
void driver_take_read(struct txn_history *txns, struct txn_operation *read, const char *text);
int driver_new_value(const struct txn_history *txns, const struct txn_operation *write,
                     const char *text, int64_t *value);
/* Whether no earlier step of it has the key of this one, counted from 0. */
bool driver_is_first(const struct txn_history *txns, uint32_t step);

/* Whether the cluster knows the commands that the workload uses. -EOPNOTSUPP with advice when every
 * answer to one kind of operation was "ERR unknown command". */
int driver_check_commands(const struct history *history, struct error *error);

/* Appends the lines of readiness to what a node says of itself. waiting: what for, "" when it is
 * ready. */
void driver_describe_ready(const char *waiting, struct text *out);
/* The same to apkv's INFO. */
void driver_describe_apkv(size_t node_count, struct text *info);

#endif
