/* Judges the values and the deletes of `unique-keys` by what the nodes return at one moment.
 *
 * A value is a duplicate if a node returns it more often than is usual. A record may hold it
 * several times, so the rehearsal has counted that. A slow background step may add a copy only
 * later. The oldest and the newest write therefore serve as controls: a replay after a fault spares
 * the newest, and a second consumer spares the oldest, so a count that both have is usual too.
 *
 * A delete is undone if a node returns its value, with these excuses:
 *
 * 1. A clock was wrong, so the value may have won by its timestamp.
 * 2. Another node lacks the key, so the first may be a replica that stays behind. That is no excuse
 *    if the replicas must agree, or if it has acknowledged the delete and has a later write. */
#include <string.h>

#include "chaos/audit/keys.h"
#include "chaos/audit/surplus.h"
#include "proxy/base/minmax.h"
#include "proxy/base/sorted.h"

enum { OLDER_SAMPLE = 20, NO_ANSWER = -1 };

/* ---- The items ------------------------------------------------------------------------------- */

static bool is_new_value(const struct history_operation *operation)
{
    return operation_type_of(operation->function)->effect == HISTORY_REPLACES &&
           unique_keys_version(operation->value) == 0;
}

/* Background work may still be busy with a write when the fault begins. */
static bool meets_fault(const struct audit_setup *setup, const struct history_operation *operation)
{
    for (size_t i = 0; i < setup->period_count; i++)
        if (setup->periods[i].faulty && operation->invoke_ns < setup->periods[i].end_ns &&
            setup->periods[i].begin_ns < operation->settled_ns + TIMES_PROMPT_NS)
            return true;
    return false;
}

static void collect_values(struct surplus_search *search, uint64_t from_ns)
{
    struct history *history = search->audit->setup.history;
    struct hash_table indexes = {0};
    size_t oldest = SIZE_MAX, newest = SIZE_MAX;
    for (size_t i = 0; i < history->count; i++) {
        struct history_operation *write = &history->operations[i];
        if (!is_new_value(write) || write->is_removable || write->outcome == HISTORY_FAIL)
            continue;
        size_t index = (size_t)*hash_table_at(&indexes, write->value, (int64_t)search->count);
        if (index == search->count)
            search->items[search->count++] =
                (struct surplus_item){.operation = write, .written_ns = write->invoke_ns};
        struct surplus_item *item = &search->items[index];
        item->attempts++;
        item->is_recent |= write->settled_ns >= from_ns;
        item->is_troubled |=
            write->outcome != HISTORY_OK || meets_fault(&search->audit->setup, write);
        if (write->outcome == HISTORY_OK && !write->is_repeat) {
            oldest = min_uint64(oldest, index);
            newest = index;
        }
    }
    if (oldest != newest)
        search->items[oldest].is_control = search->items[newest].is_control = true;
    hash_table_free(&indexes);
}

static void collect_deletes(struct surplus_search *search, uint64_t from_ns)
{
    struct history *history = search->audit->setup.history;
    struct hash_table written_ns = {0};
    for (size_t i = 0; i < history->count; i++) {
        struct history_operation *operation = &history->operations[i];
        if (is_new_value(operation) && operation->is_removable)
            hash_table_at(&written_ns, operation->value, (int64_t)operation->invoke_ns);
        if (operation_type_of(operation->function)->effect != HISTORY_REMOVES ||
            operation->outcome != HISTORY_OK)
            continue;
        search->items[search->count++] = (struct surplus_item){
            .operation = operation,
            .written_ns = (uint64_t)hash_table_get(&written_ns, operation->value, 0),
            .is_recent = operation->settled_ns >= from_ns,
            .is_troubled = meets_fault(&search->audit->setup, operation)};
    }
    hash_table_free(&written_ns);
}

/* The order of the values is that of a shuffle. */
static int compare_items(const void *left, const void *right)
{
    const struct surplus_item *a = left, *b = right;
    return COMPARE(b->is_control, a->is_control) ?: COMPARE(b->is_suspect, a->is_suspect)
           ?: COMPARE(b->attempts > 1, a->attempts > 1) ?: COMPARE(b->is_troubled, a->is_troubled)
           ?: COMPARE(a->operation->value, b->operation->value);
}

