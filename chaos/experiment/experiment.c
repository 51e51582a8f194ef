/* experiment_parse builds a tree from the YAML text (document.c). It then reads the sections in
 * dependency order, whatever their order in the file, because the workload, timeline and
 * expectations refer to the cluster's nodes and ports. Reading stops at the first error, which
 * points to the value that has to change. */
#include "chaos/experiment/experiment.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/defaults.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/probes.h"
#include "chaos/experiment/reader.h"
#include "chaos/experiment/secrets.h"
#include "chaos/experiment/variables.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

#define COMMAND_LIMIT_NS (600 * NS_PER_S)
enum { NAME_MAX_BYTES = 200, REQUIREMENTS_MAX = 16 };

static const struct experiment_overrides no_overrides;

const char *const experiment_path_keys[PATHS_COUNT] = {"files", "programs", "marker", "origin",
                                                       "run"};

[[nodiscard]]
static int read_paths(const struct reader *reader, const struct document_node *map)
{
    const char *const *keys = experiment_path_keys;
    int result = reader_check_map(reader, map, "paths", keys, PATHS_COUNT, 2);
    for (size_t i = 0; i < PATHS_COUNT && !result; i++) {
        const struct document_node *node = document_get(map, keys[i]);
        if (!node)
            continue;
        const char *path = node->text && !node->empty ? node->text : "";
        bool may_be_relative = i <= PATHS_MARKER && document_get(map, keys[PATHS_MARKER]);
        if (!may_be_relative && path[0] != '/')
            return reader_refuse(reader, node, "'%s' must be the absolute path of a directory",
                                 keys[i]);
        if (!path[0] || (i == PATHS_MARKER && !experiment_path_is_beneath(path)))
            return reader_refuse(reader, node, "'%s' must be a path from the top of the project",
                                 keys[i]);
        reader->experiment->paths[i] = memory_copy_text(path);
    }
    return result;
}

[[nodiscard]]
static int read_arguments(const struct reader *reader, const struct document_node *list)
{
    struct experiment_words *words = &reader->experiment->arguments;
    int result = reader_check_list(reader, list, "arguments", 0, DOCUMENT_VALUES_MAX);
    for (size_t i = 0; !result && i < list->count; i++) {
        if (!list->items[i]->text)
            return reader_refuse(reader, list->items[i], "an argument must be a string");
        ARRAY_APPEND(words->items, words->count, memory_copy_text(list->items[i]->text));
    }
    return result;
}

[[nodiscard]]
static int read_head(const struct reader *reader, const struct document_node *root)
{
    struct experiment *experiment = reader->experiment;
    const struct document_node *node;
    const char *name = "random faults";
    int64_t seed = 1;
    int result = 0;
    if ((node = document_get(root, "name")))
        result = reader_line(reader, node, "name", NAME_MAX_BYTES, &name);
    if (!result && (node = document_get(root, "seed")))
        result = reader_integer(reader, node, "seed", 0, INT64_MAX, &seed);
    if (!result && (node = document_get(root, "duration")))
        result = reader_duration(reader, node, "duration", 100 * NS_PER_MS, 24 * 3600 * NS_PER_S,
                                 &experiment->duration_ns);
    if (!result && (node = document_get(root, "replay")) && node->kind == DOCUMENT_MAP)
        experiment->random_faults = true;
    else if (!result)
        result = reader_flag(reader, node, "replay", &experiment->random_faults);
    if (!result && (node = document_get(root, "paths")))
        result = read_paths(reader, node);
    if (!result && (node = document_get(root, "arguments")))
        result = read_arguments(reader, node);
    if (!result && (node = document_get(root, "virtual")))
        result = experiment_read_virtual(reader, node);
    experiment->failure.is_recorded = experiment->upgrade.is_unversioned_replay;
    if (!result && (node = document_get(root, "failure")))
        result = failure_read(reader, node);
    if (result)
        return result;
    experiment->name = memory_copy_text(name);
    experiment->seed = (uint64_t)seed;
    return 0;
}

