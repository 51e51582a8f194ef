/* Sends the requests with which the audit looks for the writes of `unique-keys`. It knows no roles,
 * so it tries one node after another. */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "chaos/audit/keys.h"
#include "chaos/experiment/type.h"
#include "proxy/base/minmax.h"

#define WRITE_INTERVAL_NS (5 * NS_PER_S)
#define SLOW_READ_NS (50 * NS_PER_MS)
enum { TIMEOUTS_MAX = 2 };

/* ---- Waits ----------------------------------------------------------------------------------- */

bool keys_must_stop(const struct keys_search *search)
{
    return search->audit->is_interrupted || search->audit->has_given_up ||
           (!search->is_spot_check && search->audit->findings->found_garbage);
}

uint64_t keys_allow_latency_ns(const struct audit *audit, uint64_t limit_ns)
{
    return limit_ns +
           (2 + 2 * node_set_count(audit->running)) * audit->experiment->workload.latency_ns;
}

struct error keys_describe_wait(const char *state, const char *verb, uint64_t wait_ns)
{
    struct error reason = {0};
    error_set(&reason, -EAGAIN, "%s, and get %g s to %s", state, (double)wait_ns / (double)NS_PER_S,
              verb);
    return reason;
}

struct keys_wait {
    struct keys_search *search;
    audit_look_fn *look;
    bool (*confirm)(struct audit *audit, void *context);
    void *context;
};

static bool confirm_search(struct audit *audit, void *context)
{
    const struct keys_wait *wait = context;
    return wait->confirm(audit, wait->context);
}

/* The next fault waits for a spot check, so its pauses stay short. */
static struct audit_look look_at_search(struct audit *audit, void *context)
{
    struct keys_wait *wait = context;
    struct audit_look seen = wait->look(audit, wait->context);
    if (seen.state == AUDIT_DONE || keys_must_stop(wait->search))
        return audit_done();
    keys_forget_listings(wait->search);
    if (wait->search->is_spot_check)
        seen.longest_pause_ns = KEYS_PAUSE_NS;
    wait->confirm = seen.confirm;
    seen.confirm = seen.confirm ? confirm_search : nullptr;
    return seen;
}

enum audit_ending keys_await(struct keys_search *search, audit_look_fn *look, void *context)
{
    struct keys_wait wait = {.search = search, .look = look, .context = context};
    enum audit_ending ending = audit_await(search->audit, look_at_search, &wait);
    return keys_must_stop(search) ? AUDIT_STOPPED : ending;
}

/* ---- Single requests ------------------------------------------------------------------------- */

/* Takes the preferred node out of the set, or else its first one. */
static size_t take_node(node_set *nodes, size_t preferred)
{
    size_t node = node_set_has(*nodes, preferred) ? preferred : node_set_first(*nodes);
    *nodes &= ~node_set_of(node);
    return node;
}

static bool can_prefetch(const struct audit *audit)
{
    if (audit->experiment->workload.is_queue) /* One read could take what another looks for. */
        return false;
    return audit->setup.operations->send_to_each && audit->experiment->cluster.client.calibrates &&
           audit->experiment->workload.read_latency_ns >= SLOW_READ_NS;
}

/* A slow client reads keys[node] on all of these nodes at once. The caller then takes each result
 * with keys_read. */
static void prefetch(struct keys_search *search, node_set nodes, const unsigned *keys)
{
    struct audit *audit = search->audit;
    const struct experiment_workload *workload = &audit->experiment->workload;
    if (!can_prefetch(audit) || audit->is_interrupted)
        return;
    struct workload_request requests[EXPERIMENT_NODES_MAX] = {0};
    for (node_set left = nodes; left;) {
        size_t node = take_node(&left, 0);
        struct history_operation *read = &requests[node].operation;
        unique_keys_set_read(workload, keys[node], read);
        read->outcome = HISTORY_FAIL;
        read->invoke_ns = audit_now_ns(audit);
        requests[node].lists_values = keys_are_listed(audit->experiment);
        node_set_put(&nodes, node,
                     search->nodes[node].timeouts == 0 &&
                         !keys_has_listing(search, node, read->expected));
    }
    audit->setup.operations->send_to_each(audit->setup.context, nodes, requests,
                                          audit_now_ns(audit) + workload->timeout_ns);
    while (nodes) {
        size_t node = take_node(&nodes, 0);
        requests[node].operation.return_ns = audit_now_ns(audit);
        if (requests[node].lists_values)
            keys_store_listing(search, node, &requests[node]);
        else if (!requests[node].operation.timed_out)
            search->nodes[node].prefetched = requests[node].operation;
        workload_request_free(&requests[node]);
    }
}

