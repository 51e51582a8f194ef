/* Computes CRC32C (Castagnoli, RFC 3720 B.4), which protects raftkv's log and network frames. */
#ifndef SEVER_BASE_CRC32C_H
#define SEVER_BASE_CRC32C_H

#include <stddef.h>
#include <stdint.h>

/* Returns the checksum of `bytes`, continuing from `crc` (0 to start). */
uint32_t crc32c(uint32_t crc, const void *bytes, size_t length);
/* Computes crc32c with lookup tables, the fallback for processors without a CRC instruction. */
uint32_t crc32c_by_table(uint32_t crc, const void *bytes, size_t length);

#endif
