#include "chaos/run/localhost.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/local/discovery.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/policy.h"
#include "chaos/experiment/shared_data.h"
#include "chaos/image/cache.h"
#include "chaos/nemesis/external.h"
#include "chaos/process/private_view.h"
#include "chaos/process/reach.h"
#include "chaos/process/results_name.h"
#include "chaos/process/view_limits.h"
#include "chaos/process/view_renames.h"
#include "chaos/process/view_results.h"
#include "chaos/run/project.h"
#include "chaos/run/timeline.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

#define SERVER_LOGS "servers.log"
enum { LOG_TAIL_BYTES = 32768, LOGS_MAX = 100 };

/* No symbolic link or mount is followed, so nothing outside the private view can be deleted. */
[[nodiscard]]
static int remove_entry(int root, const char *path)
{
    char *head = memory_copy_text(path), *tail = memory_copy_text(path);
    const char *name = basename(tail);
    int parent = file_tree_open(root, dirname(head), O_DIRECTORY);
    int code = parent < 0 ? parent : unlinkat(parent, name, 0) < 0 ? -errno : 0;
    if (code == -EISDIR)
        code = file_tree_empty(parent, name) ?: unlinkat(parent, name, AT_REMOVEDIR) ? -errno : 0;
    kernel_close(&parent);
    free(head);
    free(tail);
    return code == -ENOENT ? 0 : code;
}

/* A node with an image writes only to copies of the user's files. */
static bool has_host_programs(const struct experiment_cluster *cluster)
{
    for (size_t i = 0; i < experiment_launch_count(cluster); i++)
        if (!experiment_image_of(cluster, i))
            return true;
    return false;
}

static void list_volume_sources(const struct run *run, struct text *list)
{
    const struct experiment_cluster *cluster = &run->context->experiment.cluster;
    for (size_t i = 0; i < experiment_launch_count(cluster); i++) {
        const struct experiment_image *image = experiment_image_of(cluster, i);
        for (size_t k = 0; image && k < image->volume_count; k++) {
            const char *source = image->volumes[k].copy;
            if (source)
                text_append(list, "%s/%s%c", *source == '/' ? "" : run->file_directory, source, 0);
        }
    }
}

/* These add up. The first has only what a closed cluster gets in any case. */
enum protection { PROTECT_SOCKETS, PROTECT_USER_FILES, PROTECT_SYSTEM_DATA, PROTECT_SERVICES };

[[nodiscard]]
static int enter_view(const struct run *run, enum protection protection, struct error *error)
{
    const struct run_context *context = run->context;
    struct private_view view = {.results = context->absolute,
                                .replaces_sockets = true,
                                .guards_system_data = protection >= PROTECT_SYSTEM_DATA,
                                .is_offline = protection == PROTECT_SERVICES};
    struct text scratch = {0};
    char *project = project_find_top(&context->experiment, context->options.file);
    text_append(&scratch, "%s/" RUN_VIEW_DIRECTORY, context->absolute);
    view.needs_users = experiment_has_images(&context->experiment.cluster);
    view.cache = view.needs_users ? image_cache_directory() : NULL;
    const struct experiment_localhost *own = context->experiment.cluster.localhost;
    view.moves_results = own && !context->options.wrap; /* severctl needs the real paths. */
    if (own)
        private_view_allow_removal(&view, own->fresh.items, own->fresh.count);
    const struct experiment_cluster *cluster = &context->experiment.cluster;
    if (cluster->is_closed && !view.is_offline)
        private_view_close(&view, cluster->allowed.items, cluster->allowed.count);
    bool covers_files = protection >= PROTECT_USER_FILES;
    if (covers_files) {
        private_view_prepare(&view, project, run->file_directory);
        list_volume_sources(run, &view.volumes);
    }
    int code = private_view_enter(&view, scratch.data, "", error);
    if (code == 0 && covers_files && !private_view_covers(run->file_directory))
        code = error_set(error, -EPERM,
                         "%s needs namespaces, which this machine does not "
                         "allow: sever doctor explains how to enable them",
                         context->experiment.cluster.localhost ? "a cluster on localhost"
                                                               : "the protection of your files");
    if (code == 0 && !own && has_host_programs(cluster) && view_limits_intercepts_renames())
        view_renames_prepare(project, context->absolute);
    private_view_free(&view);
    text_free(&scratch);
    free(project);
    return code;
}

