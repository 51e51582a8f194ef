/* A cause is a distinct failure (chaos/verdict/causes.h), an expectation that is unknown, or the
 * reason why a seed could not run. Reasons that differ only in their numbers, such as those of
 * nodes and ports, are one cause. The causes are kept as the JSON that is printed. */
#include "chaos/search/totals.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/report/json_fields.h"
#include "chaos/report/warnings.h"
#include "chaos/verdict/causes.h"

static void increase(json_t *object, const char *key, uint64_t amount)
{
    uint64_t sum = number_of(object, key) + amount;
    json_object_set_new(object, key, json_integer((json_int_t)sum));
}

/* ---- adding ---------------------------------------------------------------------------------- */

static json_t *find_cause(const json_t *causes, enum verdict_outcome outcome, const char *kind,
                          const char *name)
{
    for (size_t i = 0; i < json_array_size(causes); i++) {
        json_t *cause = json_array_get(causes, i);
        const char *known = string_of(cause, "cause");
        if (has_verdict(cause, outcome) && strcmp(string_of(cause, "kind"), kind) == 0 &&
            (outcome == VERDICT_CANNOT_RUN ? warnings_match(known, name)
                                           : strcmp(known, name) == 0))
            return cause;
    }
    return NULL;
}

static json_t *create_cause(json_t *causes, enum verdict_outcome outcome, const char *kind,
                            const char *name, const char *summary)
{
    json_t *cause =
        json_pack("{s:s, s:s, s:s, s:s, s:i, s:[]}", "verdict", verdict_outcome_name(outcome),
                  "cause", name, "kind", kind, "summary", summary, "count", 0, "seeds");
    json_array_append_new(causes, cause);
    return cause;
}

/* Returns whether the seed has become an example of the cause. */
static bool count_seed(const struct totals *totals, uint64_t seed, json_t *cause)
{
    increase(cause, "count", 1);
    values_add_to_cause(&totals->values, seed, cause);
    return number_of(cause, "count") <= TOTALS_EXAMPLES &&
           json_array_append_new(json_object_get(cause, "seeds"), json_integer((json_int_t)seed)) ==
               0;
}

static bool add_cause(struct totals *totals, uint64_t seed, enum verdict_outcome outcome,
                      const char *kind, const char *name, const char *summary)
{
    json_t *cause = find_cause(totals->causes, outcome, kind, name)
                        ?: create_cause(totals->causes, outcome, kind, name, summary);
    return count_seed(totals, seed, cause);
}

static json_t *find_or_create_failure(json_t *causes, const struct run_result *result,
                                      const struct result_expectation *lead)
{
    static const char others[] = "other failures";
    const char *kind = check_cause_name(lead->cause);
    json_t *cause = causes_find_known(causes, result, lead);
    if (cause)
        return cause;
    if (json_array_size(causes) >= TOTALS_DISTINCT_MAX)
        return find_cause(causes, VERDICT_FAIL, kind, others)
                   ?: create_cause(causes, VERDICT_FAIL, kind, others, "");
    cause =
        create_cause(causes, VERDICT_FAIL, kind, text_get(&lead->text), text_get(&lead->summary));
    causes_describe(result, lead, cause);
    return cause;
}

/* Two leads of one seed may share an entry, which then counts the seed once. */
static bool add_failures(struct totals *totals, const struct run_result *result)
{
    bool is_example = false;
    json_t *counted = json_array();
    const struct result_expectation *item;
    for (size_t i = 0; (item = causes_lead_at(result, i)); i++) {
        json_t *cause = find_or_create_failure(totals->causes, result, item);
        bool is_counted = false;
        for (size_t k = 0; k < json_array_size(counted); k++)
            is_counted |= json_array_get(counted, k) == cause;
        json_array_append(counted, cause);
        causes_count_expectations(result, item, cause);
        if (!is_counted && result->drew_unsynced_start)
            increase(cause, "unsynced_starts", 1);
        if (!is_counted && result->thread_stalls)
            increase(cause, "stalled_seeds", 1);
        is_example |= !is_counted && count_seed(totals, result->seed, cause);
    }
    json_decref(counted);
    return is_example;
}

