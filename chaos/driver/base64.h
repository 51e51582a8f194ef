/* etcd's JSON gateway needs base64 (RFC 4648). */
#ifndef SEVER_CHAOS_DRIVER_BASE64_H
#define SEVER_CHAOS_DRIVER_BASE64_H

#include <stdbool.h>

#include "proxy/base/text.h"

/* Encodes and decodes standard base64. Decoding returns false if the text is invalid or too
 * long. */
void base64_append(struct text *out, const void *bytes, size_t length);
bool base64_decode(const char *text, char *bytes, size_t size, size_t *length);

#endif
