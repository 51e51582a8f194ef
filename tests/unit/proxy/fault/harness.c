#include "tests/unit/proxy/fault/harness.h"

void put(char *field, const char *text)
{
    snprintf(field, RULESET_NAME_MAX, "%s", text);
}

struct ruleset_fault fault_of(const char *name, enum ruleset_fault_type type)
{
    struct ruleset_fault fault = {.type = type, .link = {.from = "n1", .to = "n2"}};
    put(fault.name, name);
    return fault;
}

void add_node(struct ruleset *ruleset, const char *name)
{
    struct ruleset_node node = {0};
    put(node.name, name);
    ruleset_add_node(ruleset, &node);
}

void add_route(struct ruleset *ruleset, const char *name, const char *from, const char *to)
{
    struct ruleset_route route = {.enabled = true};
    put(route.name, name);
    put(route.listen, "127.0.0.1:0");
    put(route.upstream, "127.0.0.1:1");
    put(route.from, from);
    put(route.to, to);
    ruleset_add_route(ruleset, &route);
}

struct ruleset_fault latency(const char *name, const char *target, uint64_t delay_ns)
{
    struct ruleset_fault fault = {.type = RULESET_LATENCY, .latency.delay_ns = delay_ns};
    put(fault.name, name);
    if (strchr(target, '>'))
        assert_int_equal(ruleset_parse_link(target, &fault.link, &fault.both_ways, NULL), 0);
    else
        put(fault.route, target);
    return fault;
}

struct ruleset_fault jitter(const char *name, uint64_t delay_ns, uint64_t jitter_ns,
                            enum ruleset_distribution distribution)
{
    struct ruleset_fault fault = latency(name, "n1->n2", delay_ns);
    fault.latency.jitter_ns = jitter_ns;
    fault.latency.distribution = distribution;
    return fault;
}

struct ruleset_fault loss(const char *name, uint32_t probability_ppb)
{
    struct ruleset_fault fault = fault_of(name, RULESET_LOSS);
    fault.loss.probability_ppb = probability_ppb;
    return fault;
}

struct ruleset_fault rate(const char *name, uint64_t bytes_per_s, uint64_t burst, uint64_t queue)
{
    struct ruleset_fault fault = fault_of(name, RULESET_RATE);
    fault.rate.bytes_per_s = bytes_per_s;
    fault.rate.burst_bytes = burst;
    fault.rate.queue_bytes = queue;
    return fault;
}

void harness_record(struct harness *harness, const struct fault_unit *unit, enum fault_cause cause,
                    uint16_t slot)
{
    const struct test_unit *whole = (const struct test_unit *)(const void *)unit;
    assert_compare(harness->record_count, <, harness->capacity);
    harness->records[harness->record_count++] = (struct record){.id = whole->id,
                                                                .at_ns = unit->at_ns,
                                                                .cause = cause,
                                                                .fault_slot = slot,
                                                                .bytes = unit->bytes,
                                                                .end = unit->end,
                                                                .alone = unit->alone,
                                                                .last = unit->last,
                                                                .repair = unit->repair,
                                                                .copy = whole->copy};
}

static void harness_deliver(void *context, struct fault_unit *unit)
{
    harness_record(context, unit, FAULT_CAUSES, UINT16_MAX);
}

static void harness_drop(void *context, struct fault_unit *unit, enum fault_cause cause,
                         uint16_t slot)
{
    harness_record(context, unit, cause, slot);
}

static void harness_touched(void *context, uint16_t slot)
{
    assert_compare(slot, <, TOUCH_SLOTS);
    ((struct harness *)context)->touched[slot]++;
}

static bool harness_flip(void *context, struct fault_unit *unit, uint64_t bit)
{
    struct harness *harness = context;
    assert_true(harness->flip_count < harness->capacity && bit < UINT64_C(8) * unit->bytes);
    harness->flips[harness->flip_count++] =
        (struct flip){.id = ((const struct test_unit *)(const void *)unit)->id, .bit = bit};
    return true;
}

