/* A history holds the operations of clients on registers, sets, queues and more, each with its
 * result and the times of its invocation and completion. The module is pure: histories are read
 * from and written to text in memory.
 *
 * A file has one JSON object per line. Each operation has an "invoke" and, unless the run ended
 * first, an "ok", a "fail" (it did not happen) or an "info" (it may have happened, or still may):
 *   {"time_ns":12,"process":3,"type":"invoke","f":"cas","key":"k1","value":[4,7],"node":"n2"}
 *   {"time_ns":99,"process":3,"type":"ok","f":"cas","key":"k1","value":[4,7],"node":"n2"}
 * A read has its value on the ok line, and null means never written. An ok cas swapped. A failed
 * cas repeats its "value" and found another one, unless it has an "error", in which case it was
 * refused. The invoke line has "client" if that differs from "process". An "error" holds the
 * server's reason, or what an ok read found that no client writes. Other members set `annotated`
 * and are ignored, and blank lines are skipped.
 *
 * A transaction has "f":"txn", no key, and its operations as the value (txn.h).
 *
 * A set has "add" with the element as its value. An ok "read" lists all elements, or has a
 * "difference" from an earlier read (reads.h). A "remove" fails without an "error" if the element
 * was absent. If the elements were read after the run, a last line gives them and the node:
 *   {"time_ns":999,"type":"final","key":"set","value":[4,7,9],"node":"n2"}
 * A queue has that line too. "enqueue" has a message, and an ok "dequeue" has a message or null.
 *
 * In a log, "send" has a message, and [OFFSET,MESSAGE] on its ok line. "poll" has the first offset
 * wanted, and [[OFFSET,MESSAGE],...] on its ok line. An ok "generate" has a numeric identifier; a
 * textual one is hashed, and kept in "error". An "echo" fails without an "error" if something else
 * came back.
 *
 * The "acquire", "renew" and "release" of a lock have the owner as their value, and fail without an
 * "error" if the lock is not that owner's. The invoke line may have "hold_ms" and "lease_ms", and
 * an ok "acquire" may have a "token".
 *
 * In a store of strings, "put" and "append" have a string. An ok "get" has one, which is "" for a
 * missing key. history_read_run (file.h) reads such lines, and those of transactions. */
#ifndef SEVER_CHAOS_HISTORY_H
#define SEVER_CHAOS_HISTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/history/operation.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

const char *history_function_name(enum history_function function);
/* Returns whether the operation changes nothing. Its outcome is then never unknown. */
bool history_reads(enum history_function function);
bool history_has_strings(enum history_function function);
/* Returns 3 for the key "k3", and 0 for the set, the counter and the queue. */
unsigned history_key_number(const char *name);
#define HISTORY_SET_KEY "set"
#define HISTORY_COUNTER_KEY "counter"
#define HISTORY_QUEUE_KEY "queue"
enum history_outcome {
    HISTORY_OK,
    HISTORY_FAIL,     /* It certainly did not happen. */
    HISTORY_MISMATCH, /* A cas, a remove or a lock operation did not find what it needs. */
    HISTORY_UNKNOWN,  /* It may have happened, or still may. */
};
enum { HISTORY_KEY_MAX = 48, HISTORY_NODE_MAX = 64, HISTORY_REASON_MAX = 96 };
/* Clients write numbers from 1. A read that returns anything else is recorded with this value. */
enum { HISTORY_GARBAGE = -1 };
#define HISTORY_NIL INT64_MIN    /* the value of a register that was never written */
#define HISTORY_NEVER UINT64_MAX /* the return time of an unknown outcome */

