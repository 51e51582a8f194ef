/* One table for each structure drives its encoding, its decoding and its release, so that no field
 * can be lost on the way from one process to another. */
#include "chaos/verdict/result.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/expect/optional.h"
#include "chaos/verdict/causes.h"
#include "chaos/verdict/verdict.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"
#include "proxy/base/plain.h"

enum type { TYPE_TEXT, TYPE_LINES, TYPE_NUMBER, TYPE_FLAG, TYPE_CAUSE, TYPE_JSON };
enum if_empty { EMPTY_WRITTEN, EMPTY_NULL, EMPTY_OMITTED };

struct field {
    const char *name; /* NULL ends a table. */
    size_t offset;
    enum type type;
    enum if_empty if_empty;
};

#define AT(member) offsetof(struct run_result, member)
static const struct field run_fields[] = {
    {"name", AT(name), TYPE_TEXT, EMPTY_OMITTED},
    {"seed", AT(seed), TYPE_NUMBER, EMPTY_WRITTEN},
    {"faults_without_effect", AT(faults_without_effect), TYPE_NUMBER, EMPTY_WRITTEN},
    {"obstacle", AT(run_error), TYPE_TEXT, EMPTY_NULL},
    {"obstacle_cause", AT(run_error_cause), TYPE_CAUSE, EMPTY_OMITTED},
    {"obstacle_summary", AT(run_error_summary), TYPE_TEXT, EMPTY_OMITTED},
    {"operations", AT(operations), TYPE_NUMBER, EMPTY_WRITTEN},
    {"operations_never_begun", AT(operations_never_begun), TYPE_NUMBER, EMPTY_WRITTEN},
    {"directory", AT(directory), TYPE_TEXT, EMPTY_NULL},
    {"again", AT(again), TYPE_TEXT, EMPTY_OMITTED},
    {"baseline", AT(baseline), TYPE_JSON, EMPTY_OMITTED},
    {"control", AT(control), TYPE_JSON, EMPTY_OMITTED},
    {"audit", AT(audit), TYPE_JSON, EMPTY_OMITTED},
    {"warnings", AT(warnings), TYPE_LINES, EMPTY_OMITTED},
    {"simulated", AT(is_model), TYPE_FLAG, EMPTY_OMITTED},
    {"real", AT(real), TYPE_TEXT, EMPTY_OMITTED},
    {"virtual", AT(is_virtual), TYPE_FLAG, EMPTY_OMITTED},
    {"thread_stalls", AT(thread_stalls), TYPE_NUMBER, EMPTY_OMITTED},
    {"as_recorded", AT(as_recorded), TYPE_JSON, EMPTY_OMITTED},
    {"repeatable", AT(repeatable), TYPE_JSON, EMPTY_OMITTED},
    {"changed_inputs", AT(changed_inputs), TYPE_JSON, EMPTY_OMITTED},
    {"digests", AT(digests), TYPE_JSON, EMPTY_OMITTED},
    {"record", AT(record), TYPE_JSON, EMPTY_OMITTED},
    {"different_failure", AT(is_different_failure), TYPE_FLAG, EMPTY_OMITTED},
    {"searched", AT(searched), TYPE_JSON, EMPTY_OMITTED},
    {"shrunk", AT(shrunk), TYPE_JSON, EMPTY_OMITTED},
    {0}};

static const struct field variation_fields[] = {
    {"planned", AT(variations.planned), TYPE_NUMBER, EMPTY_WRITTEN},
    {"runs", AT(variations.runs), TYPE_NUMBER, EMPTY_WRITTEN},
    {"passes", AT(variations.passes), TYPE_NUMBER, EMPTY_WRITTEN},
    {"failures", AT(variations.failures), TYPE_NUMBER, EMPTY_WRITTEN},
    {"recorded_runs", AT(variations.recorded_runs), TYPE_NUMBER, EMPTY_WRITTEN},
    {"recorded_failures", AT(variations.recorded_failures), TYPE_NUMBER, EMPTY_WRITTEN},
    {"doubtful", AT(variations.has_doubt), TYPE_FLAG, EMPTY_OMITTED},
    {"directory", AT(variations.directory), TYPE_TEXT, EMPTY_NULL},
    {"summary", AT(variations.summary), TYPE_TEXT, EMPTY_WRITTEN},
    {0}};

