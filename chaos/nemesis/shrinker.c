/* The shrinker writes each fault together with its end as one step with `for`, so that every subset
 * of the steps is a meaningful timeline.
 *
 * A sweep lists the changes by kind, then from large to small, and then from the end of the run to
 * its beginning. Late changes come first because they leave the earlier part of a simulated run
 * exactly as it was. Every change makes the experiment strictly simpler, so repeated sweeps end.
 *
 * Shrinking must not invent a failure. If the original met the coverage conditions, a candidate
 * must meet them too, so that a corrected system can pass it. The duration and the load stay as
 * they are if the workload is a command, or if the expectation is a percentage. Availability and
 * latency must also be measured over at least 90% as many operations. A larger result is preferred
 * if it fails much more often. */
#include "chaos/nemesis/shrinker.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/step/step.h"
#include "chaos/nemesis/variation.h"
#include "proxy/base/array.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

#define TIME_UNIT_NS (100 * NS_PER_MS) /* the shortest run, and the smallest cut */
#define SINGLE_START_NS (2 * NS_PER_S) /* Some writes come before a fault that is tried alone. */
#define IDLE_END_NS (10 * NS_PER_S)    /* A failure gets this long to show after the last fault. */
#define REAL_RESTART_NS NS_PER_S
#define BRIEF_FAULT_NS NS_PER_S    /* A shorter fault may join two stages of a compound one. */
#define RECOVERY_NS (2 * NS_PER_S) /* A run that is cut after its failure goes on this long. */
enum { RATE_MIN_PER_S = 10 };

/* ---- the original ---------------------------------------------------------------------------- */

/* A failed check and the commands that may prepare for it are the test itself. Without them, or at
 * other times, the check could fail for a new reason. */
static bool is_pinned(const struct shrinker *shrinker, const struct experiment_step *step)
{
    return step_type_of(step->action)->family == STEP_COMMAND && !step_is_named_command(step) &&
           shrinker->pins_commands;
}

static size_t count_pinned(const struct shrinker *shrinker, const struct experiment *experiment)
{
    size_t count = 0;
    for (size_t i = 0; i < experiment->step_count; i++)
        count += is_pinned(shrinker, &experiment->steps[i]);
    return count;
}

size_t shrinker_count_faults(const struct shrinker *shrinker, const struct experiment *candidate)
{
    return candidate->step_count - count_pinned(shrinker, candidate);
}

/* Turns a step into the `for` of the faults that it ends. Returns false if it has to remain a step
 * of its own, as a restart of only some of the killed nodes does. */
