/* In g-counter and pn-counter, each final read must be the sum of all acknowledged additions and
 * any subset of the indeterminate ones. Earlier reads may return anything. */
#include "chaos/maelstrom/world.h"

enum { READ, ADD };
enum { DELTA_MAX = 5 }; /* Deltas range from -5 (0 for g-counter) to 4. */

struct sums {
    int64_t acknowledged, least;
    size_t span, changes;
    bool *possible; /* span + 1 flags, indexed by sum - least */
};

static void send_request(struct maelstrom *test, struct maelstrom_client *client)
{
    bool grows = test->workload == &maelstrom_g_counter;
    /* Maelstrom filters out negative deltas, which makes additions rarer. */
    if (maelstrom_draw(test, grows ? 3 : 2) == 0)
        maelstrom_request(client, ADD, "\"delta\":%d",
                          DELTA_MAX - 1 -
                              (int)maelstrom_draw(test, grows ? DELTA_MAX : 2 * DELTA_MAX));
    else
        maelstrom_request(client, READ, "%s", "");
}

/* Allows up to `count` additions of `step`. Bundles of 1, 2, 4, ... cover every such number. */
static void allow_steps(struct sums *sums, size_t step, size_t count)
{
    for (size_t bundle = 1; count > 0; count -= bundle, bundle *= 2) {
        bundle = bundle < count ? bundle : count;
        for (size_t sum = sums->span; sum >= bundle * step; sum--)
            sums->possible[sum] |= sums->possible[sum - bundle * step];
    }
}

/* Finds the possible sums. Relative to the lowest, an omitted subtraction is an addition. */
static struct sums find_sums(const struct maelstrom *test)
{
    struct sums sums = {0};
    size_t open[DELTA_MAX + 1] = {0};
    for (size_t i = 0; i < test->operation_count; i++) {
        int64_t delta = maelstrom_request_integer(&test->operations[i], "delta");
        if (test->operations[i].outcome == HISTORY_OK) {
            sums.acknowledged += delta;
            sums.changes += delta != 0;
        } else {
            sums.least += delta < 0 ? delta : 0;
            sums.span += (size_t)imaxabs(delta);
            open[imaxabs(delta)]++;
        }
    }
    sums.least += sums.acknowledged;
    sums.possible = memory_allocate_zeroed(sums.span + 1, sizeof(bool));
    sums.possible[0] = true;
    for (size_t step = 1; step <= DELTA_MAX; step++)
        allow_steps(&sums, step, open[step]);
    return sums;
}

static void check(struct maelstrom *test)
{
    struct sums sums = find_sums(test);
    for (size_t i = 0; i < test->operation_count; i++) {
        const struct maelstrom_operation *read = &test->operations[i];
        uint64_t above = (uint64_t)raw_integer(read->result, 0) - (uint64_t)sums.least;
        if (!read->last || read->outcome != HISTORY_OK ||
            (above <= sums.span && sums.possible[above]))
            continue;
        if (maelstrom_conclude(
                test, CHECK_FAIL,
                "%s reads %.*s at the end, but the acknowledged additions sum to %" PRId64 "%s",
                maelstrom_node_name(test, read->node), RAW_PRINT(read->result), sums.acknowledged,
                sums.span ? ", and the indeterminate ones can't explain the difference" : ""))
            maelstrom_blame(test, i);
    }
    maelstrom_need_last_reads(test);
    if (sums.changes == 0)
        maelstrom_conclude(test, CHECK_UNKNOWN, "not tested: nothing was added");
    maelstrom_conclude(
        test, CHECK_PASS, "every final read returned the acknowledged sum, %" PRId64 "%s",
        sums.acknowledged, sums.span ? ", allowing for indeterminate additions" : "");
    free(sums.possible);
}

#define COUNTER(called)                                                                            \
    {                                                                                              \
        .name = called,                                                                            \
        .functions = {{"read", "value", raw_is_integer, "an integer", .reads = true},              \
                      {.type = "add", .never_fails = true}},                                       \
        .send_request = send_request,                                                              \
        .send_final = maelstrom_read_last,                                                         \
        .check = check,                                                                            \
    }
const struct maelstrom_workload maelstrom_g_counter = COUNTER("g-counter");
const struct maelstrom_workload maelstrom_pn_counter = COUNTER("pn-counter");
