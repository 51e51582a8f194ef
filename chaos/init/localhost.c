#include "chaos/init/localhost.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/draft/first.h"
#include "chaos/init/workers.h"
#include "chaos/run/saved_secrets.h"
#include "chaos/survey/survey.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"

#define EXPERIMENT_FILE "chaos.yaml"
#define OPTIONAL_SURVEY_NS (30 * NS_PER_S) /* A worker without a port may use half of this. */

struct draft {
    const struct cluster_options *options;
    const char *client;
    struct procfile procfile;
    struct cluster_facts facts; /* These are zeroed if the cluster has not been started. */
};

/* ---- the survey ------------------------------------------------------------------------------ */

/* The logs are kept only if an error may refer to them. */
[[nodiscard]]
static int start_cluster(struct draft *draft, bool is_optional, struct error *error)
{
    struct text directory = {0};
    text_append(&directory, "%s/sever-init-XXXXXX", getenv("TMPDIR") ?: "/tmp");
    const struct survey_options options = {.cluster = draft->options,
                                           .needs_no_requests = true,
                                           .limit_ns = is_optional ? OPTIONAL_SURVEY_NS : 0,
                                           .directory = directory.data};
    int code = signals_open(error);
    if (code >= 0 && !mkdtemp(directory.data))
        code =
            error_set_at(error, -errno, directory.data, "cannot be created: %s", strerror(errno));
    if (code >= 0) {
        fprintf(stderr, "Starting the cluster on a copy of your files, to find its %s.\n",
                is_optional ? "store" : "nodes");
        signals_catch(true);
        code = survey_run(&options, &draft->facts, error);
        signals_catch(false);
    }
    if ((code == 0 || code == -ECANCELED) && file_tree_empty(AT_FDCWD, directory.data) == 0)
        rmdir(directory.data);
    text_free(&directory);
    signals_die();
    return code;
}

static void print_warnings(const json_t *warnings)
{
    for (size_t i = 0; i < json_array_size(warnings); i++)
        terminal_print_line(stderr, "sever: warning: %s", json_text(json_array_get(warnings, i)));
}

/* If the nodes are known, a start can only add a store's client, so it may fail. */
[[nodiscard]]
static int examine(struct draft *draft, struct error *error)
{
    const struct cluster_options *options = draft->options;
    struct error reason = {0};
    bool knows_nodes = options->procfile || options->nodes || options->node_count;
    if (!knows_nodes || options_have_requests(options))
        return start_cluster(draft, false, error);
    if (draft->client || options->role)
        return 0;
    if (start_cluster(draft, true, &reason) < 0) {
        terminal_print_wrapped("sever: warning: ", "the experiment has no client: %s",
                               reason.message);
        terminal_print_wrapped("", "If the cluster needs more time, use sever try --save.");
    } else if (options->procfile && !*draft->facts.store.name) {
        /* A file that lists no ports stays valid when the Procfile changes. */
        print_warnings(draft->facts.warnings);
        facts_free(&draft->facts);
    }
    return 0;
}

/* ---- the file -------------------------------------------------------------------------------- */

static void print_result(const struct draft *draft, bool has_requests,
                         const struct init_file *program)
{
    const char *advice = has_requests ? "Run" : "Add a probe, and run";
    for (char *rest = draft->procfile.warnings.data; rest && *rest;)
        terminal_print_line(stderr, "sever: warning: %s", strsep(&rest, "\n"));
    print_warnings(draft->facts.warnings);
    if (*draft->facts.store.sentence)
        terminal_print_line(stderr, "%s", draft->facts.store.sentence);
    printf(EXPERIMENT_FILE "\n");
    if (program)
        printf("%s\n", program->name);
    printf("%s it with: sever run " EXPERIMENT_FILE "\n",
           draft->client ? "Adapt its client, and run" : advice);
}

[[nodiscard]]
static int write_files(struct draft *draft, struct experiment *parsed,
                       const struct init_file *program, struct error *error)
{
    const struct first_localhost file = {.facts = &draft->facts,
                                         .client = draft->client,
                                         .has_roles = draft->options->role != NULL,
                                         .has_web_line =
                                             procfile_find_node(&draft->procfile, "web") != NULL};
    struct text text = {0}, warning = {0};
    if (!draft->facts.sections)
        draft->facts.sections =
            json_pack("{s:o}", "cluster", options_encode_cluster(draft->options));
    first_choose_sections(&file, &warning);
    if (warning.length)
        terminal_print_wrapped("sever: warning: ", "%s", warning.data);
    text_free(&warning);
    node_set workers = init_workers_of_procfile(parsed, &draft->procfile);
    workers = first_append_localhost(&file, &parsed->cluster, workers, &text);
    saved_secrets_check_and_print(&text, true, EXPERIMENT_FILE);
    int code =
        init_write_file(AT_FDCWD, &(struct init_file){EXPERIMENT_FILE, text.data, false}, error);
    if (code == 0 && program)
        code = init_write_file(AT_FDCWD, program, error);
    if (code == 0) {
        init_workers_print(parsed, workers);
        print_result(draft, first_has_requests(&file), program);
    }
    text_free(&text);
    return code;
}

[[nodiscard]]
static int check_absent(const char *name, struct error *error)
{
    if (access(name, F_OK) < 0)
        return 0;
    return error_set_at(error, -EEXIST, name, "the file exists: rename or remove it first");
}

int init_localhost(const struct cluster_options *options, const char *client,
                   const struct init_file *program, struct error *error)
{
    struct draft draft = {.options = options, .client = client};
    struct experiment parsed = {0};
    if (options->out || (!options->procfile && !options->command_count))
        return error_set(error, -EINVAL,
                         "for a cluster on localhost, write sever init Procfile, or sever init "
                         "--localhost -- COMMAND, without --out");
    int code =
        check_absent(EXPERIMENT_FILE, error) ?: options_make_cluster(options, &parsed, error);
    if (code == 0 && program)
        code = check_absent(program->name, error);
    if (code == 0 && options->procfile)
        code = procfile_read(options->procfile, PROCFILE_COMMANDS, &draft.procfile, error);
    code = code ?: examine(&draft, error);
    code = code ?: write_files(&draft, &parsed, program, error);
    facts_free(&draft.facts);
    procfile_free(&draft.procfile);
    experiment_free(&parsed);
    return code;
}
