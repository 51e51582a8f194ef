/* A workload other than `unique-keys` cannot read each of its operations back. Its calibration
 * instead causes every kind of response on the healthy cluster, and learns what each looks like
 * (chaos/calibration/model/meaning.h). The search for ports and nodes is that of calibrate.c, in
 * which a successful proof takes the place of a write that has been read back.
 *
 * To calibrate another workload, define its calibrator in the file of its check (chaos/try/checks),
 * perform its operations in chaos/driver/external/calibrated_outcome.c, and allow them in
 * chaos/experiment/client.c. */
#ifndef SEVER_CHAOS_CALIBRATION_CALIBRATOR_H
#define SEVER_CHAOS_CALIBRATION_CALIBRATOR_H

#include "chaos/calibration/internal.h"
#include "chaos/driver/external/calibrated_call.h"

#define CALIBRATOR_REPLICATION_NS (4 * NS_PER_S) /* the longest wait for a change to show */
enum {
    CALIBRATOR_ROUNDS = MEANING_VALUES + 2
}; /* This many examples show which fields are random. */

struct sample {
    struct calibrated_result result;
    enum calibrated_kind kind;
    enum meaning meaning; /* A calibrator sets this once it knows what has happened. */
    uint64_t latency_ns;
};

/* What calibrator_call returns to one of these functions is valid until that function returns. */
struct calibrator {
    enum calibrated_kind lead; /* the operation whose responses guide the search for ports */
    bool offsets_values;       /* Its driver adds calibrated_find_offset to each value. */
    /* Returns whether the node's current port serves. It records what it finds in `draft`. */
    bool (*prove)(struct calibration *self, size_t node);
    /* Completes `draft` through these nodes, which serve. Returns false to ask for a new
     * attempt. */
    bool (*learn)(struct calibration *self, node_set servers);
    /* Returns those of the others that see a change which is made through the node. */
    node_set (*find_sharers)(struct calibration *self, size_t node, node_set others);
    /* If this is set, it runs after the last request of the calibration. */
    void (*finish)(struct calibration *self);
    /* If this is set, the run calls it to fit its workload to what has been learned. */
    void (*adapt)(struct experiment *experiment, const struct knowledge *knowledge);
};

/* ---- for the calibration --------------------------------------------------------------------- */

/* Returns whether the responses have been learned, or recalled from an earlier run. */
bool calibrator_learn_responses(struct calibration *self);
void calibrator_finish(struct calibration *self);

/* ---- for the calibrators -------------------------------------------------------------------- */

struct sample *calibrator_call(struct calibration *self, size_t node, struct calibrated_call call);
/* Returns whether there is a response, and neither of its statuses reports a failure. */
bool calibrator_is_good(const struct sample *sample);
/* Returns whether the response might just as well stand for an outage, with any outcome. */
bool calibrator_is_vague(const struct sample *sample);
/* Returns the time until which the effect of this response is awaited. */
uint64_t calibrator_find_deadline_ns(const struct calibration *self, const struct sample *change);
/* Pauses, and returns false once the time has passed or the run is interrupted. */
bool calibrator_wait(const struct calibration *self, uint64_t until_ns);
/* Returns the server whose turn it is in this round. */
size_t calibrator_choose(node_set servers, size_t round);
/* Returns enough rounds to learn from each of the servers. */
size_t calibrator_count_rounds(node_set servers);
/* These return a key or a number of nine digits that has not been used yet. */
void calibrator_name_key(struct calibration *self, char key[ID_BYTES_MAX]);
int64_t calibrator_draw_number(struct calibration *self);

/* Learns from the responses of this kind that have a meaning. If it cannot tell them apart, it
 * returns false, and notes both as the obstacle. `refusal` then describes the second. */
bool calibrator_learn(struct calibration *self, enum calibrated_kind kind, const char *refusal,
                      struct meaning_model *model);
/* Notes why the calibration cannot succeed yet, and returns false. */
bool calibrator_fail(struct calibration *self, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
