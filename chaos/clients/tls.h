/* Finds out whether the port in $PORT speaks only TLS.
 *
 * A client first connects without TLS. If the server does not understand it, tls_detect attempts a
 * handshake. Once either way has worked, a failure is that of the server, and costs no such test.
 * The servers are the user's own test cluster, so every client accepts any certificate. */
#ifndef SEVER_CHAOS_CLIENTS_TLS_H
#define SEVER_CHAOS_CLIENTS_TLS_H

#include <stdbool.h>

#include "proxy/base/error.h"

/* Returns true if it has newly found that the port speaks TLS. */
bool tls_detect(const char *host);
bool tls_is_used(void);
/* Notes that the server has understood the client. */
void tls_note_success(void);
/* Adds the likely cause to an error, if no connection with TLS has worked yet. */
void tls_explain_failure(struct error *error);

#endif
