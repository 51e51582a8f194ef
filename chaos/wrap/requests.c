/* Gives requests to a wrap whose experiment has none. The survey chooses them, as in `sever try`.
 *
 * A load needs its nodes and clients before the cluster is created, so the survey comes first, and
 * the wrap then runs the surveyed experiment. Without a load, only the recorded test gets requests.
 * They are chosen at the end, from what the session has recognized.
 *
 * A stack with probes has a load already. It gets clients only if the survey finds that it is one
 * store, and otherwise runs as it is. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/type.h"
#include "chaos/run/images.h"
#include "chaos/run/key_prefix.h"
#include "chaos/wrap/internal.h"
#include "proxy/base/json_text.h"

static bool has_requests(const struct experiment *experiment)
{
    return experiment_workload_has_clients(&experiment->workload) || experiment->probe_count ||
           workload_type_of(experiment->workload.kind)->runs_command;
}

static bool has_chosen_load(const struct wrap *wrap)
{
    return wrap->options.load && !wrap->requests.has_only_probes;
}

static enum loss_rule decide_loss(const struct wrap *wrap, const struct cluster_facts *facts)
{
    bool is_only_load = has_chosen_load(wrap) && !wrap->hooks.excuses_losses;
    unsigned flags = loss_facts_of(facts);
    if (wrap->source.stack && !wrap->options.checks.write)
        flags |= LOSS_STACK_CLIENT;
    if (wrap->options.disks && !wrap->run.experiment.cluster.localhost)
        flags |= LOSS_LAB_DISKS;
    return loss_decide(is_only_load ? LOSS_IN_LOAD : LOSS_IN_RECORDED_TEST, flags);
}

static struct load_basis describe_load(const struct wrap *wrap, const struct experiment *original,
                                       const struct cluster_facts *facts)
{
    return (struct load_basis){.loss = decide_loss(wrap, facts),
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

static bool has_one_port(const struct store_facts *store)
{
    uint16_t port = 0;
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++) {
        if (port && store->ports[i] && store->ports[i] != port)
            return false;
        port = port ?: store->ports[i];
    }
    return true;
}

/* A file gives the system of a stack a single port. */
[[nodiscard]]
static int use_whole_store(struct wrap *wrap, const struct cluster_facts *facts,
                           struct error *error)
{
    const struct store_facts *store = &facts->store;
    wrap->requests.has_only_probes = false;
    wrap->hooks.excuses_losses = true;
    wrap->hooks.may_evict = store->may_evict;
    wrap->hooks.loss_window_ns = store->loss_window_ns;
    if (!has_one_port(store))
        text_append(&wrap->requests.without_clients, "%s", text_get(&wrap->run.text));
    int code = use_surveyed(wrap, facts, error);
    memcpy(wrap->run.experiment.workload.node_ports, store->ports, sizeof(store->ports));
    return code;
}

[[nodiscard]]
static int choose_load(struct wrap *wrap, struct error *error)
{
    [[gnu::cleanup(text_free)]] struct text directory = {};
    [[gnu::cleanup(facts_free)]] struct cluster_facts facts = {};
    bool has_probes = wrap->requests.has_only_probes;
    text_append(&directory, "%s/survey", wrap->run.directory);
    if (wrap->run.experiment.cluster.localhost || has_probes)
        wrap_print_line("", "Starting the %s on a copy of your files, to choose the workload.",
                        has_probes ? "stack" : "cluster");
    fflush(stdout);
    const struct survey_options options = {.cluster = &wrap->options,
                                           .directory = directory.data,
                                           .knows_all_systems = !has_probes,
                                           .needs_whole_store = has_probes};
    int code = survey_run(&options, &facts, error);
    if (code < 0 && code != -ECANCELED && has_probes) {
        wrap_print_line("", "--load sends only the stack's probes, because %.*s.",
                        (int)strcspn(error->message, "\n"), error->message);
        wrap->requests.was_refused = true;
        *error = (struct error){};
        return 0;
    }
    if (code < 0)
        return code;
    print_warnings(&facts);
    text_append(&wrap->store.news, "%s%s%s", facts.store.sentence,
                *facts.store.assumptions ? " " : "", facts.store.assumptions);
    return has_probes ? use_whole_store(wrap, &facts, error) : use_surveyed(wrap, &facts, error);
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
    wrap->requests.has_only_probes = has_load && !wrap->source.has_own_file;
    bool may_get_clients = wrap->requests.has_only_probes && wrap->source.stack &&
                           !wrap->options.role && /* A store's client would replace that. */
                           survey_may_be_whole_store(&wrap->source);
    return has_load && !may_get_clients ? 0 : choose_load(wrap, error);
}

void wrap_requests_begin(struct wrap *wrap)
{
    if (!wrap->hooks.excuses_losses)
        return;
    key_prefix_make_schema(&wrap->run.experiment.cluster);
    survey_forget_database();
}

void wrap_requests_print(const struct wrap *wrap)
{
    const struct experiment *experiment = &wrap->run.experiment;
    const char *prefix = key_prefix_in_use(&experiment->cluster);
    int length = (int)strcspn(prefix, ".");
    if (wrap->options.load && *prefix)
        wrap_print_line("", "--load reads and writes %s %.*s.",
                        prefix[length] ? "a table in the schema" : "keys that begin with", length,
                        prefix);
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
    return (struct session_end){.section = &wrap->run.experiment.cluster,
                                .found = &wrap->store.found,
                                .running =
                                    wrap->store.found.store_count ? wrap_find_running(wrap) : 0,
                                .has_network_fault = wrap->has_network_fault,
                                .has_load = wrap->options.load,
                                .is_chosen_load = has_chosen_load(wrap),
                                .has_write = wrap->options.checks.write != NULL,
                                .has_check = wrap->options.check != NULL,
                                .has_requests = has_requests(&wrap->hooks.written),
                                .has_login = wrap->store.logins > 0,
                                .has_refused = wrap->requests.was_refused};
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
        if (wrap->requests.without_clients.length)
            code = use_for_test(wrap, &wrap->requests.without_clients, &error);
        break;
    }
    if (code < 0)
        wrap_print_line("warning: ", "the test's requests could not be chosen: %s", error.message);
}

void wrap_requests_free(struct wrap *wrap)
{
    if (wrap->requests.differ_in_test)
        experiment_free(&wrap->requests.test);
    text_free(&wrap->requests.without_clients);
}