/* Without Sever's clients, the default system is none. Such a cluster has an empty client. */
static void set_defaults(const struct document_node *root, struct experiment *experiment)
{
    const struct document_node *cluster = document_get(root, "cluster");
    const struct document_node *workload = document_get(root, "workload");
    experiment->cluster.has_system =
        !experiment_lacks_clients(root) || document_get(cluster, "system") ||
        document_get(cluster, "leader") || document_get(cluster, "client");
    experiment->cluster.has_default_system =
        experiment->cluster.has_system && !document_get(cluster, "system");
    if (!experiment->cluster.has_system)
        experiment->cluster.system = EXPERIMENT_CLIENT;
    if (experiment_runs_command(workload))
        experiment->duration_ns = COMMAND_LIMIT_NS;
}

/* With a nemesis, only the cluster is required. A command has its own duration and expectation. */
[[nodiscard]]
static int check_required(const struct reader *reader, const struct document_node *root)
{
    static const char *const keys[] = {"name", "duration", "cluster", "expect"};
    const struct document_node *workload = document_get(root, "workload");
    bool has_command = experiment_runs_command(workload);
    bool optional[] = {false, has_command, false, has_command};
    if (document_get(root, "nemesis") && document_get(root, "cluster"))
        return 0;
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        if (!optional[i] && !document_get(root, keys[i]))
            return reader_refuse(reader, root, "the experiment needs the key '%s'", keys[i]);
    return 0;
}

[[nodiscard]]
static int read_startup(const struct reader *reader, const struct document_node *node)
{
    struct experiment *experiment = reader->experiment;
    if (reader_adopts(reader))
        return reader_refuse(reader, node, "adopted nodes have already started: remove 'startup'");
    if (experiment->cluster.localhost)
        return reader_refuse(
            reader, node,
            "on localhost, the nodes are known only once they have started: remove 'startup'");
    int result = reader_duration(reader, node, "startup", NS_PER_MS, 24 * 3600 * NS_PER_S,
                                 &experiment->startup_ns);
    if (!result && experiment->duration_ns && experiment->duration_ns <= experiment->startup_ns)
        return reader_refuse(reader, node,
                             "the startup is a part of the duration, and leaves no time for the "
                             "workload: make the duration longer");
    return result;
}

/* The workload may turn one of the cluster's nodes into a job. */
[[nodiscard]]
static int read_cluster(const struct reader *reader, const struct document_node *root)
{
    struct reader own = *reader;
    own.workload = document_get(root, "workload");
    return experiment_read_cluster(&own, document_get(root, "cluster"));
}

static void choose_disk_start(struct experiment *experiment)
{
    if (experiment->cluster.localhost)
        experiment->cluster.disk_start = DISK_START_SYNCED;
    else if (experiment->nemesis.is_random)
        experiment->cluster.disk_start = DISK_START_DRAWN;
}

[[nodiscard]]
static int read_sections(const struct reader *reader, const struct document_node *root)
{
    const struct experiment *experiment = reader->experiment;
    const struct document_node *cluster = document_get(root, "cluster"), *node;
    struct document defaults = {0};
    int result = read_cluster(reader, root);
    if (!result && (node = document_get(root, "startup")))
        result = read_startup(reader, node);
    if (!result && (node = document_get(root, "nemesis")))
        result = experiment_read_nemesis(reader, node);
    else if (!result && (node = document_get(root, "replay")) && node->kind == DOCUMENT_MAP)
        result = experiment_read_replay(reader, node);
    node = document_get(root, "workload");
    if (!result && experiment_lacks_clients(root))
        result = experiment_read_other_load(reader, root);
    else if (!result)
        result = experiment_read_workload(
            reader, node ? node : experiment_nemesis_default_workload(experiment, &defaults));
    if (!result && !experiment_lacks_clients(root))
        result = experiment_check_own_keys(reader, cluster);
    if (!result && (node = document_get(root, "probes")))
        result = experiment_read_probes(reader, node);
    if (!result && !experiment->probe_count && experiment_lacks_clients(root))
        experiment_set_health_probe(reader->experiment);
    if (!result && (node = document_get(root, "timeline")))
        result = experiment_read_timeline(reader, node);
    if (!result)
        result = experiment_read_audit(reader, document_get(root, "audit"));
    if (!document_get(cluster, "synced_start"))
        choose_disk_start(reader->experiment);
    bool allows_stalls = true;
    if (!result && (node = document_get(root, "stalls")))
        result = reader_flag(reader, node, "stalls", &allows_stalls);
    reader->experiment->virtual.forbids_stalls = !allows_stalls;
    node = document_get(root, "expect");
    if (!result)
        result = experiment_read_expectations(
            reader, node ? node : experiment_nemesis_default_expectations(experiment, &defaults));
    if (!result && !node)
        defaults_note_expectations(reader->experiment);
    result = result ?: experiment_check_pacing(reader, root);
    if (!result && (node = document_get(root, "virtual")) && (node = document_get(node, "steps")))
        result = experiment_read_recording(reader, node);
    if (!result && (node = document_get(root, "digests")))
        result = experiment_read_digests(reader, node);
    document_free(&defaults);
    return result;
}

