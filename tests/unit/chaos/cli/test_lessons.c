/* Checks the lesson files, and what `sever lesson` assumes about the header comments of their
 * experiments. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/cli/lessons.h"

static struct lesson_list list;

static void every_lesson_file_is_valid(void **state)
{
    (void)state;
    struct error error = {0};
    if (lessons_read((const char *)lesson_archive, &list, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    const struct lesson *half = lessons_find(&list, "half"),
                        *picture = lessons_find(&list, "picture");
    assert_string_equal(half->files[0].name, "half.yaml");
    assert_string_equal(half->arguments[1], "half-quorum");
    assert_int_equal(half->outcome, VERDICT_FAIL);
    assert_string_equal(picture->files[1].name, "cache.py");
    assert_true(picture->files[1].executable);
    assert_null(lessons_find(&list, "lease")); /* It has only a browser section. */
}

#define TERMINAL "experiment: a/b.yaml\nterminal: {summary: s, question: q, answer: a, "

static void lesson_errors_give_a_location_and_a_reason(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        {"1-x.yaml", "", "1-x.yaml:1:1: 'experiment' is missing"},
        {"1-x.yaml", "[a]", "'experiment' is missing"},
        {"1-x.yaml", "experiment: a/c.yaml", ":1:13: 'a/c.yaml' is not a file in examples/"},
        {"1-x.yaml", "experiment: a/b.yaml", "'terminal' or 'browser' is required"},
        {"1-x.yaml", "experiment: a/b.yaml\nbrowser: {titel: t}",
         ":2:11: 'titel' is not a known key"},
        {"1-x.yaml", "experiment: a/b.yaml\narguments: [[a]]", ":2:1: 'arguments' must be a list"},
        {"1-x.yaml", TERMINAL "verdict: }", "'verdict' must be text"},
        {"1-x.yaml", TERMINAL "verdict: maybe}", "'verdict' must be pass or fail"},
        {"1-x.yaml", TERMINAL "verdict: pass, files: [a,b,c,d,e,f]}", "at most 5"},
        {"1-x.yaml", TERMINAL "verdict: pass}\narguments: [1,2,3,4,5,6,7,8,9]", "at most 8"},
        {"1-x.yml", TERMINAL "verdict: pass}", "1-x.yml: name the file NUMBER-NAME.yaml"},
        {"1-all.yaml", TERMINAL "verdict: pass}", "unused name"},
    };
    static struct lesson_list bad;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char archive[512], text[ERROR_PLACE_MAX + ERROR_MESSAGE_MAX];
        struct error error = {0};
        snprintf(archive, sizeof(archive), "chaos/lessons/%s%c%s%cexamples/a/b.yaml%c#%c",
                 cases[i][0], 0, cases[i][1], 0, 0, 0);
        assert_int_equal(lessons_read(archive, &bad, &error), -EINVAL);
        lessons_free(&bad);
        if (!strstr(error_text(&error, text, sizeof(text)), cases[i][2]))
            fail_msg("expected \"%s\" in \"%s\"", cases[i][2], text);
    }
}

/* A header has a title, a scenario and "The lesson". The question is asked before the lesson. */
static void each_header_has_a_scenario_before_its_lesson(void **state)
{
    (void)state;
    for (size_t i = 0; i < list.count; i++) {
        const char *header = list.items[i].files[0].content;
        const char *scenario = strstr(header, "\n#\n"),
                   *lesson = strstr(header, "\n#\n# The lesson");
        if (!lesson || lesson == scenario)
            fail_msg("%s lacks a scenario or a paragraph 'The lesson'", list.items[i].name);
    }
}

/* A learner has no examples directory, only the lesson's own file. */
static void headers_refer_to_lessons_and_not_to_other_files(void **state)
{
    (void)state;
    for (size_t i = 0; i < list.count; i++) {
        const char *header = list.items[i].files[0].content, *end = strstr(header, "\nname: ");
        const char *own = list.items[i].example_name;
        char name[32];
        for (const char *at = header; (at = strstr(at, ".yaml")) && at < end; at++)
            if (strncmp(at - strcspn(own, "."), own, strlen(own)) != 0)
                fail_msg("%s refers to another file", list.items[i].name);
        for (const char *at = header; (at = strstr(at, "sever lesson ")); at++)
            if (sscanf(at, "sever lesson %31[a-z]", name) != 1 || !lessons_find(&list, name))
                fail_msg("%s refers to an unknown lesson: %.30s", list.items[i].name, at);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_lesson_file_is_valid), /* The tests of headers use its list. */
        cmocka_unit_test(lesson_errors_give_a_location_and_a_reason),
        cmocka_unit_test(each_header_has_a_scenario_before_its_lesson),
        cmocka_unit_test(headers_refer_to_lessons_and_not_to_other_files),
    };
    return cmocka_run_group_tests_name("lessons", tests, NULL, NULL);
}
