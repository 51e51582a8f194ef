/* Writes an experiment as YAML. Each key of a section gets one line, and so does each step. */
#include "chaos/experiment/write.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/document.h"
#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/probes.h"
#include "chaos/experiment/step/step.h"
#include "chaos/experiment/type.h"
#include "chaos/experiment/variables.h"
#include "proxy/base/units.h"

/* Leaves out the quotes only where the result is certain to be the same string. */
void experiment_write_string(struct text *out, const char *string)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./%- ";
    size_t length = strlen(string);
    if (length && strspn(string, plain) == length && !strchr("%- ", string[0]) &&
        string[length - 1] != ' ' && strcmp(string, "null") != 0)
        text_append(out, "%s", string);
    else
        step_append_quoted(out, string);
}

/* The document limits the depth of the recursion. */
void experiment_write_value(const struct document_node *value, struct text *out)
{
    bool map = value->kind == DOCUMENT_MAP;
    if (value->kind == DOCUMENT_SCALAR) {
        if (value->empty)
            text_append(out, "%s", *value->text ? value->text : "~");
        else
            experiment_write_string(out, value->text);
        return;
    }
    text_append(out, map ? "{" : "[");
    for (size_t i = 0; i < value->count; i++) {
        text_append(out, "%s", i == 0 ? "" : map && i % 2 ? ": " : ", ");
        experiment_write_value(value->items[i], out);
    }
    text_append(out, map ? "}" : "]");
}

static void append_section(struct text *out, const char *section, const struct document_node *map,
                           const struct experiment_edit *edits, size_t edit_count)
{
    text_append(out, "%s:\n", section);
    for (size_t i = 0; i < map->count; i += 2) {
        bool is_edited = false;
        for (size_t e = 0; e < edit_count; e++)
            is_edited |= strcmp(edits[e].section, section) == 0 &&
                         strcmp(edits[e].key, map->items[i]->text) == 0;
        if (is_edited)
            continue;
        text_append(out, "  %s: ", map->items[i]->text);
        experiment_write_value(map->items[i + 1], out);
        text_append(out, "\n");
    }
    for (size_t e = 0; e < edit_count; e++)
        if (edits[e].yaml && strcmp(edits[e].section, section) == 0)
            text_append(out, "  %s: %s\n", edits[e].key, edits[e].yaml);
}

static void append_words(struct text *out, const char *key, const struct experiment_words *words)
{
    if (words->count)
        text_append(out, "%s: [", key);
    for (size_t i = 0; i < words->count; i++) {
        experiment_write_string(out, words->items[i]);
        text_append(out, i + 1 < words->count ? ", " : "]\n");
    }
}

static void append_invocation(const struct experiment *experiment, struct text *out)
{
    if (experiment->virtual.forbids_stalls)
        text_append(out, "stalls: false\n");
    failure_format(&experiment->failure, out);
    experiment_write_digests(&experiment->cluster, out);
    append_words(out, "arguments", &experiment->arguments);
    append_words(out, "requires", &experiment->requirements);
    if (!experiment->paths[PATHS_FILES])
        return;
    for (size_t i = 0; i < PATHS_COUNT; i++) {
        if (!experiment->paths[i])
            continue;
        text_append(out, "%s%s: ", i ? ", " : "paths: {", experiment_path_keys[i]);
        experiment_write_string(out, experiment->paths[i]);
    }
    text_append(out, "}\n");
}

/* The spared nodes matter only to the expectations about a share of the requests. */
static void append_replay(struct text *out, const struct experiment *experiment)
{
    node_set nodes = 0;
    for (size_t i = 0; i < experiment->expectation_count; i++)
        if (expectation_is_share(&experiment->expectations[i]))
            nodes = experiment->always_serving;
    if (experiment->stack.has_default_recovery)
        text_append(out, "replay: {default_recovery: true%s", nodes ? ", spare: [" : "}\n");
    else
        text_append(out, nodes ? "replay: {spare: [" : "replay: true\n");
    for (; nodes; nodes &= nodes - 1) {
        experiment_write_string(out, experiment->cluster.nodes[node_set_first(nodes)]);
        text_append(out, nodes & (nodes - 1) ? ", " : "]}\n");
    }
}

