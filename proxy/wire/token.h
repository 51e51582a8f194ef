/* Locates the control API's token for severd and its clients, and keeps it from other users. */
#ifndef SEVER_WIRE_TOKEN_H
#define SEVER_WIRE_TOKEN_H

#include "proxy/base/error.h"

enum { WIRE_TOKEN_MAX = 256 }; /* with the NUL */

/* A token is one line, ended or not, of 1 to 255 visible ASCII characters. -EINVAL with the place
 * given. */
int wire_token_take(const char *text, const char *place, char token[WIRE_TOKEN_MAX],
                    struct error *error);
/* The token in a file: its first line. The place of an error is the file. */
int wire_token_read(const char *path, char token[WIRE_TOKEN_MAX], struct error *error);

/* A random one. */
int wire_token_make(char token[WIRE_TOKEN_MAX], struct error *error);

/* What the environment says: SEVER_TOKEN, else the file that SEVER_TOKEN_FILE names, else "". */
int wire_token_find(char token[WIRE_TOKEN_MAX], struct error *error);
/* Takes the token out of this process's environment, and out of SEVER_URL there: for what is
 * started from now on, and for who reads /proc. While there is one thread. */
void wire_token_forget(void);
/* Overwrites the token in a URL (http://x:TOKEN@host), where it stands: the arguments of a process
 * are there for everybody to read. */
void wire_token_hide(char *url);

#endif
