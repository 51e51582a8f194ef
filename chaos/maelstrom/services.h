/* Every node may use these services: lin-kv, seq-kv, lww-kv and lin-tso. */
#ifndef SEVER_CHAOS_MAELSTROM_SERVICES_H
#define SEVER_CHAOS_MAELSTROM_SERVICES_H

#include "chaos/maelstrom/raw.h"

enum maelstrom_service {
    MAELSTROM_LIN_KV,
    MAELSTROM_SEQ_KV,
    MAELSTROM_LWW_KV,
    MAELSTROM_LIN_TSO,
    MAELSTROM_SERVICES
};
extern const char *const maelstrom_service_names[MAELSTROM_SERVICES];

struct maelstrom_services;
struct maelstrom_services *maelstrom_services_create(uint64_t seed);
void maelstrom_services_destroy(struct maelstrom_services *services);
/* Appends the response body. Returns false for an unsupported request, which gets no response. */
bool maelstrom_services_response(struct maelstrom_services *services,
                                 enum maelstrom_service service, const char *sender,
                                 struct raw body, struct text *response);
/* Estimates the memory used by the keys and their latest values. */
size_t maelstrom_services_bytes(const struct maelstrom_services *services);

#endif
