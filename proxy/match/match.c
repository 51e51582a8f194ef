/* Theory of operation. An expression is compiled as written for IPv4, and again for each transport
 * over IPv6 for which it must be translated (ipv6.h). A packet's IP version and transport select
 * exactly one of these programs, so `not` and all other operators keep their meaning. */
#include "proxy/match/match.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <pcap/pcap.h>

#include "proxy/base/memory.h"
#include "proxy/match/ipv6.h"
#include "proxy/match/names.h"

enum { SNAPSHOT_BYTES = 65535 + IP_HEADER_ROOM, IPV6_HEADER = 40, NEXT_HEADER = 6 };

struct match_program {
    struct bpf_program code;
    struct bpf_program ipv6[IPV6_PROTOCOLS]; /* If one is empty, `code` applies. */
    bool reads_extensions;                   /* The program needs to see IPv6 extension headers. */
    char expression[RULESET_MATCH_MAX];
    unsigned users; /* the reference count, used only by the control thread */
};

struct match_set {
    size_t size;
    struct match_program *by_slot[];
};

/* Returns 1 if the program can match a packet, 0 if it cannot, or -EINVAL. libpcap's optimizer
 * rejects a program that matches nothing. */
[[nodiscard]]
static int compile_text(pcap_t *dead, const char *text, struct bpf_program *code,
                        struct error *error)
{
    if (pcap_compile(dead, code, text, 1, PCAP_NETMASK_UNKNOWN) == 0)
        return true;
    error_set(error, -EINVAL, "%s", pcap_geterr(dead));
    return pcap_compile(dead, code, text, 0, PCAP_NETMASK_UNKNOWN) ? -EINVAL : false;
}

[[nodiscard]]
static int compile_programs(pcap_t *dead, const char *expression, struct match_program *program,
                            struct error *error)
{
    char text[IPV6_TEXT_MAX];
    struct error first = {0}, other;
    int result = compile_text(dead, expression, &program->code, &first);
    bool takes_any = result > 0;
    for (size_t i = 0; i < IPV6_PROTOCOLS && result >= 0; i++) {
        if (!ipv6_rewrite(expression, ipv6_protocols[i], text))
            continue;
        result = compile_text(dead, text, &program->ipv6[i], &other);
        takes_any = takes_any || result > 0;
    }
    program->reads_extensions = ipv6_reads_extensions(expression);
    if (takes_any && result >= 0)
        return 0;
    return error_set(error, -EINVAL, "%s", first.code ? first.message : other.message);
}

int match_compile(const char *expression, struct match_program **out, struct error *error)
{
    int result = names_check(expression, error);
    if (result)
        return result;
    pcap_t *dead = pcap_open_dead(DLT_RAW, SNAPSHOT_BYTES);
    if (!dead)
        return error_set(error, -ENOMEM, "out of memory for a filter expression");
    struct match_program *program = memory_allocate_zeroed(1, sizeof(*program));
    program->users = 1;
    snprintf(program->expression, sizeof(program->expression), "%s", expression);
    result = compile_programs(dead, expression, program, error);
    pcap_close(dead);
    if (result)
        match_destroy(program);
    else
        *out = program;
    return result;
}

void match_destroy(struct match_program *program)
{
    if (!program || --program->users > 0)
        return;
    for (size_t i = 0; i < IPV6_PROTOCOLS; i++)
        pcap_freecode(&program->ipv6[i]);
    pcap_freecode(&program->code);
    free(program);
}

static const struct bpf_program *program_of(const struct match_program *program, uint8_t protocol)
{
    for (size_t i = 0; i < IPV6_PROTOCOLS; i++)
        if (ipv6_protocols[i] == protocol && program->ipv6[i].bf_insns)
            return &program->ipv6[i];
    return &program->code;
}

static bool match_ipv6(const struct match_program *program, const unsigned char *packet,
                       uint32_t captured, uint32_t length)
{
    unsigned char copy[IPV6_BYTES_MAX];
    struct ipv6_view view = {packet, captured, packet[NEXT_HEADER]};
    bool icmp = program_of(program, IPPROTO_ICMPV6) != &program->code;
    if (!program->reads_extensions)
        ipv6_show(packet, captured, icmp, copy, &view);
    return bpf_filter(program_of(program, view.protocol)->bf_insns, view.bytes, length,
                      view.length) != 0;
}

bool match_packet(const struct match_program *program, const void *packet, uint32_t captured,
                  uint32_t length)
{
    const unsigned char *bytes = packet;
    if (captured >= IPV6_HEADER && bytes[0] >> 4 == 6)
        return match_ipv6(program, bytes, captured, length);
    return bpf_filter(program->code.bf_insns, bytes, length, captured) != 0;
}

bool match_datagram(const struct match_program *program, const struct address *source,
                    const struct address *destination, unsigned char *payload, uint32_t length)
{
    uint32_t headers = ip_header_write(payload, length, source, destination);
    return headers > 0 &&
           match_packet(program, payload - headers, headers + length, headers + length);
}

/* Reuses the slot's previous program if the expression is unchanged, and otherwise compiles it. */
[[nodiscard]]
static int take_program(const struct match_set *previous, uint16_t slot, const char *expression,
                        struct match_program **out, struct error *error)
{
    struct match_program *old = previous && slot < previous->size ? previous->by_slot[slot] : NULL;
    if (!old || strcmp(old->expression, expression) != 0)
        return match_compile(expression, out, error);
    old->users++;
    *out = old;
    return 0;
}

static size_t size_of(const struct ruleset *ruleset, const struct fault_plan *plan)
{
    size_t size = 0;
    for (size_t i = 0; i < ruleset->fault_count; i++) {
        if (!ruleset->faults[i].match[0])
            continue;
        size_t slot = fault_plan_fault_slot(plan, ruleset->faults[i].name, NULL);
        if (slot >= size)
            size = slot + 1;
    }
    return size;
}

int match_set_create(const struct ruleset *ruleset, const struct fault_plan *plan,
                     const struct match_set *previous, struct match_set **out, struct error *error)
{
    size_t size = size_of(ruleset, plan);
    *out = NULL;
    if (size == 0)
        return 0;
    struct match_set *set =
        memory_allocate_zeroed(1, sizeof(*set) + size * sizeof(set->by_slot[0]));
    set->size = size;
    for (size_t i = 0; i < ruleset->fault_count; i++) {
        const struct ruleset_fault *fault = &ruleset->faults[i];
        if (!fault->match[0])
            continue;
        uint16_t slot = fault_plan_fault_slot(plan, fault->name, NULL);
        int result = take_program(previous, slot, fault->match, &set->by_slot[slot], error);
        if (result) {
            char place[ERROR_PLACE_MAX];
            snprintf(place, sizeof(place), "faults[%zu].match", i);
            error_prefix_place(error, place);
            match_set_destroy(set);
            return result;
        }
    }
    *out = set;
    return 0;
}

void match_set_destroy(struct match_set *set)
{
    for (size_t slot = 0; set && slot < set->size; slot++)
        match_destroy(set->by_slot[slot]);
    free(set);
}

const struct match_program *match_set_find(const struct match_set *set, uint16_t fault_slot)
{
    return set && fault_slot < set->size ? set->by_slot[fault_slot] : NULL;
}
