/* The shrinker works on episodes. An episode is a fault together with its end, written as one step
 * with `for`, so that every subset of the episodes is a meaningful timeline.
 *
 * A candidate is the best experiment with one change. A sweep lists the changes by kind, then from
 * large to small, and then from the end of the run to its beginning. Late changes come first
 * because they leave the earlier part of a simulated run exactly as it was. Every change makes the
 * experiment strictly simpler, so repeated sweeps come to an end. */
#include "chaos/nemesis/shrinker.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/step.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

#define TIME_UNIT_NS (100 * NS_PER_MS) /* the shortest run, and the smallest cut */
#define SINGLE_START_NS (2 * NS_PER_S) /* Some writes come before a fault that is tried alone. */
enum { RATE_MIN_PER_S = 10 };

struct episode {
    const struct experiment_step *step;
    struct experiment_group *groups;  /* those of the step, or `by_role` */
    struct experiment_group *by_role; /* the same nodes as "leader / rest", or NULL */
    uint64_t at_ns, for_ns, disk_seed;
};

struct variant {
    struct experiment experiment; /* make_steps derives its steps from the episodes. */
    struct episode *episodes;
    size_t count;
};

enum change_kind {
    SINGLE,
    ALL_ROLES,
    CUT_END,
    REMOVE,
    CUT_TIME,
    ROLES,
    SEEDS,
    RATE,
    CLIENTS,
    KEYS,
    ROUND,
};

struct change {
    enum change_kind kind;
    uint64_t size, from; /* in episodes or in nanoseconds, depending on the kind */
};

struct shrinker {
    struct variant best;      /* a shallow copy of one of the versions */
    struct variant *versions; /* the original, and then every accepted candidate */
    size_t version_count;
    uint64_t fault_min_ns;
    struct change *changes;
    size_t change_count;
};

/* ---- episodes -------------------------------------------------------------------------------- */

static bool selects_same_nodes(const struct experiment_step *end,
                               const struct experiment_step *fault)
{
    struct experiment_step twin = *end;
    twin.groups = fault->groups;
    return step_uses(end, EXPERIMENT_NODE_ALL) || step_equal(end, &twin);
}

static bool ends(const struct experiment_step *end, const struct experiment_step *fault)
{
    if (!step_ends_fault(end) || !step_lasts(fault) || end->command.count || end->wipes)
        return false;
    if (step_changes_network(end->action))
        return step_is_ended_by(fault, end);
    return step_end_action(fault->action) == end->action && selects_same_nodes(end, fault);
}

/* Turns a step into the `for` of the faults that it ends. Returns false if it has to remain a step
 * of its own, as a restart of only some of the killed nodes does. */
static bool join_end(struct variant *variant, const struct experiment_step *end)
{
    bool joined = end->action == EXPERIMENT_HEAL || end->action == EXPERIMENT_CLEAR;
    for (size_t i = 0; i < variant->count; i++) {
        struct episode *episode = &variant->episodes[i];
        uint64_t for_ns = end->at_ns - episode->at_ns;
        if (ends(end, episode->step) && (!episode->for_ns || for_ns < episode->for_ns)) {
            episode->for_ns = for_ns ? for_ns : 1;
            joined = true;
        }
    }
    return joined;
}

/* Returns the name of the node that led at this time with the highest term, or NULL. */
static const char *find_leader(const struct experiment *experiment, const struct check_role *roles,
                               size_t count, uint64_t at_ns)
{
    const struct check_role *last[EXPERIMENT_NODES_MAX] = {0}, *leader = NULL;
    for (size_t i = 0; i < count && roles[i].at_ns <= at_ns; i++)
        last[roles[i].node] = &roles[i];
    for (size_t i = 0; i < count; i++) {
        if (last[roles[i].node] == &roles[i] && roles[i].leads &&
            (!leader || roles[i].term >= leader->term))
            leader = &roles[i];
    }
    return leader ? experiment->cluster.nodes[leader->node] : NULL;
}

/* Returns the groups of a step that names its nodes, with roles instead of the names, or NULL.
 * Another run elects other nodes, so "isolate: leader" reproduces more often than "isolate: n2".
 * A single node keeps its name, because a step would only have to wait for its role. */
