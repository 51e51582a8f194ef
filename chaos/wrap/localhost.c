/* Does what `sever wrap` needs only for a cluster on localhost. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/local/discovery.h"
#include "chaos/disk/control.h"
#include "chaos/experiment/members.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/process/process.h"
#include "chaos/run/directory.h"
#include "chaos/wrap/internal.h"
#include "chaos/wrap/shell.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text_file.h"

/* Only a disk recovers its directory, so the servers would start without their latest data. */
static void warn_of_unrecovered_data(const struct wrap_files *files)
{
    const char *path;
    const json_t *time;
    json_object_foreach(files->before, path, time)
    {
        const char *slash = strrchr(path, '/');
        if (slash && strcmp(slash + 1, DISK_STORE) == 0)
            wrap_print_line("warning: ",
                            "%s has data from a session that has not finished: to recover it, "
                            "start with --data NODE=%.*s",
                            path, (int)(slash - path), path);
    }
}

void wrap_localhost_prepare(struct wrap *wrap)
{
    struct experiment *experiment = &wrap->run.experiment;
    struct wrap_localhost *own = &wrap->localhost;
    if (experiment->file_directory)
        own->files.directory = memory_copy_text(experiment->file_directory);
    else
        (void)directory_of_file(wrap->options.file, &own->files.directory, NULL);
    own->files.results = wrap->run.absolute;
    experiment->cluster.localhost->is_suite = wrap->options.until_exit;
    wrap_files_begin(&own->files);
    if (!experiment->cluster.has_disks)
        warn_of_unrecovered_data(&own->files);
    if (!wrap->options.localhost || wrap->options.procfile || wrap->options.load)
        return;
    if (!wrap->options.node_count && !wrap->options.data_count && !wrap->options.nodes)
        experiment->cluster.node_count = 0;
    experiment->cluster.localhost->is_shell = !wrap->options.command_count;
    if (experiment->cluster.localhost->is_shell)
        wrap_shell_set_command(wrap->run.absolute, &experiment->cluster.localhost->launcher);
}

void wrap_localhost_describe(const struct wrap *wrap, struct wire_lab *made)
{
    const struct experiment_cluster *cluster = &wrap->run.experiment.cluster;
    for (size_t i = 0; i < cluster->node_count; i++) {
        const struct experiment_server *server = &cluster->localhost->servers[i];
        const char *host = cluster_node_address(wrap->cluster, i);
        struct wire_lab_node *node = &made->nodes[made->node_count++];
        *node = (struct wire_lab_node){.kind = RULESET_NODE_MEMBER, .address_count = 1};
        memcpy(node->name, cluster->nodes[i], sizeof(node->name));
        snprintf(node->addresses[0], sizeof(node->addresses[0]), "%s", host);
        for (size_t k = 0; k < server->port_count && made->port_count < WIRE_LAB_PORTS_MAX; k++) {
            if (!discovery_is_published(wrap->cluster, server->ports[k]))
                continue;
            struct wire_lab_port *port = &made->ports[made->port_count++];
            port->port = server->ports[k];
            memcpy(port->node, node->name, sizeof(port->node));
            snprintf(port->listen, sizeof(port->listen), strchr(host, ':') ? "[%s]:%u" : "%s:%u",
                     host, port->port);
        }
    }
}

static void note_scripts(struct wrap *wrap)
{
    char *script = discovery_find_script(wrap->cluster, &(bool){false});
    wrap->localhost.has_node_script |= script != NULL;
    free(script);
}

void wrap_localhost_print_nodes(struct wrap *wrap)
{
    const struct experiment_cluster *cluster = &wrap->run.experiment.cluster;
    struct wrap_localhost *own = &wrap->localhost;
    for (size_t i = 0; i < cluster->node_count; i++) {
        struct text line = {0};
        bool is_settled = discovery_describe_node(wrap->cluster, i, true, &line);
        if (!own->lines[i].length || (is_settled && strcmp(line.data, own->lines[i].data) != 0)) {
            wrap_print_line("  ", "%s", line.data);
            text_clear(&own->lines[i]);
            text_append(&own->lines[i], "%s", line.data);
            note_scripts(wrap);
        }
        text_free(&line);
    }
    if (members_find_helpers(cluster) && !own->has_explained_helpers &&
        !cluster->localhost->is_suite)
        printf("A %s does not count towards the majority. Partitions include it:\n"
               "isolate cuts a node off from it, and in a split it belongs to 'rest'.\n",
               cluster->localhost->procfile ? "worker, job or helper" : "helper");
    own->has_explained_helpers |= members_find_helpers(cluster) != 0;
    own->node_count = cluster->node_count;
}

