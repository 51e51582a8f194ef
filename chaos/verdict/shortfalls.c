#include "chaos/verdict/shortfalls.h"

#include <math.h>
#include <string.h>

#include "chaos/nemesis/cluster.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"

/* Fewer requests of the control run cannot show that a node was worse. */
enum { REQUESTS_MIN = 3 };

static json_t *encode_usual(struct check_usual usual)
{
    return json_pack("{s:I, s:I, s:I, s:I}", "answered", (json_int_t)usual.answered, "failed",
                     (json_int_t)usual.failed, "blocked", (json_int_t)usual.blocked, "stuck",
                     (json_int_t)usual.stuck);
}

static uint64_t number_at(const json_t *object, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(object, key));
}

json_t *shortfalls_encode_rates(const struct experiment *experiment,
                                const struct check_baseline *baseline, size_t node)
{
    json_t *probes = json_object();
    for (size_t i = 0; i < experiment->probe_count; i++)
        json_object_set_new(probes, experiment->probes[i].workload.probe,
                            encode_usual(baseline->probe_rates[i][node]));
    return json_pack("{s:o, s:o, s:o}", "reads", encode_usual(baseline->read_rates[node]), "writes",
                     encode_usual(baseline->write_rates[node]), "probes", probes);
}

json_t *shortfalls_encode_links(const struct experiment *experiment,
                                const struct check_baseline *baseline, size_t node)
{
    json_t *receivers = NULL, *pauses = NULL;
    for (size_t i = 0; i < experiment->cluster.node_count; i++) {
        if (!baseline->pauses_ms[node][i])
            continue;
        receivers = receivers ?: json_array();
        pauses = pauses ?: json_object();
        json_array_append_new(receivers, json_string(experiment->cluster.nodes[i]));
        json_object_set_new(pauses, experiment->cluster.nodes[i],
                            json_integer((json_int_t)(baseline->pauses_ms[node][i] * NS_PER_MS)));
    }
    return json_pack("{s:o*, s:o*}", "sends_to", receivers, "pauses_ns", pauses);
}

json_t *shortfalls_encode_commands(const struct nemesis_record *records, size_t count)
{
    json_t *commands = NULL;
    for (size_t i = 0; i < count; i++) {
        const struct experiment_step *step = records[i].step;
        if (!step->is_final || !step_is_named_command(step))
            continue;
        struct nemesis_attempts attempts = nemesis_find_attempts(step->name, records, count);
        commands = commands ?: json_object();
        if (attempts.has_worked_again || attempts.has_stopped_working)
            json_object_set_new(commands, step->name, json_boolean(attempts.has_worked_again));
    }
    return commands;
}

const char *shortfalls_find_command(const struct run_result *result, const char *name,
                                    uint64_t *at_ns)
{
    for (size_t i = 0; i < result->expectation_count; i++) {
        const json_t *items = json_object_get(result->expectations[i].shortfalls, "items");
        for (size_t k = 0; k < json_array_size(items); k++) {
            const json_t *item = json_array_get(items, k);
            if (strcmp(json_text_at(item, "command"), name) != 0)
                continue;
            *at_ns = number_at(item, "at_ns");
            return json_text_at(item, "node");
        }
    }
    return NULL;
}

void shortfalls_add_silent_links(const struct experiment *experiment,
                                 const struct result_expectation *expectation,
                                 struct check_silent_links *links)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    const json_t *items = json_object_get(expectation->shortfalls, "items"), *item;
    for (size_t i = 0; (item = json_array_get(items, i)); i++) {
        size_t from = nemesis_find_node(cluster, json_text_at(item, "node"));
        size_t to = nemesis_find_node(
            cluster, json_text(json_array_get(json_object_get(item, "candidates"), 0)));
        if (!json_is_true(json_object_get(item, "silent")) || from >= cluster->node_count ||
            to >= cluster->node_count)
            continue;
        links->receivers[from] |= node_set_of(to);
        links->watched_ns = number_at(item, "watched_ns");
    }
}

const json_t *shortfalls_find_left_down(const struct run_result *result, uint64_t *at_ns,
                                        bool *has_others)
{
    const json_t *nodes = NULL;
    for (size_t i = 0; i < result->expectation_count; i++) {
        const json_t *items = json_object_get(result->expectations[i].shortfalls, "items"), *item;
        for (size_t k = 0; (item = json_array_get(items, k)); k++) {
            const json_t *own = json_object_get(item, "left_down");
            *has_others |= !own;
            if (own) {
                *at_ns = number_at(item, "left_down_ns");
                nodes = own;
            }
        }
    }
    return nodes;
}

