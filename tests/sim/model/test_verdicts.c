/* Runs a fixed slice of the generated systems (tests/model), and fails if a verdict gets worse. */
#include "tests/lib/test.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/text_file.h"
#include "tests/model/trial.h"

enum { KNOWN_BYTES_MAX = 1 << 20, PRINTED_MAX = 5 };

static enum grade find_known_grade(const char *known, uint64_t seed)
{
    for (enum grade grade = GRADE_UNKNOWN; grade < GRADES; grade++) {
        char line[64];
        snprintf(line, sizeof(line), "\n%" PRIu64 " %s ", seed, trial_grade_name(grade));
        if (strstr(known, line))
            return grade;
    }
    return GRADE_RIGHT;
}

/* Slow builds limit the number of seeds for each family. */
static uint64_t count_seeds(void)
{
    const char *limit = getenv("SEVER_SIM_SEEDS");
    uint64_t count = limit ? strtoull(limit, NULL, 10) * MODEL_FAMILIES_MAX : 0;
    return count && count < MODEL_SLICE_SEEDS ? count : MODEL_SLICE_SEEDS;
}

static void no_verdict_gets_worse(void **state)
{
    struct text path = {0}, known = {0};
    unsigned worse = 0;
    (void)state;
    text_append(&path, "%s/tests/model/known.txt", getenv("SEVER_SOURCE_DIR") ?: ".");
    assert_int_equal(text_file_read(text_get(&path), KNOWN_BYTES_MAX, &known, &(struct error){0}),
                     0);
    for (uint64_t seed = 0; seed < count_seeds(); seed++) {
        struct trial trial;
        if (!case_family_of(seed))
            continue;
        trial_run(seed, false, &trial);
        if (trial.grade > find_known_grade(text_get(&known), seed)) {
            printf("This verdict has become worse: make model MODEL_ARGS=%" PRIu64 "\n", seed);
            if (worse++ < PRINTED_MAX)
                trial_print(&trial);
        }
        trial_free(&trial);
    }
    text_free(&path);
    text_free(&known);
    assert_int_equal(worse, 0);
}

/* In these rolling upgrades, few of the failed writes have reached the eventual leader. */
static void an_unproven_outage_in_a_rollout_is_no_pass(void **state)
{
    static const uint64_t seeds[] = {9014879, 9015711, 9019631, 9021791};
    (void)state;
    for (size_t i = 0; i < sizeof(seeds) / sizeof(seeds[0]); i++) {
        struct trial trial;
        trial_run(seeds[i], false, &trial);
        assert_string_equal(trial.drawn.behaviour->name, "mixed-versions");
        assert_int_not_equal(trial.grade, GRADE_WRONG_PASS);
        trial_free(&trial);
    }
}

static void a_seed_repeats_its_run(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < MODEL_FAMILIES_MAX && case_family_of(seed); seed++) {
        struct trial first, second;
        trial_run(seed, true, &first);
        trial_run(seed, true, &second);
        assert_true(first.events.length > 0);
        assert_string_equal(text_get(&first.events), text_get(&second.events));
        assert_string_equal(text_get(&first.summary), text_get(&second.summary));
        trial_free(&first);
        trial_free(&second);
    }
}

static void a_failure_names_its_guilty_fault_among_decoys(void **state)
{
    (void)state;
    unsigned cases = 0, named = 0;
    for (uint64_t seed = 0; cases < 60; seed++) {
        struct trial trial = {0};
        struct blame blame;
        if (case_family_of(seed) && trial_run_with_decoys(seed, &trial, &blame)) {
            cases++;
            named += blame.rank > 0;
        }
        trial_free(&trial);
    }
    assert_in_range(named, 55, cases);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_verdict_gets_worse),
        cmocka_unit_test(a_failure_names_its_guilty_fault_among_decoys),
        cmocka_unit_test(an_unproven_outage_in_a_rollout_is_no_pass),
        cmocka_unit_test(a_seed_repeats_its_run)};
    return cmocka_run_group_tests_name("model/verdicts", tests, NULL, NULL);
}