static bool has_host_commands(const struct experiment *experiment)
{
    bool has_commands = experiment->cluster.client.calibrates || experiment->workload.command.count;
    for (size_t i = 0; i < experiment->probe_count; i++)
        has_commands |= !experiment->probes[i].client.on_node && !experiment->probes[i].is_ports;
    for (size_t i = 0; i < experiment->step_count; i++)
        has_commands |= step_type_of(experiment->steps[i].action)->family == STEP_COMMAND;
    return has_commands;
}

static bool may_change_files(const struct experiment *experiment)
{
    return experiment->cluster.localhost || has_host_programs(&experiment->cluster) ||
           has_host_commands(experiment);
}

/* A guest keeps all changes in memory, and a control run has a private view already. */
[[nodiscard]]
static int enter_view_if_needed(const struct run *run, struct error *error)
{
    const struct experiment_cluster *cluster = &run->context->experiment.cluster;
    if (cluster_mode_of(run->context->options.mode)->runs_in_guest ||
        private_view_covers(run->file_directory))
        return 0;
    bool protects_files =
        cluster->localhost || cluster->is_closed || run->context->options.protects_files;
    if (protects_files && may_change_files(&run->context->experiment))
        return enter_view(run, PROTECT_USER_FILES, error);
    return cluster->is_closed && !reach_is_closed() ? enter_view(run, PROTECT_SOCKETS, error) : 0;
}

/* The user looks at the cluster with its present data, so the paths of `fresh` stay. */
[[nodiscard]]
static int enter_view_of_wrap(const struct run *run, struct error *error)
{
    struct experiment *experiment = &run->context->experiment;
    if (!run->context->options.protects_files || !may_change_files(experiment))
        return 0;
    experiment->cluster.is_closed = !experiment->cluster.is_open;
    view_limits_want_renames();
    int code = enter_view(run, PROTECT_USER_FILES, error);
    if (code == -EPERM && !experiment->cluster.localhost)
        error_append_details(error, "; to let the load change real data, add --allow-real-data");
    return code;
}

