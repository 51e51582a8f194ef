/* An experiment, played, with all that came of it. */
#ifndef SEVER_TESTS_SIM_FIXTURE_H
#define SEVER_TESTS_SIM_FIXTURE_H

#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/sim/sim.h"
#include "proxy/base/monotonic.h"

#define APKV                                                                                       \
    "name: t\nseed: 1\nduration: 6s\n"                                                             \
    "cluster:\n  system: apkv\n  nodes: 3\n"                                                       \
    "  command: [apkv, --id, '{name}', --bind, '{address}', -p, '{port.client}',\n"                \
    "            --peer-port, '{port.peer}', --peers, '{peers}', --data, '{dir}']\n"               \
    "  ports: {client: 6379, peer: 16379}\n"                                                       \
    "  peers: '{name}={address}:{port.peer}'\n"
#define RAFTKV                                                                                     \
    "name: t\nseed: 1\nduration: 6s\n"                                                             \
    "cluster:\n  system: raftkv\n  nodes: 3\n  leader: 'role:leader'\n"                            \
    "  command: [raftkv, --id, '{name}', --bind, '{address}', -p, '{port.client}',\n"              \
    "            --peer-port, '{port.peer}', --peers, '{peers}', --data, '{dir}']\n"               \
    "  ports: {client: 6379, peer: 16379}\n"                                                       \
    "  peers: '{name}={address}:{port.peer}'\n"
#define REGISTER "workload: {kind: register, clients: 6, keys: 3, rate: 200}\n"

struct played {
    struct experiment experiment;
    struct sim_result result;
    struct text event_log, history;
    struct error error;
    int code;
};

/* "isolate n1 (cable): dropped 19 packets on 4 of 4 links" */
static inline void tell_records(struct played *played)
{
    for (size_t i = 0; i < played->result.record_count; i++) {
        const struct nemesis_record *record = &played->result.records[i];
        text_append(&played->event_log, "%.6f %s (%s): %s\n",
                    (double)record->began_ns / (double)NS_PER_S, record->description,
                    record->step->name, record->evidence ? record->evidence : "");
    }
}

static inline void play_with(const char *text, uint64_t seed, char *const *arguments, size_t count,
                             struct played *played)
{
    struct error error = {0};
    char message[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    *played = (struct played){0};
    if (experiment_parse(text, strlen(text), "t.yaml", &played->experiment, &error) < 0)
        fail_msg("%s", error_text(&error, message, sizeof(message)));
    struct sim_setup setup = {.experiment = &played->experiment,
                              .seed = seed,
                              .arguments = arguments,
                              .argument_count = count};
    played->code = sim_run(&setup, &played->result, &played->error);
    history_write(&played->result.history, &played->history);
    tell_records(played);
}

static inline void play(const char *text, uint64_t seed, struct played *played)
{
    play_with(text, seed, NULL, 0, played);
    if (played->code < 0)
        fail_msg("%s: %s\n%s", played->error.place, played->error.message,
                 text_get(&played->event_log));
}

static inline void forget(struct played *played)
{
    sim_result_free(&played->result);
    experiment_free(&played->experiment);
    text_free(&played->event_log);
    text_free(&played->history);
}

/* Of a file of the project, NUL-terminated; the caller frees it. */
static inline char *read_example(const char *path)
{
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    char *content = memory_allocate_zeroed(65536, 1);
    assert_compare(fread(content, 1, 65535, file), >, 0);
    fclose(file);
    return content;
}

/* Whether an operation of this node was answered that was begun in these seconds of the workload.
 */
static inline size_t count_answers(const struct played *played, const char *node, double from_s,
                                   double until_s)
{
    const struct history *history = &played->result.history;
    size_t count = 0;
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        double at_s = (double)(operation->invoke_ns - played->result.start_ns) / (double)NS_PER_S;
        if (operation->client >= played->experiment.workload.clients)
            continue; /* It is a watchdog. */
        count += strcmp(operation->node, node) == 0 && at_s >= from_s && at_s < until_s &&
                 (operation->outcome == HISTORY_OK || operation->outcome == HISTORY_MISMATCH);
    }
    return count;
}

#endif
