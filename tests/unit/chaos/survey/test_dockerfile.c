#include "tests/lib/test.h"

#include <stdlib.h>

#include "chaos/survey/dockerfile.h"
#include "proxy/base/text.h"

static void the_base_is_that_of_the_stage_that_is_built(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        {"# FROM redis\r\nARG V=16\r\nfrom --platform=x postgres:$V\r\nCOPY a b\r\n", NULL,
         "postgres:16"},
        {"ARG BASE=debian TAG=\"7\"\nFROM ${BASE}:$TAG\nARG TAG=8\n", NULL, "redis:7"},
        {"FROM ${OTHER:-x}$BASEMENT$", NULL, "${OTHER:-x}$BASEMENT$"},
        {"FROM postgres AS tools\nFROM debian\n", NULL, "debian"},
        {"FROM postgres AS db\nFROM debian AS app\nCMD x\n", "db", "postgres"},
        {"FROM postgres AS db\nFROM debian\nFROM DB\n", NULL, "postgres"},
        {"FROM postgres\nCMD [\"backup\"]\n", NULL, "postgres [\"backup\"]"},
        {"FROM postgres AS db\nENTRYPOINT x\nFROM db\nCMD y", NULL, "postgres x\ny"},
        {"FROM postgres\nHEALTHCHECK --interval=5s \\ \r\n  CMD pg_isready", NULL, "postgres"},
        {"CMD x\nFROM", NULL, "none"},
        {"", "db", "none"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct dockerfile_stage stage = dockerfile_find_stage(
            cases[i][0], cases[i][1],
            &(struct experiment_words){(char *[]){(char[]){"BASE=redis"}}, 1});
        struct text found = {0};
        text_append(&found, "%s%s%s", stage.base ?: "none", stage.command ? " " : "",
                    stage.command ?: "");
        assert_string_equal(text_get(&found), cases[i][2]);
        text_free(&found);
        free(stage.base);
        free(stage.command);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_base_is_that_of_the_stage_that_is_built),
    };
    return cmocka_run_group_tests_name("dockerfile", tests, NULL, NULL);
}
