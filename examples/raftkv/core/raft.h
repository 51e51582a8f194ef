/* This is Raft as a pure state machine: raft_step(state, event, now) -> actions.
 *
 * The core uses no clock, file, socket or outside randomness. The time is an argument, the seed
 * of the election timeouts is in the configuration, and every external effect is an action. The
 * same code runs in the server and in the simulator.
 *
 * Section numbers refer to Ongaro and Ousterhout, "In Search of an Understandable Consensus
 * Algorithm (Extended Version)", 2014 [paper], and to Ongaro's dissertation "Consensus: Bridging
 * Theory and Practice", 2014 [thesis]. Use the core as follows.
 *
 *   1. Call raft_create, and pass what is stored to the functions named raft_load_*.
 *   2. Pass each input to raft_step, with the same struct raft_actions.
 *   3. Call raft_step with RAFT_EVENT_TICK. It runs the timers and creates the AppendEntries
 *      messages for all earlier steps, so that one turn sends one batch.
 *   4. Perform the actions *in the order of the fields of struct raft_actions*. Above all, state
 *      must be durable before any later action is performed. Then call raft_actions_clear.
 *   5. Repeat with the next input, or with RAFT_EVENT_TICK at raft_next_due_ns.
 *
 * The log stays in memory until raft_compact discards it. When it reaches RAFT_LOG_ENTRIES_MAX or
 * RAFT_LOG_BYTES_MAX, the leader refuses proposals with RAFT_PROPOSAL_FULL. A failed allocation
 * aborts the process, because a node must not continue with incomplete state. */
#ifndef RAFTKV_CORE_RAFT_H
#define RAFTKV_CORE_RAFT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    RAFT_NODES_MAX = 9,    /* The members of a cluster at one time, including learners. */
    RAFT_NUMBERS_MAX = 32, /* Node numbers are less than this. See raft_meet. */
    RAFT_SOMEBODY = 254,   /* A vote for a non-founding member is stored as this. */
    RAFT_NONE = 255,       /* There is no vote, or no known leader. */
    RAFT_NAME_MAX = 32,
    RAFT_ADDRESS_MAX = 127,
    RAFT_PAYLOAD_MAX = 4 << 20,      /* The bytes of one entry. */
    RAFT_APPEND_ENTRIES_MAX = 512,   /* The entries of one AppendEntries message. */
    RAFT_APPEND_BYTES_MAX = 1 << 20, /* A message takes no further entry after this many bytes. */
    RAFT_WINDOW_ENTRIES = 4096,      /* The unacknowledged entries of one follower. */
    RAFT_WINDOW_BYTES = 4 << 20,     /* Sending pauses at this many unacknowledged bytes. */
    RAFT_CHUNK_BYTES = 256 << 10,    /* The default size of the chunks of a snapshot. */
    RAFT_BACKLOG_BYTES = 8 << 20,    /* So many bytes of chunks may wait for a follower's disk. */
    RAFT_LOG_ENTRIES_MAX = 1 << 24,
    RAFT_READS_MAX = 65536, /* The ReadIndex requests that wait on a leader. */
    RAFT_DRIFT_PPB_MAX = 900000000,
};
#define RAFT_LOG_BYTES_MAX (UINT64_C(2) << 30)

/* ------------------------------------------------------------------------- planted bugs --- */

/* Each of these classic mistakes can be turned on by name. ../README.md describes them. */
enum raft_bug {
    RAFT_BUG_HALF_QUORUM,
    RAFT_BUG_VOTE_NOT_PERSISTED,
    RAFT_BUG_TERM_NOT_PERSISTED,
    RAFT_BUG_VOTE_CLEARED,
    RAFT_BUG_VOTE_COUNTED_TWICE,
    RAFT_BUG_STALE_REPLY,
    RAFT_BUG_COMMIT_OLD_TERM,
    RAFT_BUG_NO_UP_TO_DATE_CHECK,
    RAFT_BUG_NO_PREV_TERM_CHECK,
    RAFT_BUG_NO_TRUNCATE,
    RAFT_BUG_TRUNCATE_ALWAYS,
    RAFT_BUG_COMMIT_BEYOND_MATCH,
    RAFT_BUG_MATCH_OPTIMISTIC,
    RAFT_BUG_NO_STEP_DOWN,
    RAFT_BUG_LOCAL_READS,
    RAFT_BUG_EARLY_READ_INDEX,
    RAFT_BUG_NO_CHECK_QUORUM,
    RAFT_BUG_NO_PRE_VOTE,
    /* These four are in ../node, because the core has neither a disk nor sessions. */
    RAFT_BUG_ACK_BEFORE_FSYNC,
    RAFT_BUG_TORN_TAIL,
    RAFT_BUG_RETRY_APPLIED_TWICE,
    RAFT_BUG_SNAPSHOT_WITHOUT_SESSIONS,

