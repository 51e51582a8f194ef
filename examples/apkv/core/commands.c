/* Implements the commands that read and write data. A command changes the table by merging
 * items, just as a message from a peer does.
 *
 * A key holds a string, a set or a hash. The two sides of a partition can give one key different
 * types. Each command then sees the value of its own type, until the key is deleted. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "examples/apkv/core/replica_state.h"
#include "proxy/base/sorted.h"
#include "proxy/base/text.h"

struct call {
    struct replica *replica;
    const struct resp_argument *arguments; /* The first argument is the key. */
    size_t count;
    unsigned protocol;
    uint64_t wall_ns;
    struct bytes *reply;
    struct replica_output *output;
};

enum { NUMBER_TEXT_MAX = 24, ITEM_OF_RESPONSE = 32 /* the framing bytes of each item */ };

static const struct resp_argument no_name;

/* -------------------------------------------------------------------------------- reading --- */

/* Parses a decimal integer. Like Redis, it accepts no spaces, plus sign or leading zeros. */
static bool parse_integer(const uint8_t *bytes, size_t length, int64_t *value)
{
    bool negative = length > 0 && bytes[0] == '-';
    size_t at = negative;
    __int128 number = 0;
    if (length == at || length > 20 || (bytes[at] == '0' && length > 1))
        return false;
    for (; at < length; at++) {
        if (bytes[at] < '0' || bytes[at] > '9')
            return false;
        number = number * 10 + (bytes[at] - '0');
    }
    number = negative ? -number : number;
    *value = (int64_t)number;
    return *value == number;
}

/* Returns the sum of the increments since the cell was last set or deleted. Sets *any if there were
 * any. */
static __int128 count_shares(const struct cell *cell, bool *any)
{
    __int128 sum = 0;
    *any = false;
    for (uint32_t i = 0; i < cell->share_count; i++) {
        const struct share *share = &cell->shares[i];
        uint64_t added = share->added - share->added_gone, taken = share->taken - share->taken_gone;
        sum += (__int128)added - taken;
        *any = *any || added || taken;
    }
    return sum;
}

/* The increments on the two sides of a partition can add up to more than 64 bits. */
static int64_t clamp(__int128 number)
{
    return number > INT64_MAX ? INT64_MAX : number < INT64_MIN ? INT64_MIN : (int64_t)number;
}

/* Returns the value of a live cell, including any increments since it was set. `digits` must have
 * room for NUMBER_TEXT_MAX bytes. */
static struct resp_argument value_of(const struct cell *cell, char *digits)
{
    bool counted;
    int64_t written = 0;
    __int128 sum = count_shares(cell, &counted);
    bool number =
        !cell_is_written(cell) || parse_integer(cell->value, cell->value_length, &written);
    if (!counted || !number)
        return (struct resp_argument){cell->value, cell->value_length};
    int length = snprintf(digits, NUMBER_TEXT_MAX, "%" PRId64, clamp(sum + written));
    return (struct resp_argument){(const uint8_t *)digits, (size_t)length};
}

static void write_value(const struct call *call, const struct cell *cell)
{
    char digits[NUMBER_TEXT_MAX];
    if (!cell || !cell->live) {
        resp_write_null(call->reply, call->protocol);
        return;
    }
    struct resp_argument value = value_of(cell, digits);
    resp_write_bulk(call->reply, value.bytes, value.length);
}

static bool has_kind(const struct cell *key, enum item_kind kind)
{
    return kind == ITEM_VALUE ? key->live : key->live_members[kind] > 0;
}

static struct cell *find_key(const struct call *call)
{
    return table_find(&call->replica->table, &call->arguments[0]);
}

/* Sets *key to the key's cell, or to NULL if it has none. If the key has another type, this writes
 * an error response and returns false. */
static bool find_typed(const struct call *call, enum item_kind kind, struct cell **key)
{
    *key = find_key(call);
    bool other = false;
    for (unsigned i = 0; *key && i < ITEM_KINDS; i++)
        other = other || has_kind(*key, (enum item_kind)i);
    if (!other || has_kind(*key, kind))
        return true;
    resp_write_error(call->reply,
                     "WRONGTYPE Operation against a key holding the wrong kind of value");
    return false;
}

