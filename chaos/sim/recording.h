/* A recording lets the web UI inspect a run at any instant. The run is simulated once to its end,
 * and every node change and message is stored. To intervene, the run is simulated again with one
 * more step, and everything before that step stays the same. */
#ifndef SEVER_CHAOS_SIM_RECORDING_H
#define SEVER_CHAOS_SIM_RECORDING_H

#include "chaos/sim/world.h"

struct experiment;

enum {
    RECORDING_KEYS_MAX = 5, /* the number of keys whose values are recorded */
    /* These limit frames plus messages, and operations, to a few hundred MiB. */
    RECORDING_NOTES_MAX = 2000000,
    RECORDING_OPERATIONS_MAX = 200000,
};

/* A track is an array sorted by time. Each item begins with its timestamp. */
struct recording_track {
    void *items;
    size_t size, count, capacity;
};

struct recording_frame { /* a node's state from at_ns on */
    uint64_t at_ns;
    enum sim_node_state state;
    struct clock_shift clock;
    struct sim_view view; /* Its stretches are in `own`, or shared with the previous frame. */
    int64_t values[RECORDING_KEYS_MAX];
    struct sim_stretch *own;
    bool notable; /* More than the log and the values has changed. */
};

struct recording_message {
    uint64_t ended_ns, sent_ns;
    const char *label;
    uint8_t from, to, fate;
};

struct recording_faults { /* the faults that are active from at_ns on */
    uint64_t at_ns;
    char *json;
};

struct recording {
    const struct experiment *experiment;
    struct sim_result result;
    struct error run_error; /* why the run ended early; the code is 0 if it did not */
    uint64_t end_ns;
    char keys[RECORDING_KEYS_MAX][HISTORY_KEY_MAX];
    size_t key_count;
    struct recording_track frames[EXPERIMENT_NODES_MAX], messages, faults;
    uint64_t longest_ns;                    /* the longest time that a message was in flight */
    struct text logs[EXPERIMENT_NODES_MAX]; /* They are kept only if an expectation needs them. */
    size_t notes;
    atomic_bool full;
};

/* Simulates and records a run, ignoring the setup's `stop`, `log` and `watch`. It fails if the
 * clients never started, and with -E2BIG at the limits above. Free the recording even then. */
[[nodiscard]]
int recording_make(struct recording *recording, const struct sim_setup *setup, struct error *error);
void recording_free(struct recording *recording);

/* Returns the time of the next or previous event, or else the end or start of the run. Without
 * `messages`, only steps and notable frames count. */
uint64_t recording_seek(const struct recording *recording, uint64_t at_ns, bool forward,
                        bool messages);

/* ---- as JSON, of the types in wasm/types.ts -------------------------------------------------- */

void recording_write_summary(const struct recording *recording, struct text *out);
void recording_write_state(const struct recording *recording, uint64_t at_ns, struct text *out);
/* These write the messages or operations that are in flight during the interval. */
void recording_write_messages(const struct recording *recording, uint64_t from_ns,
                              uint64_t until_ns, struct text *out);
void recording_write_operations(const struct recording *recording, uint64_t from_ns,
                                uint64_t until_ns, struct text *out);
/* Writes each expectation's verdict, based on what the clients had observed by at_ns. */
void recording_write_verdict(const struct recording *recording, uint64_t at_ns, struct text *out);

/* These are internal to the recording's files. */
void recording_write_faults(const struct sim_world *world, struct text *out);
void recording_write_operation(const struct recording *recording, size_t index, struct text *out);

#endif