static struct fault_unit *harness_copy(void *context, const struct fault_unit *unit)
{
    struct harness *harness = context;
    if (harness->copies_left == 0 || harness->copy_count == harness->capacity)
        return NULL;
    harness->copies_left--;
    struct test_unit *copy = &harness->units[harness->capacity + harness->copy_count++];
    *copy = *(const struct test_unit *)(const void *)unit;
    copy->copy = true;
    return &copy->unit;
}

/* Implements the tests' only match expression, "large", which means at least 1000 bytes. */
static bool harness_matches(void *context, const struct fault_unit *unit,
                            const struct ruleset_fault *spec, uint16_t slot)
{
    (void)context;
    (void)slot;
    assert_string_equal(spec->match, "large");
    return unit->bytes >= 1000;
}

static void harness_end(void *context, enum fault_end how, uint16_t slot)
{
    struct harness *harness = context;
    harness->end_count++;
    harness->end = how;
    harness->end_slot = slot;
    harness->records_at_end = harness->record_count;
}

struct harness *harness_create_flow(const struct fault_flow *flow, size_t capacity)
{
    struct harness *harness = calloc(1, sizeof(*harness));
    assert_non_null(harness);
    harness->units = calloc(2 * capacity, sizeof(*harness->units));
    harness->records = calloc(capacity, sizeof(*harness->records));
    harness->flips = calloc(capacity, sizeof(*harness->flips));
    assert_non_null(harness->units);
    assert_non_null(harness->records);
    assert_non_null(harness->flips);
    harness->capacity = capacity;
    harness->copies_left = SIZE_MAX;
    struct fault_sink sink = {.deliver = harness_deliver,
                              .drop = harness_drop,
                              .touched = harness_touched,
                              .flip = harness_flip,
                              .copy = harness_copy,
                              .matches = harness_matches,
                              .end = harness_end,
                              .context = harness};
    fault_pipeline_init(&harness->pipeline, flow, &sink);
    return harness;
}

struct harness *harness_create(enum fault_medium medium, uint64_t flow, size_t capacity)
{
    struct fault_flow description = {.medium = medium, .ordinal = flow};
    return harness_create_flow(&description, capacity);
}

void harness_free(struct harness *harness)
{
    free(harness->units);
    free(harness->records);
    free(harness->flips);
    free(harness);
}

void harness_apply(struct harness *harness, const struct ruleset_fault *faults, size_t count,
                   uint64_t now_ns)
{
    struct fault_entry entries[FAULT_CHAIN_MAX];
    for (size_t i = 0; i < count; i++)
        entries[i] = (struct fault_entry){
            .spec = &faults[i], .key = 77 + i, .slot = (uint16_t)i, .generation = 1};
    fault_pipeline_apply(&harness->pipeline, entries, count, now_ns);
}

void harness_push_segments(struct harness *harness, uint32_t bytes, uint32_t segments,
                           uint64_t now_ns)
{
    assert_compare(harness->unit_count, <, harness->capacity);
    struct test_unit *unit = &harness->units[harness->unit_count];
    unit->id = (uint32_t)harness->unit_count++;
    unit->unit.bytes = bytes;
    unit->unit.segments = segments;
    fault_pipeline_push(&harness->pipeline, &unit->unit, now_ns);
}

void harness_push(struct harness *harness, uint32_t bytes, uint64_t now_ns)
{
    harness_push_segments(harness, bytes, 1, now_ns);
}

void harness_push_end(struct harness *harness, uint64_t now_ns)
{
    assert_compare(harness->unit_count, <, harness->capacity);
    harness->units[harness->unit_count].unit.end = true;
    harness_push(harness, 1, now_ns);
}

void harness_run(struct harness *harness, uint64_t now_ns)
{
    fault_pipeline_run(&harness->pipeline, now_ns);
}

void set_parameter(struct ruleset_fault *fault, const char *name, uint64_t value)
{
    ruleset_parameter_set(ruleset_parameter_find(fault->type, name, strlen(name)), fault, value);
}
