/* Chooses the probes of a recorded test. It repeats only some of the user's requests (wrap_gets.c).
 * A network fault that met only others would have no effect, so generic probes take their place. */
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "chaos/cluster/condition.h"
#include "chaos/cluster/http_tap.h"
#include "chaos/cluster/published.h"
#include "chaos/experiment/probes.h"
#include "chaos/experiment/type.h"
#include "chaos/run/wrap.h"
#include "proxy/base/json_text.h"

enum { PAUSE_MS = 100, WATCHED_PAUSES = 20, BURST_PAUSES = 5 };

static bool has_member(const struct experiment_group *group, const char *name)
{
    for (size_t i = 0; i < group->count; i++)
        if (strcmp(group->members[i].name, name) == 0 || strcmp(group->members[i].name, "*") == 0)
            return true;
    return false;
}

/* The step must name its nodes. One with a single group is an isolation or a shape. */
static bool covers(const struct experiment_step *step, const struct ruleset_link *link)
{
    if (step->group_count == 1)
        return has_member(step->groups, link->from) || has_member(step->groups, link->to);
    for (size_t from = 0; from < step->group_count; from++)
        for (size_t to = 0; to < step->group_count; to++)
            if ((step->both_ways ? from != to : from < to) &&
                has_member(&step->groups[from], link->from) &&
                has_member(&step->groups[to], link->to))
                return true;
    return false;
}

json_t *wrap_test_count_bytes(struct real_cluster *cluster)
{
    json_t *response = NULL, *bytes = json_object(), *item;
    size_t i;
    wire_client_request(cluster_client(cluster), "GET", "/v1/links", NULL, &response, NULL);
    json_array_foreach(json_object_get(response, "links"), i, item)
        json_object_set(bytes, json_text_at(item, "link"), json_object_get(item, "bytes"));
    json_decref(response);
    return bytes;
}

/* Returns whether the nodes have used one of the step's links between the two counts. A fault that
 * also met a client may select only the client's traffic, so the nodes' own is not enough. */
static bool meets_peers(const struct experiment_cluster *section,
                        const struct experiment_step *step, const json_t *before, json_t *now)
{
    const char *name;
    json_t *bytes;
    bool meets = false;
    json_object_foreach(now, name, bytes)
    {
        struct ruleset_link link;
        if (!json_integer_value(bytes) ||
            ruleset_parse_link(name, &link, &(bool){false}, NULL) < 0 || !covers(step, &link))
            continue;
        if (experiment_find_nodes(section, link.from) && experiment_find_nodes(section, link.to))
            meets |= !json_equal(bytes, json_object_get(before, name));
        else if (step_has_link_fault(step->action))
            return false;
    }
    return meets;
}

static bool do_all_meet_peers(const struct run_context *context, const json_t *before, json_t *now)
{
    const struct observations *observed = &context->report.observed;
    for (size_t i = 0; i < observed->record_count; i++) {
        const struct experiment_step *step = observed->records[i].named;
        if (observed->records[i].proof == NEMESIS_PROVED && step && step->group_count &&
            step_changes_network(step->action) &&
            !meets_peers(&context->experiment.cluster, step, before, now))
            return false;
    }
    return true;
}

/* Watches whether the nodes use the links of every fault by themselves. One burst, such as a
 * greeting after a restart, does not show that they have a heartbeat, so this needs two bursts. */
static bool needs_requests(const struct run_context *context, struct real_cluster *cluster)
{
    if (do_all_meet_peers(context, NULL, NULL)) /* There is no such fault. */
        return false;
    struct pollfd interruption = {.fd = context->abort_fd, .events = POLLIN};
    json_t *before = wrap_test_count_bytes(cluster);
    bool were_used = do_all_meet_peers(context, NULL, before), is_interrupted = false;
    int bursts = 0, burst_end = -1;
    for (int i = 0; were_used && bursts < 2 && !is_interrupted && i < WATCHED_PAUSES; i++) {
        is_interrupted = poll(&interruption, 1, PAUSE_MS) != 0;
        json_t *now = wrap_test_count_bytes(cluster);
        if (i > burst_end && do_all_meet_peers(context, before, now)) {
            bursts++;
            burst_end = i + BURST_PAUSES;
        }
        if (i == burst_end)
            json_object_update(before, now);
        json_decref(now);
    }
    json_decref(before);
    return bursts < 2 && !is_interrupted;
}

struct wrap_probe *wrap_test_add_probe(struct run_context *context, const char *name,
                                       const char *keys, node_set nodes)
{
    struct run_wrap *wrap = context->options.wrap;
    struct wrap_test *test = &wrap->test;
    bool lacks_place = nodes & wrap->written.workload.clientless;
    struct wrap_probe *probe = &test->probes[test->probe_count++];
    snprintf(probe->name, sizeof(probe->name), "%s", name);
    text_append(&probe->keys, "%s, nodes: [", keys);
    nemesis_append_names(&context->experiment.cluster, nodes, &probe->keys);
    text_append(&probe->keys, "]%s", lacks_place ? ", on_node: true" : "");
    test->probed |= nodes;
    return probe;
}

