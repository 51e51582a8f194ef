/* One table defines the attributes of toxics, for both decoding and encoding.
 *
 * Theory of operation. An attribute is either an integer in the client's unit, which a factor
 * converts to the ruleset's, or a fraction from 0 to 1, which becomes parts per billion. A fault
 * from the native API is shown as a toxic only if the table can express all of it, so that
 * recreating the toxic would give the same fault. A value beyond the ruleset's range becomes the
 * one that acts most like it. */
#include <assert.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proxy/api/toxiproxy/fields.h"
#include "proxy/api/toxiproxy/toxiproxy.h"
#include "proxy/base/json_text.h"
#include "proxy/base/plain.h"
#include "proxy/wire/codec.h"

enum { ATTRIBUTES_MAX = 3, STREAM_MAX = 32 };

#define MILLISECOND UINT64_C(1000000)
#define MICROSECOND UINT64_C(1000)
#define KILOBYTE UINT64_C(1000)

struct attribute {
    const char *key; /* A NULL key ends the list. */
    size_t offset; /* the offset in struct ruleset_fault of a uint64_t, or a fraction's uint32_t */
    uint64_t factor, maximum;
    enum { UNIT_BYTES, UNIT_DURATION, UNIT_RATE, UNIT_FRACTION } unit;
};

#define MS(key, field)                                                                             \
    {key, offsetof(struct ruleset_fault, field), MILLISECOND, RULESET_DELAY_NS_MAX / MILLISECOND,  \
     UNIT_DURATION}
#define BYTES(key, field, maximum)                                                                 \
    {key, offsetof(struct ruleset_fault, field), 1, maximum, UNIT_BYTES}
#define FRACTION(key, field)                                                                       \
    {key, offsetof(struct ruleset_fault, field), 1, RULESET_PROBABILITY_MAX, UNIT_FRACTION}

static const struct kind {
    const char *name;
    enum ruleset_fault_type type;
    struct attribute attributes[ATTRIBUTES_MAX];
} kinds[] = {
    {"latency",
     RULESET_LATENCY,
     {MS("latency", latency.delay_ns), MS("jitter", latency.jitter_ns)}},
    {"bandwidth",
     RULESET_RATE,
     {{"rate", offsetof(struct ruleset_fault, rate.bytes_per_s), KILOBYTE,
       RULESET_RATE_MAX / KILOBYTE, UNIT_RATE}}},
    {"slow_close", RULESET_SLOW_CLOSE, {MS("delay", slow_close.delay_ns)}},
    {"timeout", RULESET_TIMEOUT, {MS("timeout", timeout.timeout_ns)}},
    {"reset_peer", RULESET_RESET_PEER, {MS("timeout", reset_peer.timeout_ns)}},
    {"slicer",
     RULESET_SLICER,
     {BYTES("average_size", slicer.average_bytes, RULESET_PIECE_MAX),
      BYTES("size_variation", slicer.variation_bytes, RULESET_PIECE_MAX),
      {"delay", offsetof(struct ruleset_fault, slicer.delay_ns), MICROSECOND,
       RULESET_DELAY_NS_MAX / MICROSECOND, UNIT_DURATION}}},
    {"limit_data", RULESET_LIMIT_DATA, {BYTES("bytes", limit_data.bytes, RULESET_LIMIT_MAX)}},
    {"packet_loss",
     RULESET_LOSS,
     {FRACTION("loss_rate", loss.probability_ppb), FRACTION("correlation", loss.correlation_ppb)}},
    {"noop", RULESET_NOOP, {{NULL, 0, 0, 0, UNIT_BYTES}}},
};

static const struct kind *find_kind(const char *name)
{
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
        if (strcmp(kinds[i].name, name) == 0)
            return &kinds[i];
    return NULL;
}

static const struct kind *kind_of(enum ruleset_fault_type type)
{
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
        if (kinds[i].type == type)
            return &kinds[i];
    return NULL;
}

/* Sets the type, and the flags that make a fault of this type start when Toxiproxy's toxic does. */
static void set_type(struct ruleset_fault *toxic, enum ruleset_fault_type type)
{
    toxic->type = type;
    if (type == RULESET_RESET_PEER)
        toxic->reset_peer.wait_for_data = true;
    else if (type == RULESET_TIMEOUT)
        toxic->timeout.idle = true;
}

static bool has_attribute(const struct kind *kind, size_t index)
{
    return index < ATTRIBUTES_MAX && kind->attributes[index].key;
}

