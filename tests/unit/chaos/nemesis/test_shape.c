/* These tests check the properties of every partition shape for 1 to 64 nodes. */
#include "tests/lib/test.h"

#include <string.h>

#include "chaos/nemesis/shape.h"

enum { NODES = 64 };

static const char names[5][RULESET_NAME_MAX] = {"a", "b", "c", "d", "e"};

static struct shape draw(enum shape_kind kind, size_t count, uint64_t seed)
{
    struct shape shape = {.kind = kind, .inverted = seed % 2};
    shape_shuffle(&shape, count, &(struct random_stream){.key = seed});
    return shape;
}

/* Fills cut[from * node_count + to] for all pairs of nodes, and returns how many links are cut. */
static size_t shape_cut(const struct shape *shape, bool *cut)
{
    size_t count = shape->node_count, links = 0;
    for (size_t from = 0; from < count; from++)
        for (size_t to = 0; to < count; to++)
            links += cut[shape->row[from] * count + shape->row[to]] = shape_cuts(shape, from, to);
    return links;
}

/* Returns the set of nodes that this node can send to, as a bit mask. */
static uint64_t reached_by(const bool *cut, size_t count, size_t node)
{
    uint64_t set = 0;
    for (size_t to = 0; to < count; to++)
        set |= (uint64_t)!cut[node * count + to] << to;
    return set;
}

static size_t size_of(uint64_t set)
{
    return (size_t)__builtin_popcountll(set);
}

static void for_each_shape(void (*check)(struct shape shape, const bool *cut, size_t links))
{
    static bool cut[NODES * NODES];
    for (enum shape_kind kind = 0; kind < SHAPE_KINDS; kind++) {
        for (size_t count = 1; count <= NODES; count++) {
            for (uint64_t seed = 0; seed < 2; seed++) {
                struct shape shape = draw(kind, count, 2 * count + seed);
                size_t links = shape_cut(&shape, cut);
                assert_int_equal(links > 0, count >= shape_min_nodes(kind));
                if (links > 0)
                    check(shape, cut, links);
            }
        }
    }
}

static void check_one_way(struct shape shape, const bool *cut, size_t links)
{
    static bool half[NODES * NODES];
    size_t count = shape.node_count;
    shape.one_way = true;
    assert_int_equal(2 * shape_cut(&shape, half), links);
    for (size_t from = 0; from < count; from++)
        for (size_t to = 0; to < count; to++)
            assert_int_equal(half[from * count + to] + half[to * count + from],
                             cut[from * count + to]);
}

static void one_way_cuts_one_direction_of_each_link(void **state)
{
    (void)state;
    for_each_shape(check_one_way);
}

static void check_reach(struct shape shape, const bool *cut, size_t links)
{
    size_t count = shape.node_count, smallest = count, reach_all = 0, views = 0;
    (void)links;
    for (size_t node = 0; node < count; node++) {
        uint64_t set = reached_by(cut, count, node);
        size_t first = 0;
        while (reached_by(cut, count, first) != set)
            first++;
        views += first == node;
        reach_all += size_of(set) == count;
        smallest = size_of(set) < smallest ? size_of(set) : smallest;
    }
    assert_int_equal(reach_all, shape.kind == SHAPE_BRIDGE);
    assert_int_equal(views, shape.kind == SHAPE_RING ? count : shape.kind == SHAPE_BRIDGE ? 3 : 2);
    if (shape.kind == SHAPE_ONE || (shape.kind == SHAPE_MINORITY_THIRD && count <= 3))
        assert_int_equal(smallest, 1);
    else if (shape.kind == SHAPE_MINORITY_THIRD)
        assert_true(3 * smallest < count && 3 * (smallest + 1) >= count);
    else if (shape.kind == SHAPE_HALVES)
        assert_int_equal(smallest, count / 2);
    else if (shape.kind == SHAPE_BRIDGE)
        assert_int_equal(smallest, (count + 1) / 2);
    else
        assert_in_range(smallest, count / 2 + 1, count / 2 + 2);
}

static void each_shape_has_the_expected_connectivity(void **state)
{
    (void)state;
    for_each_shape(check_reach);
}

static void the_seed_determines_the_node_order(void **state)
{
    uint64_t isolated = 0;
    (void)state;
    for (uint64_t seed = 0; seed < 100; seed++) {
        struct shape shape = draw(SHAPE_ONE, 5, seed), again = draw(SHAPE_ONE, 5, seed);
        assert_memory_equal(shape.row, again.row, 5);
        isolated |= UINT64_C(1) << shape.row[0];
    }
    assert_int_equal(size_of(isolated), 5);
}

static void shapes_are_converted_to_descriptions_and_cut_links(void **state)
{
    static const struct {
        enum shape_kind kind;
        bool one_way, inverted;
        size_t links;
        const char *text;
    } cases[] = {
        {SHAPE_ONE, false, false, 8, "c | a e b d"},
        {SHAPE_ONE, true, true, 4, "c a e b can't reach d"},
        {SHAPE_HALVES, true, false, 6, "c a can't reach e b d"},
        {SHAPE_BRIDGE, false, false, 8, "c a | b d, bridged by e"},
        {SHAPE_RING, false, false, 10, "a ring of majorities, c a e b d"},
        {SHAPE_RING, true, false, 5, "a one-way ring of majorities, c a e b d"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct shape shape = {
            cases[i].kind, cases[i].one_way, cases[i].inverted, 5, {2, 0, 4, 1, 3}};
        struct ruleset_partition partition = {0};
        struct text text = {0};
        bool cut[5 * 5];
        shape_describe(&shape, names, &text);
        assert_string_equal(text_get(&text), cases[i].text);
        shape_add_links(&shape, names, &partition);
        assert_int_equal(partition.link_count, cases[i].links);
        assert_int_equal(shape_cut(&shape, cut), cases[i].links);
        for (size_t k = 0; k < partition.link_count; k++) {
            struct ruleset_link link = ruleset_partition_link(&partition, k);
            assert_true(cut[(link.from[0] - 'a') * 5 + link.to[0] - 'a']);
        }
        ruleset_partition_free(&partition);
        text_free(&text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_way_cuts_one_direction_of_each_link),
        cmocka_unit_test(each_shape_has_the_expected_connectivity),
        cmocka_unit_test(the_seed_determines_the_node_order),
        cmocka_unit_test(shapes_are_converted_to_descriptions_and_cut_links),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
