#include "chaos/cluster/local/daemon_survey.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cluster/local/data_places.h"
#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/localhost/daemons.h"
#include "chaos/localhost/launcher.h"
#include "chaos/process/proc.h"
#include "proxy/base/text_file.h"

#define ENDLESS_LOOP "(while|until) +(true|false|:|sleep|\\[ (1|true) \\])"
#define FINAL_WAIT "(^|[\n;&]) *wait *($|[\n;#])"

enum { SETTINGS_BYTES_MAX = 64 << 10, FILES_MAX = 256 };

/* ---- evidence -------------------------------------------------------------------------------- */

/* Returns the real path of an existing file or directory, or NULL. The caller frees it. */
static char *resolve(const struct supervision_daemon *daemon, const char *word)
{
    struct text path = {0};
    text_append(&path, "%s/%s", *word == '/' ? "" : daemon->command.directory, word);
    char *real = *word ? realpath(path.data, NULL) : NULL;
    text_free(&path);
    return real;
}

static void add_file(struct supervision_daemon *daemon, const char *word)
{
    char *real = daemon->files.count < FILES_MAX ? resolve(daemon, word) : NULL;
    if (real)
        experiment_add_unique_word(&daemon->files, real);
    free(real);
}

static void add_port(const struct real_cluster *cluster, struct supervision_daemon *daemon,
                     const char *word)
{
    const struct experiment_server *servers = localhost_of(cluster)->section->localhost->servers;
    char *end;
    unsigned long port = strtoul(word + (*word == '-' && word[1] ? 2 : 0), &end, 10);
    for (size_t i = 0; port <= UINT16_MAX && (!*end || *end == '/') && i < cluster->node_count; i++)
        if (experiment_server_has_port(&servers[i], (uint16_t)port))
            daemon->named |= node_set_of(i);
}

/* A word without a slash is too likely to be the name of a directory by chance. */
static void add_settings(const struct real_cluster *cluster, struct supervision_daemon *daemon,
                         const char *settings)
{
    char *words = memory_copy_text(settings);
    for (char *rest = words; rest;) {
        const char *word = strsep(&rest, " \t\r\n'\"=:,;<>[]{}()");
        add_port(cluster, daemon, word);
        if (strchr(word, '/'))
            add_file(daemon, word);
    }
    free(words);
}

static void add_argument(const struct real_cluster *cluster, struct supervision_daemon *daemon,
                         const char *argument)
{
    const char *equals = strchr(argument, '='), *value = equals ? equals + 1 : argument;
    char *path = resolve(daemon, value);
    struct text content = {0};
    struct stat status;
    add_settings(cluster, daemon, argument);
    add_file(daemon, value);
    if (path && stat(path, &status) == 0 && S_ISREG(status.st_mode) &&
        text_file_read(path, SETTINGS_BYTES_MAX, &content, NULL) == 0)
        add_settings(cluster, daemon, text_get(&content));
    text_free(&content);
    free(path);
}

/* The user's own variables say nothing about this daemon, and neither do the shell's. */
static void add_variable(const struct real_cluster *cluster, struct supervision_daemon *daemon,
                         const char *assignment)
{
    char *name = memory_must(strndup(assignment, strcspn(assignment, "=")));
    if (!getenv(name) && !strstr(name, "PWD") && strcmp(name, "_") != 0)
        add_settings(cluster, daemon, assignment);
    free(name);
}

/* Its output may go anywhere. */
static void add_open_file(void *daemon, const struct proc_descriptor *descriptor)
{
    if (*descriptor->target == '/' && descriptor->number > STDERR_FILENO)
        add_file(daemon, descriptor->target);
}

/* Returns whether this brief command only sets the cluster up. The launcher then repeats it until
 * it succeeds, and has no loop that looks endless. */
