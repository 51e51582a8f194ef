/* Finds the faults that a cluster would refuse, so that the page does not offer them. A sample of
 * each goes through the same checks as a real request, but is not played. */
#include <stdlib.h>

#include "chaos/experiment/step/external.h"
#include "chaos/run/live/internal.h"
#include "proxy/base/monotonic.h"

/* The result changes rarely, as when a server on localhost moves to another node. */
#define REFRESH_NS NS_PER_S

static const struct {
    const char *name, *step;
} samples[] = {
    {"kill", "kill: '{name}'"},
    {"stop", "stop: '{name}'"},
    {"pause", "pause: '{name}'"},
    {"restart", "restart: '{name}'"},
    {"new-address", "restart: '{name} --new-address'"},
    {"cpu", "cpu: '{name} 10%'"},
    {"clock", "clock: '{name} +2s'"},
    {"power-off", "power-off: '{name}'"},
    {"disk", "disk: '{name} full'"},
    {"loss", "loss: '*->* 5%'"},
};

static bool is_refused(const struct live *live, size_t node, const char *sample)
{
    struct experiment_step *step = NULL;
    struct error error = {0};
    char *text = step_replace_variable(sample, "{name}", cluster_node_name(live->cluster, node));
    int code = step_read_external(live->setup.experiment, text, &step, &error);
    free(text);
    if (code)
        return true;
    code = live_check_step(live, step, &error);
    experiment_free_step(step);
    free(step);
    return code != 0;
}

void live_update_refusals(struct live *live)
{
    size_t count = live->setup.experiment->cluster.node_count;
    bool is_current = json_array_size(live->refusals) == count &&
                      monotonic_now_ns() < live->refusals_ns + REFRESH_NS;
    if (!live->setup.is_wrapped || live->has_ended || is_current)
        return;
    json_decref(live->refusals);
    live->refusals = json_array();
    for (size_t node = 0; node < count; node++) {
        json_t *names = json_array();
        for (size_t i = 0; i < sizeof(samples) / sizeof(samples[0]); i++)
            if (is_refused(live, node, samples[i].step))
                json_array_append_new(names, json_string(samples[i].name));
        json_array_append_new(live->refusals, names);
    }
    live->refusals_ns = monotonic_now_ns();
}
