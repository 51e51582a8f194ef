/* Causes and learns the responses of chaos/calibration/model/key_responses.h, once the ports and
 * the responses to writes are known. Each node that accepts writes gets a sample. */
#include <errno.h>
#include <stdlib.h>

#include "chaos/calibration/internal.h"
#include "chaos/driver/external/calibrated_keys.h"
#include "proxy/base/monotonic.h"

#define EFFECT_NS (20 * NS_PER_S) /* A write or a delete may take this long to show. */
enum { PAUSE_MS = 100, SAMPLES_MAX = EXPERIMENT_NODES_MAX + SUCCESS_VALUES };

struct sample {
    size_t node, reader;
    struct calibrated_request request;
};

struct provocation {
    struct calibration *calibration;
    struct key_responses *known;
    struct sample samples[SAMPLES_MAX];
    size_t count;
    struct success_shape first_writes[EXPERIMENT_NODES_MAX]; /* the latest of each node */
    struct calibrated_response response;                     /* the latest of all */
};

static void send_request(struct provocation *self, size_t node, struct calibrated_request request,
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

static bool await_value(struct provocation *self, struct sample *sample, uint64_t until_ns)
{
    do {
        for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++) {
            sample->reader = (sample->node + i) % EXPERIMENT_NODES_MAX;
            if (!node_set_has(find_nodes(self->calibration), sample->reader))
                continue;
            send_request(self, sample->reader, sample->request, CALIBRATED_READ);
            if (self->response.value)
                return true;
        }
    } while (calibrate_now_ns(self->calibration) < until_ns &&
             calibrate_pause(self->calibration, PAUSE_MS));
    return false;
}

/* Returns the nodes whose response is not known to be a refusal. */
static node_set write_keys(struct provocation *self, node_set nodes)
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
            self->samples[self->count++] = (struct sample){.node = index, .request = node->request};
    }
    return nodes;
}

static void store_samples(struct provocation *self, size_t wanted)
{
    uint64_t until_ns = calibrate_now_ns(self->calibration) + EFFECT_NS;
    node_set nodes = 0;
    do {
        nodes = write_keys(self, nodes ?: find_nodes(self->calibration));
    } while (self->count < wanted && calibrate_now_ns(self->calibration) < until_ns &&
             calibrate_pause(self->calibration, nodes ? 0 : PAUSE_MS));
    size_t count = 0;
    until_ns = calibrate_now_ns(self->calibration) + EFFECT_NS;
    for (size_t i = 0; i < self->count; i++)
        if (await_value(self, &self->samples[i], until_ns))
            self->samples[count++] = self->samples[i];
    self->count = count;
}

/* The response to a repeat may lack the id without which Sever cannot read the write. */
static bool learn_repeat(struct provocation *self, const struct sample *sample)
{
    const struct calibrated *learned = self->calibration->learned;
    const struct calibrated_response *response = &self->response;
    send_request(self, sample->node, sample->request, CALIBRATED_WRITE);
    if (!response->is_complete ||
        success_classify(&learned->model, &response->shape) <= SUCCESS_UNCONFIRMED)
        return true;
    const struct success_response view = calibrated_view_response(&sample->request, response);
    if (learned->access != ACCESS_BY_ID)
        key_responses_learn_repeat(self->known, &view, &response->shape);
    for (size_t node = 0; node < self->calibration->node_count; node++)
        key_responses_note_first_write(self->known, &self->first_writes[node]);
    return key_responses_acknowledge_repeat(self->known, &response->shape) ||
           success_classify(&learned->model, &response->shape) != SUCCESS_ERROR;
}

/* A service may answer any second write of a key as it answers a repeat, and ignore its value. */
static bool ignores_overwrite(struct provocation *self, struct sample sample)
{
    sample.request.value++;
    send_request(self, sample.node, sample.request, CALIBRATED_WRITE);
    if (!self->response.is_complete ||
        !key_responses_acknowledge_repeat(self->known, &self->response.shape))
        return false;
    send_request(self, sample.reader, sample.request, CALIBRATED_READ);
    return self->response.value == sample.request.value - 1;
}

