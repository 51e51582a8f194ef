/* Parses the parts of a URL. This code is pure. */
#ifndef SEVER_API_URL_H
#define SEVER_API_URL_H

#include <stdbool.h>
#include <stddef.h>

/* Percent-decodes `length` bytes. Returns false for a malformed escape, a NUL or a full buffer. */
bool api_decode_segment(const char *text, size_t length, char *buffer, size_t size);

/* Returns whether a Host header is localhost, in 127.0.0.0/8 or [::1], with an optional port. */
bool api_host_is_loopback(const char *host);

/* Returns whether a Host header is an IP address or localhost, and so is safe from DNS
 * rebinding. */
bool api_host_is_address(const char *host);

/* Returns the Levenshtein distance, or 64 if either text is longer than 32 bytes. */
unsigned api_text_distance(const char *a, size_t a_length, const char *b, size_t b_length);

#endif
