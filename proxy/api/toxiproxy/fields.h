/* Reads the fields of a Toxiproxy request body. This header is internal to proxy/api/toxiproxy. */
#ifndef SEVER_PROXY_API_TOXIPROXY_FIELDS_H
#define SEVER_PROXY_API_TOXIPROXY_FIELDS_H

#include <stddef.h>

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

#define TOXIPROXY_BAD_BODY "bad request body: "

/* The value of a key, in any case; the exact one goes before others, of which the last counts. NULL
 * when it is absent or null. Borrowed. */
json_t *toxiproxy_field(const json_t *object, const char *key);
/* A text that fits, into `text`, which stays as it is when the field is absent. */
int toxiproxy_read_text(const json_t *object, const char *key, char *text, size_t size,
                        struct error *error);
/* -EINVAL: "bad request body: KEY: expected WANTED, not ..."; key: "" for the body itself. */
int toxiproxy_wrong_type(const json_t *json, const char *key, const char *wanted,
                         struct error *error);
/* Appends one line to `warnings` for each key of the object that is not in `known`, in any case.
 * `known` ends with NULL. `noun` is what the line calls a key, such as "attribute". */
void toxiproxy_warn_unknown(const json_t *object, const char *const known[], const char *noun,
                            const char *place, struct text *warnings);

#endif
