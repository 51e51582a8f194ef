/* Reads the jobs and the start order.
 *
 * A file lists its jobs among its nodes. They are moved behind the nodes before anything else is
 * read, and are not a part of `node_count`. No step, client, majority or checker can therefore
 * refer to one. */
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/reader.h"
#include "chaos/experiment/type.h"
#include "proxy/base/text.h"

static const char *const conditions[AFTER_CONDITIONS] = {"started", "healthy", "completed"};

int experiment_read_launch_name(const struct reader *reader, const struct document_node *name,
                                size_t *index)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    char list[READER_LIST_MAX];
    const char *text = name->text ?: "";
    for (size_t i = 0; i < experiment_launch_count(cluster); i++) {
        *index = i;
        if (strcmp(cluster->nodes[i], text) == 0)
            return 0;
    }
    return reader_refuse(reader, name, "unknown node '%.60s': write one of %s", text,
                         reader_node_list(reader, list));
}

/* ---- jobs ------------------------------------------------------------------------------------ */

static const struct document_node *find_service(const struct reader *reader)
{
    return reader->workload ? document_get(reader->workload, "service") : NULL;
}

const char *experiment_override_name(const struct reader *reader, size_t index)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    return index && index == cluster->load_job ? find_service(reader)->text : cluster->nodes[index];
}

[[nodiscard]]
static int find_jobs(const struct reader *reader, const struct document_node *map, node_set *jobs)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    const struct document_node *list = document_get(map, "jobs");
    int result = list ? reader_check_list(reader, list, "jobs", 0, EXPERIMENT_NODES_MAX) : 0;
    for (size_t i = 0; !result && list && i < list->count; i++)
        result = reader_add_node(reader, list->items[i], "jobs", jobs);
    for (size_t i = 0; i < cluster->node_count; i++) {
        const struct document_node *after =
            experiment_find_override(map, cluster->nodes[i], "after");
        for (size_t k = 0; !result && after && after->kind == DOCUMENT_MAP && k < after->count;
             k += 2)
            if (strcmp(after->items[k + 1]->text ?: "", conditions[AFTER_COMPLETED]) == 0)
                result = reader_add_node(reader, after->items[k], "after", jobs);
    }
    return result;
}

/* With a command of its own, the load is a further instance of the service. */
[[nodiscard]]
static int find_load(const struct reader *reader, const struct document_node *service,
                     node_set *load)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    char name[RULESET_NAME_MAX];
    int result = reader_add_node(reader, service, "service", load);
    if (result || !document_get(reader->workload, "command"))
        return result;
    if (cluster->node_count == EXPERIMENT_NODES_MAX)
        return reader_refuse(reader, service, "the command needs a node too: remove another one");
    snprintf(name, sizeof(name), "%.50s-run", service->text);
    result = reader_check_node_name(reader, service, name);
    cluster->nodes = memory_resize(cluster->nodes, cluster->node_count + 1, RULESET_NAME_MAX);
    *load = node_set_of(cluster->node_count);
    snprintf(cluster->nodes[cluster->node_count++], RULESET_NAME_MAX, "%s", name);
    return result;
}

int experiment_read_jobs(const struct reader *reader, const struct document_node *map)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    char names[EXPERIMENT_NODES_MAX][RULESET_NAME_MAX];
    node_set jobs = 0, load = 0;
    size_t count = 0;
    /* The jobs of a Procfile remain nodes, and experiment_read_localhost reads them. */
    int result = document_get(map, "procfile") ? 0 : find_jobs(reader, map, &jobs);
    if (!result && find_service(reader))
        result = find_load(reader, find_service(reader), &load);
    if (result)
        return result;
    const node_set groups[] = {~(jobs | load), jobs & ~load, load};
    for (size_t k = 0; k < 3; k++)
        for (size_t i = 0; i < cluster->node_count; i++)
            if (node_set_has(groups[k], i))
                memcpy(names[count++], cluster->nodes[i], RULESET_NAME_MAX);
    memcpy(cluster->nodes, names, count * RULESET_NAME_MAX);
    cluster->job_count = node_set_count(jobs | load);
    cluster->node_count -= cluster->job_count;
    cluster->load_job = load ? count - 1 : 0;
    cluster->launches = memory_allocate_zeroed(count, sizeof(cluster->launches[0]));
    return cluster->node_count
               ? 0
               : reader_refuse(reader, map,
                               "the cluster has only jobs: add a node that keeps running");
}

/* ---- the order ------------------------------------------------------------------------------- */

/* `word` is NULL in a list, which waits for jobs to complete and for nodes to be healthy. */
[[nodiscard]]
static int read_dependency(const struct reader *reader, const struct document_node *name,
                           const struct document_node *word, node_set after[AFTER_CONDITIONS])
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    const char *text;
    size_t other = 0;
    int result = experiment_read_launch_name(reader, name, &other);
    unsigned condition = other < cluster->node_count ? AFTER_HEALTHY : AFTER_COMPLETED;
    if (!result && word)
        result = reader_line(reader, word, "a condition", 60, &text)
                     ?: reader_one_of(reader, word, "condition", conditions, AFTER_CONDITIONS,
                                      &condition);
    if (!result && other && other == cluster->load_job)
        return reader_refuse(reader, name,
                             "%s is the workload, which starts last: nothing can wait for it",
                             name->text);
    if (!result)
        after[condition] |= node_set_of(other);
    return result;
}

