/* Theory of operation. Words are split as libpcap's scanner splits them (letters, digits, '.', '-',
 * '_', ':'). libpcap would try to resolve any word that is not a keyword, number, range or address.
 * Rejecting a valid keyword is safer than letting a name through, so the list has only the keywords
 * of pcap-filter(7) that apply to IP packets. */
#include "proxy/match/names.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <string.h>

enum { WORD_MAX = 64 };

#define DIGITS "0123456789"
#define HEX_DIGITS DIGITS "abcdefABCDEF"

static const char *const known[] = {"dst",
                                    "src",
                                    "host",
                                    "net",
                                    "mask",
                                    "port",
                                    "portrange",
                                    "proto",
                                    "and",
                                    "or",
                                    "not",
                                    "ip",
                                    "ip6",
                                    "tcp",
                                    "udp",
                                    "sctp",
                                    "icmp",
                                    "icmp6",
                                    "igmp",
                                    "igrp",
                                    "pim",
                                    "vrrp",
                                    "carp",
                                    "ah",
                                    "esp",
                                    "less",
                                    "greater",
                                    "len",
                                    "broadcast",
                                    "multicast",
                                    "tcpflags",
                                    "tcp-fin",
                                    "tcp-syn",
                                    "tcp-rst",
                                    "tcp-push",
                                    "tcp-ack",
                                    "tcp-urg",
                                    "icmptype",
                                    "icmpcode",
                                    "icmp-echoreply",
                                    "icmp-echo",
                                    "icmp-unreach",
                                    "icmp-redirect",
                                    "icmp-timxceed",
                                    "icmp-sourcequench",
                                    "icmp-tstamp",
                                    "icmp-paramprob",
                                    "icmp6type",
                                    "icmp6code",
                                    "icmp6-destinationunreach",
                                    "icmp6-packettoobig",
                                    "icmp6-timeexceeded",
                                    "icmp6-parameterproblem",
                                    "icmp6-echo",
                                    "icmp6-echoreply"};

/* These libpcap keywords refer to the link layer or to packet metadata, which filters here never
 * see. */
static const char *const link_layer[] = {"arp",     "rarp",     "ether",  "vlan",    "mpls",
                                         "pppoed",  "pppoes",   "llc",    "wlan",    "link",
                                         "inbound", "outbound", "ifname", "gateway", "decnet"};

static bool is_one_of(const char *const words[], size_t count, const char *word)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(word, words[i]) == 0)
            return true;
    return false;
}

/* Returns whether the word consists of 1 to `most` numbers with `separator` between them. */
static bool is_numbers(const char *word, char separator, int most)
{
    for (int count = 1; count <= most; count++) {
        size_t digits = strspn(word, DIGITS);
        if (digits == 0)
            return false;
        word += digits;
        if (*word == '\0')
            return true;
        if (*word++ != separator)
            return false;
    }
    return false;
}

static bool is_hex_number(const char *word)
{
    return word[0] == '0' && (word[1] == 'x' || word[1] == 'X') && word[2] &&
           word[2 + strspn(word + 2, HEX_DIGITS)] == '\0';
}

static bool is_ipv6(const char *word)
{
    struct in6_addr address;
    return !strchr(word, '.') && inet_pton(AF_INET6, word, &address) == 1;
}

/* Recognizes a size suffix that stands alone, such as the ":4" in tcp[(1 + 2):4]. */
static bool is_size(const char *word)
{
    return word[0] == ':' && word[1 + strspn(word + 1, DIGITS)] == '\0';
}

/* Returns whether libpcap can parse the word without a name lookup. `before` is the preceding
 * word. */
static bool is_allowed(const char *word, const char *before)
{
    if (strcmp(before, "portrange") == 0) /* Elsewhere, 80-90 would be a host name. */
        return is_numbers(word, '-', 2);
    return is_one_of(known, sizeof(known) / sizeof(known[0]), word) || is_numbers(word, '.', 4) ||
           is_numbers(word, ':', 2) || is_size(word) || is_hex_number(word) || is_ipv6(word);
}

int names_check(const char *expression, struct error *error)
{
    static const char first[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS "_:\\$";
    static const char inside[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS "_:.-";
    char before[WORD_MAX] = "";
    for (const char *at = expression + strcspn(expression, first); *at;) {
        char word[WORD_MAX];
        size_t length = 1 + strspn(at + 1, inside);
        size_t kept = length < sizeof(word) ? length : sizeof(word) - 1;
        memcpy(word, at, kept);
        word[kept] = '\0';
        if (is_one_of(link_layer, sizeof(link_layer) / sizeof(link_layer[0]), word))
            return error_set(error, -EINVAL,
                             "'%s' cannot be used, because a filter sees only IP packets", word);
        if (kept < length || !is_allowed(word, before))
            return error_set(error, -EINVAL,
                             "'%s' is not a filter keyword, and names are not resolved: write "
                             "addresses, ports and protocols as numbers",
                             word);
        memcpy(before, word, sizeof(before));
        at += length;
        at += strcspn(at, first);
    }
    return 0;
}