/* These are under "details", which is for Sever itself and may change. */
static const struct field detail_fields[] = {
    {"blocking_steps", AT(blocking_steps), TYPE_LINES, EMPTY_OMITTED},
    {"leader_changes", AT(leader_changes), TYPE_NUMBER, EMPTY_OMITTED},
    {"duration_ns", AT(duration_ns), TYPE_NUMBER, EMPTY_OMITTED},
    {"faults", AT(faults), TYPE_JSON, EMPTY_OMITTED},
    {"succeeded_steps", AT(succeeded_steps), TYPE_JSON, EMPTY_OMITTED},
    {"refused", AT(was_refused), TYPE_FLAG, EMPTY_OMITTED},
    {"saw_leftovers", AT(saw_leftovers), TYPE_FLAG, EMPTY_OMITTED},
    {"complete", AT(is_complete), TYPE_FLAG, EMPTY_OMITTED},
    {"lost_without_fault", AT(lost_without_fault), TYPE_FLAG, EMPTY_OMITTED},
    {"lost_data", AT(has_lost_data), TYPE_FLAG, EMPTY_OMITTED},
    {"ends_in_outage", AT(ends_in_outage), TYPE_FLAG, EMPTY_OMITTED},
    {"quorum_exits", AT(quorum_exits), TYPE_NUMBER, EMPTY_OMITTED},
    {"crashes", AT(crashes), TYPE_NUMBER, EMPTY_OMITTED},
    {"worst_crash", AT(worst_crash), TYPE_TEXT, EMPTY_OMITTED},
    {"segfault", AT(has_segfault), TYPE_FLAG, EMPTY_OMITTED},
    {"abort", AT(has_abort), TYPE_FLAG, EMPTY_OMITTED},
    {"failover", AT(failover), TYPE_NUMBER, EMPTY_OMITTED},
    {"drawn", AT(drawn), TYPE_JSON, EMPTY_OMITTED},
    {"unsynced_start", AT(drew_unsynced_start), TYPE_FLAG, EMPTY_OMITTED},
    {"conditions_met", AT(conditions.met), TYPE_NUMBER, EMPTY_OMITTED},
    {"conditions_missed", AT(conditions.missed), TYPE_NUMBER, EMPTY_OMITTED},
    {"overview", AT(overview), TYPE_TEXT, EMPTY_OMITTED},
    {"explanation", AT(explanation), TYPE_TEXT, EMPTY_OMITTED},
    {"environment", AT(environment), TYPE_TEXT, EMPTY_OMITTED},
    {"client_output", AT(client_output), TYPE_TEXT, EMPTY_OMITTED},
    {"notes", AT(notes), TYPE_TEXT, EMPTY_OMITTED},
    {"has_page", AT(has_page), TYPE_FLAG, EMPTY_OMITTED},
    {0}};
#undef AT

#define AT(member) offsetof(struct result_expectation, member)
static const struct field expectation_fields[] = {
    {"expectation", AT(text), TYPE_TEXT, EMPTY_WRITTEN},
    {"cause", AT(cause), TYPE_CAUSE, EMPTY_WRITTEN},
    {"summary", AT(summary), TYPE_TEXT, EMPTY_WRITTEN},
    {"headline", AT(headline), TYPE_TEXT, EMPTY_OMITTED},
    {"log", AT(log), TYPE_TEXT, EMPTY_OMITTED},
    {0}};
static const struct field evidence_fields[] = {
    {"evidence", AT(evidence), TYPE_JSON, EMPTY_OMITTED},
    {"explained", AT(is_explained), TYPE_FLAG, EMPTY_WRITTEN},
    {0}};
