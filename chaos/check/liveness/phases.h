/* Divides a node's requests into phases, such as "serves for 13 s, and then refuses".
 *
 * Theory of operation
 *
 * No single request decides, because a healthy node loses one now and then, and a dead shard has
 * lucky series. Each request that does not fit its phase has a cost, and so has each change of
 * phase. The Viterbi algorithm finds the division with the lowest total. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_PHASES_H
#define SEVER_CHAOS_CHECK_LIVENESS_PHASES_H

#include <stddef.h>
#include <stdint.h>

/* The states are ordered. */
enum effect_state {
    EFFECT_NO_REQUESTS,
    EFFECT_REFUSES,
    EFFECT_BLOCKS,         /* Its requests time out. */
    EFFECT_SERVES_IN_PART, /* Some of its requests keep failing. */
    EFFECT_SERVES,
    EFFECT_STATES,
};

struct phase_request {
    uint64_t sent_ns, ended_ns;
    enum effect_state outcome; /* EFFECT_SERVES, EFFECT_REFUSES or EFFECT_BLOCKS */
    enum effect_state phase;
};

/* Sets the phase of each request. They are sorted by `sent_ns`. */
void phases_assign(struct phase_request *requests, size_t count);

#endif
