/* Implements anti-entropy, by which replicas find and fetch the data that they lack.
 *
 * A client's change is sent to all peers at once as NEWS, which is fast but may be lost. So each
 * replica also sends its 9-byte digest periodically. A peer with a different digest walks down
 * the branches of the digest tree that differ, and fetches what it lacks.
 *
 *   DIGEST  digest u64                            announces the digest of the whole table
 *   NEWS    items
 *   QUERY   request u32, nodes u32 each           requests the digests of the nodes' children
 *   REPORT  request u32, 16 digests u64 for each node
 *   FETCH   request u32, leaves: number u16, cell count u32, (hash u64, digest u64) of each cell
 *                                                 requests the cells that are not listed
 *   GIVE    request u32, complete u8, items       has more to follow if complete is 0
 *
 * Each side runs its own walk, and responding needs no state. Only one request is outstanding at
 * a time, and a response holds about 256 KiB or one large item, which bounds how long NEWS can
 * be delayed on a slow link. A lost response ends the walk, and the next digest starts another.
 *
 * While clients write, digests always differ by the changes in flight, so there is a pause
 * between walks. */
#include <assert.h>

#include "examples/apkv/core/replica_state.h"

enum message_type {
    MESSAGE_DIGEST = 1,
    MESSAGE_NEWS,
    MESSAGE_QUERY,
    MESSAGE_REPORT,
    MESSAGE_FETCH,
    MESSAGE_GIVE
};

enum {
    /* A peer counts as reachable for this many gossip intervals after its last message. */
    SILENCE_GOSSIPS = 4,
    /* A request times out after this many intervals. Each timeout doubles the number. */
    TIMEOUT_GOSSIPS = 8,
    TIMEOUT_GOSSIPS_MAX = 1024,
    LEAF_LEVEL = TABLE_LEVELS - 1,
    FETCH_HEADER_BYTES = 6,
    LISTED_BYTES = 16
};

static uint32_t node_of(unsigned level, uint32_t index)
{
    return level << 24 | index;
}

static unsigned level_of(uint32_t node)
{
    return node >> 24;
}

static uint32_t index_of(uint32_t node)
{
    return node & 0xffffff;
}

bool gossip_is_reached(const struct replica *replica, const struct peer *peer, uint64_t now_ns)
{
    return peer->heard_ns && now_ns - peer->heard_ns < SILENCE_GOSSIPS * replica->config.gossip_ns;
}

static struct bytes *begin_message(struct replica_output *output, uint8_t peer,
                                   enum message_type type)
{
    struct bytes *bytes = replica_send(output, peer);
    bytes_append_number(bytes, type, 1);
    return bytes;
}

/* ------------------------------------------------------------------------------- walking --- */

static void end_walk(struct walk *walk)
{
    walk->count = walk->requested = 0;
}

/* Returns how many pending tree nodes go into the next request. A request never mixes leaves with
 * inner nodes. */
static uint32_t choose_nodes(const struct walk *walk)
{
    uint32_t chosen = 1;
    bool leaves = level_of(walk->nodes[walk->count - 1]) == LEAF_LEVEL;
    while (chosen < WALK_NODES && chosen < walk->count &&
           (level_of(walk->nodes[walk->count - 1 - chosen]) == LEAF_LEVEL) == leaves)
        chosen++;
    return chosen;
}

static void list_leaf(const struct table *table, uint32_t leaf, struct bytes *out)
{
    uint32_t count = 0;
    size_t at = 0;
    while (table_next(table, leaf, &at))
        count++;
    bytes_append_number(out, leaf, 2);
    bytes_append_number(out, count, 4);
    at = 0;
    for (const struct cell *cell; (cell = table_next(table, leaf, &at));) {
        bytes_append_number(out, cell->hash, 8);
        bytes_append_number(out, cell->digest, 8);
    }
}

static void send_next_request(struct replica *replica, uint8_t number, uint64_t now_ns,
                              struct replica_output *output)
{
    struct walk *walk = &replica->peers[number].walk;
    if (walk->count == 0)
        return;
    uint32_t chosen = choose_nodes(walk), last = walk->count - 1;
    bool leaves = level_of(walk->nodes[last]) == LEAF_LEVEL;
    struct bytes *out = begin_message(output, number, leaves ? MESSAGE_FETCH : MESSAGE_QUERY);
    bytes_append_number(out, ++walk->request, 4);
    walk->requested = 0;
    while (walk->requested < chosen && bytes_length(out) < PORTION_BYTES) {
        uint32_t node = walk->nodes[last - walk->requested++];
        if (leaves)
            list_leaf(&replica->table, index_of(node), out);
        else
            bytes_append_number(out, node, 4);
    }
    walk->requested_ns = now_ns;
}

