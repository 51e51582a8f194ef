#include "proxy/match/ipv6.h"

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "proxy/io/extensions.h"

enum {
    HEADER = EXTENSIONS_IPV6_HEADER,
    NEXT_HEADER = 6,
    VRRP = 112, /* CARP has the same protocol number. */
};

const uint8_t ipv6_protocols[IPV6_PROTOCOLS] = {IPPROTO_TCP,  IPPROTO_UDP, IPPROTO_ICMPV6,
                                                IPPROTO_SCTP, IPPROTO_PIM, VRRP};

/* These libpcap keywords can be indexed, as in tcp[13]. */
static const struct {
    const char *word;
    uint8_t protocol;
    bool is_ipv4; /* The keyword means IPv4 only, even without an index. */
} words[] = {
    {"tcp", IPPROTO_TCP, false},   {"udp", IPPROTO_UDP, false}, {"icmp", IPPROTO_ICMPV6, true},
    {"sctp", IPPROTO_SCTP, false}, {"pim", IPPROTO_PIM, false}, {"vrrp", VRRP, true},
    {"carp", VRRP, true},
};

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define SPACE " \t\r\n"
#define WORD LETTERS "0123456789_.-"

static bool is_word(const char *at, size_t length, const char *word)
{
    return length == strlen(word) && memcmp(at, word, length) == 0;
}

static bool has_word(const char *expression, const char *word)
{
    for (const char *at = expression; *at;) {
        size_t length = strspn(at, WORD);
        if (is_word(at, length, word))
            return true;
        at += length ? length : 1;
    }
    return false;
}

bool ipv6_reads_extensions(const char *expression)
{
    const char *ip6 = expression;
    while ((ip6 = strstr(ip6, "ip6"))) {
        ip6 += 3;
        if (ip6[strspn(ip6, SPACE)] == '[')
            return true;
    }
    return has_word(expression, "proto") || has_word(expression, "ah");
}

/* This output buffer truncates a text that is too long, which libpcap would then reject. It is
 * large enough for any valid expression. */
struct text {
    char *at, *end;
};

static void put(struct text *text, const char *more, size_t length)
{
    size_t room = (size_t)(text->end - text->at);
    length = length < room ? length : room;
    memcpy(text->at, more, length);
    text->at += length;
    *text->at = '\0';
}

/* Returns the word's index in `words`, or -1 if it is not a keyword for this protocol. */
static int find_word(const char *at, size_t length, uint8_t protocol)
{
    for (int i = 0; i < (int)(sizeof(words) / sizeof(words[0])); i++)
        if (words[i].protocol == protocol && is_word(at, length, words[i].word))
            return i;
    return -1;
}

/* Records, for each open bracket, whether an inserted parenthesis still needs to be closed. */
struct brackets {
    bool added[RULESET_MATCH_MAX];
    size_t depth;
};

static void put_sign(struct text *text, char sign, struct brackets *brackets)
{
    bool *added = brackets->depth ? &brackets->added[brackets->depth - 1] : NULL;
    if (added && *added && (sign == ':' || sign == ']')) {
        put(text, ")", 1);
        *added = false;
    }
    if (sign == '[')
        brackets->added[brackets->depth++] = false;
    else if (sign == ']' && added)
        brackets->depth--;
    put(text, &sign, 1);
}

static bool rewrite(const char *expression, uint8_t protocol, struct text *text)
{
    struct brackets brackets = {.depth = 0};
    bool changed = false;
    for (const char *at = expression; *at;) {
        size_t length = strspn(at, WORD);
        int word = find_word(at, length, protocol);
        const char *behind = at + length + strspn(at + length, SPACE);
        if (word >= 0 && *behind == '[') {
            put(text, "ip6[40+(", 8);
            brackets.added[brackets.depth++] = changed = true;
            at = behind + 1;
        } else if (word >= 0 && words[word].is_ipv4) {
            put(text, "ip6", 3);
            changed = true;
            at += length;
        } else if (length) {
            put(text, at, length);
            at += length;
        } else {
            put_sign(text, *at++, &brackets);
        }
    }
    return changed;
}

/* The protocol test appears both before and after the expression. Otherwise libpcap would not
 * notice when the expression can match no packet. */
bool ipv6_rewrite(const char *expression, uint8_t protocol, char out[IPV6_TEXT_MAX])
{
    struct text text = {out, out + IPV6_TEXT_MAX - 1};
    char only[32];
    size_t length = (size_t)snprintf(only, sizeof(only), "ip6 proto %u", protocol);
    if (protocol == IPPROTO_ICMPV6 && has_word(expression, "icmp6"))
        return false; /* The expression already distinguishes ICMP from ICMPv6. */
    put(&text, only, length);
    put(&text, " and (", 6);
    bool changed = rewrite(expression, protocol, &text);
    put(&text, ") and ", 6);
    put(&text, only, length);
    return changed;
}

/* Translates an ICMPv6 type and code to ICMP. Returns false if there is no equivalent. */
static bool translate_icmp(const unsigned char message[2], unsigned char icmp[2])
{
    enum { UNREACHABLE = 1, TOO_BIG, TIME_EXCEEDED, PARAMETER, ECHO = 128, ECHO_REPLY };
    enum { HOST = 1, PORT = 3, FRAGMENTATION_NEEDED = 4, PROHIBITED = 10 };
    static const unsigned char unreachable[] = {HOST, PROHIBITED, HOST,      HOST,
                                                PORT, PROHIBITED, PROHIBITED};
    unsigned char code = message[1];
    icmp[1] = 0;
    switch (message[0]) {
    case UNREACHABLE:
        icmp[0] = 3;
        icmp[1] = code < sizeof(unreachable) ? unreachable[code] : HOST;
        return true;
    case TOO_BIG:
        icmp[0] = 3;
        icmp[1] = FRAGMENTATION_NEEDED;
        return true;
    case TIME_EXCEEDED:
        icmp[0] = 11;
        icmp[1] = code;
        return true;
    case PARAMETER: /* An unknown next header maps to "protocol unreachable". */
        icmp[0] = code == 1 ? 3 : 12;
        icmp[1] = code == 1 ? 2 : 0;
        return true;
    case ECHO:
        icmp[0] = 8;
        return true;
    case ECHO_REPLY:
        icmp[0] = 0;
        return true;
    default:
        return false;
    }
}

void ipv6_show(const unsigned char *packet, uint32_t length, bool icmp,
               unsigned char copy[IPV6_BYTES_MAX], struct ipv6_view *view)
{
    unsigned char message[2];
    struct extensions found;
    *view = (struct ipv6_view){packet, length, packet[NEXT_HEADER]};
    icmp = icmp && (view->protocol == IPPROTO_ICMPV6 || extensions_is_one(view->protocol));
    if (!icmp && !extensions_is_one(view->protocol))
        return;
    if (!extensions_follow(packet, length, &found) || !found.transport ||
        length - found.transport > IPV6_BYTES_MAX - HEADER)
        return;
    uint32_t rest = length - found.transport;
    icmp = icmp && found.protocol == IPPROTO_ICMPV6;
    bool translated = icmp && rest >= 2 && translate_icmp(packet + found.transport, message);
    view->protocol = icmp && !translated ? IPPROTO_NONE : found.protocol;
    if (found.transport == HEADER && !translated)
        return;
    memcpy(copy, packet, HEADER);
    memcpy(copy + HEADER, packet + found.transport, rest);
    copy[NEXT_HEADER] = found.protocol;
    if (translated)
        memcpy(copy + HEADER, message, 2);
    view->bytes = copy;
    view->length = HEADER + rest;
}
