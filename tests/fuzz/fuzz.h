/* Provides assertions and input helpers for the fuzzers. */
#ifndef SEVER_TESTS_FUZZ_FUZZ_H
#define SEVER_TESTS_FUZZ_FUZZ_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/error.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

void require(int condition);

/* Compares all bytes, including padding, to show that a structure was not written to. */
int same_bytes(const void *a, const void *b, size_t size);

/* Requires that a failure has a matching error code and a message. */
void require_reason(int code, const struct error *error);

/* Pass this to a parser whose result goes to fuzz_is_read. */
extern struct error fuzz_error;

/* Returns whether parsing succeeded, and requires an error message if not. Clears fuzz_error. */
bool fuzz_is_read(int code);

/* Returns a NUL-terminated copy with no spare room, so that the sanitizer detects an overread. The
 * caller frees it. */
char *fuzz_copy_text(const uint8_t *bytes, size_t size);

/* Consumes the first line and returns it without its newline. The caller frees it. */
char *fuzz_take_line(const uint8_t **bytes, size_t *size);

#endif
