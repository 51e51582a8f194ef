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
struct kv_text { /* a group of equal pieces: puts, then appends, each in invocation order */
    uint64_t word;
    const char *bytes;
    size_t length;
    uint32_t first, puts, appends; /* its first piece, and the number of each kind */
    uint32_t places;               /* the number of places that its appends created */
    bool alike;                    /* It is uncertain which append created which place. */
};
struct kv_place {          /* a prefix of a string that a get returned */
    uint32_t before, text; /* the preceding place, and the piece that extends it */
    uint32_t after;        /* a known successor, or KV_NONE */
    uint32_t get;          /* the first member that read it */
    bool put;              /* It consists of one piece, which was put. */
    /* No operation can have written this piece here. `text` is KV_NONE if the bytes match no
     * piece. */
    bool impossible;
    uint32_t maker;    /* the member that created it */
    bool chosen;       /* The writer is a guess among equal appends. */
    uint64_t called;   /* the latest call of a get that returned exactly this string */
    uint64_t from, by; /* the bounds of its creation time */
};

struct kv_key {
    const struct kv_history *history;
    const uint32_t *members; /* its operations, in invocation order */
    struct kv_piece *pieces; /* sorted by text */
    struct kv_text *texts;   /* in the order of their bytes */
    struct kv_place *places; /* the first is "" */
    uint32_t *slots;         /* hash table of places */
    uint32_t *place_of;      /* for each member, the place that it read or created, or KV_NONE */
    uint64_t *latest; /* for each piece, the latest return of equal appends up to it; may be NULL */
    struct register_operation *operations; /* their indexes are members */
    uint64_t bytes;                        /* the memory needed, including temporary arrays */
    uint32_t count, piece_count, text_count, place_count, slot_count, operation_count;
    uint32_t last;    /* the last get whose string was split */
    bool impossible;  /* That get is impossible, and is the only entry in `operations`. */
    bool prefix_free; /* No text is a prefix of another, so strings split unambiguously. */
    bool again;       /* The same string may have occurred twice. */
    bool guessed;     /* Some place may come from either a put or an append. */
    bool alike;       /* Some place may come from any of several equal appends. */
};

/* Marks two or three operations that contradict each other. Returns false if it finds none. */
bool kv_pair_find(const struct kv_key *key, bool *shows);

/* Collects the texts. Returns false if one is a prefix of another. */
bool kv_texts_find(struct kv_key *key);
/* Returns the text that these bytes begin with, or KV_NONE. */
uint32_t kv_texts_at(const struct kv_key *key, const char *bytes, size_t length);
/* Determines which operation created each place. */
void kv_makers_find(struct kv_key *key);
/* Guesses the uncertain writers, aiming for an assignment that has a valid order. */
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

/* Returns true unless the member is certain to have created a place. */
static inline bool kv_is_free(const struct kv_key *key, uint32_t member)
{
    return key->place_of[member] == KV_NONE || key->places[key->place_of[member]].chosen;
}

/* Returns true if several operations wrote the text, and at least one is an append. */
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
