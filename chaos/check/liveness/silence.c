#include "chaos/check/liveness/silence.h"

#include "proxy/base/array.h"
#include "proxy/base/sorted.h"

#define SLOWEST_PACE_NS (6 * NS_PER_S)
#define SETTLING_NS NS_PER_S /* Data that a fault has held up may arrive for this long. */
enum { SAMPLES_MIN = 3, SAMPLES_MAX = 8 }; /* The pace is measured on this many. */

static size_t count_until(const struct silence_link *link, uint64_t at_ns)
{
    return SORTED_SEARCH(at, 0, link->count, link->samples[at].at_ns <= at_ns);
}

static struct silence_sample find_last(const struct silence_link *link, uint64_t at_ns)
{
    size_t count = count_until(link, at_ns);
    return count ? link->samples[count - 1] : (struct silence_sample){0};
}

void silence_note(struct silence_link *link, uint64_t at_ns, uint64_t total)
{
    const struct silence_sample sample = {at_ns, total};
    if (total > find_last(link, at_ns).total)
        ARRAY_PUSH(link->samples, link->count, link->capacity, sample);
}

uint64_t silence_find_pause_ns(const struct silence_link *link, uint64_t at_ns)
{
    size_t end = count_until(link, at_ns), count = end < SAMPLES_MAX ? end : SAMPLES_MAX;
    if (count < SAMPLES_MIN)
        return 0;
    uint64_t last_ns = link->samples[end - 1].at_ns;
    uint64_t pace_ns = (last_ns - link->samples[end - count].at_ns) / (count - 1);
    uint64_t pause_ns = 2 * pace_ns + SILENCE_SAMPLE_NS;
    return pace_ns <= SLOWEST_PACE_NS && at_ns <= last_ns + pause_ns ? pause_ns : 0;
}

bool silence_is_too_early(const struct silence_link *link, uint64_t at_ns)
{
    size_t count = count_until(link, at_ns);
    return count && count < SAMPLES_MIN && at_ns <= find_last(link, at_ns).at_ns + SLOWEST_PACE_NS;
}

enum silence_state silence_judge(const struct silence_link *link, uint64_t pause_ns,
                                 uint64_t healed_ns, uint64_t now_ns)
{
    uint64_t last_ns = find_last(link, now_ns).at_ns;
    if (now_ns > (last_ns > healed_ns ? last_ns : healed_ns) + pause_ns + SETTLING_NS)
        return SILENCE_SILENT;
    bool has_resumed = last_ns > healed_ns + SETTLING_NS ||
                       count_until(link, now_ns) >= count_until(link, healed_ns) + SAMPLES_MIN;
    return has_resumed && now_ns <= last_ns + pause_ns ? SILENCE_BUSY : SILENCE_UNDECIDED;
}

static double find_rate(const struct silence_link *link, uint64_t from_ns, uint64_t until_ns)
{
    if (until_ns <= from_ns)
        return 0;
    return (double)(find_last(link, until_ns).total - find_last(link, from_ns).total) /
           (double)(until_ns - from_ns);
}

/* The members of a cluster choose whom they talk to, so it is enough that both still take part.
 * Otherwise a link between peers must be new, or such links must have gained half of the lost
 * traffic. A second worker that only goes on as before has taken nothing over. */
bool silence_has_moved(const struct silence_network *network, const node_set *peers, size_t index,
                       uint64_t busy_ns, uint64_t now_ns)
{
    size_t count = network->node_count, from = index / count, to = index % count;
    node_set senders = 0, receivers = 0;
    double gain = 0;
    for (size_t i = 0; i < count * count; i++) {
        const struct silence_link *other = &network->links[i];
        if (i == index || !node_set_has(peers[from], i / count) ||
            !node_set_has(peers[to], i % count) || !silence_find_pause_ns(other, now_ns))
            continue;
        double before = find_rate(other, network->begin_ns, busy_ns);
        if (before <= 0)
            return true;
        size_t end = count_until(other, network->end_ns);
        gain += find_rate(other, other->samples[end > SAMPLES_MAX ? end - SAMPLES_MAX : 0].at_ns,
                          find_last(other, network->end_ns).at_ns) -
                before;
        senders |= node_set_of(i / count);
        receivers |= node_set_of(i % count);
    }
    return (node_set_has(peers[from], to) && node_set_has(senders, from) &&
            node_set_has(receivers, to)) ||
           2 * gain > find_rate(&network->links[index], network->begin_ns, busy_ns);
}

node_set silence_find_new_partners(const struct silence_network *network, size_t node,
                                   uint64_t busy_ns, uint64_t now_ns)
{
    node_set partners = 0;
    for (size_t to = 0; to < network->node_count; to++) {
        const struct silence_link *link = &network->links[node * network->node_count + to];
        node_set_put(&partners, to,
                     !count_until(link, busy_ns) && silence_find_pause_ns(link, now_ns));
    }
    return partners;
}
