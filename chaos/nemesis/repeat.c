/* Runs the commands of the random nemesis once more after the audit. An attempt may fail among the
 * faults, so only this shows whether a fault has broken a command for good, for example by leaving
 * a lock file behind.
 *
 * A command has to work again on each node on which it has worked before, with two exceptions. It
 * may depend on the node's role. It may also need new writes between two attempts, as a compaction
 * does. A node is therefore blamed only if another one can run the command twice in a row. */
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/format.h"
#include "chaos/nemesis/internal.h"
#include "proxy/base/array.h"

struct repetition {
    struct nemesis *nemesis;
    const struct experiment_step *model; /* a step that has run the command */
    struct error *error;
    int code;
};

static struct experiment_step *copy_for_node(const struct repetition *self, size_t node,
                                             uint64_t retry_ns)
{
    const struct experiment *experiment = self->nemesis->setup.experiment;
    const struct experiment_step *model = self->model;
    struct experiment_step *step = memory_allocate(sizeof(*step));
    struct experiment_selector member = {0};
    struct experiment_group group = {0};
    struct text text = {0};
    *step = (struct experiment_step){.action = model->action,
                                     .at_ns = experiment->duration_ns,
                                     .is_final = true,
                                     .within_ns = model->within_ns,
                                     .line = model->line,
                                     .column = model->column};
    memcpy(step->name, model->name, sizeof(step->name));
    for (size_t i = 0; i < model->command.count; i++)
        ARRAY_APPEND(step->command.items, step->command.count,
                     memory_copy_text(model->command.items[i]));
    memcpy(member.name, experiment->cluster.nodes[node], sizeof(member.name));
    ARRAY_APPEND(group.members, group.count, member);
    ARRAY_APPEND(step->groups, step->group_count, group);
    step_format_action(step, &text);
    step->text = text.data;
    step->retry_ns = retry_ns;
    return step;
}

static bool succeeds(struct repetition *self, size_t node, uint64_t retry_ns)
{
    struct nemesis *nemesis = self->nemesis;
    if (self->code < 0 || nemesis->cluster->state(nemesis->context, node) != CLUSTER_RUNNING)
        return false;
    struct experiment_step *step = copy_for_node(self, node, retry_ns);
    self->code = nemesis_play_final_step(
        nemesis, (struct nemesis_record){.step = step, .owned_step = step}, self->error);
    return self->code == 0 && nemesis->records[nemesis->played - 1].proof == NEMESIS_PROVED;
}

/* The node gets as much time as the cluster had to serve again. Returns whether it succeeds. */
static bool insist(struct repetition *self, size_t node)
{
    struct nemesis *nemesis = self->nemesis;
    size_t index = nemesis->played;
    if (succeeds(self, node, nemesis->setup.experiment->audit.within_ns))
        return true;
    if (self->code == 0 && index < nemesis->played)
        nemesis->records[index].is_lasting_failure = true;
    return false;
}

/* Returns the nodes that have tried the command, and sets *proved to those where it has worked. */
static node_set find_tried(const struct repetition *self, node_set *proved)
{
    node_set tried = 0;
    for (size_t i = 0; i < self->nemesis->played; i++) {
        const struct nemesis_record *record = &self->nemesis->records[i];
        if (!step_is_named_command(record->step) ||
            strcmp(record->step->name, self->model->name) != 0)
            continue;
        tried |= record->nodes;
        *proved |= record->proof == NEMESIS_PROVED && !record->is_interrupted ? record->nodes : 0;
    }
    return tried;
}

/* A replay does not have the command's `node`, but only the nodes that were drawn from it. */
static node_set find_allowed(const struct repetition *self, node_set tried, int leader)
{
    const struct nemesis *nemesis = self->nemesis;
    const struct experiment *experiment = nemesis->setup.experiment;
    node_set allowed = tried;
    for (size_t i = 0; i < experiment->command_count; i++)
        if (strcmp(experiment->commands[i].name, self->model->name) == 0)
            allowed = nemesis_preview(
                nemesis, &(struct nemesis_record){.step = &experiment->commands[i]}, leader);
    allowed &= tried | ~experiment->nemesis.spared;
    for (size_t node = 0; node < nemesis->state.count; node++)
        if (!check_belongs(nemesis->state.membership[node]) ||
            nemesis->cluster->state(nemesis->context, node) != CLUSTER_RUNNING)
            allowed &= ~node_set_of(node);
    return allowed;
}

static void repeat_command(struct repetition *self)
{
    const struct experiment *experiment = self->nemesis->setup.experiment;
    int leader =
        experiment->cluster.leader_line ? nemesis_find_leader(self->nemesis) : SELECT_NO_LEADER;
    node_set leading = leader == SELECT_NO_LEADER ? 0 : node_set_of((size_t)leader);
    node_set proved = 0, working = 0;
    node_set allowed = find_allowed(self, find_tried(self, &proved), leader);
    for (node_set left = allowed & proved; left; left &= left - 1)
        node_set_put(&working, node_set_first(left), succeeds(self, node_set_first(left), 0));
    for (node_set left = allowed & ~proved; left && !working; left &= left - 1)
        node_set_put(&working, node_set_first(left), succeeds(self, node_set_first(left), 0));
    /* A replay cannot tell whether its command is meant for a leader that has never tried it. */
    if (!allowed || (!working && leading & ~allowed && !experiment->command_count))
        return;
    if (!working) {
        insist(self, node_set_first((allowed & leading) ?: (allowed & proved) ?: allowed));
        return;
    }
    node_set failing = working == leading ? 0 : allowed & proved & ~working & ~leading;
    while (failing && succeeds(self, node_set_first(working), 0) &&
           insist(self, node_set_first(failing)))
        failing &= failing - 1;
}

int nemesis_repeat_commands(struct nemesis *nemesis, struct error *error)
{
    const struct experiment *experiment = nemesis->setup.experiment;
    struct repetition self = {nemesis, .error = error};
    if (!fault_policy_of(experiment)->demands_full_recovery)
        return 0;
    for (size_t i = 0, count = nemesis->played; i < count && self.code == 0; i++) {
        self.model = nemesis->records[i].step;
        if (!step_is_named_command(self.model) ||
            (experiment->nemesis.is_random && !nemesis->records[i].owned_step) ||
            nemesis_find_attempts(self.model->name, nemesis->records, count).success !=
                &nemesis->records[i])
            continue;
        while (self.code == 0 &&
               nemesis_find_attempts(self.model->name, nemesis->records, count).is_running) {
            self.code = nemesis_supervise(nemesis, NEMESIS_TICK_NS, error);
            nemesis_poll_commands(nemesis, false);
        }
        repeat_command(&self);
    }
    return self.code;
}