static void prefetch_everywhere(struct keys_search *search, unsigned key)
{
    unsigned keys[EXPERIMENT_NODES_MAX];
    for (size_t node = 0; node < EXPERIMENT_NODES_MAX; node++)
        keys[node] = key;
    prefetch(search, key ? search->audit->running : 0, keys);
}

/* Sets the request's outcome and times. A node that is skipped times out at once. */
static void perform(struct keys_search *search, size_t node, struct workload_request *request)
{
    struct audit *audit = search->audit;
    struct keys_node *state = &search->nodes[node];
    struct history_operation *operation = &request->operation;
    operation->invoke_ns = operation->return_ns = audit_now_ns(audit);
    if (operation->invoke_ns < state->skipped_until_ns) {
        outcome_refuse(operation, HISTORY_TIMED_OUT);
        operation->timed_out = true;
        return;
    }
    audit->is_impatient = audit->acts_as_client = true;
    audit_send(audit, node, request);
    audit->is_impatient = audit->acts_as_client = false;
    operation->return_ns = audit_now_ns(audit);
    state->timeouts = operation->timed_out ? state->timeouts + 1 : 0;
    if (state->timeouts >= TIMEOUTS_MAX)
        state->skipped_until_ns = operation->return_ns + TIMES_SILENCE_NS;
}

static void read_listing(struct keys_search *search, size_t node, struct history_operation *read)
{
    if (!keys_has_listing(search, node, read->expected)) {
        struct workload_request request = {.operation = *read, .lists_values = true};
        perform(search, node, &request);
        keys_store_listing(search, node, &request);
        workload_request_free(&request);
    }
    keys_consult_listing(search, node, read);
}

/* Returns whether the node has answered. */
static bool send_request(struct keys_search *search, size_t node,
                         struct history_operation *operation)
{
    struct keys_node *state = &search->nodes[node];
    bool reads = history_reads(operation->function);
    operation->is_repeat = !reads && search->audit->experiment->workload.repeats_writes &&
                           history_key_number(operation->key) == search->rewritten_key;
    if (*state->prefetched.key) {
        assert(strcmp(state->prefetched.key, operation->key) == 0);
        *operation = state->prefetched;
        state->prefetched.key[0] = '\0';
    } else if (reads && keys_are_listed(search->audit->experiment)) {
        read_listing(search, node, operation);
    } else {
        struct workload_request request = {.operation = *operation};
        perform(search, node, &request);
        *operation = request.operation;
        workload_request_free(&request);
    }
    if (!reads)
        keys_forget_listings(search);
    return !search->audit->is_interrupted && history_is_answered(operation);
}

static bool is_replaced(const struct keys_search *search, int64_t value)
{
    if (unique_keys_version(value) != UNIQUE_KEYS_PAIR_FIRST)
        return false;
    for (size_t i = 0; i < search->count; i++)
        if (search->writes[i].overwrite && search->writes[i].operation->value == value + 1)
            return true;
    return false;
}

static void note_sighting(const struct keys_search *search, size_t node,
                          const struct history_operation *read)
{
    struct audit_notes *notes = search->audit->setup.notes;
    if (!notes || !search->is_spot_check)
        return;
    *hash_table_at(&notes->found_ns, read->value, 0) = (int64_t)read->invoke_ns;
    *hash_table_at(&notes->found_on, read->value, 0) = (int64_t)node;
}

bool keys_read(struct keys_search *search, size_t node, unsigned key,
               struct history_operation *read)
{
    struct audit *audit = search->audit;
    *read = (struct history_operation){0};
    unique_keys_set_read(&audit->experiment->workload, key, read);
    int64_t tag = read->expected;
    bool has_value = send_request(search, node, read) && read->value != HISTORY_NIL;
    if (audit->experiment->workload.is_queue && read->taken_unseen > search->taken_unseen)
        search->taken_unseen = read->taken_unseen;
    read->settled_ns = read->return_ns;
    snprintf(read->node, sizeof(read->node), "%s", audit_node_name(audit, node));
    bool is_overwritten = key == search->rewritten_key || unique_keys_is_paired(read->value);
    for (size_t i = 0; i < UNIQUE_KEYS_HOT; i++)
        is_overwritten |= search->hot[i].key == key;
    bool is_valid = read->value / UNIQUE_KEYS_VERSIONS == tag &&
                    (is_overwritten || unique_keys_version(read->value) == 0);
    if (has_value && is_valid) {
        search->serving |= node_set_of(node);
        note_sighting(search, node, read);
        bool is_older = is_replaced(search, read->value);
        search->has_read_older |= is_older;
        return !is_older;
    }
    if (has_value)
        snprintf(read->reason, sizeof(read->reason), "unexpected value '%" PRId64 "'", read->value);
    memcpy(audit->copies[node].reason, read->reason, sizeof(read->reason));
    if ((has_value || read->is_garbage) && !search->is_spot_check)
        audit_report_garbage(audit, node);
    return false;
}

