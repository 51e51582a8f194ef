/* Locates the control API's token for severd and its clients, and keeps it from other users. */
#ifndef SEVER_WIRE_TOKEN_H
#define SEVER_WIRE_TOKEN_H

#include <stdbool.h>

#include "proxy/base/error.h"

enum { WIRE_TOKEN_MAX = 256 }; /* including the NUL */

/* Validates and copies a token, which is 1 to 255 visible ASCII characters with an optional line
 * ending. Returns 0, or -EINVAL with the location `place`. */
[[nodiscard]]
int wire_token_take(const char *text, const char *place, char token[WIRE_TOKEN_MAX],
                    struct error *error);
/* Reads a token from the first line of a file. The location of an error is the file's path. */
[[nodiscard]]
int wire_token_read(const char *path, char token[WIRE_TOKEN_MAX], struct error *error);

/* Generates a random token. */
[[nodiscard]]
int wire_token_make(char token[WIRE_TOKEN_MAX], struct error *error);

/* Reads the token from SEVER_TOKEN, or else from the file that SEVER_TOKEN_FILE names. The token is
 * "" if neither is set. */
[[nodiscard]]
int wire_token_find(char token[WIRE_TOKEN_MAX], struct error *error);
/* Erases the token from the environment, including SEVER_URL, so that neither child processes nor
 * readers of /proc see it. Call this before starting threads. */
void wire_token_forget(void);
/* Overwrites the token in a URL (http://x:TOKEN@host) in place, because all users can read a
 * process's arguments. */
void wire_token_hide(char *url);

/* severd and its clients also accept TOXIPROXY_AUTH_TOKEN, if neither variable above is set. sever
 * leaves it alone, because the cluster or the tests that it starts may have a Toxiproxy. */
[[nodiscard]]
int wire_token_find_any(char token[WIRE_TOKEN_MAX], struct error *error);
/* Returns the name of the variable from which that function reads, or NULL. */
const char *wire_token_find_variable(void);
/* Returns whether TOXIPROXY_AUTH_TOKEN is set to another token than this one. */
bool wire_token_overrides_toxiproxy(const char *token);
/* Works like wire_token_forget, and also erases TOXIPROXY_AUTH_TOKEN if that has the token. */
void wire_token_forget_any(void);

#endif