static bool is_setup(const struct real_cluster *cluster, const struct census_daemon *found)
{
    struct text pattern = {0};
    if (found->pid || launcher_mentions(cluster, ENDLESS_LOOP))
        return false;
    text_append(&pattern, "(^|[^a-z])(until|while +!) [^;\n]*");
    for (const char *at = found->command.name; *at; at++)
        text_append(&pattern, "%c", isalnum((unsigned char)*at) ? *at : '.');
    bool is_awaited = launcher_mentions(cluster, pattern.data);
    text_free(&pattern);
    return is_awaited;
}

/* Returns why no fault may kill the daemon, and what the user can do about it, or NULL. */
static const char *find_obstacle(const struct real_cluster *cluster,
                                 const struct census_daemon *found)
{
    if (!found->pid)
        return "the launcher was still starting it anew: if that loop never ends, move it into a "
               "script of its own";
    if (!found->can_restart)
        return "Sever could not restart it: give it a line in a Procfile";
    if (found->is_in_foreground && launcher_mentions(cluster, "(^|[^a-z])trap "))
        return "its end would run the launcher's trap: start it with &, and end the script with "
               "wait";
    return NULL;
}

static void describe_daemon(const struct real_cluster *cluster, const struct census_daemon *found,
                            struct supervision_daemon *daemon)
{
    *daemon = (struct supervision_daemon){.command = found->command,
                                          .started = found->started,
                                          .talks = found->talks,
                                          .has_obstacle = find_obstacle(cluster, found) != NULL};
    for (char *const *word = found->command.arguments; *word; word++)
        add_argument(cluster, daemon, *word);
    for (char *const *word = found->environment; *word; word++)
        add_variable(cluster, daemon, *word);
    proc_each_descriptor(found->pid, add_open_file, daemon);
}

static void describe_nodes(const struct real_cluster *cluster, struct supervision_node *nodes)
{
    struct census *census = localhost_of(cluster)->census;
    struct census_process *processes;
    size_t count = census_list_processes(census, &processes);
    for (size_t node = 0; node < cluster->node_count; node++) {
        struct experiment_words places[DATA_EVIDENCE_KINDS] = {0};
        census_copy_command(census, node, &nodes[node].command);
        for (size_t i = 0; i < count; i++)
            if (processes[i].node == (int)node)
                data_places_of_process(processes[i].stat.pid, places);
        for (size_t i = 0; i < places[DATA_IS_NAMED].count; i++)
            experiment_add_unique_word(&places[DATA_IS_OPEN], places[DATA_IS_NAMED].items[i]);
        experiment_free_words(&places[DATA_IS_NAMED]);
        experiment_free_words(&places[DATA_IS_TEMPORARY_LOG]);
        nodes[node].data = places[DATA_IS_OPEN];
        nodes[node].work = places[DATA_IS_WORKING_DIRECTORY];
    }
    free(processes);
}

static void decide(const struct real_cluster *cluster, struct supervision_daemon *daemons,
                   size_t count)
{
    struct supervision_node nodes[EXPERIMENT_NODES_MAX] = {0};
    struct experiment_words common = {0};
    describe_nodes(cluster, nodes);
    data_places_list_common(localhost_of(cluster)->directory, &common);
    supervision_place_daemons(&(struct supervision_cluster){nodes, cluster->node_count, &common},
                              daemons, count);
    for (size_t i = 0; i < cluster->node_count; i++) {
        census_free_command(&nodes[i].command);
        experiment_free_words(&nodes[i].data);
        experiment_free_words(&nodes[i].work);
    }
    experiment_free_words(&common);
}

/* ---- the result ------------------------------------------------------------------------------ */

static void append_example(const struct real_cluster *cluster, struct text *out)
{
    const struct experiment_cluster *section = localhost_of(cluster)->section;
    size_t node = 0;
    while (node + 1 < cluster->node_count && !section->localhost->servers[node].port_count)
        node++;
    text_append(out, "%s=%u,", section->nodes[node], section->localhost->servers[node].ports[0]);
}

