/* Starts a stack once, to learn which of its stores form one cluster, or whether it is a single
 * store (whole_store.c). Replicas are often set up by a script or a configuration file, whose
 * meaning only the servers know. */
#include <string.h>

#include "chaos/cluster/local/identification.h"
#include "chaos/cluster/services.h"
#include "chaos/run/images.h"
#include "chaos/run/localhost.h"
#include "chaos/run/timeline.h"
#include "chaos/run/wrap.h"
#include "chaos/survey/internal.h"
#include "chaos/terminal/signals.h"
#include "proxy/base/monotonic.h"

/* Only the system that would be tested anyway is asked, so the answers never displace another one.
 * Returns NULL if there is nothing to ask. */
static const char *choose_system(struct cluster_survey *survey)
{
    struct recognition *found = &survey->choice.recognition;
    const char *wanted = survey->source->options->store;
    if (wanted && draft_want_store(found, survey->section, wanted, &(struct error){0}) < 0)
        return NULL;
    const struct recognized_store *store = draft_choose_store(found, NULL);
    if (!store || draft_count_stores(found, store->system) == 1)
        return NULL;
    json_t *detect = draft_read_system_key(store->system, "detect");
    bool can_identify = json_object_get(detect, "identify") != NULL;
    json_decref(detect);
    return can_identify ? store->system : NULL;
}

typedef int examine_fn(struct cluster_survey *survey, struct real_cluster *cluster,
                       struct error *error);

[[nodiscard]]
static int join_stores(struct cluster_survey *survey, struct real_cluster *cluster,
                       struct error *error)
{
    return services_await_jobs(cluster, error)
               ?: identification_join(cluster, choose_system(survey),
                                      monotonic_now_ns() + survey->section->ready_within_ns,
                                      &survey->choice.recognition, error);
}

[[nodiscard]]
static int start(struct cluster_survey *survey, examine_fn *examine, struct error *error)
{
    struct run_context *context = survey->source->run;
    struct run_wrap *hooks = context->options.wrap;
    struct run run = {.context = context, .file_directory = survey->directory};
    struct cluster_setup setup = {.experiment = &context->experiment,
                                  .discovered = &context->experiment,
                                  .directory = context->absolute,
                                  .directory_fd = context->directory_fd,
                                  .file_directory = survey->directory,
                                  .abort_fd = signals_open(error),
                                  .is_unattended = true};
    if (setup.abort_fd < 0)
        return setup.abort_fd;
    signals_catch(true);
    run_wrap_adapt(context, 1);
    context->options.wrap = NULL; /* A wrap would stay in the real project. */
    int code = run_images_fetch(&context->experiment, context->options.file, error)
                   ?: run_enter_fresh_project(&run, error)
                   ?: cluster_create(&setup, &run.cluster, error);
    if (code == 0) {
        uint64_t deadline_ns = monotonic_now_ns() + survey->section->ready_within_ns;
        code = cluster_start_nodes(run.cluster, deadline_ns, error)
                   ?: examine(survey, run.cluster, error);
        cluster_end_nodes(run.cluster);
        cluster_destroy(run.cluster);
    }
    context->options.wrap = hooks;
    run_wrap_restore(context);
    return code;
}

void survey_join_stores(struct cluster_survey *survey)
{
    struct error error = {0};
    if (!choose_system(survey) || start(survey, join_stores, &error) == 0)
        return;
    text_append(&survey->choice.warnings,
                "Sever could not ask the stores whether they form one cluster: %.*s\n",
                (int)strcspn(error.message, "\n"), error.message);
}

/* The stack keeps its probes, because a service with a health check need not declare its port. */
int survey_whole_store(struct cluster_survey *survey, struct error *error)
{
    survey->source->run->options.wrap->has_load = true;
    return start(survey, survey_confirm_whole_store, error);
}
