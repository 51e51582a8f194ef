#include "tests/lib/test.h"

#include <errno.h>
#include <string.h>
#include <sys/resource.h>

#include "chaos/cluster/internal.h"
#include "chaos/experiment/experiment.h"

static struct experiment with_clients(unsigned clients, enum experiment_network network)
{
    return (struct experiment){.workload.clients = clients, .cluster.network = network};
}

static void set_limit(rlim_t soft, rlim_t hard)
{
    const struct rlimit limit = {soft, hard};
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
}

static rlim_t soft_limit(void)
{
    struct rlimit limit;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    return limit.rlim_cur;
}

/* A hard limit cannot be raised again, so the cases with the higher one come first. */
static void many_clients_raise_the_file_limit_or_are_refused(void **state)
{
    (void)state;
    struct error error = {0};
    struct experiment few = with_clients(100, EXPERIMENT_ROUTES);
    struct experiment many = with_clients(1000, EXPERIMENT_ROUTES);
    struct experiment all = with_clients(EXPERIMENT_CLIENTS_MAX, EXPERIMENT_ROUTES);
    set_limit(1024, 4096);
    assert_int_equal(cluster_raise_file_limit(&few, &error), 0);
    assert_int_equal(soft_limit(), 1024);
    assert_int_equal(cluster_raise_file_limit(&many, &error), 0);
    assert_int_equal(soft_limit(), 4096);
    assert_int_equal(cluster_raise_file_limit(&all, &error), -EMFILE);
    assert_string_equal(error.place, "workload.clients");
    assert_non_null(strstr(error.message, "use at most 1536"));

    set_limit(1024, 1024);
    struct experiment lab = with_clients(512, EXPERIMENT_LAB);
    struct experiment routes = with_clients(512, EXPERIMENT_ROUTES);
    assert_int_equal(cluster_raise_file_limit(&lab, &error), 0);
    assert_int_equal(cluster_raise_file_limit(&routes, &error), -EMFILE);
    assert_non_null(strstr(error.message, "use at most 256"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(many_clients_raise_the_file_limit_or_are_refused),
    };
    return cmocka_run_group_tests_name("chaos/cluster/limits", tests, NULL, NULL);
}