static bool add_run_error(struct totals *totals, const struct run_result *result)
{
    const char *cause = result->run_error_summary.length ? text_get(&result->run_error_summary)
                                                         : run_result_describe_error(result);
    bool is_broken = result->run_error_cause == CAUSE_BROKEN_TEST;
    for (size_t i = 0; i < result->expectation_count; i++)
        is_broken |= result->expectations[i].cause == CAUSE_BROKEN_TEST;
    const char *kind = check_cause_name(is_broken ? CAUSE_BROKEN_TEST : CAUSE_ABORTED);
    if (json_array_size(totals->causes) >= TOTALS_CAUSES_MAX &&
        !find_cause(totals->causes, VERDICT_CANNOT_RUN, kind, cause))
        cause = "other reasons";
    return add_cause(totals, result->seed, VERDICT_CANNOT_RUN, kind, cause, "");
}

static bool add_causes(struct totals *totals, const struct run_result *result)
{
    enum verdict_outcome outcome = verdict_of_run(result);
    bool lists_expectations = outcome != VERDICT_PASS && outcome != VERDICT_FAIL;
    bool is_example = outcome == VERDICT_CANNOT_RUN && add_run_error(totals, result);
    for (size_t i = 0; lists_expectations && i < result->expectation_count; i++) {
        const struct result_expectation *item = &result->expectations[i];
        if (verdict_of_check(item->verdict) == outcome)
            is_example |= add_cause(totals, result->seed, outcome, check_cause_name(item->cause),
                                    text_get(&item->text), text_get(&item->summary));
    }
    return add_failures(totals, result) || is_example;
}

static void note_untested(struct totals *totals, const struct run_result *result)
{
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct result_expectation *item = &result->expectations[i];
        const char *text = text_get(&item->text);
        if (item->verdict == CHECK_FAIL || (item->verdict == CHECK_PASS && !item->is_waived))
            json_object_set_new(totals->untested, text, json_null());
        else if (!json_object_get(totals->untested, text))
            json_object_set_new(totals->untested, text, json_string(text_get(&item->summary)));
    }
}

bool totals_add(struct totals *totals, struct run_result *result)
{
    enum verdict_outcome outcome = verdict_of_run(result);
    char place[TEXT_DECIMAL_MAX];
    const json_t *count;
    const char *kind;
    if (totals->seeds.count == 0) {
        totals->faults = json_object();
        totals->candidates = json_object();
        totals->untested = json_object();
        totals->causes = json_array();
        totals->warnings = json_array();
    }
    bool is_example = add_causes(totals, result);
    if (!is_example) {
        text_clear(&result->directory);
        result->has_page = false;
    }
    text_format_decimal((int64_t)totals->seeds.count, place);
    size_t expectations = json_object_size(totals->untested);
    bool is_candidate = verdict_add_seed(&totals->seeds, result);
    if (is_candidate)
        json_object_set_new(totals->candidates, place, run_result_encode(result));
    warnings_collect(result, totals->warnings);
    if (totals->seeds.has_failed_over)
        warnings_note_failover(totals->warnings);
    note_untested(totals, result);
    totals->shows_last =
        is_example || is_candidate || json_object_size(totals->untested) > expectations;
    totals->counts[outcome]++;
    values_add_seed(&totals->values, result->seed, outcome);
    totals->operations += result->operations;
    totals->faults_without_effect += result->faults_without_effect;
    totals->leader_changes += result->leader_changes;
    json_object_foreach(result->faults, kind, count)
        increase(totals->faults, kind, (uint64_t)json_integer_value(count));
    return is_example;
}

static uint64_t count_excused(const struct totals *totals)
{
    return verdict_of_seeds(&totals->seeds).excused;
}

struct run_result totals_choose(const struct totals *totals)
{
    char place[TEXT_DECIMAL_MAX];
    text_format_decimal((int64_t)verdict_of_seeds(&totals->seeds).deciding.first, place);
    assert(totals->seeds.count == 0 || json_object_get(totals->candidates, place));
    return run_result_decode(json_object_get(totals->candidates, place));
}

void totals_free(struct totals *totals)
{
    json_decref(totals->faults);
    json_decref(totals->values.verdicts);
    json_decref(totals->causes);
    json_decref(totals->untested);
    json_decref(totals->warnings);
    json_decref(totals->candidates);
    *totals = (struct totals){0};
}

/* ---- printing -------------------------------------------------------------------------------- */

void totals_append_counts(const struct totals *totals, struct text *out)
{
    text_append(out, "%" PRIu64 " pass", totals->counts[VERDICT_PASS]);
    for (enum verdict_outcome outcome = VERDICT_FAIL; outcome <= VERDICT_UNKNOWN; outcome++)
        if (totals->counts[outcome])
            text_append(out, ", %" PRIu64 " %s", totals->counts[outcome],
                        verdict_outcome_name(outcome));
}

