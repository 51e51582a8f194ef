/* Distinguishes a broken client from an unavailable system. */
#ifndef SEVER_CHAOS_VERDICT_BROKEN_CLIENT_H
#define SEVER_CHAOS_VERDICT_BROKEN_CLIENT_H

#include "chaos/nemesis/periods.h"
#include "proxy/base/error.h"

/* Fails if some kind of operation never succeeded, and either could not start or was tried while no
 * fault was active. `is_external` means that the user has written the client. */
int broken_client_check(const struct history *history, const struct periods *periods,
                        bool is_external, struct error *error);

#endif