/* Reads `expected` and `requires`, which only `sever test` acts on. */
[[nodiscard]]
static int read_suite_keys(const struct reader *reader, const struct document_node *root)
{
    const struct document_node *expected = document_get(root, "expected");
    const struct document_node *list = document_get(root, "requires");
    struct experiment_words *commands = &reader->experiment->requirements;
    const char *text;
    int result = expected ? experiment_read_expected(reader, expected) : 0;
    if (!result && list)
        result = reader_check_list(reader, list, "requires", 1, REQUIREMENTS_MAX);
    for (size_t i = 0; list && i < list->count && !result; i++) {
        result = reader_line(reader, list->items[i], "a requirement", READER_ARGUMENT_MAX, &text);
        if (!result)
            ARRAY_APPEND(commands->items, commands->count, memory_copy_text(text));
    }
    return result;
}

/* The caller has to supply these files, and parse the experiment again. */
static bool awaits_files(const struct experiment *experiment)
{
    return stack_is_awaited(&experiment->stack) || system_file_is_awaited(&experiment->system_file);
}

[[nodiscard]]
static int read_root(const struct reader *reader, const struct document *document)
{
    static const char *const keys[] = {"name",    "duration", "cluster",   "workload", "expect",
                                       "seed",    "timeline", "nemesis",   "replay",   "paths",
                                       "vars",    "matrix",   "expected",  "requires", "probes",
                                       "audit",   "startup",  "arguments", "virtual",  "format",
                                       "failure", "digests",  "stalls"};
    enum { KEYS = sizeof(keys) / sizeof(keys[0]) };
    const struct document_node nothing = {.line = 1, .column = 1};
    const struct document_node *root = document->root;
    if (!root)
        return reader_refuse(reader, &nothing,
                             "the file is empty: an experiment needs the keys name, duration, "
                             "cluster, workload and expect");
    int result = format_check(reader, root);
    if (!result)
        result = reader_check_map(reader, root, "the experiment", keys, KEYS, 0);
    if (!result)
        result = check_required(reader, root);
    if (result)
        return result;
    set_defaults(root, reader->experiment);
    result = read_head(reader, root);
    if (!result)
        result = read_suite_keys(reader, root);
    return result || awaits_files(reader->experiment) ? result : read_sections(reader, root);
}

/* The rest of the file is only for `sever run`. */
[[nodiscard]]
static int read_cluster_alone(const struct reader *reader, const struct document *document)
{
    const struct document_node nothing = {.line = 1, .column = 1};
    const struct document_node *root = document->root;
    const struct document_node *cluster = root ? document_get(root, "cluster") : NULL;
    if (!cluster)
        return reader_refuse(reader, root ? root : &nothing,
                             "the file has no cluster: write cluster: {nodes: 3, command: [...], "
                             "ports: {client: 6379}}");
    const struct document_node *name = document_get(root, "name");
    const char *text = "cluster";
    int result = name ? reader_line(reader, name, "name", NAME_MAX_BYTES, &text) : 0;
    if (result)
        return result;
    reader->experiment->name = memory_copy_text(text);
    reader->experiment->seed = 1;
    return awaits_files(reader->experiment) ? 0 : read_cluster(reader, root);
}

