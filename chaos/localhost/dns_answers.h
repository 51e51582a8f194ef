/* Reads the IPv4 addresses from a DNS response (RFC 1035, section 4.1). */
#ifndef SEVER_CHAOS_LOCALHOST_DNS_ANSWERS_H
#define SEVER_CHAOS_LOCALHOST_DNS_ANSWERS_H

#include "proxy/base/address.h"

enum { DNS_ANSWERS_MAX = 32 };

struct dns_answers {
    char name[ADDRESS_NAME_MAX]; /* This is the question's name, whatever aliases follow. */
    struct address addresses[DNS_ANSWERS_MAX];
    size_t count;
};

/* Fills the zeroed structure. Its count stays 0 unless this is a response about a host name. */
void dns_answers_parse(const unsigned char *bytes, size_t length, struct dns_answers *answers);

#endif
