#include "chaos/search/control.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/type.h"
#include "chaos/experiment/write.h"
#include "chaos/nemesis/cluster.h"
#include "chaos/search/project_view.h"
#include "chaos/search/repeat.h"
#include "chaos/verdict/shortfalls.h"
#include "chaos/verdict/verdict.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

#define BARE_DIRECTORY "control+2"     /* No node can have these names. */
#define VIEW_DIRECTORY ".control+view" /* Test runners do not search hidden directories. */

struct control {
    const struct run_context *context;
    struct private_view *view;
    const struct run_result *failed;
    bool is_bare;
    const char *name;        /* the subdirectory for its files */
    const json_t *left_down; /* It kills these nodes, as the first run did, */
    uint64_t left_down_ns;   /* at this time. */
};

static bool is_command(const struct experiment_step *step)
{
    return step_type_of(step->action)->family == STEP_COMMAND;
}

static const char *name_directory(const struct run_context *context)
{
    const struct experiment_cluster *cluster = &context->experiment.cluster;
    const char *name = "control";
    for (size_t i = 0; i < context->result.suspect_count; i++)
        if (context->result.suspects[i].part == TEST_START)
            name = "rehearsal";
    return nemesis_find_node(cluster, name) < cluster->node_count ? "control+1" : name;
}

void control_prepare(const struct run_context *context, struct verdict_plan *plan,
                     struct private_view *view)
{
    const struct experiment *experiment = &context->experiment;
    plan->is_adopted = cluster_type_of(experiment->cluster.network)->adopts_nodes;
    plan->has_faults = experiment->nemesis.is_random;
    for (size_t i = 0; i < experiment->step_count; i++) {
        const struct experiment_step *step = &experiment->steps[i];
        plan->has_faults |= !is_command(step);
        plan->has_run_steps |= is_command(step) && !step_is_check(step->action);
    }
    if (plan->has_faults || plan->has_run_steps || experiment->startup_ns)
        project_view_prepare(experiment, text_get(&context->text), &context->options, view);
}

/* ---- in the child, which frees nothing ------------------------------------------------------- */

/* The words `writer` and `rest` refer to faults. A step with them that has failed gets the nodes on
 * which it ran, and any other has to go. */
static bool name_nodes(const struct control *control, struct experiment_step *step)
{
    const struct experiment_cluster *cluster = &control->context->experiment.cluster;
    uint64_t nodes = 0;
    if (!step_uses(step, EXPERIMENT_NODE_WRITER) && !step_uses(step, EXPERIMENT_NODE_REST))
        return true;
    for (size_t i = 0; i < control->failed->suspect_count; i++)
        if (control->failed->suspects[i].line == step->line &&
            control->failed->suspects[i].column == step->column)
            nodes |= control->failed->suspects[i].nodes;
    step->groups = memory_allocate_zeroed(1, sizeof(*step->groups));
    for (size_t i = 0; i < cluster->node_count; i++) {
        struct experiment_selector named = {.kind = EXPERIMENT_NODE_NAMED};
        snprintf(named.name, sizeof(named.name), "%s", cluster->nodes[i]);
        if (node_set_has(nodes, i))
            ARRAY_APPEND(step->groups->members, step->groups->count, named);
    }
    return nodes != 0;
}

static void insert_step(struct experiment_step step, struct experiment *copy)
{
    size_t place = copy->step_count;
    ARRAY_APPEND(copy->steps, copy->step_count, step);
    for (; place > 0 && copy->steps[place - 1].at_ns > step.at_ns; place--)
        copy->steps[place] = copy->steps[place - 1];
    copy->steps[place] = step;
}

static void add_kill(const struct control *control, struct experiment *copy)
{
    struct experiment_step step = {.at_ns = control->left_down_ns / NS_PER_MS * NS_PER_MS,
                                   .action = EXPERIMENT_KILL,
                                   .group_count = 1};
    step.at_ns = step.at_ns < copy->duration_ns ? step.at_ns : copy->duration_ns - NS_PER_MS;
    step.groups = memory_allocate_zeroed(1, sizeof(*step.groups));
    for (size_t i = 0; i < json_array_size(control->left_down); i++) {
        struct experiment_selector named = {.kind = EXPERIMENT_NODE_NAMED};
        snprintf(named.name, sizeof(named.name), "%s",
                 json_string_value(json_array_get(control->left_down, i)));
        ARRAY_APPEND(step.groups->members, step.groups->count, named);
    }
    insert_step(step, copy);
}

/* Runs a command of the random nemesis once if it may be impossible to repeat. Like any replay, the
 * control run tries it again at its end. Other nodes may have the roles now. */
