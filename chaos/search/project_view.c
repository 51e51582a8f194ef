#include "chaos/search/project_view.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/image.h"
#include "chaos/experiment/type.h"
#include "chaos/image/cache.h"
#include "chaos/run/localhost.h"
#include "chaos/run/project.h"
#include "chaos/search/repeat.h"
#include "chaos/terminal/terminal.h"

/* A node works in its own directory, so it counts only if the experiment tells it of the
 * project. */
static bool may_use_project(const struct experiment *experiment, const char *text,
                            const char *project)
{
    bool uses = experiment->cluster.localhost || strstr(text, "{" TEMPLATE_DIRECTORY "}") ||
                strstr(text, project) || experiment->workload.command.count ||
                experiment->probe_count ||
                system_type_of(experiment->cluster.system)->answers_by_program;
    for (size_t i = 0; i < experiment->step_count; i++)
        uses |= step_type_of(experiment->steps[i].action)->family == STEP_COMMAND;
    return uses;
}

void project_view_prepare(const struct experiment *experiment, const char *text,
                          const struct run_options *options, struct private_view *view)
{
    const struct cluster_mode_type *mode = cluster_mode_of(options->mode);
    if (mode->runs_in_process || mode->runs_in_guest ||
        cluster_type_of(experiment->cluster.network)->adopts_nodes)
        return;
    char *project = project_find_top(experiment, options->file);
    char *work = realpath(experiment->program_directory ?: ".", NULL);
    view->results = options->results;
    const struct experiment_localhost *localhost = experiment->cluster.localhost;
    view->replaces_sockets = view->moves_results = localhost != NULL;
    if (localhost)
        private_view_allow_removal(view, localhost->fresh.items, localhost->fresh.count);
    if (experiment->cluster.is_closed)
        private_view_close(view, experiment->cluster.allowed.items,
                           experiment->cluster.allowed.count);
    view->needs_users = experiment_has_images(&experiment->cluster);
    view->cache = *image_cache_directory() ? image_cache_directory() : NULL;
    if (may_use_project(experiment, text, project))
        private_view_prepare(view, project, work ?: "/");
    free(project);
    free(work);
}

bool project_view_protects_seeds(const struct run_context *context)
{
    struct private_view view = {0};
    struct text scratch = {0};
    if (context->options.protects_files || context->experiment.cluster.localhost ||
        !context->absolute)
        return context->options.protects_files;
    project_view_prepare(&context->experiment, text_get(&context->text), &context->options, &view);
    view.results = context->absolute;
    text_append(&scratch, "%s/" RUN_VIEW_DIRECTORY, context->absolute);
    bool protects = view.count && private_view_keeps_paths(&view, text_get(&scratch));
    if (view.count && !protects)
        terminal_print_line(stderr, "sever: warning: the project cannot be covered in a mount "
                                    "namespace, so the seeds may change its files");
    repeat_discard(context, RUN_VIEW_DIRECTORY);
    private_view_free(&view);
    text_free(&scratch);
    return protects;
}