static void append_head(struct text *out, const struct experiment *experiment)
{
    char duration[UNITS_TEXT_MAX];
    text_append(out, "format: %d\n", EXPERIMENT_FORMAT);
    text_append(out, "name: ");
    experiment_write_string(out, experiment->name);
    text_append(out, "\nseed: %" PRIu64 "\nduration: %s\n", experiment->seed,
                units_format_duration(experiment->duration_ns, duration));
    if (experiment->random_faults)
        append_replay(out, experiment);
    if (experiment->startup_ns)
        text_append(out, "startup: %s\n", units_format_duration(experiment->startup_ns, duration));
    append_invocation(experiment, out);
}

static void append_expectations(const struct experiment *experiment, struct text *out)
{
    for (size_t i = 0; i < experiment->expectation_count; i++) {
        text_append(out, "%s  - ", i ? "" : "expect:\n");
        experiment_write_string(out, experiment->expectations[i].text);
        text_append(out, "\n");
    }
}

/* Builds the document from which the experiment was read. The caller frees it in any case. */
[[nodiscard]]
static int read_source(const char *text, size_t length, const struct experiment *experiment,
                       struct document *document, struct error *error)
{
    int code = document_parse(text, length, experiment->name, document, error)
                   ?: variables_restore(experiment, document, error);
    if (code < 0)
        return code;
    upgrade_document(document, text, length, &(struct upgrade){0});
    return system_file_restore(experiment, document, error);
}

int experiment_write(const char *text, size_t length, const struct experiment *experiment,
                     const struct experiment_edit *edits, size_t edit_count, struct text *out,
                     struct error *error)
{
    struct document document;
    int code = read_source(text, length, experiment, &document, error);
    if (code < 0) {
        document_free(&document);
        return code;
    }
    const struct document_node *root = document.root, *workload = document_get(root, "workload");
    append_head(out, experiment);
    const struct document_node *cluster = document_get(root, "cluster");
    append_section(out, "cluster", cluster, edits, edit_count);
    if (experiment_has_synced_start(experiment) && !document_get(cluster, "synced_start"))
        text_append(out, "  synced_start: true\n");
    const struct document_node *probes = document_get(root, "probes");
    if (!workload && experiment_workload_has_clients(&experiment->workload))
        workload = experiment_nemesis_default_workload(experiment, &document);
    if (workload && workload->count)
        append_section(out, "workload", workload, edits, edit_count);
    if (probes)
        append_section(out, "probes", probes, edits, edit_count);
    const struct document_node *audit = document_get(root, "audit");
    if (audit && audit->count)
        append_section(out, "audit", audit, edits, edit_count);
    for (size_t i = 0; i < experiment->step_count; i++) {
        text_append(out, "%s  - ", i ? "" : "timeline:\n");
        step_format(&experiment->steps[i], out);
        text_append(out, "\n");
    }
    append_expectations(experiment, out);
    document_free(&document);
    return 0;
}

/* An unused variable is an error, so this keeps only those that the cluster's text refers to. Of a
 * matrix that is a list, only the first combination counts. */
static void append_variables(struct text *out, const struct document_node *root, const char *key,
                             const char *cluster)
{
    const struct document_node *map = document_get(root, key);
    struct text reference = {0};
    size_t count = 0;
    bool is_list = map && map->kind == DOCUMENT_LIST && map->count;
    map = is_list ? map->items[0] : map;
    for (size_t i = 0; map && map->kind == DOCUMENT_MAP && i < map->count; i += 2) {
        text_clear(&reference);
        text_append(&reference, "{var.%s}", map->items[i]->text);
        if (!strstr(cluster, text_get(&reference)))
            continue;
        if (count++ == 0)
            text_append(out, "%s:\n%s", key, is_list ? "  -\n" : "");
        text_append(out, "    %s: ", map->items[i]->text);
        experiment_write_value(map->items[i + 1], out);
        text_append(out, "\n");
    }
    text_free(&reference);
}