static struct cell *find_member(const struct call *call, const struct cell *key,
                                enum item_kind kind, const struct resp_argument *name)
{
    return key ? table_find_member(&call->replica->table, key, kind, name) : NULL;
}

/* -------------------------------------------------------------------------------- changing --- */

static bool is_gone(const struct share *share)
{
    return share->added == share->added_gone && share->taken == share->taken_gone;
}

/* Applies the item, and marks the counts in `cell` as deleted. Increments that this replica has not
 * seen survive. `cell` may be NULL. */
static void change_and_clear(const struct call *call, struct item *item, const struct cell *cell)
{
    struct bytes shares = {0};
    uint32_t at = 0, count = cell ? cell->share_count : 0;
    do {
        for (item->share_count = 0; at < count && item->share_count < ITEM_SHARES_MAX; at++) {
            struct share share = cell->shares[at];
            if (is_gone(&share))
                continue;
            share.added_gone = share.added;
            share.taken_gone = share.taken;
            share_write(&shares, &share);
            item->share_count++;
        }
        item->shares = bytes_get(&shares);
        if (item->stamp || item->share_count)
            replica_change(call->replica, item, call->output);
        bytes_consume(&shares, bytes_length(&shares));
        item->stamp = 0;
    } while (at < count);
    bytes_free(&shares);
}

static void write_register(const struct call *call, struct item *item)
{
    item->stamp = replica_stamp(call->replica, call->wall_ns, call->output);
    item->writer = call->replica->config.identity;
}

static void set_value(const struct call *call, enum item_kind kind,
                      const struct resp_argument *name, const struct resp_argument *value,
                      const struct cell *cell)
{
    struct item item = {.kind = kind, .key = call->arguments[0], .name = *name, .value = *value};
    write_register(call, &item);
    change_and_clear(call, &item, cell);
}

static void delete_cell(const struct call *call, const struct cell *cell)
{
    struct item item = {.kind = cell->kind, .key = call->arguments[0], .deleted = true};
    if (cell->key)
        item.name = (struct resp_argument){cell->name, cell->name_length};
    if (cell_is_written(cell))
        write_register(call, &item);
    change_and_clear(call, &item, cell);
}

/* Returns true if the key existed. */
static bool delete_key(const struct call *call, const struct cell *key)
{
    if (!key || (!key->live && !key->live_members[ITEM_MEMBER] && !key->live_members[ITEM_FIELD]))
        return false;
    if (key->live)
        delete_cell(call, key);
    for (const struct cell *member = key->members; member; member = member->sibling)
        if (member->live)
            delete_cell(call, member);
    return true;
}

/* Adds the amount to this replica's share. Returns false if the share would overflow. */
static bool count(const struct call *call, enum item_kind kind, const struct resp_argument *name,
                  const struct cell *cell, int64_t amount)
{
    uint64_t identity = call->replica->config.identity;
    struct share share = {.replica = identity};
    for (uint32_t i = 0; cell && i < cell->share_count; i++)
        if (cell->shares[i].replica == identity)
            share = cell->shares[i];
    uint64_t *number = amount < 0 ? &share.taken : &share.added;
    if (__builtin_add_overflow(*number, amount < 0 ? -(uint64_t)amount : (uint64_t)amount, number))
        return false;
    struct bytes shares = {0};
    share_write(&shares, &share);
    struct item item = {.kind = kind,
                        .key = call->arguments[0],
                        .name = *name,
                        .shares = bytes_get(&shares),
                        .share_count = 1};
    if (kind == ITEM_MEMBER)
        write_register(call, &item);
    replica_change(call->replica, &item, call->output);
    bytes_free(&shares);
    return true;
}

/* Increments a value or a hash field, and responds with the result. `cell` may be NULL. */
static void increment(const struct call *call, enum item_kind kind,
                      const struct resp_argument *name, const struct cell *cell, int64_t amount)
{
    char digits[NUMBER_TEXT_MAX];
    int64_t now = 0;
    if (cell && cell->live) {
        struct resp_argument value = value_of(cell, digits);
        if (!parse_integer(value.bytes, value.length, &now)) {
            resp_write_error(call->reply, "ERR value is not an integer or out of range");
            return;
        }
    }
    if (__builtin_add_overflow(now, amount, &now) ||
        (amount && !count(call, kind, name, cell, amount))) {
        resp_write_error(call->reply, "ERR increment or decrement would overflow");
        return;
    }
    if (amount == 0 && !(cell && cell->live)) /* Adding 0 must still create the value. */
        set_value(call, kind, name, &(struct resp_argument){(const uint8_t *)"0", 1}, cell);
    resp_write_integer(call->reply, now);
}