static void add_doubted_command(const struct control *control, struct experiment_step step,
                                struct experiment *copy)
{
    const char *node = shortfalls_find_command(control->failed, step.name, &step.at_ns);
    struct experiment_selector member = {.kind = EXPERIMENT_NODE_NAMED};
    if (!node)
        return;
    if (step_uses(&step, EXPERIMENT_NODE_LEADER))
        member.kind = EXPERIMENT_NODE_LEADER;
    else if (step_uses(&step, EXPERIMENT_NODE_FOLLOWER) ||
             step_uses(&step, EXPERIMENT_NODE_FOLLOWERS))
        member.kind = EXPERIMENT_NODE_FOLLOWER;
    else
        snprintf(member.name, sizeof(member.name), "%s", node);
    step.groups = memory_allocate_zeroed(1, sizeof(*step.groups));
    step.group_count = 1;
    ARRAY_APPEND(step.groups->members, step.groups->count, member);
    insert_step(step, copy);
}

[[nodiscard]]
static int write_experiment(const struct control *control, struct text *text, struct error *error)
{
    const struct run_context *context = control->context;
    struct experiment copy = context->experiment;
    copy.startup_ns = copy.step_count = 0;
    copy.steps = NULL;
    copy.virtual.forbids_stalls = true;
    for (size_t i = 0; i < context->experiment.step_count; i++) {
        struct experiment_step step = context->experiment.steps[i];
        if (is_command(&step) && (!control->is_bare || step_is_check(step.action)) &&
            name_nodes(control, &step))
            ARRAY_APPEND(copy.steps, copy.step_count, step);
    }
    for (size_t i = 0; !control->is_bare && i < copy.command_count; i++)
        add_doubted_command(control, copy.commands[i], &copy);
    if (control->left_down)
        add_kill(control, &copy);
    return experiment_write(text_get(&context->text), context->text.length, &copy, NULL, 0, text,
                            error);
}

/* The working directory may change, so the results are named by their absolute path. */
[[nodiscard]]
static int enter_view(const struct control *control, struct run_options *options,
                      struct error *error)
{
    struct text scratch = {0}, out = {0};
    char *file = realpath(options->file, NULL);
    text_append(&scratch, "%s/" VIEW_DIRECTORY, control->context->absolute);
    text_append(&out, "%s/%s", control->context->absolute, control->name);
    int code = private_view_enter(control->view, text_get(&scratch), options->text, error);
    options->out = out.data;
    options->file = (file ? private_view_locate(control->view, file) : NULL) ?: file ?: options->file;
    text_free(&scratch);
    return code;
}

static struct run_result do_run(void *argument)
{
    const struct control *control = argument;
    const struct run_context *context = control->context;
    struct run_options options = context->options;
    struct text text = {0}, out = {0};
    struct run_result result = {0};
    struct error error = {0};
    int code = write_experiment(control, &text, &error);
    if (context->directory)
        text_append(&out, "%s/%s", context->directory, control->name);
    options.text = text_get(&text);
    options.out = out.data;
    options.watch = NULL; /* A try follows only the main run. */
    for (size_t i = 0; !control->is_bare && i < control->failed->expectation_count; i++)
        if (control->failed->expectations[i].needs_baseline)
            shortfalls_add_silent_links(&context->experiment, &control->failed->expectations[i],
                                        &options.silent);
    /* The text has the values of the others. */
    options.overrides = (struct experiment_overrides){.stack = options.overrides.stack};
    if (code == 0 && control->view->count)
        code = enter_view(control, &options, &error);
    if (code < 0) {
        run_result_set_error(&result, error.message);
        result.was_refused = true;
        return result;
    }
    result = run_once(&options);
    result.saw_leftovers = control->view->is_inexact;
    text_clear(&result.directory);
    text_append(&result.directory, "%s", text_get(&out));
    return result;
}

/* ---- in the parent --------------------------------------------------------------------------- */

struct run_result control_run(struct run_context *context, struct private_view *view,
                              const struct run_result *failed, bool is_bare)
{
    struct control control = {context, view, failed, is_bare,
                              .name = is_bare ? BARE_DIRECTORY : name_directory(context)};
    /* Any other question needs a run without faults, which then cannot judge those links. */
    bool has_others = is_bare || verdict_open_suspects(failed);
    const json_t *left_down = shortfalls_find_left_down(failed, &control.left_down_ns, &has_others);
    control.left_down = has_others ? NULL : left_down;
    struct run_result result = repeat_in_child(
        context,
        is_bare ? "running again without the faults and 'run' steps, to check the test itself"
        : control.left_down
            ? "running again without the temporary faults, to check the silent links"
            : "running again without the faults, to check the test itself",
        do_run, &control);
    if (left_down && has_others)
        shortfalls_forget_links(result.baseline);
    repeat_discard(context, VIEW_DIRECTORY);
    repeat_discard(context, BARE_DIRECTORY);
    return result;
}

void control_clean_up(const struct run_context *context)
{
    const json_t *control = context->result.control;
    if (control && !json_is_string(json_object_get(control, "directory")))
        repeat_discard(context, name_directory(context));
}
