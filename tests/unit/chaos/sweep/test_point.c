/* These tests cover the order of a sweep's points, and what counts as a test of one. */
#include "tests/lib/test.h"

#include <stdlib.h>

#include "chaos/sweep/result.h"

static struct sweep_result result;
static struct sweep_listing earlier;

static struct sweep_request *add(struct sweep_listing *listing, uint64_t bytes,
                                 uint64_t fingerprint)
{
    struct sweep_request *request = &listing->requests[listing->count++];
    *request = (struct sweep_request){.connection = 1,
                                      .number = listing->count,
                                      .bytes = bytes,
                                      .reply_bytes = 2,
                                      .fingerprint = fingerprint};
    return request;
}

static int set_up(void **state)
{
    static const struct with_plan plan = {.service_count = 1};
    static const struct sweep_options options;
    (void)state;
    result.plan = &plan;
    result.options = &options;
    result.listing.count = earlier.count = 0;
    return 0;
}

/* The fingerprints from 7 on do not repeat, as under TLS, so only sizes tell them apart. */
static void different_requests_come_first(void **state)
{
    const uint64_t requests[][2] = {{10, 1}, {11, 1}, {10, 2}, {30, 7}, {30, 8}, {31, 9}};
    const uint64_t first[] = {1, 3, 4, 6}, later[] = {2, 5};
    size_t count;
    (void)state;
    add(&earlier, 10, 1);
    add(&earlier, 10, 2);
    for (size_t i = 0; i < 6; i++)
        add(&result.listing, requests[i][0], requests[i][1]);
    sweep_listing_compare(&result.listing, &earlier);
    struct sweep_point *points = sweep_listing_order(&result.listing, SWEEP_DEFAULT_FAULTS, &count);
    assert_int_equal(count, 24);
    for (size_t i = 0; i < count; i++)
        assert_int_equal(points[i].request->number, i < 16 ? first[i % 4] : later[i % 2]);
    free(points);
}

static void another_request_at_the_point_is_not_a_hit(void **state)
{
    struct sweep_point point = {add(&result.listing, 20, 1), SWEEP_REPLY_LOST};
    struct sweep_request *seen = add(&earlier, 20, 1);
    (void)state;
    assert_ptr_equal(sweep_point_find(point, SWEEP_BY_OFFSET, &earlier), seen);
    seen->bytes--;
    assert_null(sweep_point_find(point, SWEEP_BY_OFFSET, &earlier));
    assert_ptr_equal(sweep_point_find(point, SWEEP_BY_NUMBER, &earlier), seen);
    assert_true(sweep_point_was_hit(point, SWEEP_BY_NUMBER, seen));
    seen->fingerprint++;
    assert_false(sweep_point_was_hit(point, SWEEP_BY_NUMBER, seen));
}

static enum verdict_outcome judge(void)
{
    struct text gaps = {0};
    struct sweep_point point = {result.listing.requests, SWEEP_SILENCE};
    sweep_point_identify(point, SWEEP_BY_NUMBER, &result.listing, &result.listing,
                         result.has_stand_in[SWEEP_SILENCE]);
    enum verdict_outcome verdict = sweep_judge(&result, &gaps);
    text_free(&gaps);
    return verdict;
}

static void only_a_similar_request_of_a_pool_stands_in_for_a_missed_one(void **state)
{
    struct sweep_request *tested = add(&result.listing, 20, 1);
    (void)state;
    add(&result.listing, 20, 1);
    result.cells[0][SWEEP_SILENCE].outcome = SWEEP_OK;
    result.cells[1][SWEEP_SILENCE].outcome = SWEEP_NOT_REACHED;
    assert_int_equal(judge(), VERDICT_UNKNOWN);
    tested->connection = tested->fingerprint = 2;
    assert_int_equal(judge(), VERDICT_UNKNOWN);
    tested->fingerprint = 1;
    assert_int_equal(judge(), VERDICT_PASS);
    assert_int_equal(sweep_count(&result).survived, 1);
}

static void a_fault_on_another_listed_request_has_missed(void **state)
{
    bool stands_in[2] = {0};
    struct sweep_point point = {add(&result.listing, 20, 1), SWEEP_REPLY_LOST};
    struct sweep_request *seen = add(&earlier, 30, 2);
    (void)state;
    add(&result.listing, 30, 2)->offset = 20;
    assert_int_equal(
        sweep_point_identify(point, SWEEP_BY_OFFSET, &result.listing, &earlier, stands_in),
        SWEEP_MISSED);
    seen->bytes = 50; /* Now the client has pipelined both. */
    seen->fingerprint = 3;
    assert_int_equal(
        sweep_point_identify(point, SWEEP_BY_OFFSET, &result.listing, &earlier, stands_in),
        SWEEP_INEXACT);
}

static void the_commit_of_another_transaction_is_not_a_hit(void **state)
{
    enum { DEBIT = 1, CREDIT, COMMIT };
    bool stands_in[4] = {0};
    (void)state;
    add(&result.listing, 20, DEBIT);
    struct sweep_point point = {add(&result.listing, 6, COMMIT), SWEEP_REPLY_LOST};
    add(&result.listing, 20, CREDIT)->connection = 2;
    add(&result.listing, 6, COMMIT)->connection = 2;
    struct sweep_request *before = add(&earlier, 20, CREDIT);
    add(&earlier, 6, COMMIT);
    assert_int_equal(
        sweep_point_identify(point, SWEEP_BY_NUMBER, &result.listing, &earlier, stands_in),
        SWEEP_MISSED);
    assert_true(stands_in[3] && !stands_in[1]);
    before->fingerprint = DEBIT;
    assert_int_equal(
        sweep_point_identify(point, SWEEP_BY_NUMBER, &result.listing, &earlier, stands_in),
        SWEEP_EXACT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(different_requests_come_first, set_up),
        cmocka_unit_test_setup(another_request_at_the_point_is_not_a_hit, set_up),
        cmocka_unit_test_setup(only_a_similar_request_of_a_pool_stands_in_for_a_missed_one, set_up),
        cmocka_unit_test_setup(a_fault_on_another_listed_request_has_missed, set_up),
        cmocka_unit_test_setup(the_commit_of_another_transaction_is_not_a_hit, set_up),
    };
    return cmocka_run_group_tests_name("sweep/point", tests, NULL, NULL);
}