static struct experiment_group *describe_by_role(const struct experiment_step *step,
                                                 const char *leader, size_t node_count)
{
    size_t named = 0, leaders = 0, leader_group = 0;
    for (size_t g = 0; leader && g < step->group_count; g++)
        for (size_t m = 0; m < step->groups[g].count; m++, named++) {
            if (step->groups[g].members[m].kind != EXPERIMENT_NODE_NAMED)
                return NULL;
            if (strcmp(step->groups[g].members[m].name, leader) == 0 && !leaders++)
                leader_group = g;
        }
    if (step_ends_fault(step) || step->action == EXPERIMENT_ADD || step->shape ||
        named > node_count || leaders > 1 || (!leaders && named != 1) || node_count == 1)
        return NULL;
    struct experiment_group *groups = memory_allocate_zeroed(step->group_count, sizeof(*groups));
    for (size_t g = 0; g < step->group_count; g++) {
        bool leads = leaders && g == leader_group;
        struct experiment_selector others = {.kind = EXPERIMENT_NODE_MORE,
                                             .count = (unsigned)step->groups[g].count - leads};
        if (!leaders)
            others.kind = EXPERIMENT_NODE_FOLLOWER;
        else if (named == node_count && step->group_count <= 2 && !leads)
            others.kind = EXPERIMENT_NODE_REST;
        if (leads)
            ARRAY_APPEND(groups[g].members, groups[g].count,
                         ((struct experiment_selector){.kind = EXPERIMENT_NODE_LEADER}));
        if (others.count)
            ARRAY_APPEND(groups[g].members, groups[g].count, others);
    }
    return groups;
}

/* ---- changes --------------------------------------------------------------------------------- */

/* Returns where a moment lies after the change. */
static uint64_t move_time(const struct change *change, uint64_t at_ns)
{
    if (change->kind == ROUND)
        return (at_ns + change->size / 2) / change->size * change->size;
    if ((change->kind != CUT_END && change->kind != CUT_TIME) || at_ns <= change->from)
        return at_ns;
    return at_ns > change->from + change->size ? at_ns - change->size : change->from;
}

/* Changes the episode at this index. Returns false if nothing is left of it. */
static bool change_episode(const struct change *change, size_t index, uint64_t duration_ns,
                           struct episode *episode)
{
    bool selected = index >= change->from && index - change->from < change->size;
    uint64_t end_ns = move_time(change, episode->at_ns + episode->for_ns);
    bool has_end = episode->for_ns != 0;
    episode->at_ns = move_time(change, episode->at_ns);
    episode->for_ns = end_ns - episode->at_ns;
    if (selected && episode->by_role && (change->kind == ALL_ROLES || change->kind == ROLES))
        episode->groups = episode->by_role;
    if (change->kind == SEEDS)
        episode->disk_seed = 0;
    return !(selected && change->kind == REMOVE) && (episode->for_ns || !has_end) &&
           episode->at_ns < duration_ns + step_ends_fault(episode->step);
}

/* Keeps only the episode `from`, by role and early in the run. The run ends `size` after it. */
static struct variant keep_single(const struct variant *before, const struct change *change)
{
    struct variant after = {.experiment = before->experiment};
    struct episode episode = before->episodes[change->from];
    episode.groups = episode.by_role ? episode.by_role : episode.groups;
    episode.at_ns = episode.at_ns < SINGLE_START_NS ? episode.at_ns : SINGLE_START_NS;
    if (episode.at_ns + episode.for_ns + change->size < after.experiment.duration_ns)
        after.experiment.duration_ns = episode.at_ns + episode.for_ns + change->size;
    ARRAY_APPEND(after.episodes, after.count, episode);
    return after;
}

static struct variant apply(const struct variant *before, const struct change *change)
{
    if (change->kind == SINGLE)
        return keep_single(before, change);
    struct variant after = {.experiment = before->experiment};
    struct experiment_workload *workload = &after.experiment.workload;
    unsigned clients_min = (unsigned)after.experiment.cluster.node_count + workload->readers;
    after.experiment.duration_ns = move_time(change, before->experiment.duration_ns);
    if (change->kind == RATE && workload->rate_per_s / change->size >= RATE_MIN_PER_S)
        workload->rate_per_s /= (unsigned)change->size;
    if (change->kind == CLIENTS && workload->rate_per_s && workload->clients > clients_min)
        workload->clients =
            workload->clients / 2 > clients_min ? workload->clients / 2 : clients_min;
    if (change->kind == KEYS && workload->keys > 1)
        workload->keys /= 2;
    after.episodes = memory_allocate_zeroed(before->count + 1, sizeof(*after.episodes));
    for (size_t i = 0; i < before->count; i++) {
        after.episodes[after.count] = before->episodes[i];
        after.count +=
            change_episode(change, i, after.experiment.duration_ns, &after.episodes[after.count]);
    }
    return after;
}

