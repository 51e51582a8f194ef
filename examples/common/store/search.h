/* Searches for an intact batch after a damaged one. This header is internal to the store. */
#ifndef COMMON_STORE_SEARCH_H
#define COMMON_STORE_SEARCH_H

#include <stddef.h>
#include <stdint.h>

/* Where in bytes the first intact batch with a number above sequence begins; length when there is
 * none. Takes time in proportion to length, whatever the bytes are. */
size_t search_later_batch(const uint8_t *bytes, size_t length, uint32_t salt, uint64_t sequence);

#endif