static const struct field violation_fields[] = {
    {"kind", AT(violation.kind), TYPE_TEXT, EMPTY_NULL},
    {"status", AT(violation.status), TYPE_NUMBER, EMPTY_WRITTEN},
    {"time_ns", AT(violation.time_ns), TYPE_NUMBER, EMPTY_NULL},
    {"node", AT(violation.node), TYPE_TEXT, EMPTY_NULL},
    {"message", AT(violation.message), TYPE_TEXT, EMPTY_NULL},
    {"signature", AT(violation.signature), TYPE_TEXT, EMPTY_NULL},
    {"faults", AT(violation.faults), TYPE_JSON, EMPTY_OMITTED},
    {"sample", AT(violation.sample), TYPE_NUMBER, EMPTY_WRITTEN},
    {"covered", AT(violation.is_covered), TYPE_FLAG, EMPTY_WRITTEN},
    {"blocking_steps", AT(violation.blocking_steps), TYPE_NUMBER, EMPTY_WRITTEN},
    {0}};

static const struct field expectation_detail_fields[] = {
    {"subject", AT(subject), TYPE_NUMBER, EMPTY_OMITTED},
    {"dependencies", AT(dependencies), TYPE_NUMBER, EMPTY_OMITTED},
    {"may_be_overload", AT(may_be_overload), TYPE_FLAG, EMPTY_OMITTED},
    {"may_be_race", AT(may_be_race), TYPE_FLAG, EMPTY_OMITTED},
    {"implied", AT(is_implied), TYPE_FLAG, EMPTY_OMITTED},
    {"needs_baseline", AT(needs_baseline), TYPE_FLAG, EMPTY_OMITTED},
    {"shortfalls", AT(shortfalls), TYPE_JSON, EMPTY_OMITTED},
    {"other_checks", AT(violation.other_checks), TYPE_NUMBER, EMPTY_OMITTED},
    {"waived", AT(is_waived), TYPE_FLAG, EMPTY_OMITTED},
    {"doubts_client", AT(doubts_client), TYPE_FLAG, EMPTY_OMITTED},
    {0}};
#undef AT

#define AT(member) offsetof(struct test_suspect, member)
static const struct field suspect_fields[] = {
    {"part", AT(part), TYPE_NUMBER, EMPTY_OMITTED},
    {"id", AT(id), TYPE_NUMBER, EMPTY_OMITTED},
    {"status", AT(status), TYPE_NUMBER, EMPTY_OMITTED},
    {"needs_fault", AT(needs_fault), TYPE_FLAG, EMPTY_OMITTED},
    {"line", AT(line), TYPE_NUMBER, EMPTY_OMITTED},
    {"column", AT(column), TYPE_NUMBER, EMPTY_OMITTED},
    {"nodes", AT(nodes), TYPE_NUMBER, EMPTY_OMITTED},
    {"message", AT(message), TYPE_TEXT, EMPTY_OMITTED},
    {"may_be_broken", AT(may_be_broken), TYPE_FLAG, EMPTY_OMITTED},
    {"is_broken", AT(is_broken), TYPE_FLAG, EMPTY_OMITTED},
    {"reason", AT(reason), TYPE_TEXT, EMPTY_OMITTED},
    {0}};

/* ---- encoding -------------------------------------------------------------------------------- */

static json_t *encode_text(const char *text, size_t length)
{
    struct text clean = {0};
    plain_append(&clean, text, length, PLAIN_LINES);
    json_t *string = json_string(text_get(&clean));
    text_free(&clean);
    return string;
}

static json_t *encode_lines(const char *text)
{
    json_t *list = json_array();
    for (const char *end; (end = strchr(text, '\n')); text = end + 1)
        json_array_append_new(list, encode_text(text, (size_t)(end - text)));
    return list;
}