struct surplus_search surplus_begin(struct audit *audit, enum check_surplus_kind kind,
                                    uint64_t from_ns)
{
    const struct audit_notes *notes = audit->setup.notes;
    struct surplus_search search = {
        .audit = audit,
        .kind = kind,
        .items = memory_allocate_zeroed(audit->setup.history->count + 1, sizeof(*search.items))};
    (kind == SURPLUS_DUPLICATE ? collect_values : collect_deletes)(&search, from_ns);
    for (size_t i = 0; i < search.count; i++)
        search.items[i].is_suspect =
            hash_table_get(&notes->surplus[kind].since_ns, search.items[i].operation->value, 0);
    qsort(search.items, search.count, sizeof(*search.items), compare_items);
    size_t room = keys_are_listed(audit->experiment) ? SIZE_MAX : OLDER_SAMPLE, count = 0;
    for (size_t i = 0; i < search.count; i++) {
        const struct surplus_item *item = &search.items[i];
        bool is_needed = item->is_recent || item->is_suspect || item->is_control;
        if (!is_needed && room == 0)
            continue;
        room -= !is_needed;
        search.items[count++] = *item;
    }
    search.count = count;
    return search;
}

/* ---- One pass -------------------------------------------------------------------------------- */

struct pass {
    struct audit *audit;
    node_set nodes; /* A node leaves this set when it times out. */
    struct view {   /* This is a node's latest response. */
        bool exists, shows_absence;
        struct hash_table copies;
    } views[EXPERIMENT_NODES_MAX];
};

static void send_read(struct pass *pass, size_t node, unsigned key)
{
    struct audit *audit = pass->audit;
    struct view *view = &pass->views[node];
    struct workload_request request = {.lists_values = true};
    unique_keys_set_read(&audit->experiment->workload, key, &request.operation);
    audit->is_impatient = audit->acts_as_client = true;
    audit_send(audit, node, &request);
    audit->is_impatient = audit->acts_as_client = false;
    hash_table_free(&view->copies);
    for (size_t i = 0; i < request.count; i++)
        hash_table_add(&view->copies, request.elements[i], 1);
    view->exists = true;
    view->shows_absence = request.operation.finds_absence;
    node_set_put(&pass->nodes, node, !request.operation.timed_out);
    workload_request_free(&request);
}

/* Returns how often the node returns the value of this operation, or NO_ANSWER. A queue is asked
 * for a key that nobody writes, so that it delivers all that it has. */
static int64_t count_copies(struct pass *pass, size_t node,
                            const struct history_operation *operation)
{
    const struct view *view = &pass->views[node];
    bool are_listed = keys_are_listed(pass->audit->experiment);
    if (!are_listed || !view->exists) {
        if (!node_set_has(pass->nodes, node))
            return NO_ANSWER;
        send_read(pass, node,
                  are_listed ? UNIQUE_KEYS_LAST_KEY : history_key_number(operation->key));
    }
    return hash_table_get(&view->copies, operation->value, view->shows_absence ? 0 : NO_ANSWER);
}

static void read_value(struct pass *pass, struct surplus_item *item)
{
    const struct audit *audit = pass->audit;
    size_t writer = audit_find_node(audit, item->operation->node);
    item->copies = 0;
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++) {
        size_t node = (writer + i) % EXPERIMENT_NODES_MAX;
        int64_t copies =
            node_set_has(audit->running, node) ? count_copies(pass, node, item->operation) : 0;
        if (copies <= (int64_t)item->copies)
            continue;
        item->copies = (size_t)copies;
        item->node = node;
        if (!keys_are_listed(audit->experiment))
            return;
    }
}

