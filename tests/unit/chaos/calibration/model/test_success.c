#include "tests/lib/test.h"

#include "chaos/calibration/model/success.h"

static struct success_model model;

static struct success_sample sample(int status, const char *text, bool is_stored)
{
    const struct success_response response = {
        .http_status = status, .text = text, .key = "k1", .value = 12345678900001};
    return (struct success_sample){success_shape_of(&response), is_stored};
}

static void learn(const char *a, const char *b, const char *c, const char *d)
{
    const struct success_sample samples[] = {sample(200, a, true), sample(200, b, true),
                                             sample(200, c, true), sample(200, d, true)};
    success_learn(&model, samples, 4);
}

static enum success_match classify(int status, const char *text)
{
    const struct success_sample response = sample(status, text, false);
    return success_classify(&model, &response.shape);
}

static void confirm(const char *text, bool is_stored, unsigned times)
{
    const struct success_sample response = sample(200, text, is_stored);
    for (unsigned i = 0; i < times; i++)
        success_confirm(&model, &response);
}

static void the_http_status_separates_identical_bodies(void **state)
{
    (void)state;
    learn("", "", "", "");
    assert_int_equal(classify(200, ""), SUCCESS_FAMILIAR);
    assert_int_equal(classify(202, ""), SUCCESS_UNFAMILIAR);
    assert_int_equal(classify(500, ""), SUCCESS_ERROR);
}

static void discarded_output_must_be_familiar_too(void **state)
{
    (void)state;
    struct success_sample samples[3];
    for (size_t i = 0; i < 3; i++) {
        samples[i] = sample(200, "", i == 0);
        samples[i].shape.hidden = i + 1;
    }
    success_learn(&model, samples, 2);
    assert_int_equal(model.ambiguous_count, 0);
    assert_int_equal(success_classify(&model, &samples[0].shape), SUCCESS_FAMILIAR);
    assert_int_equal(success_classify(&model, &samples[1].shape), SUCCESS_UNLIKELY);
    assert_int_equal(success_classify(&model, &samples[2].shape), SUCCESS_UNCONFIRMED);
}

static void only_fields_that_vary_are_ignored(void **state)
{
    (void)state;
    learn("index=2 copies=2", "index=3 copies=3", "index=4 copies=2", "index=5 copies=3");
    assert_int_equal(classify(200, "index=9000 copies=2"), SUCCESS_FAMILIAR);
    assert_int_equal(classify(200, "index=9000 copies=1"), SUCCESS_UNFAMILIAR);
    assert_int_equal(classify(200, "index=0 copies=2"), SUCCESS_UNFAMILIAR);
    assert_int_equal(classify(200, "index=-1 copies=2"), SUCCESS_UNFAMILIAR);
}

static void a_random_identifier_is_one_field(void **state)
{
    (void)state;
    learn("D-c03f9261-m+uGxrAjY86hofhKimU1dSyT-05a1", "D-65617a52-rXQtbUD29qQk5AmLy8f6+j/w-05a1",
          "D-65617a52-Oi2k5MuGxgKv7zV3N0oamuFS-05a1", "D-6022b6cd-1tFQUE1HB6+MTAkS0oC3N9Cx-05a1");
    assert_int_equal(classify(200, "D-6022b6cd-/Err+k0ZpW/7hQa2LxT9bV+c-05a1"), SUCCESS_FAMILIAR);
    assert_int_equal(classify(200, "NotEnoughReplicasException"), SUCCESS_UNFAMILIAR);
    assert_int_equal(classify(200, "Node2-Unavailable/try-again"), SUCCESS_ERROR);
}

static void a_new_term_becomes_familiar_after_enough_confirmations_in_a_row(void **state)
{
    (void)state;
    learn("term 1 n1 #11", "term 1 n1 #12", "term 1 n1 #13", "term 1 n1 #14");
    confirm("term 2 n3 #50", true, SUCCESS_CONFIRMATIONS - 1);
    confirm("term 2 n3 #51", false, 1);
    confirm("term 2 n3 #52", true, SUCCESS_CONFIRMATIONS - 1);
    assert_int_equal(classify(200, "term 2 n3 #60"), SUCCESS_UNFAMILIAR);
    confirm("term 3 n2 #20", true, 1); /* This is another shard. */
    confirm("term 2 n3 #53", true, 1);
    assert_int_equal(classify(200, "term 2 n3 #60"), SUCCESS_FAMILIAR);
}

