/* Reads the fields of a Toxiproxy request body. This header is internal to proxy/api/toxiproxy. */
#ifndef SEVER_PROXY_API_TOXIPROXY_FIELDS_H
#define SEVER_PROXY_API_TOXIPROXY_FIELDS_H

#include <stddef.h>

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

#define TOXIPROXY_BAD_BODY "bad request body: "

/* Returns the borrowed value of a key, or NULL if it is absent or null. An exact match is
 * preferred, and otherwise the last case-insensitive match counts. */
json_t *toxiproxy_field(const json_t *object, const char *key);
/* Borrows a string of fewer than `size` bytes. *text is unchanged if the field is absent. */
[[nodiscard]]
int toxiproxy_find_text(const json_t *object, const char *key, const char **text, size_t size,
                        struct error *error);
/* Copies a string into `text`, which is unchanged if the field is absent. Fails if it is too
 * long. */
[[nodiscard]]
int toxiproxy_read_text(const json_t *object, const char *key, char *text, size_t size,
                        struct error *error);
/* Returns -EINVAL with "bad request body: KEY: expected WANTED, not ...". An empty key means the
 * whole body. */
[[nodiscard]]
int toxiproxy_wrong_type(const json_t *json, const char *key, const char *wanted,
                         struct error *error);
/* Appends one line to `warnings` for each key of the object that is not in `known`, in any case.
 * `known` ends with NULL. `noun` is what the line calls a key, such as "attribute". */
void toxiproxy_warn_unknown(const json_t *object, const char *const known[], const char *noun,
                            const char *place, struct text *warnings);

#endif
