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
static inline int names_answer(const char *hosts, struct addrinfo **list)
{
    char host[64];
    struct address address;
    struct addrinfo **link = list;
    for (int length; sscanf(hosts, "%63s%n", host, &length) == 1 &&
                     address_parse_host(host, &address, NULL) == 0;
         hosts += length) {
        struct entry {
            struct addrinfo info;
            struct sockaddr_storage storage;
        } *entry = malloc(sizeof(*entry));
        if (!entry)
            abort();
        entry->storage = address.storage;
        entry->info = (struct addrinfo){.ai_family = address.storage.ss_family,
                                        .ai_addr = (struct sockaddr *)&entry->storage,
                                        .ai_addrlen = address.length};
        *link = &entry->info;
        link = &entry->info.ai_next;
    }
    return link == list ? EAI_NONAME : 0;
}

void __wrap_freeaddrinfo(struct addrinfo *list)
{
    for (struct addrinfo *next; list; list = next) {
        next = list->ai_next;
        free(list);
    }
}

#endif
