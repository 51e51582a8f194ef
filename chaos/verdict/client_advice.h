/* A command such as plain curl exits with 0 after an error, so Sever may take a refusal for an
 * acknowledgement, or an error message for a value. A counterexample has to reveal that. */
#ifndef SEVER_CHAOS_VERDICT_CLIENT_ADVICE_H
#define SEVER_CHAOS_VERDICT_CLIENT_ADVICE_H

#include "chaos/check/result.h"
#include "chaos/history/history.h"

/* Appends lines that quote the responses in the result's evidence, and name the patterns that would
 * classify them. The client must consist of commands or HTTP requests. */
void client_advice_append(const struct history *history, const struct check_result *result,
                          struct text *out);

#endif
