/* Collects the options of all checks, and holds the values that the user has given them. */
#ifndef SEVER_CHAOS_TRY_CHECKS_OPTIONS_H
#define SEVER_CHAOS_TRY_CHECKS_OPTIONS_H

#include <stddef.h>

#include "proxy/base/error.h"

constexpr size_t CHECK_OPTIONS_MAX = 24;

enum check_option_role : unsigned char {
    CHECK_SETTING,   /* Only its check reads it. */
    CHECK_CHANGE,    /* It is a command of the client, which takes the place of --write. */
    CHECK_OPERATION, /* It is a further command of the client. */
    CHECK_AUDIT,     /* It is a command that the audit runs. */
};

struct check_option {
    const char *name, *value, *help; /* as in struct option_row */
    enum check_option_role role;
    const char *key;     /* A command has this key in the section `client` or `audit`. */
    const char *example; /* The client accepts this command for that key. */
};

/* Returns the option with this index, or NULL beyond the last. */
const struct check_option *check_option_at(size_t index);

struct check_options { /* Each text is NULL unless it was given. That of a flag is then empty. */
    const char *write, *read;
    const char *values[CHECK_OPTIONS_MAX]; /* They have the indexes of their options. */
};
const char *check_options_get(const struct check_options *options,
                              const struct check_option *option);

struct operation_command {
    const char *option, *key, *example; /* as in struct check_option */
    const char *text;                   /* the user's command */
};

struct operation_list {
    struct operation_command items[CHECK_OPTIONS_MAX + 2];
    size_t count;
};

/* Lists the client's commands. The first one changes the data. */
struct operation_list check_options_list_client(const struct check_options *options);
struct operation_list check_options_list_audit(const struct check_options *options);
/* Returns whether another command takes the place of --write. */
bool check_options_replace_write(const struct check_options *options);
/* Refuses options that lack or exclude each other, and a command that fits another option. */
[[nodiscard]]
int check_options_validate(const struct check_options *options, struct error *error);

#endif
