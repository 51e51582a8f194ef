/* Gives the experiment reader arbitrary bytes. It must either refuse them with a place in the file,
 * or return a valid experiment whose timeline can be written as YAML and read back unchanged. */
#include <assert.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/chaos/experiment/round_trip.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

const char *__lsan_default_suppressions(void);

/* libfyaml 0.7 leaks the text of a scalar with many quotes. The unit tests suppress nothing, so
 * they still check that Sever frees libfyaml's objects. */
const char *__lsan_default_suppressions(void)
{
    return "leak:libfyaml";
}

/* The text after a NUL is the value of a --set. The assignments that an experiment records must
 * select the same values again, as the `again:` line does. */
static void try_overrides(const char *data, size_t size)
{
    size_t length = strnlen(data, size);
    char *assignment = length < size ? strndup(data + length + 1, size - length - 1) : NULL;
    struct experiment_overrides overrides = {{assignment}, .assignment_count = assignment != NULL};
    struct experiment first, chosen, again;
    struct error error = {0};
    if (experiment_parse_with(data, length, "f", &overrides, NULL, &first, &error) < 0) {
        assert(error.message[0] && error.place[0]);
        free(assignment);
        return;
    }
    assert(first.combination_count > 0 && first.combination_count <= EXPERIMENT_COMBINATIONS_MAX);
    overrides.combination = size % first.combination_count;
    if (experiment_parse_with(data, length, "f", &overrides, NULL, &chosen, NULL) == 0) {
        overrides = (struct experiment_overrides){.assignment_count = chosen.assignments.count};
        for (size_t i = 0; i < chosen.assignments.count; i++)
            overrides.assignments[i] = chosen.assignments.items[i];
        int result = experiment_parse_with(data, length, "f", &overrides, NULL, &again, NULL);
        assert(result == 0 && strcmp(again.name, chosen.name) == 0);
        assert(again.cluster.node_count == chosen.cluster.node_count);
        experiment_free(&again);
        experiment_free(&chosen);
    }
    experiment_free(&first);
    free(assignment);
}

/* The same bytes may be a system file. */
static void try_as_system(const char *data, size_t size)
{
    static const char text[] = "cluster: {nodes: 2, command: x, system: ./f}\nnemesis: random";
    char *source = strndup(data, size);
    struct experiment experiment;
    struct error error = {0};
    if (experiment_parse_with(text, strlen(text), "f",
                              &(struct experiment_overrides){.system = source}, NULL, &experiment,
                              &error) < 0)
        assert(error.message[0] && error.place[0]);
    experiment_free(&experiment);
    free(source);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    try_as_system((const char *)data, size);
    if (memmem(data, size, "{var.", 5))
        try_overrides((const char *)data, size);
    struct experiment experiment;
    struct error error = {0};
    int result = experiment_parse((const char *)data, size, "f", &experiment, &error);
    if (!result && cluster_type_of(experiment.cluster.network)->adopts_nodes) {
        static const struct experiment_adoption adoption = {{"n1", "n2", "db"}, 3, .prefix = "p_"};
        assert(experiment.cluster.targets.count > 0);
        experiment_free(&experiment);
        result =
            experiment_parse_adopted((const char *)data, size, "f", &adoption, &experiment, &error);
    }
    if (result) {
        assert(error.message[0] && error.place[0] == 'f');
        assert(!experiment.name && !experiment.steps && !experiment.cluster.nodes);
        return 0;
    }
    if (stack_is_awaited(&experiment.stack) || system_file_is_awaited(&experiment.system_file)) {
        experiment_free(&experiment);
        return 0;
    }
    assert(experiment.cluster.node_count > 0);
    assert(experiment.cluster.node_count <= EXPERIMENT_NODES_MAX);
    assert(experiment.expectation_count > 0);
    const struct experiment_retry *retry = &experiment.workload.retry;
    assert(!retry->longest_ns || (retry->first_ns && retry->first_ns <= retry->longest_ns));
    for (size_t i = 0; i < experiment.step_count; i++) {
        assert(experiment.steps[i].at_ns <= experiment.duration_ns);
        assert(i == 0 || experiment.steps[i - 1].at_ns <= experiment.steps[i].at_ns);
        assert(experiment.steps[i].text);
        assert(memchr(experiment.steps[i].name, '\0', RULESET_NAME_MAX));
    }
    assert(timeline_round_trips(&experiment));
    experiment_free(&experiment);
    return 0;
}
