#include "chaos/cli/init_localhost.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cli/init_workers.h"
#include "chaos/cli/request_options.h"
#include "chaos/cli/survey.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "chaos/try/try.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"

#define EXPERIMENT_FILE "chaos.yaml"
#define OPTIONAL_SURVEY_NS (30 * NS_PER_S) /* A worker without a port may use half of this. */

struct draft {
    const struct wrap_options *options;
    const char *client;
    struct procfile procfile;
    json_t *survey;   /* This is NULL if the cluster has not been started. */
    json_t *sections; /* `cluster`, and perhaps `workload` and `probes` */
};

/* ---- the survey ------------------------------------------------------------------------------ */

/* The logs are kept only if an error may refer to them. */
static int start_cluster(struct draft *draft, bool is_optional, struct error *error)
{
    struct text directory = {0};
    text_append(&directory, "%s/sever-init-XXXXXX", getenv("TMPDIR") ?: "/tmp");
    const struct survey_options options = {.cluster = draft->options,
                                           .needs_no_requests = true,
                                           .is_offline = is_optional,
                                           .limit_ns = is_optional ? OPTIONAL_SURVEY_NS : 0,
                                           .directory = directory.data};
    int code = signals_open(error);
    if (code >= 0 && !mkdtemp(directory.data))
        code =
            error_set_at(error, -errno, directory.data, "cannot be created: %s", strerror(errno));
    if (code >= 0) {
        fprintf(stderr, "Starting the cluster %son a copy of your files, to find its %s.\n",
                is_optional ? "offline and " : "", is_optional ? "store" : "nodes");
        signals_catch(true);
        code = survey_run(&options, &draft->survey, error);
        signals_catch(false);
    }
    if ((code == 0 || code == -ECANCELED) && file_tree_empty(AT_FDCWD, directory.data) == 0)
        rmdir(directory.data);
    text_free(&directory);
    signals_die();
    return code;
}

static void print_warnings(const json_t *survey)
{
    const json_t *warnings = json_object_get(survey, "warnings");
    for (size_t i = 0; i < json_array_size(warnings); i++)
        terminal_print_line(stderr, "sever: warning: %s", json_text(json_array_get(warnings, i)));
}

/* If the nodes are known, a start can only add a store's client, so it may fail. It is offline,
 * because a migration or a worker might otherwise change a real database. */
static int examine(struct draft *draft, struct error *error)
{
    const struct wrap_options *options = draft->options;
    struct error reason = {0};
    bool knows_nodes = options->procfile || options->nodes || options->node_count;
    if (!knows_nodes || request_options_are_given(options))
        return start_cluster(draft, false, error);
    if (draft->client || options->role)
        return 0;
    if (start_cluster(draft, true, &reason) < 0) {
        terminal_print_wrapped("sever: warning: ", "the experiment has no client: %s",
                               reason.message);
        terminal_print_wrapped(
            "", "If the cluster needs the network or more time, use sever try --save.");
    } else if (options->procfile && !json_object_get(draft->survey, "store")) {
        /* A file that lists no ports stays valid when the Procfile changes. */
        print_warnings(draft->survey);
        json_decref(draft->survey);
        draft->survey = NULL;
    }
    return 0;
}

static void remove_client(json_t *sections)
{
    json_t *cluster = json_object_get(sections, "cluster");
    json_object_del(cluster, "system");
    json_object_del(cluster, "client");
    json_object_del(cluster, "leader");
    json_object_del(sections, "workload");
}

static bool has_workload(const struct draft *draft)
{
    return json_object_get(json_object_get(draft->sections, "workload"), "kind") != NULL;
}

static bool has_requests(const struct draft *draft)
{
    return draft->client || has_workload(draft) || json_object_get(draft->sections, "probes");
}

/* Random faults require traffic in a cluster that has a leader or replicas. A single server must
 * not be described in that way, because the application beside it may be idle. */
static bool has_single_server_store(const struct draft *draft)
{
    const json_t *nodes = json_object_get(draft->survey, "nodes");
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(nodes); i++)
        count += json_is_true(json_object_get(json_array_get(nodes, i), "votes"));
    return count == 1 && json_object_get(draft->survey, "store") && !draft->options->role;
}