int experiment_write_without_load(const char *text, size_t length, const struct experiment *cluster,
                                  struct text *out, struct error *error)
{
    static const char *const keys[] = {"format", "cluster"};
    struct text kept = {0};
    struct document document;
    int code = document_parse(text, length, cluster->name, &document, error);
    if (code < 0)
        return code;
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        const struct document_node *value = document_get(document.root, keys[i]);
        if (!value)
            continue;
        text_append(&kept, "%s: ", keys[i]);
        experiment_write_value(value, &kept);
        text_append(&kept, "\n");
    }
    text_append(out, "%s", text_get(&kept));
    append_variables(out, document.root, "vars", text_get(&kept));
    append_variables(out, document.root, "matrix", text_get(&kept));
    text_free(&kept);
    text_append(out, "name: ");
    experiment_write_string(out, cluster->name);
    const struct experiment unloaded = {
        .cluster = cluster->cluster, .stack = cluster->stack, .workload.is_absent = true};
    text_append(out,
                "\nduration: 1s\nworkload: {}\nexpect: [%sno node crashes, '%sserves again']\n",
                cluster->cluster.leader_line ? "at most one leader within 2s, " : "",
                experiment_asks_nothing(&unloaded) ? OPTIONAL_PREFIX : "");
    document_free(&document);
    return 0;
}

void experiment_write_recording(const struct experiment_recording *recording, struct text *out)
{
    char duration[UNITS_TEXT_MAX];
    size_t omitted = 0;
    if (!recording->duration_ns)
        return;
    text_append(out, "  steps:\n    duration: %s\n",
                units_format_duration(recording->duration_ns, duration));
    if (recording->startup_ns)
        text_append(out, "    startup: %s\n",
                    units_format_duration(recording->startup_ns, duration));
    for (size_t i = 0; i < recording->step_count; i++)
        if (recording->steps[i].is_omitted)
            text_append(out, "%s%zu", omitted++ ? ", " : "    omit: [", i + 1);
    text_append(out, "%s    timeline:\n", omitted ? "]\n" : "");
    for (size_t i = 0; i < recording->step_count; i++) {
        text_append(out, "      - ");
        step_format(&recording->steps[i], out);
        text_append(out, recording->steps[i].is_omitted ? " # omitted\n" : "\n");
    }
}

/* ---- the canonical form ---------------------------------------------------------------------- */

static int compare_keys(const void *a, const void *b)
{
    return strcmp((*(struct document_node *const *)a)->text,
                  (*(struct document_node *const *)b)->text);
}

static bool is_left_out(const char *key)
{
    static const char *const keys[] = {"seed",     "arguments", "requires", "paths",
                                       "expected", "virtual",   "duration", "format",
                                       "failure",  "digests",   "stalls"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        if (strcmp(key, keys[i]) == 0)
            return true;
    return false;
}

static void append_entry(struct text *out, const char *key, const struct document_node *value,
                         const struct experiment_edit *edit)
{
    if (value->count && value->kind == DOCUMENT_MAP) {
        append_section(out, key, value, edit, 1);
        return;
    }
    text_append(out, "%s:%s", key, value->count ? "" : " ");
    if (!value->count)
        experiment_write_value(value, out);
    for (size_t i = 0; i < value->count; i++) {
        text_append(out, "\n  - ");
        experiment_write_value(value->items[i], out);
    }
    text_append(out, "\n");
}

int experiment_write_canonical(const char *text, size_t length, const struct experiment *experiment,
                               struct text *out, struct error *error)
{
    const struct experiment_edit network = {"cluster", "network",
                                            experiment_network_name(experiment->cluster.network)};
    char duration[UNITS_TEXT_MAX];
    struct document document;
    int code = read_source(text, length, experiment, &document, error);
    if (code == 0) {
        const struct document_node *root = document.root;
        text_append(out, "format: %d\n", EXPERIMENT_FORMAT);
        if (experiment->duration_given || document_get(root, "duration"))
            text_append(out, "duration: %s\n",
                        units_format_duration(experiment->duration_ns, duration));
        qsort(root->items, root->count / 2, sizeof(struct document_node *[2]), compare_keys);
        for (size_t i = 0; i < root->count; i += 2)
            if (!is_left_out(root->items[i]->text))
                append_entry(out, root->items[i]->text, root->items[i + 1], &network);
        /* A default that `expected` names keeps its text, although that key is left out. */
        if (!document_get(root, "expect") && experiment->expectation_count &&
            experiment_expected_names(&experiment->expected, experiment->expectations->text))
            append_expectations(experiment, out);
    }
    document_free(&document);
    return code;
}

int experiment_write_exact(const struct text *source, const struct experiment *experiment,
                           struct text *out, struct error *error)
{
    text_append(out, "seed: %" PRIu64 "\n", experiment->seed);
    append_invocation(experiment, out);
    return experiment_write_canonical(text_get(source), source->length, experiment, out, error);
}
