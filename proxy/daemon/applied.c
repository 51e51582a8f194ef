/* Theory of operation. A carrier is a route or the lab. Two sets of carrier kinds are computed:
 * those that carry the fault's route or link, and among them those on which its type, its match and
 * this machine let it act. A missing kind is reported with the reason, and a fault that acts
 * differently than its name suggests gets a note. */
#include "proxy/daemon/applied.h"

#include <stdio.h>
#include <string.h>

#include "proxy/fault/pipeline.h"
#include "proxy/fault/type.h"

/* The kinds of carriers. Unix sockets are streams like TCP, but have no segments to lose. A HALF
 * route has a Unix socket at one end, and a UNIX route has one at both. */
enum { TCP = 1 << 0, UDP = 1 << 1, HALF = 1 << 2, UNIX = 1 << 3, LAB = 1 << 4, ADOPTED = 1 << 5 };
enum { STREAMS = TCP | HALF | UNIX, ANY = TCP | UDP, PACKETS = LAB | ADOPTED };
enum { REFUSALS_TEXT_MAX = RULESET_NAME_MAX + 32 };

#define ADVICE "net.core.optmem_max is too small for it"

static unsigned kind_of(const struct ruleset_route *route)
{
    bool listens = strncmp(route->listen, "unix:", 5) == 0;
    bool dials = strncmp(route->upstream, "unix:", 5) == 0;
    if (route->protocol == RULESET_UDP)
        return UDP;
    return listens && dials ? UNIX : listens || dials ? HALF : TCP;
}

static bool end_is(const char *pattern, const char *name)
{
    return strcmp(pattern, "*") == 0 || strcmp(pattern, name) == 0;
}

/* Whether the node can be the route's client. A route without `from` recognizes its clients by
 * their source addresses, so it never recognizes a node that has none. */
static bool can_dial(const struct ruleset *ruleset, const struct ruleset_route *route,
                     const char *name)
{
    if (route->from[0])
        return end_is(name, route->from);
    for (size_t i = 0; i < ruleset->node_count; i++) {
        const struct ruleset_node *node = &ruleset->nodes[i];
        if (node->address_count > 0 && end_is(name, node->name) &&
            strcmp(node->name, route->to) != 0)
            return true;
    }
    return false;
}

/* Whether the route carries connections that `client` opens to `server`. */
static bool route_connects(const struct ruleset *ruleset, const struct ruleset_route *route,
                           const char *client, const char *server)
{
    return route->to[0] != '\0' && end_is(server, route->to) && can_dial(ruleset, route, client);
}

static unsigned carrier_between(enum applied_place a, enum applied_place b)
{
    if (a == APPLIED_IN_LAB && b == APPLIED_IN_LAB)
        return LAB;
    return (a == APPLIED_ADOPTED && b >= APPLIED_ADOPTED) ||
                   (a == APPLIED_BEYOND && b == APPLIED_ADOPTED)
               ? ADOPTED
               : 0;
}

/* Returns the carriers of packets between any two different nodes that the link covers. */
static unsigned packet_carriers(const struct ruleset *ruleset, const struct applied_lab *lab,
                                const struct ruleset_link *link)
{
    enum applied_place from[RULESET_NODES_MAX], to[RULESET_NODES_MAX];
    unsigned carriers = 0;
    for (size_t i = 0; i < ruleset->node_count; i++) {
        const char *name = ruleset->nodes[i].name;
        from[i] = end_is(link->from, name) ? lab->place_of(lab->context, name) : APPLIED_ELSEWHERE;
        to[i] = end_is(link->to, name) ? lab->place_of(lab->context, name) : APPLIED_ELSEWHERE;
    }
    for (size_t i = 0; i < ruleset->node_count; i++)
        for (size_t j = 0; j < ruleset->node_count && from[i] != APPLIED_ELSEWHERE; j++)
            carriers |= i == j ? 0 : carrier_between(from[i], to[j]);
    return carriers;
}

static const char *name_packets(unsigned carriers)
{
    if (carriers & LAB)
        return carriers & ADOPTED ? "the lab and adopted nodes" : "the lab";
    return carriers & ADOPTED ? "adopted nodes" : "";
}

