#include "chaos/verdict/causes.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/verdict/suspect.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"

#define CRASH_NS                                                                                   \
    (2 * (int64_t)NS_PER_S) /* A program may take this long from a panic to its exit. */

enum { OTHER_CRASHES_MAX = 8 };

/* A violation can only be explained by one that is listed earlier, or by one of its own class. */
enum harm { HARM_CRASH, HARM_SAFETY, HARM_LOG, HARM_LIVENESS };
static const char *const harm_names[] = {"crash", "safety", "log", "liveness"};

static enum harm classify(const struct result_expectation *item)
{
    if (strcmp(text_get(&item->violation.kind), "crash") == 0)
        return HARM_CRASH;
    if (item->subject == SUBJECT_LOG)
        return HARM_LOG;
    bool is_safety = item->subject == SUBJECT_DATA || item->subject == SUBJECT_FRESHNESS ||
                     item->subject == SUBJECT_SPLIT_BRAIN;
    return is_safety && !(item->dependencies & TEST_CHECK) ? HARM_SAFETY : HARM_LIVENESS;
}

bool causes_is_lack_of_service(const struct result_expectation *item)
{
    return classify(item) == HARM_LIVENESS;
}

/* Returns whether the violation has nothing but its expectation to tell it from others. */
static bool is_anonymous(const struct result_violation *violation)
{
    return !violation->kind.length && !violation->status && !violation->signature.length;
}

static bool is_alike(const struct result_violation *a, const struct result_violation *b)
{
    return a->status == b->status && strcmp(text_get(&a->kind), text_get(&b->kind)) == 0 &&
           strcmp(text_get(&a->signature), text_get(&b->signature)) == 0;
}

static bool explains(const struct result_expectation *lead, const struct result_expectation *item)
{
    const struct result_violation *first = &lead->violation, *second = &item->violation;
    switch (classify(item)) {
    case HARM_CRASH:
        return is_alike(first, second);
    case HARM_SAFETY:
        return classify(lead) == HARM_SAFETY;
    case HARM_LOG:
        return classify(lead) == HARM_CRASH
                   ? strcmp(text_get(&first->node), text_get(&second->node)) == 0 &&
                         llabs(first->time_ns - second->time_ns) <= CRASH_NS
                   : is_alike(first, second);
    case HARM_LIVENESS:
        break;
    }
    return true;
}

static bool leads_better(const struct result_expectation *a, const struct result_expectation *b)
{
    if (classify(a) != classify(b))
        return classify(a) < classify(b);
    if (is_anonymous(&a->violation) != is_anonymous(&b->violation))
        return is_anonymous(&b->violation);
    if (a->violation.time_ns != b->violation.time_ns)
        return a->violation.time_ns < b->violation.time_ns;
    return a->subject == SUBJECT_CRASH && b->subject != SUBJECT_CRASH;
}

/* Returns the failed expectations and then the other crashes in turn, and then NULL. Those crashes
 * do not count once a control run has withdrawn their expectation's failure. */
static const struct result_expectation *violation_at(const struct run_result *result, size_t index)
{
    for (size_t i = 0; i < result->expectation_count; i++)
        if (result->expectations[i].verdict == CHECK_FAIL && index-- == 0)
            return &result->expectations[i];
    return index < result->other_crash_count &&
                   run_result_find_failure(result, text_get(&result->other_crashes[index].text))
               ? &result->other_crashes[index]
               : NULL;
}

static bool is_other_crash(const struct run_result *result, const struct result_expectation *item)
{
    for (size_t i = 0; i < result->other_crash_count; i++)
        if (item == &result->other_crashes[i])
            return true;
    return false;
}

void causes_add_crash(struct run_result *result, struct result_expectation crash)
{
    bool is_new = result->other_crash_count < OTHER_CRASHES_MAX;
    const struct result_expectation *known;
    for (size_t i = 0; is_new && (known = violation_at(result, i)); i++)
        is_new = !is_alike(&known->violation, &crash.violation);
    if (is_new) {
        ARRAY_APPEND(result->other_crashes, result->other_crash_count, crash);
        return;
    }
    text_free(&crash.text);
    text_free(&crash.summary);
    result_violation_free(&crash.violation);
}