/* -------------------------------------------------------------------------------- commands --- */

static void run_get(const struct call *call)
{
    struct cell *key;
    if (find_typed(call, ITEM_VALUE, &key))
        write_value(call, key);
}

static void run_set(const struct call *call)
{
    struct cell *key = find_key(call);
    if (key && (key->live_members[ITEM_MEMBER] || key->live_members[ITEM_FIELD]))
        delete_key(call, key);
    set_value(call, ITEM_VALUE, &no_name, &call->arguments[1], key);
    resp_write_simple(call->reply, "OK");
}

static void run_del(const struct call *call)
{
    int64_t deleted = 0;
    struct call each = *call;
    for (; each.arguments < call->arguments + call->count; each.arguments++)
        deleted += delete_key(&each, find_key(&each));
    resp_write_integer(call->reply, deleted);
}

static void run_exists(const struct call *call)
{
    int64_t there = 0;
    for (size_t i = 0; i < call->count; i++) {
        const struct cell *key = table_find(&call->replica->table, &call->arguments[i]);
        there += key && (has_kind(key, ITEM_VALUE) || has_kind(key, ITEM_MEMBER) ||
                         has_kind(key, ITEM_FIELD));
    }
    resp_write_integer(call->reply, there);
}

static void run_type(const struct call *call)
{
    static const char *const names[ITEM_KINDS] = {"string", "set", "hash"};
    const struct cell *key = find_key(call);
    unsigned kind = 0;
    while (kind < ITEM_KINDS && !(key && has_kind(key, (enum item_kind)kind)))
        kind++;
    resp_write_simple(call->reply, kind < ITEM_KINDS ? names[kind] : "none");
}

/* Implements INCR, INCRBY, DECR and DECRBY. */
static void increment_value(const struct call *call, bool negate)
{
    struct cell *key;
    int64_t amount = 1;
    const struct resp_argument *last = &call->arguments[call->count - 1];
    if (call->count > 1 && !parse_integer(last->bytes, last->length, &amount)) {
        resp_write_error(call->reply, "ERR value is not an integer or out of range");
        return;
    }
    if (negate && __builtin_sub_overflow((int64_t)0, amount, &amount)) {
        resp_write_error(call->reply, "ERR decrement would overflow");
        return;
    }
    if (find_typed(call, ITEM_VALUE, &key))
        increment(call, ITEM_VALUE, &no_name, key, amount);
}

static void run_incr(const struct call *call)
{
    increment_value(call, false);
}

static void run_decr(const struct call *call)
{
    increment_value(call, true);
}

/* An addition is recorded even if the member exists, so that it survives a concurrent removal. */
static void run_sadd(const struct call *call)
{
    struct cell *key;
    int64_t new = 0;
    if (!find_typed(call, ITEM_MEMBER, &key))
        return;
    for (size_t i = 1; i < call->count; i++) {
        const struct resp_argument *name = &call->arguments[i];
        const struct cell *member = find_member(call, key, ITEM_MEMBER, name);
        new += !member || !member->live;
        count(call, ITEM_MEMBER, name, member, 1);
        key = find_key(call);
    }
    resp_write_integer(call->reply, new);
}

static void remove_members(const struct call *call, enum item_kind kind)
{
    struct cell *key;
    int64_t removed = 0;
    if (!find_typed(call, kind, &key))
        return;
    for (size_t i = 1; i < call->count; i++) {
        const struct cell *member = find_member(call, key, kind, &call->arguments[i]);
        if (!member || !member->live)
            continue;
        delete_cell(call, member);
        removed++;
    }
    resp_write_integer(call->reply, removed);
}

static void run_srem(const struct call *call)
{
    remove_members(call, ITEM_MEMBER);
}

static void run_sismember(const struct call *call)
{
    struct cell *key;
    if (!find_typed(call, ITEM_MEMBER, &key))
        return;
    const struct cell *member = find_member(call, key, ITEM_MEMBER, &call->arguments[1]);
    resp_write_integer(call->reply, member && member->live);
}