/* Returns whether the fault applies to this direction of the route. */
static bool applies_to_direction(const struct ruleset *ruleset, const struct ruleset_fault *fault,
                                 const struct ruleset_route *route,
                                 enum ruleset_direction direction)
{
    const struct ruleset_link *link = &fault->link;
    if (fault->route[0])
        return strcmp(fault->route, route->name) == 0 &&
               (fault->direction == RULESET_BOTH || fault->direction == direction);
    return ((fault->both_ways || direction == RULESET_UPSTREAM) &&
            route_connects(ruleset, route, link->from, link->to)) ||
           ((fault->both_ways || direction == RULESET_DOWNSTREAM) &&
            route_connects(ruleset, route, link->to, link->from));
}

static bool applies_to_route(const struct ruleset *ruleset, const struct ruleset_fault *fault,
                             const struct ruleset_route *route)
{
    return applies_to_direction(ruleset, fault, route, RULESET_UPSTREAM) ||
           applies_to_direction(ruleset, fault, route, RULESET_DOWNSTREAM);
}

/* Whether the fault acts when a client connects, but is only on the responses of TCP routes. */
static bool misses_dialling(const struct ruleset *ruleset, const struct ruleset_fault *fault)
{
    if (!fault_type_of(fault->type)->of_connections)
        return false;
    for (size_t i = 0; i < ruleset->route_count; i++)
        if (ruleset->routes[i].protocol == RULESET_TCP &&
            applies_to_direction(ruleset, fault, &ruleset->routes[i], RULESET_UPSTREAM))
            return false;
    return true;
}

/* Names the fault's routes (all if it is NULL) on which the kernel refuses a filter, as "a" or "a
 * and 2 others". Returns false if there is none. */
static bool name_refusals(const struct ruleset *ruleset, const struct ruleset_fault *fault,
                          const struct applied_mechanisms *mechanisms,
                          char buffer[REFUSALS_TEXT_MAX])
{
    const struct applied_refusals *refusals = mechanisms->refusals;
    const char *first = "";
    size_t count = 0;
    for (size_t i = 0; refusals && i < ruleset->route_count; i++) {
        const struct ruleset_route *route = &ruleset->routes[i];
        if ((fault && !applies_to_route(ruleset, fault, route)) ||
            !refusals->has(refusals->context, route->name))
            continue;
        if (count++ == 0)
            first = route->name;
    }
    if (count <= 1)
        snprintf(buffer, REFUSALS_TEXT_MAX, "%s", first);
    else
        snprintf(buffer, REFUSALS_TEXT_MAX, "%s and %zu other%s", first, count - 1,
                 count > 2 ? "s" : "");
    return count > 0;
}

/* Returns the kinds of carriers that carry the fault's route or link. */
static unsigned carriers_of(const struct ruleset *ruleset, const struct ruleset_fault *fault,
                            const struct applied_lab *lab)
{
    bool is_handed_over = false;
    const struct ruleset_link *link = &fault->link;
    unsigned met = 0, enough = fault->type == RULESET_LOSS ? STREAMS | UDP : ANY;
    if (fault->route[0]) {
        const struct ruleset_route *route = ruleset_find_route(ruleset, fault->route);
        return route ? kind_of(route) : ANY;
    }
    for (size_t i = 0; i < ruleset->route_count && (met & enough) != enough; i++) {
        const struct ruleset_route *route = &ruleset->routes[i];
        if (!applies_to_route(ruleset, fault, route) ||
            (route->handover[0] && !ruleset_fault_follows_handover(fault)))
            continue;
        met |= kind_of(route);
        is_handed_over |= route->handover[0] != '\0';
    }
    /* Packets have the same carriers in both directions. */
    return lab && !is_handed_over ? met | packet_carriers(ruleset, lab, link) : met;
}

/* Returns whether this is a reject that also ends the open connections of a TCP route. */
static bool resets_open(const struct ruleset_fault *fault)
{
    return fault->type == RULESET_REJECT && !fault->after_ns &&
           fault->reject.probability_ppb == RULESET_PROBABILITY_MAX;
}

