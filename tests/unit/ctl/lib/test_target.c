#include "tests/lib/test.h"

#include <errno.h>
#include <string.h>

#include "ctl/lib/target.h"

static struct error error;

static const char *link_of(const char *a, const char *b)
{
    static struct target_link link;
    const char *const words[] = {a, b};
    error = (struct error){0};
    if (target_parse_link(words, b ? 2 : 1, &link, &error))
        return error.message;
    return link.text;
}

static void test_every_link_notation_is_parsed(void **state)
{
    (void)state;
    assert_string_equal(link_of("n1", "n2"), "n1<->n2");
    assert_string_equal(link_of("n1->n2", NULL), "n1->n2");
    assert_string_equal(link_of("n1<->n2", NULL), "n1<->n2");
    assert_string_equal(link_of("n1->*", NULL), "n1->*");
    assert_string_equal(link_of("*", "n2"), "*<->n2");
    assert_string_equal(link_of("a-b", "c.d_e"), "a-b<->c.d_e");
}

static void test_invalid_links_are_refused_with_advice(void **state)
{
    (void)state;
    assert_non_null(strstr(link_of("n1", NULL), "'n1' is not a link: write n1 n2"));
    assert_non_null(strstr(link_of("n1-", NULL), "quote it, as in 'n1->n2'"));
    assert_non_null(strstr(link_of("n1-", "n3"), "quote it"));
    assert_non_null(strstr(link_of("n1->n2", "n3"), "more than one link"));
    assert_non_null(strstr(link_of("n1", "n2->n3"), "more than one link"));
    struct target_link link;
    const char *const words[] = {"n1", "n2", "n3"};
    assert_int_equal(target_parse_link(words, 3, &link, &error), -EINVAL);
    assert_int_equal(target_parse_link(words, 0, &link, &error), -EINVAL);
    char name[RULESET_LINK_TEXT_MAX + 1];
    memset(name, 'x', sizeof(name));
    name[sizeof(name) - 1] = '\0';
    assert_non_null(strstr(link_of(name, "n2"), "at most 63"));
    name[RULESET_NAME_MAX] = '\0'; /* This is one byte too long for a name, but fits the buffer. */
    const char *const long_words[] = {name, "n2"};
    assert_int_equal(target_parse_link(long_words, 2, &link, &error), -EINVAL);
}

static const char *groups_of(const char *const words[], size_t count)
{
    static struct text text;
    json_t *groups;
    error = (struct error){0};
    if (target_parse_groups(words, count, &groups, &error))
        return error.message;
    text_clear(&text);
    target_format_groups(groups, &text);
    json_decref(groups);
    return text_get(&text);
}

#define GROUPS(...)                                                                                \
    groups_of((const char *const[]){__VA_ARGS__},                                                  \
              sizeof((const char *const[]){__VA_ARGS__}) / sizeof(const char *))

static void test_groups_parse_from_one_or_more_arguments(void **state)
{
    (void)state;
    const char *expected = "n1,n2 / n3,n4,n5";
    assert_string_equal(GROUPS("n1,n2 / n3,n4,n5"), expected);
    assert_string_equal(GROUPS("n1,n2", "/", "n3,n4,n5"), expected);
    assert_string_equal(GROUPS("n1,n2/n3,n4,n5"), expected);
    assert_string_equal(GROUPS("n1", "n2", "/", "n3", "n4", "n5"), expected);
    assert_string_equal(GROUPS("n1,", "n2/", "n3,n4,", "n5"), expected);
    assert_string_equal(GROUPS("a/b/c"), "a / b / c");
}

static void test_empty_or_single_groups_are_refused(void **state)
{
    (void)state;
    const char *empty = "a group is empty: write n1,n2 / n3,n4,n5";
    assert_string_equal(GROUPS("n1,n2"),
                        "a split needs at least two groups: write n1,n2 / n3,n4,n5");
    assert_string_equal(GROUPS("n1", "/"), empty);
    assert_string_equal(GROUPS("/n1"), empty);
    assert_string_equal(GROUPS("n1//n2"), empty);
    assert_string_equal(GROUPS(""), empty);
    assert_string_equal(GROUPS("n1 / ,"), empty);
}

static void test_a_fault_targets_either_a_link_or_a_route(void **state)
{
    (void)state;
    char place[128];
    const char *const words[] = {"n1", "n2"};
    struct arguments arguments = {0};
    json_t *body = json_object();
    assert_int_equal(target_parse_fault(&arguments, words, 2, body, place, sizeof(place), &error),
                     0);
    assert_string_equal(place, "n1<->n2");
    assert_string_equal(json_string_value(json_object_get(body, "link")), "n1<->n2");
    assert_int_equal(json_object_size(body), 1);
    json_decref(body);

    body = json_object();
    arguments = (struct arguments){.route = "r", .direction = "upstream"};
    assert_int_equal(target_parse_fault(&arguments, words, 0, body, place, sizeof(place), &error),
                     0);
    assert_string_equal(place, "route r upstream");
    assert_string_equal(json_string_value(json_object_get(body, "route")), "r");
    assert_string_equal(json_string_value(json_object_get(body, "direction")), "upstream");
    json_decref(body);

    body = json_object();
    arguments = (struct arguments){.route = "r"};
    assert_int_equal(target_parse_fault(&arguments, words, 0, body, place, sizeof(place), &error),
                     0);
    assert_string_equal(place, "route r");
    assert_string_equal(json_string_value(json_object_get(body, "direction")), "both");
    assert_int_equal(target_parse_fault(&arguments, words, 2, body, place, sizeof(place), &error),
                     -EINVAL);
    assert_non_null(strstr(error.message, "can't be combined"));
    arguments.direction = "sideways";
    assert_int_equal(target_parse_fault(&arguments, words, 0, body, place, sizeof(place), &error),
                     -EINVAL);
    arguments = (struct arguments){.direction = "upstream"};
    assert_int_equal(target_parse_fault(&arguments, words, 2, body, place, sizeof(place), &error),
                     -EINVAL);
    assert_non_null(strstr(error.message, "--direction needs --route"));
    json_decref(body);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_link_notation_is_parsed),
        cmocka_unit_test(test_invalid_links_are_refused_with_advice),
        cmocka_unit_test(test_groups_parse_from_one_or_more_arguments),
        cmocka_unit_test(test_empty_or_single_groups_are_refused),
        cmocka_unit_test(test_a_fault_targets_either_a_link_or_a_route),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
