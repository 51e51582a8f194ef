#include "tests/lib/test.h"

#include "chaos/draft/facts.h"
#include "chaos/draft/loss.h"

static void each_use_has_its_rule(void **state)
{
    (void)state;
    static const struct {
        unsigned facts;
        const char *rules; /* for a try, init, a load and a recorded test */
    } cases[] = {
        {0, "FFFF"},
        {LOSS_RESTART | LOSS_STACK_CLIENT, "FFFF"},
        {LOSS_UNCHECKED, "FNNN"},
        {LOSS_CACHE, "FNNN"},
        {LOSS_CACHE | LOSS_RESTART, "NNNN"},
        {LOSS_CACHE | LOSS_ASYNCHRONOUS, "FNNN"},
        {LOSS_ASYNCHRONOUS, "FWFW"},
        {LOSS_ASYNCHRONOUS | LOSS_STACK_CLIENT, "FWWW"},
        {LOSS_VOLATILE, "FFFF"},
        {LOSS_VOLATILE | LOSS_STACK_CLIENT, "FFFW"},
        {LOSS_LAB_DISKS, "FFFW"},
    };
    static const char letters[] = {[LOSS_FAILS] = 'F', [LOSS_WARNS] = 'W', [LOSS_IS_NORMAL] = 'N'};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char rules[LOSS_USES + 1] = "";
        for (enum loss_use use = 0; use < LOSS_USES; use++)
            rules[use] = letters[loss_decide(use, cases[i].facts)];
        assert_string_equal(rules, cases[i].rules);
    }
}

static void the_facts_of_a_child_reach_its_parent(void **state)
{
    (void)state;
    struct cluster_facts sent = {.store.is_cache = true, .data = json_pack("{s:s}", "n1", "d")};
    struct cluster_facts received = {0};
    struct text bytes = {0};
    facts_pack(&sent, &bytes);
    assert_false(facts_unpack(bytes.data, bytes.length - 1, &received));
    assert_true(facts_unpack(bytes.data, bytes.length, &received));
    assert_int_equal(loss_facts_of(&received), LOSS_CACHE | LOSS_UNCHECKED);
    assert_true(json_equal(sent.data, received.data));
    assert_null(received.paths);
    facts_free(&sent);
    facts_free(&received);
    text_free(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_use_has_its_rule),
        cmocka_unit_test(the_facts_of_a_child_reach_its_parent),
    };
    return cmocka_run_group_tests_name("draft/loss", tests, NULL, NULL);
}