const struct result_expectation *causes_find_lead(const struct run_result *result,
                                                  const struct result_expectation *item)
{
    const struct result_expectation *lead = NULL, *other;
    for (size_t i = 0; (other = violation_at(result, i)); i++) {
        bool may_lead = !is_other_crash(result, other) || classify(item) == HARM_LOG;
        if ((other == item || (may_lead && explains(other, item))) &&
            (!lead || leads_better(other, lead)))
            lead = other;
    }
    return lead ?: item;
}

const struct result_expectation *causes_lead_at(const struct run_result *result, size_t index)
{
    const struct result_expectation *item;
    for (size_t i = 0; (item = violation_at(result, i)); i++)
        if (causes_find_lead(result, item) == item && index-- == 0)
            return item;
    return NULL;
}

const struct result_expectation *causes_find_first(const struct run_result *result)
{
    const struct result_expectation *first = NULL;
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct result_expectation *item = &result->expectations[i];
        if (item->verdict == CHECK_FAIL && causes_find_lead(result, item) == item &&
            (!first || item->violation.time_ns < first->violation.time_ns))
            first = item;
    }
    return first;
}

/* ---- the causes of a search ------------------------------------------------------------------ */

void causes_describe(const struct run_result *result, const struct result_expectation *lead,
                     json_t *cause)
{
    if (is_other_crash(result, lead))
        json_object_set_new(cause, "later_crash", json_true());
    json_object_set_new(cause, "class", json_string(harm_names[classify(lead)]));
    json_object_set_new(cause, "violation", result_violation_encode(&lead->violation));
}

void causes_count_expectations(const struct run_result *result,
                               const struct result_expectation *lead, json_t *cause)
{
    if (!json_object_get(cause, "expectations"))
        json_object_set_new(cause, "expectations", json_object());
    json_t *counts = json_object_get(cause, "expectations");
    const struct result_expectation *item;
    for (size_t i = 0; (item = violation_at(result, i)); i++) {
        const char *text = text_get(&item->text);
        if (causes_find_lead(result, item) == lead)
            json_object_set_new(
                counts, text, json_integer(json_integer_value(json_object_get(counts, text)) + 1));
    }
}

static bool shares_expectation(const json_t *cause, const struct run_result *result,
                               const struct result_expectation *lead)
{
    const struct result_expectation *item;
    for (size_t i = 0; (item = violation_at(result, i)); i++)
        if (causes_find_lead(result, item) == lead && classify(item) == classify(lead) &&
            json_object_get(json_object_get(cause, "expectations"), text_get(&item->text)))
            return true;
    return false;
}

static bool has_cause(const json_t *cause, const struct run_result *result,
                      const struct result_expectation *lead)
{
    const json_t *known = json_object_get(cause, "violation");
    const struct result_violation *own = &lead->violation;
    if (!known || json_integer_value(json_object_get(known, "status")) != own->status ||
        strcmp(json_text_at(known, "kind"), text_get(&own->kind)) != 0 ||
        strcmp(json_text_at(known, "signature"), text_get(&own->signature)) != 0 ||
        strcmp(json_text_at(cause, "class"), harm_names[classify(lead)]) != 0)
        return false;
    return !is_anonymous(own) || shares_expectation(cause, result, lead);
}

json_t *causes_find_known(const json_t *known, const struct run_result *result,
                          const struct result_expectation *lead)
{
    for (size_t i = 0; i < json_array_size(known); i++)
        if (has_cause(json_array_get(known, i), result, lead))
            return json_array_get(known, i);
    return NULL;
}

bool causes_are_known(const json_t *known, const struct run_result *result)
{
    const struct result_expectation *lead;
    for (size_t i = 0; (lead = causes_lead_at(result, i)); i++)
        if (!causes_find_known(known, result, lead))
            return false;
    return causes_find_first(result) != NULL;
}
