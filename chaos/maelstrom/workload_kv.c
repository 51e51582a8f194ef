/* In lin-kv, each key must be a linearizable register.
 *
 * Two clients per node share a key. The first of them only reads, so that reads continue while
 * writes hang. The clients move on to a new key before the checker's search becomes long.
 *
 * Maelstrom treats "no such key" and "not the expected value" as refusals that say nothing about
 * the register. The verdict does the same, and warns if they were untrue. A strict test takes them
 * as observations, because they are how a store reveals that it has lost a key. */
#include "chaos/check/finding.h"
#include "chaos/maelstrom/world.h"

enum { READ, WRITE, CAS };
enum { VALUES = 5, KEY_OPERATIONS = 500, KEY_OPEN = 10, WIDTH = 100 };

struct group {
    size_t key, operations, open;
};

static void begin(struct maelstrom *test)
{
    test->state = memory_allocate_zeroed(test->options->concurrency, sizeof(struct group));
}

static struct group *group_of(struct maelstrom *test, const struct maelstrom_client *client)
{
    return (struct group *)test->state + client->index / (2 * test->node_count);
}

static void send_request(struct maelstrom *test, struct maelstrom_client *client)
{
    struct group *group = group_of(test, client);
    size_t size = 2 * test->node_count, place = client->index % size;
    bool full = client->index - place + size <= test->options->concurrency;
    size_t from = maelstrom_draw(test, VALUES), to = maelstrom_draw(test, VALUES);
    if (group->operations % KEY_OPERATIONS == 0 || group->open >= KEY_OPEN)
        *group = (struct group){.key = test->names++};
    group->operations++;
    if (full ? place < test->node_count : maelstrom_draw(test, 2) == 0)
        maelstrom_request(client, READ, "\"key\":%zu", group->key);
    else if (maelstrom_draw(test, 3) == 0)
        maelstrom_request(client, WRITE, "\"key\":%zu,\"value\":%zu", group->key, to);
    else
        maelstrom_request(client, CAS, "\"key\":%zu,\"from\":%zu,\"to\":%zu", group->key, from, to);
}

static void learn(struct maelstrom *test, struct maelstrom_client *client,
                  const struct maelstrom_operation *operation)
{
    group_of(test, client)->open += operation->outcome == HISTORY_UNKNOWN;
    /* The key must be read before a write can hide a lost value. */
    if (operation->interrupted && test->phase == MAELSTROM_LOAD)
        maelstrom_request(client, READ, "\"key\":%" PRId64,
                          maelstrom_request_integer(operation, "key"));
}

static void make_history(const struct maelstrom *test, bool believes_errors,
                         struct history *history)
{
    static const enum history_function functions[] = {HISTORY_READ, HISTORY_WRITE, HISTORY_CAS};
    for (size_t i = 0; i < test->operation_count; i++) {
        const struct maelstrom_operation *operation = &test->operations[i];
        size_t function = maelstrom_function_of(test, operation);
        struct history_operation next =
            maelstrom_history_operation(test, operation, functions[function]);
        snprintf(next.key, sizeof(next.key), "%" PRId64,
                 maelstrom_request_integer(operation, "key"));
        next.expected = maelstrom_request_integer(operation, "from");
        if (function != READ)
            next.value = maelstrom_request_integer(operation, function == CAS ? "to" : "value");
        else if (operation->result.length && !raw_is_null(operation->result))
            next.value = raw_integer(operation->result, -1); /* No client writes -1. */
        if (believes_errors && function == READ && operation->code == MAELSTROM_NO_KEY)
            next.outcome = HISTORY_OK;
        if (believes_errors && function == CAS && maelstrom_found_other(operation))
            next.outcome = HISTORY_MISMATCH;
        history_add(history, &next);
    }
}

static void doubt_errors(struct maelstrom *test)
{
    struct history_part part = {0};
    struct check_result finding;
    make_history(test, true, &part.history);
    check_history(HISTORY_KIND_REGISTERS, &part, &(struct check_settings){.width = WIDTH},
                  &finding);
    if (finding.verdict == CHECK_FAIL)
        maelstrom_warn(test,
                       "key %s is not linearizable if errors 20 and 22 count as observations; "
                       "Maelstrom ignores them",
                       finding.key);
    text_append(&test->results.explanation, "%s", text_get(&finding.explanation));
    check_result_free(&finding);
    history_part_free(&part);
}

static void check(struct maelstrom *test)
{
    struct check_result finding;
    make_history(test, maelstrom_is_strict(test), &test->results.history);
    check_history(HISTORY_KIND_REGISTERS, &(struct history_part){.history = test->results.history},
                  &(struct check_settings){.width = WIDTH}, &finding);
    if (finding.verdict == CHECK_PASS) {
        maelstrom_conclude(test, CHECK_PASS, "%zu operations are linearizable", finding.count);
        if (!maelstrom_is_strict(test))
            doubt_errors(test);
    } else if (finding.verdict == CHECK_UNKNOWN) {
        maelstrom_conclude(test, CHECK_UNKNOWN, "%s", text_get(&finding.reason));
    } else if (maelstrom_conclude(
                   test, CHECK_FAIL,
                   "key %s is not linearizable: no order of its operations explains the responses",
                   finding.key)) {
        text_append(&test->results.explanation, "%s", text_get(&finding.explanation));
        for (size_t i = finding.evidence_count; i > 0; i--)
            maelstrom_blame(test, finding.evidence[i - 1]);
    }
    check_result_free(&finding);
}

const struct maelstrom_workload maelstrom_lin_kv = {
    .name = "lin-kv",
    .functions = {{"read", "value", .reads = true}, {.type = "write"}, {.type = "cas"}},
    .short_timeout = true,
    .finds_other = true,
    .has_history = true,
    .begin = begin,
    .free_state = free,
    .send_request = send_request,
    .learn = learn,
    .check = check,
};
