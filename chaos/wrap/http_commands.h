/* Guesses the commands for --write and --read from a write that the user has sent, and from a GET
 * that names the same key. Sever only prints them, because it never repeats a write unasked. */
#ifndef SEVER_CHAOS_WRAP_HTTP_COMMANDS_H
#define SEVER_CHAOS_WRAP_HTTP_COMMANDS_H

#include "chaos/wrap/http_log.h"
#include "proxy/base/text.h"

/* Fills two empty texts with curl commands that have {key}, {value} and {port}. It leaves them
 * empty and returns false if no two requests fit, or if they might reveal a secret. */
bool http_commands_guess(const struct http_log *log, struct text *write, struct text *read);

#endif