static void choose_sections(struct draft *draft)
{
    const json_t *outside = json_array_get(json_object_get(draft->survey, "outside"), 0);
    draft->sections = json_incref(json_object_get(draft->survey, "experiment"))
                          ?: json_pack("{s:o}", "cluster", wrap_encode_cluster(draft->options));
    if (has_single_server_store(draft))
        json_object_del(json_object_get(draft->sections, "cluster"), "leader");
    if (draft->client)
        remove_client(draft->sections);
    if (draft->client && outside)
        terminal_print_wrapped(
            "sever: warning: ",
            "a server keeps data in %s, where Sever cannot discard the client's "
            "writes. Move the data into the project before you run the experiment.",
            json_text(outside));
    if (!outside || !has_workload(draft))
        return;
    terminal_print_wrapped("sever: warning: ",
                           "the experiment sends no writes, because a server keeps data in %s, "
                           "where Sever cannot discard them. Move the data into the project.",
                           json_text(outside));
    remove_client(draft->sections);
}

/* ---- the file -------------------------------------------------------------------------------- */

static void append_cluster(const struct draft *draft, struct text *out)
{
    json_t *cluster = json_object_get(draft->sections, "cluster");
    text_append(out, "cluster:\n");
    try_append_entries(cluster, 2, out);
    text_append(
        out,
        "%s"
        "  # Each run begins without these files. List the data that the servers have left here.\n"
        "  fresh: []\n",
        draft->client ?: "");
    if (json_object_get(draft->survey, "skipped_script"))
        text_append(out, "  # Should a restart run the script of its node? If not, write server.\n"
                         "  # restarts: script\n");
    if (!draft->survey)
        text_append(
            out,
            "  # List the helpers, which get no requests and do not count towards the majority.\n"
            "  # without_clients: {proxy: non-voting}\n");
}

/* Returns the server that most likely speaks HTTP, or NULL. Beside a line `web`, the other servers
 * are usually stores. */
static const char *find_application(const struct draft *draft)
{
    const json_t *nodes = json_object_get(draft->survey, "nodes");
    const json_t *ports = json_object_get(json_object_get(draft->sections, "cluster"), "nodes");
    if (procfile_find_node(&draft->procfile, "web"))
        return "web";
    for (size_t i = 0; json_object_get(draft->survey, "store") && i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        const json_t *own = json_object_get(ports, json_text_at(node, "name"));
        bool has_port = json_is_integer(own) || json_array_size(own) > 0;
        if (has_port && json_is_false(json_object_get(node, "votes")))
            return json_text_at(node, "name");
    }
    return NULL;
}

/* The client of a store does not show whether the application beside it serves. */
static bool needs_probe(const struct draft *draft)
{
    return !has_requests(draft) ||
           (json_object_get(draft->survey, "store") && find_application(draft));
}

static bool lacks_clients(const struct draft *draft, const char *node)
{
    const json_t *cluster = json_object_get(draft->sections, "cluster");
    return json_object_get(json_object_get(cluster, "without_clients"), node) != NULL;
}

static void suggest_probe(const struct draft *draft, struct text *out)
{
    const char *node = find_application(draft);
    text_append(out,
                "# A probe shows whether a node serves. {port} is each node's own first port.\n"
                "# probes:\n"
                "#   health: {get: \"http://localhost:{port}/\"");
    if (node)
        text_append(out, ", nodes: [%s]%s", node,
                    lacks_clients(draft, node) ? ", on_node: true" : "");
    text_append(out, "}\n");
}

static void append_requests(const struct draft *draft, struct text *out)
{
    json_t *probes = json_object_get(draft->sections, "probes");
    json_t *workload = json_object_get(draft->sections, "workload");
    if (draft->client)
        text_append(out, "workload: {kind: register, mix: {read: 50, write: 50}, clients: 6, "
                         "rate: 30, timeout: 3s}\n");
    else
        text_append(out, "workload:%s\n", json_object_size(workload) ? "" : " {}");
    try_append_entries(workload, 2, out);
    text_append(out, "nemesis: random\n");
    if (probes) {
        text_append(out, "probes:\n");
        try_append_entries(probes, 2, out);
    } else if (needs_probe(draft)) {
        suggest_probe(draft, out);
    }
}