int run_enter_fresh_project(const struct run *run, struct error *error)
{
    const struct experiment_localhost *own = run->context->experiment.cluster.localhost;
    if (run->context->options.wrap)
        return enter_view_of_wrap(run, error);
    view_limits_want_renames();
    int code = enter_view_if_needed(run, error);
    if (run->context->options.protects_files) /* A user's own test may write through the link. */
        view_results_hide(run->context->options.results);
    int root = open(run->file_directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
    for (size_t i = 0; code == 0 && own && i < own->fresh.count; i++)
        if ((code = remove_entry(root, own->fresh.items[i])) < 0)
            error_set_at(error, code, "cluster.fresh", "%s cannot be left out: %s",
                         own->fresh.items[i], file_tree_describe_error(code));
    kernel_close(&root);
    return code;
}

int run_enter_guarded_project(const struct run *run, bool is_offline, struct error *error)
{
    if (!is_offline)
        view_limits_want_renames();
    int code = enter_view(run, is_offline ? PROTECT_SERVICES : PROTECT_SYSTEM_DATA, error);
    view_results_hide(run->context->absolute);
    return code ?: run_enter_fresh_project(run, error);
}

/* Returns false for an empty or binary file, such as a write-ahead log. */
static bool append_log_tail(const FTSENT *entry, struct text *logs)
{
    char tail[LOG_TAIL_BYTES];
    off_t size = entry->fts_statp->st_size;
    int fd = open(entry->fts_path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    ssize_t length =
        fd < 0 ? 0
               : pread(fd, tail, sizeof(tail), size > LOG_TAIL_BYTES ? size - LOG_TAIL_BYTES : 0);
    kernel_close(&fd);
    if (length <= 0 || memchr(tail, '\0', (size_t)length))
        return false;
    text_append(logs, "==> %s <==\n%.*s\n", entry->fts_path, (int)length, tail);
    return true;
}

static bool is_new_log(const FTSENT *entry, const char *name, int64_t since_ns)
{
    const struct timespec *time = &entry->fts_statp->st_mtim;
    return entry->fts_info == FTS_F &&
           time->tv_sec * (int64_t)NS_PER_S + time->tv_nsec >= since_ns &&
           (strcasestr(name, "log") || strstr(entry->fts_name, "out") ||
            strstr(entry->fts_name, "err"));
}

void run_save_server_logs(const struct run *run, int64_t since_ns, struct error *error)
{
    const struct run_context *context = run->context;
    struct text logs = {0};
    size_t count = 0;
    if (!context->experiment.cluster.localhost ||
        (context->options.wrap && !context->options.protects_files))
        return;
    char *top[] = {project_find_top(&context->experiment, context->options.file), NULL};
    FTS *walk = fts_open(top, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
    for (FTSENT *entry; walk && count < LOGS_MAX && (entry = fts_read(walk));) {
        if (results_name_matches(entry->fts_name) || strcmp(entry->fts_name, ".git") == 0 ||
            strcmp(entry->fts_path, context->absolute) == 0)
            fts_set(walk, entry, FTS_SKIP);
        else if (is_new_log(entry, entry->fts_path + strlen(top[0]), since_ns))
            count += append_log_tail(entry, &logs);
    }
    int fd = count ? openat(context->directory_fd, SERVER_LOGS,
                            O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666)
                   : -1;
    if (fd >= 0 && write(fd, text_get(&logs), logs.length) > 0)
        error_append_details(error, "; the servers' own log files are saved in %s/" SERVER_LOGS,
                             context->directory);
    kernel_close(&fd);
    if (walk)
        fts_close(walk);
    text_free(&logs);
    free(top[0]);
}

/* The launcher must not end a fault whose end is planned, or a power loss. */
static bool may_return(const struct run *run, size_t node)
{
    const struct experiment *experiment = &run->context->experiment;
    const struct nemesis_record *stop = external_find_stop(run->nemesis, node);
    if (!stop)
        return true;
    for (size_t i = 0; i < experiment->step_count; i++)
        if (step_starts_nodes(experiment->steps[i].action) &&
            experiment->steps[i].at_ns >= stop->step->at_ns)
            return false;
    return stop->done_ns && !stop->step->for_ns && fault_policy_of(experiment)->needs_every_fault &&
           !stop->step->disk.kind;
}

[[nodiscard]]
static int take_news(struct run *run, struct error *error)
{
    if (run->observer)
        observer_suspend(run->observer);
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        status_client_close(&run->control.status_clients[i]);
    int code = discovery_take(run->cluster, error);
    external_note_nodes(run->nemesis);
    return code == 0 && run->observer ? observer_resume(run->observer, error) : code;
}

int run_spare_unrestartable(struct run *run, struct error *error)
{
    const unsigned stopping =
        1U << NEMESIS_KILL | 1U << NEMESIS_POWER_OFF | 1U << NEMESIS_CORRUPTION;
    struct experiment *experiment = &run->context->experiment;
    struct experiment_nemesis *nemesis = &experiment->nemesis;
    node_set targets = node_set_all(experiment->cluster.node_count) & ~nemesis->spared;
    const char *reason = NULL;
    for (size_t i = 0; nemesis->kinds & stopping && i < experiment->cluster.node_count; i++) {
        const char *why = discovery_refuse_restart(run->cluster, i);
        if (!why || !node_set_has(targets, i))
            continue;
        reason = why;
        nemesis->kept_running |= node_set_of(i);
        text_append(&run->context->report.verdicts.warnings,
                    "random faults do not kill %s, which cannot be restarted because %s\n",
                    cluster_node_name(run->cluster, i), why);
    }
    if (!reason || nemesis->kept_running != targets)
        return 0;
    nemesis->kinds &= ~stopping;
    if (nemesis->kinds)
        return 0;
    return error_set_at(error, -EOPNOTSUPP, "nemesis.faults",
                        "no node can be restarted, so choose another fault: %s", reason);
}

int run_spare_shared_processes(struct run *run, struct error *error)
{
    const unsigned stopping = 1U << NEMESIS_KILL | 1U << NEMESIS_PAUSE | 1U << NEMESIS_POWER_OFF |
                              1U << NEMESIS_CORRUPTION;
    const unsigned changing = 1U << NEMESIS_CLOCK | 1U << NEMESIS_CPU;
    struct experiment *experiment = &run->context->experiment;
    struct experiment_nemesis *nemesis = &experiment->nemesis;
    struct text *warnings = &run->context->report.verdicts.warnings;
    node_set targets = node_set_all(experiment->cluster.node_count) & ~nemesis->spared, sharers = 0;
    for (size_t i = 0; i < experiment->cluster.node_count; i++)
        node_set_put(&sharers, i, discovery_shares_process(run->cluster, i));
    if (!(sharers & targets) || !(nemesis->kinds & (stopping | changing)))
        return 0;
    nemesis->kept_running |= sharers;
    nemesis->never_paused |= sharers;
    nemesis->kinds &= ~(changing | (targets & ~sharers ? 0 : stopping));
    nemesis_append_names(&experiment->cluster, sharers, warnings);
    text_append(warnings, " run in one process, so random faults do not stop them, and change no "
                          "clock or CPU speed\n");
    if (nemesis->kinds)
        return 0;
    return error_set_at(error, -EOPNOTSUPP, "nemesis.faults",
                        "the nodes run in one process, so choose faults of the network");
}

static bool may_lose_power(const struct experiment *experiment, node_set nodes)
{
    const struct experiment_nemesis *nemesis = &experiment->nemesis;
    nodes &= ~experiment->cluster.localhost->jobs;
    if (nemesis->spares_majority && 2 * node_set_count(nodes) >= experiment->cluster.node_count)
        return false;
    return !(nodes & (nemesis->spared | nemesis->kept_running));
}

int run_spare_shared_disks(struct run *run, struct error *error)
{
    struct experiment *experiment = &run->context->experiment;
    const struct experiment_cluster *cluster = &experiment->cluster;
    struct experiment_nemesis *nemesis = &experiment->nemesis;
    node_set targets = node_set_all(cluster->node_count) & ~nemesis->spared;
    if (!targets || targets & ~shared_data_nodes(cluster))
        return 0;
    unsigned impossible =
        experiment_nemesis_kinds_needing(NEMESIS_NEEDS_DISKS) | 1U << NEMESIS_POWER_OFF;
    for (size_t i = 0; i < cluster->node_count; i++)
        if (may_lose_power(experiment, shared_data_expand(cluster, node_set_of(i))))
            impossible &= ~(1U << NEMESIS_POWER_OFF);
    if (nemesis->kinds & impossible && nemesis->kinds_are_listed)
        return error_set_at(error, -EOPNOTSUPP, "nemesis.faults",
                            "the nodes share a data directory, so their only random disk fault is "
                            "a power-off that spares none of them: give each its own directory");
    nemesis->kinds &= ~impossible;
    return 0;
}

int run_check_restarts(struct run *run, int code, struct error *error)
{
    if (!run->context->experiment.cluster.localhost || code == -ECANCELED)
        return code;
    discovery_take_notices(run->cluster, &run->context->report.verdicts.warnings);
    bool has_waited = !run->context->options.wrap && (code == 0 || code == -ETIMEDOUT);
    return discovery_check_restarts(run->cluster, has_waited, error) ?: code;
}

void run_follow_localhost(struct run *run)
{
    struct error error = {0};
    if (!run->context->experiment.cluster.localhost || run->stops)
        return;
    size_t step_count;
    nemesis_records(run->nemesis, &step_count);
    discovery_note_steps(run->cluster, step_count);
    if (run->context->options.wrap && external_is_complete(run->nemesis) &&
        discovery_has_news(run->cluster) && take_news(run, &error) < 0) {
        report_set_run_error(&run->context->report, &error);
        run->stops = true;
    }
    for (size_t i = 0; i < cluster_node_count(run->cluster); i++)
        if (cluster_node_state(run->cluster, i) == CLUSTER_DOWN && may_return(run, i) &&
            discovery_has_returned(run->cluster, i) && external_note_return(run->nemesis, i))
            event_log_print(&run->context->event_log, monotonic_now_ns(), EVENT_LOG_PLAIN,
                            "the launcher has started %s again",
                            cluster_node_name(run->cluster, i));
}
