/* Finds the words of a filter that libpcap would look up. This is internal to proxy/match. */
#ifndef SEVER_MATCH_NAMES_H
#define SEVER_MATCH_NAMES_H

#include "proxy/base/error.h"

/* Returns 0 if the expression has only numbers, addresses and keywords, and otherwise -EINVAL with
 * the offending word. libpcap would look that word up in DNS or in /etc, which blocks. */
[[nodiscard]]
int names_check(const char *expression, struct error *error);

#endif
