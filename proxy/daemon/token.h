/* Manages the control API's token, without which a client is not served over TCP. */
#ifndef SEVER_DAEMON_TOKEN_H
#define SEVER_DAEMON_TOKEN_H

#include <stdbool.h>

#include "proxy/base/error.h"
#include "proxy/wire/token.h"

/* The token in the file (NULL: none given), else what the environment says (wire_token_find), else,
 * when one is needed, a random one, and *made is true; else "". -EINVAL, or -errno for a file. */
int token_choose(const char *file, bool needed, char token[WIRE_TOKEN_MAX], bool *made,
                 struct error *error);

#endif