    RAFT_BUG_SNAPSHOT_DISCARDS_SUFFIX,
    RAFT_BUG_OLD_SNAPSHOT,
    RAFT_BUG_TWO_CHANGES_AT_ONCE,
    RAFT_BUG_CONFIG_TOO_EARLY,
    RAFT_BUG_LEARNER_COUNTED,
    RAFT_BUG_COUNT
};

/* Returns a bug's name, such as "half-quorum", or NULL after the last bug. */
const char *raft_bug_name(unsigned bug);
/* Returns the bug's bit in raft_config.bugs, or 0 if the name is unknown. */
uint32_t raft_bug_by_name(const char *name);

/* ------------------------------------------------------------------------------ entries --- */

/* The log, messages and the simulated network share these bytes. They are not thread-safe. */
struct raft_payload {
    uint32_t references;
    uint32_t length;
    uint8_t bytes[];
};

/* Returns a copy of at most RAFT_PAYLOAD_MAX bytes, with one reference that the caller owns. If
 * `bytes` is NULL, the caller fills the payload in. The other two functions accept NULL. */
struct raft_payload *raft_payload_create(const void *bytes, size_t length);
struct raft_payload *raft_payload_hold(struct raft_payload *payload);
void raft_payload_release(struct raft_payload *payload);

enum raft_entry_type {
    RAFT_ENTRY_NOOP,      /* A new leader appends this first (paper 8). It has no payload. */
    RAFT_ENTRY_COMMAND,   /* The payload is for the state machine. */
    RAFT_ENTRY_MEMBERSHIP /* The payload is for the core. The state machine skips the entry. */
};

struct raft_entry {
    uint64_t term;
    enum raft_entry_type type;
    struct raft_payload *payload;
};

/* ------------------------------------------------------------- membership and snapshots --- */

struct raft_member {
    char name[RAFT_NAME_MAX + 1];
    char address[RAFT_ADDRESS_MAX + 1]; /* It is empty for a founder, which every node knows. */
    bool voter;                         /* This is false for a learner. */
    uint8_t node;                       /* This is the local number, which is never encoded. */
    uint64_t incarnation;               /* It is valid for a voter. See raft_config. */
};

/* The members of the cluster. The thesis calls this a configuration. */
struct raft_membership {
    uint64_t index; /* The index of its entry, or 0 for the founders before the first entry. */
    uint8_t count;
    struct raft_member members[RAFT_NODES_MAX]; /* They are sorted by name. */
};

enum raft_change_kind { RAFT_ADD, RAFT_REMOVE, RAFT_TRANSFER };

/* This is an administrator's request. Repeat it for as long as the result says so. */
struct raft_change {
    enum raft_change_kind kind;
    char name[RAFT_NAME_MAX + 1];       /* For a transfer, an empty name lets the leader choose. */
    char address[RAFT_ADDRESS_MAX + 1]; /* Only RAFT_ADD has one. */
};

/* Describes a snapshot. The core never sees the snapshot's content. */
struct raft_snapshot {
    uint64_t index, term;            /* These describe the last entry that it covers. */
    uint64_t size;                   /* It has at least one byte. */
    struct raft_payload *membership; /* This comes from raft_encode_membership_at(index). */
};

/* ----------------------------------------------------------------------------- messages --- */