static void count_members(const struct call *call, enum item_kind kind)
{
    struct cell *key;
    if (find_typed(call, kind, &key))
        resp_write_integer(call->reply, key ? key->live_members[kind] : 0);
}

static void run_scard(const struct call *call)
{
    count_members(call, ITEM_MEMBER);
}

/* Returns the first live member of this kind at or after `member`, or NULL. */
static const struct cell *next_member(const struct cell *member, enum item_kind kind)
{
    while (member && !(member->kind == kind && member->live))
        member = member->sibling;
    return member;
}

/* Writes an error and returns false if the response would be too long. */
static bool members_fit(const struct call *call, const struct cell *key, enum item_kind kind)
{
    size_t bytes = 0;
    const struct cell *member = key ? next_member(key->members, kind) : NULL;
    for (; member; member = next_member(member->sibling, kind))
        bytes += member->name_length + member->value_length + ITEM_OF_RESPONSE;
    if (bytes <= REPLICA_RESPONSE_MAX)
        return true;
    resp_write_error(call->reply, "ERR the reply would have %zu bytes, but the limit is %d", bytes,
                     REPLICA_RESPONSE_MAX);
    return false;
}

/* Orders members by their latest addition. Replicas with the same state get the same order. */
static int compare_members(const void *left, const void *right)
{
    const struct cell *a = *(const struct cell *const *)left;
    const struct cell *b = *(const struct cell *const *)right;
    int order = COMPARE(a->stamp, b->stamp) ?: COMPARE(a->writer, b->writer);
    return order ?: COMPARE(a->hash, b->hash);
}

static void run_smembers(const struct call *call)
{
    struct cell *key;
    if (!find_typed(call, ITEM_MEMBER, &key) || !members_fit(call, key, ITEM_MEMBER))
        return;
    uint32_t count = key ? key->live_members[ITEM_MEMBER] : 0, at = count;
    const struct cell **members = memory_allocate_zeroed(count + 1, sizeof(const struct cell *));
    const struct cell *member = key ? next_member(key->members, ITEM_MEMBER) : NULL;
    for (; member; member = next_member(member->sibling, ITEM_MEMBER))
        members[--at] = member; /* Reversing the newest-first list leaves it almost sorted. */
    qsort(members, count, sizeof(*members), compare_members);
    bytes_append_format(call->reply, "%c%u\r\n", call->protocol == 3 ? '~' : '*', count);
    for (uint32_t i = 0; i < count; i++)
        resp_write_bulk(call->reply, members[i]->name, members[i]->name_length);
    free(members);
}

static void run_hset(const struct call *call)
{
    struct cell *key;
    int64_t new = 0;
    if (call->count % 2 == 0) {
        resp_write_error(call->reply, "ERR wrong number of arguments for 'hset' command");
        return;
    }
    if (!find_typed(call, ITEM_FIELD, &key))
        return;
    for (size_t i = 1; i < call->count; i += 2) {
        const struct cell *field = find_member(call, key, ITEM_FIELD, &call->arguments[i]);
        new += !field || !field->live;
        set_value(call, ITEM_FIELD, &call->arguments[i], &call->arguments[i + 1], field);
        key = find_key(call);
    }
    resp_write_integer(call->reply, new);
}

static void run_hget(const struct call *call)
{
    struct cell *key;
    if (find_typed(call, ITEM_FIELD, &key))
        write_value(call, find_member(call, key, ITEM_FIELD, &call->arguments[1]));
}

static void run_hdel(const struct call *call)
{
    remove_members(call, ITEM_FIELD);
}

static void run_hincrby(const struct call *call)
{
    struct cell *key;
    int64_t amount;
    const struct resp_argument *name = &call->arguments[1], *text = &call->arguments[2];
    if (!parse_integer(text->bytes, text->length, &amount))
        resp_write_error(call->reply, "ERR value is not an integer or out of range");
    else if (find_typed(call, ITEM_FIELD, &key))
        increment(call, ITEM_FIELD, name, find_member(call, key, ITEM_FIELD, name), amount);
}

static void run_hlen(const struct call *call)
{
    count_members(call, ITEM_FIELD);
}

