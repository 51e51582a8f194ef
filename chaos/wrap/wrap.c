/* Runs the wrapped cluster, and decides when that run ends. The first signal asks it to finish, and
 * a second one kills the nodes. */
#include "chaos/wrap/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/cluster/local/discovery.h"
#include "chaos/cluster/local/image_warnings.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/process/offline.h"
#include "chaos/process/proc.h"
#include "chaos/run/directory.h"
#include "chaos/run/images.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "chaos/wrap/cleaner.h"
#include "chaos/wrap/fresh_start.h"
#include "chaos/wrap/http_tap.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

/* ---- while the cluster runs ------------------------------------------------------------------ */

[[nodiscard]]
static int on_created(void *context, struct real_cluster *cluster, struct error *error)
{
    struct wrap *wrap = context;
    struct text warnings = {0};
    wrap->cluster = cluster;
    wrap_requests_begin(wrap);
    image_warnings_append_setup(cluster, &warnings);
    wrap_print_warnings(text_get(&warnings));
    text_free(&warnings);
    wrap->has_lab = cluster_type_of(wrap->run.experiment.cluster.network)->creates_namespaces;
    int code = 0;
    if (wrap->run.experiment.cluster.localhost)
        code = wrap_launcher_prepare(wrap, error);
    else if (wrap->has_lab)
        code = wrap_publish_ports(wrap, error);
    else
        printf("This machine allows no lab, so the cluster runs on routes, which carry only TCP.\n"
               "sever doctor explains how to enable labs.\n");
    if (code == 0 && !wrap->options.until_exit)
        wrap->tap = http_tap_open(cluster, &wrap->run.experiment.cluster, wrap->options.load);
    return code;
}

[[nodiscard]]
static int on_started(void *context, struct real_cluster *cluster, struct error *error)
{
    struct wrap *wrap = context;
    const char *advice = run_images_advise(&wrap->run.experiment);
    const struct experiment_localhost *localhost = wrap->run.experiment.cluster.localhost;
    (void)cluster;
    wrap->started_ns = monotonic_now_ns();
    wrap_files_note_start(&wrap->localhost.files);
    wrap_store_begin(wrap);
    int code = wrap_print_lab(wrap, error);
    if (advice)
        terminal_print_wrapped("sever: warning: ", "%s", advice);
    if (code == 0 && localhost)
        code = wrap_launcher_start(wrap, error);
    kernel_close(&wrap->output_fd);
    return code;
}

static size_t count_nodes(const struct real_cluster *cluster, enum cluster_node_state state)
{
    size_t count = 0;
    for (size_t i = 0; i < cluster_node_count(cluster); i++)
        count += cluster_node_state(cluster, i) == state;
    return count;
}

static bool is_partitioned(const struct nemesis *nemesis)
{
    const struct cluster_rule *rule;
    for (size_t i = 0; (rule = nemesis_rule(nemesis, i, &(size_t){0})); i++)
        if (!rule->fault_count)
            return true;
    return false;
}

static bool has_stopped_node(const struct wrap *wrap, const struct nemesis *nemesis, size_t exited)
{
    const struct periods *periods = nemesis_periods(nemesis);
    const struct check_period *now = periods->count ? &periods->items[periods->count - 1] : NULL;
    for (size_t i = 0; now && i < cluster_node_count(wrap->cluster); i++)
        if (i != exited && !node_set_has(now->alive | now->restarting, i) &&
            now->exit[i] == CHECK_EXIT_NONE)
            return true;
    return false;
}

/* During a partition, every node may shut down for lack of a majority, and the user will want to
 * heal it and restart them. Whoever has stopped a node wants to restart it too. */
static bool ends_with_exit(struct wrap *wrap, const struct nemesis *nemesis,
                           const struct nemesis_exit *exit)
{
    struct real_cluster *cluster = wrap->cluster;
    bool is_last = count_nodes(cluster, CLUSTER_DOWN) == cluster_node_count(cluster);
    is_last &=
        !wrap->run.experiment.cluster.localhost || !discovery_launcher_runs(cluster, &(int){0});
    if (is_last && is_partitioned(nemesis)) {
        printf("All nodes have exited during a partition. The lab stays up: run severctl heal,\n"
               "and then severctl restart all.\n");
        return false;
    }
    int status = cluster_node_status(cluster, exit->node);
    bool was_killed =
        WIFSIGNALED(status) && (WTERMSIG(status) == SIGKILL || WTERMSIG(status) == SIGTERM);
    if (is_last && !(wrap->options.json && was_killed) &&
        !has_stopped_node(wrap, nemesis, exit->node))
        return true;
    if (cluster_node_state(cluster, exit->node) == CLUSTER_DOWN)
        printf("  To start it again, run: severctl restart %s\n",
               cluster_node_name(cluster, exit->node));
    return false;
}

/* If severd is killed, the nodes exit well before it does, because its packet rings are slow to
 * free. The run then has to go on until it sees severd's end. */
