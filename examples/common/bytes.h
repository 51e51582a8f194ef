/* This is a byte queue that grows at the end and is consumed at the front. Initialize it to
 * zero, and release it with bytes_free. */
#ifndef COMMON_BYTES_H
#define COMMON_BYTES_H

#include <assert.h>
#include <endian.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct bytes {
    uint8_t *data;
    size_t start, end, capacity; /* The content is data[start] to data[end - 1]. */
};

static inline size_t bytes_length(const struct bytes *bytes)
{
    return bytes->end - bytes->start;
}

/* Returns the content, which is valid until the next append or reserve. It may be NULL if the queue
 * is empty. */
static inline const uint8_t *bytes_get(const struct bytes *bytes)
{
    return bytes->data ? bytes->data + bytes->start : NULL;
}

/* This is the slow path of bytes_reserve. */
void bytes_make_room(struct bytes *bytes, size_t room);

/* Returns space for at least `room` more bytes. Call bytes_commit with the number written. */
static inline uint8_t *bytes_reserve(struct bytes *bytes, size_t room)
{
    if (bytes->capacity - bytes->end < room)
        bytes_make_room(bytes, room);
    return bytes->data + bytes->end;
}

void bytes_commit(struct bytes *bytes, size_t length);
void bytes_append(struct bytes *bytes, const void *data, size_t length);
void bytes_append_format(struct bytes *bytes, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void bytes_consume(struct bytes *bytes, size_t length);
void bytes_free(struct bytes *bytes);

/* Appends the low `count` bytes of the value in little-endian order. It is inline so that a
 * constant count compiles to one move. */
static inline void bytes_append_number(struct bytes *bytes, uint64_t value, unsigned count)
{
    uint64_t encoded = htole64(value);
    assert(count <= sizeof(encoded));
    memcpy(bytes_reserve(bytes, count), &encoded, count);
    bytes->end += count;
}

static inline uint64_t bytes_read_number(const uint8_t *at, unsigned count)
{
    uint64_t encoded = 0;
    assert(count <= sizeof(encoded));
    memcpy(&encoded, at, count);
    return le64toh(encoded);
}

#endif