static json_t *encode_member(enum type type, const void *member, bool *is_empty)
{
    switch (type) {
    case TYPE_TEXT:
    case TYPE_LINES:
        *is_empty = !*text_get(member);
        return type == TYPE_LINES ? encode_lines(text_get(member))
                                  : encode_text(text_get(member), strlen(text_get(member)));
    case TYPE_NUMBER:
        *is_empty = !*(const int64_t *)member;
        return json_integer(*(const int64_t *)member);
    case TYPE_FLAG:
        *is_empty = !*(const bool *)member;
        return json_boolean(!*is_empty);
    case TYPE_CAUSE:
        *is_empty = *(const enum check_cause *)member == CAUSE_NONE;
        return json_string(check_cause_name(*(const enum check_cause *)member));
    case TYPE_JSON:
        break;
    }
    *is_empty = !*(json_t *const *)member;
    return json_incref(*(json_t *const *)member);
}

/* Returns `object`. */
static json_t *encode_fields(const struct field *field, const void *from, json_t *object)
{
    for (bool is_empty; field->name; field++) {
        json_t *value = encode_member(field->type, (const char *)from + field->offset, &is_empty);
        if (!is_empty || field->if_empty == EMPTY_WRITTEN)
            json_object_set(object, field->name, value);
        else if (field->if_empty == EMPTY_NULL)
            json_object_set(object, field->name, json_null());
        else
            json_object_del(object, field->name);
        json_decref(value);
    }
    return object;
}

json_t *result_violation_encode(const struct result_violation *violation)
{
    return encode_fields(violation_fields, &(struct result_expectation){.violation = *violation},
                         json_object());
}

static json_t *encode_details(const struct run_result *result)
{
    json_t *expectations = json_array(), *suspects = json_array();
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct result_expectation *item = &result->expectations[i];
        json_t *details = encode_fields(expectation_detail_fields, item, json_object());
        if (!item->has_violation && (item->doubts_client || item->needs_baseline))
            json_object_set_new(details, "possible_violation",
                                result_violation_encode(&item->violation));
        json_array_append_new(expectations, details);
    }
    for (size_t i = 0; i < result->suspect_count; i++)
        json_array_append_new(suspects,
                              encode_fields(suspect_fields, &result->suspects[i], json_object()));
    json_t *crashes = result->other_crash_count ? json_array() : NULL;
    for (size_t i = 0; i < result->other_crash_count; i++) {
        const struct result_expectation *crash = &result->other_crashes[i];
        json_array_append_new(crashes, encode_fields(expectation_fields, crash,
                                                     result_violation_encode(&crash->violation)));
    }
    return encode_fields(detail_fields, result,
                         json_pack("{s:o, s:o, s:o*}", "expectations", expectations, "suspects",
                                   suspects, "other_crashes", crashes));
}

static json_t *encode_violation(const struct run_result *result,
                                const struct result_expectation *item)
{
    const struct result_expectation *lead = causes_find_lead(result, item);
    json_t *object = result_violation_encode(&item->violation);
    json_object_set_new(object, "follows_from",
                        lead == item ? json_null()
                                     : encode_text(text_get(&lead->text), lead->text.length));
    return object;
}

/* The null values only put their fields first. */
json_t *run_result_encode(const struct run_result *result)
{
    json_t *list = json_array();
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct result_expectation *expectation = &result->expectations[i];
        json_t *item =
            json_pack("{s:n, s:s?}", "expectation", "verdict",
                      expectation->is_checked ? check_verdict_name(expectation->verdict) : NULL);
        json_array_append_new(list, encode_fields(expectation_fields, expectation, item));
        if (expectation->has_violation)
            json_object_set_new(item, "violation", encode_violation(result, expectation));
        if (expectation->evidence || expectation->is_explained)
            encode_fields(evidence_fields, expectation, item);
    }
    json_t *object = json_pack("{s:n, s:n, s:s, s:o}", "name", "seed", "verdict",
                               verdict_outcome_name(verdict_of_run(result)), "expectations", list);
    encode_fields(run_fields, result, object);
    if (result->variations.planned)
        json_object_set_new(object, "variations",
                            encode_fields(variation_fields, result, json_object()));
    json_object_set_new(object, "details", encode_details(result));
    return object;
}

