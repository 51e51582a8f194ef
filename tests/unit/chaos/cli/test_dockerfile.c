#include "tests/lib/test.h"

#include <stdlib.h>

#include "chaos/cli/dockerfile.h"

static void the_base_is_that_of_the_stage_that_is_built(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        {"# FROM redis\r\nARG V=16\r\nfrom --platform=x postgres:$V\r\nCOPY a b\r\n", NULL,
         "postgres:$V"},
        {"FROM postgres AS tools\nFROM debian\n", NULL, "debian"},
        {"FROM postgres AS db\nFROM debian AS app\nCMD x\n", "db", "postgres"},
        {"FROM postgres AS db\nFROM debian\nFROM DB\n", NULL, "postgres"},
        {"FROM postgres\nCMD [\"backup\"]\n", NULL, "none"},
        {"FROM postgres AS db\nENTRYPOINT x\nFROM db", NULL, "none"},
        {"CMD x\nFROM", NULL, "none"},
        {"", "db", "none"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *base = dockerfile_find_base(cases[i][0], cases[i][1]);
        assert_string_equal(base ?: "none", cases[i][2]);
        free(base);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_base_is_that_of_the_stage_that_is_built),
    };
    return cmocka_run_group_tests_name("dockerfile", tests, NULL, NULL);
}
