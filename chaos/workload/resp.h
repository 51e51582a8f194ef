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
    RESP_REPLY_MAX = 1024 * 1024,      /* the limit for a bulk string, in bytes */
    RESP_ARRAY_MAX = 64 * 1024 * 1024, /* the limit for an array, in bytes */
};

#define RESP_TOO_LARGE                                                                             \
    "the reply exceeds Sever's limit of 1 MiB per string, 64 MiB per array or 64 KiB per line"

enum resp_kind { RESP_STATUS, RESP_ERROR, RESP_INTEGER, RESP_BULK, RESP_NIL, RESP_ARRAY };

struct resp_reply {
    enum resp_kind kind;
    /* This is the text of a status, an error (without '-') or a bulk string. For an array, it holds
     * the encoded elements. It is borrowed and not NUL-terminated. */
    const char *text;
    size_t length;
    int64_t integer; /* the integer, or the number of an array's elements */
};

/* Parses the reply at the start of `data`, into which reply->text then points. Returns its length,
 * 0 if it is incomplete, -EPROTO if it is malformed, or -EMSGSIZE if it exceeds a limit. */
long resp_parse_reply(const char *data, size_t length, struct resp_reply *reply);

/* Parses an integer of at most 18 digits that fills the whole text. */
bool resp_parse_integer(const char *text, size_t length, int64_t *value);

/* Appends one command: an array of bulk strings. */
void resp_append_command(struct text *out, const char *const *words, size_t count);
/* Appends a command with `prefix` before each of the first `keys` arguments. */
void resp_append_prefixed(struct text *out, const char *const *words, size_t count,
                          const char *prefix, size_t keys);

/* Returns whether the reply is a status or a bulk string with exactly this text. */
bool resp_reply_is(const struct resp_reply *reply, const char *text);

/* Finds "name:value" among the lines of INFO, and copies as much of the value as fits. If there is
 * no such line, it stores "" and returns false. */
bool resp_info_field(const char *info, size_t length, const char *name, char *value, size_t size);
/* Returns whether INFO has exactly this line, such as "role:leader". */
bool resp_info_has_line(const char *info, size_t length, const char *line);
/* Returns whether a replica with this status has passed its latest test of readiness. */
bool resp_info_replicates(const char *info, size_t length);

#endif
