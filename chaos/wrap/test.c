/* Collects the facts from which chaos/draft/recorded.h makes the test, and writes that file. A GET
 * can change real data, so this never sends one of the user's requests. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/condition.h"
#include "chaos/cluster/local/discovery.h"
#include "chaos/cluster/published.h"
#include "chaos/experiment/probes.h"
#include "chaos/run/replay_file.h"
#include "chaos/wrap/http_commands.h"
#include "chaos/wrap/http_tap.h"
#include "chaos/wrap/internal.h"
#include "proxy/base/array.h"

node_set wrap_find_running(const struct wrap *wrap)
{
    node_set running = 0;
    for (size_t i = 0; i < cluster_node_count(wrap->cluster); i++)
        node_set_put(&running, i, cluster_node_state(wrap->cluster, i) == CLUSTER_RUNNING);
    return running;
}

struct recorded_session wrap_describe_session(const struct wrap *wrap)
{
    const struct wrap_requests *requests = &wrap->requests;
    return (struct recorded_session){.experiment = &wrap->run.experiment,
                                     .written = requests->differ_in_test ? &requests->test
                                                                         : &wrap->hooks.written,
                                     .observed = &wrap->run.report.observed,
                                     .has_load = wrap->options.load,
                                     .has_own_file = wrap->source.has_own_file,
                                     .has_other_requests = requests->differ_in_test};
}

static struct recorded_get describe_get(const struct real_cluster *cluster,
                                        const struct http_get *seen)
{
    char server[ADDRESS_TEXT_MAX];
    bool names_server = strcmp(seen->headers.host, address_format(&seen->server, server)) == 0;
    struct recorded_get get = {.path = seen->path,
                               .accept = seen->headers.accept,
                               .host = names_server ? "" : seen->headers.host,
                               .port = address_port(&seen->server),
                               .successes = seen->successes,
                               .latest_ns = seen->latest_ns,
                               .fastest_ns = seen->fastest_ns,
                               .has_failed = seen->failures > 0,
                               .follows_write = seen->follows_write};
    for (size_t i = 0; i < cluster_node_count(cluster); i++)
        node_set_put(&get.owners, i,
                     address_same_host(&seen->server, cluster_private_address(cluster, i)));
    return get;
}

static bool speaks_http(void *cluster, size_t node, uint16_t port)
{
    return published_ask(cluster, node, port) != 0;
}

static void describe_omissions(const struct http_log *log, struct text *notes)
{
    static const char *const reasons[HTTP_OMISSIONS] = {
        [HTTP_HAS_CREDENTIALS] = "that may have carried credentials",
        [HTTP_IS_COMMAND] = "that looked like a command, such as /shutdown",
        [HTTP_IS_ASSET] = "for scripts, styles or images",
        [HTTP_IS_NOT_PLAIN] = "with a body, a stream, or an overlong URL or header"};
    for (size_t i = 0; i < HTTP_OMISSIONS; i++)
        if (reasons[i] && log->omitted[i])
            text_append(notes, "The test leaves out %" PRIu64 " GET request%s %s.\n",
                        log->omitted[i], log->omitted[i] == 1 ? "" : "s", reasons[i]);
}

static void add_gets(struct wrap *wrap, const struct recorded_session *session)
{
    const struct experiment_cluster *section = &wrap->run.experiment.cluster;
    const struct http_log *log = http_tap_poll(wrap->tap);
    struct recorded_gets gets = {.has_more = log->omitted[HTTP_EXCEEDS_LIMIT] > 0,
                                 .running = wrap_find_running(wrap),
                                 .contacted = wrap_traffic_find_contacted(section, wrap->cluster),
                                 .speaks_http = speaks_http,
                                 .context = wrap->cluster};
    for (size_t i = 0; i < log->count; i++)
        ARRAY_APPEND(gets.items, gets.count, describe_get(wrap->cluster, &log->gets[i]));
    for (size_t i = 0; section->localhost && i < section->node_count; i++)
        gets.commands[i] = discovery_command(wrap->cluster, i);
    wrap->test.has_write = log->has_write;
    recorded_add_gets(session, &gets, &wrap->test);
    free(gets.items);
    http_commands_guess(log, &wrap->write, &wrap->read);
    if (!http_tap_is_watching(wrap->tap) && !wrap->options.load)
        text_append(&wrap->test.notes,
                    "Sever could not see your requests, because that needs a lab.\n");
    describe_omissions(log, &wrap->test.notes);
}

static void add_generic_probes(struct wrap *wrap, const struct recorded_session *session)
{
    size_t count = wrap->run.experiment.cluster.node_count;
    uint16_t ports[EXPERIMENT_NODES_MAX] = {0};
    node_set left = recorded_find_unprobed(session, &wrap->test), running = wrap_find_running(wrap);
    for (size_t i = 0; i < count; i++) {
        if (node_set_has(left, i))
            ports[i] = cluster_find_served_port(wrap->cluster, i);
        node_set_put(&left, i, ports[i] != 0);
    }
    if (!left || !(recorded_shows_shutdown(session) ||
                   wrap_traffic_needs_requests(&wrap->run, wrap->cluster)))
        return;
    while (left && wrap->test.probe_count < EXPERIMENT_PROBES_MAX) {
        size_t first = node_set_first((left & running) ?: left);
        node_set nodes = 0;
        for (size_t i = 0; i < count; i++)
            node_set_put(&nodes, i, ports[i] == ports[first]);
        left &= ~nodes;
        int status = published_ask(wrap->cluster, first, ports[first]);
        recorded_add_generic_probe(session, ports[first], status, nodes, &wrap->test);
    }
}

void wrap_test_examine(struct wrap *wrap)
{
    const struct recorded_session session = wrap_describe_session(wrap);
    if (!wrap->tap)
        return;
    if (!session.has_own_file && session.observed->record_count)
        wrap->test.senders = wrap_traffic_find_senders(&wrap->run, wrap->cluster);
    if (recorded_find_unasked(&session))
        add_gets(wrap, &session);
    add_generic_probes(wrap, &session);
    if (session.written->cluster.is_stack && experiment_lacks_requests(session.written) &&
        !wrap->test.has_http_probe)
        wrap->test.has_http_probe = published_has_http_port(wrap->cluster);
    http_tap_close(wrap->tap);
    wrap->tap = NULL;
}

int wrap_test_write(struct wrap *wrap, const char *name, struct error *error)
{
    const struct recorded_session session = wrap_describe_session(wrap);
    struct experiment replay = recorded_begin_replay(&session);
    struct text text = {0};
    replay_file_fill(&wrap->run, &replay);
    int code = recorded_append_test(&session, &wrap->test, &wrap->run.text, &replay, &text, error);
    if (code == 0)
        saved_secrets_check(&text, true, &wrap->secrets);
    code = code ?: report_write_file(&wrap->run.report, name, &text, error);
    replay_file_release(&replay);
    text_free(&text);
    return code;
}
