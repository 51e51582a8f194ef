/* Resolves the words of a step into nodes.
 *
 * The words are resolved kind by kind, in the order of enum experiment_selector_kind, so that a
 * random choice never takes a node that another word of the step needs. The order of the random
 * draws decides what a seed means, and must not change. */
#include "chaos/nemesis/select.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "chaos/experiment/step/step.h"

struct resolver {
    const struct experiment_step *step;
    const struct select_view *view;
    const struct select_memory *before;
    struct select_memory after;
    struct random_stream *stream;
    struct selection *selection;
    struct error *error;
    node_set all;      /* every node of the cluster */
    node_set eligible; /* the nodes whose state allows the action */
    const char *state; /* that state, for messages */
    node_set members;  /* the nodes that a word can stand for */
    node_set taken;    /* the nodes that the step has selected so far */
};

/* In steps such as restart, a word means the nodes that it meant before, if it has been used. */
static node_set recall(const struct experiment_step *step, const struct select_memory *memory,
                       enum experiment_selector_kind kind)
{
    return step_recalls_nodes(step) && kind != EXPERIMENT_NODE_NAMED && kind != EXPERIMENT_NODE_ALL
               ? memory->meant[kind]
               : 0;
}

/* A paused node reports no role, so for such nodes `leader` can only recall an earlier step. */
static bool can_query_roles(const struct experiment_step *step)
{
    return step_selected_states(step) != STEP_PAUSED;
}

bool select_needs_leader(const struct experiment_step *step, const struct select_memory *memory)
{
    static const enum experiment_selector_kind roles[] = {
        EXPERIMENT_NODE_LEADER, EXPERIMENT_NODE_FOLLOWER, EXPERIMENT_NODE_FOLLOWERS};
    for (size_t i = 0; can_query_roles(step) && i < 3; i++)
        if (step_uses(step, roles[i]) && !recall(step, memory, roles[i]))
            return true;
    return step_mentions_leader(step);
}

struct random_stream select_stream(uint64_t seed, size_t index)
{
    return (struct random_stream){
        .key = random_key_fold(random_key_fold_text(seed, "nemesis"), index)};
}

/* Draws `count` of the candidates with equal probability. Returns 0 if there are too few. */
static node_set draw(struct resolver *resolver, node_set candidates, size_t count)
{
    node_set drawn = 0;
    if (node_set_count(candidates) < count)
        return 0;
    while (count-- > 0) {
        node_set left = candidates & ~drawn;
        for (uint64_t skip = random_below(random_next(resolver->stream), node_set_count(left));
             skip; skip--)
            left &= left - 1;
        drawn |= node_set_of(node_set_first(left));
    }
    return drawn;
}

[[nodiscard]]
static int pick_named(struct resolver *resolver, const char *name, node_set *nodes)
{
    for (size_t i = 0; i < resolver->view->count; i++)
        if (strcmp(resolver->view->nodes[i], name) == 0)
            *nodes = node_set_of(i);
    return *nodes ? 0 : error_set(resolver->error, -ENOENT, "there is no node %s", name);
}

static node_set leader_of(const struct select_view *view)
{
    return view->leader == SELECT_NO_LEADER ? 0 : node_set_of((size_t)view->leader);
}

[[nodiscard]]
static int pick_follower(struct resolver *resolver, size_t group, node_set *nodes)
{
    node_set followers = resolver->view->running & resolver->members & ~leader_of(resolver->view) &
                         ~resolver->view->unqueried & ~resolver->view->non_voters;
    /* The first end of a link is drawn without regard to the second, and again if they collide. */
    if (step_has_link_fault(resolver->step->action) && group == 0)
        *nodes = draw(resolver, followers, 1) & ~resolver->taken;
    if (!*nodes)
        *nodes = draw(resolver, followers & ~resolver->taken, 1);
    return *nodes
               ? 0
               : error_set(resolver->error, -ENOENT, "no running follower is left for this step");
}

/* `+N` adds no observer, so that `leader,+1` has two votes. It may add a helper. */
[[nodiscard]]
static int pick_more(struct resolver *resolver, unsigned count, node_set *nodes)
{
    node_set observers = resolver->view->non_voters & ~resolver->view->unqueried;
    *nodes = draw(resolver, resolver->eligible & resolver->members & ~observers & ~resolver->taken,
                  count);
    return *nodes ? 0
                  : error_set(resolver->error, -EINVAL, "'+%u' selects more nodes than are left",
                              count);
}

