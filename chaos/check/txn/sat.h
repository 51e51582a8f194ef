/* The Boolean half of a solver with conflict-driven clause learning. search.c supplies the
 * variables, the decisions and the conflicts.
 *
 * Variable v has the literals 2v and 2v + 1, each the negation of the other. A nogood is a set of
 * literals that cannot all be true. A fact is a literal that follows without any decision. */
#ifndef SEVER_CHAOS_CHECK_TXN_SAT_H
#define SEVER_CHAOS_CHECK_TXN_SAT_H

#include "chaos/check/txn/work.h"

struct sat_variable {
    uint32_t value;    /* the literal that is true, or NONE */
    uint32_t level;    /* the number of decisions when it was assigned */
    uint32_t index;    /* its position on the trail */
    uint32_t reason;   /* the nogood that implied it, or NONE for a decision */
    uint32_t watch[2]; /* by literal: the first nogood that watches it, or NONE */
    bool fact[2];      /* by literal */
    bool marked;       /* It is part of the conflict. */
};

struct sat {
    struct work *work;
    struct sat_variable *variables;
    uint32_t *trail;    /* the true literals in the order of their assignment */
    uint32_t *conflict; /* true literals that contradict each other */
    uint32_t variable_count, trail_count, conflict_count;
    size_t variable_capacity, trail_capacity, conflict_capacity;
    uint32_t propagated; /* the number of literals on the trail that sat_propagate has handled */
    uint32_t level;
    uint32_t *nogoods; /* each is its length, two links of watch lists, and its literals */
    size_t nogood_size, nogood_capacity;
    uint64_t steps;
};

/* If memory runs out, the functions below set work->out_of_memory and the search must stop. */
void sat_make(struct work *work, struct sat *sat);
/* Returns the number of a new variable, or NONE. */
uint32_t sat_add_variable(struct sat *sat);
void sat_decide(struct sat *sat, uint32_t literal);
/* Assigns an unassigned literal that follows from the true literals `causes`. */
void sat_imply(struct sat *sat, uint32_t literal, const uint32_t *causes, uint32_t count);
/* Adds true literals to the conflict. */
void sat_add_conflict(struct sat *sat, const uint32_t *literals, uint32_t count);
/* Assigns what follows from the next literal on the trail. Returns false on a conflict. */
bool sat_propagate(struct sat *sat);
/* Learns a nogood from the conflict, retracts decisions and assigns what the nogood then implies.
 * Returns false if the conflict rests on no decision, so that there is no solution. */
bool sat_learn(struct sat *sat);
/* Retracts every literal, and then assigns the facts, which have to be propagated again. */
void sat_restart(struct sat *sat);

static inline bool sat_is_true(const struct sat *sat, uint32_t literal)
{
    return sat->variables[literal / 2].value == literal;
}

static inline bool sat_is_fact(const struct sat *sat, uint32_t literal)
{
    return sat->variables[literal / 2].fact[literal % 2];
}

#endif