enum raft_message_type {
    RAFT_MESSAGE_PRE_VOTE,       /* It asks for a vote in the next term (thesis 9.6). */
    RAFT_MESSAGE_PRE_VOTE_REPLY, /* It has the requested term if granted, or else the voter's. */
    RAFT_MESSAGE_VOTE,           /* This is RequestVote (paper 5.2 and 5.4.1). */
    RAFT_MESSAGE_VOTE_REPLY,
    RAFT_MESSAGE_APPEND, /* This is AppendEntries, or without entries a heartbeat (paper 5.3). */
    RAFT_MESSAGE_APPEND_REPLY,
    RAFT_MESSAGE_READ_INDEX, /* A follower requests a read index (thesis 6.4). */
    RAFT_MESSAGE_READ_INDEX_REPLY,
    RAFT_MESSAGE_PROPOSE, /* A follower forwards the proposal in entries[0]. */
    RAFT_MESSAGE_PROPOSE_REPLY,
    /* The remaining types go only to nodes that are upgraded. See raft_config. */
    RAFT_MESSAGE_SNAPSHOT, /* This is InstallSnapshot. The chunk, if any, is in entries[0]. */
    RAFT_MESSAGE_SNAPSHOT_REPLY,
    RAFT_MESSAGE_CHANGE, /* A follower forwards the raft_change in entries[0]. */
    RAFT_MESSAGE_CHANGE_REPLY,
    RAFT_MESSAGE_TIMEOUT_NOW, /* The leader tells its successor to campaign (thesis 3.10). */
    RAFT_MESSAGE_TYPE_COUNT
};

/* All messages have this shape, and the fields that a type does not use are 0. */
struct raft_message {
    enum raft_message_type type;
    uint8_t from;
    uint8_t to;
    union {
        bool success;  /* In a reply, the request was granted. */
        bool transfer; /* In VOTE, the leader has asked for this election. */
    };
    bool in_order;        /* It should not overtake earlier messages. This is not transmitted. */
    uint64_t term;        /* This is the sender's term, or in a pre-vote the next one. */
    uint64_t incarnation; /* This is the sender's incarnation. */
    /* (PRE_)VOTE: the last index of the log. APPEND: the index before the entries. APPEND_REPLY:
     * the last index that matches, or the rejected one. READ_INDEX_REPLY: the read index.
     * PROPOSE_REPLY: the new entry's index. SNAPSHOT and its reply: the snapshot's index. CHANGE:
     * the index of the sender's membership. */
    uint64_t index;
    uint64_t log_term; /* This is the term of the entry at `index`. */
    union {
        uint64_t commit;   /* APPEND: the leader's commit index. */
        uint64_t size;     /* SNAPSHOT: the bytes of the whole snapshot. */
        uint64_t upgraded; /* The replies to both: 1 if the follower is upgraded. */
    };
    union {
        uint64_t conflict; /* A rejecting APPEND_REPLY: the first index that may differ. */
        uint64_t offset;   /* SNAPSHOT: where the chunk begins. Its reply: the next byte needed. */
        uint64_t code;     /* CHANGE: the raft_change_kind. Its reply: the raft_change_result. */
        /* APPEND: 1 if the leader accepts a forwarded removal before any membership entry. */
        uint64_t removes_founders;
    };
    uint64_t round; /* APPEND, SNAPSHOT and their replies: the heartbeat round (thesis 6.4). */
    /* READ_INDEX, PROPOSE, CHANGE and their replies: the requester's ID. With lease reads, APPEND
     * and SNAPSHOT carry the leader's wall clock here, and their replies the end of the lease. */
    uint64_t request;
    struct raft_entry *entries; /* The message owns the array and holds the payloads. */
    uint32_t entry_count;
};

/* Frees the entries and releases their payloads. The message then has no entries. */
void raft_message_release(struct raft_message *message);

/* ------------------------------------------------------------------------------- events --- */

/* An event only borrows what it points to. */
enum raft_event_type {
    RAFT_EVENT_TICK,    /* It runs the timers and ends a batch of steps. */
    RAFT_EVENT_RECEIVE, /* `message` has arrived. */
    RAFT_EVENT_PROPOSE, /* It proposes `payload`. The ID in `request` returns in `proposals`. */
    /* It requests a read index. The ID in `request` returns in `reads`. Repeat a request that may
     * be lost under the same ID, but use a new ID for a later read. */
    RAFT_EVENT_READ,
    /* A part of a large message came from `node`, or was acknowledged by it. On a slow link, the
     * whole message can take longer than an election timeout, and heartbeats queue behind it. */
    RAFT_EVENT_ALIVE,
    RAFT_EVENT_DISCONNECTED, /* The connection to `node` has closed. This is only a hint. */
    RAFT_EVENT_CHANGE,       /* It requests `change`. The ID in `request` returns in `changes`. */
    /* All chunks of a snapshot are synced and verified, and `snapshot` describes it. It is NULL if
     * they were damaged or lost. If the step does not set `install`, discard them. */
    RAFT_EVENT_SNAPSHOT_RECEIVED,
};

