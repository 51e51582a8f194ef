/* Builds answers for a test that wraps getaddrinfo and freeaddrinfo at link time, so that it never
 * uses the machine's name server. The test defines __wrap_getaddrinfo. */
#ifndef SEVER_TESTS_NAMES_H
#define SEVER_TESTS_NAMES_H

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>

#include "proxy/base/address.h"

int __wrap_getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                       struct addrinfo **list);
void __wrap_freeaddrinfo(struct addrinfo *list);

/* Answers with the IP addresses in `hosts`, which spaces separate. Returns 0, or EAI_NONAME if
 * `hosts` does not begin with an address. */
int names_answer(const char *hosts, struct addrinfo **list);

#endif