void wrap_test_append_probes(const struct wrap_test *test, struct text *out)
{
    if (test->probe_count)
        text_append(out,
                    "probes: # These take the place of the requests that were sent by hand.\n");
    for (size_t i = 0; i < test->probe_count; i++) {
        const struct wrap_probe *probe = &test->probes[i];
        text_append(out, "  %s: {%s%s}\n", probe->name, text_get(&probe->keys),
                    probe->follows_write ? ", after_write: true" : "");
    }
}

bool wrap_test_has_excused_probe(const struct wrap_test *test)
{
    for (size_t i = 0; i < test->probe_count; i++)
        if (test->probes[i].follows_write)
            return true;
    return false;
}

/* A status of 0 means that the port has another protocol than HTTP. A 4xx shows only that the
 * server responds, and a 5xx is nothing that a test could expect. */
static void add_generic_probe(struct run_context *context, unsigned port, int status,
                              node_set nodes)
{
    struct wrap_test *test = &context->options.wrap->test;
    char name[RULESET_NAME_MAX];
    struct text keys = {0};
    snprintf(name, sizeof(name), "port-%u", port);
    bool serves = status / 100 == 2 || status / 100 == 3;
    bool sends_get = serves || status / 100 == 4;
    if (sends_get)
        text_append(&keys, "get: \"" PROBE_URL_PREFIX "%u/\", recorded: %d", port, status);
    else
        text_append(&keys, "connect: %u", port);
    struct wrap_probe *probe = wrap_test_add_probe(context, name, keys.data, nodes);
    probe->follows_write = sends_get && test->has_write;
    test->has_http_probe |= serves;
    text_append(&test->notes, "To give its faults traffic, the test %s to port %u.\n",
                sends_get ? "sends GET /" : "connects", port);
    text_free(&keys);
}

static void add_generic_probes(struct run_context *context, struct real_cluster *cluster,
                               node_set unasked)
{
    const struct experiment_cluster *section = &context->experiment.cluster;
    const struct wrap_test *test = &context->options.wrap->test;
    uint16_t ports[EXPERIMENT_NODES_MAX] = {0};
    node_set left = 0, running = 0;
    for (size_t i = 0; i < section->node_count; i++) {
        if (node_set_has(unasked & ~section->clientless & ~test->probed, i))
            ports[i] = cluster_find_served_port(cluster, i);
        node_set_put(&left, i, ports[i] != 0);
        node_set_put(&running, i, cluster_node_state(cluster, i) == CLUSTER_RUNNING);
    }
    if (!left || !(wrap_test_shows_shutdown(context) || needs_requests(context, cluster)))
        return;
    while (left && test->probe_count < EXPERIMENT_PROBES_MAX) {
        size_t first = node_set_first((left & running) ?: left);
        node_set nodes = 0;
        for (size_t i = 0; i < section->node_count; i++)
            node_set_put(&nodes, i, ports[i] == ports[first]);
        left &= ~nodes;
        int status = published_ask(cluster, first, ports[first]);
        add_generic_probe(context, ports[first], status, nodes);
    }
}

/* Returns the nodes for which the test has no requests yet. A user's own load gets no additions. */
static node_set find_unasked(const struct run_context *context)
{
    const struct run_wrap *wrap = context->options.wrap;
    const struct experiment *test = &wrap->written;
    node_set all = node_set_all(context->experiment.cluster.node_count);
    if (test->workload.is_absent)
        return all;
    if (wrap->has_own_file || (test->probe_count && !test->probes_health))
        return 0;
    return experiment_workload_has_clients(&test->workload) ? all & test->cluster.clientless : all;
}

void wrap_test_examine(struct run_context *context, struct real_cluster *cluster)
{
    struct run_wrap *wrap = context->options.wrap;
    node_set unasked = find_unasked(context);
    if (!wrap->test.tap)
        return;
    if (!wrap->has_own_file && context->report.observed.record_count)
        wrap->test.senders = wrap_test_find_senders(context, cluster);
    if (unasked)
        wrap_test_add_gets(context, cluster, unasked);
    if (!wrap->written.probe_count && (!wrap->has_load || wrap->has_other_requests))
        add_generic_probes(context, cluster, unasked);
    if (wrap->written.cluster.is_stack && experiment_lacks_requests(&wrap->written) &&
        !wrap->test.has_http_probe)
        wrap->test.has_http_probe = published_has_http_port(cluster);
    http_tap_close(wrap->test.tap);
    wrap->test.tap = NULL;
}

void wrap_test_free(struct wrap_test *test)
{
    http_tap_close(test->tap);
    text_free(&test->expectations);
    for (size_t i = 0; i < test->probe_count; i++)
        text_free(&test->probes[i].keys);
    text_free(&test->write);
    text_free(&test->read);
    text_free(&test->notes);
    text_free(&test->expectation_notes);
    *test = (struct wrap_test){0};
}
