/* Keeps adopted nodes in the ruleset, and serves them to the API. They join and leave like a lab's
 * nodes (lab_ruleset.h), but without addresses, which change with each restart. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/adopt/runtime.h"
#include "proxy/daemon/backend_internal.h"
#include "proxy/daemon/lab_ruleset.h"

bool backend_has_adopted(const struct backend *backend, const char *name)
{
    enum ruleset_node_kind kind;
    const char *node;
    for (size_t i = 0; (node = adoption_node(backend->adoption, i, &kind)); i++)
        if (!name || strcmp(node, name) == 0)
            return true;
    return false;
}

int backend_adopt_check(const struct backend *backend, const struct ruleset *ruleset,
                        struct error *error)
{
    enum ruleset_node_kind kind;
    const char *name;
    if (ruleset->group_count && (!backend->options.cluster_member || ruleset->clock_count))
        return error_set_at(error, -EINVAL, "groups",
                            "groups are available only on Kubernetes, and without clocks");
    for (size_t i = 0; (name = adoption_node(backend->adoption, i, &kind)); i++) {
        bool beyond = kind == RULESET_NODE_CLIENT;
        if (lab_state_has(backend->lab, name))
            return error_set(error, -EEXIST, "'%s' cannot be both a lab node and an adopted node",
                             name);
        const struct ruleset_node *node = ruleset_find_node(ruleset, name);
        if (node && beyond && node->kind != kind) /* `isolate` would cut a member off. */
            return error_set_at(error, -EEXIST, "nodes",
                                "node '%s' represents addresses that are not adopted, so it cannot "
                                "be a member: give that member another name",
                                name);
        if (!node)
            return error_set_at(error, -EINVAL, "nodes",
                                "node '%s' %s, so only severctl release can remove it", name,
                                beyond ? "is needed by the adopted nodes" : "is adopted");
        if (!beyond && ruleset_find_clock(ruleset, name))
            return error_set_at(error, -EINVAL, "clocks",
                                "node '%s' is adopted, and a clock affects only programs that were "
                                "started under it",
                                name);
    }
    return 0;
}

struct packet_cables *backend_adopt_cables(const struct backend *backend,
                                           const struct ruleset *ruleset,
                                           const struct fault_plan *plan)
{
    const struct ruleset_node *remote[RULESET_NODES_MAX];
    size_t count = 0;
    for (size_t i = 0; i < ruleset->node_count; i++)
        if ((ruleset->nodes[i].address_count || backend->options.cluster_member) &&
            !lab_state_has(backend->lab, ruleset->nodes[i].name))
            remote[count++] = &ruleset->nodes[i];
    struct packet_cables *cables = adoption_cables(backend->adoption, plan, remote, count);
    for (size_t i = 0; cables && i < ruleset->group_count; i++)
        packet_cables_add_group(cables, &ruleset->groups[i],
                                fault_plan_node_slot(plan, ruleset->groups[i].name));
    if (cables)
        cables->host_ports = ruleset->host_ports;
    return cables;
}

static struct lab_node named(const char *name)
{
    struct lab_node node = {0};
    snprintf(node.name, sizeof(node.name), "%s", name);
    return node;
}

/* Adds newly adopted nodes to `next` and removes released ones. `brought` tracks the nodes that are
 * in the ruleset only because they are adopted. */
static void update_nodes(const struct backend *backend, struct ruleset *next,
                         struct ruleset *brought)
{
    enum ruleset_node_kind kind;
    const char *name;
    for (size_t i = brought->node_count; i-- > 0;) {
        struct lab_node node = named(brought->nodes[i].name);
        if (backend_has_adopted(backend, node.name))
            continue;
        lab_ruleset_leave(next, &node, false);
        ruleset_remove_node(brought, node.name);
    }
    for (size_t i = 0; (name = adoption_node(backend->adoption, i, &kind)); i++) {
        struct ruleset_node node = {.kind = kind};
        snprintf(node.name, sizeof(node.name), "%s", name);
        if (!ruleset_find_node(next, name))
            ruleset_add_node(brought, ruleset_add_node(next, &node));
    }
}

[[nodiscard]]
static int change(void *context, bool requested, struct error *error)
{
    struct backend *backend = context;
    const char *by = requested ? backend->adopted_by : "severd";
    struct ruleset before, next, brought;
    ruleset_copy(&before, &backend->ruleset);
    ruleset_copy(&next, &backend->ruleset);
    ruleset_copy(&brought, &backend->brought);
    update_nodes(backend, &next, &brought);
    int result = backend_change(backend, &next, by, error);
    ruleset_free(result ? &brought : &backend->brought);
    if (result == 0) {
        backend->brought = brought;
        api_note_change(backend->api, &before, &backend->ruleset, by);
    }
    if (result == 0 && !backend_has_packets(backend, NULL))
        captures_end(backend->captures);
    ruleset_free(&before);
    ruleset_free(&next);
    return result;
}

static void publish(void *context)
{
    backend_republish(context);
}

static bool workers_live(void *context)
{
    return workers_check_liveness(((struct backend *)context)->workers);
}

int backend_adopt_create(struct backend *backend, struct error *error)
{
    const struct adoption_options options = {backend->options.adopt_by,
                                             backend->options.workers,
                                             backend->options.cluster_member,
                                             backend,
                                             change,
                                             publish,
                                             workers_live};
    return adoption_create(&options, &backend->adoption, error);
}

/* --- the API --- */

static struct adoption *adoption_of(void *context)
{
    return ((struct backend *)context)->adoption;
}

static json_t *describe(void *context)
{
    return adoption_describe(adoption_of(context));
}

static bool has_node(void *context, const char *name)
{
    return backend_has_adopted(context, name);
}

static void begin(void *context, json_t *targets, const char *node, const char *by)
{
    struct backend *backend = context;
    snprintf(backend->adopted_by, sizeof(backend->adopted_by), "%s", by);
    if (targets)
        adoption_adopt(backend->adoption, targets);
    else
        adoption_release(backend->adoption, node);
}

static int poll_fd(void *context)
{
    return adoption_fd(adoption_of(context));
}

static uint64_t due_ns(void *context)
{
    return adoption_due_ns(adoption_of(context));
}

[[nodiscard]]
static int run(void *context, struct api *api, struct error *error)
{
    struct backend *backend = context;
    backend->api = api;
    adoption_run(backend->adoption);
    json_t *news = adoption_take_news(backend->adoption);
    for (size_t i = 0; i < json_array_size(news); i++)
        api_note_adoption(api, json_string_value(json_array_get(news, i)));
    json_decref(news);
    return adoption_outcome(backend->adoption, error);
}

struct api_adoption backend_adopt_api(void)
{
    return (struct api_adoption){
        .describe = describe,
        .has_node = has_node,
        .admits = runtimes_admit,
        .begin = begin,
        .poll_fd = poll_fd,
        .due_ns = due_ns,
        .run = run,
    };
}