static void compare(struct replica *replica, uint8_t number, uint64_t now_ns,
                    struct replica_output *output)
{
    struct peer *peer = &replica->peers[number];
    struct walk *walk = &peer->walk;
    bool rests = walk->begun_ns && now_ns - walk->begun_ns < replica->config.gossip_ns / 2;
    if (walk->count || rests || peer->digest == table_digest(&replica->table, 0, 0))
        return;
    walk->begun_ns = now_ns;
    walk->repaired = false;
    walk->nodes[0] = node_of(0, 0);
    walk->count = 1;
    send_next_request(replica, number, now_ns, output);
}

/* ------------------------------------------------------------------------------- messages --- */

struct arrival {
    struct replica *replica;
    uint8_t number; /* the peer's number */
    struct peer *peer;
    const uint8_t *at; /* the unread rest of the message */
    size_t left;
    uint64_t now_ns;
    struct replica_output *output;
};

/* The caller must have checked that `count` bytes are left. */
static uint64_t take_number(struct arrival *arrival, unsigned count)
{
    uint64_t number = bytes_read_number(arrival->at, count);
    arrival->at += count;
    arrival->left -= count;
    return number;
}

static void copy_ranges(struct arrival *arrival)
{
    for (uint32_t i = 0; i < REPLICA_RANGES; i++)
        arrival->peer->ranges[i] = table_digest(&arrival->replica->table, 1, i);
}

static const char *take_digest(struct arrival *arrival)
{
    if (arrival->left != 8)
        return "a digest has an invalid length";
    arrival->peer->digest = take_number(arrival, 8);
    if (arrival->peer->digest == table_digest(&arrival->replica->table, 0, 0))
        copy_ranges(arrival);
    compare(arrival->replica, arrival->number, arrival->now_ns, arrival->output);
    return NULL;
}

/* Merges the remaining items, and counts in *changed those that changed the table. */
static const char *take_items(struct arrival *arrival, uint64_t *changed)
{
    while (arrival->left) {
        struct item item;
        size_t used = item_read(arrival->at, arrival->left, &item);
        if (used == 0)
            return "an item is malformed";
        *changed += replica_merge(arrival->replica, &item, arrival->output);
        arrival->at += used;
        arrival->left -= used;
    }
    return NULL;
}

static const char *take_news(struct arrival *arrival)
{
    uint64_t changed = 0;
    return take_items(arrival, &changed);
}

static const char *respond_query(struct arrival *arrival)
{
    if (arrival->left < 4 || arrival->left % 4 || arrival->left > 4 + 4 * WALK_NODES)
        return "a request has an invalid length";
    struct bytes *out = begin_message(arrival->output, arrival->number, MESSAGE_REPORT);
    bytes_append_number(out, take_number(arrival, 4), 4);
    while (arrival->left) {
        uint32_t node = (uint32_t)take_number(arrival, 4);
        unsigned level = level_of(node);
        if (level >= LEAF_LEVEL || index_of(node) >= 1u << (4 * level))
            return "a request names an invalid range";
        for (uint32_t i = 0; i < TABLE_FAN; i++)
            bytes_append_number(
                out,
                table_digest(&arrival->replica->table, level + 1, index_of(node) * TABLE_FAN + i),
                8);
    }
    return NULL;
}

/* Reads a request number, and returns true if it is that of the outstanding request. */
static bool take_request(struct arrival *arrival)
{
    struct walk *walk = &arrival->peer->walk;
    if (take_number(arrival, 4) != walk->request || walk->requested == 0)
        return false;
    walk->timeout_ns = 0;
    return true;
}

/* Queues a child for the next request if its digest differs from ours. */
static void compare_child(struct arrival *arrival, uint32_t node, uint32_t child, uint64_t digest)
{
    struct walk *walk = &arrival->peer->walk;
    unsigned level = level_of(node) + 1;
    uint32_t index = index_of(node) * TABLE_FAN + child;
    if (level == 1)
        arrival->peer->ranges[index] = digest;
    if (digest == table_digest(&arrival->replica->table, level, index))
        return;
    assert(walk->count < WALK_MAX);
    walk->nodes[walk->count++] = node_of(level, index);
}

