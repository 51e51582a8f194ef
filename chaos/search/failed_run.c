/* The experiment comes from replay.yaml, and what happened in the run comes from journal.json. */
#include "chaos/search/failed_run.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/report/json_fields.h"
#include "chaos/report/upgrade.h"
#include "chaos/run/guest/virtual.h"
#include "chaos/run/guest/virtual_record.h"
#include "chaos/run/images.h"
#include "chaos/run/project.h"
#include "chaos/terminal/terminal.h"
#include "chaos/verdict/causes.h"
#include "chaos/verdict/input.h"
#include "chaos/verdict/result.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/safe_path.h"
#include "proxy/base/text_file.h"

/* An outage is dated by its first request, which may have begun shortly before the fault. */
#define DATING_ERROR_NS (100 * NS_PER_MS)

/* The directory must be the user's own, because replay.yaml has commands that will be run. */
[[nodiscard]]
static int read_journal(const char *path, struct failed_run *run, json_t **journal,
                        struct error *error)
{
    int found = safe_path_find_directory(path, error);
    if (found < 0)
        return found;
    int directory = run->directory_fd = safe_path_open_directory(found, ".", error);
    close(found);
    if (directory < 0) {
        snprintf(error->place, sizeof(error->place), "%s", path);
        return directory;
    }
    int code = report_read_journal(directory, path, journal, error);
    if (code == -ENOENT)
        return error_set_at(error, code, path,
                            "this is not the directory of a run, because it has no journal.json: "
                            "after a search with real processes, name one of its seed-N");
    return code;
}

[[nodiscard]]
static int fetch_images(struct failed_run *run, struct error *error)
{
    struct text changes = {0};
    int code = run_images_fetch(&run->experiment, run->options.file, error);
    run_images_append_changes(&run->experiment, &changes);
    for (char *rest = changes.data; code == 0 && rest && *rest;)
        terminal_print_line(stderr, "sever: warning: %s", strsep(&rest, "\n"));
    text_free(&changes);
    return code;
}

[[nodiscard]]
static int read_replay(const char *path, const char *failed, struct failed_run *run,
                       struct error *error)
{
    const char *file = run->options.file = run->file;
    struct experiment *experiment = &run->experiment;
    const char *name =
        cluster_mode_of(run->options.mode)->runs_in_guest ? VIRTUAL_TIMELINE_FILE : "replay.yaml";
    snprintf(run->file, sizeof(run->file), "%s/%s", path, name);
    int code = text_file_read_beneath(run->directory_fd, path, name, EXPERIMENT_TEXT_MAX,
                                      &run->replay, error);
    if (code == -ENOENT)
        return error_set_at(error, code, path,
                            "there is no %s, which older versions of Sever did not write: "
                            "run the experiment again",
                            name);
    if (code == 0)
        code = project_parse(&run->options, &run->replay, experiment, error);
    run->options.overrides.stack = stack_source(&experiment->stack);
    if (code == 0)
        code = run_virtual_merge_options(experiment, &run->options, error);
    if (code == 0)
        code = run_virtual_check(experiment, &run->options, error);
    if (code == 0 && !cluster_mode_of(run->options.mode)->runs_in_process)
        code = fetch_images(run, error);
    for (size_t i = 0; code == 0 && i < experiment->expectation_count; i++) {
        struct experiment_expectation expectation = experiment->expectations[i];
        if (strcmp(expectation.text, failed) != 0)
            continue;
        experiment->expectations[i] = experiment->expectations[0];
        experiment->expectations[0] = expectation;
        return 0;
    }
    return code < 0 ? code
                    : error_set_at(error, -EINVAL, file,
                                   "it does not expect '%s', which failed in the run", failed);
}

