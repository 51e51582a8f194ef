#include <string.h>

#include "chaos/check/liveness/silence.h"
#include "tests/lib/test.h"

enum { NODES = 3, A_TO_B = 1, A_TO_C = 2, C_TO_B = 7 };
#define AT(sample) ((uint64_t)(1 + (sample)) * SILENCE_SAMPLE_NS)
static struct silence_link links[NODES * NODES];

/* Each character is one sample, and a digit is the number of packets since the last one. */
static const struct silence_link *draw(size_t index, const char *picture)
{
    uint64_t total = 0;
    links[index].count = 0;
    for (size_t i = 0; picture[i]; i++)
        silence_note(&links[index], AT(i),
                     total += picture[i] == '.' ? 0 : (uint64_t)(picture[i] - '0'));
    return &links[index];
}

static bool is_steady(const char *picture)
{
    return silence_find_pause_ns(draw(A_TO_B, picture), AT(strlen(picture)));
}

static void only_traffic_that_recurs_until_the_fault_is_steady(void **state)
{
    (void)state;
    assert_true(is_steady("111"));
    assert_true(is_steady("1....1....1...."));
    assert_false(is_steady("9999......"));
    assert_false(is_steady("......"));
    assert_true(is_steady("999999999......999999999....."));
    assert_false(is_steady("99...."));
    assert_true(silence_is_too_early(&links[A_TO_B], AT(5)));
    assert_false(silence_is_too_early(&links[A_TO_B], AT(50)));
}

/* The fault lasts from sample 5 to sample 8. */
static enum silence_state judge(const char *picture)
{
    const struct silence_link *link = draw(A_TO_B, picture);
    return silence_judge(link, silence_find_pause_ns(link, AT(5)), AT(8), AT(strlen(picture)));
}

static void a_link_recovers_late_but_not_by_one_last_packet(void **state)
{
    (void)state;
    assert_int_equal(judge("11111....111"), SILENCE_BUSY);
    assert_int_equal(judge("11111..............................1"), SILENCE_BUSY);
    assert_int_equal(judge("11111....9"), SILENCE_UNDECIDED);
    assert_int_equal(judge("11111....9.........."), SILENCE_SILENT);
    assert_int_equal(judge("11111....1111111.........."), SILENCE_SILENT);
}

static bool has_moved(const node_set *peers, const char *a_to_c, const char *c_to_b)
{
    const struct silence_network network = {links, NODES, .end_ns = AT(15)};
    draw(A_TO_B, "11111...........");
    draw(A_TO_C, a_to_c);
    draw(C_TO_B, c_to_b);
    return silence_has_moved(&network, peers,
                             &(struct silence_loss){0, 1, AT(4), AT(5), AT(15), .pause_ns = AT(2)});
}

static void work_moves_only_to_a_peer_that_does_more_than_before(void **state)
{
    (void)state;
    static const node_set none[] = {1, 2, 4}, replicas[] = {1, 6, 6}, workers[] = {5, 2, 5},
                          members[] = {7, 7, 7};
    static const char *const same = "1111111111111111", *const begins = ".......111111111";
    assert_true(has_moved(replicas, begins, ""));
    assert_true(has_moved(replicas, "1111122222222222", ""));
    assert_true(has_moved(workers, "", begins));
    assert_true(has_moved(members, same, same));
    assert_false(has_moved(none, begins, ""));
    assert_false(has_moved(replicas, ".....111........", ""));
    assert_false(has_moved(workers, "", same));
    assert_false(has_moved(members, same, ""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_traffic_that_recurs_until_the_fault_is_steady),
        cmocka_unit_test(a_link_recovers_late_but_not_by_one_last_packet),
        cmocka_unit_test(work_moves_only_to_a_peer_that_does_more_than_before),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