/* Handles the digests in a response. Walks with odd and even peers start at opposite ends of the
 * tree, so that two peers rarely send the same data. */
static const char *take_report(struct arrival *arrival)
{
    struct walk *walk = &arrival->peer->walk;
    uint32_t requested[WALK_NODES], count = walk->requested;
    if (arrival->left < 4)
        return "a response has an invalid length";
    if (!take_request(arrival))
        return NULL; /* The response is late or a duplicate. */
    if (level_of(walk->nodes[walk->count - 1]) == LEAF_LEVEL ||
        arrival->left != count * TABLE_FAN * 8)
        return "a response does not match its request";
    for (uint32_t i = 0; i < count; i++)
        requested[i] = walk->nodes[--walk->count];
    walk->requested = 0;
    for (uint32_t i = count * TABLE_FAN; i-- > 0;) {
        uint32_t node = i / TABLE_FAN, child = i % TABLE_FAN;
        if (arrival->number % 2)
            child = TABLE_FAN - 1 - child;
        compare_child(arrival, requested[node], child,
                      bytes_read_number(arrival->at + (node * TABLE_FAN + child) * 8, 8));
    }
    send_next_request(arrival->replica, arrival->number, arrival->now_ns, arrival->output);
    return NULL;
}

/* Returns whether the peer has listed a cell with this hash and digest. Both the cells and the list
 * are sorted by hash, so *listed only moves forward. */
static bool is_listed(const uint8_t **listed, const uint8_t *end, const struct cell *cell)
{
    while (*listed < end && bytes_read_number(*listed, 8) < cell->hash)
        *listed += LISTED_BYTES;
    for (const uint8_t *at = *listed; at < end && bytes_read_number(at, 8) == cell->hash;
         at += LISTED_BYTES)
        if (bytes_read_number(at + 8, 8) == cell->digest)
            return true;
    return false;
}

/* Appends the leaf's cells that the peer lacks. Returns false if not all of them fit. */
static bool give_leaf(struct arrival *arrival, uint32_t leaf, uint64_t count, struct bytes *out)
{
    const uint8_t *listed = arrival->at, *end = arrival->at + count * LISTED_BYTES;
    size_t at = 0;
    for (const struct cell *cell; (cell = table_next(&arrival->replica->table, leaf, &at));) {
        if (is_listed(&listed, end, cell))
            continue;
        if (bytes_length(out) >= PORTION_BYTES)
            return false;
        table_write_cell(cell, out);
    }
    return true;
}

static const char *respond_fetch(struct arrival *arrival)
{
    if (arrival->left < 4)
        return "a request has an invalid length";
    struct bytes *out = begin_message(arrival->output, arrival->number, MESSAGE_GIVE);
    bytes_append_number(out, take_number(arrival, 4), 4);
    bytes_append_number(out, 1, 1);
    replica_write_clock(arrival->replica, out);
    bool complete = true;
    while (arrival->left && complete) {
        if (arrival->left < FETCH_HEADER_BYTES)
            return "a list has an invalid length";
        uint32_t leaf = (uint32_t)take_number(arrival, 2);
        uint64_t count = take_number(arrival, 4);
        if (count > arrival->left / LISTED_BYTES)
            return "a list is longer than its message";
        complete = give_leaf(arrival, leaf, count, out);
        arrival->at += count * LISTED_BYTES;
        arrival->left -= count * LISTED_BYTES;
    }
    out->data[out->start + 5] = complete;
    return NULL;
}

static const char *take_give(struct arrival *arrival)
{
    struct walk *walk = &arrival->peer->walk;
    if (arrival->left < 5)
        return "a response has an invalid length";
    bool answers = take_request(arrival);
    bool complete = take_number(arrival, 1);
    uint64_t repaired = 0;
    const char *problem = take_items(arrival, &repaired);
    arrival->replica->repaired += repaired;
    if (problem || !answers)
        return problem;
    /* Don't repeat a request whose partial response changed nothing, or it would loop forever. */
    if (complete || repaired == 0)
        walk->count -= walk->requested;
    walk->requested = 0;
    send_next_request(arrival->replica, arrival->number, arrival->now_ns, arrival->output);
    walk->repaired = walk->repaired || repaired;
    for (uint8_t i = 0; walk->count == 0 && walk->repaired && i < REPLICA_PEERS_MAX; i++)
        arrival->replica->peers[i].greet = true; /* Every peer needs the new digest. */
    return NULL;
}