static bool is_same(const struct variant *a, const struct variant *b)
{
    const struct experiment_workload *x = &a->experiment.workload, *y = &b->experiment.workload;
    return a->count == b->count && a->experiment.duration_ns == b->experiment.duration_ns &&
           x->rate_per_s == y->rate_per_s && x->clients == y->clients && x->keys == y->keys &&
           memcmp(a->episodes, b->episodes, a->count * sizeof(*a->episodes)) == 0;
}

static bool comes_after(const struct change *a, const struct change *b)
{
    return a->kind != b->kind   ? a->kind > b->kind
           : a->size != b->size ? a->size < b->size
                                : a->from < b->from;
}

static bool shortens_too_much(const struct shrinker *shrinker, const struct change *change)
{
    for (size_t i = 0; change->kind != ROUND && i < shrinker->best.count; i++) {
        struct episode before = shrinker->best.episodes[i], after = before;
        if (change_episode(change, i, UINT64_MAX - 1, &after) && after.for_ns < before.for_ns &&
            after.for_ns < shrinker->fault_min_ns)
            return true;
    }
    return false;
}

/* Lists a change, unless the sweep has passed it, or it makes no difference. */
static void offer(struct shrinker *shrinker, const struct change *passed, struct change change)
{
    if ((passed && !comes_after(&change, passed)) || shortens_too_much(shrinker, &change))
        return;
    struct variant after = apply(&shrinker->best, &change);
    if (!is_same(&after, &shrinker->best) && after.experiment.duration_ns >= TIME_UNIT_NS)
        ARRAY_APPEND(shrinker->changes, shrinker->change_count, change);
    free(after.episodes);
}

static void list_changes(struct shrinker *shrinker, const struct change *passed)
{
    uint64_t duration_ns = shrinker->best.experiment.duration_ns, cut_ns = TIME_UNIT_NS;
    uint64_t cut_min_ns = TIME_UNIT_NS + shrinker->fault_min_ns / 20;
    size_t count = shrinker->best.count, chunk = 1;
    while (cut_ns * 3 <= duration_ns)
        cut_ns *= 2;
    while (chunk * 3 <= count)
        chunk *= 2;
    free(shrinker->changes);
    shrinker->changes = NULL;
    shrinker->change_count = 0;
    offer(shrinker, passed, (struct change){ALL_ROLES, EXPERIMENT_STEPS_MAX, 0});
    for (uint64_t size = cut_ns; size >= cut_min_ns && size * 16 >= duration_ns; size /= 2)
        offer(shrinker, passed, (struct change){CUT_END, size, duration_ns - size});
    for (size_t size = chunk; size > 0; size /= 2)
        for (size_t part = (count + size - 1) / size; part-- > 0;)
            offer(shrinker, passed, (struct change){REMOVE, size, part * size});
    for (uint64_t size = cut_ns; size >= cut_min_ns && size * 8 >= duration_ns; size /= 2)
        for (uint64_t part = (duration_ns - 1) / size; part-- > 0;)
            offer(shrinker, passed, (struct change){CUT_TIME, size, part * size});
    for (size_t i = count; count > 1 && i-- > 0;)
        offer(shrinker, passed, (struct change){ROLES, 1, i});
    if (shrinker->fault_min_ns)
        offer(shrinker, passed, (struct change){SEEDS, 0, 0});
    offer(shrinker, passed, (struct change){RATE, 4, 0});
    offer(shrinker, passed, (struct change){RATE, 2, 0});
    offer(shrinker, passed, (struct change){CLIENTS, 0, 0});
    offer(shrinker, passed, (struct change){KEYS, 0, 0});
    for (uint64_t unit_ns = TIME_UNIT_NS; unit_ns >= NS_PER_MS; unit_ns /= 10)
        offer(shrinker, passed, (struct change){ROUND, unit_ns, 0});
}

/* ---- the interface --------------------------------------------------------------------------- */

static void make_steps(struct variant *variant)
{
    struct experiment_step *steps = memory_allocate_zeroed(variant->count + 1, sizeof(*steps));
    for (size_t i = 0; i < variant->count; i++) {
        steps[i] = *variant->episodes[i].step;
        steps[i].groups = variant->episodes[i].groups;
        steps[i].at_ns = variant->episodes[i].at_ns;
        steps[i].for_ns = variant->episodes[i].for_ns;
        steps[i].disk.seed = variant->episodes[i].disk_seed;
    }
    variant->experiment.steps = steps;
    variant->experiment.step_count = variant->count;
}

