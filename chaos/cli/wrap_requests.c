/* Gives requests to a wrap whose experiment has none. The survey chooses them, as in `sever try`.
 *
 * A load needs its nodes and clients before the cluster is created, so the survey comes first, and
 * the wrap then runs the surveyed experiment. Without a load, only the recorded test gets requests.
 * They are chosen at the end, from what the session has recognized.
 *
 * A stack that has probes is treated in the second way, because only a wait could tell a slow store
 * from one whose client will never work. Its load begins with those probes, and the store's clients
 * join them later (wrap_clients.c). */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cli/request_options.h"
#include "chaos/cli/survey_internal.h"
#include "chaos/cluster/local/data_survey.h"
#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/type.h"
#include "chaos/run/images.h"
#include "chaos/run/key_prefix.h"
#include "chaos/run/project.h"
#include "chaos/run/store_load.h"
#include "proxy/base/json_text.h"

static bool has_requests(const struct experiment *experiment)
{
    return experiment_workload_has_clients(&experiment->workload) || experiment->probe_count ||
           workload_type_of(experiment->workload.kind)->runs_command;
}

static bool has_chosen_load(const struct wrap *wrap)
{
    return wrap->options.load && !wrap->requests.begins_with_probes;
}

/* Only a session with a load shows whether asynchronous replicas keep their writes, or whether a
 * store in a lab survives the faults of its disks. The replicas of a stack only get a warning,
 * unless the user has given the writes. */
static bool may_lose_writes(const struct wrap *wrap, const json_t *survey)
{
    const struct wrap_options *options = &wrap->options;
    bool is_asynchronous = json_is_true(json_object_get(survey, "is_asynchronous"));
    if (has_chosen_load(wrap))
        return is_asynchronous && wrap->stack && !options->write;
    if (wrap->stack && !options->write && wrap_clients_may_be_volatile(wrap))
        return true;
    return is_asynchronous || (options->disks && !wrap->run.experiment.cluster.localhost);
}

/* A fault that the user has ended quickly may meet no write, which must not prevent a verdict. */
static json_t *list_expectations(const struct wrap *wrap, const struct experiment *original,
                                 const json_t *survey)
{
    /* Requests that the user has not asked for must not make a verdict unknown, as they would if
     * none is answered before the first fault, or if a node is left down. */
    bool is_unasked = !has_chosen_load(wrap) && !request_options_are_given(&wrap->options);
    json_t *list =
        json_pack("[s+, s+]", has_chosen_load(wrap) && wrap->stack ? OPTIONAL_PREFIX : "",
                  "no node crashes", is_unasked ? OPTIONAL_PREFIX : "", "serves again");
    if (survey_must_keep_writes(survey) && !may_lose_writes(wrap, survey))
        json_array_insert_new(list, 0, json_string(OPTIONAL_PREFIX "no acknowledged write lost"));
    if (has_chosen_load(wrap) && wrap->options.write && !wrap->hooks.has_own_file)
        json_array_append_new(list, json_string(OPTIONAL_PREFIX "all nodes come back"));
    for (size_t i = 0; i < original->expectation_count; i++) {
        const struct experiment_expectation *own = &original->expectations[i];
        const struct expectation_type *type = expectation_type_of(own->kind);
        bool is_listed = type == expectation_type_of(EXPECT_NO_CRASH) ||
                         type == expectation_type_of(EXPECT_SERVES_AGAIN);
        bool is_from_role =
            type->input == INPUT_ROLES && wrap->options.load && !wrap->hooks.has_own_file;
        if (is_from_role)
            json_array_append_new(
                list, json_sprintf(OPTIONAL_PREFIX "%s", optional_skip_prefix(own->text)));
        else if (!is_listed && type->input != INPUT_CHECKS)
            json_array_append_new(list, json_string(own->text));
    }
    return list;
}

/* Appends the original experiment with the surveyed sections, and without its faults. */
static void append_surveyed(const struct wrap *wrap, const struct experiment *original,
                            const json_t *survey, struct text *out)
{
    json_t *file = survey_parse_yaml(text_get(&wrap->text));
    json_t *whole =
        json_pack("{s:i, s:s, s:s, s:O*, s:O*, s:O*, s:o}", "format", EXPERIMENT_FORMAT, "name",
                  original->name, "duration", "1h", "paths", json_object_get(file, "paths"), "seed",
                  json_object_get(file, "seed"), "requires", json_object_get(file, "requires"),
                  "expect", list_expectations(wrap, original, survey));
    json_object_update(whole, json_object_get(survey, "experiment"));
    char *text = memory_must(json_dumps(whole, 0));
    text_append(out, "%s", text);
    free(text);
    json_decref(whole);
    json_decref(file);
}

