/* A recording lets the web UI inspect a run at any instant. The run is simulated once to its end,
 * and every node change and message is stored. To intervene, the run is simulated again with one
 * more step, and everything before that step stays the same. */
#ifndef SEVER_CHAOS_SIM_RECORDING_H
#define SEVER_CHAOS_SIM_RECORDING_H

#include "chaos/sim/world.h"

struct experiment;

enum {
    RECORDING_KEYS_MAX = 5, /* whose values are noted */
    /* Of frames and messages together, and of operations: some hundred MiB. */
    RECORDING_NOTES_MAX = 2000000,
    RECORDING_OPERATIONS_MAX = 200000,
};

/* Items that begin with their time, in its order. */
struct recording_track {
    void *items;
    size_t size, count, capacity;
};

struct recording_frame { /* a node from this moment on */
    uint64_t at_ns;
    enum sim_node_state state;
    struct clock_shift clock;
    struct sim_view view; /* its stretches are shared with the frame before, or else its own */
    int64_t values[RECORDING_KEYS_MAX];
    struct sim_stretch *own;
    bool notable; /* more has changed than log and values */
};

struct recording_message {
    uint64_t ended_ns, sent_ns;
    const char *label;
    uint8_t from, to, fate;
};

struct recording_faults { /* in force from this moment on */
    uint64_t at_ns;
    char *json;
};

struct recording {
    const struct experiment *experiment;
    struct sim_result result;
    struct error run_error; /* why it ended early; else its code is 0 */
    uint64_t end_ns;
    char keys[RECORDING_KEYS_MAX][HISTORY_KEY_MAX];
    size_t key_count;
    struct recording_track frames[EXPERIMENT_NODES_MAX], messages, faults;
    uint64_t longest_ns;                    /* that a message was under way */
    struct text logs[EXPERIMENT_NODES_MAX]; /* They are kept only if an expectation needs them. */
    size_t notes;
    atomic_bool full;
};

/* The setup's `stop`, `log` and `watch` are not used. Fails when the clients never began, and with
 * -E2BIG at the limits above. Free it in any case. */
int recording_make(struct recording *recording, const struct sim_setup *setup, struct error *error);
void recording_free(struct recording *recording);

/* The nearest moment after (or before) this at which something happens, else the end (or the
 * start). Without `messages` only steps and notable frames count. */
uint64_t recording_seek(const struct recording *recording, uint64_t at_ns, bool forward,
                        bool messages);

/* ---- as JSON, of the types in wasm/types.ts -------------------------------------------------- */

void recording_write_summary(const struct recording *recording, struct text *out);
void recording_write_state(const struct recording *recording, uint64_t at_ns, struct text *out);
/* Those that are under way at some moment of this span. */
void recording_write_messages(const struct recording *recording, uint64_t from_ns,
                              uint64_t until_ns, struct text *out);
void recording_write_operations(const struct recording *recording, uint64_t from_ns,
                                uint64_t until_ns, struct text *out);
/* Each expectation, judged by what clients knew at that moment. */
void recording_write_verdict(const struct recording *recording, uint64_t at_ns, struct text *out);

/* Inside. */
void recording_write_faults(const struct sim_world *world, struct text *out);
void recording_write_operation(const struct recording *recording, size_t index, struct text *out);

#endif