struct raft_event {
    enum raft_event_type type;
    uint8_t node;
    union {
        const struct raft_message *message;
        struct raft_payload *payload;
        const struct raft_change *change;
        const struct raft_snapshot *snapshot;
    };
    uint64_t request;
    uint64_t wall_ns; /* With lease reads, this is the wall clock, read after the event came. */
};

/* ------------------------------------------------------------------------------ actions --- */

enum raft_proposal_result {
    RAFT_PROPOSAL_APPENDED,  /* It is in the leader's log, but not yet committed. */
    RAFT_PROPOSAL_FORWARDED, /* A PROPOSE message to the leader is among the messages. */
    RAFT_PROPOSAL_NO_LEADER, /* It was not proposed, because no leader accepts proposals now. */
    RAFT_PROPOSAL_FULL       /* It was not proposed, because the log is full. */
};

struct raft_proposal {
    uint64_t request;
    enum raft_proposal_result result;
    uint64_t index, term; /* An appended proposal has failed if another term commits there. */
};

struct raft_read {
    uint64_t request;
    bool granted;   /* If it is false, there was no leader, and the read can be requested again. */
    uint64_t index; /* Serve the read once the state machine has applied this index. */
};

enum raft_change_result {
    RAFT_CHANGE_DONE, /* The committed membership is as requested, or the named node leads. */
    /* After these four, the request can be repeated. */
    RAFT_CHANGE_PENDING,      /* It has begun, and may complete without being repeated. */
    RAFT_CHANGE_FORWARDED,    /* It was sent to the leader, whose result may follow. */
    RAFT_CHANGE_BUSY,         /* There is no leader, or it must finish something else first. */
    RAFT_CHANGE_NOT_UPGRADED, /* There is no membership entry yet. */
    /* These are refusals. */
    RAFT_CHANGE_FULL,          /* The cluster has RAFT_NODES_MAX members. */
    RAFT_CHANGE_LAST_VOTER,    /* The last voter cannot be removed. */
    RAFT_CHANGE_OTHER_ADDRESS, /* The name belongs to a voter with another address. */
    RAFT_CHANGE_NO_SUCCESSOR,  /* No such voter is upgraded and responds to the leader. */
    RAFT_CHANGE_NO_MAJORITY,   /* Too few of the remaining voters respond to the leader. */
    RAFT_CHANGE_RESULT_COUNT
};

struct raft_change_answer {
    uint64_t request;
    enum raft_change_result result;
};

/* Chunks come in order and without gaps. Offset 0 begins a new snapshot and abandons any other,
 * even one that is being verified. The chunk that ends at `size` is the last. */
struct raft_chunk {
    uint64_t offset, size;
    struct raft_payload *payload;
};

enum raft_role { RAFT_FOLLOWER, RAFT_PRE_CANDIDATE, RAFT_CANDIDATE, RAFT_LEADER };

enum raft_cause {
    RAFT_CAUSE_TIMEOUT,      /* The node has heard no leader for an election timeout. */
    RAFT_CAUSE_WON,          /* A quorum has granted its votes. */
    RAFT_CAUSE_HIGHER_TERM,  /* A message had a newer term. */
    RAFT_CAUSE_NO_QUORUM,    /* The leader has lost contact with its quorum (thesis 6.2). */
    RAFT_CAUSE_LEADER_FOUND, /* A message came from the leader of the current term. */
    RAFT_CAUSE_TRANSFER,     /* The leader has told this node to campaign. */
    RAFT_CAUSE_REMOVED,      /* The leader has committed its own removal. */
};

struct raft_transition {
    enum raft_role from, to;
    enum raft_cause cause;
    uint64_t term; /* The term and the leader are those after the transition. */
    uint8_t leader;
};

/* The caller does these things in this order. It begins with a zeroed struct, to which raft_step
 * adds. */
struct raft_actions {
    /* 1. Make the hard state durable, and the log from entries_first to its end, which replaces
     * whatever was stored from there on. Only the messages that raft_may_send_early allows may be
     * sent before this is complete.
     *
     * With `install`, the received snapshot replaces the current one and the state machine, and
     * entries_first may lie within it. If a crash interrupts this, the entries that were to be
     * dropped must not be loaded after the new snapshot. */
    bool hard_state;
    uint64_t term;
    uint8_t vote;
    uint64_t entries_first; /* It is 0 if no entry has changed. Use raft_get_entry. */
    bool install;