static uint64_t get(const struct ruleset_fault *fault, const struct attribute *attribute)
{
    uint64_t value = 0;
    uint32_t fraction = 0;
    if (attribute->unit == UNIT_FRACTION)
        memcpy(&fraction, (const char *)fault + attribute->offset, sizeof(fraction));
    else
        memcpy(&value, (const char *)fault + attribute->offset, sizeof(value));
    return attribute->unit == UNIT_FRACTION ? fraction : value / attribute->factor;
}

static void set(struct ruleset_fault *fault, const struct attribute *attribute, uint64_t value)
{
    uint32_t fraction = (uint32_t)value;
    value *= attribute->factor;
    if (attribute->unit == UNIT_FRACTION)
        memcpy((char *)fault + attribute->offset, &fraction, sizeof(fraction));
    else
        memcpy((char *)fault + attribute->offset, &value, sizeof(value));
}

/* --- decoding --- */

/* Reads a number and clamps it to the range 0 to 1, as Toxiproxy's clients expect. */
[[nodiscard]]
static int read_fraction(const json_t *json, const char *key, uint32_t *ppb, struct error *error)
{
    if (!json_is_number(json))
        return toxiproxy_wrong_type(json, key, "a number", error);
    double fraction = fmin(fmax(json_number_value(json), 0), 1);
    *ppb = (uint32_t)lround(fraction * RULESET_PROBABILITY_MAX);
    return 0;
}

/* Returns the allowed value that acts most like the given one does in Toxiproxy. */
static uint64_t fit(const struct attribute *attribute, int64_t value)
{
    if (attribute->unit == UNIT_RATE && value < 0)
        return attribute->maximum; /* A negative rate is no limit. */
    /* Toxiproxy's nanoseconds overflow, so that the largest timeout means none. */
    int64_t ns;
    if (attribute->unit == UNIT_DURATION &&
        __builtin_mul_overflow(value, (int64_t)attribute->factor, &ns))
        value = ns / (int64_t)attribute->factor;
    return value < 0                              ? 0
           : (uint64_t)value < attribute->maximum ? (uint64_t)value
                                                  : attribute->maximum;
}

/* Many programs write a computed number as 1200.0. */
static bool is_whole(const json_t *json)
{
    double value = json_number_value(json);
    return json_is_integer(json) ||
           (json_is_real(json) && value == trunc(value) && fabs(value) < 0x1p63);
}

static json_int_t get_whole(const json_t *json)
{
    return json_is_integer(json) ? json_integer_value(json) : (json_int_t)json_real_value(json);
}

[[nodiscard]]
static int read_attribute(const json_t *attributes, const struct attribute *attribute,
                          struct ruleset_fault *toxic, struct error *error)
{
    const json_t *json = toxiproxy_field(attributes, attribute->key);
    if (!json)
        return 0;
    if (attribute->unit == UNIT_FRACTION) {
        uint32_t ppb = 0;
        int code = read_fraction(json, attribute->key, &ppb, error);
        set(toxic, attribute, ppb);
        return code;
    }
    if (!is_whole(json))
        return toxiproxy_wrong_type(json, attribute->key, "an integer", error);
    if (toxic->type == RULESET_SLICER && attribute->unit == UNIT_BYTES && get_whole(json) < 0)
        return error_set(error, -EINVAL, TOXIPROXY_BAD_BODY "%s must not be negative",
                         attribute->key);
    set(toxic, attribute, fit(attribute, get_whole(json)));
    return 0;
}

[[nodiscard]]
static int read_attributes(const json_t *json, const struct kind *kind, struct ruleset_fault *toxic,
                           struct error *error)
{
    const json_t *attributes = toxiproxy_field(json, "attributes");
    int code = 0;
    if (attributes && !json_is_object(attributes))
        return toxiproxy_wrong_type(attributes, "attributes", "an object", error);
    for (size_t i = 0; attributes && code == 0 && has_attribute(kind, i); i++)
        code = read_attribute(attributes, &kind->attributes[i], toxic, error);
    return code;
}

[[nodiscard]]
static int read_toxicity(const json_t *json, struct ruleset_fault *toxic, struct error *error)
{
    const json_t *value = toxiproxy_field(json, "toxicity");
    uint32_t toxicity = RULESET_PROBABILITY_MAX - toxic->spared_ppb;
    int code = value ? read_fraction(value, "toxicity", &toxicity, error) : 0;
    toxic->spared_ppb = RULESET_PROBABILITY_MAX - toxicity;
    return code;
}