/* Returns the carriers on which the fault can act, given its type, its match and the available
 * mechanisms. Sets *why to the reason that excludes the other carriers. */
static unsigned can_act(const struct ruleset_fault *fault,
                        const struct applied_mechanisms *mechanisms, const char **why)
{
    unsigned can = ruleset_fault_acts_on(fault->type, RULESET_TCP) ? STREAMS : 0;
    can |= ruleset_fault_acts_on(fault->type, RULESET_UDP) ? UDP : 0;
    can |= fault_acts_on_packets(fault->type) ? PACKETS : 0;
    *why = "";
    if (can == PACKETS)
        *why = "it acts on IP packets, which routes do not carry";
    else if (!(can & STREAMS))
        *why = "this fault would corrupt a stream";
    else if (!(can & UDP))
        *why = "this fault acts only on streams";
    if (fault->point.at_byte && (can & UDP)) {
        *why = can & STREAMS ? "at_byte applies only to TCP" : "with at_byte, it needs TCP packets";
        can &= ~(unsigned)UDP;
    }
    if ((can & STREAMS) && ruleset_fault_needs_packets(fault)) {
        *why = fault->match[0] ? "a match filter selects only packets and datagrams"
               : ruleset_fault_has_point(fault) ? "on tcp routes it cannot begin at a request"
                                                : "tcp routes cannot send ICMP errors";
        return can & (UDP | PACKETS);
    }
    if (fault->open_now && fault_type_of(fault->type)->of_connections && !resets_open(fault)) {
        *why = "on tcp routes it acts only on new connections, which open_now excludes";
        return can & (UDP | PACKETS);
    }
    if (fault->type == RULESET_LOSS && !mechanisms->segment_filters) {
        *why = "loss on tcp routes needs socket filters: see severctl doctor";
        return can & (UDP | PACKETS);
    }
    if (fault->type == RULESET_LOSS) {
        *why = "a unix socket has no segments to lose";
        return can & ~(unsigned)UNIX;
    }
    return can;
}

static bool keeps_state(const struct ruleset_fault *fault)
{
    return fault->loss.model != RULESET_LOSS_RANDOM || fault->loss.correlation_ppb > 0;
}

/* Returns a note on unexpected behaviour of the fault on the carriers in `acts`, or "". */
static const char *note_on(const struct ruleset_fault *fault, unsigned acts,
                           const struct applied_mechanisms *mechanisms)
{
    if (fault->type == RULESET_LOSS && (acts & STREAMS) == HALF)
        return "nothing is lost on the side that uses a unix socket";
    if (fault->type == RULESET_LOSS && (acts & STREAMS))
        return keeps_state(fault) ? "on tcp routes the loss is random with the same mean, because "
                                    "socket filters keep no state"
                                  : "on tcp routes it drops segments, which TCP retransmits";
    if (fault->type == RULESET_LATENCY && fault->latency.reorder && (acts & STREAMS))
        return "on tcp routes the data is not reordered";
    if (fault_type_of(fault->type)->stream_note && (acts & STREAMS))
        return fault_type_of(fault->type)->stream_note;
    if (fault->type == RULESET_REJECT && (acts & UDP) && mechanisms->icmp_unreachable &&
        fault->reject.with != RULESET_REPLY_REFUSED)
        return "on udp routes it drops datagrams and replies with the chosen ICMP error";
    if (fault->type == RULESET_REJECT && (acts & UDP))
        return mechanisms->icmp_unreachable
                   ? "on udp routes it drops datagrams and replies with ICMP port unreachable"
                   : "on udp routes it drops datagrams without an ICMP reply";
    if (fault->type == RULESET_RESET_PEER && (acts & PACKETS) && !ruleset_fault_has_point(fault))
        return "an idle connection is reset when it sends its next packet";
    if (fault->type == RULESET_IDLE_TIMEOUT && (acts & STREAMS) && !mechanisms->segment_filters)
        return "without socket filters, a forgotten connection stalls";
    if (fault->open_now && (acts & PACKETS))
        return "between nodes, open_now selects only TCP connections";
    return "";
}

