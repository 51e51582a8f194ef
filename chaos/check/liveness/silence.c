#include "chaos/check/liveness/silence.h"

#include <math.h>

#include "proxy/base/array.h"
#include "proxy/base/sorted.h"

#define SETTLING_NS NS_PER_S   /* Data that a fault has held up may arrive for this long, */
enum { SETTLING_SAMPLES = 2 }; /* and one exchange may show in this many samples. */

size_t silence_count_until(const struct silence_link *link, uint64_t at_ns)
{
    return SORTED_SEARCH(at, 0, link->count, link->samples[at].at_ns <= at_ns);
}

static struct silence_sample find_last(const struct silence_link *link, uint64_t at_ns)
{
    size_t count = silence_count_until(link, at_ns);
    return count ? link->samples[count - 1] : (struct silence_sample){0};
}

void silence_note(struct silence_link *link, uint64_t at_ns, uint64_t total)
{
    const struct silence_sample sample = {at_ns, total, link->polled_ns ?: at_ns};
    link->polled_ns = at_ns;
    if (total > find_last(link, at_ns).total)
        ARRAY_PUSH(link->samples, link->count, link->capacity, sample);
}

void silence_note_kind(struct silence_link *link, uint32_t verb, uint32_t request)
{
    uint64_t at_ns = find_last(link, UINT64_MAX).at_ns;
    struct silence_kind *oldest = link->kinds;
    for (struct silence_kind *kind = link->kinds; kind < link->kinds + SILENCE_KINDS_MAX; kind++) {
        if (kind->last_ns && kind->verb == verb && kind->request == request) {
            kind->repetitions += at_ns > kind->last_ns;
            kind->last_ns = at_ns;
            return;
        }
        oldest = kind->last_ns < oldest->last_ns ? kind : oldest;
    }
    *oldest = (struct silence_kind){verb, request, at_ns, at_ns, 0};
}

/* Measures the recent pauses between the samples from this index on. A link that has been idle for
 * longer than the audit could wait for it begins anew. */
static uint64_t find_pause_ns(const struct silence_link *link, size_t first, uint64_t at_ns)
{
    uint64_t longest_ns = 0;
    for (size_t i = silence_count_until(link, at_ns); i-- > first + 1;) {
        uint64_t gap_ns = link->samples[i].at_ns - link->samples[i - 1].at_ns;
        if (2 * gap_ns > SILENCE_PATIENCE_NS ||
            link->samples[i].at_ns + SILENCE_PATIENCE_NS < at_ns)
            break;
        longest_ns = gap_ns > longest_ns ? gap_ns : longest_ns;
    }
    uint64_t pause_ns = 2 * longest_ns + SILENCE_SAMPLE_NS;
    return longest_ns && at_ns <= find_last(link, at_ns).at_ns + pause_ns ? pause_ns : 0;
}

uint64_t silence_find_pause_ns(const struct silence_link *link, uint64_t at_ns)
{
    return find_pause_ns(link, 0, at_ns);
}

bool silence_is_too_early(const struct silence_link *link, uint64_t at_ns)
{
    const uint64_t wait_ns = 6 * NS_PER_S;
    size_t count = silence_count_until(link, at_ns);
    return count && count <= SETTLING_SAMPLES && at_ns <= find_last(link, at_ns).at_ns + wait_ns;
}

enum silence_state silence_judge(const struct silence_link *link, uint64_t pause_ns,
                                 uint64_t healed_ns, uint64_t now_ns)
{
    uint64_t last_ns = find_last(link, now_ns).at_ns;
    if (now_ns > (last_ns > healed_ns ? last_ns : healed_ns) + pause_ns + SETTLING_NS)
        return SILENCE_SILENT;
    bool has_resumed =
        last_ns > healed_ns + SETTLING_NS ||
        silence_count_until(link, now_ns) > silence_count_until(link, healed_ns) + SETTLING_SAMPLES;
    return has_resumed && now_ns <= last_ns + pause_ns ? SILENCE_BUSY : SILENCE_UNDECIDED;
}

bool silence_has_resumed(const struct silence_link *link, uint64_t healed_ns, uint64_t now_ns)
{
    size_t count = silence_count_until(link, now_ns);
    return count > silence_count_until(link, healed_ns) + SETTLING_SAMPLES ||
           count > silence_count_until(link, healed_ns + SETTLING_NS) + 1;
}

node_set silence_find_servers(const struct silence_network *network)
{
    node_set servers = 0;
    for (size_t from = 0; from < network->node_count; from++)
        for (size_t to = 0; to < network->node_count; to++)
            if (silence_is_from_client(silence_link_at(network, from, to)))
                servers |= node_set_of(to);
    return servers;
}

