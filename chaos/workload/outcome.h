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
void outcome_set_garbage(struct history_operation *operation, const char *text, size_t length);
void outcome_set_garbage_reply(struct history_operation *operation, const struct resp_reply *reply);
/* Moves the garbage that workload_take_read has found, if any, from `txns` to the operation. */
void workload_take_garbage(struct history_operation *operation, struct txn_history *txns);
/* Parses the text as a number of at least `least`. Returns HISTORY_GARBAGE if it is anything
 * else. */
int64_t workload_parse_number(const char *text, size_t length, int64_t least);

/* These are the reasons of failed transactions for which the server gives none. */
#define OUTCOME_CONFLICT "conflict: a key changed after it was read"
#define OUTCOME_DECLINED "declined: there is less in the account"
void outcome_refuse(struct history_operation *operation, const char *reason);
/* Records a transfer that exceeds the balance. Like a failed comparison, it counts as a
 * response. */
void outcome_decline(struct history_operation *operation);

/* Stores the text as one printable line, and truncates it if necessary. */
void outcome_set_reason(struct history_operation *operation, const char *text, size_t length);

/* Stores the string that a get returned. A NUL byte becomes '?'. */
void outcome_set_string(struct history_operation *operation, const char *text, size_t length);

/* Sets the outcome, value and reason of a register operation. `code` is the result of resp_call or
 * resp_connect. `reply` is valid if that is 0, and `message` otherwise. -NOQUORUM, -READONLY and
 * the like mean that the operation did not happen. Any other error leaves a write or cas unknown if
 * it was sent. A read has no effect, so it is never unknown. */
void outcome_interpret_register(struct history_operation *operation, int code, bool sent,
                                const struct resp_reply *reply, const char *message);

/* Interprets the result of SADD, with the same parameters. READONLY, NOREPLICAS, LOADING,
 * MASTERDOWN and similar errors mean that it did not happen. */
void outcome_interpret_add(struct history_operation *operation, int code, bool sent,
                           const struct resp_reply *reply, const char *message);
/* Interprets the result of INCRBY or GET on a counter. */
void outcome_interpret_count(struct history_operation *operation, int code, bool sent,
                             const struct resp_reply *reply, const char *message);
/* Interprets the result of GET, SET or APPEND on a string. */
void outcome_interpret_string(struct history_operation *operation, int code, bool sent,
                              const struct resp_reply *reply, const char *message);
/* Interprets the last reply of a transaction. `ended` means that the transaction writes, and that
 * the server may have seen its EXEC. */
void exchange_interpret_exec(struct history_operation *operation, int code, bool ended,
                             const struct resp_reply *reply, const char *message);
/* Applies the last transaction of `txns` to one key, and fills in its reads. `text` is the stored
 * value, which is empty for a missing key. Returns 1 with the new value in *now, 0 if the key is
 * only read, or -ERANGE for an overdraft. */
[[nodiscard]]
int workload_apply_to_key(struct txn_history *txns, uint32_t key, const char *text, size_t length,
                          struct text *now);
/* These apply a single read or write to the stored text. The second computes the value to write or
 * append, and returns 1, or -ERANGE for an overdraft. */
void workload_take_read(struct txn_history *txns, struct txn_operation *read, const char *text);
[[nodiscard]]
int workload_new_value(const struct txn_history *txns, const struct txn_operation *write,
                       const char *text, int64_t *value);
/* Returns whether this step, counted from 0, is the transaction's first use of its key. */
bool workload_is_first_use(const struct txn_history *txns, uint32_t step);

/* Returns -EOPNOTSUPP with advice if every response to one kind of operation was "ERR unknown
 * command". */
[[nodiscard]]
int workload_check_commands(const struct history *history, struct error *error);

/* Appends the status lines about readiness. `waiting` is what the node waits for, or "". */
void workload_describe_ready(const char *waiting, struct text *out);
/* Appends the lines about readiness to apkv's INFO. */
void workload_describe_apkv(size_t node_count, struct text *info);

#endif