[[nodiscard]]
static int parse(const char *text, size_t length, const char *file,
                 const struct experiment_overrides *overrides,
                 const struct experiment_adoption *adoption, struct experiment *experiment,
                 int (*read)(const struct reader *, const struct document *), struct error *error)
{
    *experiment = (struct experiment){0};
    struct reader reader = {
        .file = file, .error = error, .experiment = experiment, .adoption = adoption};
    if (length > EXPERIMENT_TEXT_MAX)
        return error_set_at(error, -EINVAL, file, "an experiment may have at most %d bytes",
                            EXPERIMENT_TEXT_MAX);
    struct document document;
    int result = document_parse(text, length, file, &document, error);
    if (result)
        return result;
    result = variables_apply(&reader, overrides, &document);
    if (!result)
        upgrade_document(&document, text, length, &experiment->upgrade);
    if (!result)
        result = stack_apply(&reader, overrides->stack, &document);
    if (!result)
        result = system_file_apply(&reader, overrides->system, &document);
    if (!result)
        result = read(&reader, &document);
    document_free(&document);
    if (result)
        experiment_free(experiment);
    return result;
}

int experiment_parse(const char *text, size_t length, const char *file,
                     struct experiment *experiment, struct error *error)
{
    return parse(text, length, file, &no_overrides, NULL, experiment, read_root, error);
}

int experiment_parse_adopted(const char *text, size_t length, const char *file,
                             const struct experiment_adoption *adoption,
                             struct experiment *experiment, struct error *error)
{
    return parse(text, length, file, &no_overrides, adoption, experiment, read_root, error);
}

int experiment_parse_with(const char *text, size_t length, const char *file,
                          const struct experiment_overrides *overrides,
                          const struct experiment_adoption *adoption, struct experiment *experiment,
                          struct error *error)
{
    return parse(text, length, file, overrides, adoption, experiment, read_root, error);
}

int experiment_parse_derived(const char *text, size_t length, const char *file,
                             const struct experiment *original, struct experiment *experiment)
{
    const struct experiment_overrides overrides = {.stack = stack_source(&original->stack)};
    return parse(text, length, file, &overrides, NULL, experiment, read_root, &(struct error){0});
}

int experiment_read(const struct document *document, const char *file,
                    struct experiment *experiment, struct error *error)
{
    *experiment = (struct experiment){0};
    struct reader reader = {.file = file, .error = error, .experiment = experiment};
    struct document resolved = {.root = document->root}; /* It owns only the nodes that it adds. */
    int result = variables_apply(&reader, &no_overrides, &resolved);
    if (!result)
        result = read_root(&reader, &resolved);
    document_free(&resolved);
    if (result)
        experiment_free(experiment);
    return result;
}

int experiment_parse_cluster(const char *text, size_t length, const char *file, const char *stack,
                             struct experiment *experiment, struct error *error)
{
    const struct experiment_overrides overrides = {.stack = stack};
    return parse(text, length, file, &overrides, NULL, experiment, read_cluster_alone, error);
}

struct experiment_words experiment_list_log_patterns(const struct experiment *experiment)
{
    struct experiment_words patterns = {0};
    for (size_t i = 0; i < experiment->expectation_count; i++)
        if (experiment->expectations[i].pattern)
            experiment_add_unique_word(&patterns, experiment->expectations[i].pattern);
    for (size_t i = 0; i < experiment->step_count; i++)
        if (step_has_trigger(&experiment->steps[i]))
            experiment_add_unique_word(&patterns, experiment->steps[i].when.pattern);
    for (size_t i = 0; i < experiment->nemesis.trigger_count; i++)
        experiment_add_unique_word(&patterns, experiment->nemesis.triggers[i]);
    return patterns;
}

void experiment_add_unique_word(struct experiment_words *words, const char *word)
{
    for (size_t i = 0; i < words->count; i++)
        if (strcmp(words->items[i], word) == 0)
            return;
    ARRAY_APPEND(words->items, words->count, memory_copy_text(word));
}

void experiment_free_words(struct experiment_words *words)
{
    for (size_t i = 0; i < words->count; i++)
        free(words->items[i]);
    free(words->items);
}

void experiment_free_step(struct experiment_step *step)
{
    for (size_t i = 0; i < step->group_count; i++)
        free(step->groups[i].members);
    free(step->groups);
    free(step->text);
    experiment_free_words(&step->command);
}

