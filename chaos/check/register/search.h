/* Declares the state of the search for one register, and its setup. This header is internal to
 * register.c, prepare.c and stock.c. */
#ifndef SEVER_CHAOS_CHECK_REGISTER_SEARCH_H
#define SEVER_CHAOS_CHECK_REGISTER_SEARCH_H

#include "chaos/check/register/register.h"

#define NO_ENTRY UINT32_MAX
enum { STATE_NIL = 0 };

struct fingerprint {
    uint64_t high, low;
};

/* Of each value, what is not taken yet: */
enum list {
    LIST_LOOK, /* those that must happen and see it, by return */
    LIST_MAKE, /* those that can make it so, by call */
    LISTS
};
struct link { /* neighbours in a list of candidates; NO_ENTRY: none */
    uint32_t previous, next;
};

struct candidate { /* an operation with its values as small numbers */
    enum register_kind kind;
    uint32_t value, expected;
    uint64_t invoke_ns, return_ns;
    uint32_t call, ret; /* entries */
    uint32_t group;     /* of an optional one */
    uint32_t origin;    /* in the operations */
    struct link links[LISTS];
};

struct entry {
    uint32_t previous, next, operation;
    bool is_return;
    uint64_t time_ns;
};

struct frame {
    uint32_t operation;
    uint32_t state;  /* before */
    uint32_t cursor; /* optional: its group; else NO_ENTRY */
    bool forced;     /* nothing else needs to be tried in its place */
};

struct group {             /* optional operations that do the same, taken in invocation order */
    uint32_t first, count; /* in search.members */
    uint32_t taken;
    uint32_t next; /* group that makes the same value; NO_ENTRY: none */
};

struct stock { /* of a value; NO_ENTRY: nothing */
    uint32_t first[LISTS];
    uint32_t groups; /* the first group that makes it */
    uint32_t sought; /* the round that it was sought in */
};

struct call { /* that may come next */
    uint64_t due_ns;
    uint32_t operation, after;
};

struct search {
    struct candidate *candidates; /* must happen first, then optional, each in invocation order */
    uint32_t count, must;
    struct entry *entries; /* of those that must; 0 is the head */
    uint32_t entry_count;
    struct frame *frames;
    size_t depth, most;
    uint32_t left; /* of those that must */
    uint32_t state;
    struct stock *stock; /* by value */
    uint32_t other; /* the number of all values that nobody sees; the next is the mismatches' */
    struct group *groups;
    uint32_t group_count;
    uint32_t *members;  /* operations, group by group */
    struct call *calls; /* room for all that must happen */
    uint32_t *sought;   /* values that somebody wants to see next */
    uint32_t rounds;    /* of seeking */
    struct fingerprint taken;
    struct fingerprint *memo;
    size_t memo_count, memo_capacity;
    uint64_t steps, step_limit, memory_limit;
    unsigned attempt;
    const atomic_bool *stop;
    bool out_of_memory, out_of_time, out_of_steps;
    uint64_t blocked_ns;
};

/* Fills in all that the search begins with. The rest of *search: zeroed. operations: in invocation
 * order. */
void search_prepare(struct search *search, const struct register_operation *operations,
                    size_t count);
void search_free(struct search *search);
/* What search_prepare allocates, at most. */
uint64_t search_bytes(size_t count);

static inline bool candidate_changes(const struct candidate *candidate)
{
    return candidate->kind == REGISTER_WRITE || candidate->kind == REGISTER_CAS;
}

/* Sets up the lists. */
void search_fill_stock(struct search *search);
/* Takes the operation out of its lists, and puts it back: the last taken first. */
void search_draw(struct search *search, uint32_t operation);
void search_give_back(struct search *search, uint32_t operation);

#endif
