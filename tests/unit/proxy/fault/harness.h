/* Provides ruleset builders, and a pipeline that records its output, for the tests of
 * proxy/fault. */
#ifndef SEVER_TESTS_FAULT_HARNESS_H
#define SEVER_TESTS_FAULT_HARNESS_H

#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/fault/pipeline.h"
#include "proxy/fault/plan.h"
#include "proxy/fault/ruleset.h"
#include "proxy/fault/ruleset_parameter_text.h"

#define US UINT64_C(1000)
#define MS UINT64_C(1000000)
#define SECOND UINT64_C(1000000000)
#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))

void put(char *field, const char *text);

/* Returns a fault on n1->n2 whose parameters are all zero. */
struct ruleset_fault fault_of(const char *name, enum ruleset_fault_type type);

void add_node(struct ruleset *ruleset, const char *name);

/* Adds a route between two nodes. Either node's name may be "". */
void add_route(struct ruleset *ruleset, const char *name, const char *from, const char *to);

/* Returns a latency fault. `target` is a link such as "n1->n2", or the name of a route. */
struct ruleset_fault latency(const char *name, const char *target, uint64_t delay_ns);

struct ruleset_fault jitter(const char *name, uint64_t delay_ns, uint64_t jitter_ns,
                            enum ruleset_distribution distribution);
struct ruleset_fault loss(const char *name, uint32_t probability_ppb);
struct ruleset_fault rate(const char *name, uint64_t bytes_per_s, uint64_t burst, uint64_t queue);

struct test_unit {
    struct fault_unit unit; /* This comes first, so that its pointer can be cast to test_unit. */
    uint32_t id;
    bool copy;
};

struct record {
    uint32_t id; /* A copy has the ID of its original. */
    uint64_t at_ns;
    enum fault_cause cause; /* FAULT_CAUSES if the unit was delivered */
    uint16_t fault_slot;
    uint32_t bytes;
    bool end, alone, last, copy, repair;
};

struct flip {
    uint32_t id;
    uint64_t bit;
};

enum { TOUCH_SLOTS = 64 };

/* Holds a pipeline whose entries the test supplies, and a record of its output. */
struct harness {
    struct fault_pipeline pipeline;
    struct test_unit *units;
    struct record *records;
    struct flip *flips;
    size_t unit_count, record_count, flip_count, copy_count, capacity;
    size_t copies_left; /* The sink runs out of memory after this many more copies. */
    uint64_t touched[TOUCH_SLOTS];
    size_t end_count, records_at_end;
    enum fault_end end;
    uint16_t end_slot;
};

void harness_record(struct harness *harness, const struct fault_unit *unit, enum fault_cause cause,
                    uint16_t slot);

/* `capacity` limits the number of units, of copies, of records and of bit flips. */
struct harness *harness_create_flow(const struct fault_flow *flow, size_t capacity);

struct harness *harness_create(enum fault_medium medium, uint64_t flow, size_t capacity);
void harness_free(struct harness *harness);

/* Applies the faults as a chain. Each fault's slot and key are derived from its index. */
void harness_apply(struct harness *harness, const struct ruleset_fault *faults, size_t count,
                   uint64_t now_ns);

/* Pushes the next unit. IDs count from 0. */
void harness_push_segments(struct harness *harness, uint32_t bytes, uint32_t segments,
                           uint64_t now_ns);

void harness_push(struct harness *harness, uint32_t bytes, uint64_t now_ns);

/* Pushes the end of a stream as a one-byte unit, as the stream plane does. */
void harness_push_end(struct harness *harness, uint64_t now_ns);

void harness_run(struct harness *harness, uint64_t now_ns);

/* Asserts that record `index` is the delivery of this unit at this logical time. */
#define expect_delivered(harness, index, unit_id, time_ns)                                         \
    do {                                                                                           \
        assert_compare((harness)->record_count, >, (index));                                       \
        assert_int_equal((harness)->records[index].id, (unit_id));                                 \
        assert_int_equal((harness)->records[index].cause, FAULT_CAUSES);                           \
        assert_int_equal((harness)->records[index].at_ns, (time_ns));                              \
    } while (0)

/* Sets a parameter by its name. The value is in the unit of its field. */
void set_parameter(struct ruleset_fault *fault, const char *name, uint64_t value);

#endif