void shortfalls_forget_links(json_t *baseline)
{
    json_t *nodes = json_object_get(baseline, "nodes");
    for (void *at = json_object_iter(nodes); at; at = json_object_iter_next(nodes, at))
        json_object_del(json_object_iter_value(at), "pauses_ns");
}

static json_t *encode_nodes(const struct experiment *experiment, node_set nodes)
{
    json_t *names = json_array();
    for (size_t node = 0; node < experiment->cluster.node_count; node++)
        if (node_set_has(nodes, node))
            json_array_append_new(names, json_string(experiment->cluster.nodes[node]));
    return names;
}

json_t *shortfalls_encode(const struct experiment *experiment, const struct check_result *result)
{
    const struct check_shortfalls *all = &result->shortfalls;
    json_t *items = json_array();
    for (const struct check_shortfall *item = all->items; item < all->items + all->count; item++) {
        json_t *nodes = encode_nodes(experiment, item->candidates);
        json_array_append_new(
            items,
            json_pack("{s:s, s:b, s:b, s:s, s:I, s:s, s:b, s:b, s:o, s:I, s:f, s:s, s:b, s:I, s:I}",
                      "node", experiment->cluster.nodes[item->node], "is_violation",
                      item->is_violation, "finished", item->has_finished, "command", item->command,
                      "at_ns", (json_int_t)item->command_at_ns, "probe", item->probe, "writes",
                      item->writes, "is_pace", item->is_pace, "candidates", nodes, "servers",
                      (json_int_t)item->servers, "excuse", item->excuse, "summary", item->summary,
                      "silent", item->is_silent, "silent_ns", (json_int_t)item->silent_ns,
                      "watched_ns", (json_int_t)item->watched_ns));
        if (item->left_down)
            json_object_update_new(json_array_get(items, json_array_size(items) - 1),
                                   json_pack("{s:o, s:I}", "left_down",
                                             encode_nodes(experiment, item->left_down),
                                             "left_down_ns", (json_int_t)item->left_down_ns));
    }
    return json_pack("{s:o, s:b}", "items", items, "has_more", all->has_more);
}

static struct check_usual find_usual(const json_t *shortfall, const json_t *baseline,
                                     const char *node)
{
    const char *probe = json_text_at(shortfall, "probe");
    bool writes = json_is_true(json_object_get(shortfall, "writes"));
    const json_t *all =
        json_object_get(json_object_get(json_object_get(baseline, "nodes"), node), "requests");
    const json_t *own = *probe ? json_object_get(json_object_get(all, "probes"), probe)
                               : json_object_get(all, writes ? "writes" : "reads");
    return (struct check_usual){number_at(own, "answered"), number_at(own, "failed"),
                                number_at(own, "blocked"), number_at(own, "stuck"), 0};
}

/* A node that was not asked may or may not serve. The control run may also have been lucky, so a
 * failure needs a margin of one standard deviation. */
static enum check_verdict compare_service(const json_t *shortfall, const json_t *baseline)
{
    const json_t *names = json_object_get(shortfall, "candidates");
    bool is_pace = json_is_true(json_object_get(shortfall, "is_pace"));
    double excuse = json_number_value(json_object_get(shortfall, "excuse"));
    struct check_usual own = find_usual(shortfall, baseline, json_text_at(shortfall, "node")),
                       total = {0};
    uint64_t serving = 0, unknown = 0, servers = number_at(shortfall, "servers");
    for (size_t i = 0; i < json_array_size(names); i++) {
        struct check_usual usual =
            find_usual(shortfall, baseline, json_text(json_array_get(names, i)));
        serving += usual.answered > 0;
        unknown += !usual.answered && !usual.failed;
    }
    json_t *nodes = json_object_get(baseline, "nodes");
    for (void *at = json_object_iter(nodes); at; at = json_object_iter_next(nodes, at)) {
        struct check_usual usual = find_usual(shortfall, baseline, json_object_iter_key(at));
        if (usual.answered)
            check_usual_add(&total, &usual);
    }
    double luck = is_pace || !total.failed ? 1 : 1 + 1 / sqrt((double)total.failed);
    double share = fmax(check_usual_share(&own, is_pace), check_usual_share(&total, is_pace));
    if (serving + unknown < servers || share >= excuse)
        return CHECK_PASS;
    return total.answered >= REQUESTS_MIN && serving >= servers && share * luck < excuse
               ? CHECK_FAIL
               : CHECK_UNKNOWN;
}

static enum check_verdict compare_traffic(const json_t *shortfall, const json_t *node)
{
    const char *receiver = json_text(json_array_get(json_object_get(shortfall, "candidates"), 0));
    uint64_t pause_ns = number_at(json_object_get(node, "pauses_ns"), receiver);
    return pause_ns && pause_ns < number_at(shortfall, "silent_ns") ? CHECK_FAIL : CHECK_PASS;
}

