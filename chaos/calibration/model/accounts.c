#include "chaos/calibration/model/accounts.h"

#include <stdio.h>
#include <string.h>

#include "proxy/base/text.h"

enum { COLUMNS_MAX = 8, TUPLE_DEPTH_MAX = 6 };

struct extraction {
    const struct account_layout *layout;
    const struct reply *read;
    struct accounts *accounts;
    bool is_invalid;
};

size_t accounts_find(const struct accounts *accounts, const char *name)
{
    size_t i = 0;
    while (i < accounts->count && strcmp(accounts->names[i], name) != 0)
        i++;
    return i;
}

static void add_account(struct extraction *self, const char *name, const struct reply_word *balance)
{
    struct accounts *accounts = self->accounts;
    if (balance->kind != REPLY_NUMBER)
        return;
    for (const char *at = name; self->layout->drops_path && (at = strpbrk(at, "/:"));)
        name = ++at;
    if (!*name || strlen(name) >= ACCOUNT_NAME_MAX ||
        accounts_find(accounts, name) < accounts->count) {
        self->is_invalid = true;
    } else if (accounts->count == ACCOUNTS_MAX) {
        accounts->is_too_many = true;
    } else {
        snprintf(accounts->names[accounts->count], ACCOUNT_NAME_MAX, "%s", name);
        accounts->balances[accounts->count++] = balance->number;
    }
}

static bool follows_key(const struct reply *read, size_t index, const char *key)
{
    return index > 0 && read->words[index - 1].is_key && !read->words[index].is_key &&
           (!key || strcmp(read->words[index - 1].text, key) == 0);
}

static void extract_records(struct extraction *self)
{
    const struct reply_word *name = NULL, *balance = NULL;
    for (size_t i = 0; i < self->read->count; i++) {
        const struct reply_word *word = &self->read->words[i];
        if (word->depth != self->layout->depth)
            continue;
        if (follows_key(self->read, i, self->layout->name_label))
            name = word;
        else if (follows_key(self->read, i, self->layout->balance_label))
            balance = word;
        if (name && balance) {
            add_account(self, name->text, balance);
            name = balance = NULL;
        }
    }
}

static bool is_summary(const struct reply_word *word)
{
    static const char *const parts[] = {"total", "sum", "count", "version", "index", NULL};
    return reply_name_has(word->name, parts) || reply_names_request(word);
}

/* With a label, each member is an object, as in {"alice": {"balance": 100}}. */
static void extract_members(struct extraction *self)
{
    const struct account_layout *layout = self->layout;
    const char *name = NULL;
    for (size_t i = 0; i < self->read->count; i++) {
        const struct reply_word *word = &self->read->words[i];
        bool is_nested = *layout->balance_label != '\0';
        if (word->is_key && word->depth + is_nested == layout->depth)
            name = word->text;
        if (name && word->depth == layout->depth && !is_summary(word) &&
            follows_key(self->read, i, is_nested ? layout->balance_label : NULL))
            add_account(self, name, word);
    }
}

static void extract_rows(struct extraction *self)
{
    const struct reply_word *words = self->read->words, *row[COLUMNS_MAX];
    size_t columns = 0;
    for (size_t i = 0; i < self->read->count; i++) {
        if (!words[i].is_key && !words[i].depth && columns++ < COLUMNS_MAX)
            row[columns - 1] = &words[i];
        if (i + 1 < self->read->count && words[i + 1].line == words[i].line)
            continue;
        if (columns == self->layout->columns)
            add_account(self, row[self->layout->name_column]->text,
                        row[self->layout->balance_column]);
        columns = 0;
    }
}

/* Neither an object nor a list that is the value of a key is a row. */
static bool is_tuple(const struct reply *read, size_t first, size_t end)
{
    const struct reply_word *words = read->words;
    if (follows_key(read, first, NULL) && words[first].brackets == words[first - 1].brackets + 1)
        return false;
    for (size_t i = first; i < end; i++)
        if (words[i].is_key)
            return false;
    return true;
}