[[nodiscard]]
static int set_stream(const char *stream, struct ruleset_fault *toxic, struct error *error)
{
    if (strcasecmp(stream, "upstream") == 0)
        toxic->direction = RULESET_UPSTREAM;
    else if (strcasecmp(stream, "downstream") == 0)
        toxic->direction = RULESET_DOWNSTREAM;
    else
        return error_set(error, -EINVAL,
                         "stream was invalid, can be either upstream or downstream");
    return 0;
}

/* Names the fault "PROXY/TOXIC". */
static void set_name(const char *proxy, const char *name, struct ruleset_fault *toxic)
{
    char alias[RULESET_FAULT_NAME_MAX];
    toxiproxy_alias_toxic(proxy, name, alias);
    snprintf(toxic->name, sizeof(toxic->name), "%s/%s", proxy, alias);
    snprintf(toxic->route, sizeof(toxic->route), "%s", proxy);
}

int toxiproxy_decode_toxic(const json_t *json, const char *proxy, struct ruleset_fault *toxic,
                           struct error *error)
{
    const char *name = "";
    char type[RULESET_NAME_MAX] = "";
    char stream[STREAM_MAX] = "downstream", standard[RULESET_NAME_MAX + STREAM_MAX];
    int code;
    *toxic = (struct ruleset_fault){0};
    if (!json_is_object(json) && !json_is_null(json))
        return toxiproxy_wrong_type(json, "", "an object", error);
    if ((code = toxiproxy_find_text(json, "name", &name, TOXIPROXY_TEXT_MAX, error)) ||
        (code = toxiproxy_read_text(json, "type", type, sizeof(type), error)) ||
        (code = toxiproxy_read_text(json, "stream", stream, sizeof(stream), error)) ||
        (code = read_toxicity(json, toxic, error)) || (code = set_stream(stream, toxic, error)))
        return code;
    const struct kind *kind = find_kind(type);
    if (!kind)
        return error_set(error, -EINVAL, "invalid toxic type");
    set_type(toxic, kind->type);
    snprintf(standard, sizeof(standard), "%s_%s", type, stream);
    set_name(proxy, name[0] ? name : standard, toxic);
    return read_attributes(json, kind, toxic, error);
}

/* Returns whether there are attributes that this kind of toxic lacks. They are either unknown, or
 * native attributes of a fault that no toxic can express. */
static bool has_others(const json_t *attributes, const struct kind *kind)
{
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)(uintptr_t)attributes, key, value)
    {
        size_t i = 0;
        while (has_attribute(kind, i) && strcasecmp(kind->attributes[i].key, key) != 0)
            i++;
        if (!has_attribute(kind, i))
            return true;
    }
    return false;
}

static void warn_unknown_attributes(const json_t *attributes, const struct kind *kind,
                                    const char *place, struct text *warnings)
{
    const char *known[ATTRIBUTES_MAX + 1] = {NULL};
    for (size_t i = 0; has_attribute(kind, i); i++)
        known[i] = kind->attributes[i].key;
    toxiproxy_warn_unknown(attributes, known, "attribute", place, warnings);
}

/* The API's own message has no details, because clients compare it. */
[[nodiscard]]
static int refuse_type(const char *type, struct error *error)
{
    struct text choices = {0};
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
        text_append(&choices, "%s%s", i ? ", " : "", kinds[i].name);
    char *plain = plain_copy(type, PLAIN_LINE);
    error_set(error, -EINVAL, "invalid toxic type '%.40s': write one of %s", plain, choices.data);
    free(plain);
    text_free(&choices);
    return -EINVAL;
}

int toxiproxy_decode_shown(const json_t *json, const char *proxy, struct ruleset_fault *fault,
                           const char *place, struct text *warnings, struct error *error)
{
    static const char *const keys[] = {"name", "type", "stream", "toxicity", "attributes", NULL};
    static const char *const shared[] = {"name", "type", "toxicity"};
    const json_t *attributes = toxiproxy_field(json, "attributes");
    const char *type = json_text(toxiproxy_field(json, "type"));
    const struct kind *kind = find_kind(type);
    toxiproxy_warn_unknown(json, keys, "key", place, warnings);
    if (kind && !has_others(attributes, kind))
        return toxiproxy_decode_toxic(json, proxy, fault, error);
    json_t *native =
        json_is_object(attributes) ? json_copy((json_t *)(uintptr_t)attributes) : json_object();
    for (size_t i = 0; i < sizeof(shared) / sizeof(shared[0]); i++)
        if (toxiproxy_field(json, shared[i]))
            json_object_set(native, shared[i], toxiproxy_field(json, shared[i]));
    json_object_set_new(native, "route", json_string(proxy));
    json_object_set(native, "direction", toxiproxy_field(json, "stream"));
    int code = wire_decode_fault(native, NULL, fault, error);
    json_decref(native);
    if (code == 0)
        return 0;
    if (!kind && json_is_object(json))
        return refuse_type(type, error);
    if (kind)
        warn_unknown_attributes(attributes, kind, place, warnings);
    return toxiproxy_decode_toxic(json, proxy, fault, error);
}

