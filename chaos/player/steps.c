/* One function per action of the timeline. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/driver/resp.h"
#include "chaos/nemesis/clock_step.h"
#include "chaos/player/nemesis_internal.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"
#include "proxy/wire/codec.h"

#define INFO_TIMEOUT_NS (300 * NS_PER_MS)
enum { LEADER_PAUSE_MS = 20, EVIDENCE_MAX = 512 };

/* ---- who ------------------------------------------------------------------------------------- */

/* Of all that say they lead, the one in the highest term: an old leader that is cut off may not
 * know yet. */
static int find_leader(struct nemesis *nemesis)
{
    struct real_cluster *lab = nemesis->setup.lab;
    const char *line = nemesis->setup.experiment->cluster.leader_line;
    unsigned long long best_term = 0;
    int best = SELECT_NO_LEADER;
    for (size_t i = 0; line && i < nemesis->state.count; i++) {
        struct text info = {0};
        char term[24];
        if (cluster_node_state(lab, i) == CLUSTER_RUNNING &&
            cluster_query_info(lab, i, INFO_TIMEOUT_NS, &info) == 0 &&
            resp_info_has_line(text_get(&info), info.length, line)) {
            resp_info_field(text_get(&info), info.length, "term", term, sizeof(term));
            unsigned long long number = strtoull(term, NULL, 10);
            if (best == SELECT_NO_LEADER || number > best_term) {
                best = (int)i;
                best_term = number;
            }
        }
        text_free(&info);
    }
    return best;
}

static int await_leader(struct nemesis *nemesis, int *leader, struct error *error)
{
    uint64_t within_ns = nemesis->setup.experiment->cluster.ready_within_ns;
    uint64_t deadline_ns = monotonic_now_ns() + within_ns;
    for (;;) {
        *leader = find_leader(nemesis);
        if (*leader != SELECT_NO_LEADER)
            return 0;
        if (monotonic_now_ns() >= deadline_ns) {
            char within[UNITS_TEXT_MAX];
            return error_set(error, -ENOENT, "no node became the leader within %s",
                             units_format_duration(within_ns, within));
        }
        struct pollfd abort = {.fd = nemesis->setup.abort_fd, .events = POLLIN};
        if (poll(&abort, 1, LEADER_PAUSE_MS) == 1)
            return error_set(error, -ECANCELED, "interrupted");
    }
}

struct scene { /* what selectors are resolved against */
    struct select_view view;
    bool usable[EXPERIMENT_NODES_MAX];
    struct random_stream stream;
};

static int look_around(struct nemesis *nemesis, size_t index, struct scene *scene,
                       struct error *error)
{
    const struct experiment *experiment = nemesis->setup.experiment;
    int leader = SELECT_NO_LEADER;
    int code = 0;
    if (select_needs_leader(&experiment->steps[index]))
        code = await_leader(nemesis, &leader, error);
    if (leader != SELECT_NO_LEADER &&
        select_uses(&experiment->steps[index], EXPERIMENT_NODE_LEADER))
        nemesis->last.leader = leader;
    for (size_t i = 0; i < nemesis->state.count; i++)
        scene->usable[i] = cluster_node_state(nemesis->setup.lab, i) == CLUSTER_RUNNING;
    scene->view = (struct select_view){
        .nodes = (const char(*)[RULESET_NAME_MAX])experiment->cluster.nodes,
        .count = nemesis->state.count,
        .usable = scene->usable,
        .leader = leader,
    };
    scene->stream = select_stream(nemesis->setup.seed, index);
    return code;
}

/* ---- partitions ------------------------------------------------------------------------------ */

static void add_active(struct nemesis *nemesis, size_t index, enum active_kind kind,
                       const char *name, struct proof_link *links, size_t link_count)
{
    struct active active = {
        .kind = kind, .record = index, .links = links, .link_count = link_count};
    snprintf(active.name, sizeof(active.name), "%s", name ? name : "");
    nemesis->actives = memory_resize(nemesis->actives, nemesis->active_count + 1, sizeof(active));
    nemesis->actives[nemesis->active_count++] = active;
}

/* The links of the partition that was set, with what their counters were: bytes, drops and
 * refusals just before, connections just after. Those that were open at the cut count as held at
 * once, whether or not anything tried to cross; they prove nothing. */
