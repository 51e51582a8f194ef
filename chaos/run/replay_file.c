#include "chaos/run/replay_file.h"

#include <stdlib.h>

#include "chaos/experiment/write.h"
#include "chaos/nemesis/replay.h"
#include "chaos/nemesis/roles.h"
#include "chaos/run/project.h"
#include "chaos/run/saved_secrets.h"
#include "chaos/run/wrap.h"
#include "chaos/verdict/regression.h"
#include "proxy/base/monotonic.h"

void replay_file_fill(const struct run_context *context, struct experiment *replay)
{
    const struct report *report = &context->report;
    replay->failure = regression_record(&context->result, &context->experiment.failure);
    replay->seed = report->options.seed;
    replay->arguments =
        (struct experiment_words){context->options.extra, context->options.extra_count};
    project_describe(context, replay->paths);
    if (replay->startup_ns) {
        replay->startup_ns =
            (report->observed.startup_ns + report->observed.readiness_ns) / NS_PER_MS * NS_PER_MS;
        replay->duration_ns += report->observed.readiness_ns / NS_PER_MS * NS_PER_MS;
    }
    replay_timeline(report->observed.records, report->observed.record_count,
                    report->observed.start_ns,
                    cluster_mode_of(report->options.mode)->has_simulated_time, replay);
}

void replay_file_release(struct experiment *replay)
{
    free(replay->steps);
    for (size_t i = 0; i < PATHS_COUNT; i++)
        free(replay->paths[i]);
}

int replay_file_write(const struct run_context *context, struct error *error)
{
    const struct report *report = &context->report;
    const struct run_wrap *wrap = context->options.wrap;
    struct experiment replay = context->experiment;
    const struct experiment_edit edit = {"cluster", "network",
                                         experiment_network_name(replay.cluster.network)};
    struct text text = {0};
    if (wrap)
        return wrap->write_test(wrap->context, error);
    replay_file_fill(context, &replay);
    if (!cluster_mode_of(report->options.mode)->is_model)
        roles_record(&report->observed, &replay);
    text_append(&text, FORMAT_REPLAY_HEADER "\n");
    size_t count =
        report->options.network_given && !cluster_type_of(replay.cluster.network)->adopts_nodes;
    int code = experiment_write(text_get(&context->text), context->text.length, &replay, &edit,
                                count, &text, error);
    saved_secrets_check_replay(&text);
    if (code == 0)
        code = report_write_file(report, "replay.yaml", &text, error);
    text_free(&text);
    replay_file_release(&replay);
    return code;
}