static void learn_repeats(struct provocation *self)
{
    struct text *warnings = self->calibration->setup->warnings;
    store_samples(self, 1);
    if (self->calibration->learned->access == ACCESS_BY_ID)
        text_append(warnings,
                    "the read finds only the record with the id of the last response, so it cannot "
                    "show a second record: give a read that lists all values\n");
    for (size_t i = 0; i < self->count; i++) {
        if (learn_repeat(self, &self->samples[i]))
            continue;
        text_append(warnings,
                    "a repeated write got the response '%s', which a failure may get too, so it "
                    "acknowledges nothing, and a half-done write goes unnoticed\n",
                    self->response.quote);
        return;
    }
    if (self->count && !self->calibration->is_insert_only)
        self->calibration->is_insert_only = ignores_overwrite(self, *self->samples);
}

static bool await_absence(struct provocation *self, const struct sample *sample, uint64_t until_ns)
{
    do {
        send_request(self, sample->reader, sample->request, CALIBRATED_READ);
        if (self->response.is_complete && !self->response.value)
            return true;
    } while (calibrate_now_ns(self->calibration) < until_ns &&
             calibrate_pause(self->calibration, PAUSE_MS));
    return false;
}

[[nodiscard]]
static int refuse_removal(const struct calibrated_response *removal,
                          const struct calibrated_response *read, struct error *error)
{
    return error_set(error, -EINVAL,
                     "the delete has no effect: '%.120s' got the response '%.100s', and the read "
                     "still returned '%.100s'; give a command after which the read lacks the value",
                     removal->request, removal->quote, read->quote);
}

[[nodiscard]]
static int learn_removals(struct provocation *self, struct error *error)
{
    struct success_sample removals[SAMPLES_MAX];
    struct calibrated_response removal = {0};
    if (self->calibration->learned->access == ACCESS_QUEUE)
        return error_set(error, -EINVAL,
                         "the read takes each value out of a queue, so nothing is left to delete: "
                         "omit the command that removes");
    self->count = 0;
    store_samples(self, SUCCESS_VALUES);
    if (!self->count)
        return error_set(error, -EINVAL,
                         "no new key could be written and read, so Sever could not try a delete");
    for (size_t i = 0; i < self->count; i++) {
        send_request(self, self->samples[i].node, self->samples[i].request, CALIBRATED_REMOVE);
        removal = self->response;
        removals[i] = (struct success_sample){removal.shape, removal.is_complete};
    }
    uint64_t until_ns = calibrate_now_ns(self->calibration) + EFFECT_NS;
    for (size_t i = self->count; i-- > 0;) {
        if (!await_absence(self, &self->samples[i], until_ns))
            return refuse_removal(&removal, &self->response, error);
        const struct success_response view =
            calibrated_view_response(&self->samples[i].request, &self->response);
        key_responses_learn_absence(self->known, &view);
    }
    success_learn(&self->known->removal, removals, self->count);
    if (!self->known->removal.count)
        return error_set(error, -EINVAL,
                         "the delete works, but its response looks like a failure: '%.160s'",
                         removal.quote);
    send_request(self, self->samples->node, self->samples->request, CALIBRATED_REMOVE);
    self->known->futile_removal = self->response.is_complete ? self->response.shape.skeleton : 0;
    return 0;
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
    struct provocation *self = memory_allocate_zeroed(1, sizeof(*self));
    self->calibration = calibration;
    self->known = &learned->key_responses;
    if (workload->repeats_writes)
        learn_repeats(self);
    int code = workload->removes_keys ? learn_removals(self, error) : 0;
    free(self);
    if (calibration->setup->memory)
        calibration->setup->memory->key_responses = learned->key_responses;
    return calibrate_pause(calibration, 0) ? code : error_set(error, -ECANCELED, "interrupted");
}
