/* Converts rulesets and their parts to and from JSON (proxy/doc/API.md).
 *
 * A decoder takes one jansson value, and rejects unknown keys, wrong types and out-of-range numbers
 * with a location such as "faults[2].delay_ns". It leaves *out unchanged on failure. Decoders check
 * only the shape, and ruleset_check validates the whole. They ignore the fields that the API adds
 * to responses (a route's "listening", a fault's "touched" and "applied", a partition's
 * "mechanism", a clock's "page", a table's "used_by"), so that a response can be sent back. null
 * means an absent key.
 *
 * Encoders take values that ruleset_check accepts and return a new reference. Like all
 * control-plane code, they abort when memory runs out. */
#ifndef SEVER_WIRE_CODEC_H
#define SEVER_WIRE_CODEC_H

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"
#include "proxy/fault/ruleset.h"

/* Reals are printed with nine digits, the precision of a probability. The default of 17 would print
 * 0.05 as 0.050000000000000003. */
#define WIRE_DUMP_FLAGS (JSON_COMPACT | JSON_REAL_PRECISION(9))

/* This is the highest accepted version. Later increments cannot overflow jansson's integers. */
#define WIRE_VERSION_MAX (UINT64_C(1) << 62)

enum {
    WIRE_BODY_MAX = 32 * 1024 * 1024,
    WIRE_DEPTH_MAX = 16,
    WIRE_CONTAINERS_MAX = 1 << 17, /* A ruleset has less than a third as many objects and arrays. */
    /* This allows for full tables and the rest of a ruleset. */
    WIRE_VALUES_MAX = RULESET_VALUES_MAX + (1 << 20)
};

/* Parses a body that is one JSON object without duplicate keys. On failure, returns NULL and sets
 * *error to -EINVAL with a location such as "line 3, column 7", or to -E2BIG for a body that is too
 * large. */
[[nodiscard]]
json_t *wire_parse_object(const char *body, size_t length, struct error *error);
/* Returns -E2BIG if the text exceeds WIRE_CONTAINERS_MAX or WIRE_VALUES_MAX, because parsing it
 * could take gigabytes. The text need not be valid JSON. */
[[nodiscard]]
int wire_check_counts(const char *json, size_t length, struct error *error);

json_t *wire_encode_ruleset(const struct ruleset *ruleset);
json_t *wire_encode_ports(const struct ruleset_ports *ports);
json_t *wire_encode_node(const struct ruleset_node *node);
json_t *wire_encode_route(const struct ruleset_route *route);
json_t *wire_encode_partition(const struct ruleset_partition *partition);
/* Prints a partition and its "mechanism" as JSON, and takes over the reference to `mechanism`. This
 * is about ten times as fast as encoding it first, which matters for a split with thousands of
 * links. */
void wire_print_partition(const struct ruleset_partition *partition, json_t *mechanism,
                          struct text *out);
json_t *wire_encode_fault(const struct ruleset_fault *fault);
/* Returns the time until the span expires, on this machine's monotonic clock. */
uint64_t wire_span_left_ns(const struct ruleset_span *span);
json_t *wire_encode_clock(const struct ruleset_clock *clock);
json_t *wire_encode_table(const struct ruleset_table *table);

/* All decoders return 0, or -EINVAL with a location and a message. */

/* On success, overwrites *out, which the caller frees with ruleset_free. The version must be at
 * most WIRE_VERSION_MAX. Faults and partitions need names, and partitions must be given as
 * links. */
[[nodiscard]]
int wire_decode_ruleset(json_t *json, struct ruleset *out, struct error *error);
[[nodiscard]]
int wire_decode_node(json_t *json, struct ruleset_node *out, struct error *error);
[[nodiscard]]
int wire_decode_route(json_t *json, struct ruleset_route *out, struct error *error);
/* Applies a PATCH body to *route. Only "upstream" and "enabled" may change, and absent keys keep
 * their values. */
[[nodiscard]]
int wire_decode_route_patch(json_t *json, struct ruleset_route *route, struct error *error);
/* For a PATCH, `base` supplies the values of absent keys, and its name, type and target cannot
 * change. For a new fault, `base` is NULL, and an absent name becomes "". */
[[nodiscard]]
int wire_decode_fault(json_t *json, const struct ruleset_fault *base, struct ruleset_fault *out,
                      struct error *error);
/* Decodes any of the three forms of a POST /partitions body, and expands it to links. An absent
 * name becomes "". `ruleset` supplies the nodes for "groups" and "isolate"; if it is NULL, only
 * "links" is allowed. On success, the caller frees *out. */
[[nodiscard]]
int wire_decode_partition(json_t *json, const struct ruleset *ruleset,
                          struct ruleset_partition *out, struct error *error);
/* Extracts the rule from a clock in severd's response, and ignores its other fields. */
struct clock_rule wire_clock_rule(json_t *clock);
/* If `node` is not NULL, the JSON must name the same node or none. Otherwise it must name one. */
[[nodiscard]]
int wire_decode_clock(json_t *json, const char *node, struct ruleset_clock *out,
                      struct error *error);
/* The caller frees out->values. */
[[nodiscard]]
int wire_decode_table(json_t *json, struct ruleset_table *out, struct error *error);

/* Decodes the body of POST /v1/adopted. *targets becomes an array of strings that is borrowed from
 * `json`. `error` must not be NULL. */
[[nodiscard]]
int wire_decode_targets(json_t *json, json_t **targets, struct error *error);

#endif
