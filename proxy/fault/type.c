/* Finds the description of a fault type by its number.
 *
 * Follow these steps to add a fault type.
 *
 * The API, severctl, its help and completion, experiments and `sever maelstrom` all learn about a
 * type from its `struct fault_type`. The tests that run random chains of faults draw its parameters
 * from there too.
 *
 * 1. Create proxy/fault/stage/NAME.c with the stage's `push` function (see stage/stage.h for its
 *    results) and the description `fault_type_NAME` (see type.h), and append the name to
 *    proxy/fault/type_list.h. Start from the most similar stage: stage/latency.c delays,
 *    stage/duplicate.c makes random choices, and stage/timeout.c ends connections. A stage must
 *    keep a stream in order, as `last_due_ns` does in stage/latency.c.
 *    - Keep up to eight parameters in `ruleset_fault.own`, as stage/ntp.c does.
 *    - Keep up to five words of per-flow state in `fault_stage.own`, as stage/limit_data.c does.
 *    - If the type applies to datagrams, put the defaults for `sever maelstrom` into `usual`.
 * 2. Write tests/unit/proxy/fault/stage/test_NAME.c, following stage/test_ntp.c.
 * 3. Add a section to `proxy/doc/FAULT-MODEL.md`, and a row to its overview.
 * 4. Run `SEVER_UPDATE_SCHEMA=1 make check ONLY=experiment/test_reference`, which adds the type to
 *    experiment.schema.json. Then run `make check ONLY='proxy/fault ctl/test_help
 *    experiment/test_reference'`. */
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
    /* A route's kernel acknowledges a request before severd sees it. */
    return !row->on_datagrams && !row->on_packets && !ruleset_fault_needs_packets(fault) &&
           !ruleset_fault_is_silent(fault);
}

const struct ruleset_parameter *ruleset_parameters(enum ruleset_fault_type type, size_t *count)
{
    const struct fault_type *row = fault_type_of(type);
    *count = row->parameter_count;
    return row->parameters;
}