static const char *plural(uint64_t count)
{
    return count == 1 ? "" : "s";
}

static void append_cause(const struct totals *totals, const json_t *cause, struct text *out)
{
    const json_t *seeds = json_object_get(cause, "seeds");
    uint64_t count = number_of(cause, "count");
    text_append(out, "cause:   %s in %" PRIu64 " seed%s (", string_of(cause, "verdict"), count,
                plural(count));
    for (size_t i = 0; i < json_array_size(seeds); i++)
        text_append(out, "%s%lld", i ? ", " : "", json_integer_value(json_array_get(seeds, i)));
    text_append(out, "%s): %s\n", count > TOTALS_EXAMPLES ? ", ..." : "",
                string_of(cause, "cause"));
    if (*string_of(cause, "summary"))
        text_append(out, "           seed %lld: %s\n", json_integer_value(json_array_get(seeds, 0)),
                    string_of(cause, "summary"));
    const char *expectation;
    const json_t *failures;
    json_object_foreach(json_object_get(cause, "expectations"), expectation, failures)
    {
        if (strcmp(expectation, string_of(cause, "cause")) != 0)
            text_append(out, "           also fails in %lld of them: %s\n",
                        json_integer_value(failures), expectation);
    }
    values_append_shared(&totals->values, cause, "           ", out);
}

void totals_append_summary(const struct totals *totals, struct text *out)
{
    const char *kind, *separator = "";
    const json_t *count;
    text_append(out, "covered: %" PRIu64 " seed%s (", totals->seeds.count,
                plural(totals->seeds.count));
    totals_append_counts(totals, out);
    text_append(out, "), %" PRIu64 " operation%s", totals->operations, plural(totals->operations));
    if (totals->leader_changes) /* Without any, the roles may not have been observed at all. */
        text_append(out, ", %" PRIu64 " leader change%s", totals->leader_changes,
                    plural(totals->leader_changes));
    text_append(out, "\nfaults:  ");
    json_object_foreach(totals->faults, kind, count)
    {
        text_append(out, "%s%lld %s", separator, json_integer_value(count), kind);
        separator = ", ";
    }
    text_append(out, "%s", *separator ? "" : "none");
    if (totals->faults_without_effect)
        text_append(out, "; %" PRIu64 " had no effect", totals->faults_without_effect);
    text_append(out, "\n");
    if (!totals->counts[VERDICT_FAIL])
        values_append_untested(&totals->values, out);
    if (count_excused(totals))
        text_append(
            out, "excused: %" PRIu64 " seed%s, whose random faults left an expectation untested\n",
            count_excused(totals), plural(count_excused(totals)));
    for (enum verdict_outcome outcome = VERDICT_FAIL; outcome <= VERDICT_UNKNOWN; outcome++)
        for (size_t i = 0; i < json_array_size(totals->causes); i++)
            if (has_verdict(json_array_get(totals->causes, i), outcome))
                append_cause(totals, json_array_get(totals->causes, i), out);
    warnings_append(totals->warnings, "", out);
}

json_t *totals_json(const struct totals *totals)
{
    json_t *verdicts = json_object(), *untested = json_object(), *reason;
    const char *expectation;
    for (size_t i = 0; i < json_array_size(totals->causes); i++)
        values_choose_suspects(&totals->values, json_array_get(totals->causes, i));
    json_object_foreach(totals->untested, expectation, reason)
    {
        if (json_is_string(reason))
            json_object_set(untested, expectation, reason);
    }
    for (enum verdict_outcome outcome = VERDICT_PASS; outcome <= VERDICT_UNKNOWN; outcome++)
        increase(verdicts, verdict_outcome_name(outcome), totals->counts[outcome]);
    return json_pack("{s:o, s:I, s:I, s:I, s:o, s:I, s:o, s:o, s:o, s:O*}", "verdicts", verdicts,
                     "excused", (json_int_t)count_excused(totals), "operations",
                     (json_int_t)totals->operations, "leader_changes",
                     (json_int_t)totals->leader_changes, "faults",
                     totals->faults ? json_incref(totals->faults) : json_object(),
                     "faults_without_effect", (json_int_t)totals->faults_without_effect,
                     "distinct_causes", totals->causes ? json_incref(totals->causes) : json_array(),
                     "warnings", totals->warnings ? json_incref(totals->warnings) : json_array(),
                     "untested", untested, "values", totals->values.verdicts);
}
