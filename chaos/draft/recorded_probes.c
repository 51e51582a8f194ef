/* Keeps the probes of a recorded test. It repeats only some of the user's requests. A network fault
 * that met only others would have no effect, so generic probes take their place. */
#include <assert.h>
#include <stdio.h>

#include "chaos/draft/internal.h"
#include "chaos/experiment/probes.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/nemesis.h"

struct recorded_probe *recorded_add_probe(const struct recorded_session *session, const char *name,
                                          const char *keys, node_set nodes,
                                          struct recorded_test *test)
{
    assert(test->probe_count < EXPERIMENT_PROBES_MAX);
    bool lacks_place = nodes & session->written->workload.clientless;
    struct recorded_probe *probe = &test->probes[test->probe_count++];
    snprintf(probe->name, sizeof(probe->name), "%s", name);
    text_append(&probe->keys, "%s, nodes: [", keys);
    nemesis_append_names(&session->experiment->cluster, nodes, &probe->keys);
    text_append(&probe->keys, "]%s", lacks_place ? ", on_node: true" : "");
    test->probed |= nodes;
    return probe;
}

void recorded_append_probes(const struct recorded_test *test, struct text *out)
{
    if (test->probe_count)
        text_append(out,
                    "probes: # These take the place of the requests that were sent by hand.\n");
    for (size_t i = 0; i < test->probe_count; i++) {
        const struct recorded_probe *probe = &test->probes[i];
        text_append(out, "  %s: {%s%s}\n", probe->name, text_get(&probe->keys),
                    probe->follows_write ? ", after_write: true" : "");
    }
}

bool recorded_has_excused_probe(const struct recorded_test *test)
{
    for (size_t i = 0; i < test->probe_count; i++)
        if (test->probes[i].follows_write)
            return true;
    return false;
}

/* A 4xx shows only that the server responds, and a 5xx is nothing that a test could expect. */
void recorded_add_generic_probe(const struct recorded_session *session, unsigned port, int status,
                                node_set nodes, struct recorded_test *test)
{
    char name[RULESET_NAME_MAX];
    struct text keys = {0};
    snprintf(name, sizeof(name), "port-%u", port);
    bool serves = status / 100 == 2 || status / 100 == 3;
    bool sends_get = serves || status / 100 == 4;
    if (sends_get)
        text_append(&keys, "get: \"" PROBE_URL_PREFIX "%u/\", recorded: %d", port, status);
    else
        text_append(&keys, "connect: %u", port);
    struct recorded_probe *probe = recorded_add_probe(session, name, keys.data, nodes, test);
    probe->follows_write = sends_get && test->has_write;
    test->has_http_probe |= serves;
    text_append(&test->notes, "To give its faults traffic, the test %s to port %u.\n",
                sends_get ? "sends GET /" : "connects", port);
    text_free(&keys);
}

/* A user's own load gets no additions. */
node_set recorded_find_unasked(const struct recorded_session *session)
{
    const struct experiment *test = session->written;
    node_set all = node_set_all(session->experiment->cluster.node_count);
    if (test->workload.is_absent)
        return all;
    if (session->has_own_file || (test->probe_count && !test->probes_health))
        return 0;
    return experiment_workload_has_clients(&test->workload) ? all & test->cluster.clientless : all;
}

node_set recorded_find_unprobed(const struct recorded_session *session,
                                const struct recorded_test *test)
{
    if (session->written->probe_count || (session->has_load && !session->has_other_requests))
        return 0;
    return recorded_find_unasked(session) & ~session->experiment->cluster.clientless &
           ~test->probed;
}

void recorded_free(struct recorded_test *test)
{
    for (size_t i = 0; i < test->probe_count; i++)
        text_free(&test->probes[i].keys);
    text_free(&test->notes);
    text_free(&test->expectation_notes);
    *test = (struct recorded_test){0};
}
