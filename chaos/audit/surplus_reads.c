/* Collects the items of a search, and reads them at one moment. */
#include "chaos/audit/keys.h"
#include "chaos/audit/surplus.h"
#include "proxy/base/minmax.h"
#include "proxy/base/sorted.h"

constexpr size_t OLDER_SAMPLE = 20;

/* ---- The items ------------------------------------------------------------------------------- */

bool surplus_is_new_value(const struct history_operation *operation)
{
    return operation_type_of(operation->function)->effect == HISTORY_REPLACES &&
           unique_keys_version(operation->value) == 0;
}

/* Background work may still be busy with a write when the fault begins. */
bool surplus_meets_fault(const struct audit_setup *setup, const struct history_operation *operation)
{
    for (size_t i = 0; i < setup->period_count; i++)
        if (setup->periods[i].faulty && operation->invoke_ns < setup->periods[i].end_ns &&
            setup->periods[i].begin_ns < operation->settled_ns + TIMES_PROMPT_NS)
            return true;
    return false;
}

/* The order of the values is that of a shuffle. */
static int compare_items(const void *left, const void *right)
{
    const struct surplus_item *a = left, *b = right;
    return COMPARE(b->is_control, a->is_control) ?: COMPARE(b->is_suspect, a->is_suspect)
           ?: COMPARE(b->attempts > 1, a->attempts > 1) ?: COMPARE(b->is_troubled, a->is_troubled)
           ?: COMPARE(a->operation->value, b->operation->value);
}

struct surplus_search surplus_begin(struct audit *audit, const struct surplus_type *type,
                                    uint64_t from_ns)
{
    const struct audit_notes *notes = audit->setup.notes;
    struct surplus_search search = {
        .audit = audit,
        .type = type,
        .items = memory_allocate_zeroed(audit->setup.history->count + 1, sizeof(*search.items))};
    type->collect(&search, from_ns);
    for (size_t i = 0; i < search.count; i++)
        search.items[i].is_suspect = hash_table_get(&notes->surplus[type->kind].since_ns,
                                                    search.items[i].operation->value, 0);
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

struct surplus_pass {
    struct audit *audit;
    node_set nodes;                          /* A node leaves this set when it times out. */
    const struct history_operation *subject; /* the operation of the present item */
    uint32_t sent[EXPERIMENT_NODES_MAX];     /* These reads have looked for it. */
    struct view {                            /* This is a node's latest response. */
        uint32_t sent;
        bool exists, shows_absence;
        struct hash_table copies;
    } views[EXPERIMENT_NODES_MAX];
};

static void send_read(struct surplus_pass *pass, size_t node, unsigned key)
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
    view->sent = request.operation.sent;
    view->shows_absence = request.operation.finds_absence;
    node_set_put(&pass->nodes, node, !request.operation.timed_out);
    workload_request_free(&request);
}

/* A queue is asked for a key that nobody writes, so that it delivers all that it has. */
int64_t surplus_count_copies(struct surplus_pass *pass, size_t node,
                             const struct history_operation *operation)
{
    const struct view *view = &pass->views[node];
    bool are_listed = keys_are_listed(pass->audit->experiment);
    if (!are_listed || !view->exists) {
        if (!node_set_has(pass->nodes, node))
            return SURPLUS_NO_ANSWER;
        send_read(pass, node,
                  are_listed ? UNIQUE_KEYS_LAST_KEY : history_key_number(operation->key));
    }
    if (operation == pass->subject)
        pass->sent[node] = view->sent;
    return hash_table_get(&view->copies, operation->value,
                          view->shows_absence ? 0 : SURPLUS_NO_ANSWER);
}

void surplus_read(struct surplus_search *search, bool reads_all, uint64_t limit_ns)
{
    struct audit *audit = search->audit;
    struct surplus_pass pass = {.audit = audit, .nodes = audit->running};
    uint64_t until_ns = audit_now_ns(audit) + limit_ns;
    bool are_listed = keys_are_listed(audit->experiment);
    for (size_t i = 0; i < search->count && !audit->is_interrupted; i++) {
        struct surplus_item *item = &search->items[i];
        if (!are_listed && !reads_all && !item->is_suspect && !item->is_control)
            continue;
        item->read_ns = audit_now_ns(audit);
        pass.subject = item->operation;
        search->type->read(audit, &pass, item);
        item->sent = pass.sent[item->node];
        if (!are_listed && !item->is_control && audit_now_ns(audit) >= until_ns)
            break;
    }
    if (search->type->judge)
        search->type->judge(search);
    for (size_t node = 0; node < EXPERIMENT_NODES_MAX; node++)
        hash_table_free(&pass.views[node].copies);
}