/* ---- decoding -------------------------------------------------------------------------------- */

static void decode_fields(const struct field *field, const json_t *object, void *to)
{
    for (; field->name; field++) {
        json_t *value = json_object_get(object, field->name);
        void *member = (char *)to + field->offset;
        if (!value)
            continue;
        switch (field->type) {
        case TYPE_TEXT:
            text_append(member, "%s", json_text(value));
            break;
        case TYPE_LINES:
            for (size_t i = 0; i < json_array_size(value); i++)
                text_append(member, "%s\n", json_text(json_array_get(value, i)));
            break;
        case TYPE_NUMBER:
            *(int64_t *)member = json_integer_value(value);
            break;
        case TYPE_FLAG:
            *(bool *)member = json_is_true(value);
            break;
        case TYPE_CAUSE:
            *(enum check_cause *)member = check_cause_parse(json_text(value));
            break;
        case TYPE_JSON:
            *(json_t **)member = json_incref(value);
            break;
        }
    }
}

static void decode_crashes(const json_t *list, struct run_result *result)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct result_expectation crash = {.verdict = CHECK_FAIL, .has_violation = true};
        decode_fields(expectation_fields, json_array_get(list, i), &crash);
        decode_fields(violation_fields, json_array_get(list, i), &crash);
        ARRAY_APPEND(result->other_crashes, result->other_crash_count, crash);
    }
}

struct run_result run_result_decode(const json_t *object)
{
    const json_t *list = json_object_get(object, "expectations");
    struct run_result result = {.expectation_count = json_array_size(list)};
    result.expectations =
        memory_allocate_zeroed(result.expectation_count + 1, sizeof(*result.expectations));
    decode_fields(run_fields, object, &result);
    decode_fields(variation_fields, json_object_get(object, "variations"), &result);
    const json_t *details = json_object_get(object, "details");
    const json_t *suspects = json_object_get(details, "suspects");
    decode_fields(detail_fields, details, &result);
    decode_crashes(json_object_get(details, "other_crashes"), &result);
    for (size_t i = 0; i < json_array_size(suspects); i++) {
        ARRAY_APPEND(result.suspects, result.suspect_count, (struct test_suspect){0});
        decode_fields(suspect_fields, json_array_get(suspects, i), &result.suspects[i]);
    }
    for (size_t i = 0; i < result.expectation_count; i++) {
        struct result_expectation *expectation = &result.expectations[i];
        const json_t *item = json_array_get(list, i);
        const char *verdict = json_text_at(item, "verdict");
        expectation->is_checked = *verdict;
        if (strcmp(verdict, check_verdict_name(CHECK_PASS)) == 0)
            expectation->verdict = CHECK_PASS;
        if (strcmp(verdict, check_verdict_name(CHECK_FAIL)) == 0)
            expectation->verdict = CHECK_FAIL;
        expectation->has_violation = json_object_get(json_object_get(item, "violation"), "kind");
        decode_fields(expectation_fields, item, expectation);
        const json_t *own_details = json_array_get(json_object_get(details, "expectations"), i);
        decode_fields(expectation_detail_fields, own_details, expectation);
        decode_fields(evidence_fields, item, expectation);
        decode_fields(violation_fields,
                      json_object_get(item, "violation")
                          ?: json_object_get(own_details, "possible_violation"),
                      expectation);
    }
    return result;
}

/* Gives a shallow copy members of its own. */
static void copy_fields(const struct field *field, void *owner)
{
    for (; field->name; field++) {
        void *member = (char *)owner + field->offset;
        if (field->type == TYPE_JSON)
            json_incref(*(json_t **)member);
        if (field->type != TYPE_TEXT && field->type != TYPE_LINES)
            continue;
        struct text *text = member, shared = *text;
        *text = (struct text){0};
        if (shared.data)
            text_append_bytes(text, shared.data, shared.length);
    }
}