static struct proof_link *baseline(json_t *partition, json_t *before, json_t *after, size_t *count)
{
    json_t *list = json_object_get(partition, "links"), *link;
    size_t k;
    *count = json_array_size(list);
    struct proof_link *links = memory_allocate_zeroed(*count, sizeof(*links));
    json_array_foreach(list, k, link)
        snprintf(links[k].link, sizeof(links[k].link), "%s", json_string_value(link));
    proof_read_links(before, links, *count, true);
    proof_read_links(after, links, *count, false);
    for (size_t i = 0; i < *count; i++)
        links[i].before.held_connections = links[i].now.held_connections;
    return links;
}

/* body: stolen. */
static int set_partition(struct nemesis *nemesis, size_t index, json_t *body, struct error *error)
{
    const struct experiment_step *step = &nemesis->setup.experiment->steps[index];
    struct wire_client *client = cluster_client(nemesis->setup.lab);
    json_t *before = NULL, *after = NULL, *partition = NULL;
    if (step->name[0])
        json_object_set_new(body, "name", json_string(step->name));
    int code = wire_client_request(client, "GET", "/v1/links", NULL, &before, error);
    if (code == 0)
        code = wire_client_request(client, "POST", "/v1/partitions", body, &partition, error);
    uint64_t set_ns = monotonic_now_ns();
    if (code == 0)
        code = wire_client_request(client, "GET", "/v1/links", NULL, &after, error);
    if (code == 0) {
        size_t count;
        struct proof_link *links = baseline(partition, before, after, &count);
        add_active(nemesis, index, ACTIVE_PARTITION,
                   json_string_value(json_object_get(partition, "name")), links, count);
        nemesis->records[index].proof = NEMESIS_PENDING;
        nemesis->next_bypass_ns = 0;
        nemesis_state_changed(nemesis, set_ns);
    }
    json_decref(before);
    json_decref(after);
    json_decref(partition);
    json_decref(body);
    return code;
}

/* The names in a group. A cut leaves the nodes' clients out. */
static json_t *encode_side(const struct nemesis *nemesis, const struct experiment_step *step,
                           const int *group_of, size_t group)
{
    json_t *side = json_array();
    for (size_t i = 0; i < nemesis->state.count; i++) {
        if (group_of[i] != (int)group)
            continue;
        if (step->action != EXPERIMENT_CUT)
            cluster_append_side(nemesis->setup.lab, i, side);
        else
            json_array_append_new(side, json_string(cluster_node_name(nemesis->setup.lab, i)));
    }
    for (size_t k = 0; step->groups && select_outside(&step->groups[group], k); k++)
        json_array_append_new(side, json_string(select_outside(&step->groups[group], k)));
    return side;
}

static json_t *encode_groups(const struct nemesis *nemesis, const struct experiment_step *step,
                             const int *group_of, size_t group_count)
{
    json_t *groups = json_array();
    for (size_t g = 0; g < group_count; g++)
        json_array_append_new(groups, encode_side(nemesis, step, group_of, g));
    return json_pack("{s:o}", "groups", groups);
}

/* Every link from the first group to the second, and back if the step says so. */
static json_t *encode_links(const struct nemesis *nemesis, const int *group_of,
                            const struct experiment_step *step)
{
    json_t *from = encode_side(nemesis, step, group_of, 0), *one, *other;
    json_t *to = encode_side(nemesis, step, group_of, 1), *links = json_array();
    const char *arrow = step->both_ways ? "<->" : "->";
    size_t i, k;
    json_array_foreach(from, i, one) json_array_foreach(to, k, other) json_array_append_new(
        links, json_sprintf("%s%s%s", json_string_value(one), arrow, json_string_value(other)));
    json_decref(from);
    json_decref(to);
    return json_pack("{s:o}", "links", links);
}

