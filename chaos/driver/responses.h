/* Keeps the first responses of a run that made no sense, because the history has room for only a
 * few words of each. Their secrets are masked. All threads of the process share them. */
#ifndef SEVER_CHAOS_DRIVER_RESPONSES_H
#define SEVER_CHAOS_DRIVER_RESPONSES_H

#include "chaos/history/history.h"
#include "proxy/base/text.h"

enum { RESPONSES_MAX = 10, RESPONSE_BYTES_MAX = 4096 };

/* A driver offers the response that it could not understand, during its thread's request. */
void responses_offer(const char *bytes, size_t length);
/* Ends that request. If its result is garbage, this keeps the offered response, or else the
 * operation's reason. It also masks the secrets in that reason. */
void responses_conclude(struct history_operation *operation);
/* Appends the kept responses, each below a heading, and forgets them. */
void responses_take(struct text *out);

#endif
