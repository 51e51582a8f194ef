#include "chaos/nemesis/quorum_loss.h"

#include "proxy/base/monotonic.h"

#define SHUTDOWN_NS (30 * NS_PER_S) /* A shutdown may outlast the fault by this much. */
/* A node that wakes from a pause may answer waiting requests before it notices the loss. */
#define BACKLOG_NS NS_PER_S

void quorum_loss_update(struct quorum_loss *loss, bool lacks_quorum, uint64_t now_ns)
{
    if (lacks_quorum && loss->state != QUORUM_LOST) {
        loss->state = QUORUM_LOST;
        loss->lost_ns = now_ns;
    } else if (!lacks_quorum && loss->state == QUORUM_LOST) {
        loss->state = QUORUM_HEALED;
        loss->healed_ns = now_ns;
    }
}

void quorum_loss_note_service(struct quorum_loss *loss, uint64_t now_ns)
{
    if (loss->state == QUORUM_HEALED && now_ns > loss->healed_ns + BACKLOG_NS)
        loss->state = QUORUM_HELD;
}

void quorum_loss_note_start(struct quorum_loss *loss)
{
    loss->state = QUORUM_HELD;
}

bool quorum_loss_explains_exit(const struct quorum_loss *loss, uint64_t at_ns)
{
    if (loss->state == QUORUM_HEALED)
        return at_ns <= loss->healed_ns + SHUTDOWN_NS;
    return loss->state == QUORUM_LOST;
}
