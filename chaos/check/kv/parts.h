/* Declares the parts of a key (key.h) and the steps that compute them. This header is internal
 * to chaos/check. */
#ifndef SEVER_CHAOS_CHECK_KV_PARTS_H
#define SEVER_CHAOS_CHECK_KV_PARTS_H

#include "chaos/check/register/register.h"
#include "chaos/history/kv.h"
#include "proxy/base/sorted.h"

#define KV_NONE UINT32_MAX

struct kv_piece {  /* what an operation put or appended */
    uint64_t word; /* The first bytes, which distinguish most pieces. */
    const char *bytes;
    size_t length;
    uint32_t member;
    bool append;
};
struct kv_text { /* equal pieces: first those that were put, each in invocation order */
    uint64_t word;
    const char *bytes;
    size_t length;
    uint32_t first, puts, appends; /* pieces */
    uint32_t places;               /* made by an append of it */
    bool alike;                    /* it isn't certain which of them made a place */
};
struct kv_place {          /* a string that a get saw, or that such a one begins with */
    uint32_t before, text; /* the string without its last piece, and that */
    uint32_t after;        /* a string that came after it; KV_NONE: none is known */
    uint32_t get;          /* the first that shows it: member */
    bool put;              /* its last piece is its first, and was put */
    /* It can't be, because of this piece, behind which the string goes on; text: KV_NONE when what
     * stands there is no piece. */
    bool strange;
    uint32_t maker;    /* member */
    bool chosen;       /* another may as well have made it */
    uint64_t called;   /* the latest get of just this string */
    uint64_t from, by; /* it was made after this event, and before that */
};

struct kv_key {
    const struct kv_history *history;
    const uint32_t *members; /* its operations, in invocation order */
    struct kv_piece *pieces; /* by text */
    struct kv_text *texts;   /* in the order of their bytes */
    struct kv_place *places; /* the first is "" */
    uint32_t *slots;         /* hash table of places */
    uint32_t *place_of; /* by member: what a get saw or a change made; KV_NONE: nobody saw it */
    uint64_t *latest;   /* by piece, if some are alike: the latest return of its text's up to it */
    struct register_operation *operations; /* their indexes are members */
    uint64_t bytes;                        /* of all this, and of what is needed for a while */
    uint32_t count, piece_count, text_count, place_count, slot_count, operation_count;
    uint32_t last; /* the get that was taken apart last */
    bool strange;  /* it saw what can't be, and is the only operation */
    bool apart;    /* no text is the beginning of another: a string has one order of pieces */
    bool again;    /* the same string may have come twice */
    bool guessed;  /* a place may have been put, or else appended */
    bool alike;    /* a place may have been made by one or another append of the same */
};

/* Two or three operations that contradict each other, whatever the others did: marks them. */
bool kv_pair_find(const struct kv_key *key, bool *shows);

/* Finds the texts. False: one is the beginning of another. */
bool kv_texts_find(struct kv_key *key);
/* The text that these bytes begin with; KV_NONE. */
uint32_t kv_texts_at(const struct kv_key *key, const char *bytes, size_t length);
/* Finds out who made each place: */
void kv_makers_find(struct kv_key *key);
/* where that isn't certain, so that the key can be ordered if it is easily seen how. */
void kv_makers_choose(struct kv_key *key);
/* The appends that can have made the place are among these pieces. */
struct kv_range {
    uint32_t first, end;
};
struct kv_range kv_makers_of(const struct kv_key *key, const struct kv_place *place);

static inline const struct kv_operation *kv_member(const struct kv_key *key, uint32_t member)
{
    return &key->history->operations[key->members[member]];
}

/* Did it make no place, or one that is chosen? */
static inline bool kv_is_free(const struct kv_key *key, uint32_t member)
{
    return key->place_of[member] == KV_NONE || key->places[key->place_of[member]].chosen;
}

/* Did several the same, an append among them? */
static inline bool kv_text_is_alike(const struct kv_text *text)
{
    return text->appends > 0 && text->puts + text->appends > 1;
}

static inline void kv_key_set_maker(struct kv_key *key, uint32_t place, uint32_t member)
{
    key->places[place].maker = member;
    key->place_of[member] = place;
}

/* Orders indices of members by return time, for qsort_r. The context is their key. */
static inline int kv_compare_returns(const void *left, const void *right, void *context)
{
    const struct kv_key *key = context;
    uint64_t a = kv_member(key, *(const uint32_t *)left)->end;
    uint64_t b = kv_member(key, *(const uint32_t *)right)->end;
    return COMPARE(a, b);
}

#endif