/* Does the same with the probes of --check as the only requests. */
static void append_only_check(const struct wrap *wrap, const struct experiment *original,
                              const json_t *survey, struct text *out)
{
    json_t *experiment = json_deep_copy(json_object_get(survey, "experiment"));
    json_t *cluster = json_object_get(experiment, "cluster");
    json_t *role = json_object_get(json_object_get(cluster, "client"), "role");
    if (role) {
        json_object_set_new(cluster, "client", json_pack("{s:O}", "role", role));
    } else {
        json_object_del(cluster, "system");
        json_object_del(cluster, "client");
    }
    json_object_set_new(experiment, "workload", json_pack("{s:s}", "side", "all"));
    json_t *reduced = json_pack("{s:o}", "experiment", experiment);
    append_surveyed(wrap, original, reduced, out);
    json_decref(reduced);
}

static void take_findings(struct wrap *wrap, const json_t *survey)
{
    const json_t *warnings = json_object_get(survey, "warnings");
    const json_t *outside = json_array_get(json_object_get(survey, "outside"), 0);
    for (size_t i = 0; i < json_array_size(warnings); i++)
        wrap_print_line("warning: ", "%s", json_text(json_array_get(warnings, i)));
    if (outside && !wrap->requests.real_data)
        wrap->requests.real_data = memory_copy_text(json_text(outside));
}

/* ---- the load -------------------------------------------------------------------------------- */

static int use_surveyed(struct wrap *wrap, const json_t *survey, struct error *error)
{
    struct run_context *run = &wrap->run;
    struct experiment original = run->experiment; /* The options borrow its stack. */
    struct text surveyed = {0};
    struct error cause = {0};
    append_surveyed(wrap, &original, survey, &surveyed);
    if (wrap->options.check)
        append_only_check(wrap, &original, survey, &wrap->requests.without_writes);
    else
        text_append(&wrap->requests.without_writes, "%s", text_get(&wrap->text));
    text_free(&wrap->text);
    wrap->text = surveyed;
    if (run->options.extra == original.arguments.items)
        run->options.extra = NULL;
    run->experiment = (struct experiment){0};
    text_clear(&run->text);
    int code = wrap_parse_text(wrap, &cause);
    experiment_free(&original);
    if (code < 0) /* A place in the generated text would mislead. */
        return error_set_at(error, code, "--load", "%s", cause.message);
    return run_images_fetch(&run->experiment, wrap->options.file, error);
}

static int choose_load(struct wrap *wrap, struct error *error)
{
    struct text directory = {0};
    json_t *survey = NULL;
    text_append(&directory, "%s/survey", wrap->run.directory);
    if (wrap->run.experiment.cluster.localhost)
        wrap_print_line("",
                        "Starting the cluster on a copy of your files, to choose the workload.");
    fflush(stdout);
    const struct survey_options options = {.cluster = &wrap->options, .directory = directory.data};
    int code = survey_run(&options, &survey, error);
    if (code == 0) {
        take_findings(wrap, survey);
        text_append(&wrap->store.news, "%s", json_text_at(survey, "found"));
        code = use_surveyed(wrap, survey, error);
    }
    json_decref(survey);
    text_free(&directory);
    return code;
}

/* The published ports of a stack are probed even if it has no other requests. */
int wrap_requests_prepare(struct wrap *wrap, struct error *error)
{
    const struct experiment *experiment = &wrap->run.experiment;
    bool has_commands = request_options_are_given(&wrap->options);
    if (has_commands && wrap->hooks.has_own_file && has_requests(experiment))
        return error_set_at(
            error, -EINVAL, wrap->options.write ? "--write" : "--check",
            "the file has its own workload or probes: omit this option, or remove them");
    bool has_ports = json_array_size(json_object_get(wrap->stack, "published")) > 0;
    bool has_load = !has_commands && (has_requests(experiment) || has_ports);
    if (!wrap->options.load)
        return 0;
    wrap->requests.begins_with_probes = has_load && !wrap->hooks.has_own_file;
    return has_load ? 0 : choose_load(wrap, error);
}

void wrap_requests_print(const struct wrap *wrap)
{
    const struct experiment *experiment = &wrap->run.experiment;
    const char *prefix = key_prefix_in_use(&experiment->cluster);
    if (wrap->options.load && *prefix)
        wrap_print_line("", "--load reads and writes keys that begin with %s.", prefix);
    if (!wrap->options.load && request_options_are_given(&wrap->options))
        wrap_print_line("", "Only the test will send your commands. To send them now, add --load.");
}

/* ---- the test -------------------------------------------------------------------------------- */

void wrap_requests_find_data(struct wrap *wrap)
{
    if (wrap->requests.real_data || !wrap->run.experiment.cluster.localhost)
        return;
    char *project = project_find_top(&wrap->run.experiment, wrap->run.options.file);
    wrap->requests.real_data = data_survey_find_unprotected(wrap->cluster, project);
    free(project);
}

