/* The tree of all logs decides which memberships can be in force together. */
#include "tests/lib/test.h"

#include "chaos/sim/raft_tree.h"
#include "proxy/base/array.h"

static void add_membership(struct raft_tree *tree, uint64_t index, uint64_t term, uint64_t voters)
{
    ARRAY_APPEND(tree->memberships, tree->membership_count,
                 (struct tree_membership){index, term, voters, voters, {0}});
}

static void elect(struct raft_tree *tree, uint64_t term, uint64_t base, uint64_t base_term)
{
    ARRAY_APPEND(tree->branches, tree->branch_count,
                 (struct tree_branch){.term = term, .base = base, .base_term = base_term});
}

static void commit(struct raft_tree *tree, uint64_t term)
{
    ARRAY_APPEND(tree->commits, tree->commit_count, (struct tree_commit){term, term, 0});
}

/* The leader of term 1 has committed one entry. */
static struct raft_tree *create(uint64_t founders)
{
    struct raft_tree *tree = memory_allocate_zeroed(1, sizeof(*tree));
    add_membership(tree, 0, 0, founders);
    elect(tree, 1, 0, 0);
    commit(tree, 1);
    return tree;
}

static const struct tree_membership *find_rival(const struct raft_tree *tree)
{
    return raft_tree_find_rival(tree, tree->membership_count - 1);
}

static void two_additions_are_safe_only_if_the_first_is_committed(void **state)
{
    (void)state;
    struct raft_tree *tree = create(0x07);
    add_membership(tree, 2, 1, 0x0f);
    assert_null(find_rival(tree));
    add_membership(tree, 3, 1, 0x1f);
    assert_ptr_equal(find_rival(tree), &tree->memberships[0]);
    commit(tree, 1);
    assert_null(find_rival(tree));
    raft_tree_free(tree);
}

static void two_changes_whose_majorities_always_overlap_are_safe(void **state)
{
    (void)state;
    struct raft_tree *tree = create(0x0f);
    add_membership(tree, 2, 1, 0x07);
    add_membership(tree, 3, 1, 0x03);
    assert_null(find_rival(tree));
    raft_tree_free(tree);
}

/* This is Ongaro's example of 2015. */
static void a_commit_in_a_later_term_ends_a_competing_change(void **state)
{
    (void)state;
    struct raft_tree *tree = create(0x0f);
    add_membership(tree, 2, 1, 0x1f);
    elect(tree, 2, 1, 1);
    add_membership(tree, 3, 2, 0x0e);
    assert_ptr_equal(find_rival(tree), &tree->memberships[1]);
    assert_int_equal(raft_tree_find_membership(tree, 1, 3), 1);
    assert_int_equal(raft_tree_find_membership(tree, 2, 2), 0);
    assert_int_equal(raft_tree_find_membership(tree, 2, 3), 2);
    commit(tree, 2);
    assert_null(find_rival(tree));
    raft_tree_free(tree);
}

static void another_incarnation_is_another_voter(void **state)
{
    (void)state;
    struct raft_tree *tree = create(0x07);
    add_membership(tree, 2, 1, 0x07);
    assert_null(find_rival(tree));
    tree->memberships[1].incarnations[2] = 77;
    assert_non_null(find_rival(tree));
    raft_tree_free(tree);
}

static void a_forgotten_term_leaves_no_branch_and_no_membership(void **state)
{
    (void)state;
    struct raft_tree *tree = create(0x01);
    elect(tree, 2, 1, 1);
    add_membership(tree, 3, 2, 0x02);
    raft_tree_forget_term(tree, 2, 1);
    assert_non_null(raft_tree_find_rival(tree, 0));
    raft_tree_forget_term(tree, 2, 0);
    assert_null(raft_tree_find_branch(tree, 2));
    elect(tree, 2, 1, 1);
    assert_int_equal(raft_tree_find_membership(tree, 2, 3), 0);
    assert_null(raft_tree_find_rival(tree, 0));
    raft_tree_free(tree);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_additions_are_safe_only_if_the_first_is_committed),
        cmocka_unit_test(two_changes_whose_majorities_always_overlap_are_safe),
        cmocka_unit_test(a_commit_in_a_later_term_ends_a_competing_change),
        cmocka_unit_test(another_incarnation_is_another_voter),
        cmocka_unit_test(a_forgotten_term_leaves_no_branch_and_no_membership),
    };
    return cmocka_run_group_tests_name("chaos/sim/raft_tree", tests, NULL, NULL);
}
