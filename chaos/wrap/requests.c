/* Gives requests to a wrap whose experiment has none. The survey chooses them, as in `sever try`.
 *
 * A load needs its nodes and clients before the cluster is created, so the survey comes first, and
 * the wrap then runs the surveyed experiment. Without a load, only the recorded test gets requests.
 * They are chosen at the end, from what the session has recognized.
 *
 * A stack that has probes is treated in the second way, because only a wait could tell a slow store
 * from one whose client will never work. Its load begins with those probes, and the store's clients
 * join them later (chaos/wrap/clients.c). */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/type.h"
#include "chaos/run/images.h"
#include "chaos/run/key_prefix.h"
#include "chaos/run/store_load.h"
#include "chaos/wrap/internal.h"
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

static struct load_basis describe_load(const struct wrap *wrap, const struct experiment *original,
                                       const struct cluster_facts *facts)
{
    enum loss_use use = has_chosen_load(wrap) ? LOSS_IN_LOAD : LOSS_IN_RECORDED_TEST;
    return (struct load_basis){.loss = loss_decide(use, wrap_find_loss_facts(wrap, facts)),
                               .original = original,
                               .has_load = wrap->options.load,
                               .is_chosen_load = has_chosen_load(wrap),
                               .has_write = wrap->options.checks.write != NULL,
                               .has_check = wrap->options.check != NULL,
                               .is_stack = wrap->source.stack != NULL,
                               .has_own_file = wrap->source.has_own_file};
}

static void print_warnings(const struct cluster_facts *facts)
{
    for (size_t i = 0; i < json_array_size(facts->warnings); i++)
        wrap_print_line("warning: ", "%s", json_text(json_array_get(facts->warnings, i)));
}

/* ---- the load -------------------------------------------------------------------------------- */

[[nodiscard]]
static int use_surveyed(struct wrap *wrap, const struct cluster_facts *facts, struct error *error)
{
    struct run_context *run = &wrap->run;
    struct experiment original = run->experiment; /* The options borrow its stack. */
    struct text surveyed = {0};
    struct error cause = {0};
    const struct load_basis basis = describe_load(wrap, &original, facts);
    recorded_append_surveyed(text_get(&wrap->source.text), facts->sections, &basis, &surveyed);
    text_free(&wrap->source.text);
    wrap->source.text = surveyed;
    if (run->options.extra == original.arguments.items)
        run->options.extra = NULL;
    run->experiment = (struct experiment){0};
    text_clear(&run->text);
    int code = survey_source_parse(&wrap->source, &cause);
    experiment_free(&original);
    if (code < 0) /* A place in the generated text would mislead. */
        return error_set_at(error, code, "--load", "%s", cause.message);
    return run_images_fetch(&run->experiment, wrap->options.file, error);
}

[[nodiscard]]
static int choose_load(struct wrap *wrap, struct error *error)
{
    struct text directory = {0};
    struct cluster_facts facts = {0};
    text_append(&directory, "%s/survey", wrap->run.directory);
    if (wrap->run.experiment.cluster.localhost)
        wrap_print_line("",
                        "Starting the cluster on a copy of your files, to choose the workload.");
    fflush(stdout);
    const struct survey_options options = {
        .cluster = &wrap->options, .directory = directory.data, .knows_all_systems = true};
    int code = survey_run(&options, &facts, error);
    if (code == 0) {
        print_warnings(&facts);
        text_append(&wrap->store.news, "%s%s%s", facts.store.sentence,
                    *facts.store.assumptions ? " " : "", facts.store.assumptions);
        code = use_surveyed(wrap, &facts, error);
    }
    facts_free(&facts);
    text_free(&directory);
    return code;
}

/* The published ports of a stack are probed even if it has no other requests. */
int wrap_requests_prepare(struct wrap *wrap, struct error *error)
{
    const struct experiment *experiment = &wrap->run.experiment;
    bool has_commands = options_have_requests(&wrap->options);
    if (has_commands && wrap->source.has_own_file && has_requests(experiment))
        return error_set_at(
            error, -EINVAL, wrap->options.checks.write ? "--write" : "--check",
            "the file has its own workload or probes: omit this option, or remove them");
    bool has_ports = json_array_size(json_object_get(wrap->source.stack, "published")) > 0;
    bool has_load = !has_commands && (has_requests(experiment) || has_ports);
    if (!wrap->options.load)
        return 0;
    wrap->requests.begins_with_probes = has_load && !wrap->source.has_own_file;
    return has_load ? 0 : choose_load(wrap, error);
}

