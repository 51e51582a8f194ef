/* The search for the acknowledged writes of the workload `unique-keys`. keys.c draws the
 * conclusions, keys_replicas.c judges stale nodes, keys_copies.c compares the others,
 * keys_service.c tests the service, keys_selection.c selects the writes, keys_search.c sends the
 * requests, and keys_listings.c saves some of them. keys_spot_checks.c searches during the load. */
#ifndef SEVER_CHAOS_AUDIT_KEYS_H
#define SEVER_CHAOS_AUDIT_KEYS_H

#include "chaos/audit/waiting.h"
#include "chaos/workload/unique_keys.h"

constexpr uint64_t KEYS_ROUND_NS = 2 * NS_PER_S;    /* A long wait reads, or rests, this long. */
constexpr uint64_t KEYS_PAUSE_NS = 200 * NS_PER_MS; /* This is the longest pause of a short one. */
#define KEYS_MISSING_WRITES "acknowledged writes are missing"
enum { KEYS_CANARIES = 20 };

enum keys_state {
    KEYS_UNREAD,
    KEYS_FOUND,
    KEYS_DISPUTED,   /* Only a stale node has returned it. */
    KEYS_REWRITTEN,  /* The audit has replaced it, although it might have reappeared. */
    KEYS_MISSING,    /* No node has returned it, and those that serve have responded. */
    KEYS_UNANSWERED, /* No node has returned it, but a response is lacking. */
};

enum keys_overwrite {
    KEYS_NO_OVERWRITE,
    KEYS_MUST_LAST,
    KEYS_MAY_REVERT,
    KEYS_MUST_APPEAR, /* It must last too, but a cache may hide it for a while. */
};

struct keys_write {
    struct history_operation *operation;
    enum keys_state state;
    uint64_t missed_ns; /* when the latest search began that found it missing, or 0 */
    enum keys_overwrite overwrite;
    bool is_undone;  /* The latest search has found only the value that it had replaced. */
    bool is_suspect; /* An earlier check has missed it on some node. */
};

/* This is what the load has shown about the effect of a write. */
struct keys_effect {
    bool may_add;    /* A write may add to a counter or a list, so none is sent twice. */
    uint32_t listed; /* Each read that has found its value had this many long numbers, or more. */
};

/* This is a node's latest response to a read that returns the values of all keys. */
struct keys_listing {
    bool is_valid;
    struct history_operation read;
    struct hash_table values; /* This maps each tag to its highest value. */
    struct hash_table asked;  /* It has answered the reads of these tags. */
};

struct keys_search {
    struct audit *audit;
    bool is_spot_check;        /* The clients are still running, so the search must not write. */
    struct keys_write *writes; /* Suspects come first, and the others are shuffled. */
    size_t count, next;
    struct hot_key hot[UNIQUE_KEYS_HOT];
    unsigned newest_key;   /* In an insert-only store, a replica that lacks this key is stale. */
    size_t reader, writer; /* These nodes have succeeded last, and are asked first. */
    node_set compared;     /* These have returned a hot key in the latest comparison. */
    node_set stale;        /* These have returned an older version than another node. */
    node_set updated;      /* These have returned a version that the audit has written. */
    node_set serving;      /* These have returned any value. */
    struct keys_node {
        unsigned timeouts; /* in a row */
        uint64_t skipped_until_ns;
        struct history_operation prefetched; /* Unless its key is empty, this is the next read. */
        struct keys_listing listing;
    } nodes[EXPERIMENT_NODES_MAX];
    struct keys_effect effect;
    unsigned canaries[2 * KEYS_CANARIES], canary_count; /* These have not succeeded yet. */
    unsigned
        rewritten_key; /* The audit has sent a new value for this missing key, unless it is 0. */
    bool has_read_rewrite;
    bool has_read_older;  /* The latest keys_find has met the first value of a pair. */
    bool has_refused;     /* No node has acknowledged the latest write. */
    size_t taken_unseen;  /* as in struct history_operation */
    uint64_t awaited_ns;  /* how long the search has waited for agreement in all */
    uint64_t reappeared;  /* This many writes were found after they had been missed. */
    uint64_t found_ns;    /* when a write was last found */
    uint64_t advanced_ns; /* when a write was last found at the first attempt */
    struct error outage;  /* why the canaries have last failed */
};

