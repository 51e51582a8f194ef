/* This file finds out whether the machine has what an experiment needs. The work is done in a child
 * process, because it changes PATH and the working directory, and because a command may hang. */
#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/process/postgres_path.h"
#include "chaos/process/process.h"
#include "chaos/run/directory.h"
#include "chaos/search/children.h"
#include "chaos/search/suite.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

#define TIMEOUT_NS (60 * NS_PER_S)

struct needs {
    const struct experiment *experiment;
    char *directory;
    struct error *error;
    int code;
};

/* A relative path names one of the project's own files. If that is missing, the run reports it. */
[[nodiscard]]
static bool has_program(const struct experiment_words *command, struct error *error)
{
    const char *name = command->count ? command->items[0] : NULL;
    if (!name || strchr(name, '{') || (name[0] != '/' && strchr(name, '/')))
        return true;
    char *path = process_find_program(name, error);
    bool found = path != NULL;
    free(path);
    return found;
}

[[nodiscard]]
static bool has_programs(const struct experiment_cluster *cluster, struct error *error)
{
    if (cluster_type_of(cluster->network)
            ->runs_in_pod) /* The client's programs are in the image. */
        return has_program(&(struct experiment_words){(char *[]){(char[]){"kubectl"}}, 1}, error);
    if (system_type_of(cluster->system)->needs_postgres_path)
        postgres_path_add("/usr");
    bool found = true;
    for (size_t i = 0; found && cluster->launches && i < cluster->node_count; i++) {
        const struct experiment_launch *launch = &cluster->launches[i];
        if (launch->image)
            return true; /* The programs may be in an image. */
        found = has_program(&launch->command, error) && has_program(&launch->init, error);
        for (size_t k = 0; found && k < launch->also_count; k++)
            found = has_program(&launch->also[k].command, error);
    }
    return found && has_program(&cluster->once, error) &&
           has_program(&cluster->client.command, error);
}

[[nodiscard]]
static bool succeeds(char *command, char *directory, struct error *error)
{
    char shell[] = "/bin/sh", option[] = "-c";
    char script[] = "cd \"$1\" && eval \"$2\" </dev/null >/dev/null";
    char *arguments[] = {shell, option, script, shell, directory, command, NULL};
    posix_spawn_file_actions_t actions;
    pid_t pid;
    int status = -1;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO);
    if (posix_spawn(&pid, shell, &actions, NULL, arguments, environ) == 0)
        waitpid(pid, &status, 0);
    posix_spawn_file_actions_destroy(&actions);
    if (status != 0)
        error_set(error, -ENOENT, "a command in 'requires' failed: %s", command);
    return status == 0;
}

/* The child leads its own process group, so this ends it together with its command. */
static void end_group(int signal)
{
    (void)signal;
    kill(-getpid(), SIGKILL);
}

/* A requirement that is not met becomes a warning of the result. Only the file itself can excuse a
 * missing program, which otherwise becomes the result's error. */
static struct run_result check_in_child(void *context, uint64_t number)
{
    const struct needs *needs = context;
    const struct experiment_words *requirements = &needs->experiment->requirements;
    struct error error = {0}, missing = {0};
    (void)number;
    sigaction(SIGTERM, &(struct sigaction){.sa_handler = end_group}, NULL);
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    bool is_installed = has_programs(&needs->experiment->cluster, &missing), met = true;
    for (size_t i = 0; met && i < requirements->count; i++) {
        /* A requirement runs in the experiment's directory. */
        char *command =
            step_replace_variable(requirements->items[i], "{" TEMPLATE_DIRECTORY "}", ".");
        met = succeeds(command, needs->directory, &error);
        free(command);
    }
    struct run_result result = {0};
    if (!met)
        plain_append_line(&result.warnings, "%s", error.message);
    else if (!is_installed)
        text_append(&result.run_error,
                    "%s; to skip this file without it, test for it in 'requires'", missing.message);
    return result;
}

static bool take_result(void *context, struct child_result *result)
{
    struct needs *needs = context;
    const struct text *unmet = &result->run.warnings, *why = &result->run.run_error;
    if (unmet->length)
        needs->code = error_set(needs->error, -ENOENT, "%.*s", (int)unmet->length - 1, unmet->data);
    else if (why->length)
        needs->code =
            error_set(needs->error, -EIO, "cannot confirm what it needs: %s", text_get(why));
    return true;
}

int suite_check_requirements(const struct experiment *experiment, const char *file,
                             struct error *error)
{
    struct needs needs = {.experiment = experiment, .error = error};
    if (experiment->paths[PATHS_MARKER] && experiment->file_directory)
        needs.directory = memory_copy_text(experiment->file_directory);
    else if (directory_of_file(file, &needs.directory, error) < 0)
        return -EIO;
    children_run(&(struct planner){.context = &needs,
                                   .limit_ns = TIMEOUT_NS,
                                   .work = check_in_child,
                                   .take = take_result,
                                   .jobs = 1});
    free(needs.directory);
    return needs.code;
}
