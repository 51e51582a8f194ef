/* Describes the options whose commands become the operations of a calibrated client. */
#ifndef SEVER_CHAOS_DRAFT_OPERATIONS_H
#define SEVER_CHAOS_DRAFT_OPERATIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"

#define OPERATIONS_NO_LEASE UINT64_MAX

/* Only `sever try` has these options, besides --write and --read. Each text may be NULL. */
struct operation_options {
    const char *acquire, *release, *renew, *generate, *add, *transfer, *cas, *remove;
    bool claims_once;
    const char *lease;
    uint64_t lease_ns; /* operations_check sets this. It is 0 without that option. */
};

struct operation_command {
    const char *option, *name; /* such as "--add", and the client's key "add" */
    const char *example;       /* a command that the client accepts for that key */
    const char *text;          /* the user's command */
};

enum { OPERATIONS_MAX = 12 };
struct operation_list { /* It begins with a command that changes the data. */
    struct operation_command items[OPERATIONS_MAX];
    size_t count;
};

/* Lists the commands that are not NULL. */
struct operation_list operations_list(const struct operation_options *options, const char *write,
                                      const char *read);
/* Returns whether the commands have another operation in the place of --write. */
bool operations_replace_write(const struct operation_options *options);
/* Refuses options that lack or exclude each other, and a command that fits another option. */
[[nodiscard]]
int operations_check(struct operation_options *options, const char *write, const char *read,
                     struct error *error);

#endif
