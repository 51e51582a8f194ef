/* Keeps the description of each node that `sever wrap`, severctl and the page show. */
#include <stdio.h>
#include <string.h>

#include "chaos/cluster/services.h"
#include "chaos/run/live/internal.h"
#include "proxy/base/monotonic.h"

#define SURVEY_NS (500 * NS_PER_MS)
#define PATIENCE_NS (3 * NS_PER_S) /* A shorter problem is an ordinary part of a start. */
enum { REST_FACTOR = 10 };         /* A slow node takes at most a tenth of the time. */

static bool has_leader(const struct live *live)
{
    bool found = false;
    for (size_t i = 0; i < cluster_node_count(live->cluster); i++)
        found |= atomic_load(&live->setup.page->leads[i]);
    return found;
}

/* While there is a leader, the other nodes may call themselves whatever they like. */
static void note_problem(const struct live *live, struct live_node *node)
{
    const struct cluster_condition *now = &node->condition;
    const char *problem = now->obstacle[0]                   ? now->obstacle
                          : now->role[0] && has_leader(live) ? ""
                                                             : now->role_problem;
    bool is_obstacle = now->obstacle[0] != '\0';
    if (!node->problem[0] || is_obstacle != node->is_obstacle ||
        (is_obstacle && !node->problem_ns && strcmp(problem, node->problem) != 0))
        node->problem_ns = monotonic_now_ns();
    node->is_obstacle = is_obstacle;
    memmove(node->problem, problem, strlen(problem) + 1);
}

/* An experiment must not be disturbed by additional checks, so only a wrap follows readiness. */
void live_survey(struct live *live, node_set urgent)
{
    bool has_surveyed = false; /* One node in each turn keeps the turns short. */
    for (size_t i = 0; i < cluster_node_count(live->cluster); i++) {
        struct live_node *node = &live->nodes[i];
        if (cluster_node_state(live->cluster, i) != CLUSTER_RUNNING) {
            *node = (struct live_node){0};
            continue;
        }
        cluster_find_role(live->cluster, live->setup.observer, i, &node->condition);
        uint64_t now_ns = monotonic_now_ns(), checked_ns = node->condition.checked_ns;
        bool is_due =
            now_ns >= node->rested_ns && now_ns >= checked_ns + (has_surveyed ? 4 : 1) * SURVEY_NS;
        if (live->setup.is_wrapped && (node_set_has(urgent, i) || !checked_ns || is_due)) {
            cluster_follow_readiness(live->cluster, live->setup.observer, i, &node->condition);
            node->rested_ns = now_ns + REST_FACTOR * (monotonic_now_ns() - now_ns);
            has_surveyed = true;
        }
        note_problem(live, node);
    }
}

bool live_take_news(struct live *live, struct text *line)
{
    for (size_t i = 0; i < cluster_node_count(live->cluster); i++) {
        struct live_node *node = &live->nodes[i];
        if (node->problem[0]
                ? !node->problem_ns || node->condition.checked_ns < node->problem_ns + PATIENCE_NS
                : !node->was_reported)
            continue;
        node->problem_ns = 0;
        node->was_reported = node->problem[0] != '\0';
        text_append(line, "%s %s", cluster_node_name(live->cluster, i),
                    node->was_reported ? node->problem : "is ready");
        return true;
    }
    return false;
}

void live_explain_roles(const struct live *live, struct error *error)
{
    if (!live->setup.experiment->cluster.leader_line || has_leader(live))
        return;
    for (size_t i = 0; i < cluster_node_count(live->cluster); i++) {
        if (!live->nodes[i].problem[0])
            continue;
        error_append_details(error, "; %s %s", cluster_node_name(live->cluster, i),
                             live->nodes[i].problem);
        return;
    }
}

static node_set find_link_end(const struct experiment_cluster *cluster, const char *name)
{
    size_t node = nemesis_find_node(cluster, name);
    if (node < cluster->node_count)
        return node_set_of(node);
    return strcmp(name, "*") == 0 ? node_set_all(cluster->node_count) : 0;
}

/* Returns since when all links between the node and the others have been cut, or 0. */
static uint64_t find_isolation_ns(const struct live *live, size_t node)
{
    const struct experiment_cluster *cluster = &live->setup.experiment->cluster;
    const struct nemesis_record *records = nemesis_records(live->setup.nemesis, &(size_t){0});
    const struct cluster_rule *rule;
    node_set sending = node_set_of(node), receiving = sending;
    for (size_t i = 0, record; (rule = nemesis_rule(live->setup.nemesis, i, &record)); i++) {
        for (size_t k = 0; k < rule->partition.link_count; k++) {
            struct ruleset_link link = ruleset_partition_link(&rule->partition, k);
            if (strcmp(link.from, cluster->nodes[node]) == 0 || strcmp(link.from, "*") == 0)
                sending |= find_link_end(cluster, link.to);
            if (strcmp(link.to, cluster->nodes[node]) == 0 || strcmp(link.to, "*") == 0)
                receiving |= find_link_end(cluster, link.from);
        }
        if (cluster->node_count > 1 && (sending & receiving) == node_set_all(cluster->node_count))
            return records[record].played_ns;
    }
    return 0;
}

void live_encode_condition(const struct live *live, size_t node, json_t *json)
{
    const struct live_node *own = &live->nodes[node];
    uint64_t isolated_ns = find_isolation_ns(live, node);
    if (isolated_ns)
        json_object_set_new(
            json, "isolated_s",
            json_integer((json_int_t)((monotonic_now_ns() - isolated_ns) / NS_PER_S)));
    if (cluster_node_state(live->cluster, node) != CLUSTER_RUNNING)
        return;
    if (node_set_has(services_find_finished(live->cluster), node))
        json_object_set_new(json, "finished", json_true());
    if (own->condition.role[0])
        json_object_set_new(json, "role", live_encode_text(own->condition.role));
    if (own->condition.checked_ns)
        json_object_set_new(json, "ready", json_boolean(!own->condition.obstacle[0]));
    if (own->problem[0])
        json_object_set_new(json, "problem", live_encode_text(own->problem));
}
