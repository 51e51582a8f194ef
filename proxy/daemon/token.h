/* Manages the control API's token, without which a client is not served over TCP. */
#ifndef SEVER_DAEMON_TOKEN_H
#define SEVER_DAEMON_TOKEN_H

#include <stdbool.h>

#include "proxy/base/error.h"
#include "proxy/wire/token.h"

/* Reads the token from `file`, or from the environment (wire_token_find_any) if `file` is NULL. If
 * there is none and one is `needed`, generates a random token and sets *made. Otherwise a missing
 * token is "". Returns 0, -EINVAL, or -errno if the file cannot be read. */
[[nodiscard]]
int token_choose(const char *file, bool needed, char token[WIRE_TOKEN_MAX], bool *made,
                 struct error *error);

#endif
