/* Tests cuts that heal before the event loop runs again. */
#include "tests/lib/backlog.h"
#include "tests/unit/proxy/datagram/rig.h"

#include <net/if.h>
#include <sys/ioctl.h>

/* Sends the round's number in both directions, and from a new client. */
static void send_round(struct rig *rig, const struct address *session, int stranger, int round)
{
    char text[16];
    snprintf(text, sizeof(text), "%d", round);
    send_text(rig->client, text);
    send_text_to(rig->server, text, session);
    send_text(stranger, text);
}

/* Checks that the next datagram belongs to this round. */
static void await_round(struct rig *rig, int fd, int round)
{
    char buffer[64], text[16];
    snprintf(text, sizeof(text), "%d", round);
    await(rig, take(fd, buffer, sizeof(buffer), NULL));
    assert_string_equal(buffer, text);
}

/* Checks that datagrams sent during a cut are dropped, and that later ones arrive. */
static void cut_and_heal(void)
{
    enum { ROUNDS = 300 };
    struct rig rig;
    struct address session;
    rig_open(&rig, (struct rig_options){0});
    rig_greet(&rig, &session);
    for (int round = 1; round <= ROUNDS; round++) {
        int strangers[2] = {rig_connect(&rig.route_address), rig_connect(&rig.route_address)};
        rig_cut(&rig, true, true);
        send_round(&rig, &session, strangers[0], -round);
        rig_heal(&rig);
        send_round(&rig, &session, strangers[1], round);
        await_round(&rig, rig.server, round);
        await_round(&rig, rig.server, round);
        await_round(&rig, rig.client, round);
        close(strangers[0]);
        close(strangers[1]);
    }
    assert_int_equal(rig_dropped(&rig, "a", "b", FAULT_CAUSE_CUT), 2 * ROUNDS);
    assert_int_equal(rig_dropped(&rig, "b", "a", FAULT_CAUSE_CUT), ROUNDS);
    rig_close(&rig);
}

static void even_the_shortest_cut_drops_datagrams(void **state)
{
    (void)state;
    cut_and_heal();
}

static void set_lo_up(void)
{
    struct ifreq request = {.ifr_name = "lo", .ifr_flags = IFF_UP | IFF_RUNNING};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(ioctl(fd, SIOCSIFFLAGS, &request), 0);
    close(fd);
}

/* These datagrams are sent during the cut, but reach the socket after the heal. */
static void a_cut_drops_datagrams_in_the_kernel_backlog(void **state)
{
    (void)state;
    if (unshare(CLONE_NEWNET | (geteuid() ? CLONE_NEWUSER : 0)))
        skip_because("this user cannot create a network namespace");
    set_lo_up();
    if (!backlog_begin("lo"))
        skip_because("packets cannot be steered to another processor here");
    cut_and_heal();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(even_the_shortest_cut_drops_datagrams),
        /* This test must be last, because the process stays in the new network namespace. */
        cmocka_unit_test(a_cut_drops_datagrams_in_the_kernel_backlog),
    };
    return cmocka_run_group_tests_name("short cuts", tests, NULL, NULL);
}
