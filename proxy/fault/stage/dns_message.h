/* Recognizes DNS responses (RFC 1035, section 4.1) and writes replacements for them. */
#ifndef SEVER_FAULT_DNS_MESSAGE_H
#define SEVER_FAULT_DNS_MESSAGE_H

#include <stdbool.h>
#include <stdint.h>

enum { DNS_NOERROR = 0, DNS_SERVFAIL = 2, DNS_NXDOMAIN = 3, DNS_REFUSED = 5 };
enum { DNS_TYPE_A = 1, DNS_TYPE_AAAA = 28 };
/* A replacement is at most one AAAA record longer than the response that it replaces. */
enum { DNS_NAME_MAX = 255, DNS_GROWTH_MAX = 28 };

/* Holds the parts of a DNS response that are needed to write its replacement. */
struct dns_response {
    char name[DNS_NAME_MAX]; /* The question's name has no final dot, so the root is "". */
    uint16_t type;           /* This is the question's type. */
    uint32_t question_end;   /* The header and the question have this many bytes. */
    bool has_opt;            /* The response has an OPT record (RFC 6891), with these two values. */
    bool dnssec_ok;
    uint16_t udp_bytes;
};

/* Returns whether the bytes are a well-formed response to a standard query with one question of
 * class IN, and fills *response if so. A truncated response (TC) may end within its records. */
bool dns_response_parse(const unsigned char *bytes, uint32_t length, struct dns_response *response);

/* Compares a name with a pattern, ignoring ASCII case and a final dot in the pattern. A '*' matches
 * any number of characters, including dots. */
bool dns_name_matches(const char *pattern, const char *name);

/* Returns the length of a replacement whose address has address_bytes: 4, 16, or 0 for none. */
uint32_t dns_response_length(const struct dns_response *response, uint32_t address_bytes);

/* Overwrites the parsed response in `bytes`, which must have room for dns_response_length bytes.
 * The result has the given response code and, if address_bytes is not 0, one answer record. */
void dns_response_replace(unsigned char *bytes, const struct dns_response *response, unsigned rcode,
                          const uint8_t *address, uint32_t address_bytes);

#endif
