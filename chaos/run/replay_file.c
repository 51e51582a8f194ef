#include "chaos/run/replay_file.h"

#include <stdlib.h>

#include "chaos/experiment/write.h"
#include "chaos/nemesis/replay.h"
#include "chaos/nemesis/roles.h"
#include "chaos/run/project.h"
#include "chaos/run/wrap.h"
#include "chaos/verdict/regression.h"
#include "proxy/base/monotonic.h"

/* The session may have had roles that its test lacks, and the test may have clients of its own. */
static void use_clients_of_test(const struct run_wrap *wrap, struct experiment *replay)
{
    const struct experiment_cluster *test = &wrap->written.cluster;
    replay->cluster.leader_line = test->leader_line;
    if (!wrap->has_other_requests)
        return;
    replay->system_file = wrap->written.system_file;
    if (wrap->has_load)
        return;
    replay->cluster.clientless = test->clientless;
    replay->cluster.non_voters = test->non_voters;
    replay->cluster.unqueried = test->unqueried;
}

int replay_file_write(const struct run_context *context, struct error *error)
{
    const struct report *report = &context->report;
    struct experiment replay = context->experiment;
    struct experiment_edit edits[LOCALHOST_EDITS + 1] = {
        {"cluster", "network", experiment_network_name(replay.cluster.network)}};
    struct text text = {0}, values[LOCALHOST_EDITS] = {0};
    if (replay.cluster.localhost && replay.cluster.localhost->is_suite)
        return 0; /* A test suite repeats its faults itself. */
    if (context->options.wrap)
        use_clients_of_test(context->options.wrap, &replay);
    replay.failure = regression_record(&context->result, &context->experiment.failure);
    replay.seed = report->options.seed;
    replay.arguments =
        (struct experiment_words){context->options.extra, context->options.extra_count};
    project_describe(context, replay.paths);
    if (replay.startup_ns) {
        replay.startup_ns =
            (report->observed.startup_ns + report->observed.readiness_ns) / NS_PER_MS * NS_PER_MS;
        replay.duration_ns += report->observed.readiness_ns / NS_PER_MS * NS_PER_MS;
    }
    replay_timeline(report->observed.records, report->observed.record_count,
                    report->observed.start_ns,
                    cluster_mode_of(report->options.mode)->has_simulated_time, &replay);
    bool renames_leader = context->options.wrap && run_wrap_choose_leader(context, &replay);
    if (!cluster_mode_of(report->options.mode)->is_model)
        roles_record(&report->observed, &replay);
    text_append(&text, FORMAT_REPLAY_HEADER "\n");
    if (context->options.wrap)
        run_wrap_make_test(context, &replay, &text);
    size_t count = (report->options.network_given || context->options.wrap) &&
                   !cluster_type_of(replay.cluster.network)->adopts_nodes;
    if (replay.cluster.localhost && context->options.wrap)
        count = experiment_edit_localhost(&replay.cluster, values, edits);
    if (renames_leader)
        edits[count++] = (struct experiment_edit){"cluster", "leader", replay.cluster.leader_line};
    int code = experiment_write(text_get(&context->text), context->text.length, &replay, edits,
                                count, &text, error);
    if (context->options.wrap) {
        text_append(&text, "%s", text_get(&context->options.wrap->test.expectations));
        wrap_test_append_probes(&context->options.wrap->test, &text);
    }
    if (code == 0)
        code = report_write_file(report, "replay.yaml", &text, error);
    text_free(&text);
    for (size_t i = 0; i < LOCALHOST_EDITS; i++)
        text_free(&values[i]);
    free(replay.steps);
    if (context->options.wrap)
        free(replay.expectations);
    for (size_t i = 0; i < PATHS_COUNT; i++)
        free(replay.paths[i]);
    return code;
}