static bool join_end(const struct experiment *experiment, const struct experiment_step *end)
{
    if (step_has_trigger(end))
        return false;
    bool joined = step_ends_by_name(end->action);
    for (size_t i = 0; i < experiment->step_count; i++) {
        struct experiment_step *fault = &experiment->steps[i];
        uint64_t for_ns = end->at_ns - fault->at_ns;
        if (step_ends_entirely(end, fault) && (!fault->for_ns || for_ns < fault->for_ns)) {
            fault->for_ns = for_ns ? for_ns : 1;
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
            if (step->groups[g].members[m].kind != EXPERIMENT_NODE_NAMED ||
                ruleset_group_kind_of(step->groups[g].members[m].name))
                return NULL;
            if (strcmp(step->groups[g].members[m].name, leader) == 0 && !leaders++)
                leader_group = g;
        }
    if (step->awaited_writes) /* The word `follower` cannot say which one has fallen behind. */
        return NULL;
    if (step_ends_fault(step) || step_is_check(step->action) ||
        step_type_of(step->action)->candidates == STEP_AMONG_NON_MEMBERS || step->when.node[0] ||
        step->shape || named > node_count || leaders > 1 || (!leaders && named != 1) ||
        node_count == 1)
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

struct shrinker shrinker_create(const struct experiment *experiment, const struct check_role *roles,
                                size_t role_count, uint64_t fault_min_ns)
{
    size_t room = experiment->step_count + 1;
    struct shrinker shrinker = {.best = *experiment, .fault_min_ns = fault_min_ns};
    struct experiment *original = &shrinker.best;
    const struct experiment_expectation *expectation = experiment->expectations;
    const struct expectation_type *type = expectation_type_of(expectation->kind);
    shrinker.pins_commands = expectation_any_examines(experiment, INPUT_CHECKS);
    shrinker.keeps_load = experiment->workload.command.count || expectation->share_ppb ||
                          expectation_is_share(expectation);
    shrinker.needs_fault = type->input == INPUT_COMMAND || type->input == INPUT_CHECKS ||
                           (type->demand != DEMAND_SAFETY && type->demand != DEMAND_SURVIVAL);
    shrinker.by_role = memory_allocate_zeroed(room, sizeof(*shrinker.by_role));
    original->steps = memory_allocate_zeroed(room, sizeof(*original->steps));
    original->step_count = 0;
    for (size_t i = 0; i < experiment->step_count; i++) {
        const struct experiment_step *step = &experiment->steps[i];
        if (join_end(original, step))
            continue;
        const char *leader = is_pinned(&shrinker, step)
                                 ? NULL
                                 : find_leader(experiment, roles, role_count, step->at_ns);
        shrinker.by_role[original->step_count] =
            describe_by_role(step, leader, experiment->cluster.node_count);
        original->steps[original->step_count++] = *step;
    }
    ARRAY_APPEND(shrinker.versions, shrinker.version_count, *original);
    return shrinker;
}

/* The first fault always stays, because a run without faults is a control run. */
static size_t find_late_step(const struct experiment *original, const struct suspect_clues *clues)
{
    for (size_t i = 0, fault = 0; i < original->step_count && fault < clues->fact_count; i++)
        if (suspects_is_fault(&original->steps[i]) && clues->facts[fault++].is_late && fault > 1)
            return i;
    return 0;
}

/* A violation of a deadline is dated by its beginning, so the deadline has to pass too. A branch
 * learns of its end when its first omitted fault is due, and cannot end before that. */
void shrinker_plan_cut(struct shrinker *shrinker, const struct suspect_clues *clues)
{
    const struct experiment *original = shrinker->versions;
    uint64_t failure_ns = clues->failure_ns;
    uint64_t end_ns = failure_ns > original->startup_ns ? failure_ns : original->startup_ns;
    shrinker->late_step = find_late_step(original, clues);
    for (size_t i = 0; i < original->step_count; i++) {
        const struct experiment_step *step = &original->steps[i];
        bool is_kept = !shrinker->late_step || is_pinned(shrinker, step) ||
                       suspects_find_owner(original, i) < shrinker->late_step;
        if (is_kept && !step->is_final && step->at_ns + step->for_ns > end_ns)
            end_ns = step->at_ns + step->for_ns;
    }
    end_ns += original->expectations->within_ns + RECOVERY_NS;
    if (shrinker->late_step && end_ns <= original->steps[shrinker->late_step].at_ns)
        end_ns = original->steps[shrinker->late_step].at_ns + 1;
    end_ns = (end_ns + TIME_UNIT_NS - 1) / TIME_UNIT_NS * TIME_UNIT_NS;
    if (failure_ns && !shrinker->keeps_load)
        shrinker->end_ns = end_ns < original->duration_ns ? end_ns : original->duration_ns;
}

void shrinker_rank(struct shrinker *shrinker, const struct suspect_clues *clues)
{
    free(shrinker->suspects);
    shrinker->likely_count = 0;
    shrinker->suspects = suspects_rank(shrinker->versions, clues, !shrinker->pins_commands,
                                       &shrinker->suspect_count);
    shrinker->failure_ns = clues->failure_ns;
    for (size_t i = 0; i < shrinker->suspect_count; i++)
        shrinker->likely_count += !shrinker->suspects[i].is_unlikely;
}

void shrinker_free(struct shrinker *shrinker)
{
    if (!shrinker->versions)
        return;
    for (size_t i = 0; i < shrinker->versions->step_count; i++) {
        for (size_t g = 0; shrinker->by_role[i] && g < shrinker->versions->steps[i].group_count;
             g++)
            free(shrinker->by_role[i][g].members);
        free(shrinker->by_role[i]);
    }
    for (size_t i = 0; i < shrinker->version_count; i++)
        free(shrinker->versions[i].steps);
    free(shrinker->versions);
    free(shrinker->changes);
    free(shrinker->suspects);
    free(shrinker->by_role);
}

/* ---- one change ------------------------------------------------------------------------------ */

/* A fault whose end is a separate step keeps its names, because that step has them too. */
static bool has_separate_end(const struct experiment *experiment, size_t index)
{
    for (size_t i = index + 1; i < experiment->step_count; i++)
        if (suspects_find_owner(experiment, i) == index)
            return true;
    return false;
}

static void use_roles(const struct shrinker *shrinker, struct experiment_step *step)
{
    for (size_t i = 0; i < shrinker->versions->step_count; i++)
        if (shrinker->by_role[i] && !is_pinned(shrinker, step) &&
            shrinker->versions->steps[i].groups == step->groups &&
            !has_separate_end(shrinker->versions, i)) {
            step->groups = shrinker->by_role[i];
            step->leader[0] = '\0';
        }
}

/* Returns where a moment lies after the change. */
static uint64_t move_time(const struct shrinker_change *change, uint64_t at_ns)
{
    if (change->kind == SHRINKER_ROUND)
        return (at_ns + change->size / 2) / change->size * change->size;
    if ((change->kind != SHRINKER_CUT_END && change->kind != SHRINKER_CUT_TIME) ||
        at_ns <= change->from)
        return at_ns;
    return at_ns > change->from + change->size ? at_ns - change->size : change->from;
}

static uint64_t moved_length_ns(const struct shrinker_change *change,
                                const struct experiment_step *step)
{
    return move_time(change, step->at_ns + step->for_ns) - move_time(change, step->at_ns);
}

/* Ends the run a safe time after its last step, but not before `end_ns`. */
static void cut_idle_end(const struct shrinker *shrinker, struct experiment *after, uint64_t end_ns)
{
    end_ns = end_ns > after->startup_ns ? end_ns : after->startup_ns;
    for (size_t i = 0; i < after->step_count; i++)
        if (after->steps[i].at_ns + after->steps[i].for_ns > end_ns)
            end_ns = after->steps[i].at_ns + after->steps[i].for_ns;
    if (end_ns + IDLE_END_NS < after->duration_ns && !shrinker->keeps_load)
        after->duration_ns = end_ns + IDLE_END_NS;
}

/* Keeps some suspects, the steps that end them, and the pinned steps. If the failure needs a fault,
 * the duration stays, so that the original's control run still applies. */
static struct experiment keep_suspects(const struct shrinker *shrinker,
                                       const struct shrinker_change *change)
{
    const struct experiment *original = shrinker->versions;
    struct experiment after = *original;
    after.steps = memory_allocate((after.step_count + 1) * sizeof(*after.steps));
    after.step_count = 0;
    for (size_t i = 0; i < original->step_count; i++) {
        struct experiment_step step = original->steps[i];
        size_t owner = suspects_find_owner(original, i), rank = (size_t)change->from;
        while (rank < change->from + change->size && shrinker->suspects[rank].step != owner)
            rank++;
        bool is_kept = rank < change->from + change->size;
        if (is_kept && change->kind != SHRINKER_NAMED_SUSPECTS &&
            !shrinker->suspects[rank].names_nodes)
            use_roles(shrinker, &step);
        if (is_kept || is_pinned(shrinker, &step))
            after.steps[after.step_count++] = step;
    }
    if (change->kind == SHRINKER_SINGLE && after.step_count == 1) {
        uint64_t latest_ns = after.startup_ns + SINGLE_START_NS;
        uint64_t earlier_ns = after.steps->at_ns > latest_ns ? after.steps->at_ns - latest_ns : 0;
        if (after.steps->at_ns + after.steps->for_ns < shrinker->end_ns)
            after.duration_ns = shrinker->end_ns - earlier_ns;
        after.steps->at_ns -= earlier_ns;
        cut_idle_end(shrinker, &after, 0);
    } else if (shrinker->failure_ns && !shrinker->needs_fault) {
        cut_idle_end(shrinker, &after, shrinker->failure_ns / NS_PER_S * NS_PER_S);
    }
    return after;
}

struct shrinker_change shrinker_find_compound(const struct shrinker *shrinker, size_t step)
{
    const struct experiment *best = &shrinker->best;
    size_t first = 0, next = 0, waits = 0;
    for (uint64_t end_ns = 0; next < best->step_count; next++) {
        const struct experiment_step *own = &best->steps[next];
        if (own->at_ns > end_ns && next > step)
            break;
        if (own->at_ns > end_ns) {
            first = next;
            waits = 0;
        }
        waits += own->awaited_writes > 0;
        if (own->awaited_writes || own->for_ns < BRIEF_FAULT_NS)
            end_ns = max_uint64(end_ns, own->at_ns + own->for_ns);
    }
    bool fits = waits > 1 && !shrinker->keeps_load && !shrinker->pins_commands;
    return (struct shrinker_change){SHRINKER_COMPOUND, fits ? next - first : 0, first, true};
}

static struct experiment keep_compound(const struct shrinker *shrinker,
                                       const struct shrinker_change *change)
{
    struct experiment after = shrinker->best;
    after.step_count = (size_t)change->size;
    after.steps = memory_copy(after.steps + change->from, after.step_count, sizeof(*after.steps));
    uint64_t first_ns = after.steps->at_ns, end_ns = 0;
    for (struct experiment_step *step = after.steps; step < after.steps + after.step_count;
         step++) {
        step->at_ns -= first_ns - min_uint64(first_ns, after.startup_ns + SINGLE_START_NS);
        end_ns = max_uint64(end_ns, step->at_ns + step->for_ns);
    }
    after.duration_ns =
        min_uint64(after.duration_ns, end_ns + after.expectations->within_ns + RECOVERY_NS);
    return after;
}

/* A pinned step may select the `writer` of a fault's trigger. That fault is then replaced by a
 * command that waits for the same line and does nothing. */
void shrinker_remove_faults(const struct shrinker *shrinker, struct experiment *candidate)
{
    static char program[] = "true", *words[] = {program};
    size_t count = candidate->step_count;
    bool needs_writer = false;
    for (size_t i = 0; i < count; i++)
        needs_writer |= is_pinned(shrinker, &candidate->steps[i]) &&
                        step_uses(&candidate->steps[i], EXPERIMENT_NODE_WRITER);
    candidate->step_count = 0;
    for (size_t i = 0; i < count; i++) {
        struct experiment_step step = candidate->steps[i];
        if (is_pinned(shrinker, &step))
            candidate->steps[candidate->step_count++] = step;
        else if (needs_writer && step_has_trigger(&step))
            candidate->steps[candidate->step_count++] =
                (struct experiment_step){.action = EXPERIMENT_RUN,
                                         .at_ns = step.at_ns,
                                         .when = step.when,
                                         .command = {words, 1},
                                         .within_ns = 30 * NS_PER_S};
    }
}

/* Any system would stay unavailable if a fault lost the step that ends it. */
static bool removes(const struct shrinker *shrinker, const struct shrinker_change *change, size_t i)
{
    bool omits = change->kind == SHRINKER_OMIT;
    if ((!omits && change->kind != SHRINKER_REMOVE) ||
        is_pinned(shrinker, &shrinker->best.steps[i]))
        return false;
    i = omits || shrinker->needs_fault ? suspects_find_owner(&shrinker->best, i) : i;
    return i >= change->from && i - change->from < change->size &&
           (!omits || suspects_is_fault(&shrinker->best.steps[i]));
}

struct experiment shrinker_apply(const struct shrinker *shrinker,
                                 const struct shrinker_change *change)
{
    if (change->kind >= SHRINKER_SINGLE && change->kind <= SHRINKER_NAMED_SUSPECTS)
        return keep_suspects(shrinker, change);
    if (change->kind == SHRINKER_COMPOUND)
        return keep_compound(shrinker, change);
    struct experiment after = shrinker->best;
    struct experiment_workload *workload = &after.workload;
    unsigned clients_min =
        (unsigned)node_set_count(workload_nodes(workload, after.cluster.node_count)) +
        workload->readers;
    bool is_cut = change->kind == SHRINKER_OMIT && shrinker->end_ns;
    after.duration_ns = is_cut ? shrinker->end_ns : move_time(change, after.duration_ns);
    after.startup_ns = move_time(change, after.startup_ns);
    if (change->kind == SHRINKER_RATE && workload->rate_per_s / change->size >= RATE_MIN_PER_S)
        workload->rate_per_s /= (unsigned)change->size;
    if (change->kind == SHRINKER_CLIENTS && workload->rate_per_s && workload->clients > clients_min)
        workload->clients =
            workload->clients / 2 > clients_min ? workload->clients / 2 : clients_min;
    if (change->kind == SHRINKER_KEYS && workload->keys > 1)
        workload->keys /= 2;
    after.steps = memory_allocate((after.step_count + 1) * sizeof(*after.steps));
    after.step_count = 0;
    for (size_t i = 0; i < shrinker->best.step_count; i++) {
        const struct experiment_step *before = &shrinker->best.steps[i];
        struct experiment_step *step = &after.steps[after.step_count];
        bool selected = i >= change->from && i - change->from < change->size;
        *step = *before;
        step->at_ns = before->is_final ? after.duration_ns : move_time(change, before->at_ns);
        step->for_ns = moved_length_ns(change, before);
        if (selected && (change->kind == SHRINKER_ALL_ROLES || change->kind == SHRINKER_ROLES))
            use_roles(shrinker, step);
        if (change->kind == SHRINKER_CUT_TIME && before->when.early_ns <= before->at_ns)
            step->when.early_ns =
                step->at_ns - move_time(change, before->at_ns - before->when.early_ns);
        if (change->kind == SHRINKER_SEEDS)
            step->disk.seed = 0;
        after.step_count +=
            !removes(shrinker, change, i) && (step->for_ns || !before->for_ns) &&
            step->at_ns < after.duration_ns + (step_ends_fault(step) || step->is_final);
    }
    if (change->kind == SHRINKER_CONTROL)
        shrinker_remove_faults(shrinker, &after);
    if (change->kind == SHRINKER_VARY)
        variation_apply(&after, change->from);
    return after;
}

/* ---- sweeps ---------------------------------------------------------------------------------- */

bool shrinker_has_same_load(const struct experiment *a, const struct experiment *b)
{
    const struct experiment_workload *x = &a->workload, *y = &b->workload;
    return a->duration_ns == b->duration_ns && x->rate_per_s == y->rate_per_s &&
           x->clients == y->clients && x->keys == y->keys;
}

static bool is_same(const struct experiment *a, const struct experiment *b)
{
    bool same = a->step_count == b->step_count && shrinker_has_same_load(a, b);
    for (size_t i = 0; same && i < a->step_count; i++)
        same = step_equal(&a->steps[i], &b->steps[i]);
    return same;
}

static bool comes_after(const struct shrinker_change *a, const struct shrinker_change *b)
{
    return a->kind != b->kind   ? a->kind > b->kind
           : a->size != b->size ? a->size < b->size
                                : a->from < b->from;
}

static bool shortens_too_much(const struct shrinker *shrinker, const struct shrinker_change *change)
{
    for (size_t i = 0; change->kind != SHRINKER_ROUND && i < shrinker->best.step_count; i++) {
        uint64_t for_ns = moved_length_ns(change, &shrinker->best.steps[i]);
        if (for_ns && for_ns < shrinker->best.steps[i].for_ns && for_ns < shrinker->fault_min_ns)
            return true;
    }
    return false;
}

static bool brings_too_close(const struct shrinker *shrinker, const struct shrinker_change *change,
                             uint64_t a_ns, uint64_t b_ns)
{
    uint64_t from_ns = a_ns < b_ns ? a_ns : b_ns, until_ns = a_ns < b_ns ? b_ns : a_ns;
    uint64_t gap_ns = move_time(change, until_ns) - move_time(change, from_ns);
    if (change->kind == SHRINKER_ROUND)
        return 2 * gap_ns < until_ns - from_ns;
    return gap_ns < until_ns - from_ns && gap_ns < shrinker->fault_min_ns;
}

/* A command needs its time to finish, and the cluster needs its time to recover before a check. */
static bool crowds_pinned_step(const struct shrinker *shrinker,
                               const struct shrinker_change *change)
{
    const struct experiment *best = &shrinker->best;
    for (size_t i = 0; i < best->step_count; i++)
        for (size_t k = 0; is_pinned(shrinker, &best->steps[i]) && k < best->step_count; k++) {
            const struct experiment_step *other = &best->steps[k];
            if (brings_too_close(shrinker, change, best->steps[i].at_ns, other->at_ns) ||
                brings_too_close(shrinker, change, best->steps[i].at_ns,
                                 other->at_ns + other->for_ns))
                return true;
        }
    return false;
}

/* A corrected system can pass only if its restarted nodes respond before the run ends. */
static bool crowds_restart(const struct shrinker *shrinker, const struct shrinker_change *change)
{
    const struct experiment *best = &shrinker->best;
    uint64_t needed_ns = shrinker->fault_min_ns ? REAL_RESTART_NS : TIME_UNIT_NS;
    for (size_t i = 0; i < best->step_count; i++) {
        const struct experiment_step *step = &best->steps[i];
        uint64_t end_ns = step->at_ns + step->for_ns;
        uint64_t left_ns = move_time(change, best->duration_ns) - move_time(change, end_ns);
        if (step_can_end(EXPERIMENT_RESTART, step->action) && moved_length_ns(change, step) &&
            left_ns < needed_ns && left_ns < best->duration_ns - end_ns)
            return true;
    }
    return false;
}

/* The word `writer` has no meaning before the first trigger. */
static bool lacks_trigger(const struct experiment *experiment)
{
    for (size_t i = 0; i < experiment->step_count && !step_has_trigger(&experiment->steps[i]); i++)
        if (step_uses(&experiment->steps[i], EXPERIMENT_NODE_WRITER))
            return true;
    return false;
}

/* Lists a change, unless the sweep has passed it, or it makes no difference. */
static void offer(struct shrinker *shrinker, const struct shrinker_change *passed, unsigned kind,
                  uint64_t size, uint64_t from)
{
    struct shrinker_change change = {kind, size, from,
                                     kind == SHRINKER_ALL_ROLES || kind == SHRINKER_ROLES};
    if ((passed && !comes_after(&change, passed)) || shortens_too_much(shrinker, &change) ||
        crowds_pinned_step(shrinker, &change) || crowds_restart(shrinker, &change))
        return;
    struct experiment after = shrinker_apply(shrinker, &change);
    change.changes_faults |= after.step_count < shrinker->best.step_count;
    if (!is_same(&after, &shrinker->best) && after.duration_ns >= after.startup_ns + TIME_UNIT_NS &&
        !lacks_trigger(&after) &&
        (!shrinker->keeps_load || shrinker_has_same_load(&after, &shrinker->best)) &&
        (!shrinker->needs_fault || shrinker_count_faults(shrinker, &after)) &&
        count_pinned(shrinker, &after) == count_pinned(shrinker, &shrinker->best))
        ARRAY_APPEND(shrinker->changes, shrinker->count, change);
    free(after.steps);
}

static void list_changes(struct shrinker *shrinker, const struct shrinker_change *passed)
{
    uint64_t duration_ns = shrinker->best.duration_ns, cut_ns = TIME_UNIT_NS;
    uint64_t cut_min_ns = TIME_UNIT_NS + shrinker->fault_min_ns / 20;
    size_t count = shrinker->best.step_count, chunk = 1;
    while (cut_ns * 3 <= duration_ns)
        cut_ns *= 2;
    while (chunk * 3 <= count)
        chunk *= 2;
    shrinker->count = 0;
    offer(shrinker, passed, SHRINKER_ALL_ROLES, EXPERIMENT_STEPS_MAX, 0);
    for (uint64_t size = cut_ns; size >= cut_min_ns && size * 16 >= duration_ns; size /= 2)
        offer(shrinker, passed, SHRINKER_CUT_END, size, duration_ns - size);
    for (size_t size = chunk; size > 0; size /= 2)
        for (size_t part = (count + size - 1) / size; part-- > 0;)
            offer(shrinker, passed, SHRINKER_REMOVE, size, part * size);
    for (uint64_t size = cut_ns; size >= cut_min_ns && size * 8 >= duration_ns; size /= 2)
        for (uint64_t part = (duration_ns - 1) / size; part-- > 0;)
            offer(shrinker, passed, SHRINKER_CUT_TIME, size, part * size);
    for (size_t i = count; count > 1 && i-- > 0;)
        offer(shrinker, passed, SHRINKER_ROLES, 1, i);
    if (shrinker->fault_min_ns)
        offer(shrinker, passed, SHRINKER_SEEDS, 0, 0);
    offer(shrinker, passed, SHRINKER_RATE, 4, 0);
    offer(shrinker, passed, SHRINKER_RATE, 2, 0);
    offer(shrinker, passed, SHRINKER_CLIENTS, 0, 0);
    offer(shrinker, passed, SHRINKER_KEYS, 0, 0);
    for (uint64_t unit_ns = TIME_UNIT_NS; unit_ns >= NS_PER_MS && !shrinker->keeps_load;
         unit_ns /= 10)
        offer(shrinker, passed, SHRINKER_ROUND, unit_ns, 0);
}

void shrinker_begin_sweep(struct shrinker *shrinker)
{
    list_changes(shrinker, NULL);
}

bool shrinker_propose(struct shrinker *shrinker, struct shrinker_change change)
{
    struct experiment after = shrinker_apply(shrinker, &change);
    bool is_valid = !lacks_trigger(&after) && (change.kind != SHRINKER_SINGLE ||
                                               (after.step_count == 1 && !shrinker->keeps_load));
    is_valid &= change.kind != SHRINKER_OMIT || after.step_count < shrinker->best.step_count;
    free(after.steps);
    shrinker->count = 0;
    ARRAY_APPEND(shrinker->changes, shrinker->count, change);
    return is_valid;
}

void shrinker_accept(struct shrinker *shrinker, size_t index, uint64_t seed)
{
    struct shrinker_change change = shrinker->changes[index];
    shrinker->best = shrinker_apply(shrinker, &change);
    shrinker->best.seed = seed;
    ARRAY_APPEND(shrinker->versions, shrinker->version_count, shrinker->best);
    list_changes(shrinker, &change);
}

void shrinker_start_over(struct shrinker *shrinker)
{
    struct experiment *best = &shrinker->best;
    *best = *shrinker->versions;
    best->steps = memory_copy(best->steps, best->step_count, sizeof(*best->steps));
    ARRAY_APPEND(shrinker->versions, shrinker->version_count, *best);
}