bool keys_write_on(struct keys_search *search, size_t node, unsigned key)
{
    struct history_operation write = {0};
    assert(!search->is_spot_check);
    unique_keys_set_write(&search->audit->experiment->workload, key, 0, &write);
    return send_request(search, node, &write);
}

/* Only the first write of a key has the version 0. */
void keys_renew_write(struct keys_search *search, struct hot_key *write)
{
    if (write->version == 0)
        write->key = audit_take_key(search->audit);
    else
        write->version = write->version % (UNIQUE_KEYS_VERSIONS - 1) + 1;
}

bool keys_write_version(struct keys_search *search, struct hot_key *target)
{
    const struct audit *audit = search->audit;
    struct error refusal = {0};
    assert(!search->is_spot_check);
    for (node_set left = audit->running; left;) {
        size_t node = take_node(&left, search->writer);
        struct history_operation write = {0};
        unique_keys_set_write(&audit->experiment->workload, target->key, target->version, &write);
        if (send_request(search, node, &write)) {
            search->writer = node;
            search->has_refused = false;
            return true;
        }
        if (left && search->effect.may_add && write.outcome != HISTORY_FAIL)
            keys_renew_write(search, target);
        if (!refusal.code)
            error_set(&refusal, -EAGAIN,
                      "some new keys could not be written on any node; on %s it failed with '%s'",
                      audit_node_name(audit, node), write.reason);
    }
    search->outage = refusal;
    search->has_refused = true;
    /* No other node has taken over, so skipping a slow leader would only prolong the outage. */
    search->nodes[search->writer].skipped_until_ns = 0;
    return false;
}

unsigned keys_write_new_key(struct keys_search *search)
{
    struct hot_key write = {.key = audit_take_key(search->audit)};
    return keys_write_version(search, &write) ? write.key : 0;
}

enum keys_state keys_find(struct keys_search *search, unsigned key)
{
    const struct audit *audit = search->audit;
    node_set current = audit->running & ~search->stale, stale = audit->running & search->stale;
    node_set absent = 0, timed_out = 0;
    /* A built-in driver can distinguish an absent key from an error. */
    bool errors_count = system_type_of(audit->experiment->cluster.system)->answers_by_program;
    search->has_read_older = false;
    while (current | stale) {
        size_t node = take_node(current ? &current : &stale, search->reader);
        struct history_operation read;
        if (keys_read(search, node, key, &read)) {
            search->reader = node;
            unsigned version = unique_keys_version(read.value);
            bool is_paired =
                version == UNIQUE_KEYS_PAIR_FIRST || version == UNIQUE_KEYS_PAIR_SECOND;
            if (key == search->rewritten_key && version && !is_paired) {
                search->has_read_rewrite = true;
                return KEYS_MISSING;
            }
            return node_set_has(search->stale, node) ? KEYS_DISPUTED : KEYS_FOUND;
        }
        if (read.timed_out)
            timed_out |= node_set_of(node);
        else if (errors_count || read.outcome == HISTORY_OK)
            absent |= node_set_of(node);
    }
    /* Unless every node has all data, one that hangs may have the only copy. */
    node_set holders =
        search->serving | (audit->experiment->audit.is_replicated ? 0 : audit->served);
    return absent && !(timed_out & holders) ? KEYS_MISSING : KEYS_UNANSWERED;
}

static bool is_returned(enum keys_state state)
{
    return state == KEYS_FOUND || state == KEYS_DISPUTED;
}

/* ---- Agreement ------------------------------------------------------------------------------- */

/* A slow client's timeout outlasts the time for which a node is skipped, so each further key
 * would wait for all nodes again. */
static bool is_round_futile(const struct keys_search *search)
{
    for (node_set left = search->audit->running; left;)
        if (search->nodes[take_node(&left, 0)].timeouts < TIMEOUTS_MAX)
            return false;
    return true;
}