/* Returns an audit that can only search for keys, which is possible during the load. */
struct audit keys_prepare_audit(const struct audit_setup *setup);
/* Returns how many of these writes a client can read back in about 20 s, after a rehearsal. */
size_t keys_limit_reads(const struct audit_setup *setup, size_t wanted);
/* Returns how many of these requests fit into a few seconds after a rehearsal, and at least 4. */
unsigned keys_count_affordable(const struct audit *audit, unsigned wanted);
/* Collects the writes that were acknowledged since from_ns, and a sample of the older ones. */
struct keys_search keys_begin(struct audit *audit, uint64_t from_ns);
void keys_end(struct keys_search *search);
size_t keys_count(const struct keys_search *search, enum keys_state state);
/* Counts the writes that the search is still looking for. */
size_t keys_count_pending(const struct keys_search *search);
/* Returns whether the audit has to end early, or a node has returned garbage. */
bool keys_must_stop(const struct keys_search *search);
/* Extends a time limit, so that a slow client can write a key and look for it on each node. */
uint64_t keys_allow_latency_ns(const struct audit *audit, uint64_t limit_ns);
/* Returns the message "STATE, and get 5 s to VERB". */
struct error keys_describe_wait(const char *state, const char *verb, uint64_t wait_ns);
/* Does the work of audit_await. Each look gets new listings, and garbage stops the wait too. */
enum audit_ending keys_await(struct keys_search *search, audit_look_fn *look, void *context);

/* Returns whether the read has no key, so that one response serves all keys. */
bool keys_are_listed(const struct experiment *experiment);
/* Takes the response to a read with `lists_values`, whose times are set. */
void keys_store_listing(struct keys_search *search, size_t node,
                        const struct workload_request *request);
bool keys_has_listing(const struct keys_search *search, size_t node, int64_t tag);
/* Fills in the outcome and the times of the read from the node's latest listing. */
void keys_consult_listing(struct keys_search *search, size_t node, struct history_operation *read);
void keys_forget_listings(struct keys_search *search);

/* Makes all later checks look for this write. */
void keys_note_suspect(const struct keys_search *search, const struct history_operation *write);
/* These collect the facts for the story of a loss. Call the last once the losses are marked. */
void keys_note_answers(struct keys_search *search, unsigned key);
void keys_describe_losses(struct keys_search *search);
/* Maps the value of each overwrite that can be checked to its enum keys_overwrite. */
void keys_select_overwrites(const struct audit *audit, struct hash_table *overwrites);

/* Returns whether this node has acknowledged a new key. */
bool keys_write_on(struct keys_search *search, size_t node, unsigned key);
/* Returns whether the node has returned a value of this key, and not one that a pair replaces. */
bool keys_read(struct keys_search *search, size_t node, unsigned key,
               struct history_operation *read);
/* These try one node after another, and set `outage` if none acknowledges the write. If writes may
 * add, each attempt takes a new key or raises the version. The first returns the key, or 0. */
unsigned keys_write_new_key(struct keys_search *search);
bool keys_write_version(struct keys_search *search, struct hot_key *write);
/* Changes the write so that its next attempt cannot be mistaken for an earlier one. */
void keys_renew_write(struct keys_search *search, struct hot_key *write);
/* Asks one node after another for the key. */
enum keys_state keys_find(struct keys_search *search, unsigned key);

/* Waits until the nodes return the same versions of the hot keys, and sets `stale`. The replicas
 * of an insert-only store must all return the newest key instead. */
