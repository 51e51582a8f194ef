/* Converts a tally to and from JSON. */
#include <string.h>

#include "chaos/try/checks/tally.h"

/* Only the final audit decides whether a missing write is lost. */
static const char *name_wrong_writes(enum tally_moment moment)
{
    return moment == TALLY_AT_END ? "writes_lost" : "writes_missing";
}

/* ---- encoding -------------------------------------------------------------------------------- */

static void put_number(json_t *object, const char *name, uint64_t number)
{
    json_object_set_new(object, name, json_integer((json_int_t)number));
}

static void put_origins(json_t *object, const char *name, const struct check_origins *origins)
{
    if (origins->count == 0)
        return;
    json_t *list = json_array();
    for (size_t i = 0; i < origins->count; i++)
        json_array_append_new(list, json_pack("{s:I, s:I}", "time_ns",
                                              (json_int_t)origins->items[i].fault_ns, "count",
                                              (json_int_t)origins->items[i].count));
    if (!json_object_get(object, "origins"))
        json_object_set_new(object, "origins", json_object());
    json_object_set_new(json_object_get(object, "origins"), name, list);
}

static json_t *encode_counts(const struct finding_tally *kind)
{
    return json_pack("{s:I, s:I, s:I}", "checked", (json_int_t)kind->checked, "lasting",
                     (json_int_t)kind->lasting, "passing", (json_int_t)kind->passing);
}

static void encode_kind(const struct finding_tally *kind, const struct finding_members *members,
                        json_t *object)
{
    if (members->counts && kind->is_counted) {
        json_t *counts = encode_counts(kind);
        put_origins(counts, "lasting", &kind->lasting_origins);
        put_origins(counts, "passing", &kind->passing_origins);
        json_object_set_new(object, members->counts, counts);
    }
    if (members->passing && (kind->is_counted || kind->passing))
        put_number(object, members->passing, kind->passing);
    if (members->passing)
        put_origins(object, members->passing, &kind->passing_origins);
    if (members->state && kind->state != SETTLING_UNCHECKED)
        json_object_set_new(object, members->state, json_string(check_settling_name(kind->state)));
    if (members->untested && kind->is_untested)
        json_object_set_new(object, members->untested, json_true());
}

void tally_encode(const struct tally *tally, enum tally_moment moment, json_t *object)
{
    const struct finding_tally *writes = &tally->kinds[FINDING_LOSS];
    if (writes->is_counted)
        put_number(object, "writes_checked", writes->checked);
    if (writes->is_counted || moment == TALLY_AFTER_ROW)
        put_number(object, name_wrong_writes(moment), writes->lasting);
    if (tally->has_split_brain)
        json_object_set_new(object, "split_brain", json_true());
    if (tally->was_inspected) {
        put_number(object, "operations_checked", tally->operations);
        json_object_set_new(object, "violation", json_boolean(tally->has_violation));
    }
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++)
        encode_kind(&tally->kinds[i], &finding_type_of(i)->members, object);
}

void tally_encode_counts(const struct tally *tally, json_t *object)
{
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++) {
        const char *name = finding_type_of(i)->members.counts;
        if (name && tally->kinds[i].is_counted)
            json_object_set_new(object, name, encode_counts(&tally->kinds[i]));
    }
}

/* ---- decoding -------------------------------------------------------------------------------- */

/* Each getter returns zero or NULL for an absent member, and notes a mistake here. */
struct decoder {
    bool has_failed;
};

static const json_t *get(struct decoder *self, const json_t *object, const char *name,
                         json_type type)
{
    const json_t *value = name ? json_object_get(object, name) : nullptr;
    bool fits = type == JSON_TRUE ? json_is_boolean(value) : value && json_typeof(value) == type;
    self->has_failed |= value && !fits;
    return fits ? value : nullptr;
}

static uint64_t get_number(struct decoder *self, const json_t *object, const char *name)
{
    return (uint64_t)json_integer_value(get(self, object, name, JSON_INTEGER));
}

static bool get_flag(struct decoder *self, const json_t *object, const char *name)
{
    const json_t *flag = get(self, object, name, JSON_TRUE);
    return json_is_true(flag);
}

static enum check_settling_state get_state(struct decoder *self, const json_t *object,
                                           const char *name)
{
    const char *text = json_string_value(get(self, object, name, JSON_STRING));
    for (enum check_settling_state state = 0; text && state <= SETTLING_WRONG; state++)
        if (strcmp(text, check_settling_name(state)) == 0)
            return state;
    self->has_failed |= text != nullptr;
    return SETTLING_UNCHECKED;
}

static struct check_origins get_origins(struct decoder *self, const json_t *object,
                                        const char *name)
{
    const json_t *list = get(self, get(self, object, "origins", JSON_OBJECT), name, JSON_ARRAY);
    struct check_origins origins = {0};
    self->has_failed |= json_array_size(list) > ORIGINS_MAX;
    for (size_t i = 0; i < json_array_size(list) && i < ORIGINS_MAX; i++) {
        const json_t *item = json_array_get(list, i);
        origins.items[origins.count++] =
            (struct check_origin){.fault_ns = get_number(self, item, "time_ns"),
                                  .count = get_number(self, item, "count")};
    }
    return origins;
}

static struct finding_tally decode_kind(struct decoder *self, const json_t *object,
                                        const struct finding_members *members)
{
    const json_t *counts = get(self, object, members->counts, JSON_OBJECT);
    struct finding_tally kind = {.is_counted =
                                     counts || get(self, object, members->passing, JSON_INTEGER)};
    kind.is_untested = get_flag(self, object, members->untested);
    kind.state = get_state(self, object, members->state);
    kind.checked = get_number(self, counts, "checked");
    kind.lasting = get_number(self, counts, "lasting");
    kind.lasting_origins = get_origins(self, counts, "lasting");
    const json_t *holder = counts ?: object;
    const char *passing = counts ? "passing" : members->passing;
    kind.passing = get_number(self, holder, passing);
    kind.passing_origins = get_origins(self, holder, passing);
    return kind;
}

bool tally_decode(const json_t *object, enum tally_moment moment, struct tally *tally)
{
    struct decoder decoder = {0}, *self = &decoder;
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++)
        tally->kinds[i] = decode_kind(self, object, &finding_type_of(i)->members);
    struct finding_tally *writes = &tally->kinds[FINDING_LOSS];
    writes->is_counted = json_object_get(object, "writes_checked") != nullptr;
    writes->checked = get_number(self, object, "writes_checked");
    writes->lasting = get_number(self, object, name_wrong_writes(moment));
    tally->has_split_brain = get_flag(self, object, "split_brain");
    tally->was_inspected = json_object_get(object, "operations_checked") != nullptr;
    tally->operations = get_number(self, object, "operations_checked");
    tally->has_violation = get_flag(self, object, "violation");
    return !decoder.has_failed;
}