struct history_operation {
    /* A process has one operation in flight, and retires after an unknown outcome. */
    uint32_t process;
    uint32_t client; /* This stays the same when a process retires. */
    enum history_function function;
    enum history_outcome outcome;
    char key[HISTORY_KEY_MAX];
    char node[HISTORY_NODE_MAX]; /* the node to which it was sent */
    /* This is the number that was written or returned. For a transaction it is the index in `txns`,
     * and for a poll the first offset. For a put or an append, history_piece makes the string from
     * it. */
    int64_t value;
    union {
        int64_t expected;   /* the value with which a cas compares */
        int64_t offset;     /* where a send stored its message, or HISTORY_NIL */
        int64_t list_index; /* where the history stores the list that was returned */
        int64_t token;      /* the fencing token of a lock that was acquired, or HISTORY_NIL */
    };
    uint32_t hold_ms,
        lease_ms; /* These limit how long a lock is used and valid, unless they are 0. */
    uint64_t invoke_ns;
    uint64_t return_ns;  /* This is HISTORY_NEVER if the outcome is unknown. */
    uint64_t settled_ns; /* when the client stopped waiting (equals return_ns when known) */
    /* This is the server's error or a quotation of garbage, or else "". The file has it as
     * "error". */
    char reason[HISTORY_REASON_MAX];
    /* This time and the flags after it are not in the file. */
    uint64_t resent_ns;   /* when the last attempt began if the write was sent again, or 0 */
    uint32_t sent;        /* This is its entry in the run's transcript (transcript.h), or 0. */
    uint16_t http_status; /* A probe that is one curl has got this, unless it is 0. */
    bool is_unconnected;  /* A calibrated client could not connect. */
    bool timed_out;       /* No response came by the deadline. */
    bool is_garbage;      /* The response made no sense, and `reason` quotes it. */
    bool is_throttled;    /* A recorded probe has taken HTTP 429 for a response. */
    bool quotes_success;  /* `reason` quotes an acknowledgement, so the file omits it. */
    bool replaces_write;  /* The client read in place of a write (chaos/workload/read_back.h). */
    uint8_t asked_node;   /* After a redirect, this is the index of the first node plus 1. */
    bool could_not_start; /* The client's program is missing, or its URL is invalid. */
    bool is_lost;         /* The audit of `unique-keys` has found that this write is lost. */
    bool is_repeat;       /* An earlier operation has sent the same write, and has failed. */
    bool is_removable;    /* A client will delete this key, so no audit looks for the write. */
    bool finds_absence;   /* This calibrated read got the response for a key that is absent. */
    bool is_duplicated;   /* The audit has found the value of this write too often. */
    bool is_undone;       /* The audit has found the key that this operation had deleted. */
    bool is_doubtful;     /* A node has stored this write, but its response was unfamiliar. */
    union {
        uint32_t listed;       /* The output of a calibrated read has had this many values. */
        uint32_t taken_unseen; /* Failed reads may have taken this many from a queue so far. */
    };
    char *string; /* the result of a successful get, or NULL; history_add takes it over */
};

/* These values of `reason` are part of the history format, in which they mark a timeout. */
#define HISTORY_TIMED_OUT "timed out"
#define HISTORY_CONNECT_TIMED_OUT "connect timed out"
/* Only the readers of history files need this, to restore `timed_out`. */
bool history_is_timeout(const char *reason);
enum { HISTORY_PIECE_MAX = 24 };
/* Formats a non-negative number as a piece such as "12,". No piece is a prefix of another, so a
 * concatenation can be split again. */
void history_piece(int64_t value, char piece[HISTORY_PIECE_MAX]);

/* Why an operation that was due was never sent. */
enum history_missed_cause {
    HISTORY_MISSED_BLOCKED,        /* Its client was still waiting for the previous response. */
    HISTORY_MISSED_NO_PROGRAM,     /* Its client's program was restarting. */
    HISTORY_MISSED_PROBES_PENDING, /* Too many earlier probes were still waiting. */
    HISTORY_MISSED_CLIENT_LATE,    /* The machine did not run its client in time. */
    HISTORY_MISSED_LOCK_BUSY,      /* Its client was waiting for a lock that another one held. */
};

struct history_missed {
    uint64_t due_ns;
    char node[HISTORY_NODE_MAX]; /* the node to which it would have been sent */
    char probe[HISTORY_KEY_MAX]; /* In a history of probes, this is the name of the probe. */
    enum history_missed_cause cause;
    uint32_t client;
    bool writes; /* It would not have been a read. */
    /* The latency of the operation that blocked the client, or HISTORY_NEVER if it failed. */
    uint64_t blocked_ns;
};

