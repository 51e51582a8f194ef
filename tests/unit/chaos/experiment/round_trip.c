#include "tests/unit/chaos/experiment/round_trip.h"

bool timeline_round_trips(const struct experiment *experiment)
{
    struct text yaml = {0};
    struct document document = {0};
    struct error error = {0};
    struct experiment again = {.cluster = experiment->cluster,
                               .duration_ns = experiment->duration_ns};
    struct experiment_adoption adoption = {.node_count = experiment->cluster.node_count,
                                           .groups = experiment->cluster.groups};
    struct reader reader = {"yaml", &error, &again, &adoption, NULL};
    if (experiment->step_count == 0)
        return true;
    for (size_t i = 0; i < experiment->step_count; i++) {
        text_append(&yaml, "- ");
        step_format(&experiment->steps[i], &yaml);
        text_append(&yaml, "\n");
    }
    bool same = document_parse(yaml.data, yaml.length, "yaml", &document, &error) == 0 &&
                experiment_read_timeline(&reader, document.root) == 0 &&
                again.step_count == experiment->step_count;
    for (size_t i = 0; same && i < again.step_count; i++)
        same = step_equal(&experiment->steps[i], &again.steps[i]);
    if (!same)
        fprintf(stderr, "%s%s: %s\n", yaml.data, error.place, error.message);
    again.cluster = (struct experiment_cluster){0}; /* It was only borrowed. */
    experiment_free(&again);
    document_free(&document);
    text_free(&yaml);
    return same;
}