static void run_hgetall(const struct call *call)
{
    struct cell *key;
    if (!find_typed(call, ITEM_FIELD, &key) || !members_fit(call, key, ITEM_FIELD))
        return;
    resp_write_map(call->reply, key ? key->live_members[ITEM_FIELD] : 0, call->protocol);
    const struct cell *field = key ? next_member(key->members, ITEM_FIELD) : NULL;
    for (; field; field = next_member(field->sibling, ITEM_FIELD)) {
        resp_write_bulk(call->reply, field->name, field->name_length);
        write_value(call, field);
    }
}

static void run_dbsize(const struct call *call)
{
    resp_write_integer(call->reply, (int64_t)call->replica->table.keys);
}

/* ------------------------------------------------------------------------------- dispatch --- */

enum { ALL = RESP_ARGUMENTS_MAX - 1 };

static const struct data_command {
    const char *name;
    size_t minimum, maximum; /* arguments, without the name */
    size_t names;            /* the number of leading arguments that are keys, members or fields */
    bool grows;              /* whether the command can increase memory use */
    void (*run)(const struct call *call);
} data_commands[] = {
    {"GET", 1, 1, 1, false, run_get},
    {"SET", 2, 2, 1, true, run_set},
    {"DEL", 1, ALL, ALL, false, run_del},
    {"EXISTS", 1, ALL, ALL, false, run_exists},
    {"TYPE", 1, 1, 1, false, run_type},
    {"INCR", 1, 1, 1, true, run_incr},
    {"INCRBY", 2, 2, 1, true, run_incr},
    {"DECR", 1, 1, 1, true, run_decr},
    {"DECRBY", 2, 2, 1, true, run_decr},
    {"SADD", 2, ALL, ALL, true, run_sadd},
    {"SREM", 2, ALL, ALL, false, run_srem},
    {"SMEMBERS", 1, 1, 1, false, run_smembers},
    {"SISMEMBER", 2, 2, 2, false, run_sismember},
    {"SCARD", 1, 1, 1, false, run_scard},
    {"HSET", 3, ALL, 2, true, run_hset},
    {"HGET", 2, 2, 2, false, run_hget},
    {"HDEL", 2, ALL, ALL, false, run_hdel},
    {"HINCRBY", 3, 3, 2, true, run_hincrby},
    {"HLEN", 1, 1, 1, false, run_hlen},
    {"HGETALL", 1, 1, 1, false, run_hgetall},
    {"DBSIZE", 0, 0, 0, false, run_dbsize},
};

static const struct data_command *find_command(const struct resp_argument *name)
{
    for (size_t i = 0; i < sizeof(data_commands) / sizeof(data_commands[0]); i++)
        if (resp_is_word(name, data_commands[i].name))
            return &data_commands[i];
    return NULL;
}

/* Checks the lengths of keys, members and fields. In HSET, fields alternate with values. */
static bool names_fit(const struct data_command *known, const struct call *call)
{
    bool pairs = known->run == run_hset;
    for (size_t i = 0; i < call->count; i++)
        if ((pairs ? i == 0 || i % 2 : i < known->names) &&
            call->arguments[i].length > ITEM_KEY_MAX)
            return false;
    return true;
}

bool replica_execute(struct replica *replica, const struct resp_command *command, unsigned protocol,
                     struct replica_time time, struct bytes *reply, struct replica_output *output)
{
    const struct data_command *known = find_command(&command->arguments[0]);
    if (!known)
        return false;
    struct call call = {
        .replica = replica,
        .arguments = &command->arguments[1],
        .count = command->count - 1,
        .protocol = protocol,
        .wall_ns = time.wall_ns,
        .reply = reply,
        .output = output,
    };
    if (known->run == run_set && call.count > known->maximum)
        resp_write_error(reply, "ERR syntax error: SET options are not supported");
    else if (call.count < known->minimum || call.count > known->maximum)
        resp_write_error(reply, "ERR wrong number of arguments for '%s' command", known->name);
    else if (!names_fit(known, &call))
        resp_write_error(reply, "ERR keys, members and fields have at most %d bytes", ITEM_KEY_MAX);
    else if (known->grows && replica_is_full(replica))
        resp_write_error(reply,
                         "OOM this node is full: %zu keys, members and fields, deleted ones "
                         "included, take %zu bytes",
                         replica->table.cells, replica->table.bytes);
    else
        known->run(&call);
    return true;
}