/* `minority` and `majority` fill their group up to that size. */
[[nodiscard]]
static int pick_quorum(struct resolver *resolver, const struct experiment_selector *selector,
                       size_t group, node_set *nodes)
{
    node_set voters = resolver->members & ~resolver->view->non_voters;
    size_t count = node_set_count(voters);
    size_t have = node_set_count(resolver->selection->groups[group] & voters);
    size_t wanted = selector->kind == EXPERIMENT_NODE_MINORITY ? (count - 1) / 2 : count / 2 + 1;
    if (have > wanted && selector->kind == EXPERIMENT_NODE_MINORITY)
        return error_set(resolver->error, -EINVAL,
                         "a minority has at most %zu of the %zu nodes, but its group has %zu",
                         wanted, count, have);
    if (have < wanted)
        *nodes = draw(resolver, resolver->eligible & voters & ~resolver->taken, wanted - have);
    if (have < wanted && !*nodes)
        return error_set(resolver->error, -ENOENT, "'%s' needs %zu nodes%s, but too few are left",
                         step_selector_word(selector), wanted, resolver->state);
    *nodes |= resolver->selection->groups[group];
    return 0;
}

/* Returns the nodes of `followers`, `rest` or `all`. The two ends of a link may share nodes. */
static node_set pick_set(const struct resolver *resolver, enum experiment_selector_kind kind)
{
    const struct experiment_step *step = resolver->step;
    const struct select_view *view = resolver->view;
    bool shares = step->group_count == 1 || step_has_link_fault(step->action);
    node_set nodes = resolver->eligible;
    /* A node that a partition left out would connect its sides as soon as it was added. */
    if (step->group_count == 1 || kind == EXPERIMENT_NODE_FOLLOWERS)
        nodes &= resolver->members;
    if (!shares || kind == EXPERIMENT_NODE_REST)
        nodes &= ~resolver->taken;
    if (kind == EXPERIMENT_NODE_FOLLOWERS)
        return nodes & ~leader_of(view) & ~view->unqueried;
    if (kind == EXPERIMENT_NODE_REST && step->group_count == 1 && step->groups[0].count == 1)
        return nodes & resolver->before->rest;
    /* A new command or address is meant for every node, and not only for those that are down. */
    if (kind == EXPERIMENT_NODE_ALL && step_starts_nodes(step->action) && !step->command.count &&
        !step->changes_address && !step->process[0])
        return nodes & ~view->running & ~view->paused;
    return nodes;
}

[[nodiscard]]
static int refuse_empty(struct resolver *resolver, const struct experiment_selector *selector)
{
    bool restarts_all =
        step_starts_nodes(resolver->step->action) && selector->kind == EXPERIMENT_NODE_ALL;
    return error_set(resolver->error, -ENOENT, "'%s' selects no nodes%s",
                     step_selector_word(selector),
                     restarts_all ? " that are down" : resolver->state);
}

[[nodiscard]]
static int pick(struct resolver *resolver, const struct experiment_selector *selector, size_t group,
                node_set *nodes)
{
    enum experiment_selector_kind kind = selector->kind;
    bool role = kind == EXPERIMENT_NODE_LEADER || kind == EXPERIMENT_NODE_FOLLOWER ||
                kind == EXPERIMENT_NODE_FOLLOWERS;
    node_set recalled = recall(resolver->step, resolver->before, kind);
    if (recalled) {
        /* A single node is kept even if it is ineligible, so that the error can name its state. */
        *nodes = node_set_count(recalled) == 1 ? recalled : recalled & resolver->eligible;
        return *nodes ? 0 : refuse_empty(resolver, selector);
    }
    if (role && !can_query_roles(resolver->step))
        return error_set(resolver->error, -EINVAL,
                         "no earlier step determines which node this refers to");
    if (role && resolver->view->leader == SELECT_NO_LEADER)
        return error_set(resolver->error, -ENOENT, "the cluster has no leader");
    switch (kind) {
    case EXPERIMENT_NODE_NAMED:
        if (!selector->nodes)
            return pick_named(resolver, selector->name, nodes);
        *nodes = selector->nodes & resolver->eligible;
        return *nodes ? 0 : refuse_empty(resolver, selector);
    case EXPERIMENT_NODE_LEADER:
        *nodes = leader_of(resolver->view);
        return 0;
    case EXPERIMENT_NODE_WRITER:
        *nodes = resolver->before->meant[kind];
        return *nodes ? 0 : refuse_empty(resolver, selector);
    case EXPERIMENT_NODE_FOLLOWER:
        return pick_follower(resolver, group, nodes);
    case EXPERIMENT_NODE_MORE:
        return pick_more(resolver, selector->count, nodes);
    case EXPERIMENT_NODE_MINORITY:
    case EXPERIMENT_NODE_MAJORITY:
        return pick_quorum(resolver, selector, group, nodes);
    default:
        *nodes = pick_set(resolver, kind);
        /* An empty `rest` is allowed if the group has other members. */
        if (*nodes || (kind == EXPERIMENT_NODE_REST && resolver->step->groups[group].count > 1))
            return 0;
        return refuse_empty(resolver, selector);
    }
}

