/* Compares and validates the parameters that restrict a fault of any type. */
#include <string.h>

#include "proxy/fault/stage/stage.h"

bool ruleset_same_reach(const struct ruleset_fault *a, const struct ruleset_fault *b)
{
    return a->spared_ppb == b->spared_ppb && a->first_connections == b->first_connections &&
           a->connection == b->connection && a->open_now == b->open_now &&
           a->after_ns == b->after_ns && a->point.request == b->point.request &&
           a->point.at_byte == b->point.at_byte && a->point.once == b->point.once &&
           a->point.from_now == b->point.from_now && a->point.fingerprint == b->point.fingerprint &&
           strcmp(a->match, b->match) == 0;
}

static const char *check_point(const struct ruleset_fault *fault)
{
    const struct stage_operations *stage = stage_operations_of(fault->type);
    if (fault->point.request > RULESET_POINT_MAX || fault->point.at_byte > RULESET_POINT_MAX)
        return "request and at_byte must be at most 10^9";
    if ((fault->point.request && fault->point.at_byte) || fault->after_ns)
        return "request, at_byte and after each say when the fault begins, so use only one";
    if (fault->open_now && !ruleset_fault_counts_from_now(fault))
        return "requests and bytes are counted only on new connections, which open_now excludes; "
               "once alone selects the next request";
    if (!stage->push)
        return "this fault does not act on data, so it cannot begin at a request or a byte";
    return NULL;
}

const char *ruleset_check_reach(const struct ruleset_fault *fault, const char **key)
{
    *key = "open_now";
    if (fault->open_now && fault->first_connections)
        return "open_now selects the open connections and first selects the next ones, so they "
               "can't be combined";
    *key = "connection";
    if (fault->connection > RULESET_CONNECTIONS_MAX)
        return "connection must be at most 10^9";
    if (fault->connection && (fault->open_now || fault->first_connections))
        return "connection, first and open_now each select connections, so use only one";
    *key = "from_now";
    if (fault->point.from_now && !fault->point.request && fault->type != RULESET_RECORD)
        return "from_now needs request";
    *key = "fingerprint";
    if (fault->point.fingerprint && !(fault->point.from_now && fault->point.request))
        return "fingerprint needs request and from_now";
    if (!ruleset_fault_has_point(fault))
        return NULL;
    *key = fault->point.request ? "request" : fault->point.at_byte ? "at_byte" : "once";
    return check_point(fault);
}