static void extract_tuples(struct extraction *self)
{
    const struct account_layout *layout = self->layout;
    const struct reply_word *words = self->read->words;
    for (size_t first = 0, end = 0; first < self->read->count; first = end) {
        while (end < self->read->count && words[end].brackets == words[first].brackets)
            end++;
        if (words[first].depth == layout->depth && end - first == layout->columns &&
            is_tuple(self->read, first, end))
            add_account(self, words[first + layout->name_column].text,
                        &words[first + layout->balance_column]);
    }
}

static void extract_pairs(struct extraction *self)
{
    const char *name = NULL;
    for (size_t i = 0; i < self->read->count; i++) {
        const struct reply_word *word = &self->read->words[i];
        if (word->is_key)
            continue;
        if (name) {
            self->is_invalid |= word->kind != REPLY_NUMBER;
            add_account(self, name, word);
        }
        name = name ? NULL : word->text;
    }
    self->is_invalid |= name != NULL;
}

/* Without a label, a number in brackets is a remark, such as "(5 rows)". */
static void extract_in_order(struct extraction *self)
{
    for (size_t i = 0; i < self->read->count; i++) {
        const struct reply_word *word = &self->read->words[i];
        char name[TEXT_DECIMAL_MAX];
        text_format_decimal((int64_t)(self->layout->first_number + self->accounts->count), name);
        if (!word->is_key && word->depth == self->layout->depth &&
            strcmp(word->label, self->layout->balance_label) == 0)
            add_account(self, name, word);
    }
}

void accounts_extract(const struct account_layout *layout, const struct reply *read,
                      struct accounts *accounts)
{
    static void (*const extractors[])(struct extraction *) = {
        [ACCOUNTS_AS_RECORDS] = extract_records, [ACCOUNTS_AS_MEMBERS] = extract_members,
        [ACCOUNTS_AS_ROWS] = extract_rows,       [ACCOUNTS_AS_PAIRS] = extract_pairs,
        [ACCOUNTS_IN_ORDER] = extract_in_order,  [ACCOUNTS_AS_TUPLES] = extract_tuples,
    };
    struct extraction self = {layout, read, accounts, false};
    accounts->count = 0;
    accounts->is_too_many = read->is_too_long;
    extractors[layout->form](&self);
    if (self.is_invalid)
        accounts->count = 0;
}

bool accounts_update(struct accounts *accounts, const struct account_layout *layout,
                     const struct reply *read)
{
    struct accounts listed;
    size_t found = 0;
    accounts_extract(layout, read, &listed);
    if (listed.is_too_many ||
        (layout->form == ACCOUNTS_IN_ORDER && listed.count != accounts->count))
        return false;
    for (size_t i = 0; i < accounts->count; i++) {
        size_t index = accounts_find(&listed, accounts->names[i]);
        accounts->balances[i] = index < listed.count ? listed.balances[index] : 0;
        found += index < listed.count;
    }
    return found > 0;
}

void accounts_remove(struct accounts *accounts, size_t index)
{
    size_t rest = --accounts->count - index;
    memmove(accounts->names + index, accounts->names + index + 1, rest * ACCOUNT_NAME_MAX);
    memmove(accounts->balances + index, accounts->balances + index + 1, rest * sizeof(int64_t));
}

/* ---- proposals ------------------------------------------------------------------------------- */

struct proposals {
    const struct reply *read;
    struct account_layout *layouts;
    size_t count;
};

static bool are_equal(const struct accounts *one, const struct accounts *other)
{
    for (size_t i = 0; i < one->count && i < other->count; i++)
        if (strcmp(one->names[i], other->names[i]) != 0 || one->balances[i] != other->balances[i])
            return false;
    return one->count == other->count;
}

static void propose_once(struct proposals *self, const struct account_layout *layout)
{
    struct accounts found, earlier;
    if (self->count == ACCOUNT_LAYOUTS_MAX)
        return;
    accounts_extract(layout, self->read, &found);
    for (size_t i = 0; found.count >= 2 && i < self->count; i++) {
        accounts_extract(&self->layouts[i], self->read, &earlier);
        bool has_same_source = self->layouts[i].form == layout->form &&
                               self->layouts[i].balance_column == layout->balance_column &&
                               strcmp(self->layouts[i].balance_label, layout->balance_label) == 0;
        if (has_same_source && are_equal(&found, &earlier))
            return;
    }
    if (found.count >= 2)
        self->layouts[self->count++] = *layout;
}