/* Reads a hot key on each node, and returns the stale nodes. */
static node_set compare_key(struct keys_search *search, unsigned key)
{
    struct audit *audit = search->audit;
    int64_t values[EXPERIMENT_NODES_MAX] = {0}, newest = 0;
    node_set answered = 0;
    prefetch_everywhere(search, key);
    for (node_set left = audit->running; left;) {
        size_t node = take_node(&left, 0);
        struct history_operation read;
        if (!keys_read(search, node, key, &read))
            continue;
        answered |= node_set_of(node);
        values[node] = read.value;
        if (unique_keys_version(read.value) > UNIQUE_KEYS_LAST_VERSION)
            search->updated |= node_set_of(node);
        newest = read.value > newest ? read.value : newest;
        audit->readable_keys[node] = audit->readable_key = key;
    }
    search->compared |= answered;
    node_set stale = 0;
    for (node_set left = answered; left;) {
        size_t node = take_node(&left, 0);
        node_set_put(&stale, node, values[node] != newest);
    }
    return stale;
}

static node_set compare_versions(struct keys_search *search, bool writes)
{
    uint64_t began_ns = audit_now_ns(search->audit);
    node_set stale = 0;
    for (size_t i = 0; i < UNIQUE_KEYS_HOT; i++) {
        struct hot_key *hot = &search->hot[i];
        if (!hot->key || (search->is_spot_check && hot->key == UNIQUE_KEYS_BUSY_KEY))
            continue;
        if (writes && hot->version + EXPERIMENT_NODES_MAX < UNIQUE_KEYS_VERSIONS) {
            hot->version++;
            keys_write_version(search, hot);
        }
        stale |= compare_key(search, hot->key);
        if (is_round_futile(search))
            break;
        /* A very slow client, or a store whose writes hang, gets no further key in this round. */
        if (search->compared && audit_now_ns(search->audit) >= began_ns + TIMES_SERIES_NS)
            break;
    }
    return stale;
}

static node_set find_holders(struct keys_search *search, unsigned key)
{
    struct audit *audit = search->audit;
    node_set holders = 0;
    prefetch_everywhere(search, key);
    for (node_set left = key ? audit->running : 0; left;) {
        size_t node = take_node(&left, 0);
        struct history_operation read;
        if (!keys_read(search, node, key, &read))
            continue;
        holders |= node_set_of(node);
        audit->readable_keys[node] = audit->readable_key = key;
    }
    search->compared |= holders;
    return holders;
}

/* Returns the stale nodes of an insert-only store. They share the hot keys with another node, but
 * lack the newest key. A shard, or a follower that refuses reads, shares no keys. */
static node_set compare_newest_key(struct keys_search *search, bool writes)
{
    if (writes) {
        struct hot_key write = {.key = audit_take_key(search->audit)};
        keys_write_version(search, &write);
        search->newest_key = write.key;
    }
    node_set replicas = 0;
    for (size_t i = 0; i < UNIQUE_KEYS_HOT; i++) {
        node_set holders = find_holders(search, search->hot[i].key);
        if (is_round_futile(search))
            return 0;
        if (node_set_count(holders) > 1)
            replicas = replicas ? replicas & holders : holders;
    }
    node_set current = find_holders(search, search->newest_key);
    if (!search->is_spot_check)
        search->updated |= current;
    return current ? replicas & ~current : 0;
}

struct agreement {
    struct keys_search *search;
    bool is_required; /* Stale nodes are a finding. */
    uint64_t began_ns, patience_ns;
    uint64_t write_ns; /* The next new versions are due then. */
};

static struct audit_look look_for_agreement(struct audit *audit, void *context)
{
    struct agreement *self = context;
    struct keys_search *search = self->search;
    bool writes = !search->is_spot_check && audit_now_ns(audit) >= self->write_ns;
    if (audit->experiment->workload.is_insert_only)
        search->stale = compare_newest_key(search, writes);
    else
        search->stale = compare_versions(search, writes);
    if (writes)
        self->write_ns = audit_now_ns(audit) + WRITE_INTERVAL_NS;
    if (!search->stale)
        return audit_done();
    return (struct audit_look){.state = self->is_required ? AUDIT_WRONG : AUDIT_PENDING,
                               .finding = EXPECT_AGREEMENT,
                               .changed_ns = self->began_ns,
                               .patience_ns = self->patience_ns,
                               .reason = "the nodes do not agree yet"};
}

