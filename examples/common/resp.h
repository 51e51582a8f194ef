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
    const uint8_t *bytes; /* This points into the input or into the command's `words`. */
    size_t length;
};

struct resp_command {
    size_t count; /* This is 0 for an empty line, which the caller skips. */
    struct resp_argument arguments[RESP_ARGUMENTS_MAX];
    uint8_t words[RESP_INLINE_MAX]; /* the unquoted words of an inline command */
};

bool resp_is_word(const struct resp_argument *argument, const char *word); /* It ignores case. */

/* Parses the first command. Returns 1 and sets *used, or returns 0 if more bytes are needed. For
 * invalid input it returns -EINVAL and sets *problem to static text. The caller must then respond
 * and close the connection, because the next command cannot be found. */
[[nodiscard]]
int resp_parse(const uint8_t *bytes, size_t length, struct resp_command *command, size_t *used,
               const char **problem);

void resp_write_simple(struct bytes *out, const char *text); /* Writes a line such as "+OK". */
void resp_write_integer(struct bytes *out, int64_t value);
void resp_write_bulk(struct bytes *out, const void *bytes, size_t length);
void resp_write_array(struct bytes *out, size_t count); /* The caller writes the items next. */
/* These three types are encoded differently in RESP2 and RESP3. */
void resp_write_null(struct bytes *out, unsigned protocol);
/* Writes the header of a map. The caller writes its keys and values next. */
void resp_write_map(struct bytes *out, size_t pairs, unsigned protocol);
void resp_write_text(struct bytes *out, const void *bytes, size_t length, unsigned protocol);
void resp_write_null_array(struct bytes *out); /* This is the RESP2 reply to an aborted EXEC. */
/* Converts the nulls in a RESP2 reply, including those in arrays, to `protocol`. The reply must be
 * complete and start at offset `before`. */
void resp_translate_nulls(struct bytes *out, size_t before, unsigned protocol);
/* Writes an error reply, with any line breaks replaced by spaces. */
void resp_write_error(struct bytes *out, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
