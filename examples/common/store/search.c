/* After damage, a batch can begin at any byte. A stored value may contain many apparent headers
 * with any lengths, so computing each checksum separately would take quadratic time.
 *
 * A CRC is linear, however: the checksum of a range follows from the checksums of the two
 * prefixes that end at its ends. The shorter prefix is shifted by the length of the range, which
 * multiplies it by a power of x modulo the polynomial, and is subtracted from the longer one.
 * The search therefore checksums the bytes once and saves a prefix every STEP bytes. Each
 * candidate then costs a few multiplications and less than two steps. */
#include "examples/common/store/search.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "examples/common/store/batch.h"
#include "proxy/base/crc32c.h"
#include "proxy/base/text.h"

enum { STEP = 256, POWERS = 32 };

struct sums {
    const uint8_t *bytes;
    uint32_t *notes;         /* notes[i]: the checksum of the first i * STEP bytes */
    uint32_t powers[POWERS]; /* powers[k]: x to the power of 8 * 2^k, a shift by 2^k bytes */
};

/* Returns a * b modulo the polynomial. The highest bit is the coefficient of x^0. */
static uint32_t multiply(uint32_t a, uint32_t b)
{
    uint32_t product = 0;
    for (; a; a <<= 1) {
        product ^= a >> 31 ? b : 0;
        b = (b >> 1) ^ (b & 1 ? 0x82f63b78 : 0);
    }
    return product;
}

static void sum_up(struct sums *sums, const uint8_t *bytes, size_t length)
{
    sums->bytes = bytes;
    sums->notes = memory_allocate_zeroed(length / STEP + 1, sizeof(*sums->notes));
    for (size_t i = 1; i <= length / STEP; i++)
        sums->notes[i] = crc32c(sums->notes[i - 1], bytes + (i - 1) * STEP, STEP);
    sums->powers[0] = 1u << (31 - 8);
    for (unsigned k = 1; k < POWERS; k++)
        sums->powers[k] = multiply(sums->powers[k - 1], sums->powers[k - 1]);
}

static uint32_t sum_before(const struct sums *sums, size_t end)
{
    return crc32c(sums->notes[end / STEP], sums->bytes + end / STEP * STEP, end % STEP);
}

/* Returns the same result as crc32c(crc, bytes + begin, length). */
static uint32_t sum_range(const struct sums *sums, uint32_t crc, size_t begin, size_t length)
{
    uint32_t shifted = crc ^ sum_before(sums, begin);
    for (unsigned k = 0; length >> k; k++)
        if (length >> k & 1)
            shifted = multiply(sums->powers[k], shifted);
    return shifted ^ sum_before(sums, begin + length);
}

/* Batches have consecutive numbers and a minimum size, which bounds the number of a later one. */
static bool can_follow(uint64_t later, uint64_t sequence, size_t bytes_between)
{
    return later > sequence && later - sequence <= 2 + bytes_between / BATCH_HEADER_BYTES;
}

size_t search_later_batch(const uint8_t *bytes, size_t length, uint32_t salt, uint64_t sequence)
{
    struct sums sums;
    struct batch_header header;
    size_t at = 0;
    sum_up(&sums, bytes, length);
    for (;; at++) {
        const uint8_t *next = at < length ? memchr(bytes + at, 'R', length - at) : NULL;
        at = next ? (size_t)(next - bytes) : length;
        if (!next)
            break;
        if (batch_read_header(next, length - at, salt, &header) &&
            can_follow(header.sequence, sequence, at) &&
            sum_range(&sums, header.begun, at + BATCH_HEADER_BYTES, header.body) == header.checksum)
            break;
    }
    free(sums.notes);
    return at;
}
