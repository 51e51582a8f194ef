/* Answers POST /v1/wait and GET /v1/logs. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/cold_standby.h"
#include "chaos/cluster/local/discovery.h"
#include "chaos/nemesis/select.h"
#include "chaos/run/live/internal.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"
#include "proxy/base/units.h"

#define WAIT_NS (60 * NS_PER_S)
#define RETRY_NS (50 * NS_PER_MS)
#define LAST_TRIES_NS (500 * NS_PER_MS)
enum { TAIL_BYTES = 16 << 10, PART_BYTES = CLUSTER_LOG_PART_BYTES };

[[nodiscard]]
static int find_node(const struct live *live, const char *name, size_t *node, struct error *error)
{
    const struct experiment_cluster *cluster = &live->setup.experiment->cluster;
    struct text names = {0};
    *node = nemesis_find_node(cluster, experiment_resolve_port(cluster, name));
    if (*node < cluster->node_count)
        return 0;
    nemesis_append_names(cluster, node_set_all(cluster->node_count), &names);
    error_set(error, -EINVAL, "there is no node '%.64s' with a command: write one of %s", name,
              text_get(&names));
    text_free(&names);
    return -EINVAL;
}

/* Reads at most PART_BYTES. An unfinished line is left for the next time, unless it is all there
 * is of a node that is down, or fills the whole part. Returns false if it has skipped something. */
static bool read_lines(const struct live *live, size_t node, uint64_t *position, struct text *out)
{
    bool is_complete = cluster_read_log(live->cluster, node, position, out);
    size_t length = out->length < PART_BYTES ? out->length : PART_BYTES;
    const char *end = length ? memrchr(out->data, '\n', length) : NULL;
    if (end)
        length = (size_t)(end + 1 - out->data);
    else if (length < PART_BYTES && cluster_node_state(live->cluster, node) != CLUSTER_DOWN)
        length = 0;
    *position -= out->length - length;
    if (out->data)
        out->data[out->length = length] = '\0';
    return is_complete;
}

/* Appends lines without their colour codes, and escapes other control characters. */
static void append_readable(const char *lines, size_t length, struct text *out)
{
    struct text clean = {0};
    for (const char *at = lines, *end = lines + length; at < end;) {
        const char *newline = memchr(at, '\n', (size_t)(end - at));
        log_line_clean(at, (size_t)((newline ?: end) - at), &clean);
        plain_append(out, text_get(&clean), clean.length, PLAIN_LINES);
        text_append_bytes(out, "\n", newline != NULL);
        at = newline ? newline + 1 : end;
    }
    text_free(&clean);
}

[[nodiscard]]
static int read_log(struct live *live, struct live_request *request, json_t **result,
                    struct error *error)
{
    json_int_t from = json_integer_value(json_object_get(request->body, "from"));
    struct text lines = {0}, plain = {0};
    size_t node, skipped = 0;
    if (find_node(live, json_text_at(request->body, "node"), &node, error) < 0)
        return -EINVAL;
    int64_t tail = cluster_node_log_size(live->cluster, node, 0) - TAIL_BYTES;
    uint64_t position = (uint64_t)(from >= 0 ? from : tail > 0 ? tail : 0);
    bool has_gap = !read_lines(live, node, &position, &lines);
    if (has_gap)
        text_append(&plain, "[sever: this log exceeded its size limit; lines were dropped here]\n");
    if ((has_gap || (from < 0 && tail > 0)) && lines.length)
        skipped = strcspn(lines.data, "\n");
    skipped += skipped && skipped < lines.length;
    append_readable(text_get(&lines) + skipped, lines.length - skipped, &plain);
    *result = json_pack("{s:s, s:I}", "text", text_get(&plain), "next", (json_int_t)position);
    text_free(&lines);
    text_free(&plain);
    return 0;
}

/* ---- what can be awaited --------------------------------------------------------------------- */

static json_t *name_nodes(const struct live *live, node_set nodes)
{
    json_t *names = json_array();
    for (; nodes; nodes &= nodes - 1)
        json_array_append_new(names,
                              json_string(cluster_node_name(live->cluster, node_set_first(nodes))));
    return json_pack("{s:o}", "nodes", names);
}

static node_set find_candidates(const struct live *live, const struct live_request *request)
{
    return request->nodes ?: node_set_all(cluster_node_count(live->cluster));
}

