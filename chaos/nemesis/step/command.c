/* The steps `run` and `check`. Such a step is done as soon as its commands have started, so it
 * holds back no other step. Its proof stays pending until all of them have ended.
 *
 * A fault during maintenance is often an experiment's purpose. A `run` that fails after a later
 * fault has begun therefore counts as interrupted. That fault may be on any node, because the
 * command may depend on a leader or a quorum. The control run shows whether it fails by itself. */
#include <assert.h>
#include <errno.h>

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/spans.h"
#include "chaos/nemesis/step/play.h"

[[nodiscard]]
static int start_commands(struct play *play, struct error *error)
{
    struct nemesis *nemesis = play->nemesis;
    struct nemesis_record *record = play->record;
    int leader = play->view.leader;
    const char *name =
        leader == SELECT_NO_LEADER ? "" : nemesis->setup.experiment->cluster.nodes[leader];
    record->proof = NEMESIS_PENDING;
    for (size_t i = 0; i <= CLUSTER_HOST; i++) {
        if (i == CLUSTER_HOST ? record->step->group_count > 0 : !node_set_has(record->nodes, i))
            continue;
        int code = nemesis->cluster->start_command(nemesis->context, record->step, i, name, error);
        if (code < 0)
            return code;
        record->commands |= node_set_of(i);
        nemesis->command_count++;
    }
    return 0;
}

/* Returns the first fault that was played after this `run` step, or NULL. */
static const struct nemesis_record *find_interruption(const struct nemesis *nemesis, size_t index)
{
    if (step_is_check(nemesis->records[index].step->action))
        return NULL;
    for (size_t i = index + 1; i < nemesis->record_count; i++) {
        const struct nemesis_record *later = &nemesis->records[i];
        enum experiment_action action = later->step->action;
        if (later->played_ns && !later->is_skipped && !later->is_automatic &&
            step_type_of(action)->family != STEP_COMMAND &&
            (!step_ends_fault(later->step) || step_starts_nodes(action)))
            return later;
    }
    return NULL;
}

/* A named command may also begin during a fault. Returns the latest such fault, or NULL. */
static const struct nemesis_record *find_active_fault(const struct nemesis *nemesis, size_t index)
{
    const struct experiment_step *step = nemesis->records[index].step;
    for (size_t i = index; step_is_named_command(step) && i-- > 0;) {
        const struct nemesis_record *earlier = &nemesis->records[i];
        if (earlier->is_skipped || !step_lasts(earlier->step))
            continue;
        for (size_t node = 0; node < nemesis->state.count; node++)
            if ((step_changes_network(earlier->step->action) ||
                 node_set_has(earlier->nodes, node)) &&
                spans_find_end(nemesis->records, index, i, node) == HISTORY_NEVER)
                return earlier;
    }
    return NULL;
}

/* Excuses a command that has not succeeded, and returns true, if a fault has interrupted it. */
static bool excuse(struct nemesis *nemesis, size_t index, bool is_last, const char *failure)
{
    const struct nemesis_record *fault =
        find_interruption(nemesis, index) ?: find_active_fault(nemesis, index);
    struct text evidence = {0};
    if (!fault || nemesis->records[index].step->is_final)
        return false;
    text_append(&evidence, "after '%s': %s", fault->step->text, failure);
    nemesis->records[index].is_interrupted = true;
    nemesis_add_evidence(nemesis, index, is_last ? NEMESIS_PROVED : NEMESIS_PENDING,
                         text_get(&evidence));
    text_free(&evidence);
    return true;
}

/* A step keeps the evidence of its first failure. */
static void poll_command(struct nemesis *nemesis, size_t index, size_t node)
{
    struct nemesis_record *record = &nemesis->records[index];
    struct text evidence = {0};
    int code = nemesis->cluster->poll_command(nemesis->context, record->step, node, &evidence);
    record->needed_extra_time |= code > 0;
    if (code != -EAGAIN) {
        record->commands &= ~node_set_of(node);
        assert(nemesis->command_count > 0);
        nemesis->command_count--;
    }
    if (code == -ECHILD && record->proof == NEMESIS_PENDING &&
        step_is_check(record->step->action)) {
        record->failed_on = node;
        record->output =
            memory_copy_text(nemesis->cluster->command_log(nemesis->context, record->step, node));
        record->status = nemesis->cluster->command_status(nemesis->context, record->step, node,
                                                          &record->is_silent);
    }
    if (code >= 0 && nemesis->cluster->find_responders)
        record->responders |=
            nemesis->cluster->find_responders(nemesis->context, record->step, node);
    bool is_excused = (code == -ECHILD || code == -EINTR) && record->proof == NEMESIS_PENDING &&
                      excuse(nemesis, index, !record->commands, text_get(&evidence));
    if (code < 0 && code != -EAGAIN && !is_excused && record->proof == NEMESIS_PENDING)
        nemesis_set_proof(nemesis, index, record->output ? NEMESIS_VIOLATED : NEMESIS_UNPROVED,
                          text_get(&evidence));
    else if (code >= 0 && record->proof == NEMESIS_PENDING)
        nemesis_add_evidence(nemesis, index, record->commands ? NEMESIS_PENDING : NEMESIS_PROVED,
                             text_get(&evidence));
    text_free(&evidence);
}

void nemesis_poll_commands(struct nemesis *nemesis, bool last)
{
    static const char unfinished[] = "the command did not finish before the run ended";
    for (size_t index = 0; nemesis->command_count && index < nemesis->record_count; index++) {
        for (size_t i = 0; nemesis->records[index].commands && i <= CLUSTER_HOST; i++)
            if (node_set_has(nemesis->records[index].commands, i))
                poll_command(nemesis, index, i);
        if (last && nemesis->records[index].commands &&
            nemesis->records[index].proof == NEMESIS_PENDING &&
            !excuse(nemesis, index, true, unfinished))
            nemesis_set_proof(nemesis, index, NEMESIS_UNPROVED, unfinished);
    }
}

bool nemesis_is_checking(const struct nemesis *nemesis)
{
    for (size_t i = 0; nemesis->command_count && i < nemesis->played; i++)
        if (nemesis->records[i].commands && step_is_check(nemesis->records[i].step->action))
            return true;
    return false;
}

bool nemesis_expects_command(const struct nemesis *nemesis, uint64_t within_ns)
{
    uint64_t until_ns = nemesis_timeline_ns(nemesis) + within_ns;
    for (size_t i = 0; i < nemesis->record_count; i++) {
        const struct experiment_step *step = nemesis->records[i].step;
        if (step->at_ns > until_ns && step->at_ns <= until_ns + step->when.early_ns)
            until_ns = step->at_ns; /* The steps with this time follow a trigger that is early. */
        if (step_is_own_command(step) && !step->is_final &&
            (i < nemesis->played ? nemesis->records[i].commands != 0 : step->at_ns <= until_ns))
            return true;
    }
    return false;
}

static bool supports_checks(const struct nemesis *nemesis)
{
    return nemesis->cluster->command_log != NULL;
}

static bool is_supported(const struct nemesis *nemesis)
{
    return nemesis->cluster->start_command != NULL;
}

static void introduce(const struct experiment_step *step, struct text *out)
{
    text_append(out, "%s %s on %s", step_action_name(step->action), step->command.items[0],
                step->group_count ? "" : "the host");
}

const struct step_player step_player_run = {
    .is_supported = is_supported, .introduce = introduce, .play = start_commands};
const struct step_player step_player_check = {
    .is_supported = supports_checks, .introduce = introduce, .play = start_commands};
