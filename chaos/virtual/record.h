/* A record describes the inputs and the history of a run in virtual time. It is a JSON object of
 * strings, such as {"history": HASH, "kernel": HASH, "./server": HASH, "$TOKEN": "~HASH"}.
 *
 * Records are published in replay files. Anything that may be a secret therefore gets a private
 * hash, whose key stays in the user's home. Such a hash begins with '~', and can be compared only
 * if both records have the same entry "key", which identifies the key without revealing it. */
#ifndef SEVER_CHAOS_VIRTUAL_RECORD_H
#define SEVER_CHAOS_VIRTUAL_RECORD_H

#include <jansson.h>

#include "chaos/virtual/guest.h"

#define RECORD_HISTORY "history"

/* Returns a secret that depends only on the key of the private hashes and on the purpose. */
uint64_t record_derive_key(const char *purpose);
/* Returns a new reference to a public hash. */
json_t *record_hash(const char *text);
/* Does the same for a file below a directory. Returns NULL if the file cannot be read. */
json_t *record_hash_file(int directory_fd, const char *name);

/* Adds the kernel, the date, the CPU model, the variables and the files that the guest has read. */
void record_add_guest(json_t *record, const struct guest_setup *setup,
                      const struct guest_outcome *outcome);
/* Adds a private hash, unless the value is NULL. */
void record_add_secret(json_t *record, const char *name, const char *value);

/* Returns a new list of the inputs that differ, and appends a description of them. */
json_t *record_compare(json_t *before, json_t *after, struct text *out);

#endif
