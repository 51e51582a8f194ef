#include "proxy/packet/learned.h"

#include "proxy/base/random.h"

/* An address is in one of so many places, beginning with that of its hash. */
enum { PLACES = 8 };

static uint64_t load(const _Atomic uint64_t *value)
{
    return atomic_load_explicit(value, memory_order_relaxed);
}

static void store(_Atomic uint64_t *value, uint64_t to)
{
    atomic_store_explicit(value, to, memory_order_relaxed);
}

static unsigned place_of(uint64_t address, unsigned i)
{
    return (unsigned)(random_mix(address) + i) % LEARNED_MAX;
}

void learned_note(struct learned *learned, uint64_t address, uint64_t now_ns)
{
    unsigned oldest = place_of(address, 0);
    for (unsigned i = 0; i < PLACES; i++) {
        unsigned place = place_of(address, i);
        if (load(&learned->entries[place].address) == address) {
            oldest = place;
            break;
        }
        if (load(&learned->entries[place].seen_ns) < load(&learned->entries[oldest].seen_ns))
            oldest = place;
    }
    /* A concurrent reader may see the new address with the old time. Its next lookup is right. */
    store(&learned->entries[oldest].address, address);
    store(&learned->entries[oldest].seen_ns, now_ns);
    store(&learned->seen_ns, now_ns);
}

uint64_t learned_find(const struct learned *learned, uint64_t address, uint64_t now_ns)
{
    uint64_t any_ns = load(&learned->seen_ns);
    if (!any_ns || any_ns + LEARNED_AGE_NS < now_ns)
        return 0;
    for (unsigned i = 0; i < PLACES; i++) {
        unsigned place = place_of(address, i);
        uint64_t seen_ns = load(&learned->entries[place].seen_ns);
        if (load(&learned->entries[place].address) == address)
            return seen_ns + LEARNED_AGE_NS < now_ns ? 0 : seen_ns;
    }
    return 0;
}