static int part(struct nemesis *nemesis, size_t index, struct scene *scene, struct text *became,
                struct error *error)
{
    const struct experiment_step *step = &nemesis->setup.experiment->steps[index];
    bool split = step->action == EXPERIMENT_SPLIT, in_groups = split && step->both_ways;
    int group_of[EXPERIMENT_NODES_MAX];
    int code = select_groups(step->groups, step->group_count, &scene->view, &scene->stream,
                             group_of, error);
    if (code < 0)
        return code;
    text_append(became, "%s ", split ? "split" : "cut");
    select_format_groups(&scene->view, group_of, step->groups, step->group_count,
                         in_groups         ? " / "
                         : step->both_ways ? "<->"
                                           : "->",
                         became);
    return set_partition(nemesis, index,
                         in_groups ? encode_groups(nemesis, step, group_of, step->group_count)
                                   : encode_links(nemesis, group_of, step),
                         error);
}

static int isolate(struct nemesis *nemesis, size_t index, struct scene *scene, struct text *became,
                   struct error *error)
{
    size_t node = 0;
    int group_of[EXPERIMENT_NODES_MAX];
    const struct experiment_step *step = &nemesis->setup.experiment->steps[index];
    int code = select_step_node(step, &scene->view, &nemesis->last, &scene->stream, &node, error);
    if (code < 0)
        return code;
    for (size_t i = 0; i < nemesis->state.count; i++)
        group_of[i] = i == node ? 0 : 1;
    text_append(became, "isolate %s", scene->view.nodes[node]);
    return set_partition(nemesis, index, encode_groups(nemesis, step, group_of, 2), error);
}

void nemesis_note_clock(struct nemesis *nemesis, size_t node, const struct clock_rule *rule)
{
    int64_t now_ns = (int64_t)monotonic_now_ns();
    const char *why = clock_step_cut_short(&nemesis->clocks[node], rule, now_ns);
    if (why)
        nemesis_set_proof(nemesis, nemesis->clock_record[node], NEMESIS_UNPROVED, why);
    clock_shift_set(&nemesis->clocks[node], rule, now_ns);
}

/* Back to true time, each of them: a step that shifted the leader's clock can't be undone by name.
 */
static int reset_clocks(struct nemesis *nemesis, struct error *error)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < nemesis->state.count; i++) {
        char path[512] = "/v1/clocks/";
        if (!nemesis->state.shifted[i])
            continue;
        wire_path_append(path, sizeof(path), cluster_node_name(nemesis->setup.lab, i));
        code = wire_client_request(cluster_client(nemesis->setup.lab), "DELETE", path, NULL, NULL,
                                   error);
        nemesis->state.shifted[i] = code < 0;
        nemesis_note_clock(nemesis, i, &(struct clock_rule){0});
    }
    return code;
}

/* Removes the second and later faults of the step with this name (see select_fault_name). */
static int remove_further_faults(struct nemesis *nemesis, const char *name, struct error *error)
{
    size_t count = 0;
    int code = 0;
    for (size_t i = 0; i < nemesis->active_count; i++)
        if (nemesis->actives[i].kind == ACTIVE_FAULT && strcmp(nemesis->actives[i].name, name) == 0)
            count = nemesis->actives[i].fault_count;
    for (size_t i = 1; i < count && code == 0; i++) {
        char path[512] = "/v1/faults/", fault[RULESET_FAULT_NAME_MAX];
        wire_path_append(path, sizeof(path), select_fault_name(name, i, fault));
        code = wire_client_request(cluster_client(nemesis->setup.lab), "DELETE", path, NULL, NULL,
                                   error);
    }
    return code;
}

/* heal (partitions) and clear (faults), of one name or all; clear: all means the clocks too. */
static int end_active(struct nemesis *nemesis, size_t index, enum active_kind kind,
                      struct text *became, struct error *error)
{
    const struct experiment_step *step = &nemesis->setup.experiment->steps[index];
    char path[512];
    snprintf(path, sizeof(path), kind == ACTIVE_PARTITION ? "/v1/partitions" : "/v1/faults");
    if (step->name[0])
        wire_path_append(path, sizeof(path), step->name);
    text_append(became, "%s %s", kind == ACTIVE_PARTITION ? "heal" : "clear",
                step->name[0] ? step->name : "all");
    int code = nemesis_look_for_proof(nemesis, true, kind, step->name, error);
    uint64_t asked_ns = monotonic_now_ns();
    if (code == 0)
        code = wire_client_request(cluster_client(nemesis->setup.lab), "DELETE", path, NULL, NULL,
                                   error);
    if (code == 0 && kind == ACTIVE_FAULT)
        code = step->name[0] ? remove_further_faults(nemesis, step->name, error)
                             : reset_clocks(nemesis, error);
    if (code == 0)
        nemesis_forget(nemesis, kind, step->name, asked_ns);
    return code;
}

