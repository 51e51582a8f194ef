/* Parses commands and writes replies in versions 2 and 3 of the Redis serialization protocol
 * (redis.io/docs/latest/develop/reference/protocol-spec). Inline commands, which are words on a
 * line, are quoted as in Redis: "..." allows \n \r \t \b \a and \xHH, '...' allows \', and a
 * closing quote ends the word. */
#ifndef COMMON_RESP_H
#define COMMON_RESP_H

#include <stdbool.h>

#include "examples/common/bytes.h"

enum {
    RESP_ARGUMENTS_MAX = 1024,
    RESP_BULK_MAX = 1 << 20,              /* bytes of one argument */
    RESP_COMMAND_MAX = (4 << 20) - 65536, /* bytes of a whole command, framing included */
    RESP_INLINE_MAX = 64 << 10            /* bytes of an inline command or of a length line */
};

struct resp_argument {
    const uint8_t *bytes; /* into the parsed buffer, or the command's words */
    size_t length;
};

struct resp_command {
    size_t count; /* 0: an empty line, to be skipped */
    struct resp_argument arguments[RESP_ARGUMENTS_MAX];
    uint8_t words[RESP_INLINE_MAX]; /* of an inline command, without their quotes */
};

bool resp_is_word(const struct resp_argument *argument, const char *word); /* in any case */

/* Takes one command off the front of length bytes. Returns 1 with *used bytes consumed, 0 when more
 * bytes are needed, -EINVAL with *problem (static text) when no command can begin like this: answer
 * and close, the stream can't be followed any more. */
int resp_parse(const uint8_t *bytes, size_t length, struct resp_command *command, size_t *used,
               const char **problem);

void resp_write_simple(struct bytes *out, const char *text); /* +OK */
void resp_write_integer(struct bytes *out, int64_t value);
void resp_write_bulk(struct bytes *out, const void *bytes, size_t length);
void resp_write_array(struct bytes *out, size_t count); /* its items follow */
/* What the versions of the protocol write differently. */
void resp_write_null(struct bytes *out, unsigned protocol);
void resp_write_map(struct bytes *out, size_t pairs, unsigned protocol); /* keys, values follow */
void resp_write_text(struct bytes *out, const void *bytes, size_t length, unsigned protocol);
void resp_write_null_array(struct bytes *out); /* version 2: of an EXEC that did nothing */
/* What follows out's first bytes is a whole answer of version 2: its nulls, and those of its items,
 * become those of protocol. */
void resp_translate_nulls(struct bytes *out, size_t before, unsigned protocol);
/* "-" and the text, line breaks replaced by spaces. */
void resp_write_error(struct bytes *out, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