static void note_first_fault(struct wrap *wrap, const struct nemesis *nemesis)
{
    size_t count;
    nemesis_records(nemesis, &count);
    if (count && !wrap->localhost.has_seen_fault)
        wrap_shell_note(wrap->run.directory_fd, WRAP_SHELL_FAULT);
    wrap->localhost.has_seen_fault |= count > 0;
}

bool wrap_localhost_follow(struct wrap *wrap, const struct nemesis *nemesis, bool is_partitioned)
{
    const struct experiment_cluster *cluster = &wrap->run.experiment.cluster;
    struct wrap_localhost *own = &wrap->localhost;
    struct text warnings = {0};
    char described[64];
    int status;
    bool ends_with_launcher = cluster->localhost->is_shell || cluster->localhost->is_suite;
    if (cluster->localhost->is_shell)
        note_first_fault(wrap, nemesis);
    if (own->node_count < cluster->node_count) {
        wrap->inspection.pause_ns = 0;
        wrap->started_ns = monotonic_now_ns();
        if (is_partitioned)
            text_append(&warnings, "the active partitions do not include a new node: heal them, "
                                   "and make them again\n");
    }
    wrap_localhost_print_nodes(wrap);
    discovery_take_notices(wrap->cluster, &warnings);
    bool runs = discovery_launcher_runs(wrap->cluster, &status);
    if (status && !own->has_launcher_ended && !ends_with_launcher)
        text_append(
            &warnings, "the launcher has ended, %s (its log: %s/" CLUSTER_LAUNCHER_LOG ")\n",
            process_describe_status(status, described, sizeof(described)), wrap->run.directory);
    own->has_launcher_ended = !runs;
    wrap_print_warnings(text_get(&warnings));
    text_free(&warnings);
    return !runs && ends_with_launcher;
}

static void record_shell(const struct wrap *wrap, struct experiment_words *launcher,
                         struct text *warnings)
{
    struct text history = {0}, script = {0};
    (void)text_file_read_beneath(wrap->run.directory_fd, wrap->run.directory, WRAP_SHELL_HISTORY,
                                 EXPERIMENT_TEXT_MAX, &history, NULL);
    wrap_shell_append_script(history.data, wrap->run.experiment.cluster.localhost, &script,
                             warnings);
    text_append(&script, "wait\n");
    while (launcher->count > 2) /* What remains is "bash -c". */
        free(launcher->items[--launcher->count]);
    launcher->items[launcher->count++] = script.data;
    text_free(&history);
}

static void record_data(struct wrap *wrap, struct text *warnings)
{
    const struct experiment_cluster *cluster = &wrap->run.experiment.cluster;
    struct experiment_localhost *section = cluster->localhost;
    struct text commands = {0};
    text_append(&commands, "%s\n%s", wrap->options.file ?: "", section->procfile ?: "");
    for (size_t i = 0; i < section->launcher.count; i++)
        text_append(&commands, "\n%s", section->launcher.items[i]);
    for (size_t i = 0; i < cluster->once.count; i++)
        text_append(&commands, "\n%s", cluster->once.items[i]);
    wrap_files_find_data(&wrap->localhost.files, commands.data, &section->fresh, warnings);
    text_free(&commands);
}

/* The test gets the same kind of restart as a surveyed experiment (chaos/survey/localhost.c). */
static void record_restarts(struct wrap *wrap)
{
    const struct cluster_options *options = &wrap->options;
    bool has_launcher = options->localhost && !options->procfile;
    if (has_launcher && !options->restarts && !wrap->localhost.has_node_script)
        wrap->run.experiment.cluster.localhost->restarts = RESTARTS_SCRIPT;
}

void wrap_localhost_finish(void *context)
{
    struct wrap *wrap = context;
    struct experiment_localhost *section = wrap->run.experiment.cluster.localhost;
    struct wrap_localhost *own = &wrap->localhost;
    struct text warnings = {0};
    wrap_terminal_close(own->terminal);
    own->terminal = NULL;
    if (section && section->is_shell)
        record_shell(wrap, &section->launcher, &warnings);
    bool has_test = wrap->run.report.observed.history && !wrap->options.until_exit;
    if (section && own->files.before && has_test)
        record_data(wrap, &warnings);
    if (section && has_test)
        record_restarts(wrap);
    if (wrap->run.report.observed.record_count)
        wrap_print_warnings(text_get(&warnings));
    text_free(&warnings);
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        text_free(&own->lines[i]);
}
