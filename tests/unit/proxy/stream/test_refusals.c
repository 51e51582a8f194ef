/* Tests the reporting of sockets whose filter the kernel refuses for lack of memory. */
#include "tests/unit/proxy/stream/network.h"
#include "tests/unit/proxy/stream/rig.h"

#include "proxy/io/filter.h"

static void set_loss(struct rig *rig)
{
    struct ruleset_fault loss = rig_fault("loss", RULESET_LOSS);
    loss.loss.probability_ppb = 1000;
    rig_set_fault(rig, &loss);
}

static void expect_refused(const struct rig *rig, unsigned sockets)
{
    assert_int_equal(fault_counter_get(&rig_route(rig)->unfiltered), sockets);
    assert_int_equal(fault_counter_get(&rig->counters->unfiltered), sockets);
}

static void refused_socket_filters_are_counted(void **state)
{
    (void)state;
    struct rig rig;
    struct rig_options options = {.connections_max = 4, .pool_bytes = 64 << 20, .filters = true};
    int client, server;
    if (filter_allowed() < 0)
        skip_because("socket filters are refused here");
    network_enter();
    if (!network_set("core/optmem_max", "1"))
        skip_because("net.core.optmem_max is the machine's (before Linux 6.9)");
    rig_open_with(&rig, &options);
    rig_pair(&rig, &client, &server);
    expect_refused(&rig, 0);
    for (int cut = 0; cut < 2; cut++) {
        if (cut)
            rig_cut(&rig, "cut", true, true);
        else
            set_loss(&rig);
        expect_refused(&rig, 3); /* the listener and the connection's two sockets */
        if (cut)
            rig_heal(&rig, "cut");
        else
            rig_remove_fault(&rig, "loss");
        expect_refused(&rig, 0);
    }
    rig_cut(&rig, "cut", true, true);
    assert_true(network_set("core/optmem_max", "20480"));
    rig_apply(&rig); /* This retries the filters. */
    expect_refused(&rig, 0);
    assert_true(network_set("core/optmem_max", "1"));
    rig_heal(&rig, "cut");
    rig_cut(&rig, "cut", true, true);
    expect_refused(&rig, 3);
    close(client);
    close(server);
    rig_heal(&rig, "cut");
    await(&rig, stream_plane_open(rig.plane) == 0);
    expect_refused(&rig, 0);
    rig_close(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(refused_socket_filters_are_counted),
    };
    return cmocka_run_group_tests_name("proxy/stream refusals", tests, NULL, NULL);
}