static void warn(const struct real_cluster *cluster, const struct supervision_daemon *daemon,
                 const char *obstacle)
{
    static const char *const reasons[] = {
        [DAEMON_JOINS_NODE] = "its node has no room for it",
        [DAEMON_IS_WORKER] = "the cluster has no room for another node",
        [DAEMON_IS_SILENT] = "Sever has not seen it talk to a node",
        [DAEMON_USES_SEVERAL_NODES] = "it uses the files of several nodes",
        [DAEMON_HAS_NO_PATTERN] = "its command does not tell it from another process"};
    const char *name = daemon->pattern[0] ? daemon->pattern : daemon->command.name;
    struct text line = {0}, *notices = &localhost_of(cluster)->notices;
    text_append(&line, "faults omit %s, because %s", name, obstacle ?: reasons[daemon->role]);
    if (daemon->role == DAEMON_IS_SILENT || daemon->role == DAEMON_USES_SEVERAL_NODES) {
        text_append(&line, ": add it to its node with --node '");
        append_example(cluster, &line);
        text_append(&line,
                    DAEMON_PREFIX "%s', or make it a node with --node 'worker=" DAEMON_PREFIX "%s'",
                    name, name);
    } else if (daemon->role == DAEMON_HAS_NO_PATTERN) {
        text_append(&line, ": give it an argument of its own, and name that with --node '");
        append_example(cluster, &line);
        text_append(&line, DAEMON_PREFIX "%s ARGUMENT'", name);
    }
    if (!strstr(text_get(notices), line.data))
        text_append(notices, "%s\n", line.data);
    text_free(&line);
}

/* In an experiment, a node that has only daemons is a worker. */
static bool join_node(struct real_cluster *cluster, const struct supervision_daemon *daemon)
{
    const struct localhost *self = localhost_of(cluster);
    const struct experiment_server *server = &self->section->localhost->servers[daemon->node];
    bool is_recognizable = server->port_count > server->random_count || server->argument[0];
    return is_recognizable &&
           census_add_pattern(self->census, (size_t)daemon->node, daemon->pattern);
}

[[nodiscard]]
static int place(struct real_cluster *cluster, const struct supervision_daemon *daemon,
                 const char *obstacle, struct error *error)
{
    if (daemon->role == DAEMON_JOINS_NODE && join_node(cluster, daemon))
        return 0;
    if (daemon->role == DAEMON_IS_WORKER && cluster->node_count < EXPERIMENT_NODES_MAX)
        return localhost_add_worker(cluster, daemon->pattern, error);
    warn(cluster, daemon, obstacle);
    return 0;
}

bool daemon_survey_sees_setup(const struct real_cluster *cluster)
{
    struct census_daemon *found;
    size_t count = census_list_daemons(localhost_of(cluster)->census, &found);
    bool has_foreground = false;
    for (size_t i = 0; i < count; i++)
        has_foreground |= found[i].is_in_foreground;
    census_free_daemons(found, count);
    return has_foreground && launcher_mentions(cluster, FINAL_WAIT);
}

int daemon_survey(struct real_cluster *cluster, struct error *error)
{
    struct localhost *self = localhost_of(cluster);
    struct census_daemon *found;
    size_t count = census_list_daemons(self->census, &found);
    struct supervision_daemon *daemons = memory_allocate_zeroed(count + 1, sizeof(*daemons));
    int code = 0;
    for (size_t i = 0; i < count; i++)
        describe_daemon(cluster, &found[i], &daemons[i]);
    if (count)
        decide(cluster, daemons, count);
    for (size_t i = 0; i < count; i++) {
        if (code == 0 && !is_setup(cluster, &found[i]))
            code = place(cluster, &daemons[i], find_obstacle(cluster, &found[i]), error);
        experiment_free_words(&daemons[i].files);
    }
    free(daemons);
    census_free_daemons(found, count);
    if (code < 0 || !count)
        return code;
    census_match_daemons(self->census);
    census_read(self->census, &self->view, &self->notices);
    return discovery_take(cluster, error);
}
