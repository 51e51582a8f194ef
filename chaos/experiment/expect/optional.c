#include "chaos/experiment/expect/optional.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/array.h"

const char *optional_skip_prefix(const char *sentence)
{
    size_t length = strlen(OPTIONAL_PREFIX);
    return strncasecmp(sentence, OPTIONAL_PREFIX, length) == 0 ? sentence + length : sentence;
}

bool optional_is_named(const char *sentence, const char *name)
{
    return strcmp(sentence, name) == 0 || strcmp(optional_skip_prefix(sentence), name) == 0;
}

bool expectation_is_optional(const struct experiment_expectation *expectation)
{
    return expectation->text && optional_skip_prefix(expectation->text) != expectation->text;
}

size_t expectation_count_required(const struct experiment *experiment)
{
    size_t count = 0;
    for (size_t i = 0; i < experiment->expectation_count; i++)
        count += !expectation_is_optional(&experiment->expectations[i]);
    return count;
}

/* A percentage and a minimum of lost writes depend on the length of the faults. The effects of
 * a shortened fault may come after its end. */
static bool depends_on_timeline(const struct experiment_expectation *expectation)
{
    const struct expectation_type *type = expectation_type_of(expectation->kind);
    return expectation_is_share(expectation) ||
           (type->input == INPUT_VALUES && expectation->count && !expectation->at_most) ||
           (expectation->phase == EXPERIMENT_PHASE_AFTER && !expectation->within_ns);
}

/* The parser adds these again wherever they apply. */
static bool is_implied(const struct experiment_expectation *expectation)
{
    const struct expectation_type *type = expectation_type_of(expectation->kind);
    return type->input == INPUT_COMMAND || type->input == INPUT_CHECKS ||
           (type->demand == DEMAND_SURVIVAL && fault_policy_of(expectation)->demands_full_recovery);
}

static void append(struct experiment *copy, const char *prefix,
                   const struct experiment_expectation *original)
{
    struct experiment_expectation expectation = *original;
    struct text text = {0};
    text_append(&text, "%s%s", prefix, optional_skip_prefix(original->text));
    expectation.text = text.data;
    ARRAY_APPEND(copy->expectations, copy->expectation_count, expectation);
}

void optional_relax_others(struct experiment *copy, const struct experiment_expectation *failed)
{
    const struct experiment_expectation *all = copy->expectations;
    size_t count = copy->expectation_count;
    copy->expectations = NULL;
    copy->expectation_count = 0;
    append(copy, "", failed);
    for (size_t i = 0; i < count; i++)
        if (&all[i] != failed && !depends_on_timeline(&all[i]) && !is_implied(&all[i]))
            append(copy, OPTIONAL_PREFIX, &all[i]);
}

void optional_free(struct experiment *copy)
{
    for (size_t i = 0; i < copy->expectation_count; i++)
        free(copy->expectations[i].text);
    free(copy->expectations);
}

void optional_imply_service(struct experiment *experiment)
{
    size_t count = experiment->expectation_count;
    struct text text = {0};
    experiment_imply(experiment, EXPECT_SERVES_AGAIN);
    struct experiment_expectation *added = &experiment->expectations[count];
    if (experiment->expectation_count == count ||
        experiment_expected_names(&experiment->expected, added->text))
        return;
    text_append(&text, OPTIONAL_PREFIX "%s", added->text);
    free(added->text);
    added->text = text.data;
}
