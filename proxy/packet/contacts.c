#include "proxy/packet/contacts.h"

#include "proxy/base/crc32c.h"
#include "proxy/base/relaxed.h"

void contacts_add(struct contacts *contacts, const struct packet_key *address, uint64_t now_ns)
{
    uint32_t hash = crc32c(0, address, sizeof(*address));
    for (uint32_t i = 0; i < CONTACT_SLOTS; i++) {
        struct contact *slot = &contacts->slots[(hash + i) % CONTACT_SLOTS];
        if (slot->seen_ns) {
            if (!packet_key_equals(&slot->address, address))
                continue;
        } else if (contacts->count >= CONTACTS_MAX) {
            break;
        } else if (atomic_exchange(&slot->is_taken, true)) {
            continue;
        } else {
            contacts->count++;
            slot->address = *address;
        }
        atomic_store_explicit(&slot->seen_ns, now_ns, memory_order_release);
        return;
    }
    relaxed_store(&contacts->overflow_ns, now_ns);
}
