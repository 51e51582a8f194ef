/* A node must echo each text. Maelstrom ignores a request that got no response. */
#include "chaos/maelstrom/world.h"

static void send_request(struct maelstrom *test, struct maelstrom_client *client)
{
    maelstrom_request(client, 0, "\"echo\":\"Please echo %zu\"", maelstrom_draw(test, 128));
}

static void check(struct maelstrom *test)
{
    struct text echo = {0};
    for (size_t i = 0; i < test->operation_count; i++) {
        const struct maelstrom_operation *operation = &test->operations[i];
        struct raw said = raw_member(raw_of(operation->request), "echo");
        text_clear(&echo);
        raw_append_canonical(&echo, operation->result);
        if ((echo.length == said.length && memcmp(echo.data, said.at, said.length) == 0) ||
            operation->interrupted)
            continue;
        const char *node = maelstrom_node_name(test, operation->node);
        if (operation->outcome == HISTORY_UNKNOWN && !maelstrom_is_strict(test))
            maelstrom_warn(test, "%s did not echo %.*s", node, RAW_PRINT(said));
        else if (maelstrom_conclude(test, CHECK_FAIL, "%s did not echo %.*s", node,
                                    RAW_PRINT(said)))
            maelstrom_blame(test, i);
    }
    text_free(&echo);
    maelstrom_conclude(test, CHECK_PASS, "%zu messages were echoed correctly",
                       test->results.all.ok);
}

const struct maelstrom_workload maelstrom_echo = {
    .name = "echo",
    .functions = {{.type = "echo", .member = "echo"}},
    .send_request = send_request,
    .check = check,
};
