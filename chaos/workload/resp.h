/* This pure codec covers the part of the Redis protocol (RESP2) that workloads need. It encodes
 * commands as arrays of bulk strings and parses replies, including arrays but not nested arrays.
 *
 * The specification is at https://redis.io/docs/latest/develop/reference/protocol-spec/ */
#ifndef SEVER_CHAOS_WORKLOAD_RESP_H
#define SEVER_CHAOS_WORKLOAD_RESP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/text.h"

enum {
    RESP_REPLY_MAX = 1024 * 1024,      /* bytes of one reply; a longer one is malformed */
    RESP_ARRAY_MAX = 64 * 1024 * 1024, /* of a whole array */
};

enum resp_kind { RESP_STATUS, RESP_ERROR, RESP_INTEGER, RESP_BULK, RESP_NIL, RESP_ARRAY };

struct resp_reply {
    enum resp_kind kind;
    /* Status, error (without '-') or bulk; of an array, its elements as they came, for
     * resp_parse_reply. Not NUL-terminated, borrowed. */
    const char *text;
    size_t length;
    int64_t integer; /* of an array: how many elements */
};

/* Parses the reply at the start of data. Returns how many bytes it takes, 0 when more are needed,
 * -EPROTO when it is malformed or too long. reply->text points into data. */
long resp_parse_reply(const char *data, size_t length, struct resp_reply *reply);

/* Appends one command: an array of bulk strings. */
void resp_append_command(struct text *out, const char *const *words, size_t count);
/* The same with `prefix` before each of the first `keys` arguments. */
void resp_append_prefixed(struct text *out, const char *const *words, size_t count,
                          const char *prefix, size_t keys);

/* True when the reply is status or bulk with exactly this text. */
bool resp_reply_is(const struct resp_reply *reply, const char *text);

/* Finds "name:value" among the CRLF lines of an INFO answer. Copies value, truncated to size - 1;
 * false (and "") when there is no such line. */
bool resp_info_field(const char *info, size_t length, const char *name, char *value, size_t size);
/* True when one line of the answer equals `line` ("role:leader"). */
bool resp_info_has_line(const char *info, size_t length, const char *line);

#endif