/* The observer has to know the leader too, or a run that ends at once would not report it. */
[[nodiscard]]
static int poll_leader(struct live *live, struct live_request *request, json_t **result,
                       struct error *error)
{
    int leader = external_find_leader(live->setup.nemesis, find_candidates(live, request));
    live_survey(live, 0);
    if (leader == SELECT_NO_LEADER ||
        (cluster_programs(live->cluster) && !live->nodes[leader].condition.role[0]) ||
        !atomic_load(&live->setup.page->leads[leader])) {
        error_set(error, -EAGAIN, "%s became the leader of a majority in time",
                  request->nodes ? "none of these nodes" : "no node");
        live_explain_roles(live, error);
        return -EAGAIN;
    }
    live_survey(live, node_set_all(cluster_node_count(live->cluster)));
    *result = name_nodes(live, node_set_of((size_t)leader));
    return 0;
}

[[nodiscard]]
static int begin_ready(struct live *live, struct live_request *request, struct error *error)
{
    (void)error;
    for (node_set left = find_candidates(live, request); left; left &= left - 1)
        cluster_doubt_readiness(live->cluster, node_set_first(left), live->setup.is_wrapped);
    return 0;
}

/* Without names, the wait leaves out the nodes that are meant to be down. */
[[nodiscard]]
static int poll_ready(struct live *live, struct live_request *request, json_t **result,
                      struct error *error)
{
    const struct experiment_localhost *localhost = live->setup.experiment->cluster.localhost;
    bool is_suite = localhost && localhost->is_suite; /* It decides which servers should run. */
    node_set nodes = find_candidates(live, request);
    bool is_last = monotonic_now_ns() + LAST_TRIES_NS >= request->deadline_ns;
    if (!nodes)
        return error_set(error, -EAGAIN, "no server has opened a port");
    for (size_t i = 0; i < cluster_node_count(live->cluster); i++) {
        const struct nemesis_record *stop = external_find_stop(live->setup.nemesis, i);
        const struct nemesis_exit *exit = live_find_exit(live, i);
        const char *name = cluster_node_name(live->cluster, i);
        bool is_done = exit && (is_suite || exit->excused ||
                                (exit->status == 0 && live->setup.experiment->cluster.is_stack));
        if (!request->nodes && ((stop && !stop->step->for_ns) || is_done))
            node_set_put(&nodes, i, false);
        if (!node_set_has(nodes, i))
            continue;
        if (exit)
            return error_set(error, is_suite ? -EAGAIN : -EEXIST, "%s %s", name, exit->what);
        if (stop)
            return error_set(error, -EAGAIN, "%s is under a fault: %s", name, stop->description);
        struct cluster_condition unused = {0}; /* Only a wrap keeps a condition up to date. */
        if (cluster_check_readiness(live->cluster, i, is_last,
                                    live->setup.is_wrapped ? &live->nodes[i].condition : &unused,
                                    error) < 0)
            return -EAGAIN;
    }
    /* A timeline or a launcher may still bring a node back. */
    bool may_return = !live->setup.is_wrapped || localhost;
    if (!nodes)
        return error_set(error, may_return ? -EAGAIN : -EEXIST,
                         "every node is down or paused: use severctl restart or severctl resume");
    live_survey(live, 0);
    *result = name_nodes(live, nodes);
    struct text warnings = {0};
    cold_standby_warn(live->cluster, &warnings);
    if (warnings.length)
        json_object_set_new(*result, "warning", json_stringn(warnings.data, warnings.length - 1));
    text_free(&warnings);
    return 0;
}

[[nodiscard]]
static int poll_port(struct live *live, struct live_request *request, json_t **result,
                     struct error *error)
{
    const char *port = json_text_at(request->body, "pattern");
    size_t node;
    if (find_node(live, port, &node, NULL) < 0)
        return error_set(error, -EAGAIN,
                         "no node, or more than one, has the port %.20s: sever wrap has printed "
                         "their names and ports",
                         port);
    *result = name_nodes(live, node_set_of(node));
    return 0;
}

/* A launcher may never stop opening ports, so the end of the time is no error. */
[[nodiscard]]
static int poll_discovery(struct live *live, struct live_request *request, json_t **result,
                          struct error *error)
{
    bool has_time = monotonic_now_ns() + NS_PER_S < request->deadline_ns;
    if (has_time && live->setup.experiment->cluster.localhost &&
        discovery_is_pending(live->cluster))
        return error_set(error, -EAGAIN, "the launcher is still starting servers");
    *result = name_nodes(live, find_candidates(live, request));
    return 0;
}

static bool find_line(struct log_pattern *pattern, const struct text *lines, struct text *found)
{
    for (const char *at = text_get(lines), *end = at + lines->length; at < end;) {
        const char *newline = memchr(at, '\n', (size_t)(end - at));
        size_t length = (size_t)((newline ?: end) - at);
        if (log_pattern_matches(pattern, at, length, 0)) {
            log_line_clean(at, length, found);
            return true;
        }
        at += length + (newline != NULL);
    }
    return false;
}