/* Resolves all members of one kind, in the order of the file. */
[[nodiscard]]
static int place_kind(struct resolver *resolver, enum experiment_selector_kind kind)
{
    const struct experiment_step *step = resolver->step;
    struct selection *selection = resolver->selection;
    node_set meant = 0;
    for (size_t g = 0; g < step->group_count; g++)
        for (size_t m = 0; m < step->groups[g].count; m++) {
            node_set nodes = 0;
            if (step->groups[g].members[m].kind != kind)
                continue;
            int code = pick(resolver, &step->groups[g].members[m], g, &nodes);
            if (code < 0)
                return code;
            node_set shared = nodes & resolver->taken & ~(step->shape ? 0 : selection->groups[g]);
            if (shared && !step_has_link_fault(step->action))
                return error_set(resolver->error, -EINVAL, "%s would be in two %s",
                                 resolver->view->nodes[node_set_first(shared)],
                                 step->shape ? "places" : "groups");
            if (step->shape)
                selection->shape.row[m] = (uint8_t)node_set_first(nodes);
            selection->groups[g] |= nodes;
            resolver->taken |= nodes;
            meant |= nodes;
        }
    /* Of the words in a partition or link, only `leader` is remembered for resume and restart. */
    if (meant && ((step->group_count == 1 && !step->shape) || kind == EXPERIMENT_NODE_LEADER))
        resolver->after.meant[kind] = meant;
    if (kind == EXPERIMENT_NODE_REST && step_defines_rest(step))
        resolver->after.rest = meant ? meant : resolver->all & ~resolver->taken;
    return 0;
}

/* The listed nodes are in the first places of the row. This draws the other places. */
static void fill_shape(struct resolver *resolver)
{
    static const enum shape_kind kinds[EXPERIMENT_SHAPES] = {
        [EXPERIMENT_SHAPE_HALVES] = SHAPE_HALVES,
        [EXPERIMENT_SHAPE_BRIDGE] = SHAPE_BRIDGE,
        [EXPERIMENT_SHAPE_RING] = SHAPE_RING};
    struct shape *shape = &resolver->selection->shape;
    shape->kind = kinds[resolver->step->shape];
    shape->one_way = !resolver->step->both_ways;
    shape->node_count = resolver->view->count;
    for (size_t place = resolver->step->groups[0].count; place < shape->node_count; place++) {
        node_set node = draw(resolver, resolver->all & ~resolver->taken, 1);
        assert(node_set_count(node) == 1);
        shape->row[place] = (uint8_t)node_set_first(node);
        resolver->taken |= node;
    }
    if (shape->kind != SHAPE_BRIDGE)
        return;
    /* A step lists the bridge first, but the row has it between the two halves. */
    uint8_t bridge = shape->row[0];
    size_t half = shape_first_group(shape);
    memmove(shape->row, shape->row + 1, half);
    shape->row[half] = bridge;
}

