/* Each kind of operation has one descriptor. General code uses it to store, print and send an
 * operation, and never compares with a particular kind. */
#ifndef SEVER_CHAOS_HISTORY_OPERATION_H
#define SEVER_CHAOS_HISTORY_OPERATION_H

#include <stdbool.h>

enum history_function {
    HISTORY_READ,
    HISTORY_WRITE,
    HISTORY_CAS,
    HISTORY_ADD,
    HISTORY_TXN,
    HISTORY_LIST, /* a read of all elements of a set */
    HISTORY_ENQUEUE,
    HISTORY_DEQUEUE,
    HISTORY_SEND, /* an append to a log */
    HISTORY_POLL,
    HISTORY_GENERATE,
    HISTORY_ECHO,
    HISTORY_GET, /* a read of a string */
    HISTORY_PUT,
    HISTORY_APPEND,
    HISTORY_REMOVE, /* a removal from a set */
    HISTORY_ACQUIRE,
    HISTORY_RENEW, /* an extension of the lease of a lock */
    HISTORY_RELEASE,
    HISTORY_FUNCTIONS
};

/* Each kind is one bit. If the operations fit several kinds, the lowest bit is meant. */
enum history_kind {
    HISTORY_KIND_STRINGS = 1 << 0,
    HISTORY_KIND_REGISTERS = 1 << 1,
    HISTORY_KIND_COUNTER = 1 << 2,
    HISTORY_KIND_SET = 1 << 3,
    HISTORY_KIND_BANK = 1 << 4,
    HISTORY_KIND_QUEUE = 1 << 5,
    HISTORY_KIND_LOCK = 1 << 6,
    HISTORY_KIND_TRANSACTIONS = 1 << 7,
    HISTORY_KIND_IDS = 1 << 8,
    HISTORY_KIND_LOG = 1 << 9,
    HISTORY_KIND_ECHO = 1 << 10,
    HISTORY_KIND_ANY = (1 << 11) - 1,
};

enum history_effect {
    HISTORY_REPLACES = 1, /* The value replaces everything under its key. */
    HISTORY_INSERTS,      /* The value joins a set, list, string or log. */
    HISTORY_REMOVES,
    HISTORY_ADDS, /* The value is added to a counter or an account. */
};

/* Zero is invalid in the next three enums, so that a test finds a forgotten property. */
enum operation_key {
    OPERATION_KEYLESS = 1,
    OPERATION_FIXED_KEY,    /* There is one object, so a request does not name it. */
    OPERATION_NUMBERED_KEY, /* A request has 3 for the key "k3". */
    OPERATION_LOG_KEY,      /* A request has "3" for the key "k3". */
};

enum operation_argument {
    OPERATION_TAKES_NOTHING = 1,
    OPERATION_TAKES_NUMBER,
    OPERATION_TAKES_PAIR, /* an expected value and a new one */
    OPERATION_TAKES_STRING,
    OPERATION_TAKES_OFFSET,
    OPERATION_TAKES_OWNER, /* the number that identifies one attempt to acquire a lock */
    OPERATION_TAKES_STEPS, /* the reads and writes of a transaction */
};

enum operation_result {
    OPERATION_RETURNS_NOTHING = 1,
    OPERATION_RETURNS_NUMBER, /* a number that was written, or nil */
    OPERATION_RETURNS_IDENTIFIER,
    OPERATION_RETURNS_STRING,
    OPERATION_RETURNS_ELEMENTS, /* all elements of a set */
    OPERATION_RETURNS_MESSAGES, /* pairs of an offset and a message */
    OPERATION_RETURNS_OFFSET,
    OPERATION_RETURNS_TOKEN, /* an optional fencing token */
    OPERATION_RETURNS_ARGUMENT,
    OPERATION_RETURNS_STEPS,
};

struct operation_type {
    const char *name; /* its "f" in a history file */
    unsigned kinds;   /* the kinds of history in which it occurs */
    enum operation_key key;
    enum operation_argument argument;
    enum operation_result result;
    bool only_reads;
    bool is_conditional;        /* It takes effect only if it finds a certain value. */
    enum history_effect effect; /* It is 0 if the operation stores nothing, or is a transaction. */
    enum history_function read; /* the operation that reads what was stored */
    const char *request;        /* the type of its request to an external client */
    const char *member;         /* the member of that request that holds the argument */
};

const struct operation_type *operation_type_of(enum history_function function);

static inline bool operation_takes(enum history_function function, enum operation_argument argument)
{
    return operation_type_of(function)->argument == argument;
}

static inline bool operation_returns(enum history_function function, enum operation_result result)
{
    return operation_type_of(function)->result == result;
}

static inline bool operation_returns_list(enum history_function function)
{
    return operation_returns(function, OPERATION_RETURNS_ELEMENTS) ||
           operation_returns(function, OPERATION_RETURNS_MESSAGES);
}

#endif
