/* Searches for an intact batch after a damaged one. This header is internal to the store. */
#ifndef COMMON_STORE_SEARCH_H
#define COMMON_STORE_SEARCH_H

#include <stddef.h>
#include <stdint.h>

/* Returns the offset of the first intact batch whose number is above `sequence`, or `length` if
 * there is none. It takes linear time for any input. */
size_t search_later_batch(const uint8_t *bytes, size_t length, uint32_t salt, uint64_t sequence);

#endif
