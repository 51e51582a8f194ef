/* The dns fault replaces or drops a name server's responses for the names that match a pattern.
 *
 * Queries pass unchanged, so the server must be running, and other faults on the link still apply
 * to the whole exchange. Responses are recognized by their content, because a route may listen on
 * any port. DNS over TCP is not affected. */
#include <string.h>
#include <strings.h>

#include "proxy/base/address.h"
#include "proxy/fault/stage/dns_message.h"
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

_Static_assert((int)DNS_GROWTH_MAX <= (int)FAULT_GROWTH_MAX, "a replacement fits into its unit");

enum { IPV4_BYTES = 4, IPV6_BYTES = 16 };

struct addresses {
    uint8_t ipv4[IPV4_BYTES], ipv6[IPV6_BYTES];
    uint32_t ipv4_bytes, ipv6_bytes; /* Each is 0 if the address is absent. */
};

/* Converts "servfail", "nxdomain" or "refused" to its code, and any other word to DNS_NOERROR. */
static unsigned parse_rcode(const char *word)
{
    return strcasecmp(word, "servfail") == 0   ? DNS_SERVFAIL
           : strcasecmp(word, "nxdomain") == 0 ? DNS_NXDOMAIN
           : strcasecmp(word, "refused") == 0  ? DNS_REFUSED
                                               : DNS_NOERROR;
}

/* Parses an IPv4 address, an IPv6 address, or both with a comma between them. */
static bool parse_addresses(const char *list, struct addresses *addresses)
{
    *addresses = (struct addresses){0};
    for (;; list++) {
        char host[ADDRESS_HOST_MAX] = "";
        struct address address;
        size_t length = strcspn(list, ",");
        if (length >= sizeof(host))
            return false;
        memcpy(host, list, length);
        bool is_ipv6 = strchr(host, ':');
        uint32_t *bytes = is_ipv6 ? &addresses->ipv6_bytes : &addresses->ipv4_bytes;
        if (*bytes || address_parse_host(host, &address, NULL))
            return false;
        *bytes = is_ipv6 ? IPV6_BYTES : IPV4_BYTES;
        if (is_ipv6)
            address_get_ipv6(&address, addresses->ipv6);
        else
            address_get_ipv4(&address, addresses->ipv4);
        list += length;
        if (!*list)
            return true;
    }
}

static enum stage_verdict push(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                               struct fault_unit *unit, struct stage_outcome *outcome)
{
    const struct fault_sink *sink = &pipeline->sink;
    const struct ruleset_fault *fault = stage->spec;
    struct dns_response response;
    struct addresses addresses = {0};
    uint32_t length = 0;
    unsigned char *bytes = sink->resize ? sink->payload(sink->context, unit, &length) : NULL;
    if (!bytes || !dns_response_parse(bytes, length, &response) ||
        !dns_name_matches(fault->dns.name_pattern, response.name))
        return STAGE_PASS;
    if (fault->dns.silence) {
        outcome->cause = FAULT_CAUSE_LOSS;
        return STAGE_DROP;
    }
    bool is_ipv4 = response.type == DNS_TYPE_A;
    if (fault->dns.address[0] && ((!is_ipv4 && response.type != DNS_TYPE_AAAA) ||
                                  !parse_addresses(fault->dns.address, &addresses)))
        return STAGE_PASS;
    /* A family without an address gets an empty answer, or the client would use the real one. */
    uint32_t address_bytes = is_ipv4 ? addresses.ipv4_bytes : addresses.ipv6_bytes;
    bytes = sink->resize(sink->context, unit, dns_response_length(&response, address_bytes));
    if (!bytes)
        return STAGE_PASS;
    dns_response_replace(bytes, &response, parse_rcode(fault->dns.rcode),
                         is_ipv4 ? addresses.ipv4 : addresses.ipv6, address_bytes);
    unit->repair = true;
    return STAGE_TOUCH;
}

static const struct stage_operations stage = {.on_datagrams = true, .push = push};

static const char pattern_rule[] = "a name pattern consists of letters, digits, '-', '_', '.' and "
                                   "'*' and has no empty label, as in *.example.com";
static const char rcode_rule[] = "rcode must be servfail, nxdomain or refused";
static const char address_rule[] =
    "address must be an IPv4 address, an IPv6 address, or one of each with a comma between them";

static bool is_pattern(const char *text)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.*";
    return text[0] && !text[strspn(text, allowed)] && !strstr(text, "..") &&
           (text[0] != '.' || !text[1]);
}

static const char *check(const struct ruleset_fault *fault, const char **key)
{
    *key = "name_pattern";
    if (!is_pattern(fault->dns.name_pattern))
        return pattern_rule;
    *key = "address";
    if (fault->dns.address[0] && !parse_addresses(fault->dns.address, &(struct addresses){0}))
        return address_rule;
    *key = "rcode";
    if (fault->dns.rcode[0] && parse_rcode(fault->dns.rcode) == DNS_NOERROR)
        return rcode_rule;
    if (!!fault->dns.rcode[0] + !!fault->dns.address[0] + fault->dns.silence != 1)
        return "a dns fault needs exactly one of rcode (servfail, nxdomain or refused), address "
               "and silence";
    return NULL;
}

#define TEXT(field, required, rule)                                                                \
    {#field,                                                                                       \
     RULESET_PARAMETER_TEXT,                                                                       \
     AT(dns.field),                                                                                \
     0,                                                                                            \
     sizeof(((struct ruleset_fault *)NULL)->dns.field) - 1,                                        \
     required,                                                                                     \
     0,                                                                                            \
     rule}

static const struct ruleset_parameter parameters[] = {
    TEXT(name_pattern, true, pattern_rule),
    TEXT(rcode, false, rcode_rule),
    TEXT(address, false, address_rule),
    FLAG("silence", dns.silence),
};

const struct fault_type fault_type_dns = {
    .name = "dns",
    .on_datagrams = true,
    PARAMETERS(parameters),
    .check = check,
    .verb = {.word = "dns",
             .arguments = "LINK NAME rcode=CODE|address=IP|silence",
             .summary = "make DNS lookups fail or return another address",
             .details = "NAME is a pattern in which * matches any characters. CODE is servfail, "
                        "nxdomain or refused. The fault changes the name server's responses on "
                        "UDP routes, in labs and between adopted nodes. DNS over TCP is not "
                        "affected.",
             .example = "severctl dns n1 n2 pay.test rcode=servfail",
             .required = 1,
             .values = {{.key = "name_pattern"}}},
    .stage = &stage,
};
