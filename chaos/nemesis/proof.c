#include "chaos/nemesis/proof.h"

static uint64_t rise(uint64_t before, uint64_t now)
{
    return now > before ? now - before : 0;
}

static struct proof_counters difference(const struct proof_link *link)
{
    const struct proof_counters *a = &link->before, *b = &link->now;
    return (struct proof_counters){
        .held_bytes = rise(a->held_bytes, b->held_bytes),
        .held_connections = rise(a->held_connections, b->held_connections),
        .dropped = rise(a->dropped, b->dropped),
    };
}

static bool is_effective(const struct proof_counters *counters)
{
    return counters->held_bytes || counters->held_connections || counters->dropped;
}

size_t proof_count_effective(const struct proof_link *links, size_t count)
{
    size_t effective = 0;
    for (size_t i = 0; i < count; i++) {
        struct proof_counters risen = difference(&links[i]);
        effective += is_effective(&risen);
    }
    return effective;
}

void proof_describe_links(const struct proof_link *links, size_t count, struct text *out)
{
    struct proof_counters sum = {0};
    for (size_t i = 0; i < count; i++) {
        struct proof_counters risen = difference(&links[i]);
        sum.held_bytes += risen.held_bytes;
        sum.held_connections += risen.held_connections;
        sum.dropped += risen.dropped;
    }
    if (!is_effective(&sum)) {
        text_append(out, "no traffic tried to cross the %zu cut link%s", count,
                    count == 1 ? "" : "s");
        return;
    }
    bool held = sum.held_bytes || sum.held_connections;
    if (held)
        text_append(out, "held %llu bytes and %llu new connections",
                    (unsigned long long)sum.held_bytes, (unsigned long long)sum.held_connections);
    if (sum.dropped)
        text_append(out, "%sdropped %llu packet%s", held ? ", " : "",
                    (unsigned long long)sum.dropped, sum.dropped == 1 ? "" : "s");
    text_append(out, " on %zu of %zu links", proof_count_effective(links, count), count);
}

bool proof_is_significant(const struct proof_link *links, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (links[i].now.significant > links[i].before.significant ||
            difference(&links[i]).held_bytes)
            return true;
    return false;
}
