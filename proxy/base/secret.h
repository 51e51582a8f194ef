/* Handles secrets that were passed in environment variables. */
#ifndef SEVER_BASE_SECRET_H
#define SEVER_BASE_SECRET_H

#include <stddef.h>

enum {
    SECRETS_MAX = 16, /* the secrets that an experiment may name */
    SECRETS_MASKED_MAX = 512,
    SECRET_BYTES_MIN = 6, /* A shorter value is too common to be masked. */
};

/* Removes a variable from the environment, so that later child processes do not inherit it. It also
 * overwrites the value in memory, because the user's other processes can read /proc/PID/environ.
 * Call this before any thread starts. */
void secret_forget(const char *name);

/* Sets the values that secret_mask hides in this process and its forks. There may be up to
 * SECRETS_MASKED_MAX, which are borrowed and not empty. Call this before any thread starts. */
void secret_set_masked(const char *const *values, size_t count);
/* Returns one of those values, or NULL after the last one. */
const char *secret_get_masked(size_t index);
/* Overwrites each of those values with asterisks, even if some of its bytes are percent-encoded or
 * follow a backslash. Returns how many bytes at the end could be the beginning of a value. A stream
 * must hold those back, and pass them again with what follows. This does not allocate. */
size_t secret_mask(char *bytes, size_t length);

#endif
