/* This pure module finds the accounts in a read that lists them all. The text alone cannot show
 * which words are names, so it proposes layouts, and a transfer then confirms one of them. */
#ifndef SEVER_CHAOS_CALIBRATION_MODEL_ACCOUNTS_H
#define SEVER_CHAOS_CALIBRATION_MODEL_ACCOUNTS_H

#include "chaos/calibration/model/reply.h"

enum { ACCOUNTS_MAX = 100, ACCOUNT_NAME_MAX = 64, ACCOUNT_LAYOUTS_MAX = 8 };

enum account_form {
    ACCOUNTS_AS_RECORDS, /* [{"id": 1, "balance": 100}, ...] */
    ACCOUNTS_AS_MEMBERS, /* {"alice": 100, ...} */
    ACCOUNTS_AS_ROWS,    /* Each line has a name and a balance among its columns. */
    ACCOUNTS_AS_PAIRS,   /* Names and balances alternate, as in the output of HGETALL. */
    ACCOUNTS_IN_ORDER,   /* [100, 100, ...] */
    ACCOUNTS_AS_TUPLES,  /* [[1, 100], [2, 100], ...], as SQL over HTTP returns its rows */
};

struct account_layout { /* Each form uses only some of the members. */
    enum account_form form;
    char name_label[ACCOUNT_NAME_MAX], balance_label[ACCOUNT_NAME_MAX];
    unsigned depth;
    unsigned columns, name_column, balance_column;
    unsigned first_number; /* the name of the first account in order */
    bool drops_path;       /* The name of `bank/alice` is `alice`. */
};

struct accounts {
    char names[ACCOUNTS_MAX][ACCOUNT_NAME_MAX];
    int64_t balances[ACCOUNTS_MAX];
    size_t count;
    bool is_too_many;
};

/* Returns the number of layouts that find at least two accounts. The most likely is the first. */
size_t accounts_propose(const struct reply *read,
                        struct account_layout layouts[ACCOUNT_LAYOUTS_MAX]);
/* It finds no account if a name occurs twice, or is too long. */
void accounts_extract(const struct account_layout *layout, const struct reply *read,
                      struct accounts *accounts);
/* Returns the count if no account has this name. */
size_t accounts_find(const struct accounts *accounts, const char *name);
/* Updates the balances from a read. A list may omit an empty account, so that one gets 0. Returns
 * false if the read has none of the accounts, or if their order no longer tells their names. */
bool accounts_update(struct accounts *accounts, const struct account_layout *layout,
                     const struct reply *read);
void accounts_remove(struct accounts *accounts, size_t index);

#endif
