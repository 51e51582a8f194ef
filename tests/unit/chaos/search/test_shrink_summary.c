#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "chaos/search/shrink.h"

static void assert_reason(bool is_cut_short, const char *reason)
{
    char output[2000] = "";
    json_t *summary = json_pack("{s:b, s:b, s:b}", "reproduced", true, "needs_faults", true,
                                "control_cut_short", is_cut_short);
    FILE *file = tmpfile();
    assert_non_null(file);
    fflush(stdout);
    int saved = dup(STDOUT_FILENO);
    dup2(fileno(file), STDOUT_FILENO);
    shrink_print(summary);
    fflush(stdout);
    dup2(saved, STDOUT_FILENO);
    close(saved);
    assert_compare(pread(fileno(file), output, sizeof(output) - 1, 0), >, 0);
    assert_non_null(strstr(output, reason));
    fclose(file);
    json_decref(summary);
}

static void a_missing_control_run_is_explained(void **state)
{
    (void)state;
    assert_reason(true, "without its faults, because the work was cut short");
    assert_reason(false, "without its faults, because its steps or its seed");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_missing_control_run_is_explained)};
    return cmocka_run_group_tests_name("summary of shrinking", tests, NULL, NULL);
}
