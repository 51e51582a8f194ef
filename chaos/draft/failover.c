#include "chaos/draft/failover.h"

#include <string.h>

#include "proxy/base/json_text.h"

static bool lists(const json_t *names, const char *name)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        if (strcmp(json_text(json_array_get(names, i)), name) == 0)
            return true;
    return false;
}

static bool lists_all(const json_t *names, const json_t *wanted)
{
    for (size_t i = 0; i < json_array_size(wanted); i++)
        if (!lists(names, json_text(json_array_get(wanted, i))))
            return false;
    return true;
}

static bool promotes_replicas(const struct recognized_store *store)
{
    json_t *failover = draft_read_system_key(store->system, "failover");
    bool promotes = !json_is_false(failover) || store->witnesses || store->is_sharded;
    json_decref(failover);
    return promotes;
}

enum failover_chance failover_estimate(const struct recognized_store *store, size_t node_count,
                                       const json_t *programs)
{
    if (promotes_replicas(store))
        return FAILOVER_LIKELY;
    json_t *detect = draft_read_system_key(store->system, "detect");
    bool runs_alone = programs && lists_all(json_object_get(detect, "programs"), programs);
    bool is_whole_stack = !programs && store->nodes == node_set_all(node_count);
    bool names_sentinels = json_array_size(json_object_get(detect, "sentinels")) > 0;
    json_decref(detect);
    if (runs_alone)
        return FAILOVER_IMPOSSIBLE;
    return names_sentinels || is_whole_stack ? FAILOVER_UNLIKELY : FAILOVER_LIKELY;
}