/* The elements of the set at the end. */
struct history_final {
    bool read; /* The other members are valid only if this is set. */
    uint64_t at_ns;
    char node[HISTORY_NODE_MAX];
    int64_t *values; /* in any order */
    size_t count;
    /* This counts the dequeues of the final read whose outcome is unknown. In the file, they have
     * no completion. */
    size_t unanswered;
};

struct history {
    struct history_operation *operations; /* in invocation order */
    size_t count, capacity;
    struct history_missed *missed; /* These are unordered, and not in the file. */
    size_t missed_count, missed_capacity;
    struct history_final final;
    int64_t *elements; /* the storage for the lists that were read */
    size_t element_count, element_capacity;
    struct reads_latest *latest; /* This is private to reads.c. */
    struct txn_history *txns;    /* the transactions, or NULL if there are none */
    bool annotated;              /* The file has fields that history_parse does not know. */
    bool begun;                  /* history_begin_with was called. */
    int64_t initial;             /* the value that was passed to history_begin_with */
    const char *counted; /* the unit of the times, such as "line", or NULL for nanoseconds */
};

/* A comparison that found another value is a response too, but garbage is not. */
static inline bool history_is_answered(const struct history_operation *operation)
{
    return (operation->outcome == HISTORY_OK || operation->outcome == HISTORY_MISMATCH) &&
           !operation->is_garbage;
}
static inline bool history_has_token(const struct history_operation *operation)
{
    return operation_returns(operation->function, OPERATION_RETURNS_TOKEN) &&
           operation->outcome == HISTORY_OK && operation->token != HISTORY_NIL;
}
/* Returns whether the operation is a read, or a transaction that consists of reads. */
bool history_only_reads(const struct history *history, const struct history_operation *operation);
bool history_is_acknowledged_write(const struct history *history,
                                   const struct history_operation *operation);

void history_free(struct history *history);
/* Appends a copy, and takes over its string. Operations may be added in any order and sorted
 * later. */
void history_add(struct history *history, const struct history_operation *operation);
void history_add_missed(struct history *history, const struct history_missed *missed);
/* Counts the operations that were not sent because their client was still waiting. */
size_t history_count_blocked(const struct history *history);
/* Stores the list that an operation returned, and returns its `list_index`. A poll has two numbers
 * for each message: its offset and its value. A read of a set may be stored as a difference, which
 * history_list refuses; reads.h has the functions for those. */
int64_t history_add_list(struct history *history, const int64_t *elements, size_t count);
const int64_t *history_list(const struct history *history,
                            const struct history_operation *operation, size_t *count);
/* Appends a copy of an operation of another history, with its list or string. */
void history_copy(struct history *history, const struct history *from, size_t index);
void history_sort(struct history *history);
/* Makes `value` the initial value of every register. It is swapped with HISTORY_NIL throughout the
 * history, so that the checkers need not know it. history_reported swaps a value back for
 * output. */
void history_begin_with(struct history *history, int64_t value);
int64_t history_reported(const struct history *history, int64_t value);
/* Appends all lines in time order. history_parse reads the same history back, except that invalid
 * UTF-8 in `reason` and `string` becomes '?'. Operations must be in invocation order. One whose
 * settled_ns is HISTORY_NEVER has no completion. */
void history_write(const struct history *history, struct text *out);
struct history_line {
    uint64_t time_ns;
    size_t index; /* the index of the operation */
    bool invoke;
};
/* Returns the lines that history_write writes for the operations. The caller frees them. */
struct history_line *history_lines(const struct history *history, size_t *count);
/* Appends the "value" of an operation's first or second line. A read of a set must be whole. */
void history_append_value(const struct history *history, const struct history_operation *operation,
                          bool invoke, struct text *out);
/* Returns the first of the final.unanswered dequeues. Each further one has the next process. */
struct history_operation history_unanswered_dequeue(const struct history *history);
/* Parses Sever's own format, in invocation order. It checks that a process has one operation in
 * flight and none after an "info", and that time does not run backwards. On an error it returns
 * -EINVAL with the location "file:line", and *history is empty. */
[[nodiscard]]
int history_parse(const char *text, size_t length, const char *file, struct history *history,
                  struct error *error);

#endif