static void free_launch(struct experiment_launch *launch)
{
    experiment_free_image(launch->image);
    experiment_free_words(&launch->command);
    experiment_free_words(&launch->joining);
    experiment_free_words(&launch->init);
    experiment_free_words(&launch->files);
    for (size_t i = 0; i < launch->also_count; i++)
        experiment_free_words(&launch->also[i].command);
    free(launch->also);
    experiment_free_settings(&launch->settings);
}

static void free_cluster_words(struct experiment_cluster *cluster)
{
    experiment_free_words(&cluster->private_directories);
    for (size_t i = 0; i < EXPERIMENT_ACTIONS; i++)
        experiment_free_words(&cluster->membership.requests[i]);
    experiment_free_words(&cluster->membership.members);
    experiment_free_words(&cluster->once);
    experiment_free_words(&cluster->allowed);
    experiment_free_secrets(cluster);
}

void experiment_free(struct experiment *experiment)
{
    struct experiment_cluster *cluster = &experiment->cluster;
    for (size_t i = 0; cluster->launches && i < experiment_launch_count(cluster); i++)
        free_launch(&cluster->launches[i]);
    for (size_t i = 0; i < cluster->environment_count; i++) {
        free(cluster->environment[i].key);
        free(cluster->environment[i].value);
    }
    free_cluster_words(cluster);
    experiment_free_words(&cluster->targets);
    experiment_free_words(&cluster->kubernetes.files);
    experiment_free_words(&cluster->kubernetes.groups);
    free(cluster->kubernetes.image);
    free(cluster->kubernetes.namespace);
    free(cluster->kubernetes.context);
    free(cluster->kubernetes.template);
    experiment_free_client(&cluster->client);
    experiment_free_localhost(cluster->localhost);
    free(cluster->launches);
    free(cluster->environment);
    free(cluster->nodes);
    free(cluster->peer_template);
    free(cluster->leader_line);
    for (size_t i = 0; i < experiment->command_count; i++)
        experiment_free_step(&experiment->commands[i]);
    free(experiment->commands);
    for (size_t i = 0; i < experiment->step_count; i++)
        experiment_free_step(&experiment->steps[i]);
    for (size_t i = 0; i < experiment->expectation_count; i++) {
        free(experiment->expectations[i].text);
        free(experiment->expectations[i].pattern);
    }
    for (size_t i = 0; i < experiment->probe_count; i++)
        experiment_free_client(&experiment->probes[i].client);
    free(experiment->probes);
    if (experiment->audit.invariant)
        experiment_free_client(&experiment->audit.invariant->client);
    free(experiment->audit.invariant);
    experiment_free_words(&experiment->workload.command);
    experiment_free_words(&experiment->requirements);
    experiment_free_words(&experiment->secrets);
    experiment_free_words(&experiment->expected.failures);
    experiment_free_words(&experiment->assignments);
    for (size_t i = 0; i < experiment->draw_count; i++)
        experiment_free_words(&experiment->draws[i].values);
    free(experiment->draws);
    experiment_free_words(&experiment->stack.files);
    experiment_free_words(&experiment->stack.profiles);
    experiment_free_words(&experiment->stack.without);
    experiment_free_words(&experiment->stack.masked);
    free(experiment->stack.text);
    free(experiment->stack.procfile);
    free(experiment->stack.labels);
    system_file_free(&experiment->system_file);
    free(experiment->steps);
    free(experiment->expectations);
    free(experiment->name);
    experiment_free_words(&experiment->arguments);
    experiment_free_words(&experiment->virtual.variables);
    experiment_free_words(&experiment->virtual.record);
    for (size_t i = 0; i < experiment->virtual.recording.step_count; i++)
        experiment_free_step(&experiment->virtual.recording.steps[i]);
    free(experiment->virtual.recording.steps);
    free(experiment->failure.expectation);
    for (size_t i = 0; i < PATHS_COUNT; i++)
        free(experiment->paths[i]);
    free(experiment->project_directory);
    free(experiment->file_directory);
    free(experiment->program_directory);
    *experiment = (struct experiment){0};
}