[[nodiscard]]
static int poll_log(struct live *live, struct live_request *request, json_t **result,
                    struct error *error)
{
    for (node_set left = find_candidates(live, request); left && !*result; left &= left - 1) {
        size_t node = node_set_first(left);
        struct text lines = {0}, line = {0};
        read_lines(live, node, &request->search->positions[node], &lines);
        if (find_line(&request->search->pattern, &lines, &line)) {
            *result = name_nodes(live, node_set_of(node));
            json_object_set_new(*result, "line", live_encode_text(text_get(&line)));
        }
        text_free(&line);
        text_free(&lines);
    }
    return *result ? 0
                   : error_set(error, -EAGAIN, "no line since the last step matched '%.200s'",
                               json_text_at(request->body, "pattern"));
}

/* The line may already have come, so the search begins where the logs were at the last step. */
[[nodiscard]]
static int begin_search(struct live *live, struct live_request *request, struct error *error)
{
    const char *pattern = json_text_at(request->body, "pattern");
    size_t count;
    const struct nemesis_record *records = nemesis_records(live->setup.nemesis, &count);
    uint64_t step_ns = 0;
    struct log_pattern compiled;
    if (!*pattern || !log_pattern_compile(&compiled, pattern))
        return error_set_at(error, -EINVAL, "pattern", "expected an extended regular expression");
    request->search = memory_allocate_zeroed(1, sizeof(*request->search));
    request->search->pattern = compiled;
    for (size_t i = 0; i < count; i++)
        if (records[i].is_external && records[i].played_ns && !records[i].is_automatic)
            step_ns = records[i].played_ns;
    for (size_t node = 0; node < cluster_node_count(live->cluster); node++) {
        const struct nemesis_log *log = &live->setup.control->logs[node];
        for (size_t i = 0; i < log->count && log->marks[i].at_ns <= step_ns; i++)
            request->search->positions[node] = log->marks[i].length;
    }
    return 0;
}

[[nodiscard]]
static int check_roles(struct live *live, struct live_request *request, struct error *error)
{
    (void)request;
    return live->setup.experiment->cluster.leader_line
               ? 0
               : error_set(error, -EINVAL,
                           "the nodes report no roles: start them with sever wrap --role, or add "
                           "'leader' to the cluster in its file");
}

static const struct live_handler conditions[] = {{"leader", check_roles, poll_leader},
                                                 {"ready", begin_ready, poll_ready},
                                                 {"log", begin_search, poll_log},
                                                 {"port", NULL, poll_port},
                                                 {"discovery", NULL, poll_discovery}};

static const struct live_handler *find_condition(const struct live_request *request)
{
    for (size_t i = 0; i < sizeof(conditions) / sizeof(conditions[0]); i++)
        if (strcmp(conditions[i].name, json_text_at(request->body, "for")) == 0)
            return &conditions[i];
    return NULL;
}

[[nodiscard]]
static int begin_wait(struct live *live, struct live_request *request, struct error *error)
{
    const struct live_handler *condition = find_condition(request);
    const char *word, *pattern = NULL, *within = NULL;
    json_t *names = NULL;
    uint64_t within_ns = WAIT_NS;
    if (json_unpack(request->body, "{s:s, s?o, s?s, s?s !}", "for", &word, "nodes", &names,
                    "pattern", &pattern, "within", &within) < 0 ||
        !condition || (names && !json_is_array(names)) ||
        (pattern && condition->poll != poll_log && condition->poll != poll_port))
        return error_set(error, -EINVAL,
                         "a wait is for 'leader', 'ready' or 'log', and may have a list of 'nodes' "
                         "and a time 'within'; only 'log' has a 'pattern'");
    if (within &&
        (units_parse_duration(within, &within_ns, error) < 0 || within_ns > RULESET_SPAN_NS_MAX))
        return error_set_at(error, -EINVAL, "within", "expected a duration such as 30s");
    request->deadline_ns = monotonic_now_ns() + within_ns;
    for (size_t i = 0, node; i < json_array_size(names); i++) {
        if (find_node(live, json_text(json_array_get(names, i)), &node, error) < 0)
            return -EINVAL;
        request->nodes |= node_set_of(node);
    }
    return condition->begin ? condition->begin(live, request, error) : 0;
}

[[nodiscard]]
static int poll_wait(struct live *live, struct live_request *request, json_t **result,
                     struct error *error)
{
    int code = find_condition(request)->poll(live, request, result, error);
    request->retry_ns = monotonic_now_ns() + RETRY_NS;
    return code;
}

const struct live_handler live_wait = {"wait", begin_wait, poll_wait};
const struct live_handler live_log = {"log", NULL, read_log};
