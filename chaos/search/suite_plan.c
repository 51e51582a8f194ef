/* This file turns paths into tests. A file that is named on the command line must be an experiment.
 * A YAML file in a directory is one if it has an experiment's keys, so a mistake elsewhere in it is
 * reported and can't make the test disappear. */
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cluster/validate.h"
#include "chaos/experiment/document.h"
#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/variables.h"
#include "chaos/process/results_name.h"
#include "chaos/run/context.h"
#include "chaos/run/directory.h"
#include "chaos/run/guest/virtual.h"
#include "chaos/run/images.h"
#include "chaos/run/project.h"
#include "chaos/search/children.h"
#include "chaos/search/suite.h"
#include "chaos/search/variations.h"
#include "chaos/sim/sim.h"
#include "chaos/terminal/signals.h"
#include "proxy/base/array.h"
#include "proxy/base/text_file.h"

/* Files that are not experiments, such as lock files, may be larger than an experiment. */
enum { OTHER_YAML_MAX = 64 * EXPERIMENT_TEXT_MAX };

struct plan {
    const struct suite_options *options;
    struct suite *suite;
    struct stat *seen; /* the files and directories that have been visited */
    size_t seen_count;
    bool declared[EXPERIMENT_VARS_MAX]; /* Some file has a variable for this --set. */
};