bool silence_have_talked(const struct silence_network *network, size_t one, size_t other,
                         uint64_t since_ns)
{
    return find_last(silence_link_at(network, one, other), UINT64_MAX).at_ns > since_ns ||
           find_last(silence_link_at(network, other, one), UINT64_MAX).at_ns > since_ns;
}

/* ---- work that has moved --------------------------------------------------------------------- */

/* Returns the normal pause of a link that has kept sending since the faults, or else 0. It may
 * have taken on the lost link's pace. */
static uint64_t find_present_pause_ns(const struct silence_link *link,
                                      const struct silence_loss *loss)
{
    size_t first = silence_count_until(link, loss->healed_ns),
           end = silence_count_until(link, loss->now_ns);
    if (!silence_has_resumed(link, loss->healed_ns, loss->now_ns))
        return 0;
    uint64_t pause_ns = find_pause_ns(link, first, loss->now_ns);
    pause_ns = pause_ns > loss->pause_ns ? pause_ns : loss->pause_ns;
    return loss->now_ns <= link->samples[end - 1].at_ns + pause_ns ? pause_ns : 0;
}

/* The time runs from sample to sample, so that the phase of a slow link does not matter. */
static double find_rate(const struct silence_link *link, uint64_t from_ns, uint64_t until_ns)
{
    size_t first = silence_count_until(link, from_ns);
    if (silence_count_until(link, until_ns) < first + 2)
        return 0;
    struct silence_sample begin = link->samples[first], end = find_last(link, until_ns);
    return (double)(end.total - begin.total) / (double)(end.at_ns - begin.at_ns);
}

/* Returns the standard error of the link's rate before this time. It is small if it was regular. */
static double find_rate_error(const struct silence_link *link, uint64_t until_ns)
{
    const struct silence_sample *samples = link->samples;
    size_t count = silence_count_until(link, until_ns);
    double rate = find_rate(link, 0, until_ns), squares = 0;
    for (size_t i = 1; i < count; i++) {
        double excess = (double)(samples[i].total - samples[i - 1].total) -
                        rate * (double)(samples[i].at_ns - samples[i - 1].at_ns);
        squares += excess * excess;
    }
    return count > 1 ? sqrt(squares) / (double)(samples[count - 1].at_ns - samples[0].at_ns) : 0;
}

/* The audit sends at most one request for each sample, so a link that was busier than that can show
 * a gain only under the run's own load. The rate of a slower link needs all the time there is. */
static double find_gain(const struct silence_network *network, const struct silence_link *link,
                        const struct silence_loss *loss)
{
    uint64_t end_ns = network->end_ns, middle_ns = loss->healed_ns / 2 + end_ns / 2;
    bool is_dense = silence_find_pause_ns(link, loss->busy_ns) < 4 * SILENCE_SAMPLE_NS;
    if (!is_dense && !loss->is_overdue)
        return 0;
    double loaded = is_dense ? find_rate(link, middle_ns, end_ns) : 0;
    bool is_brief = silence_count_until(link, loss->now_ns) - silence_count_until(link, end_ns) <=
                    silence_count_until(link, end_ns) - silence_count_until(link, loss->healed_ns);
    double later =
        loss->is_overdue ? find_rate(link, is_brief ? loss->healed_ns : end_ns, loss->now_ns) : 0;
    /* The baseline may have been lucky, so a failure needs a margin of one standard deviation. */
    double margin = loss->is_overdue ? find_rate_error(link, loss->busy_ns) : 0;
    return fmax(loaded, later) + margin - find_rate(link, 0, loss->busy_ns);
}

static bool makes_up_for(const struct silence_network *network, const struct silence_loss *loss,
                         double gain)
{
    return 2 * gain > find_rate(silence_link_at(network, loss->from, loss->to), 0, loss->busy_ns);
}

/* Compares what another server now gets from a client with the requests of its lost link. */
struct likeness {
    bool has_same;    /* It gets a request that the lost link has carried. */
    bool has_similar; /* It gets one with the same verb. */
    bool has_any;
    bool has_new_same, has_new; /* It did not get these before the faults. */
};

/* A single request, such as a pool's farewell, stays among the latest ones for a few samples. */
static bool is_lasting(const struct silence_kind *kind, const struct silence_loss *loss)
{
    enum { LATEST_REQUESTS = 4 }; /* See FAULT_KINDS in proxy/fault/counters.h. */
    return kind->repetitions >= LATEST_REQUESTS ||
           (loss->is_overdue && kind->first_ns <= loss->healed_ns + loss->pause_ns);
}

