/* In broadcast and g-set, clients add each number from 0 upwards to a set once, and read the set.
 *
 * As in Jepsen's set-full, an element is *known* once it is acknowledged or read, and *stable* once
 * all new reads contain it. Its *stable latency* lasts from when it is known until the last read
 * without it begins. It is *lost* if any final read lacks it. (Jepsen examines only the read that
 * began last, so it notices a loss on a single node only by luck.) */
#include "chaos/maelstrom/world.h"

enum { READ, ADD };

struct element {
    /* the addition, and the latest reads with and without the element */
    const struct maelstrom_operation *add, *present, *absent;
    uint64_t known_ns;
};

static void send_request(struct maelstrom *test, struct maelstrom_client *client)
{
    if (maelstrom_draw(test, 2))
        maelstrom_request(client, ADD, "\"%s\":%zu",
                          test->workload->has_topology ? "message" : "element", test->names++);
    else
        maelstrom_request(client, READ, "%s", "");
}

/* Go encodes an empty list as null, and Maelstrom accepts that. */
static bool is_list(struct raw value)
{
    return raw_is_array(value) || raw_is_null(value);
}

static void take_read(struct maelstrom *test, struct element *elements,
                      const struct maelstrom_operation *read)
{
    char excerpt[MAELSTROM_EXCERPT_BYTES];
    const char *node = maelstrom_node_name(test, read->node);
    for (struct raw rest = read->result, value; raw_next(&rest, &value);) {
        uint64_t number = (uint64_t)raw_integer(value, -1);
        if (number >= test->names || elements[number].add->begun_ns > read->ended_ns) {
            if (maelstrom_conclude(test, CHECK_FAIL, "%s read %s, which no client had sent", node,
                                   maelstrom_excerpt(value, excerpt)))
                maelstrom_blame(test, (size_t)(read - test->operations));
            continue;
        }
        struct element *element = &elements[number];
        if (element->present == read)
            maelstrom_doubt(test, CHECK_FAIL, "a read on %s contains %" PRIu64 " twice", node,
                            number);
        element->present = read;
        if (read->ended_ns < element->known_ns)
            element->known_ns = read->ended_ns;
    }
    for (size_t i = 0; i < test->names && elements[i].add < read; i++)
        if (elements[i].present != read)
            elements[i].absent = read;
}

static struct element *collect(struct maelstrom *test)
{
    struct element *elements = memory_allocate_zeroed(test->names + 1, sizeof(*elements));
    for (size_t i = 0, count = 0; i < test->operation_count; i++) {
        const struct maelstrom_operation *add = &test->operations[i];
        if (maelstrom_function_of(test, add) == ADD)
            elements[count++] = (struct element){
                .add = add, .known_ns = add->outcome == HISTORY_OK ? add->ended_ns : SIM_NEVER};
    }
    for (size_t i = 0; i < test->operation_count; i++)
        if (maelstrom_function_of(test, &test->operations[i]) == READ &&
            test->operations[i].outcome == HISTORY_OK)
            take_read(test, elements, &test->operations[i]);
    return elements;
}

static void print_lost(struct maelstrom *test, const struct element *element, size_t number)
{
    if (!maelstrom_conclude(
            test, CHECK_FAIL,
            "the final read on %s lacks %zu, which %s %s at %.3f s (lost: %zu of %zu values)",
            maelstrom_node_name(test, element->absent->node), number,
            maelstrom_node_name(test, element->add->node),
            element->add->outcome == HISTORY_OK ? "acknowledged" : "received and a client read",
            maelstrom_seconds(element->known_ns), test->results.lost, test->names))
        return;
    maelstrom_blame(test, (size_t)(element->add - test->operations));
    maelstrom_blame(test, (size_t)(element->absent - test->operations));
}

static void check(struct maelstrom *test)
{
    struct maelstrom_results *results = &test->results;
    struct element *elements = collect(test);
    const struct element *lost = NULL;
    uint64_t *latencies = memory_allocate_zeroed(test->names + 1, sizeof(*latencies));
    for (const struct element *element = elements; element < elements + test->names; element++) {
        bool missed = element->absent && element->absent->begun_ns > element->known_ns;
        if (missed && element->absent->last) {
            lost = lost ? lost : element;
            results->lost++;
        } else if (element->present && (!element->absent || element->absent < element->present)) {
            latencies[results->stable++] =
                missed ? element->absent->begun_ns - element->known_ns : 0;
            results->stale += missed;
        }
    }
    maelstrom_quantiles(latencies, results->stable, results->stable_ns);
    if (lost)
        print_lost(test, lost, (size_t)(lost - elements));
    maelstrom_need_last_reads(test);
    if (results->stable == 0)
        maelstrom_conclude(test, CHECK_UNKNOWN, "not tested: no value was read");
    maelstrom_conclude(test, CHECK_PASS, "all %zu values are in every final read", results->stable);
    free(latencies);
    free(elements);
}

const struct maelstrom_workload maelstrom_broadcast = {
    .name = "broadcast",
    .functions = {{"read", "messages", is_list, "a list", .reads = true}, {.type = "broadcast"}},
    .has_topology = true,
    .send_request = send_request,
    .send_final = maelstrom_read_last,
    .check = check,
};

const struct maelstrom_workload maelstrom_g_set = {
    .name = "g-set",
    .functions = {{"read", "value", is_list, "a list", .reads = true},
                  {.type = "add", .never_fails = true}},
    .send_request = send_request,
    .send_final = maelstrom_read_last,
    .check = check,
};
