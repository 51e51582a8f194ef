#include "tests/lib/txn_store.h"

enum { STORE_REPLICAS = 3, STORE_LAG_TICKS = 400, STORE_LATE_TICKS = 4000, STORE_LATE_MAX = 64 };

struct store_version {
    int64_t value;
    uint64_t tick;
    uint32_t replica;
};

struct store_key {
    struct store_version *versions;
    uint32_t count, written;
};

struct store {
    const struct store_options *options;
    struct txn_history history;
    struct random_stream random;
    struct store_key *keys;
    uint32_t *active;
    uint64_t tick;
    uint32_t process_count, failed;
    struct store_client late[STORE_LATE_MAX]; /* in use if `due` is set */
};

static uint32_t store_draw(struct store *store, uint64_t bound)
{
    return (uint32_t)random_below(random_next(&store->random), bound);
}

static uint32_t store_new_key(struct store *store)
{
    char name[24];
    snprintf(name, sizeof(name), "%zu", store->history.key_count);
    uint32_t key = txn_key(&store->history, name);
    if ((key & (key - 1)) == 0)
        store->keys = memory_resize(store->keys, 2 * (size_t)key + 1, sizeof(store->keys[0]));
    store->keys[key] = (struct store_key){0};
    return key;
}

static void store_invoke(struct store *store, struct store_client *client)
{
    const struct store_options *options = store->options;
    client->txn = (uint32_t)store->history.count;
    client->times_out = store_draw(store, 100) < options->unknown_percent;
    txn_begin(&store->history, &(struct txn){.invoke = store->tick,
                                             .end = HISTORY_NEVER,
                                             .process = client->process,
                                             .outcome = HISTORY_UNKNOWN});
    for (uint32_t i = 1 + store_draw(store, options->operations_max); i > 0; i--) {
        uint32_t choice = store_draw(store, options->keys);
        for (int j = 0; options->skewed && j < 3; j++)
            choice = store_draw(store, choice + 1);
        uint32_t *key = &store->active[choice];
        if (options->writes_max && store->keys[*key].written == options->writes_max)
            *key = store_new_key(store);
        struct txn_operation operation = {.key = *key};
        if (store_draw(store, 100) < options->write_percent) {
            operation.length = TXN_WRITES;
            operation.value = ++store->keys[*key].written;
        }
        txn_add(&store->history, &operation);
    }
}

static void store_read(struct store *store, const struct store_client *client,
                       const uint64_t *horizons, uint32_t index)
{
    struct txn_history *history = &store->history;
    struct txn_operation *read = &history->operations[index];
    const struct store_key *key = &store->keys[read->key];
    uint32_t visible = key->count;
    while (visible > 0 &&
           key->versions[visible - 1].tick > horizons[key->versions[visible - 1].replica])
        visible--;
    if (history->lists) {
        read->first = history->element_count;
        for (read->length = 0; read->length < visible; read->length++)
            txn_add_elements(history, &key->versions[read->length].value, 1);
    } else if (visible > 0) {
        read->length = 1;
        read->value = key->versions[visible - 1].value;
    }
    for (uint32_t i = history->txns[client->txn].operation; i < index; i++) {
        const struct txn_operation *own = &history->operations[i];
        if (own->key != read->key || own->length != TXN_WRITES)
            continue;
        read->length = history->lists ? read->length + 1 : 1;
        if (history->lists)
            txn_add_elements(history, &own->value, 1);
        else
            read->value = own->value;
    }
}

static void store_start(struct store *store, struct store_client *client)
{
    const struct txn *txn = &store->history.txns[client->txn];
    enum store_isolation isolation = store->options->isolation;
    uint64_t horizons[STORE_REPLICAS];
    client->snapshot = store->tick - (isolation == STORE_STALE ? store_draw(store, 40) : 0);
    for (uint32_t i = 0; i < STORE_REPLICAS; i++) {
        bool lags = isolation == STORE_ATOMIC && !store->history.lists && i != client->replica;
        horizons[i] = client->snapshot - (lags ? store_draw(store, STORE_LAG_TICKS) : 0);
    }
    for (uint32_t i = txn->operation; i < txn->operation + txn->count && !client->times_out; i++)
        if (store->history.operations[i].length != TXN_WRITES)
            store_read(store, client, horizons, i);
}

/* Whether a transaction has exactly one operation on the key of operation `index`. */
static bool store_is_only(const struct txn_history *history, const struct txn *txn, uint32_t index)
{
    for (uint32_t i = txn->operation; i < txn->operation + txn->count; i++)
        if (i != index && history->operations[i].key == history->operations[index].key)
            return false;
    return true;
}

static void store_commit(struct store *store, struct store_client *client)
{
    const struct txn *txn = &store->history.txns[client->txn];
    const struct txn_operation *operations = store->history.operations + txn->operation;
    enum store_isolation isolation = store->options->isolation;
    client->conflicts = false;
    if (isolation == STORE_SERIAL)
        store_start(store, client);
    for (uint32_t i = 0; i < txn->count; i++) {
        /* A read of one's own append fixes its place in the list, so it must not be overtaken. */
        if (isolation == STORE_ATOMIC &&
            (!store->history.lists || store_is_only(&store->history, txn, txn->operation + i)))
            continue;
        const struct store_key *key = &store->keys[operations[i].key];
        client->conflicts |= operations[i].length == TXN_WRITES && key->count > 0 &&
                             key->versions[key->count - 1].tick > client->snapshot;
    }
    for (uint32_t i = 0; i < txn->count && !client->conflicts; i++) {
        struct store_key *key = &store->keys[operations[i].key];
        if (operations[i].length != TXN_WRITES)
            continue;
        if ((key->count & (key->count - 1)) == 0)
            key->versions =
                memory_resize(key->versions, 2 * (size_t)key->count + 1, sizeof(key->versions[0]));
        key->versions[key->count++] =
            (struct store_version){operations[i].value, store->tick, client->replica};
    }
}