static int use_for_test(struct wrap *wrap, const struct text *text, struct error *error)
{
    const struct experiment *session = &wrap->run.experiment;
    const struct experiment_overrides overrides = {.stack = stack_source(&session->stack),
                                                   .system = session->system_file.source};
    int code = experiment_parse_with(text_get(text), text->length, "", &overrides, NULL,
                                     &wrap->requests.test, error);
    if (code < 0)
        return code;
    wrap->requests.written = wrap->hooks.written;
    wrap->hooks.written = wrap->requests.test;
    wrap->hooks.has_other_requests = true;
    text_clear(&wrap->run.text);
    text_append(&wrap->run.text, "%s", text_get(text));
    return 0;
}

static bool would_change_real_data(const struct wrap *wrap)
{
    bool only_checks = wrap->options.check && !wrap->options.write;
    return wrap->requests.real_data && !only_checks;
}

static void warn_of_real_data(const struct wrap *wrap)
{
    wrap_print_line("warning: ",
                    "the test sends no writes, because a server keeps data in %s, where Sever "
                    "cannot discard them. Move the data into the project.",
                    wrap->requests.real_data);
}

static int add_requests_to_test(struct wrap *wrap, struct error *error)
{
    struct text text = {0};
    json_t *survey;
    int code = survey_session(wrap, &wrap->store.found, &survey, error);
    if (code < 0)
        return code;
    take_findings(wrap, survey);
    wrap_requests_find_data(wrap);
    if (would_change_real_data(wrap)) {
        warn_of_real_data(wrap);
        if (wrap->options.check)
            append_only_check(wrap, &wrap->hooks.written, survey, &text);
    } else {
        append_surveyed(wrap, &wrap->hooks.written, survey, &text);
    }
    if (text.length)
        code = use_for_test(wrap, &text, error);
    text_free(&text);
    json_decref(survey);
    return code;
}

/* A test with a client needs responses after its last fault to reach a verdict. */
static bool may_end_without_service(const struct wrap *wrap, node_set nodes)
{
    node_set running = 0;
    for (size_t i = 0; i < cluster_node_count(wrap->cluster); i++)
        node_set_put(&running, i, cluster_node_state(wrap->cluster, i) == CLUSTER_RUNNING);
    if (wrap->run.experiment.cluster.localhost)
        return 2 * node_set_count(nodes & running) <= node_set_count(nodes);
    return wrap->has_network_fault || (nodes & ~running);
}

/* An experiment gives the system of a stack a single port. */
static bool has_one_port(const struct recognition *found, const struct recognized_store *store)
{
    for (node_set rest = store->nodes; rest; rest &= rest - 1)
        if (found->ports[node_set_first(rest)] != found->ports[node_set_first(store->nodes)])
            return false;
    return true;
}

/* In a lab, a client would change which nodes vote, unless all of them form the store. The
 * handshake cannot check the login that MongoDB's client takes from an image's settings. */
static bool test_suits_store_client(const struct wrap *wrap, const struct recognized_store *store)
{
    const struct experiment_cluster *section = &wrap->run.experiment.cluster;
    if (may_end_without_service(wrap, store->nodes))
        return false;
    if (section->localhost)
        return !has_requests(&wrap->hooks.written);
    const struct store_load *load = wrap->store.load;
    if (store_load_prefix(load) &&
        (!has_one_port(&wrap->store.found, store) || store_load_was_refused(load)))
        return false;
    /* A store that has a login, other nodes beside it or no declared port must prove itself. */
    bool is_plain = !wrap->store.has_login && section->port_count &&
                    store->nodes == node_set_all(section->node_count);
    return survey_has_driver(store) && (is_plain || store_load_has_recovered(load));
}

void wrap_requests_choose_test(struct wrap *wrap)
{
    struct error error = {0};
    const struct recognized_store *store = survey_choose_store(&wrap->store.found, NULL);
    bool uses_store = store && test_suits_store_client(wrap, store);
    int code = 0;
    if (wrap->hooks.has_other_requests)
        return;
    if (wrap->options.load && would_change_real_data(wrap)) {
        warn_of_real_data(wrap);
        code = use_for_test(wrap, &wrap->requests.without_writes, &error);
    } else if (uses_store && store->obstacle && !request_options_are_given(&wrap->options)) {
        wrap_print_line("warning: ", "the test has no client, because %s %s.",
                        cluster_node_name(wrap->cluster, store->obstacle_node), store->obstacle);
    } else if (!has_chosen_load(wrap) &&
               (uses_store || request_options_are_given(&wrap->options))) {
        code = add_requests_to_test(wrap, &error);
    }
    if (code < 0)
        wrap_print_line("warning: ", "the test's requests could not be chosen: %s", error.message);
}

void wrap_requests_free(struct wrap *wrap)
{
    if (wrap->hooks.has_other_requests) {
        wrap->hooks.written = wrap->requests.written;
        experiment_free(&wrap->requests.test);
    }
    wrap->hooks.has_other_requests = false;
    text_free(&wrap->requests.without_writes);
    free(wrap->requests.real_data);
    wrap->requests.real_data = NULL;
}