struct shrinker *shrinker_create(const struct experiment *experiment,
                                 const struct check_role *roles, size_t role_count,
                                 uint64_t fault_min_ns)
{
    struct shrinker *shrinker = memory_allocate_zeroed(1, sizeof(*shrinker));
    struct variant *original = &shrinker->best;
    shrinker->fault_min_ns = fault_min_ns;
    original->experiment = *experiment;
    original->episodes = memory_allocate_zeroed(experiment->step_count + 1, sizeof(struct episode));
    for (size_t i = 0; i < experiment->step_count; i++) {
        const struct experiment_step *step = &experiment->steps[i];
        const char *leader = find_leader(experiment, roles, role_count, step->at_ns);
        if (!join_end(original, step))
            original->episodes[original->count++] =
                (struct episode){step,
                                 step->groups,
                                 describe_by_role(step, leader, experiment->cluster.node_count),
                                 step->at_ns,
                                 step->for_ns,
                                 step->disk.seed};
    }
    make_steps(original);
    ARRAY_APPEND(shrinker->versions, shrinker->version_count, *original);
    return shrinker;
}

void shrinker_destroy(struct shrinker *shrinker)
{
    for (size_t i = 0; i < shrinker->versions[0].count; i++) {
        const struct episode *episode = &shrinker->versions[0].episodes[i];
        for (size_t g = 0; episode->by_role && g < episode->step->group_count; g++)
            free(episode->by_role[g].members);
        free(episode->by_role);
    }
    for (size_t i = 0; i < shrinker->version_count; i++) {
        free(shrinker->versions[i].episodes);
        free(shrinker->versions[i].experiment.steps);
    }
    free(shrinker->versions);
    free(shrinker->changes);
    free(shrinker);
}

const struct experiment *shrinker_best(const struct shrinker *shrinker)
{
    return &shrinker->best.experiment;
}

struct experiment shrinker_candidate(const struct shrinker *shrinker, size_t index)
{
    struct variant candidate = apply(&shrinker->best, &shrinker->changes[index]);
    make_steps(&candidate);
    free(candidate.episodes);
    return candidate.experiment;
}

void shrinker_begin_sweep(struct shrinker *shrinker)
{
    list_changes(shrinker, NULL);
}

void shrinker_list_single_faults(struct shrinker *shrinker)
{
    const struct episode *episodes = shrinker->best.episodes;
    shrinker->change_count = 0;
    for (size_t i = 0; shrinker->best.count > 1 && i < shrinker->best.count; i++) {
        struct change change = {SINGLE, shrinker->fault_min_ns, i};
        size_t place = shrinker->change_count;
        if (step_ends_fault(episodes[i].step))
            continue;
        ARRAY_APPEND(shrinker->changes, shrinker->change_count, change);
        for (; place && episodes[shrinker->changes[place - 1].from].for_ns < episodes[i].for_ns;
             place--)
            shrinker->changes[place] = shrinker->changes[place - 1];
        shrinker->changes[place] = change;
    }
}

size_t shrinker_count(const struct shrinker *shrinker)
{
    return shrinker->change_count;
}

bool shrinker_changes_faults(const struct shrinker *shrinker, size_t index)
{
    const struct change *change = &shrinker->changes[index];
    struct variant candidate = apply(&shrinker->best, change);
    free(candidate.episodes);
    return candidate.count < shrinker->best.count || change->kind == ALL_ROLES ||
           change->kind == ROLES;
}

bool shrinker_names_roles(const struct shrinker *shrinker, size_t index)
{
    return shrinker->changes[index].kind == ALL_ROLES;
}

bool shrinker_drops_seeds(const struct shrinker *shrinker, size_t index)
{
    return shrinker->changes[index].kind == SEEDS;
}

void shrinker_accept(struct shrinker *shrinker, size_t index, uint64_t seed)
{
    struct change change = shrinker->changes[index];
    shrinker->best = apply(&shrinker->best, &change);
    shrinker->best.experiment.seed = seed;
    make_steps(&shrinker->best);
    ARRAY_APPEND(shrinker->versions, shrinker->version_count, shrinker->best);
    list_changes(shrinker, &change);
}

bool shrinker_go_back(struct shrinker *shrinker, size_t changes)
{
    if (changes >= shrinker->version_count)
        return false;
    shrinker->best = shrinker->versions[shrinker->version_count - 1 - changes];
    shrinker->change_count = 0;
    return true;
}