static size_t find_usual_copies(const struct surplus_search *search)
{
    size_t fewest = SIZE_MAX, of_controls = SIZE_MAX;
    for (const struct surplus_item *item = search->items;
         item && item < search->items + search->count; item++) {
        if (item->copies)
            fewest = min_uint64(fewest, item->copies);
        if (item->is_control)
            of_controls = min_uint64(of_controls, item->copies);
    }
    size_t usual = search->audit->setup.notes->usual_copies ?: fewest;
    return of_controls == SIZE_MAX ? usual : max_uint64(usual, of_controls);
}

static void judge_values(struct surplus_search *search)
{
    search->usual_copies = find_usual_copies(search);
    for (struct surplus_item *item = search->items; item && item < search->items + search->count;
         item++) {
        if (item->copies == 0)
            item->state = SURPLUS_UNANSWERED;
        else
            item->state = item->copies > search->usual_copies ? SURPLUS_WRONG : SURPLUS_RIGHT;
    }
}

static bool meets_skew(const struct audit_setup *setup, const struct surplus_item *item)
{
    for (size_t i = 0; i < setup->skew_count; i++)
        if (setup->skews[i].begin_ns <= item->operation->return_ns &&
            item->written_ns <= setup->skews[i].end_ns)
            return true;
    return false;
}

static bool has_later_write(struct pass *pass, size_t node, const struct history_operation *removal)
{
    const struct history *history = pass->audit->setup.history;
    for (size_t i = history->count; i-- > 0;) {
        const struct history_operation *write = &history->operations[i];
        if (write->invoke_ns <= removal->return_ns)
            break;
        /* The newest writes may not have arrived yet. */
        bool is_old_enough = write->return_ns < audit_now_ns(pass->audit) - TIMES_PROMPT_NS;
        if (is_new_value(write) && write->outcome == HISTORY_OK && is_old_enough &&
            !write->is_removable && !write->is_repeat && strcmp(write->node, removal->node) == 0)
            return count_copies(pass, node, write) > 0;
    }
    return false;
}

static void read_delete(struct pass *pass, struct surplus_item *item)
{
    const struct audit *audit = pass->audit;
    size_t remover = audit_find_node(audit, item->operation->node);
    node_set holders = 0, lacking = 0;
    for (node_set left = audit->running; left; left &= left - 1) {
        int64_t copies = count_copies(pass, node_set_first(left), item->operation);
        node_set_put(&holders, node_set_first(left), copies > 0);
        node_set_put(&lacking, node_set_first(left), copies == 0);
    }
    if (!holders) {
        item->state = lacking ? SURPLUS_RIGHT : SURPLUS_UNANSWERED;
        return;
    }
    item->node = node_set_has(holders, remover) ? remover : node_set_first(holders);
    bool is_undone =
        !lacking || (item->node == remover && has_later_write(pass, remover, item->operation));
    bool counts = experiment_expects(audit->experiment, EXPECT_AGREEMENT) ||
                  (is_undone && !meets_skew(&audit->setup, item));
    item->state = counts ? SURPLUS_WRONG : SURPLUS_EXCUSED;
}

void surplus_read(struct surplus_search *search, bool reads_all, uint64_t limit_ns)
{
    struct audit *audit = search->audit;
    struct pass pass = {.audit = audit, .nodes = audit->running};
    uint64_t until_ns = audit_now_ns(audit) + limit_ns;
    bool are_listed = keys_are_listed(audit->experiment);
    for (size_t i = 0; i < search->count && !audit->is_interrupted; i++) {
        struct surplus_item *item = &search->items[i];
        if (!are_listed && !reads_all && !item->is_suspect && !item->is_control)
            continue;
        item->read_ns = audit_now_ns(audit);
        (search->kind == SURPLUS_DUPLICATE ? read_value : read_delete)(&pass, item);
        if (!are_listed && !item->is_control && audit_now_ns(audit) >= until_ns)
            break;
    }
    if (search->kind == SURPLUS_DUPLICATE)
        judge_values(search);
    for (size_t node = 0; node < EXPERIMENT_NODES_MAX; node++)
        hash_table_free(&pass.views[node].copies);
}
