/* This bounded ring passes records of any size from one thread to another. It never locks or waits,
 * and a write fails if there is no room.
 *
 * A record is contiguous and aligned to 8 bytes. */
#ifndef SEVER_CAPTURE_RING_H
#define SEVER_CAPTURE_RING_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { CAPTURE_RING_MIN = 1 << 18 };

struct capture_ring {
    unsigned char *bytes;
    uint64_t size; /* a power of two */
    struct {
        _Atomic uint64_t head; /* total bytes written */
        uint64_t tail_seen;
        uint64_t reserved; /* the end of the record being written */
    } writer;
    unsigned char padding[128]; /* This keeps the two threads on separate cache lines. */
    struct {
        _Atomic uint64_t tail; /* total bytes read */
        uint64_t next;         /* the end of the record being read */
    } reader;
};

/* Creates a ring of `bytes`, rounded up to a power of two and to at least CAPTURE_RING_MIN. Its
 * pages become resident only when they are written. Returns 0 or -ENOMEM. */
[[nodiscard]]
int capture_ring_create(struct capture_ring *ring, uint64_t bytes);
void capture_ring_destroy(struct capture_ring *ring); /* Accepts a zeroed ring. */

/* Returns space for a record, or NULL if the ring is full. The reader sees the record once the
 * writer commits it. */
void *capture_ring_reserve(struct capture_ring *ring, size_t size);
void capture_ring_commit(struct capture_ring *ring);

/* Returns the oldest record, or NULL if the ring is empty. The reader owns it until it is
 * released. */
void *capture_ring_peek(struct capture_ring *ring);
void capture_ring_release(struct capture_ring *ring);
/* Returns whether the ring is more than half full. Only the reader may call this. */
bool capture_ring_is_filling(const struct capture_ring *ring);

#endif
