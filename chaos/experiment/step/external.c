#include "chaos/experiment/step/external.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/reader.h"

static struct document_node *add_scalar(struct document *document, const char *text)
{
    struct document_node *node = document_add(document, DOCUMENT_SCALAR);
    node->text = memory_copy_text(text);
    return node;
}

/* Reads a timeline of one step, in a run that is long enough for any fault. */
[[nodiscard]]
static int read_alone(const struct experiment *experiment, struct document *document,
                      struct experiment_step **step, bool *needs_disks, struct error *error)
{
    struct experiment copy = *experiment;
    struct error cause = {0};
    struct document_node *list = document_add(document, DOCUMENT_LIST);
    copy.steps = NULL;
    copy.step_count = copy.startup_ns = 0;
    copy.duration_ns = RULESET_SPAN_NS_MAX;
    document_append(list, document->root);
    int code = experiment_read_timeline(
        &(struct reader){.file = "", .error = &cause, .experiment = &copy}, list);
    *needs_disks = copy.cluster.has_disks;
    if (code == 0) {
        *step = copy.steps;
        return 0;
    }
    if (copy.step_count)
        experiment_free_step(copy.steps);
    free(copy.steps);
    return error_set(error, code, "%s", cause.message);
}

bool step_can_be_written(const struct experiment *experiment, const struct experiment_step *step)
{
    struct experiment_step *read = NULL;
    struct document document = {0};
    struct text text = {0};
    step_format(step, &text);
    bool is_valid = step_ends_by_name(step->action) ||
                    (document_parse(text_get(&text), text.length, "", &document, NULL) == 0 &&
                     read_alone(experiment, &document, &read, &(bool){0}, NULL) == 0);
    if (read)
        experiment_free_step(read);
    free(read);
    document_free(&document);
    text_free(&text);
    return is_valid;
}

/* The timeline knows none of the active names, so it is given `all` instead. */
[[nodiscard]]
static int take_ended_name(struct document *document, char name[RULESET_NAME_MAX],
                           struct error *error)
{
    struct document_node *map = document->root;
    for (size_t i = 0; i < map->count; i += 2) {
        const struct step_type *type = step_type_find(map->items[i]->text);
        const char *text = map->items[i + 1]->text;
        if (!type || !step_ends_by_name(type->action) || !text || !*text || !strcmp(text, "all"))
            continue;
        if (snprintf(name, RULESET_NAME_MAX, "%s", text) >= RULESET_NAME_MAX)
            return error_set(error, -EINVAL, "a name has at most %d bytes", RULESET_NAME_MAX - 1);
        map->items[i + 1] = add_scalar(document, "all");
    }
    return 0;
}

[[nodiscard]]
static int check_keys(const struct document_node *map, struct error *error)
{
    static const char *const refused[] = {"at", "when", "leader", "series"};
    if (!map || map->kind != DOCUMENT_MAP)
        return error_set(error, -EINVAL, "expected a step, such as {\"kill\": \"n1\"}");
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++)
        if (document_get(map, refused[i]))
            return error_set(error, -EINVAL, "the step is played at once, so remove '%s'",
                             refused[i]);
    return 0;
}

[[nodiscard]]
static int check_step(const struct experiment *experiment, const struct experiment_step *step,
                      bool needs_disks, struct error *error)
{
    if (step->command.count)
        return error_set(error, -EINVAL,
                         "a step that is sent to a running cluster cannot have a command: run it "
                         "with severctl lab exec");
    if (step->awaits_service || step->awaited_writes)
        return error_set(error, -EINVAL, "'until: %s' works only in a timeline",
                         step_name_until(step));
    if (needs_disks && !experiment->cluster.has_disks)
        return error_set(error, -EINVAL, STEP_DISKS_ADVICE);
    return 0;
}

int step_read_external(const struct experiment *experiment, const char *text,
                       struct experiment_step **out, struct error *error)
{
    struct experiment_step *step = NULL;
    struct document document = {0};
    char ended[RULESET_NAME_MAX] = "";
    bool needs_disks = false;
    int code = document_parse(text, strlen(text), "step", &document, error);
    code = code ?: check_keys(document.root, error);
    code = code ?: take_ended_name(&document, ended, error);
    if (code == 0) {
        document_append(document.root, add_scalar(&document, "at"));
        document_append(document.root, add_scalar(&document, "0s"));
        code = read_alone(experiment, &document, &step, &needs_disks, error);
    }
    if (step && !document_get(document.root, "name"))
        memcpy(step->name, ended, sizeof(step->name));
    document_free(&document);
    if (!step)
        return code;
    step->line = step->column = 0;
    code = check_step(experiment, step, needs_disks, error);
    if (code == 0) {
        *out = step;
        return 0;
    }
    experiment_free_step(step);
    free(step);
    return code;
}
