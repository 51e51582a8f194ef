/* These pure functions build requests for external clients, and interpret their responses. */
#ifndef SEVER_CHAOS_DRIVER_PROTOCOL_H
#define SEVER_CHAOS_DRIVER_PROTOCOL_H

#include <jansson.h>

#include "chaos/history/txn.h"

/* Returns the body of the operation's request, as a new reference. */
json_t *protocol_build_request(const struct history_operation *operation);
/* These build a transaction's request, and interpret its response, which fills in its reads. */
json_t *protocol_build_txn(const struct txn_history *txns, size_t index);
void protocol_interpret_txn(struct history_operation *operation, bool sent, const json_t *response,
                            const char *message, struct txn_history *txns);
/* Sets the outcome from the body of the response. If that is NULL, `message` is the reason. */
void protocol_interpret_response(struct history_operation *operation, bool sent,
                                 const json_t *response, const char *message);
/* Reads the elements in a response to `read` or `final`. Returns -EBADMSG if it holds garbage,
 * which `error` quotes. The caller always frees *values. */
[[nodiscard]]
int protocol_read_elements(const json_t *response, int64_t **values, size_t *count,
                           struct error *error);
/* Interprets the response to an operation that returns a list. The caller frees *elements. */
void protocol_interpret_list(struct history_operation *operation, const json_t *response,
                             const char *message, int64_t **elements, size_t *count);

#endif
