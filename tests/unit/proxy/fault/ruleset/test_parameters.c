/* Tests the storage, range check and comparison of every fault parameter. New parameters are
 * covered automatically. */
#include "tests/unit/proxy/fault/harness.h"
#include "tests/unit/proxy/fault/random_fault.h"

#include <errno.h>
#include <inttypes.h>

static struct random_stream dice = {.key = 717};

/* Calls `check` for each parameter of each type, with a random fault to which it applies. */
static void for_each_row(void (*check)(const struct ruleset_parameter *row,
                                       struct ruleset_fault *fault))
{
    for (int type = 0; type < RULESET_FAULT_TYPES; type++) {
        size_t count;
        const struct ruleset_parameter *rows =
            ruleset_parameters((enum ruleset_fault_type)type, &count);
        for (size_t i = 0; i < count; i++) {
            struct ruleset_fault fault =
                random_fault_of(&dice, (enum ruleset_fault_type)type, false);
            while (!ruleset_parameter_applies(&rows[i], &fault))
                fault = random_fault_of(&dice, (enum ruleset_fault_type)type, false);
            check(&rows[i], &fault);
        }
    }
}

/* Validates a ruleset that has only this fault, on n1->n2. */
static int validate(const struct ruleset_fault *fault, struct error *error)
{
    struct ruleset ruleset = {0};
    struct ruleset_fault placed = *fault;
    add_node(&ruleset, "n1");
    add_node(&ruleset, "n2");
    random_add_tables(&ruleset);
    put(placed.name, "f");
    put(placed.link.from, "n1");
    put(placed.link.to, "n2");
    ruleset_add_fault(&ruleset, &placed);
    int code = ruleset_check(&ruleset, error);
    ruleset_free(&ruleset);
    return code;
}

static void expect_round_trip(const struct ruleset_parameter *row, struct ruleset_fault *fault)
{
    if (ruleset_parameter_is_text(row)) {
        snprintf(ruleset_parameter_text_field(row, fault), ruleset_parameter_text_size(row),
                 "a name");
        assert_string_equal(ruleset_parameter_text(row, fault), "a name");
        return;
    }
    const uint64_t values[] = {row->minimum, row->maximum,
                               row->minimum + (row->maximum - row->minimum) / 2};
    for (size_t i = 0; i < COUNT_OF(values); i++) {
        ruleset_parameter_set(row, fault, values[i]);
        assert_int_equal(ruleset_parameter_get(row, fault), values[i]);
    }
}

static void each_parameter_reads_back_as_it_was_set(void **state)
{
    (void)state;
    for_each_row(expect_round_trip);
}

/* Stores a value out of range, bypassing the setter's assertion. */
static void force(const struct ruleset_parameter *row, struct ruleset_fault *fault, uint64_t value)
{
    struct ruleset_parameter wide = *row;
    wide.minimum = 0;
    wide.maximum = UINT64_MAX;
    ruleset_parameter_set(&wide, fault, value);
}

static void expect_refused(const struct ruleset_parameter *row, const struct ruleset_fault *fault,
                           uint64_t value)
{
    struct ruleset_fault spoiled = *fault;
    struct error error = {0};
    char place[ERROR_PLACE_MAX];
    force(row, &spoiled, value);
    if (ruleset_parameter_get(row, &spoiled) != value)
        return; /* The value does not fit in the field. */
    snprintf(place, sizeof(place), "faults[0].%s", row->key);
    if (validate(&spoiled, &error) != -EINVAL || strcmp(error.place, place) != 0 ||
        strcmp(error.message, row->range) != 0)
        fail_msg("%s %s = %" PRIu64 ": '%s' %s", ruleset_fault_type_name(fault->type), row->key,
                 value, error.place, error.message);
}

static void expect_range_is_enforced(const struct ruleset_parameter *row,
                                     struct ruleset_fault *fault)
{
    struct error error = {0};
    if (ruleset_parameter_is_text(row))
        return;
    if (validate(fault, &error) < 0)
        fail_msg("%s: '%s' %s", ruleset_fault_type_name(fault->type), error.place, error.message);
    if (row->maximum < UINT64_MAX)
        expect_refused(row, fault, row->maximum + 1);
    if (row->minimum > 0)
        expect_refused(row, fault, row->minimum - 1);
}

static void each_range_is_enforced_at_both_ends(void **state)
{
    (void)state;
    for_each_row(expect_range_is_enforced);
}

static void expect_difference_is_seen(const struct ruleset_parameter *row,
                                      struct ruleset_fault *fault)
{
    struct ruleset_fault other = *fault;
    assert_true(ruleset_same_fault(fault, &other));
    if (ruleset_parameter_is_text(row))
        snprintf(ruleset_parameter_text_field(row, &other), ruleset_parameter_text_size(row),
                 "another");
    else
        ruleset_parameter_set(row, &other,
                              ruleset_parameter_get(row, fault) == row->minimum ? row->maximum
                                                                                : row->minimum);
    assert_false(ruleset_same_fault(fault, &other));
}

static void faults_differ_if_any_parameter_differs(void **state)
{
    (void)state;
    for_each_row(expect_difference_is_seen);
}

static void expect_row_is_complete(const struct ruleset_parameter *row, struct ruleset_fault *fault)
{
    (void)fault;
    assert_true(row->key[0] && row->range[0]);
    assert_compare(row->offset, <, sizeof(struct ruleset_fault));
    assert_true(ruleset_parameter_is_text(row) || (int64_t)row->minimum < (int64_t)row->maximum);
    /* A key must include its unit. */
    if (row->kind == RULESET_PARAMETER_NS)
        assert_non_null(strstr(row->key, "_ns"));
    if (row->kind == RULESET_PARAMETER_BYTES)
        assert_non_null(strstr(row->key, "bytes"));
}

static void each_parameter_is_fully_described_and_has_a_unique_key(void **state)
{
    (void)state;
    for_each_row(expect_row_is_complete);
    for (int type = 0; type < RULESET_FAULT_TYPES; type++) {
        size_t count;
        const struct ruleset_parameter *rows =
            ruleset_parameters((enum ruleset_fault_type)type, &count);
        for (size_t i = 0; i < count; i++)
            for (size_t j = 0; j < i; j++)
                assert_string_not_equal(rows[i].key, rows[j].key);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_parameter_is_fully_described_and_has_a_unique_key),
        cmocka_unit_test(each_parameter_reads_back_as_it_was_set),
        cmocka_unit_test(each_range_is_enforced_at_both_ends),
        cmocka_unit_test(faults_differ_if_any_parameter_differs),
    };
    return cmocka_run_group_tests_name("proxy/fault/ruleset/parameters", tests, NULL, NULL);
}
