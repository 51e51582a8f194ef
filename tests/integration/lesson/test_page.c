/* Tests lessons and the HTML report of a real run. tests/browser tests the rendering. */
#include "tests/integration/lib/sever.h"

#define RUN "sever-results/lesson-half/run"

/* The lesson demonstrates a split brain, so it succeeds although its run fails. */
static void a_lesson_is_played(void **state)
{
    (void)state;
    struct text output = {0}, command = {0};
    text_append(&command, "cd %s && exec %s lesson half", test_directory, sever);
    const char *argv[] = {"sh", "-c", text_get(&command), NULL};
    expect_code(child_run(argv, NULL, "", &output), PASS, &output);
    const char *event_log =
        strstr(text_get(&output), "A partition isolates the leader of three servers.\n");
    const char *question = strstr(text_get(&output), "\nOne server is isolated, and all three");
    const char *answer = strstr(text_get(&output), "\nEach side had a leader");
    assert_true(strstr(text_get(&output), "\nThe lesson") >
                strstr(text_get(&output), "\nverdict: "));
    assert_true(event_log && question && answer && event_log < question && question < answer);
    text_free(&command);
    text_free(&output);
}

/* /proc is not writable, so each lesson ends at once. */
static void all_lessons_are_tried_though_one_cannot_run(void **state)
{
    (void)state;
    struct text output = {0};
    const char *argv[] = {"sh", "-c", "cd /proc && exec \"$0\" lesson all", sever, NULL};
    expect_code(child_run(argv, NULL, "", &output), CANNOT_RUN, &output);
    assert_non_null(strstr(text_get(&output), "Lesson 1 of "));
    assert_non_null(strstr(text_get(&output), "\nLesson 20 of "));
    text_free(&output);
}

/* The lesson must consume only the first of two typed lines, and leave the second for the shell. */
static void a_lesson_waits_for_a_guess_on_a_terminal(void **state)
{
    (void)state;
    struct text output = {0}, command = {0};
    child_needs("script");
    text_append(&command, "cd %s; %s lesson hybrid; read -r left; echo \"left: $left\"",
                test_directory, sever);
    const char *argv[] = {"script", "-qec", text_get(&command), "/dev/null", NULL};
    const char *environment[] = {"SHELL=/bin/sh", NULL};
    expect_code(child_run(argv, environment, "a guess\nthe rest\n", &output), 0, &output);
    const char *prompt = strstr(text_get(&output), "Make a guess, then press Enter.");
    assert_non_null(prompt);
    assert_non_null(strstr(prompt, "verdict: "));
    assert_non_null(strstr(prompt, "left: the rest"));
    text_free(&command);
    text_free(&output);
}

static void the_html_report_can_be_rebuilt_from_the_run_directory(void **state)
{
    (void)state;
    char path[256];
    struct text output = {0};
    char *before = read_file(RUN, "report.html");
    assert_non_null(strstr(before, "<b>Fail</b>: "));
    assert_non_null(strstr(before, "<span data-at=")); /* logs have times */
    assert_non_null(strstr(before, "<br>Each side had a leader"));
    assert_non_null(strstr(before, "is meant to fail"));
    assert_int_equal(unlink(path_of(path, sizeof(path), RUN, "report.html")), 0);
    const char *argv[] = {sever, "report", path_of(path, sizeof(path), RUN, ""), NULL};
    struct child child;
    child_start(&child, argv, NULL);
    expect_code(child_finish(&child, &output), PASS, &output);
    char *after = read_file(RUN, "report.html");
    assert_string_equal(after, before);
    free(before);
    free(after);
    text_free(&output);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lesson_is_played),
        cmocka_unit_test(all_lessons_are_tried_though_one_cannot_run),
        cmocka_unit_test(the_html_report_can_be_rebuilt_from_the_run_directory),
        cmocka_unit_test(a_lesson_waits_for_a_guess_on_a_terminal),
    };
    return cmocka_run_group_tests_name("page", tests, sever_set_up, sever_tear_down);
}