/* Formats a set of carriers, for example as "tcp and udp routes and the lab". */
static const char *name_carriers(unsigned carriers, char buffer[64])
{
    bool streams = carriers & STREAMS, datagrams = carriers & UDP;
    snprintf(buffer, 64, "%s%s%s%s%s%s", streams ? "tcp" : "", streams && datagrams ? " and " : "",
             datagrams ? "udp" : "", streams || datagrams ? " routes" : "",
             (streams || datagrams) && (carriers & PACKETS) ? " and " : "", name_packets(carriers));
    return buffer;
}

static void add_refusals(const struct ruleset *ruleset, const struct ruleset_fault *fault,
                         const struct applied_mechanisms *mechanisms, char *buffer)
{
    char routes[REFUSALS_TEXT_MAX];
    size_t length = strlen(buffer);
    if (name_refusals(ruleset, fault, mechanisms, routes))
        snprintf(buffer + length, APPLIED_TEXT_MAX - length,
                 "; nothing is lost on %s, whose filter the kernel refuses (" ADVICE ")", routes);
}

struct api_applied applied_describe(const struct ruleset *ruleset,
                                    const struct ruleset_fault *fault,
                                    const struct applied_mechanisms *mechanisms,
                                    const struct applied_lab *lab, char *buffer)
{
    const char *why, *note;
    char carriers[64];
    unsigned met = carriers_of(ruleset, fault, lab);
    unsigned acts = met & can_act(fault, mechanisms, &why);
    if ((acts & STREAMS) && misses_dialling(ruleset, fault)) {
        acts &= ~(unsigned)STREAMS;
        why = "on tcp routes it acts only in the direction from the client to the server";
    }
    const struct ruleset_route *route =
        fault->route[0] ? ruleset_find_route(ruleset, fault->route) : NULL;
    if (route && route->handover[0] && route->protocol == RULESET_UDP) {
        acts = 0;
        why = "the lab carries these datagrams, so set the fault on the link";
    }
    note = note_on(fault, acts, mechanisms);
    const char *stop = note[0] ? "; " : "";
    if (!met)
        snprintf(buffer, APPLIED_TEXT_MAX, "nothing: no route carries this link%s",
                 lab ? ", and it is not in the lab" : "");
    else if (!acts)
        snprintf(buffer, APPLIED_TEXT_MAX, "nothing: %s", why);
    else if (acts != met)
        snprintf(buffer, APPLIED_TEXT_MAX, "%s only: %s%s%s", name_carriers(acts, carriers), why,
                 stop, note);
    else if (acts & PACKETS)
        snprintf(buffer, APPLIED_TEXT_MAX, "%s%s%s%s",
                 acts & ~(unsigned)PACKETS ? "all routes and " : "", name_packets(acts), stop,
                 note);
    else
        snprintf(buffer, APPLIED_TEXT_MAX, "%s%s%s", fault->route[0] ? "the route" : "all routes",
                 stop, note);
    if (fault->type == RULESET_LOSS && (acts & STREAMS))
        add_refusals(ruleset, fault, mechanisms, buffer);
    bool mixes_adopted = (acts & ADOPTED) && acts != ADOPTED;
    return (struct api_applied){.text = buffer,
                                .effective = acts != 0,
                                .noteworthy = !acts || acts != met || note[0] || mixes_adopted};
}

const char *applied_describe_cut(const struct ruleset *ruleset,
                                 const struct applied_mechanisms *mechanisms, char *buffer)
{
    static const char filter[] =
        "filter: the kernel drops all segments, including SYNs; queued data is kept";
    char routes[REFUSALS_TEXT_MAX];
    if (!mechanisms->segment_filters)
        return "stall: severd stops reading and writing; nothing is lost";
    if (!name_refusals(ruleset, NULL, mechanisms, routes))
        return filter;
    snprintf(buffer, APPLIED_TEXT_MAX,
             "stall on %s, whose filter the kernel refuses (" ADVICE "); elsewhere %s", routes,
             filter);
    return buffer;
}

bool applied_cut_stalls(const struct ruleset *ruleset, const struct applied_mechanisms *mechanisms)
{
    char routes[REFUSALS_TEXT_MAX];
    return !mechanisms->segment_filters || name_refusals(ruleset, NULL, mechanisms, routes);
}
