/* This file decides when a client retries. Exponential backoff doubles the wait after each failure,
 * and full jitter makes clients wait for different times. */
#include "chaos/workload/workload.h"

uint64_t workload_retry_due(const struct workload_client *client,
                            const struct experiment_retry *retry, uint64_t seed,
                            const struct workload_attempt *failed)
{
    uint64_t key = random_key_fold(random_key_fold_text(seed, "retry"), client->index);
    uint64_t pause_ns = retry->first_ns;
    if (!retry->longest_ns) {
        uint64_t next_ns = failed->begun_ns + pause_ns;
        return next_ns > failed->ended_ns ? next_ns : failed->ended_ns;
    }
    for (unsigned i = 1; i < failed->number && pause_ns < retry->longest_ns; i++)
        pause_ns *= 2;
    if (pause_ns > retry->longest_ns)
        pause_ns = retry->longest_ns;
    if (retry->jitter)
        pause_ns = random_below(random_draw(key, failed->slot, failed->number), pause_ns);
    return failed->ended_ns + pause_ns;
}