const char *replica_receive(struct replica *replica, uint8_t peer, const uint8_t *message,
                            size_t length, uint64_t now_ns, struct replica_output *output)
{
    static const char *(*const take[])(struct arrival *) = {
        [MESSAGE_DIGEST] = take_digest,  [MESSAGE_NEWS] = take_news,
        [MESSAGE_QUERY] = respond_query, [MESSAGE_REPORT] = take_report,
        [MESSAGE_FETCH] = respond_fetch, [MESSAGE_GIVE] = take_give,
    };
    assert(peer < replica->config.peer_count);
    if (length == 0 || message[0] == 0 || message[0] >= sizeof(take) / sizeof(take[0]))
        return "the message type is unknown";
    size_t answers = output->message_count;
    struct arrival arrival = {
        .replica = replica,
        .number = peer,
        .peer = &replica->peers[peer],
        .at = message + 1,
        .left = length - 1,
        .now_ns = now_ns,
        .output = output,
    };
    arrival.peer->heard_ns = now_ns ? now_ns : 1;
    const char *problem = take[message[0]](&arrival);
    while (problem && output->message_count > answers)
        bytes_free(&output->messages[--output->message_count].bytes);
    return problem;
}

/* ------------------------------------------------------------------------------- the turn --- */

static void report_news(struct replica *replica, struct replica_output *output)
{
    size_t length = bytes_length(&replica->news);
    const uint8_t *news = bytes_get(&replica->news);
    struct item item;
    for (size_t begin = 0, end; begin < length; begin = end) {
        end = begin;
        while (end < length && end - begin < PORTION_BYTES)
            end += item_read(news + end, length - end, &item);
        for (uint8_t i = 0; i < replica->config.peer_count; i++) {
            struct bytes *out = begin_message(output, i, MESSAGE_NEWS);
            replica_write_clock(replica, out);
            bytes_append(out, news + begin, end - begin);
        }
    }
    bytes_consume(&replica->news, length);
}

static void expire_request(struct replica *replica, struct walk *walk, uint64_t now_ns)
{
    uint64_t gossip_ns = replica->config.gossip_ns;
    if (walk->timeout_ns == 0)
        walk->timeout_ns = TIMEOUT_GOSSIPS * gossip_ns;
    if (walk->requested == 0 || now_ns - walk->requested_ns < walk->timeout_ns)
        return;
    end_walk(walk);
    if (walk->timeout_ns < TIMEOUT_GOSSIPS_MAX * gossip_ns)
        walk->timeout_ns *= 2;
}

/* Records, for each key range, the time since which all reachable peers have agreed on it. */
static void note_agreement(struct replica *replica, uint64_t now_ns)
{
    uint64_t own[REPLICA_RANGES], differences[REPLICA_RANGES] = {0};
    for (uint32_t range = 0; range < REPLICA_RANGES; range++)
        own[range] = table_digest(&replica->table, 1, range);
    for (uint8_t i = 0; i < replica->config.peer_count; i++) {
        if (!gossip_is_reached(replica, &replica->peers[i], now_ns))
            continue;
        for (uint32_t range = 0; range < REPLICA_RANGES; range++)
            differences[range] |= own[range] ^ replica->peers[i].ranges[range];
    }
    for (uint32_t range = 0; range < REPLICA_RANGES; range++) {
        uint64_t *since_ns = &replica->agreed_since_ns[range];
        *since_ns = differences[range] ? 0 : *since_ns ? *since_ns : now_ns;
    }
}

void gossip_tick(struct replica *replica, uint64_t now_ns, struct replica_output *output)
{
    bool due = now_ns >= replica->next_gossip_ns;
    report_news(replica, output);
    for (uint8_t i = 0; i < replica->config.peer_count; i++) {
        struct peer *peer = &replica->peers[i];
        expire_request(replica, &peer->walk, now_ns);
        if (due || peer->greet)
            bytes_append_number(begin_message(output, i, MESSAGE_DIGEST),
                                table_digest(&replica->table, 0, 0), 8);
        peer->greet = false;
    }
    if (due)
        replica->next_gossip_ns = now_ns + replica->config.gossip_ns;
    note_agreement(replica, now_ns);
}

void replica_meet(struct replica *replica, uint8_t peer)
{
    struct walk *walk = &replica->peers[peer].walk;
    end_walk(walk);
    walk->begun_ns = 0;
    replica->peers[peer].greet = true;
}