/* ---- faults and clocks ----------------------------------------------------------------------- */

static int set_fault(struct nemesis *nemesis, size_t index, struct scene *scene,
                     struct text *became, struct error *error)
{
    const struct experiment_step *step = &nemesis->setup.experiment->steps[index];
    struct ruleset_fault fault = step->fault;
    char link[RULESET_LINK_TEXT_MAX];
    int code = select_link(step, &scene->view, &scene->stream, &fault.link, error);
    if (code < 0)
        return code;
    fault.both_ways = step->both_ways;
    text_append(became, "%s on %s", ruleset_fault_type_name(fault.type),
                ruleset_format_link(&fault.link, fault.both_ways, link));
    struct ruleset_link links[EXPERIMENT_NODES_MAX];
    size_t count = select_expand_link(&nemesis->setup.experiment->cluster, &fault.link, links);
    for (size_t i = 0; i < count && code == 0; i++) {
        fault.link = links[i];
        select_fault_name(step->name, i, fault.name);
        json_t *body = wire_encode_fault(&fault);
        code = wire_client_request(cluster_client(nemesis->setup.lab), "POST", "/v1/faults", body,
                                   NULL, error);
        json_decref(body);
    }
    if (code < 0)
        return code;
    add_active(nemesis, index, ACTIVE_FAULT, step->name, NULL, 0);
    nemesis->actives[nemesis->active_count - 1].fault_count = count;
    nemesis->records[index].proof = NEMESIS_PENDING;
    nemesis_state_changed(nemesis, monotonic_now_ns());
    return 0;
}

static int shift_clock(struct nemesis *nemesis, size_t index, struct scene *scene,
                       struct text *became, struct error *error)
{
    const struct experiment_step *step = &nemesis->setup.experiment->steps[index];
    size_t node = 0;
    char path[512] = "/v1/clocks/";
    int code = select_step_node(step, &scene->view, &nemesis->last, &scene->stream, &node, error);
    if (code < 0)
        return code;
    const char *name = scene->view.nodes[node];
    clock_step_describe(name, &step->clock, became);
    wire_path_append(path, sizeof(path), name);
    json_t *body = wire_encode_clock(&(struct ruleset_clock){.rule = step->clock});
    json_object_del(body, "node");
    uint64_t asked_ns = monotonic_now_ns();
    code = wire_client_request(cluster_client(nemesis->setup.lab), "PUT", path, body, NULL, error);
    json_decref(body);
    if (code < 0)
        return code;
    nemesis_note_clock(nemesis, node, &step->clock);
    bool shifted = !clock_rule_is_true(&step->clock);
    bool changed = clock_step_moves(&step->clock) || nemesis->state.shifted[node];
    nemesis->state.shifted[node] = shifted;
    nemesis_state_changed(nemesis, shifted ? monotonic_now_ns() : asked_ns);
    struct text evidence = {0};
    bool proved = changed && cluster_has_server(nemesis->setup.lab, node, &evidence) &&
                  cluster_reads_clock(nemesis->setup.lab, node, &step->except, &evidence);
    nemesis_set_proof(
        nemesis, index, proved ? NEMESIS_PROVED : NEMESIS_UNPROVED,
        changed ? text_get(&evidence)
                : "the step did not change the clock, which already showed the true time");
    nemesis->clock_record[node] = index;
    text_free(&evidence);
    return 0;
}

/* ---- processes ------------------------------------------------------------------------------- */

/* An engine takes its time, and nobody knows when in it the node stops. That time is none without
 * faults, and the node counts for its side yet. It ends with the next change of state. */
static void note_runtime_at_work(struct nemesis *nemesis, uint64_t asked_ns)
{
    nemesis->state.changing = true;
    periods_change(&nemesis->periods, asked_ns, &nemesis->state);
    nemesis->state.changing = false;
}

