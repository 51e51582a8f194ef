/* Nodes exchange data in frames. All numbers are little-endian.
 *
 *   frame    body length u32, CRC32C of the body u32, body
 *   body     kind u8, then
 *     HELLO    version u8, name length u8, name, cluster length u16, cluster; it is sent first.
 *              A node that was added to a running cluster appends address length u8, address.
 *     MESSAGE  one message, in an encoding that the server defines
 *     ACK      the number of frames received on this connection, u64
 *     PART     the next bytes of a second stream within the connection
 *
 * A connection carries messages from the node that dialled it, and acknowledgements back. A
 * large message is sent in parts, so that small ones need not wait for it. A raftkv node
 * announces that it accepts parts with an initial ACK of 0, which older versions ignore. */
#ifndef COMMON_FRAME_H
#define COMMON_FRAME_H

#include <stdbool.h>

#include "examples/common/bytes.h"

enum {
    FRAME_VERSION = 1,
    FRAME_HEADER_BYTES = 8,
    FRAME_BODY_MAX = 8 << 20,
    FRAME_TEXT_MAX = 1024,
    FRAME_PART_MAX = 16 << 10
};

enum frame_kind { FRAME_HELLO = 1, FRAME_MESSAGE, FRAME_ACK, FRAME_PART };

struct frame {
    enum frame_kind kind;
    uint8_t version;              /* HELLO */
    char name[256];               /* HELLO */
    char cluster[FRAME_TEXT_MAX]; /* HELLO */
    char address[256];            /* HELLO: empty if there is none */
    uint64_t received;            /* ACK */
    const uint8_t *payload;       /* MESSAGE and PART: points into the input */
    size_t length;
};

void frame_write_hello(struct bytes *out, const char *name, const char *cluster,
                       const char *address);
void frame_write_ack(struct bytes *out, uint64_t received);
/* A part has at most FRAME_PART_MAX bytes. */
void frame_write_part(struct bytes *out, const void *part, size_t length);

/* Write the payload of any other frame between these two calls. */
size_t frame_begin(struct bytes *out, enum frame_kind kind);
void frame_end(struct bytes *out, size_t header); /* header is the result of frame_begin. */

/* Reads the first frame. Returns 1 and sets *used, or returns 0 if more bytes are needed. If the
 * frame is invalid, it returns -EBADMSG and sets *problem, and the connection must be closed. */
[[nodiscard]]
int frame_read(const uint8_t *bytes, size_t length, struct frame *frame, size_t *used,
               const char **problem);

/* A cursor over a payload. Reading past the end sets `failed`, and returns NULL or 0. */
struct frame_reader {
    const uint8_t *at;
    size_t left;
    bool failed;
};

static inline const uint8_t *frame_take(struct frame_reader *reader, size_t length)
{
    if (reader->failed || reader->left < length) {
        reader->failed = true;
        return NULL;
    }
    const uint8_t *at = reader->at;
    reader->at += length;
    reader->left -= length;
    return at;
}

/* It is inline so that a constant count compiles to one move. */
static inline uint64_t frame_take_number(struct frame_reader *reader, unsigned count)
{
    const uint8_t *at = frame_take(reader, count);
    return at ? bytes_read_number(at, count) : 0;
}

#endif
