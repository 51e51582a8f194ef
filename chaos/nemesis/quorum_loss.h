/* Follows one node from the loss of its quorum until it serves again. During that time, the node
 * may exit with a status that the experiment lists under `minority_exit`. */
#ifndef SEVER_CHAOS_NEMESIS_QUORUM_LOSS_H
#define SEVER_CHAOS_NEMESIS_QUORUM_LOSS_H

#include <stdbool.h>
#include <stdint.h>

enum quorum_state {
    QUORUM_HELD,   /* The node has no reason to shut down. */
    QUORUM_LOST,   /* It cannot reach a majority, or it is paused. */
    QUORUM_HEALED, /* The fault has ended, but the node may already have begun to shut down. */
};

struct quorum_loss {
    enum quorum_state state;
    uint64_t lost_ns, healed_ns; /* when it last entered those states */
};

/* Call this whenever the faults change. */
void quorum_loss_update(struct quorum_loss *loss, bool lacks_quorum, uint64_t now_ns);
/* Records that the node has answered a request. */
void quorum_loss_note_service(struct quorum_loss *loss, uint64_t now_ns);
/* Records that a step has started a new process, which knows nothing of an earlier loss. */
void quorum_loss_note_start(struct quorum_loss *loss);
/* Returns whether the loss can be the reason for an exit at this time. */
bool quorum_loss_explains_exit(const struct quorum_loss *loss, uint64_t at_ns);

#endif
