/* The search for duplicates and undone deletes in the workload `unique-keys`. surplus_reads.c
 * judges what the nodes return at one moment, and surplus.c decides what has lasted. */
#ifndef SEVER_CHAOS_AUDIT_SURPLUS_H
#define SEVER_CHAOS_AUDIT_SURPLUS_H

#include "chaos/audit/waiting.h"

enum surplus_state {
    SURPLUS_UNANSWERED,
    SURPLUS_RIGHT,
    SURPLUS_EXCUSED, /* It is wrong, but as it may be in a correct store. */
    SURPLUS_WRONG,
};

struct surplus_item {                    /* This is one value, or one acknowledged delete. */
    struct history_operation *operation; /* the first write of the value, or the delete */
    uint64_t written_ns;                 /* when the value was first sent */
    unsigned attempts;                   /* It was sent this often. */
    bool is_troubled;                    /* An attempt has failed, or has met a fault. */
    bool is_control;                     /* See surplus_read. */
    bool is_suspect;                     /* It was wrong when a node last answered for it. */
    bool is_recent;                      /* No earlier check has covered it. */
    bool was_answered, was_wrong;        /* These apply to all reads of this search. */
    /* The latest read has set the remaining members. */
    enum surplus_state state;
    uint64_t read_ns;
    size_t copies, node;
};

struct surplus_search {
    struct audit *audit;
    enum check_surplus_kind kind;
    struct surplus_item *items; /* The most telling ones come first. */
    size_t count;
    size_t usual_copies;
    bool has_lasted;    /* The wait has confirmed a finding. */
    uint64_t lasted_ns; /* It consists of the suspects that were wrong for this long. */
};

/* Collects the items since from_ns, and some older ones. The caller frees them. */
struct surplus_search surplus_begin(struct audit *audit, enum check_surplus_kind kind,
                                    uint64_t from_ns);
/* Reads the items once, for about `limit_ns` at most. Unless `reads_all` is set, a read with {key}
 * is sent only for suspects and controls. */
void surplus_read(struct surplus_search *search, bool reads_all, uint64_t limit_ns);

#endif