static bool severd_responds(struct real_cluster *cluster)
{
    return wire_client_request(cluster_client(cluster), "GET", "/v1/status", NULL, NULL, NULL) == 0;
}

static bool on_tick(void *context, struct real_cluster *cluster, const struct nemesis *nemesis,
                    const struct nemesis_exit *exit)
{
    struct wrap *wrap = context;
    bool follows_exit = exit && !wrap->options.until_exit;
    bool ends = follows_exit && severd_responds(cluster) && ends_with_exit(wrap, nemesis, exit);
    if (wrap->tap)
        http_tap_poll(wrap->tap);
    if (ends)
        printf("every command has ended\n");
    for (size_t i = 0; ends && i < cluster_node_count(cluster); i++)
        wrap->has_failed_commands |= cluster_node_status(cluster, i) != 0;
    if (!wrap->partitioned_ns && is_partitioned(nemesis))
        wrap->partitioned_ns = monotonic_now_ns();
    if (wrap->run.experiment.cluster.localhost)
        ends |= wrap_localhost_follow(wrap, nemesis, is_partitioned(nemesis));
    wrap->has_network_fault = nemesis_rule(nemesis, 0, &(size_t){0}) != NULL;
    wrap_store_follow(wrap);
    wrap_inspect(wrap);
    if (monotonic_now_ns() >= wrap->reaped_ns + NS_PER_S) {
        wrap->reaped_ns = monotonic_now_ns();
        proc_reap_helpers();
    }
    fflush(stdout);
    return ends || signals_ask_to_finish();
}

/* wrap_launcher_end stops a cluster on localhost, also if it has a load or has failed to start. */
static void stop_nodes(void *context, struct real_cluster *cluster)
{
    struct wrap *wrap = context;
    const struct experiment_cluster *section = &wrap->run.experiment.cluster;
    uint64_t intact_bytes[EXPERIMENT_NODES_MAX];
    struct text warnings = {0};
    wrap_terminal_end_input(wrap->localhost.terminal);
    wrap_store_end(wrap);
    wrap_requests_choose_test(wrap);
    if (section->localhost)
        discovery_list_written(cluster, wrap->localhost.files.written);
    cluster_warn_of_silence(cluster, wrap->partitioned_ns != 0, &warnings);
    cluster_warn_of_long_logs(cluster, &warnings, intact_bytes);
    wrap_print_warnings(text_get(&warnings));
    text_free(&warnings);
    wrap_test_examine(wrap);
    if (!section->localhost)
        wrap_stop(wrap);
}

static void end_load(void *context, struct real_cluster *cluster)
{
    struct wrap *wrap = context;
    (void)cluster;
    wrap_requests_choose_test(wrap);
    wrap_test_examine(wrap);
}

/* The recognizer must end before the cluster, also after an error. */
static void on_leaving(void *context)
{
    wrap_store_end(context);
    wrap_launcher_end(context);
}

/* A load that ends with an error leaves a test too. */
static void on_stopped(void *context)
{
    struct wrap *wrap = context;
    if (wrap->options.load && !wrap->requests.has_only_probes)
        wrap_requests_choose_test(wrap);
    wrap_localhost_finish(wrap);
}

/* The file is written as soon as all facts are known. A test suite repeats its faults itself. */
[[nodiscard]]
static int write_test(void *context, struct error *error)
{
    struct wrap *wrap = context;
    wrap->hooks.owes_test = wrap_fresh_start_is_needed(wrap);
    if (wrap->hooks.owes_test || wrap->options.until_exit)
        return 0;
    return wrap_test_write(wrap, WRAP_TEST_FILE, error);
}

/* ---- before and after ------------------------------------------------------------------------ */

[[nodiscard]]
static int make_directory(struct wrap *wrap, struct error *error)
{
    struct text name = {0};
    text_append(&name, "wrap-");
    directory_append_slug(wrap->options.file ? wrap->run.experiment.name
                          : wrap->options.command_count
                              ? basename(wrap->options.command[0])
                              : basename(wrap->options.procfile ?: "shell"),
                          &name);
    wrap->run.directory_fd = directory_make(wrap->options.out, text_get(&name),
                                            &wrap->run.directory, &wrap->run.absolute, error);
    text_free(&name);
    return wrap->run.directory_fd < 0 ? wrap->run.directory_fd : 0;
}

/* This must precede cluster_create, which may move the process into other namespaces. */
static void create_record(struct wrap *wrap)
{
    struct text socket_path = {0};
    struct error error = {0};
    text_append(&socket_path, "%s/severd.sock", wrap->run.absolute);
    if (wrap_record_create(text_get(&socket_path), &wrap->record, &error) < 0)
        wrap_print_line("warning: ", "severctl will need SEVER_URL, because %s", error.message);
    text_free(&socket_path);
}

