/* Imitates network plugins, such as Cilium, that take packets past nftables on a pod's host. */
#include "tests/integration/severd/adopt_fixture.h"

#include <sys/personality.h>

#include "proxy/adopt/hook.h"
#include "proxy/base/kernel.h"
#include "tests/integration/severd/adopt_hosts.h"

/* Adopts the pods a and b, and duplicates every packet that they receive. */
static void start_host(void)
{
    make_hosts(true);
    network.rootless = false;
    visit(HOST);
    severd_start(&severd, "2", (const char *[]){"--cluster-member", "--adopt-by=nftables", NULL});
    visit(HOME);
    severd_send(&severd, "POST", "/v1/adopted", json_pack("{s:[ss]}", "targets", "a", "b"));
    for (enum place pod = A; pod <= B; pod++)
        severd_send(&severd, "POST", "/v1/faults",
                    json_pack("{s:s, s:s, s:i}", "type", "duplicate", "link", link_of(WORLD, pod),
                              "probability", 1));
}

static void add_plugin(const char *family, const char *hook, const char *rule)
{
    visit(HOST);
    must(words("nft 'table %s plugin { chain first { type filter hook %s priority -600; %s; }; }'",
               family, hook, rule));
    visit(HOME);
}

static bool is_reported(enum place pod)
{
    return strstr(json_string_value(json_object_get(node_of(pod), "bypass")), "passing nftables");
}

/* The mark lets a packet skip a hook on the host's end of the veth, as bpf_redirect_peer does. */
static void a_packet_that_skips_the_host_meets_its_fault(void **state)
{
    (void)state;
    if (!network.root || !kernel_is_from(5, 19))
        skip_because("such a plugin needs root, and its imitation needs Linux 5.19");
    start_host();
    visit(HOST);
    uint32_t mark = hook_mark((int)if_nametoindex("to-a"), PACKET_IN, HOOK_PASSED);
    add_plugin("ip", "forward", words("oifname to-a meta mark set %u", mark));
    expect_copies_at(C, A, pod_address(A, 4), 2);
    assert_false(is_reported(A));
}

static void a_pod_with_a_user_namespace_is_covered_too(void **state)
{
    network.rootless = true;
    a_packet_that_skips_the_host_meets_its_fault(state);
}

static void a_plugin_that_takes_outgoing_frames_is_reported_on_an_old_kernel(void **state)
{
    (void)state;
    if (!network.root || personality(UNAME26) < 0)
        skip_because("only root can imitate a kernel before Linux 5.19");
    start_host();
    add_plugin("netdev", "ingress device to-a", "drop");
    await(is_reported(A));
    assert_false(is_reported(B));
}

int main(int argc, char **argv)
{
#define TEST(name) cmocka_unit_test_teardown(name, end_all)
    const struct CMUnitTest tests[] = {
        TEST(a_packet_that_skips_the_host_meets_its_fault),
        TEST(a_pod_with_a_user_namespace_is_covered_too),
        TEST(a_plugin_that_takes_outgoing_frames_is_reported_on_an_old_kernel),
    };
    (void)argc;
    network_begin(argv[0]);
    return cmocka_run_group_tests_name("plugins", tests, NULL, NULL);
}