/* Adds a test that will not be run. */
static void add_unrun(struct plan *plan, struct suite_test test, enum suite_result result,
                      const struct error *why)
{
    char reason[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    test.result = result;
    test.reason = memory_copy_text(error_text(why, reason, sizeof(reason)));
    ARRAY_APPEND(plan->suite->tests, plan->suite->count, test);
}

static void add_path_result(struct plan *plan, const char *path, enum suite_result result,
                            const struct error *why)
{
    char reason[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    error_text(why, reason, sizeof(reason));
    for (size_t i = 0; i < plan->suite->count; i++) { /* All combinations may have this mistake. */
        const struct suite_test *other = &plan->suite->tests[i];
        if (other->reason && !strcmp(other->label, path) && !strcmp(other->reason, reason))
            return;
    }
    struct suite_test test = {.file = memory_copy_text(path), .label = memory_copy_text(path)};
    add_unrun(plan, test, result, why);
}

static bool has_expectation(const struct experiment *experiment, const char *text)
{
    for (size_t i = 0; i < experiment->expectation_count; i++)
        if (optional_is_named(experiment->expectations[i].text, text))
            return true;
    return false;
}

[[nodiscard]]
static int validate(const struct run_context *context, struct error *error)
{
    char *directory = NULL, *recorded = context->experiment.file_directory;
    int code = recorded ? 0 : directory_of_file(context->options.file, &directory, error);
    if (code == 0)
        code = cluster_validate(&context->experiment, recorded ? recorded : directory, error);
    free(directory);
    return code;
}

[[nodiscard]]
static int check_programs(const struct plan *plan, const struct run_context *context,
                          struct error *error)
{
    if (plan->options->only_validates)
        return validate(context, error);
    if (cluster_mode_of(context->options.mode)->runs_in_process)
        return sim_check(&(struct sim_setup){.experiment = &context->experiment}, error);
    return suite_check_requirements(&context->experiment, context->options.file, error);
}

[[nodiscard]]
static int check_later_seed(const struct plan *plan, const struct run_context *first, uint64_t seed,
                            struct error *error)
{
    struct run_context later = {.options = first->options};
    later.options.seed = seed;
    later.options.has_seed = later.options.is_child = true;
    later.options.overrides.stack = stack_source(&first->experiment.stack);
    later.options.text = text_get(&first->text);
    text_append(&later.text, "%s", later.options.text);
    int code = project_parse(&later.options, &later.text, &later.experiment, error);
    code = code ?: run_context_check(&later, NULL, error);
    code = code ?: check_programs(plan, &later, error);
    experiment_free(&later.experiment);
    text_free(&later.text);
    return code;
}

/* A drawn value may name a program, so each seed that is the first to draw a value is checked.
 * The test may be skipped only if they all agree, because the others might have failed. */
[[nodiscard]]
static int check_seeds(const struct plan *plan, const struct run_context *context,
                       struct error *error)
{
    const struct experiment *experiment = &context->experiment;
    uint64_t count = plan->options->only_validates ? SUITE_SEEDS_MAX : plan->options->seeds;
    bool seen[EXPERIMENT_VARS_MAX][VARIABLES_VALUES_MAX] = {0};
    int code = check_programs(plan, context, error);
    struct error unused = {0}, *later_error = code ? &unused : error;
    for (uint64_t i = 0; i < count; i++) {
        bool is_new = false;
        for (size_t k = 0; k < experiment->draw_count; k++) {
            size_t index = variables_draw_index(&experiment->draws[k], experiment->seed + i);
            is_new |= !seen[k][index];
            seen[k][index] = true;
        }
        if (is_new && i > 0 &&
            check_later_seed(plan, context, experiment->seed + i, later_error) != code)
            return -EINVAL;
    }
    return code;
}

/* Returns SUITE_PASS if the experiment can be run here, and otherwise the result that it gets. */
[[nodiscard]]
static enum suite_result check(const struct plan *plan, struct run_context *context,
                               struct error *error)
{
    const struct run_options *options = &context->options;
    const struct experiment *experiment = &context->experiment;
    if (run_context_check(context, NULL, error) < 0)
        return SUITE_CANNOT_RUN;
    if (plan->options->seeds && experiment->seed > INT64_MAX - (plan->options->seeds - 1)) {
        error_set(error, -EINVAL, "the seeds exceed the largest seed: use a lower --seed");
        return SUITE_CANNOT_RUN;
    }
    for (size_t i = 0; i < experiment->expected.failures.count; i++) {
        const char *failure = experiment->expected.failures.items[i];
        if (has_expectation(experiment, failure))
            continue;
        error_set_at(error, -EINVAL, "expected",
                     "'%.200s' is not in the list 'expect': copy the expectation exactly", failure);
        return SUITE_CANNOT_RUN;
    }
    if (run_virtual_check(experiment, options, error) < 0)
        return cluster_mode_of(options->mode)->runs_in_guest &&
                       cluster_type_of(experiment->cluster.network)->adopts_nodes
                   ? SUITE_SKIPPED
                   : SUITE_CANNOT_RUN;
    run_context_warn_of_size(context);
    if (plan->options->only_validates)
        return check_seeds(plan, context, error) < 0 ? SUITE_CANNOT_RUN : SUITE_PASS;
    bool runs_in_process = cluster_mode_of(options->mode)->runs_in_process;
    if (cluster_type_of(experiment->cluster.network)->runs_in_pod && !runs_in_process &&
        !plan->options->allows_kubernetes) {
        error_set(error, -EPERM,
                  "it injects faults into a Kubernetes cluster: add --kubernetes to allow that");
        return SUITE_SKIPPED;
    }
    int code = check_seeds(plan, context, error);
    if (code == 0 && !runs_in_process &&
        run_images_fetch(&context->experiment, options->file, error) < 0)
        return SUITE_CANNOT_RUN;
    if (code == 0)
        return SUITE_PASS;
    return code == (runs_in_process ? -EOPNOTSUPP : -ENOENT) ? SUITE_SKIPPED : SUITE_CANNOT_RUN;
}

static void add_test(struct plan *plan, struct run_context *context, size_t first_of_file)
{
    const struct experiment *experiment = &context->experiment;
    struct suite *suite = plan->suite;
    struct text label = {0};
    struct error error = {0};
    text_append(&label, "%s", context->options.file);
    for (size_t i = 0; i < experiment->assignments.count - experiment->draw_count; i++) {
        text_append(&label, " ");
        report_append_shell_word(&label, experiment->assignments.items[i]);
    }
    for (size_t i = first_of_file; i < suite->count; i++) {
        if (strcmp(suite->tests[i].label, label.data) == 0) { /* --set has made them equal. */
            text_free(&label);
            return;
        }
    }
    unsigned variations = variations_count(experiment, &context->options);
    bool runs_in_process = cluster_mode_of(context->options.mode)->runs_in_process;
    uint64_t timeout_ns = runs_in_process ? 0 : CHILDREN_NO_LIMIT; /* See single_run_as_child. */
    for (uint64_t i = 0; runs_in_process && i < (plan->options->seeds ?: SUITE_SEARCH_SEEDS); i++) {
        uint64_t seed_ns = run_context_timeout_ns(context, experiment->seed + i);
        timeout_ns = seed_ns > timeout_ns ? seed_ns : timeout_ns;
    }
    struct suite_test test = {
        .file = memory_copy_text(context->options.file),
        .label = label.data,
        .overrides = context->options.overrides,
        .first_seed = experiment->seed,
        .timeout_ns = timeout_ns,
        .draws_faults = fault_policy_of(experiment)->seed_draws_faults && !variations,
        .is_shrunk = strstr(text_get(&context->text), FORMAT_SHRUNK_HEADER) != NULL,
        .exclusive = cluster_type_of(experiment->cluster.network)->adopts_nodes};
    enum suite_result result = check(plan, context, &error);
    if (result != SUITE_PASS) {
        add_unrun(plan, test, result, &error);
        return;
    }
    test.expected = experiment->expected;
    context->experiment.expected = (struct experiment_expected){0};
    test.draws = experiment->draws;
    test.draw_count = experiment->draw_count;
    context->experiment.draws = NULL;
    context->experiment.draw_count = 0;
    test.run_count = plan->options->seeds ? plan->options->seeds : 1;
    test.runs = memory_allocate_zeroed(test.run_count, sizeof(*test.runs));
    ARRAY_APPEND(suite->tests, suite->count, test);
}

/* Adds a test for each combination of the matrix, with the --set options that apply to the file. */
static void add_experiment(struct plan *plan, const char *path, const struct text *text,
                           const struct document *document)
{
    const struct experiment_overrides *given = &plan->options->run.overrides;
    struct run_context context = {.options = plan->options->run};
    struct experiment_overrides *own = &context.options.overrides;
    context.options.file = path;
    own->assignment_count = 0;
    for (size_t i = 0; i < given->assignment_count; i++) {
        if (!variables_declare(document, given->assignments[i]))
            continue;
        own->assignments[own->assignment_count++] = given->assignments[i];
        plan->declared[i] = true;
    }
    size_t count = variables_count_combinations(document), first = plan->suite->count;
    for (; own->combination < count; own->combination++) {
        struct error error = {0};
        text_append_bytes(&context.text, text_get(text), text->length);
        int code = project_parse(&context.options, &context.text, &context.experiment, &error);
        context.options.mode = plan->options->run.mode;
        context.options.virtual = plan->options->run.virtual;
        if (code == 0)
            code = run_virtual_merge_options(&context.experiment, &context.options, &error);
        if (context.options.has_seed)
            context.experiment.seed = context.options.seed;
        if (code < 0)
            add_path_result(plan, path, SUITE_CANNOT_RUN, &error);
        else
            add_test(plan, &context, first);
        text_free(&context.text);
        experiment_free(&context.experiment);
    }
}

/* Looks for a top-level key. A text that can't be parsed has no tree, so it is searched for the key
 * at the start of a line. `expect` may be anywhere if the text also mentions a cluster. */
static bool has_key(const struct document *document, const struct text *text, const char *key)
{
    if (document->root)
        return document_get(document->root, key) != NULL;
    const char *begin = text_get(text), *end = begin + text->length;
    bool anywhere = strcmp(key, "expect") == 0 && memmem(begin, text->length, "cluster", 7);
    for (const char *at = begin; (at = memmem(at, (size_t)(end - at), key, strlen(key))); at++) {
        const char *after = at + strlen(key);
        if (after[strspn(after, "\"' ")] == ':' && (anywhere || at == begin || at[-1] == '\n'))
            return true;
    }
    return false;
}

/* Test data often has a key `expect` too, but rarely with a list of sentences. */
static bool has_expectations(const struct document *document, const struct text *text)
{
    if (!document->root || has_key(document, text, "cluster"))
        return has_key(document, text, "expect");
    const struct document_node *list = document_get(document->root, "expect");
    return list && list->kind == DOCUMENT_LIST && list->count &&
           list->items[0]->kind == DOCUMENT_SCALAR;
}

static void add_file(struct plan *plan, const char *path, bool named)
{
    struct text text = {0};
    struct document document = {0};
    struct error error = {0};
    if (text_file_read(path, OTHER_YAML_MAX, &text, &error) < 0) {
        add_path_result(plan, path, SUITE_CANNOT_RUN, &error);
        text_free(&text);
        return;
    }
    if (text.length <= EXPERIMENT_TEXT_MAX)
        (void)document_parse(text_get(&text), text.length, path, &document, &error);
    if (named || has_key(&document, &text, "workload") || has_expectations(&document, &text) ||
        has_key(&document, &text, "timeline") || has_key(&document, &text, "nemesis") ||
        (has_key(&document, &text, "cluster") && has_key(&document, &text, "duration"))) {
        add_experiment(plan, path, &text, &document);
    } else {
        error_set(&error, -EINVAL, "this file is not an experiment");
        add_path_result(plan, path, SUITE_IGNORED, &error);
    }
    document_free(&document);
    text_free(&text);
}

static bool is_first_visit(struct plan *plan, const struct stat *status)
{
    for (size_t i = 0; i < plan->seen_count; i++)
        if (plan->seen[i].st_dev == status->st_dev && plan->seen[i].st_ino == status->st_ino)
            return false;
    ARRAY_APPEND(plan->seen, plan->seen_count, *status);
    return true;
}

/* Other tools write some of these files too, so one of them alone is not enough. */
static bool holds_results(const char *directory)
{
    return directory_holds(directory, "junit.xml") &&
           (directory_holds(directory, "journal.json") || directory_holds(directory, "suite.json"));
}

static int is_candidate(const struct dirent *entry)
{
    const char *name = entry->d_name;
    return strcmp(name, ".") != 0 && strcmp(name, "..") != 0 && strcmp(name, ".git") != 0 &&
           !results_name_matches(name);
}

/* `name` is the path's last part, or NULL for a path from the command line. */
/* NOLINTNEXTLINE(misc-no-recursion): The length of a path limits the depth. */
static void add_path(struct plan *plan, const char *path, const char *name)
{
    const char *dot = name ? strrchr(name, '.') : NULL;
    bool wanted = !name || (dot && (strcmp(dot, ".yaml") == 0 || strcmp(dot, ".yml") == 0));
    struct dirent **entries = NULL;
    struct error error = {0};
    struct stat status;
    int count = 0;
    if ((wanted ? stat(path, &status) : lstat(path, &status)) < 0) {
        error_set(&error, -errno, "%s", strerror(errno));
    } else if (S_ISDIR(status.st_mode)) {
        if (is_first_visit(plan, &status) && !(name && holds_results(path)) &&
            (count = scandir(path, &entries, is_candidate, alphasort)) < 0)
            error_set(&error, -errno, "%s", strerror(errno));
    } else if (wanted && !S_ISREG(status.st_mode)) {
        error_set(&error, -EINVAL, "this is not a regular file");
    } else if (wanted && is_first_visit(plan, &status)) {
        add_file(plan, path, !name || (dot - name == 10 && strncmp(name, "experiment", 10) == 0));
    }
    if (error.code)
        add_path_result(plan, path, SUITE_CANNOT_RUN, &error);
    for (int i = 0; i < count; i++) {
        struct text below = {0};
        text_append(&below, "%s%s%s", path, path[strlen(path) - 1] == '/' ? "" : "/",
                    entries[i]->d_name);
        if (!signals_count())
            add_path(plan, text_get(&below), entries[i]->d_name);
        text_free(&below);
        free(entries[i]);
    }
    free(entries);
}

int suite_plan(const struct suite_options *options, struct suite *suite, struct error *error)
{
    const struct experiment_overrides *given = &options->run.overrides;
    struct plan plan = {.options = options, .suite = suite};
    for (size_t i = 0; i < options->path_count; i++)
        add_path(&plan, options->paths[i], NULL);
    free(plan.seen);
    if (signals_count())
        return error_set(error, -ECANCELED, "interrupted before any experiment was run");
    for (size_t i = 0; i < given->assignment_count; i++)
        if (!plan.declared[i])
            return error_set_at(error, -EINVAL, "--set",
                                "no readable experiment has a variable for '%.60s': write "
                                "NAME=VALUE with a name from 'vars' or 'matrix'",
                                given->assignments[i]);
    return 0;
}