    /* 2. Send the messages. They may be lost, delayed, duplicated or reordered. Those that are not
     * `in_order` are small, and should not wait behind large entries. Before sending a SNAPSHOT
     * that has an entry, fill its payload from `offset` of the snapshot with that `index`. */
    struct raft_message *messages;
    size_t message_count, message_capacity;

    /* 3. Note the results of proposals. Their outcome is known when their index is applied. */
    struct raft_proposal *proposals;
    size_t proposal_count, proposal_capacity;

    /* 4. If this is not 0, committed entries from this index on have been replaced. A correct
     * cluster never does that. Stop, or rebuild the state machine. */
    uint64_t overwritten_first;

    /* 5. Apply every entry up to raft_commit_index that has not been applied. */

    /* 6. Respond to reads and to changes. */
    struct raft_read *reads;
    size_t read_count, read_capacity;
    struct raft_change_answer *changes;
    size_t change_count, change_capacity;

    /* 7. Write the chunks of the leader's snapshot to a temporary file, and report the progress
     * with raft_note_chunks_stored. They need no sync. */
    struct raft_chunk *chunks;
    size_t chunk_count, chunk_capacity;

    /* 8. Log the changes of role. */
    struct raft_transition *transitions;
    size_t transition_count, transition_capacity;
};

/* Returns whether a message may be sent while the leader writes to its disk (thesis 10.2.1). */
bool raft_may_send_early(const struct raft_actions *actions, const struct raft_message *message);
/* Releases the messages and chunks and empties the lists, but keeps their memory. */
void raft_actions_clear(struct raft_actions *actions);
/* Clears the actions and frees their memory. */
void raft_actions_free(struct raft_actions *actions);

/* -------------------------------------------------------------------------------- state --- */

struct raft;

struct raft_config {
    /* The founders are the voters until the log has a membership entry. They have the numbers 0 to
     * node_count - 1. If this node is no founder, `self` equals node_count. */
    uint8_t self;
    uint8_t node_count; /* It is between 1 and RAFT_NODES_MAX. */
    /* These are the founders' names, sorted, followed by this node's name if it joined later. */
    const char *names[RAFT_NODES_MAX + 1];
    /* The node reports that it supports snapshots, membership changes and transfers. When all
     * founders have done so, the leader appends the first membership entry. This needs `names`. */
    bool upgraded;
    uint64_t seed; /* It determines the randomized election timeouts (paper 5.2). */
    /* A follower waits 1 to 2 times this long for its leader. A leader that has not heard from a
     * quorum for this long steps down. A node that has heard a leader within this time refuses
     * pre-votes (thesis 4.2.3). */
    uint64_t election_timeout_ns;
    uint64_t heartbeat_ns; /* It is at most half of the election timeout. */
    /* A new commit index waits this long for a message with entries that can carry it. */
    uint64_t commit_delay_ns;
    uint32_t chunk_bytes; /* It is at most RAFT_PAYLOAD_MAX. 0 stands for RAFT_CHUNK_BYTES. */
    uint32_t bugs;        /* It has the bits 1u << RAFT_BUG_... */
    /* With lease reads (thesis 6.4.1), reads are linearizable as long as no node's wall clock is
     * faster or slower than true time by more than drift_ppb. */
    bool lease_reads;
    uint32_t drift_ppb; /* It is at most RAFT_DRIFT_PPB_MAX. */
};

/* Returns 0, or -EINVAL if the configuration is invalid. The node starts as a follower in term 0
 * with an empty log. raft_destroy accepts NULL. */
[[nodiscard]]
int raft_create(struct raft **raft, const struct raft_config *config, uint64_t now_ns);
void raft_destroy(struct raft *raft);

/* The next four functions restore the stored state before the first step.
 *
 * A node that joins with an empty disk draws a random incarnation other than 0, and stores it
 * before it sends anything. This distinguishes it from an earlier node of the same name, whose
 * votes and entries it lacks. It is no voter until a leader has recorded that incarnation. */
void raft_load_incarnation(struct raft *raft, uint64_t incarnation);
void raft_load_hard_state(struct raft *raft, uint64_t term, uint8_t vote);
/* This comes before all entries. It returns -EINVAL if the snapshot's membership is invalid. */
[[nodiscard]]
int raft_load_snapshot(struct raft *raft, const struct raft_snapshot *snapshot);
/* Drops what was loaded from `index` on, and appends the entry unless the snapshot covers it. It
 * returns -EINVAL if the index leaves a gap, the term goes back, or a membership is invalid. */