static int hit_process(struct nemesis *nemesis, size_t index, struct scene *scene,
                       struct text *became, struct error *error)
{
    const struct experiment_step *step = &nemesis->setup.experiment->steps[index];
    struct real_cluster *lab = nemesis->setup.lab;
    size_t node = 0;
    char evidence[EVIDENCE_MAX] = "";
    nemesis_note_exits(nemesis); /* who is dead already is not killed by us */
    int code = select_step_node(step, &scene->view, &nemesis->last, &scene->stream, &node, error);
    if (code < 0)
        return code;
    const char *name = scene->view.nodes[node];
    uint64_t asked_ns = monotonic_now_ns();
    bool ends = step->action == EXPERIMENT_KILL || step->action == EXPERIMENT_RESTART;
    if (ends && nemesis->state.restarting[node]) {
        nemesis_set_proof(nemesis, nemesis->restart_record[node], NEMESIS_UNPROVED,
                          "the node was stopped again before it responded");
        nemesis->state.restarting[node] = false;
    }
    bool stops = step->action == EXPERIMENT_KILL || step->action == EXPERIMENT_PAUSE;
    if (stops && nemesis->setup.experiment->cluster.network == EXPERIMENT_ADOPT)
        note_runtime_at_work(nemesis, asked_ns);
    if (step->action == EXPERIMENT_KILL) {
        text_append(became, "kill %s", name);
        code = cluster_kill(lab, node, evidence, sizeof(evidence), error);
    } else if (step->action == EXPERIMENT_PAUSE) {
        text_append(became, "pause %s", name);
        code = cluster_pause(lab, node, evidence, sizeof(evidence), error);
    } else if (step->action == EXPERIMENT_RESUME) {
        text_append(became, "resume %s", name);
        code = cluster_resume(lab, node, evidence, sizeof(evidence), error);
    } else {
        text_append(became, "restart %s", name);
        code = cluster_restart(lab, node, error);
    }
    if (code < 0)
        return code;
    bool restart = step->action == EXPERIMENT_RESTART;
    nemesis->state.alive[node] = step->action == EXPERIMENT_RESUME;
    nemesis->state.restarting[node] = restart;
    nemesis->state.exit[node] = CHECK_EXIT_NONE;
    nemesis_state_changed(nemesis, stops ? monotonic_now_ns() : asked_ns);
    if (restart) {
        nemesis->restart_record[node] = index;
        nemesis->records[index].proof = NEMESIS_PENDING;
    } else {
        nemesis_set_proof(nemesis, index, NEMESIS_PROVED, evidence);
    }
    return 0;
}

int nemesis_run_step(struct nemesis *nemesis, size_t index, struct error *error)
{
    const struct experiment_step *step = &nemesis->setup.experiment->steps[index];
    struct nemesis_record *record = &nemesis->records[index];
    struct scene scene = {0};
    struct text became = {0};
    record->began_ns = monotonic_now_ns();
    int code = look_around(nemesis, index, &scene, error);
    if (code == 0) {
        switch (step->action) {
        case EXPERIMENT_SPLIT:
        case EXPERIMENT_CUT:
            code = part(nemesis, index, &scene, &became, error);
            break;
        case EXPERIMENT_ISOLATE:
            code = isolate(nemesis, index, &scene, &became, error);
            break;
        case EXPERIMENT_HEAL:
            code = end_active(nemesis, index, ACTIVE_PARTITION, &became, error);
            break;
        case EXPERIMENT_CLEAR:
            code = end_active(nemesis, index, ACTIVE_FAULT, &became, error);
            break;
        case EXPERIMENT_FAULT:
            code = set_fault(nemesis, index, &scene, &became, error);
            break;
        case EXPERIMENT_CLOCK:
            code = shift_clock(nemesis, index, &scene, &became, error);
            break;
        case EXPERIMENT_KILL:
        case EXPERIMENT_PAUSE:
        case EXPERIMENT_RESUME:
        case EXPERIMENT_RESTART:
            code = hit_process(nemesis, index, &scene, &became, error);
            break;
        }
    }
    record->became = memory_copy_text(became.length ? text_get(&became) : step->text);
    text_free(&became);
    record->done_ns = monotonic_now_ns();
    return code;
}