void wrap_requests_print(const struct wrap *wrap)
{
    const struct experiment *experiment = &wrap->run.experiment;
    const char *prefix = key_prefix_in_use(&experiment->cluster);
    if (wrap->options.load && *prefix)
        wrap_print_line("", "--load reads and writes keys that begin with %s.", prefix);
    if (!wrap->options.load && options_have_requests(&wrap->options))
        wrap_print_line("", "Only the test will send your commands. To send them now, add --load.");
}

/* ---- the test -------------------------------------------------------------------------------- */

[[nodiscard]]
static int use_for_test(struct wrap *wrap, const struct text *text, struct error *error)
{
    const struct experiment *session = &wrap->run.experiment;
    const struct experiment_overrides overrides = {.stack = stack_source(&session->stack),
                                                   .system = session->system_file.source};
    int code = experiment_parse_with(text_get(text), text->length, "", &overrides, NULL,
                                     &wrap->requests.test, error);
    if (code < 0)
        return code;
    wrap->requests.differ_in_test = true;
    text_clear(&wrap->run.text);
    text_append(&wrap->run.text, "%s", text_get(text));
    return 0;
}

[[nodiscard]]
static int add_requests_to_test(struct wrap *wrap, struct error *error)
{
    struct text text = {0};
    struct cluster_facts facts = {0};
    int code = survey_session(&wrap->source, &wrap->store.found, &facts, error);
    if (code < 0)
        return code;
    print_warnings(&facts);
    const struct load_basis basis = describe_load(wrap, &wrap->hooks.written, &facts);
    recorded_append_surveyed(text_get(&wrap->source.text), facts.sections, &basis, &text);
    code = use_for_test(wrap, &text, error);
    text_free(&text);
    facts_free(&facts);
    return code;
}

/* A load that has ended with an error has no cluster any more, and has recognized no store. */
static struct session_end describe_end(const struct wrap *wrap)
{
    const struct store_load *load = wrap->store.load;
    return (struct session_end){
        .section = &wrap->run.experiment.cluster,
        .found = &wrap->store.found,
        .running = wrap->store.found.store_count ? wrap_find_running(wrap) : 0,
        .has_network_fault = wrap->has_network_fault,
        .has_load = wrap->options.load,
        .is_chosen_load = has_chosen_load(wrap),
        .has_write = wrap->options.checks.write != NULL,
        .has_check = wrap->options.check != NULL,
        .has_requests = has_requests(&wrap->hooks.written),
        .has_login = wrap->store.has_login,
        .clients_joined = store_load_prefix(load) != NULL,
        .clients_were_refused = store_load_prefix(load) && store_load_was_refused(load),
        .clients_recovered = store_load_has_recovered(load)};
}

void wrap_requests_choose_test(struct wrap *wrap)
{
    const struct recognized_store *store = draft_choose_store(&wrap->store.found, NULL);
    const struct session_end end = describe_end(wrap);
    struct error error = {0};
    int code = 0;
    if (wrap->requests.differ_in_test)
        return;
    switch (recorded_choose_client(&end)) {
    case RECORDED_STORE_REFUSES:
        wrap_print_line("warning: ", "the test has no client, because %s %s.",
                        cluster_node_name(wrap->cluster, store->obstacle_node), store->obstacle);
        break;
    case RECORDED_GETS_SURVEYED:
        code = add_requests_to_test(wrap, &error);
        break;
    case RECORDED_KEEPS_REQUESTS:
        break;
    }
    if (code < 0)
        wrap_print_line("warning: ", "the test's requests could not be chosen: %s", error.message);
}

void wrap_requests_free(struct wrap *wrap)
{
    if (wrap->requests.differ_in_test)
        experiment_free(&wrap->requests.test);
}