[[nodiscard]]
static int read_exact_replay(const char *path, struct failed_run *run, struct error *error)
{
    struct run_options options = run->options;
    char file[PATH_MAX];
    snprintf(file, sizeof(file), "%s/replay.yaml", path);
    options.file = file;
    return text_file_read_beneath(run->directory_fd, path, "replay.yaml", EXPERIMENT_TEXT_MAX,
                                  &run->exact_text, error)
               ?: project_parse(&options, &run->exact_text, &run->exact, error);
}

static void read_roles(const json_t *changes, struct failed_run *run)
{
    const struct experiment_cluster *cluster = &run->experiment.cluster;
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);
        uint64_t at_ns = number_of(change, "time_ns");
        struct check_role role = {.at_ns = (int64_t)at_ns < 0 ? 0 : at_ns,
                                  .leads = verdict_is_leader(cluster, string_of(change, "role")),
                                  .term = strtoull(string_of(change, "term"), NULL, 10)};
        for (; role.node < cluster->node_count; role.node++)
            if (strcmp(cluster->nodes[role.node], string_of(change, "node")) == 0)
                ARRAY_APPEND(run->roles, run->role_count, role);
    }
}

/* Removes all checks except the first that failed. Another one might fail only because shrinking
 * has removed a fault. The journal lists the checks in the same order as the replay. */
static void keep_failed_check(const json_t *timeline, struct experiment *experiment)
{
    size_t failed = 0, checks = 0, kept = 0;
    for (size_t i = 0; i < json_array_size(timeline); i++) {
        const json_t *step = json_array_get(timeline, i);
        if (strcmp(string_of(step, "proof"), nemesis_proof_name(NEMESIS_VIOLATED)) == 0)
            break;
        failed += json_is_true(json_object_get(step, "is_check"));
    }
    for (size_t i = 0; i < experiment->step_count; i++) {
        if (step_is_check(experiment->steps[i].action) && checks++ != failed)
            experiment_free_step(&experiment->steps[i]);
        else
            experiment->steps[kept++] = experiment->steps[i];
    }
    experiment->step_count = kept;
}

/* The times of a replay leave out the waits of its steps, such as for a sync. The violation's time
 * on its timeline is therefore measured from the last fault before it. */
static void read_clues(const json_t *timeline, struct failed_run *run)
{
    const struct experiment *experiment = &run->experiment;
    struct suspect_clues *clues = &run->clues;
    int64_t violation_ns = run->violation.time_ns;
    for (size_t i = 0, next = 0; i < json_array_size(timeline); i++) {
        const json_t *step = json_array_get(timeline, i);
        if (!json_is_true(json_object_get(step, "is_fault")))
            continue;
        const json_t *acted = json_object_get(step, "acted_ns");
        bool has_times = violation_ns && json_is_integer(acted);
        int64_t since_ns = violation_ns - json_integer_value(acted);
        struct suspect_facts facts = {
            .had_no_effect =
                !strcmp(string_of(step, "proof"), nemesis_proof_name(NEMESIS_UNPROVED)),
            .is_late = has_times && since_ns < -(int64_t)DATING_ERROR_NS,
            .names_nodes = json_is_true(json_object_get(step, "names_nodes"))};
        ARRAY_APPEND(clues->facts, clues->fact_count, facts);
        while (next < experiment->step_count && !suspects_is_fault(&experiment->steps[next]))
            next++;
        if (has_times && !facts.is_late && next < experiment->step_count)
            clues->failure_ns =
                experiment->steps[next].at_ns + (since_ns > 0 ? (uint64_t)since_ns : 0);
        next++;
    }
}

void failed_run_set_violation(struct failed_run *run, const struct result_expectation *entry)
{
    if (!entry || !entry->has_violation)
        return;
    run->has_violation = true;
    run->violation = result_violation_copy(&entry->violation);
    run->clues.failure_ns = entry->violation.time_ns < 0 ? 0 : (uint64_t)entry->violation.time_ns;
}

/* Shrinking has no control runs. If the only named command has failed the original run, however, it
 * is already known to be repeatable. */
