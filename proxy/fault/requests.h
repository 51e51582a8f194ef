/* Holds the requests that record faults have seen, in one bounded log that all workers share.
 *
 * A worker takes the next entry with an atomic increment, fills it in, and publishes it by storing
 * its `fault`. Afterwards, only the sizes, the end of the preview and `is_closed` change. Zeroed
 * memory is an empty log. */
#ifndef SEVER_FAULT_REQUESTS_H
#define SEVER_FAULT_REQUESTS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { FAULT_REQUESTS_MAX = 16384, FAULT_PREVIEW_MAX = 64 };

struct fault_request {
    _Atomic uint64_t fault; /* the result of fault_identity, or 0 */
    _Atomic uint64_t bytes, reply_bytes;
    uint64_t request, at_byte; /* These are 0 for what a server sends before the first request. */
    uint32_t connection;
    uint32_t fingerprint, size_fingerprint;
    atomic_bool is_closed; /* Its connection has ended without a further request. */
    unsigned char preview[FAULT_PREVIEW_MAX];
    _Atomic uint8_t preview_length; /* It grows until the client has sent enough. */
    uint8_t first_length;           /* This much of it is from the first read. */
};

struct fault_requests {
    _Atomic uint64_t count; /* It includes the requests for which there was no room. */
    struct fault_request entries[FAULT_REQUESTS_MAX];
};

/* Hashes the beginning of a request. It skips digits, so that requests which differ only in a
 * number look alike. Encrypted bytes never repeat, so with `sees_tls`, only the header of a TLS
 * record counts, which has its size. Faults with from_now use that. They also hash only the text
 * of a statement that PostgreSQL prepares under a name. */
uint32_t fault_request_fingerprint(const unsigned char *data, size_t length, bool sees_tls);
/* Hashes the size of a request's first read, which a random identifier does not change. */
uint32_t fault_request_size_fingerprint(size_t length);

/* Returns a number that no other fault has had, and that is never 0. */
static inline uint64_t fault_identity(uint16_t slot, uint32_t generation)
{
    return ((uint64_t)generation << 16 | slot) + 1;
}

#endif
