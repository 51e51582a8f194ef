/* A check may send further requests about a key of `unique-keys`, such as a delete. Its learner
 * causes their responses with these samples, and records them
 * (chaos/calibration/model/key_responses.h). It runs once the ports and the responses to writes are
 * known. */
#ifndef SEVER_CHAOS_CALIBRATION_KEY_SAMPLES_H
#define SEVER_CHAOS_CALIBRATION_KEY_SAMPLES_H

#include "chaos/calibration/internal.h"
#include "chaos/driver/external/calibrated_keys.h"
#include "proxy/base/monotonic.h"

constexpr uint64_t KEY_SAMPLES_EFFECT_NS = 20 * NS_PER_S; /* A change may take this long to show. */
constexpr int KEY_SAMPLES_PAUSE_MS = 100;
constexpr size_t KEY_SAMPLES_MAX = EXPERIMENT_NODES_MAX + SUCCESS_VALUES;

struct key_sample { /* `node` has accepted this write, and `reader` has returned it. */
    size_t node, reader;
    struct calibrated_request request;
};

struct key_samples {
    struct calibration *calibration;
    struct key_responses *known;
    struct key_sample items[KEY_SAMPLES_MAX];
    size_t count;
    struct success_shape first_writes[EXPERIMENT_NODES_MAX]; /* the latest of each node */
    struct calibrated_response response;                     /* the latest of all */
};

/* Replaces the samples with new ones, and tries to get `wanted` of them. Each node that accepts
 * writes gets one. */
void key_samples_store(struct key_samples *self, size_t wanted);
void key_samples_send(struct key_samples *self, size_t node, struct calibrated_request request,
                      enum calibrated_kind kind);

#endif