/* Reserves standard output for JSON or a test suite, and sends our text to standard error. */
[[nodiscard]]
static int reserve_output(struct wrap *wrap, struct error *error)
{
    wrap->output_fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    if (wrap->output_fd < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
        return error_set(error, -errno, "%s needs an open standard output and standard error",
                         wrap->options.json ? "--json" : "--until-exit");
    return 0;
}

static enum verdict_outcome perform(struct wrap *wrap, bool had_directory)
{
    struct run_context *run = &wrap->run;
    size_t nodes = run->experiment.cluster.node_count;
    struct text file = {0};
    if (run->experiment.cluster.localhost)
        wrap_localhost_prepare(wrap);
    run_wrap_adapt(run, wrap->options.clients);
    if (run->experiment.cluster.localhost)
        wrap_print_line("", "Starting a private localhost. Its files are in %s.", run->directory);
    else
        wrap_print_line("", "Starting %zu node%s. The logs and data are in %s.", nodes,
                        nodes == 1 ? "" : "s", run->directory);
    if (run->options.protects_files && run->experiment.cluster.localhost)
        wrap_print_line("", "Because of --load, all changes to your files will be discarded.");
    fflush(stdout);
    run_context_begin(run);
    text_append(&file, "%s/" WRAP_TEST_FILE, run->directory);
    run->report.options.file = file.data; /* It has the network and the arguments too. */
    run->report.options.extra_arguments = NULL;
    run->report.options.extra_count = 0;
    offline_remember_host();
    wrap->began_ns = wrap->started_ns = monotonic_now_ns();
    run_perform(run);
    wrap_record_remove(&wrap->record);
    enum verdict_outcome outcome = wrap_conclude(wrap, file.data);
    if (outcome != VERDICT_PASS && wrap->hooks.has_begun)
        directory_print_if_closed(run->absolute, run->experiment.cluster.user);
    run_context_forget(run);
    wrap_files_free(&wrap->localhost.files);
    http_tap_close(wrap->tap);
    recorded_free(&wrap->test);
    text_free(&wrap->write);
    text_free(&wrap->read);
    draft_secrets_free(&wrap->secrets);
    run_wrap_restore(run);
    if (wrap->cleaner_fd >= 0)
        wrap_cleaner_finish(wrap->cleaner_fd, !wrap->hooks.has_begun);
    else if (!wrap->hooks.has_begun)
        directory_discard(run->directory_fd, run->absolute, had_directory);
    text_free(&file);
    return outcome;
}

static void open_run(struct wrap *wrap)
{
    const struct cluster_options *options = &wrap->options;
    wrap->hooks = (struct run_wrap){.has_load = options->load,
                                    .subnet = options->subnet,
                                    .context = wrap,
                                    .on_created = on_created,
                                    .on_started = on_started,
                                    .on_tick = on_tick,
                                    .on_end = options->load ? end_load : stop_nodes,
                                    .on_leaving = on_leaving,
                                    .on_stopped = on_stopped,
                                    .write_test = write_test};
    wrap->source = (struct survey_source){.options = &wrap->options, .run = &wrap->run};
    bool has_extra = options->file && options->command_count;
    run_context_open(&wrap->run, &(struct run_options){
                                     .file = options->file ?: "sever wrap",
                                     .page_port = options->page_port,
                                     .verbose = !options->load,
                                     .protects_files = options->load && !options->allows_real_data,
                                     .extra = has_extra ? options->command : NULL,
                                     .extra_count = has_extra ? options->command_count : 0,
                                     .wrap = &wrap->hooks});
}

int wrap_run(const struct cluster_options *options)
{
    struct wrap wrap = {.options = *options, .output_fd = -1, .cleaner_fd = -1};
    struct error error = {0};
    enum verdict_outcome outcome = VERDICT_CANNOT_RUN;
    bool had_directory = wrap.options.out && access(wrap.options.out, F_OK) == 0;
    int code = wrap.options.json || wrap.options.until_exit ? reserve_output(&wrap, &error) : 0;
    open_run(&wrap);
    if (code == 0)
        code = wrap.run.abort_fd = signals_open(&error);
    if (code >= 0)
        code = survey_source_read(&wrap.source, &error);
    wrap.hooks.has_own_file = wrap.source.has_own_file;
    signals_catch(code == 0);
    code = code ?: run_images_fetch(&wrap.run.experiment, wrap.options.file, &error);
    code = code ?: make_directory(&wrap, &error);
    if (code == 0)
        create_record(&wrap);
    code = code ?: wrap_requests_prepare(&wrap, &error);
    if (code == 0 && wrap.run.options.protects_files)
        code = wrap_cleaner_start(&wrap.run, &wrap.record, had_directory, &wrap.cleaner_fd, &error);
    if (code < 0)
        terminal_print_error(&error);
    else
        outcome = perform(&wrap, had_directory);
    wrap_record_remove(&wrap.record);
    kernel_close(&wrap.output_fd);
    signals_close();
    run_context_free(&wrap.run);
    wrap_requests_free(&wrap);
    wrap_store_end(&wrap);
    json_decref(wrap.source.stack);
    text_free(&wrap.source.text);
    text_free(&wrap.inspection.warnings);
    if (wrap.options.until_exit && outcome == VERDICT_PASS)
        return wrap.localhost.exit_status;
    return (int)terminal_end_output(outcome);
}