int toxiproxy_check_loss(const struct ruleset_fault *toxic, bool segments, struct error *error)
{
    if (toxic->type != RULESET_LOSS || segments)
        return 0;
    return error_set(error, -EPERM,
                     "packet_loss needs socket filters, which this severd cannot use: give it "
                     "CAP_NET_ADMIN (docker run --cap-add NET_ADMIN) and omit --stall-only");
}

int toxiproxy_update_toxic(const json_t *json, struct ruleset_fault *toxic, struct error *error)
{
    const struct kind *kind = kind_of(toxic->type);
    assert(kind);
    if (!json_is_object(json) && !json_is_null(json))
        return toxiproxy_wrong_type(json, "", "an object", error);
    int code = read_toxicity(json, toxic, error);
    return code < 0 ? code : read_attributes(json, kind, toxic, error);
}

/* --- encoding --- */

/* Returns the TOXIC part of the name "PROXY/TOXIC", or NULL if the name has another form. */
static const char *own_name(const struct ruleset_fault *fault)
{
    size_t length = strlen(fault->route);
    if (strncmp(fault->name, fault->route, length) != 0 || fault->name[length] != '/' ||
        fault->name[length + 1] == '\0')
        return NULL;
    return fault->name + length + 1;
}

bool toxiproxy_is_toxic(const struct ruleset_fault *fault)
{
    const struct kind *kind = kind_of(fault->type);
    struct ruleset_fault again = {.direction = fault->direction, .spared_ppb = fault->spared_ppb};
    if (!kind || !fault->route[0] || !own_name(fault) || fault->direction == RULESET_BOTH)
        return false;
    /* A ruleset that was saved before these flags existed has toxics without them. */
    again.type = fault->type;
    if (fault->type == RULESET_RESET_PEER)
        again.reset_peer.wait_for_data = fault->reset_peer.wait_for_data;
    else if (fault->type == RULESET_TIMEOUT)
        again.timeout.idle = fault->timeout.idle;
    snprintf(again.route, sizeof(again.route), "%s", fault->route);
    for (size_t i = 0; has_attribute(kind, i); i++)
        set(&again, &kind->attributes[i], get(fault, &kind->attributes[i]));
    return ruleset_same_fault(&again, fault);
}

const char *toxiproxy_name_of(const struct ruleset_fault *fault)
{
    return toxiproxy_is_toxic(fault) ? own_name(fault) : fault->name;
}

/* Encodes the shortest number that gives the same 32-bit float. Integers stay integers. */
static json_t *encode_fraction(uint32_t ppb)
{
    char text[32];
    float value = (float)((double)ppb / RULESET_PROBABILITY_MAX);
    int digits = 1;
    if (ppb == 0 || ppb == RULESET_PROBABILITY_MAX)
        return json_integer(ppb > 0);
    do
        snprintf(text, sizeof(text), "%.*g", digits++, (double)value);
    while (digits <= 9 && strtof(text, NULL) != value);
    return json_real(strtod(text, NULL));
}

/* Encodes the fault as the native API does, but without its metadata and a toxic's own fields. */
static json_t *encode_native(const struct ruleset_fault *fault)
{
    static const char *const shown[] = {"name",     "type",   "route",     "link",   "direction",
                                        "toxicity", "set_by", "set_at_ns", "for_ns", "left_ns"};
    json_t *json = wire_encode_fault(fault);
    for (size_t i = 0; i < sizeof(shown) / sizeof(shown[0]); i++)
        json_object_del(json, shown[i]);
    return json;
}

static json_t *encode_attributes(const struct ruleset_fault *fault, const struct kind *kind)
{
    json_t *attributes = json_object();
    for (size_t i = 0; has_attribute(kind, i); i++) {
        const struct attribute *attribute = &kind->attributes[i];
        uint64_t value = get(fault, attribute);
        json_object_set_new(attributes, attribute->key,
                            attribute->unit == UNIT_FRACTION ? encode_fraction((uint32_t)value)
                                                             : json_integer((json_int_t)value));
    }
    return attributes;
}