/* A command usually has the path already, as in `bank/{from}`. */
static void propose(struct proposals *self, struct account_layout layout)
{
    layout.drops_path = true;
    propose_once(self, &layout);
    layout.drops_path = false;
    propose_once(self, &layout);
}

/* Returns whether the word is the first with its key at its depth. */
static bool introduces_key(const struct reply *read, size_t index)
{
    if (!follows_key(read, index, NULL) || strlen(read->words[index].name) >= ACCOUNT_NAME_MAX)
        return false;
    for (size_t i = 0; i < index; i++)
        if (read->words[i].depth == read->words[index].depth &&
            follows_key(read, i, read->words[index].name))
            return false;
    return true;
}

static void propose_records(struct proposals *self, const struct reply_word *balance)
{
    static const char *const names[] = {"id",    "name",  "acc*",   "key",
                                        "user*", "owner", "number", NULL};
    struct account_layout layout = {.form = ACCOUNTS_AS_RECORDS, .depth = balance->depth};
    snprintf(layout.balance_label, ACCOUNT_NAME_MAX, "%s", balance->name);
    for (size_t i = 0; i < self->read->count; i++) {
        const struct reply_word *name = &self->read->words[i];
        if (!reply_name_has(name->name, names) || !introduces_key(self->read, i))
            continue;
        snprintf(layout.name_label, ACCOUNT_NAME_MAX, "%s", name->name);
        propose(self, layout);
    }
    layout.form = ACCOUNTS_AS_MEMBERS;
    propose(self, layout);
}

static void propose_columns(struct proposals *self, enum account_form form, unsigned depth)
{
    for (unsigned columns = 2; columns <= COLUMNS_MAX; columns++)
        for (unsigned name = 0; name < columns; name++)
            for (unsigned balance = name + 1; balance < columns; balance++)
                propose(self, (struct account_layout){.form = form,
                                                      .depth = depth,
                                                      .columns = columns,
                                                      .name_column = name,
                                                      .balance_column = balance});
}

static void propose_tables(struct proposals *self)
{
    propose_columns(self, ACCOUNTS_AS_ROWS, 0);
    for (unsigned depth = 1; depth <= TUPLE_DEPTH_MAX; depth++)
        propose_columns(self, ACCOUNTS_AS_TUPLES, depth);
    if (!self->count)
        propose(self, (struct account_layout){.form = ACCOUNTS_AS_PAIRS});
}

static void propose_orders(struct proposals *self, const struct reply_word *word)
{
    struct account_layout layout = {.form = ACCOUNTS_IN_ORDER, .depth = word->depth};
    snprintf(layout.balance_label, ACCOUNT_NAME_MAX, "%s", word->label);
    layout.first_number = 1;
    propose_once(self, &layout);
    layout.first_number = 0;
    propose_once(self, &layout);
}

/* A transfer between accounts that do not exist might create them, so order matters here. */
size_t accounts_propose(const struct reply *read,
                        struct account_layout layouts[ACCOUNT_LAYOUTS_MAX])
{
    static const char *const balances[] = {"bal*",  "amount", "value",   "funds",
                                           "money", "cents",  "credit*", NULL};
    enum { DEPTH_MAX = 4 };
    struct proposals self = {read, layouts, 0};
    for (size_t i = 0; i < read->count; i++)
        if (read->words[i].kind == REPLY_NUMBER && reply_name_has(read->words[i].name, balances) &&
            introduces_key(read, i))
            propose_records(&self, &read->words[i]);
    for (unsigned depth = DEPTH_MAX + 1; depth-- > 0;)
        propose(&self, (struct account_layout){.form = ACCOUNTS_AS_MEMBERS, .depth = depth});
    propose_tables(&self);
    for (size_t i = 0; i < read->count; i++) {
        const struct reply_word *word = &read->words[i];
        bool continues = i && word[-1].kind == REPLY_NUMBER && word[-1].label == word->label;
        if (word->kind == REPLY_NUMBER && !word->is_key && !continues && *word->label != '#')
            propose_orders(&self, word);
    }
    return self.count;
}
