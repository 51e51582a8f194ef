/* Finds the description of a fault type by its number. */
#include "proxy/fault/type.h"

#include "proxy/fault/stage/stage.h"

#include <assert.h>

#define ROW(NAME, name) extern const struct fault_type fault_type_##name;
RULESET_FAULT_TYPE_LIST(ROW)
#undef ROW

#define ROW(NAME, name) [RULESET_##NAME] = &fault_type_##name,
static const struct fault_type *const types[RULESET_FAULT_TYPES] = {RULESET_FAULT_TYPE_LIST(ROW)};

const struct fault_type *fault_type_of(enum ruleset_fault_type type)
{
    assert((unsigned)type < RULESET_FAULT_TYPES);
    return types[type];
}

bool fault_type_always(const struct ruleset_fault *fault)
{
    (void)fault;
    return true;
}

const char *ruleset_fault_type_name(enum ruleset_fault_type type)
{
    return (unsigned)type < RULESET_FAULT_TYPES ? types[type]->name : "unknown";
}

bool ruleset_fault_acts_on(enum ruleset_fault_type type, enum ruleset_protocol protocol)
{
    const struct fault_type *row = fault_type_of(type);
    return protocol == RULESET_TCP ? row->on_streams : row->on_datagrams;
}

bool fault_acts_on_packets(enum ruleset_fault_type type)
{
    const struct fault_type *row = fault_type_of(type);
    return row->on_datagrams || row->on_packets || row->on_segments;
}

bool ruleset_fault_needs_packets(const struct ruleset_fault *fault)
{
    return fault->match[0] ||
           (ruleset_fault_has_point(fault) && !stage_operations_of(fault->type)->on_streams) ||
           (fault->type == RULESET_REJECT && fault->reject.with != RULESET_REPLY_REFUSED);
}

bool ruleset_fault_follows_handover(const struct ruleset_fault *fault)
{
    const struct fault_type *row = fault_type_of(fault->type);
    return !row->on_datagrams && !row->on_packets && !ruleset_fault_needs_packets(fault);
}

const struct ruleset_parameter *ruleset_parameters(enum ruleset_fault_type type, size_t *count)
{
    const struct fault_type *row = fault_type_of(type);
    *count = row->parameter_count;
    return row->parameters;
}