json_t *toxiproxy_encode_toxic(const struct ruleset_fault *fault)
{
    bool toxic = toxiproxy_is_toxic(fault);
    const struct kind *kind = kind_of(fault->type);
    json_t *json = json_pack("{s:o, s:s, s:s, s:s, s:o}", "attributes",
                             toxic ? encode_attributes(fault, kind) : encode_native(fault), "name",
                             toxiproxy_name_of(fault), "type",
                             toxic ? kind->name : ruleset_fault_type_name(fault->type), "stream",
                             ruleset_direction_name(fault->direction), "toxicity",
                             encode_fraction(RULESET_PROBABILITY_MAX - fault->spared_ppb));
    assert(json);
    return json;
}

json_t *toxiproxy_show_toxic(const json_t *originals, const struct ruleset_fault *fault)
{
    return toxiproxy_restore(originals, TOXIPROXY_TOXIC, fault->name,
                             toxiproxy_encode_toxic(fault));
}

/* Updates a number that clients see. A fraction that the ruleset can hold is shown from there. */
static void show_number(json_t *shown, const json_t *plain, const json_t *given, const char *key,
                        bool is_fraction)
{
    json_t *value = toxiproxy_field(given, key);
    bool is_held = is_fraction && json_number_value(value) >= 0 && json_number_value(value) <= 1;
    if (value && !is_fraction)
        json_object_set_new(shown, key, json_integer(get_whole(value)));
    else if (value)
        json_object_set(shown, key, is_held ? json_object_get(plain, key) : value);
}

void toxiproxy_remember_toxic(json_t *originals, const json_t *json,
                              const struct ruleset_fault *before, const struct ruleset_fault *toxic)
{
    static const char *const fields[] = {"name", "toxicity", "attributes"};
    if (!toxiproxy_is_toxic(toxic))
        return;
    const struct kind *kind = kind_of(toxic->type);
    json_t *plain = toxiproxy_encode_toxic(toxic), *name = toxiproxy_field(json, "name");
    json_t *shown =
        before ? toxiproxy_show_toxic(originals, before) : toxiproxy_encode_toxic(toxic);
    if (!before && json_text(name)[0] && strcmp(json_text(name), toxic->name) != 0)
        json_object_set(shown, "name", name);
    show_number(shown, plain, json, "toxicity", true);
    for (size_t i = 0; has_attribute(kind, i); i++)
        show_number(json_object_get(shown, "attributes"), json_object_get(plain, "attributes"),
                    toxiproxy_field(json, "attributes"), kind->attributes[i].key,
                    kind->attributes[i].unit == UNIT_FRACTION);
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
        toxiproxy_remember(originals, TOXIPROXY_TOXIC, toxic->name, fields[i],
                           json_incref(json_object_get(plain, fields[i])),
                           json_incref(json_object_get(shown, fields[i])));
    json_decref(plain);
    json_decref(shown);
}

/* Streams are listed in this order. */
static const enum ruleset_direction stream_order[] = {RULESET_UPSTREAM, RULESET_DOWNSTREAM,
                                                      RULESET_BOTH};
enum { STREAMS = sizeof(stream_order) / sizeof(stream_order[0]) };

json_t *toxiproxy_encode_toxics(const json_t *originals, const struct ruleset *ruleset,
                                const char *route)
{
    json_t *toxics = json_array();
    for (size_t stream = 0; stream < STREAMS; stream++)
        for (size_t i = 0; i < ruleset->fault_count; i++) {
            const struct ruleset_fault *fault = &ruleset->faults[i];
            if (fault->direction == stream_order[stream] && strcmp(fault->route, route) == 0)
                json_array_append_new(toxics, toxiproxy_show_toxic(originals, fault));
        }
    return toxics;
}

void toxiproxy_add_toxics(const json_t *originals, const struct ruleset *ruleset, json_t *proxies)
{
    for (size_t stream = 0; stream < STREAMS; stream++)
        for (size_t i = 0; i < ruleset->fault_count; i++) {
            const struct ruleset_fault *fault = &ruleset->faults[i];
            json_t *proxy = fault->route[0] ? json_object_get(proxies, fault->route) : NULL;
            if (proxy && fault->direction == stream_order[stream])
                json_array_append_new(json_object_get(proxy, "toxics"),
                                      toxiproxy_show_toxic(originals, fault));
        }
}
