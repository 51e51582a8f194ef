/* What `sever lesson` assumes about the header comments of its experiments. */
#include "tests/lib/test.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "chaos/cli/lessons.h"

/* A header has a title, a scenario and "The lesson". The question is asked before the lesson. */
static void each_header_has_a_scenario_before_its_lesson(void **state)
{
    (void)state;
    for (size_t i = 0; i < lesson_count; i++) {
        const char *header = lessons[i].files[0].content;
        const char *scenario = strstr(header, "\n#\n"),
                   *lesson = strstr(header, "\n#\n# The lesson");
        if (!lesson || lesson == scenario)
            fail_msg("%s lacks a scenario or a paragraph 'The lesson'", lessons[i].name);
    }
}

static bool is_lesson(const char *name)
{
    for (size_t i = 0; i < lesson_count; i++)
        if (strcmp(lessons[i].name, name) == 0)
            return true;
    return false;
}

/* A learner has no examples directory, only the lesson's own file. */
static void headers_refer_to_lessons_and_not_to_other_files(void **state)
{
    (void)state;
    for (size_t i = 0; i < lesson_count; i++) {
        const char *header = lessons[i].files[0].content, *end = strstr(header, "\nname: ");
        const char *own = lessons[i].files[0].name;
        char name[32];
        for (const char *at = header; (at = strstr(at, ".yaml")) && at < end; at++)
            if (strncmp(at - strcspn(own, "."), own, strlen(own)) != 0)
                fail_msg("%s refers to another file", lessons[i].name);
        for (const char *at = header; (at = strstr(at, "sever lesson ")); at++)
            if (sscanf(at, "sever lesson %31[a-z]", name) != 1 || !is_lesson(name))
                fail_msg("%s refers to an unknown lesson: %.30s", lessons[i].name, at);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_header_has_a_scenario_before_its_lesson),
        cmocka_unit_test(headers_refer_to_lessons_and_not_to_other_files),
    };
    return cmocka_run_group_tests_name("lessons", tests, NULL, NULL);
}