static struct likeness compare_requests(const struct silence_network *network,
                                        const struct silence_loss *loss, size_t server)
{
    const struct silence_link *lost = silence_link_at(network, loss->from, loss->to),
                              *link = silence_link_at(network, loss->from, server);
    uint64_t pause_ns = link == lost ? 0 : find_present_pause_ns(link, loss);
    struct likeness likeness = {0};
    for (size_t i = 0; pause_ns && i < (size_t)SILENCE_KINDS_MAX * SILENCE_KINDS_MAX; i++) {
        const struct silence_kind *old = &lost->kinds[i / SILENCE_KINDS_MAX],
                                  *kind = &link->kinds[i % SILENCE_KINDS_MAX];
        if (!old->last_ns || !kind->repetitions || kind->last_ns + pause_ns < loss->now_ns)
            continue;
        bool is_similar = kind->verb == old->verb, is_new = kind->first_ns > loss->busy_ns;
        bool is_same = is_similar && kind->request == old->request;
        likeness.has_any = true;
        likeness.has_new |= is_new && is_lasting(kind, loss);
        likeness.has_similar |= is_similar;
        likeness.has_same |= is_same;
        likeness.has_new_same |= is_new && is_same;
    }
    return likeness;
}

/* Returns the servers whose traffic shows that they are no peers of the lost one. They have never
 * talked to it, and get only their usual requests in another protocol. */
static node_set find_strangers(const struct silence_network *network,
                               const struct silence_loss *loss)
{
    node_set strangers = 0;
    for (size_t server = 0; server < network->node_count; server++) {
        struct likeness likeness = compare_requests(network, loss, server);
        bool is_as_usual = likeness.has_any && !likeness.has_similar && !likeness.has_new;
        bool lacks_requests = loss->needs_same_requests && likeness.has_any && !likeness.has_same;
        if (is_as_usual || lacks_requests)
            node_set_put(&strangers, server, !silence_have_talked(network, server, loss->to, 0));
    }
    return strangers;
}

/* The members of a cluster choose whom they talk to, so it is enough that both still take part.
 * Otherwise a link between peers must have become busy, or such links must have gained half of the
 * lost traffic. A second worker that only goes on as before has taken nothing over. */
bool silence_has_moved(const struct silence_network *network, const node_set *peers,
                       const struct silence_loss *loss)
{
    size_t count = network->node_count, from = loss->from, to = loss->to;
    node_set senders = 0, receivers = 0, strangers = find_strangers(network, loss);
    double gain = 0;
    for (size_t i = 0; i < count * count; i++) {
        const struct silence_link *other = &network->links[i];
        if (i == from * count + to || !node_set_has(peers[from] & ~strangers, i / count) ||
            !node_set_has(peers[to] & ~strangers, i % count) || !find_present_pause_ns(other, loss))
            continue;
        if (i % count == from && silence_is_from_client(silence_link_at(network, from, to)) &&
            !silence_is_from_client(other))
            continue; /* Responses to the client cannot stand in for its requests. */
        if (!silence_find_pause_ns(other, loss->busy_ns))
            return true;
        gain += find_gain(network, other, loss);
        senders |= node_set_of(i / count);
        receivers |= node_set_of(i % count);
    }
    return (node_set_has(peers[from], to) && node_set_has(senders, from) &&
            node_set_has(receivers, to)) ||
           makes_up_for(network, loss, gain);
}

node_set silence_find_successors(const struct silence_network *network,
                                 const struct silence_loss *loss)
{
    node_set servers = 0;
    double gain = 0;
    for (size_t server = 0; server < network->node_count; server++) {
        struct likeness likeness = compare_requests(network, loss, server);
        if (likeness.has_new_same)
            return node_set_of(server);
        node_set_put(&servers, server, likeness.has_same);
        if (likeness.has_same)
            gain += find_gain(network, silence_link_at(network, loss->from, server), loss);
    }
    return makes_up_for(network, loss, gain) ? servers : 0;
}

/* Returns whether a client of the node has taken its work elsewhere, or all of them are `idle`. A
 * load balancer may still check the node's health, so its link need not be silent. */
static bool has_lost_clients(const struct silence_network *network, struct silence_loss loss,
                             node_set idle)
{
    node_set clients = 0;
    for (loss.from = 0; loss.from < network->node_count; loss.from++) {
        const struct silence_link *link = silence_link_at(network, loss.from, loss.to);
        if (!silence_is_from_client(link) || !silence_find_pause_ns(link, loss.busy_ns))
            continue;
        clients |= node_set_of(loss.from);
        if (silence_find_successors(network, &loss) && find_gain(network, link, &loss) <= 0)
            return true;
    }
    return clients && !(clients & ~idle);
}

bool silence_is_relieved(const struct silence_network *network, const struct silence_loss *loss)
{
    struct silence_loss upstream = *loss;
    node_set idle = 0, known;
    do {
        known = idle;
        for (upstream.to = 0; upstream.to < network->node_count; upstream.to++)
            node_set_put(&idle, upstream.to, has_lost_clients(network, upstream, known));
    } while (idle != known);
    return node_set_has(idle, silence_is_from_client(silence_link_at(network, loss->from, loss->to))
                                  ? loss->from
                                  : loss->to);
}
