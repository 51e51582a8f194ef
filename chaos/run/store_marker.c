#include "chaos/run/store_marker.h"

#include <poll.h>
#include <string.h>

#include "chaos/experiment/times.h"
#include "chaos/experiment/type.h"
#include "chaos/workload/unique_keys.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

enum { PAUSE_MS = 50, MARKER_KEY = UNIQUE_KEYS_LAST_KEY };

/* PostgreSQL responds with an error if the table has been dropped. */
static bool is_missing(const struct history_operation *read)
{
    if (read->outcome == HISTORY_OK)
        return read->value == HISTORY_NIL;
    return strstr(read->reason, "does not exist") != NULL;
}

/* Returns whether the node has served the request. */
static bool read_or_write(struct store_marker *marker, const struct driver_setup *setup,
                          void *client)
{
    struct history_operation operation = {0};
    uint64_t sent_ns = monotonic_now_ns();
    if (marker->seen_ns)
        unique_keys_set_read(setup->workload, MARKER_KEY, &operation);
    else
        unique_keys_set_write(setup->workload, MARKER_KEY, 0, &operation);
    driver_of(setup->system)->operate(client, &operation, sent_ns + TIMES_PROMPT_NS);
    if (marker->seen_ns && is_missing(&operation)) {
        const struct store_marker_loss loss = {marker->seen_ns, monotonic_now_ns()};
        ARRAY_APPEND(marker->losses, marker->loss_count, loss);
        marker->seen_ns = 0;
    } else if (operation.outcome == HISTORY_OK) {
        marker->seen_ns = sent_ns;
    }
    return operation.outcome == HISTORY_OK;
}

static void *watch(void *context)
{
    struct store_marker *marker = context;
    const struct driver_setup *setup = marker->setup;
    const struct driver *driver = driver_of(setup->system);
    node_set nodes = workload_nodes(setup->workload, setup->node_count);
    bool stops = false;
    for (unsigned turn = 0; !stops; turn++) {
        size_t node = node_set_cycle(nodes, turn);
        const struct driver_endpoint endpoint = {.target = &setup->direct[node],
                                                 .abort_fd = setup->abort_fd,
                                                 .node_count = node_set_count(nodes),
                                                 .node = node,
                                                 .workload = setup->workload,
                                                 .prefix = setup->prefix};
        bool serves = setup->go_to_node(setup->context, node, &(struct error){0}) == 0;
        void *client = driver->open(&endpoint);
        do {
            poll(nullptr, 0, PAUSE_MS);
            stops = marker->stops;
            serves = serves && read_or_write(marker, setup, client);
        } while (serves && !stops);
        driver->close(client);
    }
    return nullptr;
}

void store_marker_start(struct store_marker *marker, const struct driver_setup *setup)
{
    marker->setup = setup;
    if (pthread_create(&marker->thread, nullptr, watch, marker) != 0)
        marker->setup = nullptr;
}

void store_marker_stop(struct store_marker *marker)
{
    marker->stops = true;
    if (marker->setup)
        pthread_join(marker->thread, nullptr);
    marker->setup = nullptr;
}

static bool has_met_start(const struct store_marker_loss *loss,
                          const struct nemesis_record *records, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (step_starts_nodes(records[i].step->action) && records[i].began_ns <= loss->missed_ns &&
            records[i].done_ns >= loss->seen_ns)
            return true;
    return false;
}

bool store_marker_was_deleted(const struct store_marker *marker,
                              const struct nemesis_record *records, size_t count)
{
    for (size_t i = 0; i < marker->loss_count; i++)
        if (!has_met_start(&marker->losses[i], records, count))
            return true;
    return false;
}
