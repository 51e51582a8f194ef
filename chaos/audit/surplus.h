/* Searches the keys of `unique-keys` for values that should not be there, such as duplicates. A
 * check supplies the type of a search, which judges what the nodes return at one moment. surplus.c
 * decides what has lasted. */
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
    uint32_t sent; /* as in struct history_operation, for the read on that node */
};

struct surplus_search {
    struct audit *audit;
    const struct surplus_type *type;
    struct surplus_item *items; /* The most telling ones come first. */
    size_t count;
    size_t usual_copies;
    bool has_lasted;    /* The wait has confirmed a finding. */
    uint64_t lasted_ns; /* It consists of the suspects that were wrong for this long. */
};

struct surplus_pass;

struct surplus_type {
    enum check_surplus_kind kind;
    enum experiment_expectation_kind
        expectation;      /* Without it, nothing is more than an observation. */
    const char *activity; /* This clause tells the user what is wrong during a wait. */
    uint64_t lag_ns; /* An item may be wrong for this long after its response, without any fault. */
    bool (*is_wanted)(const struct audit *audit);
    uint64_t (*find_patience_ns)(const struct experiment *experiment);
    /* If this is set, it measures the healthy cluster, and adds to the notes. */
    void (*prepare)(struct audit *audit, const struct surplus_type *type);
    /* Appends all items of the history. Those since from_ns are recent. */
    void (*collect)(struct surplus_search *search, uint64_t from_ns);
    /* The first reads one item. If the second is set, it sets the states once all have been
     * read. */
    void (*read)(const struct audit *audit, struct surplus_pass *pass, struct surplus_item *item);
    void (*judge)(struct surplus_search *search);
    /* These two put a lasting item into the history, and into the summary after "2 of 57 ". */
    void (*mark)(struct history_operation *operation);
    void (*describe)(const struct surplus_search *search, const struct surplus_item *item,
                     struct text *out);
};

/* Collects the items since from_ns, and some older ones. The caller frees them. */
struct surplus_search surplus_begin(struct audit *audit, const struct surplus_type *type,
                                    uint64_t from_ns);
/* Reads the items once, for about `limit_ns` at most. Unless `reads_all` is set, a read with {key}
 * is sent only for suspects and controls. */
void surplus_read(struct surplus_search *search, bool reads_all, uint64_t limit_ns);

/* The types use these. */
bool surplus_is_new_value(const struct history_operation *operation);
bool surplus_meets_fault(const struct audit_setup *setup,
                         const struct history_operation *operation);
constexpr int64_t SURPLUS_NO_ANSWER = -1;
/* Returns how often the node returns the value of this operation, or SURPLUS_NO_ANSWER. */
int64_t surplus_count_copies(struct surplus_pass *pass, size_t node,
                             const struct history_operation *operation);

#endif
