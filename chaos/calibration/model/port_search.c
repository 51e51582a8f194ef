#include "chaos/calibration/model/port_search.h"

#include "proxy/base/monotonic.h"

/* A port that responds may be waiting for an election. Other ports are not tried for this long. */
#define SPARE_OTHERS_NS (3 * NS_PER_S)
#define SPARE_PEERS_NS (12 * NS_PER_S)

size_t port_search_find(const struct port_search *search, uint16_t number)
{
    size_t i = 0;
    while (i < search->count && search->ports[i].number != number)
        i++;
    return i;
}

void port_search_add(struct port_search *search, uint16_t number, bool has_connections)
{
    if (port_search_find(search, number) == search->count && search->count < PORT_SEARCH_MAX)
        search->ports[search->count++] =
            (struct port_candidate){.number = number, .has_connections = has_connections};
}

void port_search_remove(struct port_search *search, uint16_t number)
{
    size_t index = port_search_find(search, number);
    if (index == search->count)
        return;
    for (search->count--; index < search->count; index++)
        search->ports[index] = search->ports[index + 1];
}

static bool is_spared(const struct port_candidate *port, uint64_t elapsed_ns)
{
    bool is_unlikely = port->has_connections || port->evidence == PORT_FOREIGN;
    return port->evidence < PORT_RESPONDS &&
           elapsed_ns < (is_unlikely ? SPARE_PEERS_NS : SPARE_OTHERS_NS);
}

void port_search_advance(struct port_search *search, uint64_t elapsed_ns)
{
    bool has_response = false;
    unsigned latest = 0, lowest = UINT32_MAX;
    for (size_t i = 0; i < search->count; i++) {
        has_response |= search->ports[i].evidence >= PORT_RESPONDS;
        if (search->ports[i].last_attempt > latest)
            latest = search->ports[i].last_attempt;
    }
    for (size_t i = 0; i < search->count; i++) {
        const struct port_candidate *port = &search->ports[i];
        unsigned order = 2 * port->last_attempt + port->has_connections;
        if (order >= lowest || (has_response && is_spared(port, elapsed_ns)))
            continue;
        lowest = order;
        search->current = i;
    }
    search->ports[search->current].last_attempt = latest + 1;
}

static size_t count_lower(const struct port_search *search, size_t index)
{
    size_t count = 0;
    for (size_t i = 0; i < search->count; i++)
        count += search->ports[i].number < search->ports[index].number;
    return count;
}

size_t port_search_find_counterpart(const struct port_search *search,
                                    const struct port_search *known)
{
    for (size_t i = 0; i < search->count; i++)
        if (search->ports[i].number == known->ports[known->current].number)
            return i;
    for (size_t i = 0; search->count == known->count && i < search->count; i++)
        if (count_lower(search, i) == count_lower(known, known->current))
            return i;
    return search->count;
}

bool port_search_settle(struct port_search *search, const struct port_search *known)
{
    size_t counterpart = port_search_find_counterpart(search, known);
    bool has_counterpart = counterpart < search->count;
    size_t best = has_counterpart ? counterpart : 0;
    for (size_t i = 0; i < search->count; i++)
        if (search->ports[i].evidence > search->ports[best].evidence)
            best = i;
    search->current = best;
    if (search->ports[best].evidence == PORT_SERVES)
        return true;
    if (has_counterpart && search->ports[counterpart].evidence == PORT_UNTRIED) {
        search->current = counterpart;
        return false;
    }
    if (best == counterpart && search->ports[best].evidence == PORT_RESPONDS)
        return true;
    bool is_plausible = best == counterpart && search->ports[best].evidence == PORT_FAILS;
    for (size_t i = 0; i < search->count; i++) {
        const struct port_candidate *port = &search->ports[i];
        if (port->evidence == PORT_UNTRIED && !(is_plausible && port->has_connections)) {
            search->current = i;
            return false;
        }
    }
    return true;
}

bool port_search_has_failed(const struct port_search *search, const struct port_search *known)
{
    enum port_evidence evidence = search->ports[search->current].evidence;
    if (evidence == PORT_FAILS)
        return search->count < known->count &&
               port_search_find_counterpart(search, known) == search->count;
    return evidence < PORT_FAILS;
}
