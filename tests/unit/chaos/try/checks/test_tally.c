#include "tests/lib/test.h"

#include "chaos/check/data/interim.h"
#include "chaos/try/checks/tally.h"

static void expect_members(const struct tally *tally, enum tally_moment moment, const char *text)
{
    json_auto_t *expected = json_loads(text, 0, nullptr);
    json_auto_t *first = json_object();
    json_auto_t *second = json_object();
    struct tally decoded;
    tally_encode(tally, moment, first);
    assert_true(json_equal(first, expected));
    assert_true(tally_decode(first, moment, &decoded));
    tally_encode(&decoded, moment, second);
    assert_true(json_equal(second, expected));
}

static void the_final_audit_has_its_documented_members(void **)
{
    const struct check_surplus surplus[SURPLUS_KINDS] = {
        [SURPLUS_DUPLICATE] = {.checked = 9,
                               .lasting = 2,
                               .passing = 1,
                               .lasting_origins = {{{.fault_ns = 130, .count = 2}}, 1}}};
    const struct tally tally = tally_count(&(struct tally_source){
        .start_ns = 100,
        .writes = {.is_counted = true, .checked = 40, .lasting = 3},
        .anomalies[ANOMALY_STALE_READ] = {.passing = 4,
                                          .passing_origins = {{{.fault_ns = 150, .count = 4}}, 1}},
        .surplus = surplus,
        .has_split_brain = true});
    expect_members(&tally, TALLY_AT_END,
                   "{\"writes_checked\": 40, \"writes_lost\": 3, \"split_brain\": true,"
                   " \"duplicates\": {\"checked\": 9, \"lasting\": 2, \"passing\": 1,"
                   "   \"origins\": {\"lasting\": [{\"time_ns\": 30, \"count\": 2}]}},"
                   " \"stale_reads\": 4,"
                   " \"origins\": {\"stale_reads\": [{\"time_ns\": 50, \"count\": 4}]}}");
}

static void an_inspection_has_its_documented_members(void **)
{
    const enum check_settling_state states[FINDING_CLASSES] = {[FINDING_INVARIANT] =
                                                                   SETTLING_WRONG};
    const struct interim_counts counts = {.answered = 7, .overlaps = 2};
    const struct tally tally = tally_count(
        &(struct tally_source){.inspected = &counts, .lacks_aftermath = true, .states = states});
    expect_members(&tally, TALLY_AFTER_ROW,
                   "{\"writes_missing\": 0, \"operations_checked\": 7, \"violation\": false,"
                   " \"wrong_reads\": 0, \"overlaps\": 2, \"locks_untested\": true,"
                   " \"invariant\": \"wrong\"}");
    assert_true(tally_is_suspect(&tally));
}

static void a_mistyped_member_is_refused(void **)
{
    static const char *const texts[] = {"{\"writes_missing\": true}", "{\"duplicates\": 2}",
                                        "{\"total\": \"odd\"}", "{\"origins\": []}"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        json_auto_t *object = json_loads(texts[i], 0, nullptr);
        assert_non_null(object);
        assert_false(tally_decode(object, TALLY_AFTER_ROW, &(struct tally){0}));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_final_audit_has_its_documented_members),
        cmocka_unit_test(an_inspection_has_its_documented_members),
        cmocka_unit_test(a_mistyped_member_is_refused),
    };
    return cmocka_run_group_tests_name("try/checks/tally", tests, NULL, NULL);
}