static void find_eligible(struct resolver *resolver)
{
    static const char *const phrases[] = {
        [STEP_DOWN] = " that are down",
        [STEP_RUNNING] = " that are running",
        [STEP_PAUSED] = " that are paused",
        [STEP_UP] = " that are running or paused",
        [STEP_ANY_STATE] = "",
    };
    const struct select_view *view = resolver->view;
    enum step_candidates candidates = step_type_of(resolver->step->action)->candidates;
    enum step_states states = step_selected_states(resolver->step);
    resolver->all = resolver->members = node_set_all(view->count);
    if (candidates != STEP_AMONG_ALL)
        resolver->members &= candidates == STEP_AMONG_MEMBERS ? ~view->outsiders : view->outsiders;
    resolver->eligible = (states & STEP_RUNNING ? view->running : 0) |
                         (states & STEP_PAUSED ? view->paused : 0) |
                         (states & STEP_DOWN ? resolver->all & ~(view->running | view->paused) : 0);
    resolver->eligible &= ~view->reserved;
    resolver->state = phrases[states];
}

/* A named group stays one end, so each other end with one of its nodes adds a second fault. */
static bool repeats_links(const struct experiment_step *step, const node_set *sides)
{
    node_set grouped = 0;
    size_t ends = 0;
    for (size_t g = 0; g < step->group_count; g++) {
        node_set seen = 0;
        for (size_t m = 0; m < step->groups[g].count; m++) {
            node_set nodes = step->groups[g].members[m].nodes;
            if (seen & nodes)
                return true;
            seen |= nodes;
            ends += nodes != 0;
        }
        ends += node_set_count(sides[g] & ~seen);
        grouped |= seen;
    }
    return step->both_ways && ends > 2 && (grouped & sides[0] & sides[1]) &&
           node_set_count(sides[0] & sides[1]) > 1;
}

[[nodiscard]]
static int check_groups(const struct resolver *resolver)
{
    const struct experiment_step *step = resolver->step;
    const node_set *groups = resolver->selection->groups;
    for (size_t g = 0; g < step->group_count && !step->shape; g++)
        if (!groups[g] && !select_outside(&step->groups[g], 0))
            return error_set(resolver->error, -EINVAL, "group %zu is empty", g + 1);
    if (step_has_link_fault(step->action) && repeats_links(step, groups))
        return error_set(resolver->error, -EINVAL,
                         "the groups overlap, so some links would get the fault twice: write one "
                         "name or '*' at each end");
    if (step_has_link_fault(step->action) && groups[0] == groups[1] &&
        node_set_count(groups[0]) == 1 && !step_uses(step, EXPERIMENT_NODE_OUTSIDE))
        return error_set(resolver->error, -EINVAL, "both ends of the link are %s",
                         resolver->view->nodes[node_set_first(groups[0])]);
    return 0;
}

int select_step(const struct experiment_step *step, const struct select_view *view,
                struct select_memory *memory, struct random_stream *stream,
                struct selection *selection, struct error *error)
{
    assert(view->count <= NODE_SET_MAX && step->group_count <= EXPERIMENT_NODES_MAX);
    struct resolver resolver = {.step = step,
                                .view = view,
                                .before = memory,
                                .after = *memory,
                                .stream = stream,
                                .selection = selection,
                                .error = error};
    *selection = (struct selection){.leader = view->leader};
    if (view->leader == SELECT_NO_LEADER && step_mentions_leader(step))
        return error_set(error, -ENOENT, "the cluster has no leader");
    find_eligible(&resolver);
    int code = 0;
    for (unsigned kind = 0; code == 0 && kind < EXPERIMENT_NODE_OUTSIDE; kind++)
        code = place_kind(&resolver, (enum experiment_selector_kind)kind);
    if (code == 0)
        code = check_groups(&resolver);
    if (code < 0)
        return code;
    if (step->shape)
        fill_shape(&resolver);
    assert(!(resolver.taken & ~resolver.all));
    if (step_uses(step, EXPERIMENT_NODE_ALL))
        resolver.after.rest = resolver.all & ~resolver.taken;
    if (step_type_of(step->action)->memory == STEP_REMEMBERED)
        *memory = resolver.after;
    return 0;
}

const char *select_outside(const struct experiment_group *group, size_t index)
{
    for (size_t m = 0; m < group->count; m++) {
        if (group->members[m].kind == EXPERIMENT_NODE_OUTSIDE && index-- == 0)
            return group->members[m].name;
    }
    return NULL;
}