static void append_experiment(const struct draft *draft, struct text *out)
{
    text_append(out,
                "# This experiment injects random faults. LOCALHOST.md describes its cluster.\n"
                "format: %d\nname: localhost\nduration: 30s\n",
                EXPERIMENT_FORMAT);
    append_cluster(draft, out);
    if (has_single_server_store(draft) && has_workload(draft))
        text_append(out, "audit: {replicated: false}\n");
    append_requests(draft, out);
    bool keeps_writes = has_workload(draft) && survey_must_keep_writes(draft->survey);
    bool may_lose = json_is_true(json_object_get(draft->survey, "is_asynchronous"));
    text_append(out, "expect:\n");
    if (draft->client)
        text_append(out, "  - linearizable\n");
    else if (keeps_writes && may_lose)
        text_append(
            out, "  # Asynchronous replicas can lose writes in a failover, so a loss only warns.\n"
                 "  # That warning names the expectation that makes it a failure.\n");
    else if (keeps_writes)
        text_append(out, "  - no acknowledged write lost\n");
    if (draft->options->role)
        text_append(out, "  - at most one leader within 2s\n");
    text_append(out, "  - no node crashes\n  - %sserves again\n",
                has_requests(draft) ? "" : "if tested, ");
}

static void print_result(const struct draft *draft, const struct init_file *program)
{
    const char *advice = has_requests(draft) ? "Run" : "Add a probe, and run";
    for (char *rest = draft->procfile.warnings.data; rest && *rest;)
        terminal_print_line(stderr, "sever: warning: %s", strsep(&rest, "\n"));
    print_warnings(draft->survey);
    if (json_object_get(draft->survey, "found"))
        terminal_print_line(stderr, "%s", json_text_at(draft->survey, "found"));
    printf(EXPERIMENT_FILE "\n");
    if (program)
        printf("%s\n", program->name);
    printf("%s it with: sever run " EXPERIMENT_FILE "\n",
           draft->client ? "Adapt its client, and run" : advice);
}

static int write_files(const struct draft *draft, struct experiment *parsed,
                       const struct init_file *program, struct error *error)
{
    struct text text = {0};
    for (size_t i = 0; i < parsed->cluster.node_count; i++)
        node_set_put(&parsed->cluster.clientless, i,
                     lacks_clients(draft, parsed->cluster.nodes[i]));
    node_set workers = init_workers_of_procfile(parsed, &draft->procfile);
    if (json_object_get(draft->survey, "store")) /* A store's script may look like a worker. */
        workers &= parsed->cluster.clientless;
    append_experiment(draft, &text);
    bool has_probes = needs_probe(draft) || json_object_get(draft->sections, "probes");
    init_workers_suggest(parsed, workers, has_probes, &text);
    int code =
        init_write_file(AT_FDCWD, &(struct init_file){EXPERIMENT_FILE, text.data, false}, error);
    if (code == 0 && program)
        code = init_write_file(AT_FDCWD, program, error);
    if (code == 0) {
        init_workers_print(parsed, workers);
        print_result(draft, program);
    }
    text_free(&text);
    return code;
}

static int check_absent(const char *name, struct error *error)
{
    if (access(name, F_OK) < 0)
        return 0;
    return error_set_at(error, -EEXIST, name, "the file exists: rename or remove it first");
}

int init_localhost(const struct wrap_options *options, const char *client,
                   const struct init_file *program, struct error *error)
{
    struct draft draft = {.options = options, .client = client};
    struct experiment parsed = {0};
    if (options->out || (!options->procfile && !options->command_count))
        return error_set(error, -EINVAL,
                         "for a cluster on localhost, write sever init Procfile, or sever init "
                         "--localhost -- COMMAND, without --out");
    int code = check_absent(EXPERIMENT_FILE, error) ?: wrap_make_cluster(options, &parsed, error);
    if (code == 0 && program)
        code = check_absent(program->name, error);
    if (code == 0 && options->procfile)
        code = procfile_read(options->procfile, PROCFILE_COMMANDS, &draft.procfile, error);
    code = code ?: examine(&draft, error);
    if (code == 0) {
        choose_sections(&draft);
        code = write_files(&draft, &parsed, program, error);
    }
    json_decref(draft.sections);
    json_decref(draft.survey);
    procfile_free(&draft.procfile);
    experiment_free(&parsed);
    return code;
}
