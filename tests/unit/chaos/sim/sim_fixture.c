#include "tests/unit/chaos/sim/sim_fixture.h"

/* Logs each step, as in "isolate n1 (cable): dropped 19 packets on 4 of 4 links". */
static void log_records(struct played *played)
{
    for (size_t i = 0; i < played->result.record_count; i++) {
        const struct nemesis_record *record = &played->result.records[i];
        text_append(&played->event_log, "%.6f %s (%s): %s\n",
                    (double)record->began_ns / (double)NS_PER_S, record->description,
                    record->step->name, record->evidence ? record->evidence : "");
    }
}

void play_with(const char *text, uint64_t seed, char *const *arguments, size_t count,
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
    log_records(played);
}

void play(const char *text, uint64_t seed, struct played *played)
{
    play_with(text, seed, NULL, 0, played);
    if (played->code < 0)
        fail_msg("%s: %s\n%s", played->error.place, played->error.message,
                 text_get(&played->event_log));
}

void forget(struct played *played)
{
    sim_result_free(&played->result);
    experiment_free(&played->experiment);
    text_free(&played->event_log);
    text_free(&played->history);
}

char *read_example(const char *path)
{
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    char *content = memory_allocate_zeroed(65536, 1);
    assert_compare(fread(content, 1, 65535, file), >, 0);
    fclose(file);
    return content;
}

size_t count_answers(const struct played *played, const char *node, double from_s, double until_s)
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