/* Gives up on a transaction, which then runs now, later or never. */
static void store_time_out(struct store *store, struct store_client *client)
{
    uint32_t fate = store_draw(store, 3);
    if (fate > 0) {
        struct store_client *late = &store->late[client->txn % STORE_LATE_MAX];
        *late = *client;
        late->due = store->tick + (fate == 1 ? 1 : store_draw(store, STORE_LATE_TICKS));
    }
    client->process = store->process_count++;
    client->state = STORE_IDLE;
}

static void store_step(struct store *store, struct store_client *client)
{
    if (client->state == STORE_IDLE) {
        store_invoke(store, client);
        client->state = STORE_INVOKED;
    } else if (client->times_out) {
        store_time_out(store, client);
    } else if (client->state == STORE_INVOKED) {
        if (store->options->isolation != STORE_SERIAL)
            store_start(store, client);
        client->state = STORE_STARTED;
    } else if (client->state == STORE_STARTED) {
        store_commit(store, client);
        client->state = STORE_DONE;
    } else {
        store->history.txns[client->txn].outcome = client->conflicts ? HISTORY_FAIL : HISTORY_OK;
        store->history.txns[client->txn].end = store->tick;
        store->failed += client->conflicts;
        client->state = STORE_IDLE;
    }
}

static int store_by_process(const void *a, const void *b)
{
    const struct txn *left = a, *right = b;
    if (left->process != right->process)
        return left->process < right->process ? -1 : 1;
    return left->operation < right->operation ? -1 : left->operation > right->operation;
}

static void store_arrange(struct txn_history *history, enum store_layout layout)
{
    for (size_t i = 0; i < history->count; i++) {
        struct txn *txn = &history->txns[i];
        for (uint32_t j = txn->operation; j < txn->operation + txn->count; j++)
            if (txn->outcome != HISTORY_OK && history->operations[j].length != TXN_WRITES)
                history->operations[j].length = 0;
        txn->invoke = layout == STORE_TIMED ? txn->invoke : 0;
        txn->end = layout == STORE_TIMED ? txn->end : HISTORY_NEVER;
    }
    if (layout == STORE_SESSIONS)
        qsort(history->txns, history->count, sizeof(history->txns[0]), store_by_process);
}

struct txn_history store_run(const struct store_options *options)
{
    struct store store = {.options = options,
                          .history = {.lists = options->lists},
                          .random = {.key = options->seed},
                          .tick = STORE_LAG_TICKS,
                          .process_count = options->clients};
    struct store_client *clients = memory_allocate_zeroed(options->clients, sizeof(clients[0]));
    store.active = memory_allocate_zeroed(options->keys, sizeof(store.active[0]));
    for (uint32_t i = 0; i < options->keys; i++)
        store.active[i] = store_new_key(&store);
    for (uint32_t i = 0; i < options->clients; i++)
        clients[i] = (struct store_client){.process = i, .replica = i % STORE_REPLICAS};
    while (store.history.count - store.failed < options->count) {
        struct store_client *late = &store.late[++store.tick % STORE_LATE_MAX];
        if (late->due && late->due <= store.tick) {
            store_start(&store, late);
            store_commit(&store, late);
            late->due = 0;
        } else {
            store_step(&store, &clients[store_draw(&store, options->clients)]);
        }
    }
    for (size_t i = 0; i < store.history.key_count; i++)
        free(store.keys[i].versions);
    free(store.keys);
    free(store.active);
    free(clients);
    store_arrange(&store.history, options->layout);
    return store.history;
}

/* Whether `read` returned a write of `writer`. */
static bool store_reads_from(const struct txn_history *history, const struct txn_operation *read,
                             const struct txn *writer)
{
    for (uint32_t i = writer->operation; i < writer->operation + writer->count; i++) {
        const struct txn_operation *write = &history->operations[i];
        if (write->key == read->key && write->length == TXN_WRITES && read->length > 0 &&
            write->value ==
                (history->lists ? history->elements[read->first + read->length - 1] : read->value))
            return true;
    }
    return false;
}

bool store_plant_fractured_read(struct txn_history *history)
{
    for (size_t i = history->count / 2; i < history->count; i++) {
        const struct txn *reader = &history->txns[i];
        for (size_t j = i > 500 ? i - 500 : 0; j < i; j++) {
            uint32_t found = 0;
            for (uint32_t k = reader->operation; k < reader->operation + reader->count; k++) {
                struct txn_operation *read = &history->operations[k];
                if (read->length == TXN_WRITES || !store_is_only(history, reader, k) ||
                    !store_reads_from(history, read, &history->txns[j]) || ++found < 2)
                    continue;
                while (store_reads_from(history, read, &history->txns[j]))
                    read->length--;
                return true;
            }
        }
    }
    return false;
}
