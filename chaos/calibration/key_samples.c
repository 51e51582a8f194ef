#include "chaos/calibration/key_samples.h"

#include <errno.h>
#include <stdlib.h>

void key_samples_send(struct key_samples *self, size_t node, struct calibrated_request request,
                      enum calibrated_kind kind)
{
    request.kind = kind;
    calibrated_send(&self->calibration->nodes[node].connection, &request,
                    calibrate_now_ns(self->calibration) + self->calibration->timeout_ns,
                    &self->response);
}

static node_set find_nodes(const struct calibration *calibration)
{
    return calibration->members & ~calibration->learned->clientless;
}

static bool await_value(struct key_samples *self, struct key_sample *sample, uint64_t until_ns)
{
    do {
        for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++) {
            sample->reader = (sample->node + i) % EXPERIMENT_NODES_MAX;
            if (!node_set_has(find_nodes(self->calibration), sample->reader))
                continue;
            key_samples_send(self, sample->reader, sample->request, CALIBRATED_READ);
            if (self->response.value)
                return true;
        }
    } while (calibrate_now_ns(self->calibration) < until_ns &&
             calibrate_pause(self->calibration, KEY_SAMPLES_PAUSE_MS));
    return false;
}

/* Returns the nodes whose response is not known to be a refusal. */
static node_set write_keys(struct key_samples *self, node_set nodes)
{
    struct calibration *calibration = self->calibration;
    size_t write_count = calibration->write_count;
    calibrate_write_new_keys(calibration, nodes);
    calibration->write_count = write_count; /* These writes teach nothing about a success. */
    for (node_set left = nodes; left; left &= left - 1) {
        size_t index = node_set_first(left);
        const struct calibrate_node *node = &calibration->nodes[index];
        self->first_writes[index] = node->response.shape;
        bool is_accepted = node->response.is_complete &&
                           success_classify(&calibration->learned->model, &node->response.shape) <
                               SUCCESS_UNLIKELY;
        node_set_put(&nodes, index, is_accepted);
        if (is_accepted)
            self->items[self->count++] =
                (struct key_sample){.node = index, .request = node->request};
    }
    return nodes;
}

void key_samples_store(struct key_samples *self, size_t wanted)
{
    uint64_t until_ns = calibrate_now_ns(self->calibration) + KEY_SAMPLES_EFFECT_NS;
    node_set nodes = 0;
    self->count = 0;
    do {
        nodes = write_keys(self, nodes ?: find_nodes(self->calibration));
    } while (self->count < wanted && calibrate_now_ns(self->calibration) < until_ns &&
             calibrate_pause(self->calibration, nodes ? 0 : KEY_SAMPLES_PAUSE_MS));
    size_t count = 0;
    until_ns = calibrate_now_ns(self->calibration) + KEY_SAMPLES_EFFECT_NS;
    for (size_t i = 0; i < self->count; i++)
        if (await_value(self, &self->items[i], until_ns))
            self->items[count++] = self->items[i];
    self->count = count;
}

int calibrate_key_responses(struct calibration *calibration, struct error *error)
{
    const struct experiment_workload *workload = calibration->setup->driver->workload;
    struct calibrated *learned = calibration->learned;
    if (calibration->known) {
        learned->key_responses = calibration->known->key_responses;
        calibration->is_insert_only |=
            workload->repeats_writes && calibration->known->is_insert_only;
        return 0;
    }
    struct key_samples *self = memory_allocate_zeroed(1, sizeof(*self));
    self->calibration = calibration;
    self->known = &learned->key_responses;
    const struct calibrate_checks *checks = &calibration->setup->checks;
    int code = 0;
    for (size_t i = 0; code == 0 && i < checks->learner_count; i++)
        code = checks->learners[i](self, error);
    free(self);
    if (calibration->setup->memory)
        calibration->setup->memory->key_responses = learned->key_responses;
    return calibrate_pause(calibration, 0) ? code : error_set(error, -ECANCELED, "interrupted");
}