[[nodiscard]]
static int read_after(const struct reader *reader, const struct document_node *node, size_t index)
{
    struct experiment_order *order = &reader->experiment->cluster.order;
    bool is_map = node->kind == DOCUMENT_MAP;
    int result = node->kind == DOCUMENT_SCALAR
                     ? read_dependency(reader, node, NULL, order->after[index])
                     : 0;
    for (size_t i = 0; !result && i < node->count; i += 1 + (size_t)is_map)
        result = read_dependency(reader, node->items[i], is_map ? node->items[i + 1] : NULL,
                                 order->after[index]);
    order->must_listen |= order->after[index][AFTER_HEALTHY];
    return result;
}

/* An ordered start must detect when a node is ready, by a request or by its open ports. */
[[nodiscard]]
static int read_start(const struct reader *reader, const struct document_node *node,
                      bool *one_by_one)
{
    static const char *const ways[] = {"together", "one by one"};
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    const char *text;
    unsigned way = 0;
    int result = reader_line(reader, node, "start", 60, &text)
                     ?: reader_one_of(reader, node, "start", ways, 2, &way);
    *one_by_one = way == 1;
    if (result || !*one_by_one || cluster->port_count > 0 || cluster->is_stack ||
        (cluster->has_system && !system_type_of(cluster->system)->answers_by_program) ||
        cluster->client.answers[EXPERIMENT_REQUEST_READY])
        return result;
    return reader_refuse(reader, node,
                         "sever can't detect when a node has started: add 'ports', so that it can "
                         "wait for them to open");
}

[[nodiscard]]
static int read_shorthands(const struct reader *reader, const struct document_node *map)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    const struct document_node *node = document_get(map, "first");
    node_set earlier = 0;
    bool one_by_one = false;
    int result = node ? reader_add_node(reader, node, "first", &earlier) : 0;
    if (!result && (node = document_get(map, "start")))
        result = read_start(reader, node, &one_by_one);
    cluster->order.must_listen |= earlier;
    for (size_t i = 0; i < cluster->node_count; i++) {
        if (node_set_has(earlier, i))
            continue;
        cluster->order.after[i][AFTER_HEALTHY] |= earlier;
        node_set_put(&earlier, i, one_by_one);
    }
    cluster->order.awaited = cluster->order.must_listen | earlier;
    return result;
}

static node_set find_dependencies(const struct experiment_order *order, size_t index)
{
    const node_set *after = order->after[index];
    return after[AFTER_STARTED] | after[AFTER_HEALTHY] | after[AFTER_COMPLETED];
}

/* Each of the `left` waits for another one of them, so a long enough walk ends in a cycle. */
static int refuse_cycle(const struct reader *reader, const struct document_node *map, node_set left)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    struct text names = {0};
    size_t index = node_set_first(left);
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        index = node_set_first(find_dependencies(&cluster->order, index) & left);
    size_t first = index;
    do {
        index = node_set_first(find_dependencies(&cluster->order, index) & left);
        text_append(&names, "%s waits for %s", names.length ? ", which" : "",
                    cluster->nodes[index]);
    } while (index != first);
    int result =
        reader_refuse(reader, experiment_find_override(map, cluster->nodes[first], "after") ?: map,
                      "the start order has a cycle: %s%s", cluster->nodes[first], text_get(&names));
    text_free(&names);
    return result;
}

node_set stack_find_restart_dependencies(const struct experiment *experiment, size_t node)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    if (!experiment->stack.files.count || node >= cluster->node_count ||
        experiment_restart_of(cluster, node)->delay_ns)
        return 0;
    return find_dependencies(&cluster->order, node) & node_set_all(cluster->node_count);
}

node_set stack_add_dependencies(const struct experiment *experiment, node_set nodes)
{
    const struct experiment_order *order = &experiment->cluster.order;
    for (size_t i = experiment_launch_count(&experiment->cluster); i-- > 0;)
        if (node_set_has(nodes, order->sequence[i]))
            nodes |= find_dependencies(order, order->sequence[i]);
    return nodes & node_set_all(experiment->cluster.node_count);
}

bool stack_is_restart_scripted(const struct experiment *experiment,
                               const struct experiment_step *step)
{
    for (size_t i = 0; experiment->nemesis.is_random && i < experiment->step_count; i++)
        if (experiment->steps[i].line == step->line && experiment->steps[i].column == step->column)
            return true;
    return !fault_policy_of(experiment)->seed_draws_faults;
}

int experiment_read_order(const struct reader *reader, const struct document_node *map)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    size_t count = experiment_launch_count(cluster);
    node_set left = node_set_all(count);
    int result = 0;
    for (size_t i = 0; !result && i < count; i++) {
        const struct document_node *after =
            experiment_find_override(map, cluster->nodes[i], "after");
        result = after ? read_after(reader, after, i) : 0;
    }
    result = result ?: read_shorthands(reader, map);
    for (size_t placed = 0; !result && left; placed++) {
        size_t next = 0;
        while (next < count &&
               (!node_set_has(left, next) || (find_dependencies(&cluster->order, next) & left)))
            next++;
        if (next == count)
            return refuse_cycle(reader, map, left);
        cluster->order.sequence[placed] = (uint8_t)next;
        left &= ~node_set_of(next);
    }
    return result;
}
