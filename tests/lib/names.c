#include "tests/lib/names.h"

int names_answer(const char *hosts, struct addrinfo **list)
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
