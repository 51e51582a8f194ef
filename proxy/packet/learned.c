#include "proxy/packet/learned.h"

#include "proxy/base/random.h"
#include "proxy/base/relaxed.h"

/* An address is stored in one of this many consecutive slots, starting at its hash. */
enum { PROBES = 8 };

static unsigned slot_of(uint64_t address, unsigned i)
{
    return (unsigned)(random_mix(address) + i) % LEARNED_MAX;
}

void learned_note(struct learned *learned, uint64_t address, uint64_t now_ns)
{
    unsigned oldest = slot_of(address, 0);
    for (unsigned i = 0; i < PROBES; i++) {
        unsigned slot = slot_of(address, i);
        if (relaxed_load(&learned->entries[slot].address) == address) {
            oldest = slot;
            break;
        }
        if (relaxed_load(&learned->entries[slot].seen_ns) <
            relaxed_load(&learned->entries[oldest].seen_ns))
            oldest = slot;
    }
    /* A concurrent reader may see the new address with the old time. Its next lookup is right. */
    relaxed_store(&learned->entries[oldest].address, address);
    relaxed_store(&learned->entries[oldest].seen_ns, now_ns);
    relaxed_store(&learned->seen_ns, now_ns);
}

uint64_t learned_find(const struct learned *learned, uint64_t address, uint64_t now_ns)
{
    uint64_t any_ns = relaxed_load(&learned->seen_ns);
    if (!any_ns || any_ns + LEARNED_AGE_NS < now_ns)
        return 0;
    for (unsigned i = 0; i < PROBES; i++) {
        unsigned slot = slot_of(address, i);
        uint64_t seen_ns = relaxed_load(&learned->entries[slot].seen_ns);
        if (relaxed_load(&learned->entries[slot].address) == address)
            return seen_ns + LEARNED_AGE_NS < now_ns ? 0 : seen_ns;
    }
    return 0;
}
