#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "chaos/driver/responses.h"
#include "proxy/base/secret.h"

static void only_the_first_garbage_is_kept(void **state)
{
    (void)state;
    struct text kept = {0};
    responses_offer("fine", 4);
    responses_conclude(&(struct history_operation){.function = HISTORY_READ});
    for (size_t i = 0; i < RESPONSES_MAX + 2; i++)
        responses_conclude(&(struct history_operation){
            .function = HISTORY_READ, .node = "n2", .reason = "odd\033", .is_garbage = true});
    responses_take(&kept);
    assert_non_null(
        strstr(text_get(&kept),
               "--- n2 responded to 'read' with ---\nodd\\x1b\n--- 2 more were not kept ---\n"));
    assert_null(strstr(text_get(&kept), "fine"));
    text_clear(&kept);
    responses_take(&kept);
    assert_int_equal(kept.length, 0);
    text_free(&kept);
}

static void a_secret_is_masked_even_if_the_limit_cuts_it(void **state)
{
    (void)state;
    struct history_operation operation = {.function = HISTORY_READ, .is_garbage = true};
    struct text response = {0}, kept = {0};
    secret_add("open-sesame", "");
    snprintf(operation.reason, sizeof(operation.reason), "%*s", HISTORY_REASON_MAX - 1,
             "open-sesame open-ses");
    text_append(&response, "%*s", RESPONSE_BYTES_MAX + 2, "open-sesame open-sesame");
    responses_offer(response.data, response.length);
    responses_conclude(&operation);
    responses_take(&kept);
    assert_non_null(strstr(text_get(&kept), " *********** *********\n"));
    assert_null(strstr(operation.reason, "open"));
    text_free(&response);
    text_free(&kept);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_first_garbage_is_kept),
        cmocka_unit_test(a_secret_is_masked_even_if_the_limit_cuts_it),
    };
    return cmocka_run_group_tests_name("responses", tests, NULL, NULL);
}
