/* Tests what --virtual refuses. There is never a kernel beside this program. */
#include <string.h>

#include "chaos/run/guest/virtual.h"
#include "proxy/base/platform.h"
#include "tests/lib/test.h"

static void assert_refused(const struct run_context *context, const char *advice)
{
    struct error error = {0};
    assert_compare(run_virtual_check(&context->experiment, &context->options, &error), <, 0);
    if (!strstr(error.message, advice))
        fail_msg("'%s' lacks '%s'", error.message, advice);
}

static void each_refusal_says_what_to_do(void **state)
{
    (void)state;
    static struct run_context context;
    assert_int_equal(run_virtual_check(&context.experiment, &context.options, NULL), 0);
    context.options.virtual.memory_bytes = 1 << 30;
    assert_refused(&context, "needs --virtual");
    context.options.mode = CLUSTER_MODE_VIRTUAL;
    assert_refused(&context, PLATFORM_HAS_VIRTUAL_TIME ? "run 'make virtual'" : "run in real time");
    context.options.hold = true;
    assert_refused(&context, PLATFORM_HAS_VIRTUAL_TIME ? "sever debug" : "run in real time");
    context.experiment.cluster.network = EXPERIMENT_KUBERNETES;
    assert_refused(&context, "adopts its nodes");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_refusal_says_what_to_do)};
    return cmocka_run_group_tests_name("virtual", tests, NULL, NULL);
}
