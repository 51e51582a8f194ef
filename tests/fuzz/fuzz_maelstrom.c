/* Fuzzes the output of Maelstrom nodes. The first byte selects the workload, and the rest of the
 * first line is parsed as a command line. A line that begins with a quote supplies the members of a
 * response to the latest request. Other lines are passed on unchanged. Every run must produce a
 * verdict and a JSON report. */
#include <errno.h>
#include <jansson.h>

#include "chaos/maelstrom/world.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static struct maelstrom *test;

static void require(bool condition)
{
    if (!condition)
        abort();
}

static int read_nothing(const char *path, size_t limit, struct text *content, struct error *error)
{
    (void)limit;
    (void)content;
    return error_set_at(error, -ENOENT, path, "no such file");
}

static int parse(char *words, struct maelstrom_options *options)
{
    char *argv[32];
    int argc = 0;
    struct error error;
    while (words && argc < 32)
        argv[argc++] = strsep(&words, " ");
    return maelstrom_options_parse(argc, argv, read_nothing, options, &error);
}

static void answer(size_t client, int64_t msg_id, const char *type, struct raw members)
{
    char name[RULESET_NAME_MAX];
    struct text line = {0};
    text_append(&line,
                "{\"src\":\"n0\",\"dest\":\"%s\",\"body\":{\"in_reply_to\":%" PRId64
                ",\"type\":\"%s_ok\",%.*s}}",
                maelstrom_name(test, client, name), msg_id, type, RAW_PRINT(members));
    maelstrom_take_line(test, 0, line.data, line.length);
    text_free(&line);
}

static void deliver(void *context, size_t node, const char *line, size_t length)
{
    (void)context;
    require(raw_is_object(raw_parse(line, length)));
    if (test->nodes[node].state != MAELSTROM_UP)
        answer(maelstrom_first_client(test), test->nodes[node].msg_id,
               test->nodes[node].state == MAELSTROM_AT_INIT ? "init" : "topology",
               raw_of("\"msg_id\":1"));
}

static void control_node(void *context, size_t node, enum maelstrom_order order)
{
    (void)context;
    (void)node;
    (void)order;
}

/* Our parser must accept the JSON that jansson accepts, and its canonical form must be equal. */
static void compare_with_jansson(struct raw line)
{
    json_t *theirs = json_loadb(line.at, line.length, JSON_REJECT_DUPLICATES, NULL);
    struct text canonical = {0};
    raw_append_canonical(&canonical, raw_parse(line.at, line.length));
    json_t *ours = json_loads(text_get(&canonical), 0, NULL);
    require(!theirs || line.length > RAW_DEPTH_MAX || memchr(line.at, 0, line.length) ||
            json_equal(ours, theirs));
    json_decref(ours);
    json_decref(theirs);
    text_free(&canonical);
}

static void play(const char *at, const char *end)
{
    const struct maelstrom_client *client = &test->clients[0];
    struct text out = {0};
    for (uint64_t now_ns = 0; !maelstrom_is_over(test);) {
        uint64_t next_ns = maelstrom_advance(test, now_ns);
        const char *newline = client->waits ? memchr(at, '\n', (size_t)(end - at)) : NULL;
        if (!newline) {
            now_ns = next_ns;
            continue;
        }
        struct raw line = {at, (size_t)(newline - at)};
        compare_with_jansson(line);
        if (at[0] == '"')
            answer(client->address, client->msg_id,
                   test->operations[client->operation].function->type, line);
        else
            maelstrom_take_line(test, 0, line.at, line.length);
        at = newline + 1;
    }
    require(maelstrom_check(test) != MAELSTROM_CRASHED);
    maelstrom_write_json(test, &out);
    require(raw_is_object(raw_parse(out.data, out.length)));
    maelstrom_write_screen(test, &out);
    maelstrom_write_messages(test, &out);
    maelstrom_write_operations(test, &out);
    maelstrom_write_history(test, &out);
    require(!memchr(out.data, '\033', out.length));
    text_free(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
#define ROW(name) &maelstrom_##name
    static const struct maelstrom_workload *const rows[] = {MAELSTROM_WORKLOAD_LIST(ROW)};
    char usual[] = "--bin x --node-count 1 --time-limit 3";
    const char *text = (const char *)bytes,
               *newline = size ? memchr(text + 1, '\n', size - 1) : NULL;
    struct maelstrom_options options;
    if (!newline)
        return 0;
    char *words = strndup(text + 1, (size_t)(newline - text - 1));
    parse(words, &options);
    maelstrom_options_free(&options);
    free(words);
    require(parse(usual, &options) == 0);
    options.workload = rows[(uint8_t)(bytes[0] - '0') % (sizeof(rows) / sizeof(rows[0]))];
    test = maelstrom_create(&options,
                            &(struct maelstrom_hooks){.order = control_node, .deliver = deliver});
    play(newline + 1, text + size);
    maelstrom_destroy(test);
    maelstrom_options_free(&options);
    return 0;
}
