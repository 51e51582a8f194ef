/* No ID may be returned twice. An ID can be any JSON value. */
#include "chaos/maelstrom/world.h"

static void send_request(struct maelstrom *test, struct maelstrom_client *client)
{
    (void)test;
    maelstrom_request(client, 0, "%s", "");
}

static void check(struct maelstrom *test)
{
    struct check_result result = {0};
    struct text id = {0};
    for (size_t i = 0; i < test->operation_count; i++) {
        struct history_operation given =
            maelstrom_history_operation(test, &test->operations[i], HISTORY_GENERATE);
        text_clear(&id);
        raw_append_canonical(&id, test->operations[i].result);
        given.value = (int64_t)random_key_fold_text(0, text_get(&id));
        snprintf(given.reason, sizeof(given.reason), "%s", text_get(&id));
        history_add(&test->results.history, &given);
    }
    text_free(&id);
    check_unique(&test->results.history, &result);
    if (maelstrom_conclude(test, result.verdict, "%s", result.summary))
        for (size_t i = 0; i < result.evidence_count && i < 2; i++)
            maelstrom_blame(test, result.evidence[i]);
}

const struct maelstrom_workload maelstrom_unique_ids = {
    .name = "unique-ids",
    .functions = {{.type = "generate", .member = "id"}},
    .send_request = send_request,
    .check = check,
};
