/* This file holds what the checkers share: verdicts and the sides of a partition. */
#include "chaos/check/check.h"

#include <assert.h>

/* Nodes on one side are joined by a chain of links that are open both ways. */
uint8_t check_side_of_group(node_set group, const uint8_t *membership, size_t count)
{
    size_t inside[CHECK_NON_VOTER + 1] = {0}, outside[CHECK_NON_VOTER + 1] = {0};
    for (size_t i = 0; i < count; i++)
        (node_set_has(group, i) ? inside : outside)[membership[i]]++;
    if (inside[CHECK_MEMBER] > outside[CHECK_MEMBER] + outside[CHECK_MAYBE_MEMBER])
        return CHECK_SIDE_MAJORITY;
    return inside[CHECK_MEMBER] + inside[CHECK_MAYBE_MEMBER] <= outside[CHECK_MEMBER]
               ? CHECK_SIDE_MINORITY
               : CHECK_SIDE_NONE;
}

static uint8_t side_of_non_voter(const bool *cut, const uint8_t *membership, size_t count,
                                 const uint8_t *side, size_t node)
{
    for (size_t other = 0; other < count; other++)
        if (membership[other] == CHECK_MEMBER && side[other] == CHECK_SIDE_MAJORITY &&
            !cut[node * count + other] && !cut[other * count + node])
            return CHECK_SIDE_MAJORITY;
    return CHECK_SIDE_MINORITY;
}

void check_sides(const bool *cut, node_set alive, const uint8_t *membership, size_t count,
                 uint8_t *side)
{
    node_set unvisited = 0;
    assert(count <= RULESET_NODES_MAX);
    for (size_t i = 0; i < count; i++) {
        node_set_put(&unvisited, i, node_set_has(alive, i) && check_may_vote(membership[i]));
        side[i] = CHECK_SIDE_NONE;
    }
    for (size_t first = 0; first < count; first++) {
        if (!node_set_has(unvisited, first))
            continue;
        node_set component = 0;
        uint8_t found[RULESET_NODES_MAX] = {(uint8_t)first};
        size_t size = 1;
        unvisited &= ~node_set_of(first);
        for (size_t k = 0; k < size; k++) {
            size_t here = found[k];
            component |= node_set_of(here);
            for (size_t other = 0; other < count; other++) {
                if (!node_set_has(unvisited, other) || cut[here * count + other] ||
                    cut[other * count + here])
                    continue;
                unvisited &= ~node_set_of(other);
                found[size++] = (uint8_t)other;
            }
        }
        uint8_t result = check_side_of_group(component, membership, count);
        for (size_t k = 0; k < size; k++)
            side[found[k]] = result;
    }
    for (size_t i = 0; i < count; i++)
        if (membership[i] == CHECK_NON_VOTER && node_set_has(alive, i))
            side[i] = side_of_non_voter(cut, membership, count, side, i);
}