static bool breaks_same_command(const struct failed_run *run,
                                const struct result_expectation *entry)
{
    const char *name = NULL;
    for (size_t i = 0; i < run->experiment.step_count; i++) {
        const struct experiment_step *step = &run->experiment.steps[i];
        if (!step_is_named_command(step))
            continue;
        if (name && strcmp(name, step->name) != 0)
            return false;
        name = step->name;
    }
    return strcmp(text_get(&run->violation.kind), "command") == 0 &&
           strcmp(text_get(&entry->violation.kind), "command") == 0;
}

bool failed_run_has_same_cause(const struct failed_run *run, const struct result_expectation *entry)
{
    if (entry && entry->needs_baseline && breaks_same_command(run, entry))
        return true;
    if (!entry || !entry->has_violation || !run->has_violation)
        return entry && entry->has_violation;
    const struct result_violation *own = &run->violation, *other = &entry->violation;
    /* Different assertions end with the same status. A silent crash has no signature. */
    bool is_other_crash = strcmp(text_get(&own->kind), "crash") == 0 && own->signature.length &&
                          other->signature.length &&
                          strcmp(text_get(&own->signature), text_get(&other->signature)) != 0;
    return strcmp(text_get(&other->kind), text_get(&own->kind)) == 0 &&
           other->status == own->status && !is_other_crash;
}

/* In a smaller sample, the operations that any system loses to a fault would be a larger share. The
 * sample may fall by a tenth, because it varies between real runs. */
bool failed_run_is_as_thorough(const struct failed_run *run, const struct result_expectation *entry)
{
    const struct result_violation *other = &entry->violation;
    return other->sample >= run->violation.sample * 9 / 10 &&
           other->blocking_steps <= run->violation.blocking_steps &&
           (other->is_covered || !run->violation.is_covered);
}

int failed_run_read(const char *directory, const char *expectation, struct failed_run *run,
                    struct error *error)
{
    json_t *journal = NULL;
    *run = (struct failed_run){.directory_fd = -1};
    int code = read_journal(directory, run, &journal, error);
    if (code < 0)
        return code;
    const json_t *verdict = json_object_get(journal, "verdict");
    struct run_result result = run_result_decode(verdict);
    const struct result_expectation *failed =
        expectation ? run_result_find_failure(&result, expectation) : causes_find_first(&result);
    run->options.mode = result.is_model     ? CLUSTER_MODE_SIMULATED
                        : result.is_virtual ? CLUSTER_MODE_VIRTUAL
                                            : CLUSTER_MODE_REAL;
    if (result.variations.failures)
        code = error_set_at(error, -EINVAL, directory,
                            "only a variation of this run has failed: shrink %s instead",
                            text_get(&result.variations.directory));
    else if (failed)
        code = read_replay(directory, text_get(&failed->text), run, error);
    else if (expectation)
        code = error_set_at(error, -EINVAL, "--expect",
                            "'%s' did not fail in this run: report.txt lists those that did",
                            expectation);
    else
        code = error_set_at(error, -EINVAL, directory,
                            "the verdict of this run is '%s': only a failed run can be shrunk",
                            string_of(verdict, "verdict"));
    if (code == 0 && result.is_virtual)
        code = read_exact_replay(directory, run, error);
    keep_failed_check(json_object_get(journal, "timeline"), &run->experiment);
    read_roles(json_object_get(journal, "roles"), run);
    run->has_own_faults = json_is_true(json_object_get(journal, "has_own_faults"));
    failed_run_set_violation(run, failed);
    read_clues(json_object_get(journal, "timeline"), run);
    run_result_free(&result);
    upgrade_replay(&run->experiment, journal);
    json_decref(journal);
    return code;
}

void failed_run_free(struct failed_run *run)
{
    if (run->directory_fd >= 0)
        close(run->directory_fd);
    free(run->roles);
    free(run->clues.facts);
    result_violation_free(&run->violation);
    experiment_free(&run->experiment);
    experiment_free(&run->exact);
    text_free(&run->exact_text);
    text_free(&run->replay);
}
