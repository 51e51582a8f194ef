#include "chaos/player/proof_read.h"

#include <string.h>

static uint64_t number(json_t *object, const char *key)
{
    json_int_t value = json_integer_value(json_object_get(object, key));
    return value > 0 ? (uint64_t)value : 0;
}

static struct proof_counters read_counters(json_t *link)
{
    return (struct proof_counters){
        .held_bytes = number(link, "held_bytes"),
        .held_connections = number(link, "held_connections"),
        .dropped = number(json_object_get(link, "dropped"), "cut"),
    };
}

void proof_read_links(json_t *answer, struct proof_link *links, size_t count, bool baseline)
{
    json_t *state;
    size_t k;
    json_array_foreach(json_object_get(answer, "links"), k, state)
    {
        const char *name = json_string_value(json_object_get(state, "link"));
        for (size_t i = 0; name && i < count; i++) {
            if (strcmp(name, links[i].link) != 0)
                continue;
            links[i].now = read_counters(state);
            if (baseline)
                links[i].before = links[i].now;
        }
    }
}