static void another_leader_or_version_is_a_success(void **state)
{
    (void)state;
    const char *first = "127.0.0.1:6002 (leader_id 1, port 6001) version=1 nodes=3 (0.4ms)";
    learn(first, first, first, first);
    assert_int_equal(
        classify(200, "127.0.0.1:6001 (leader_id 3, port 6003) version=17 nodes=3 (12ms)"),
        SUCCESS_FAMILIAR);
    assert_int_equal(
        classify(200, "127.0.0.1:6002 (leader_id 0, port 6001) version=1 nodes=3 (0.4ms)"),
        SUCCESS_UNFAMILIAR);
    assert_int_equal(
        classify(200, "127.0.0.1:6002 (leader_id 1, port 6001) version=1 nodes=1 (0.4ms)"),
        SUCCESS_UNFAMILIAR);
}

static void a_name_that_distinguishes_a_refusal_is_not_ignored(void **state)
{
    (void)state;
    const struct success_sample samples[] = {sample(200, "node=1 leader=1", true),
                                             sample(200, "node=2 leader=1", false)};
    success_learn(&model, samples, 2);
    assert_int_equal(classify(200, "node=1 leader=2"), SUCCESS_UNFAMILIAR);
    assert_int_equal(model.ambiguous_count, 0);
}

static void new_words_and_codes_never_become_familiar(void **state)
{
    (void)state;
    learn("code: 200", "code: 200", "code: 200", "code: 200");
    confirm("code: 504", true, 100);
    confirm("leadership lost", true, 100);
    assert_int_equal(classify(200, "code: 504"), SUCCESS_UNFAMILIAR);
    assert_int_equal(classify(200, "leadership lost"), SUCCESS_UNFAMILIAR);
}

static void an_error_is_not_learned_even_if_its_write_is_stored(void **state)
{
    (void)state;
    learn("error: null", "error: timeout", "error: null", "error: null");
    assert_int_equal(classify(200, "error: null"), SUCCESS_FAMILIAR);
    assert_int_equal(classify(200, "error: timeout"), SUCCESS_ERROR);
}

static void an_echo_is_no_success(void **state)
{
    (void)state;
    const struct success_sample echo = sample(200, "k1=12345678900001", false);
    success_learn(&model, &echo, 1);
    assert_int_equal(model.count, 0);
    assert_int_equal(classify(200, "k1=12345678900002"), SUCCESS_UNLIKELY);
}

static void a_loss_without_faults_is_ambiguous_but_no_refusal(void **state)
{
    (void)state;
    const struct success_sample samples[] = {sample(200, "OK", true), sample(200, "OK", false)};
    success_learn(&model, samples, 2);
    assert_int_equal(model.ambiguous_count, 1);
    assert_int_equal(classify(200, "OK"), SUCCESS_FAMILIAR);
}

static void a_client_that_hides_its_errors_acknowledges_nothing(void **state)
{
    (void)state;
    const struct success_sample samples[] = {sample(0, "\n", true), sample(0, "\n", false)};
    success_learn(&model, samples, 2);
    assert_int_equal(classify(0, "\n"), SUCCESS_UNFAMILIAR);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_http_status_separates_identical_bodies),
        cmocka_unit_test(discarded_output_must_be_familiar_too),
        cmocka_unit_test(only_fields_that_vary_are_ignored),
        cmocka_unit_test(a_random_identifier_is_one_field),
        cmocka_unit_test(a_new_term_becomes_familiar_after_enough_confirmations_in_a_row),
        cmocka_unit_test(another_leader_or_version_is_a_success),
        cmocka_unit_test(a_name_that_distinguishes_a_refusal_is_not_ignored),
        cmocka_unit_test(new_words_and_codes_never_become_familiar),
        cmocka_unit_test(an_error_is_not_learned_even_if_its_write_is_stored),
        cmocka_unit_test(an_echo_is_no_success),
        cmocka_unit_test(a_loss_without_faults_is_ambiguous_but_no_refusal),
        cmocka_unit_test(a_client_that_hides_its_errors_acknowledges_nothing),
    };
    return cmocka_run_group_tests_name("success", tests, NULL, NULL);
}