[[nodiscard]]
int raft_load_entry(struct raft *raft, uint64_t index, const struct raft_entry *entry);

/* Handles an event and adds the consequences to `actions`. now_ns never goes back. */
void raft_step(struct raft *raft, const struct raft_event *event, uint64_t now_ns,
               struct raft_actions *actions);

/* Returns when the next RAFT_EVENT_TICK is needed if nothing else happens. */
uint64_t raft_next_due_ns(const struct raft *raft);

enum raft_standing { RAFT_VOTER, RAFT_LEARNER, RAFT_OUTSIDER };

struct raft_status {
    enum raft_role role;
    enum raft_standing standing; /* It follows the latest membership, committed or not. */
    uint64_t term;
    uint64_t commit_index;
    uint64_t last_index;
    uint64_t last_term;
    uint8_t vote;   /* It has the form in which it is stored. */
    uint8_t leader; /* It is RAFT_NONE if none was heard within an election timeout. */
    /* On a leader, a quorum has responded within an election timeout. A follower hears its leader.
     * A node without a leader has recently heard enough voters for an election to succeed. */
    bool quorum;
    uint8_t reachable; /* the number of voters counted for `quorum`, or 0 on a follower */
    bool lease;        /* The leader held a lease at its last step, which counts as a quorum. */
    bool transferring; /* The leader is handing over, and refuses proposals. */
};

struct raft_status raft_get_status(const struct raft *raft, uint64_t now_ns);
uint64_t raft_commit_index(const struct raft *raft);
uint64_t raft_first_index(const struct raft *raft); /* It is last + 1 if the log is empty. */
uint64_t raft_last_index(const struct raft *raft);
/* Returns NULL outside the first and the last index. The entry is valid until the log changes. */
const struct raft_entry *raft_get_entry(const struct raft *raft, uint64_t index);
/* Returns the term of an entry from the first index - 1 to the last, and 0 for any other. */
uint64_t raft_term_at(const struct raft *raft, uint64_t index);
/* Returns how many of the current voters are a majority. */
unsigned raft_quorum(const struct raft *raft);

const char *raft_role_name(enum raft_role role); /* "leader", "follower" or "candidate" */

/* Returns the latest membership in the log. It is committed if its index is. */
const struct raft_membership *raft_get_membership(const struct raft *raft);
/* Decodes the payload of a membership entry. Returns false if it is NULL or invalid. */
bool raft_decode_membership(const struct raft_payload *payload, struct raft_membership *membership);
/* Returns whether a membership entry is committed, so that all members are upgraded. */
bool raft_is_upgraded(const struct raft *raft);

/* Returns the local number of a node, and assigns one if the name is new. It notes the address,
 * which may be NULL, unless the node is a member. The number of a node that is neither a founder
 * nor a member may later go to another name. Before you attribute a message to a number above the
 * founders', call this again or compare the name. */
uint8_t raft_meet(struct raft *raft, const char *name, const char *address);
/* These return "" for an unused number. A founder has no address unless it was added again. */
const char *raft_node_name(const struct raft *raft, uint8_t node);
const char *raft_node_address(const struct raft *raft, uint8_t node);

/* Returns the membership as of a committed index, for a snapshot. The caller releases it. It is
 * NULL if no membership entry comes that early, and then no snapshot may be taken there. */
struct raft_payload *raft_encode_membership_at(const struct raft *raft, uint64_t index);
/* Reports a durable snapshot of the node's own state machine, and discards the entries that it
 * covers, except for the last `tail` of them and those that a responsive follower needs. It
 * returns false and does nothing unless the snapshot is newer than the current one. Call it only
 * while no actions are waiting to be performed. */
bool raft_compact(struct raft *raft, const struct raft_snapshot *snapshot, uint64_t tail,
                  uint64_t now_ns);
/* Returns the current snapshot, whose index is 0 if there is none. */
const struct raft_snapshot *raft_get_snapshot(const struct raft *raft);
/* Returns whether a snapshot must stay readable, because it is current or is still being sent. */
bool raft_needs_snapshot(const struct raft *raft, uint64_t index);
/* Reports that the chunks before this offset no longer wait in memory. A follower acknowledges at
 * most RAFT_BACKLOG_BYTES more than that, so a slow disk slows the leader down. */
void raft_note_chunks_stored(struct raft *raft, uint64_t offset);

#endif