static enum check_verdict compare(const json_t *shortfall, const json_t *baseline)
{
    const char *command = json_text_at(shortfall, "command");
    const json_t *repeats =
        json_object_get(json_object_get(baseline, "repeatable_commands"), command);
    const json_t *node =
        json_object_get(json_object_get(baseline, "nodes"), json_text_at(shortfall, "node"));
    if (*command)
        return !repeats ? CHECK_UNKNOWN : json_is_true(repeats) ? CHECK_FAIL : CHECK_PASS;
    if (node && json_is_true(json_object_get(shortfall, "finished")))
        return json_is_true(json_object_get(node, "finished")) ? CHECK_PASS : CHECK_FAIL;
    if (node && json_is_true(json_object_get(shortfall, "silent")))
        return compare_traffic(shortfall, node);
    return node ? compare_service(shortfall, baseline) : CHECK_UNKNOWN;
}

static void describe_exit(enum check_verdict verdict, const char *node, struct text *out)
{
    if (verdict == CHECK_PASS)
        text_append(out, "no node exited, except as it does in a control run");
    else if (verdict == CHECK_FAIL)
        text_append(out, "%s exited with status 0 after a fault, but keeps running without faults",
                    node);
    else
        text_append(
            out,
            "not tested: %s exited with status 0 near the end of the run, and may be a job; "
            "list it in 'jobs', or give it a health check",
            node);
}

static void describe_command(enum check_verdict verdict, const char *name, struct text *out)
{
    if (verdict == CHECK_PASS)
        text_append(out, "the command '%s' works only once without faults too", name);
    else if (verdict == CHECK_FAIL)
        text_append(out,
                    "the command '%s' had worked, but keeps failing after the faults; without "
                    "faults, it can be repeated",
                    name);
    else
        text_append(out,
                    "not tested: the command '%s' succeeded only once, and a control run did not "
                    "show whether it can be repeated",
                    name);
}

static void describe_service(enum check_verdict verdict, const char *summary, struct text *out)
{
    if (verdict == CHECK_PASS)
        text_append(out, "the cluster served in time as it does in a control run");
    else if (verdict == CHECK_FAIL)
        text_append(out, "%s; a control run without faults served better", summary);
    else
        text_append(out,
                    "not tested: %s; a control run did not show whether that is normal, so make "
                    "the 'duration' longer, or send more requests",
                    summary);
}

void shortfalls_decide(struct result_expectation *item, const json_t *baseline)
{
    const json_t *items = json_object_get(item->shortfalls, "items"),
                 *worst = json_array_get(items, 0);
    enum check_verdict verdict =
        json_is_true(json_object_get(item->shortfalls, "has_more")) ? CHECK_UNKNOWN : CHECK_PASS;
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *shortfall = json_array_get(items, i);
        enum check_verdict own = compare(shortfall, baseline);
        if (own == CHECK_FAIL && !json_is_true(json_object_get(shortfall, "is_violation")))
            own = CHECK_UNKNOWN;
        worst = check_worse(verdict, own) != verdict ? shortfall : worst;
        verdict = check_worse(verdict, own);
    }
    text_clear(&item->summary);
    text_clear(&item->headline);
    if (json_is_true(json_object_get(worst, "finished")))
        describe_exit(verdict, json_text_at(worst, "node"), &item->summary);
    else if (*json_text_at(worst, "command"))
        describe_command(verdict, json_text_at(worst, "command"), &item->summary);
    else if (verdict == CHECK_FAIL && json_is_true(json_object_get(worst, "silent")))
        text_append(&item->summary,
                    "%s; %s that link stays busy, so check that the client reconnects",
                    json_text_at(worst, "summary"),
                    json_object_get(worst, "left_down") ? "without the temporary faults"
                                                        : "without faults");
    else
        describe_service(verdict, json_text_at(worst, "summary"), &item->summary);
    const json_t *violation = json_object_get(worst, "violation");
    if (violation) {
        item->violation.time_ns = (int64_t)number_at(violation, "time_ns");
        json_decref(item->violation.faults);
        item->violation.faults = json_incref(json_object_get(violation, "faults"));
        text_clear(&item->violation.node);
        text_append(&item->violation.node, "%s", json_text_at(worst, "node"));
    }
    item->verdict = verdict;
    item->has_violation = verdict == CHECK_FAIL;
    item->violation.is_covered = item->has_violation;
    item->cause = verdict == CHECK_PASS   ? CAUSE_NONE
                  : verdict == CHECK_FAIL ? CAUSE_VIOLATION
                                          : CAUSE_NO_SERVICE;
}