static void await_agreement(struct keys_search *search, uint64_t patience_ns, bool is_required)
{
    struct agreement agreement = {.search = search,
                                  .is_required = is_required,
                                  .began_ns = audit_now_ns(search->audit),
                                  .patience_ns = patience_ns};
    search->compared = 0;
    keys_await(search, look_for_agreement, &agreement);
    search->awaited_ns += audit_now_ns(search->audit) - agreement.began_ns;
}

void keys_await_agreement(struct keys_search *search, uint64_t limit_ns)
{
    await_agreement(search, limit_ns, false);
}

void keys_confirm_divergence(struct keys_search *search, uint64_t limit_ns)
{
    await_agreement(search, limit_ns, true);
}

/* ---- Many keys ------------------------------------------------------------------------------- */

bool keys_read_back(struct keys_search *search, struct keys_write *write)
{
    uint64_t began_ns = audit_now_ns(search->audit);
    bool is_first_attempt = write->state == KEYS_UNREAD;
    write->state = keys_find(search, history_key_number(write->operation->key));
    write->is_undone = !is_returned(write->state) && (write->is_undone || search->has_read_older);
    if (write->is_undone && write->overwrite == KEYS_MAY_REVERT)
        write->state = KEYS_FOUND;
    if (write->state == KEYS_MISSING)
        write->missed_ns = began_ns;
    if (!is_returned(write->state))
        return false;
    write->missed_ns = 0;
    search->found_ns = audit_now_ns(search->audit);
    if (is_first_attempt)
        search->advanced_ns = search->found_ns;
    else
        search->reappeared++;
    return true;
}

/* Gives each current node one of the next unread writes. Returns whether all were found. */
static bool read_in_parallel(struct keys_search *search)
{
    struct keys_write *chosen[EXPERIMENT_NODES_MAX] = {0};
    unsigned keys[EXPERIMENT_NODES_MAX] = {0};
    node_set idle = search->compared & ~search->stale & search->audit->running, busy = 0;
    for (size_t i = search->next; idle && i < search->count; i++) {
        if (search->writes[i].state != KEYS_UNREAD)
            continue;
        size_t node = take_node(&idle, 0);
        chosen[node] = &search->writes[i];
        keys[node] = history_key_number(chosen[node]->operation->key);
        busy |= node_set_of(node);
    }
    if (node_set_count(busy) < 2)
        return false;
    prefetch(search, busy, keys);
    for (size_t node = 0; node < EXPERIMENT_NODES_MAX; node++) {
        struct history_operation read;
        if (!chosen[node] || !keys_read(search, node, keys[node], &read))
            continue;
        chosen[node]->state = KEYS_FOUND;
        search->found_ns = search->advanced_ns = audit_now_ns(search->audit);
        busy &= ~node_set_of(node);
    }
    return !busy;
}

void keys_read_pending(struct keys_search *search, uint64_t limit_ns)
{
    uint64_t until_ns = audit_now_ns(search->audit) + limit_ns;
    bool are_listed = keys_are_listed(search->audit->experiment);
    keys_forget_listings(search);
    while (!are_listed && can_prefetch(search->audit) && !keys_must_stop(search) &&
           read_in_parallel(search))
        if (audit_now_ns(search->audit) >= until_ns)
            return;
    for (size_t i = 0; i < search->count && !keys_must_stop(search); i++) {
        struct keys_write *write = &search->writes[search->next];
        search->next = (search->next + 1) % search->count;
        if (is_returned(write->state) || write->state == KEYS_REWRITTEN)
            continue;
        keys_read_back(search, write);
        if (!are_listed && audit_now_ns(search->audit) >= until_ns)
            return;
    }
}

/* ---- Canaries -------------------------------------------------------------------------------- */

struct audit_look keys_lack_service(const struct keys_search *search, uint64_t changed_ns,
                                    uint64_t patience_ns)
{
    return (struct audit_look){.state = AUDIT_PENDING,
                               .changed_ns = changed_ns,
                               .patience_ns = patience_ns,
                               .longest_pause_ns = KEYS_PAUSE_NS,
                               .reason = search->outage.message};
}

unsigned audit_take_key(struct audit *audit)
{
    return UNIQUE_KEYS_LAST_KEY + ++audit->taken_keys;
}

bool keys_read_canary(struct keys_search *search, unsigned key)
{
    if (!is_returned(keys_find(search, key)))
        return false;
    search->audit->readable_keys[search->reader] = search->audit->readable_key = key;
    return true;
}