static struct result_expectation *copy_expectations(const struct result_expectation *items,
                                                    size_t count)
{
    struct result_expectation *copies = memory_allocate_zeroed(count + 1, sizeof(*copies));
    for (size_t i = 0; i < count; i++) {
        copies[i] = items[i];
        copy_fields(expectation_fields, &copies[i]);
        copy_fields(expectation_detail_fields, &copies[i]);
        copy_fields(evidence_fields, &copies[i]);
        copy_fields(violation_fields, &copies[i]);
    }
    return copies;
}

struct run_result run_result_copy(const struct run_result *result)
{
    struct run_result copy = *result;
    copy.expectations = copy_expectations(result->expectations, result->expectation_count);
    copy.other_crashes = copy_expectations(result->other_crashes, result->other_crash_count);
    copy.suspects = NULL;
    copy.suspect_count = 0;
    for (size_t i = 0; i < result->suspect_count; i++) {
        ARRAY_APPEND(copy.suspects, copy.suspect_count, result->suspects[i]);
        copy_fields(suspect_fields, &copy.suspects[i]);
    }
    copy_fields(run_fields, &copy);
    copy_fields(variation_fields, &copy);
    copy_fields(detail_fields, &copy);
    return copy;
}

struct result_violation result_violation_copy(const struct result_violation *violation)
{
    struct result_expectation owner = {.violation = *violation};
    copy_fields(violation_fields, &owner);
    return owner.violation;
}

static void free_fields(const struct field *field, void *owner)
{
    for (; field->name; field++) {
        void *member = (char *)owner + field->offset;
        if (field->type == TYPE_TEXT || field->type == TYPE_LINES)
            text_free(member);
        else if (field->type == TYPE_JSON)
            json_decref(*(json_t **)member);
    }
}

void result_violation_free(struct result_violation *violation)
{
    struct result_expectation owner = {.violation = *violation};
    free_fields(violation_fields, &owner);
    *violation = (struct result_violation){0};
}

static void free_expectations(struct result_expectation *items, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        free_fields(expectation_fields, &items[i]);
        free_fields(expectation_detail_fields, &items[i]);
        free_fields(evidence_fields, &items[i]);
        free_fields(violation_fields, &items[i]);
    }
    free(items);
}

void run_result_free(struct run_result *result)
{
    free_expectations(result->expectations, result->expectation_count);
    free_expectations(result->other_crashes, result->other_crash_count);
    for (size_t i = 0; i < result->suspect_count; i++)
        free_fields(suspect_fields, &result->suspects[i]);
    free(result->suspects);
    free_fields(run_fields, result);
    free_fields(variation_fields, result);
    free_fields(detail_fields, result);
    *result = (struct run_result){0};
}

/* ---- access ---------------------------------------------------------------------------------- */

void run_result_show_environment(struct run_result *result)
{
    text_append(&result->warnings, "%s", text_get(&result->environment));
    text_clear(&result->environment);
}

void run_result_set_error(struct run_result *result, const char *message)
{
    if (result->run_error.length && result->run_error_cause != CAUSE_DRAWN_FAULTS)
        return;
    result->run_error_cause = CAUSE_NONE;
    text_clear(&result->run_error);
    text_append(&result->run_error, "%s", message);
}

const char *run_result_describe_error(const struct run_result *result)
{
    return result->run_error.length ? text_get(&result->run_error) : "a fault had no effect";
}

const struct result_expectation *run_result_find(const struct run_result *result, const char *text)
{
    for (size_t i = 0; i < result->expectation_count; i++)
        if (optional_is_named(text_get(&result->expectations[i].text), text))
            return &result->expectations[i];
    return NULL;
}

const struct result_expectation *run_result_find_failure(const struct run_result *result,
                                                         const char *text)
{
    for (size_t i = 0; i < result->expectation_count; i++)
        if (result->expectations[i].verdict == CHECK_FAIL &&
            (!text || optional_is_named(text_get(&result->expectations[i].text), text)))
            return &result->expectations[i];
    return NULL;
}
