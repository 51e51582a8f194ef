/* Chooses the client of a recorded test. The first rule that applies decides:
 *
 * 1. The test drops the writes of a load if they would change real data.
 * 2. It has no client for a suitable store that refuses writes, unless the user has given commands.
 * 3. It keeps a load that was chosen before the start.
 * 4. It gets the user's commands, or else the client of a suitable store.
 * 5. It keeps the requests that it has, which may be none.
 *
 * A store is suitable if it can serve at the end of the timeline, because a client needs responses
 * to reach a verdict. On localhost, the test must have no other requests. In a lab, the store needs
 * a built-in driver, and must form the whole cluster, declare its port, and have no login.
 * It must not have refused the survey. */
#include <assert.h>

#include "chaos/draft/recorded.h"
#include "chaos/draft/yaml.h"

static bool may_end_without_service(const struct session_end *end, node_set nodes)
{
    if (end->section->localhost)
        return 2 * node_set_count(nodes & end->running) <= node_set_count(nodes);
    return end->has_network_fault || (nodes & ~end->running);
}

/* In a lab, a client would change which nodes vote, unless all of them form the store. The
 * handshake cannot check the login that MongoDB's client takes from an image's settings. */
static bool is_suitable(const struct session_end *end, const struct recognized_store *store)
{
    const struct experiment_cluster *section = end->section;
    if (may_end_without_service(end, store->nodes))
        return false;
    if (section->localhost)
        return !end->has_requests;
    return draft_has_driver(store) && !end->has_login && !end->has_refused && section->port_count &&
           store->nodes == node_set_all(section->node_count);
}

enum recorded_client recorded_choose_client(const struct session_end *end)
{
    const struct recognized_store *store = draft_choose_store(end->found, NULL);
    bool uses_store = store && is_suitable(end, store);
    bool has_commands = end->has_write || end->has_check;
    assert(end->has_load || !end->is_chosen_load);
    if (uses_store && store->obstacle && !has_commands)
        return RECORDED_STORE_REFUSES;
    if (end->is_chosen_load)
        return RECORDED_KEEPS_REQUESTS;
    return uses_store || has_commands ? RECORDED_GETS_SURVEYED : RECORDED_KEEPS_REQUESTS;
}

void recorded_append_surveyed(const char *text, json_t *sections, const struct load_basis *basis,
                              struct text *out)
{
    json_t *file = draft_yaml_parse(text);
    json_t *whole =
        json_pack("{s:i, s:s, s:s, s:O*, s:O*, s:O*, s:o}", "format", EXPERIMENT_FORMAT, "name",
                  basis->original->name, "duration", "1h", "paths", json_object_get(file, "paths"),
                  "seed", json_object_get(file, "seed"), "requires",
                  json_object_get(file, "requires"), "expect", expectations_for_load(basis));
    json_object_update(whole, sections);
    draft_yaml_append_typed(whole, out);
    json_decref(whole);
    json_decref(file);
}
