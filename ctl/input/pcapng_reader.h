/* Reads a pcapng stream block by block. It supports only what severd writes: Ethernet, nanoseconds
 * and this machine's byte order. The module is pure. */
#ifndef SEVER_CTL_INPUT_PCAPNG_READER_H
#define SEVER_CTL_INPUT_PCAPNG_READER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

struct pcapng_seen {
    uint64_t time_ns;
    const unsigned char *bytes;
    uint32_t captured, length;
    char comment[512]; /* the comment, truncated if necessary, or "" */
};

struct pcapng_reader {
    struct text pending; /* the bytes of an incomplete block */
    /* Receives each complete block, and returns false to stop. `packet` is NULL unless it is a
     * packet block. */
    bool (*block)(void *context, const void *block, size_t length,
                  const struct pcapng_seen *packet);
    void *context;
    uint64_t packets;
    uint64_t lost_by[1024]; /* the latest drop count of each interface */
};

/* Parses more bytes. Returns 0, 1 if the callback wants to stop, or -EPROTO for invalid pcapng. */
[[nodiscard]]
int pcapng_reader_take(struct pcapng_reader *reader, const char *bytes, size_t length,
                       struct error *error);
uint64_t pcapng_reader_lost(const struct pcapng_reader *reader);
void pcapng_reader_free(struct pcapng_reader *reader);

#endif