void keys_await_agreement(struct keys_search *search, uint64_t limit_ns);
/* Does the same, if a node that stays stale would fail `replicas agree`. */
void keys_confirm_divergence(struct keys_search *search, uint64_t limit_ns);
/* Waits longer if a replica that has to come back has not received any new version. */
void keys_await_replicas(struct keys_search *search);
/* Reports such replicas, or warns of the stale nodes. */
void keys_report_replicas(const struct keys_search *search);
/* Looks for the write once, and updates its state. Returns whether a node has returned it. */
bool keys_read_back(struct keys_search *search, struct keys_write *write);
/* Looks for each pending write once, from `next` on, for at most about `limit_ns`. If the keys are
 * listed, it looks for all of them. */
void keys_read_pending(struct keys_search *search, uint64_t limit_ns);
/* Returns whether this many new keys, up to KEYS_CANARIES, can all be written and read.
 * A slow client tries fewer. It gives up once none has succeeded for `limit_ns`. */
bool keys_try_canaries(struct keys_search *search, unsigned count, uint64_t limit_ns);
/* Writes a new value to the key of a missing write until a node returns it or the old one. If
 * writes may add, any number will do, even before the first write. Returns false if the audit's
 * time is over first. */
bool keys_rewrite(struct keys_search *search, struct keys_write *write);

/* Returns the look of a test of the service, in which a key has last succeeded at `changed_ns`. */
struct audit_look keys_lack_service(const struct keys_search *search, uint64_t changed_ns,
                                    uint64_t patience_ns);
/* Returns whether a node returns this key, which then serves to test reads. */
bool keys_read_canary(struct keys_search *search, unsigned key);

struct keys_effect keys_find_effect(const struct audit *audit);
/* Does the work of keys_try_canaries if writes may add. */
bool keys_try_added_canaries(struct keys_search *search, unsigned count, uint64_t limit_ns);
/* Returns whether a node has any long number under this key, such as a sum. */
bool keys_shows_number(struct keys_search *search, unsigned key);

/* Returns HISTORY_NEVER if there was no fault. */
uint64_t keys_find_first_fault_ns(const struct audit *audit);
/* Returns whether both nodes have acknowledged or returned the same value before that time. */
bool keys_have_shared(const struct audit *audit, const char *one, const char *other);
/* Returns whether both have acknowledged writes before that time, but have shared none. */
bool keys_may_be_shards(const struct audit *audit, const char *one, const char *other);
/* Returns whether all faults have ended, and all nodes run. */
bool keys_is_healed(const struct audit *audit);
/* Returns how long the nodes may need to find each other again. */
uint64_t keys_find_reunion_ns(const struct audit *audit);
/* Each of these returns as soon as it is refuted. The first also reports its finding. It calls
 * `meanwhile` once when its long wait begins, unless that is NULL. */
bool keys_find_split_brain(struct keys_search *search, void (*meanwhile)(void *context),
                           void *context);
bool keys_are_dropped(struct keys_search *search, uint64_t quiet_ns);

/* This limits a comparison of the replicas that decides no verdict. */
enum { KEYS_BRIEF_SAMPLE = 50 };

struct keys_sample {
    size_t size;
    uint64_t from_ns;     /* Earlier writes are left out. */
    uint64_t catch_up_ns; /* A replica may lack a write for this long. The sample then ends too. */
};

struct keys_copies {
    bool are_complete;                   /* Every node that serves reads has returned the sample. */
    const struct history_operation *gap; /* Unless this is NULL, `node` lacks this write. */
    size_t node;
};

/* Call the next two once the nodes agree and the writes have been found. */
struct keys_copies keys_compare_copies(struct keys_search *search, struct keys_sample sample);
/* Reports a gap as a violation if the store must be replicated, and otherwise warns of it. */
void keys_audit_copies(struct keys_search *search, uint64_t catch_up_ns);

#endif
