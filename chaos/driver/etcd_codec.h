/* These pure functions build requests for etcd's JSON gateway, and interpret its responses. */
#ifndef SEVER_CHAOS_DRIVER_ETCD_CODEC_H
#define SEVER_CHAOS_DRIVER_ETCD_CODEC_H

#include "chaos/history/txn.h"

/* Appends the JSON body of the operation's request, and returns its path, such as "/v3/kv/put". In
 * all of these functions, `prefix` is put before each key. */
const char *etcd_codec_build(const char *prefix, const struct history_operation *operation,
                             struct text *body);
/* Appends the request to /v3/lease/grant that must precede an acquisition. */
void etcd_codec_build_grant(const char *prefix, const struct history_operation *acquire,
                            struct text *body);
/* Sets the operation's outcome from the HTTP status and the body. */
void etcd_codec_interpret(struct history_operation *operation, long status, const char *body,
                          size_t length);
/* The last transaction of `txns` takes two requests to /v3/kv/txn. The first reads its keys, and
 * the second writes them if none has changed. The second function fills in the reads and appends
 * the second request, unless the transaction is read-only. It returns 0, -EPROTO for a malformed
 * response, or -ERANGE for an overdraft. */
void etcd_codec_build_reads(const char *prefix, const struct txn_history *txns, struct text *body);
[[nodiscard]]
int etcd_codec_take_reads(const char *prefix, struct txn_history *txns, const char *body,
                          size_t length, struct text *writes);
/* These do the same for a string. A get stores the value, and an append makes a second request. */
void etcd_codec_build_get(const char *prefix, const struct history_operation *operation,
                          struct text *body);
[[nodiscard]]
int etcd_codec_take_get(const char *prefix, struct history_operation *operation, const char *body,
                        size_t length, struct text *write);
/* Appends the message of an error response, or else its HTTP status. */
void etcd_codec_append_error(long status, const char *body, size_t length, struct text *out);
/* Converts a status response into status lines. Returns -EPROTO if it is malformed. */
[[nodiscard]]
int etcd_codec_describe_status(const char *body, size_t length, struct text *out);

#endif
