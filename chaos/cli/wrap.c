/* `sever wrap` runs any cluster in a lab, while the user injects faults with severctl.
 *
 * It is an ordinary run whose steps arrive from outside (chaos/run/wrap.h). This file decides when
 * that run ends. The first signal asks it to finish, and a second one kills the nodes. */
#include "chaos/cli/wrap.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/cli/commands.h"
#include "chaos/cli/wrap_fresh_start.h"
#include "chaos/cluster/http_tap.h"
#include "chaos/cluster/local/discovery.h"
#include "chaos/cluster/local/image_warnings.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/probes.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/process/offline.h"
#include "chaos/process/proc.h"
#include "chaos/run/directory.h"
#include "chaos/run/images.h"
#include "chaos/run/publish.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

/* ---- while the cluster runs ------------------------------------------------------------------ */

static int on_created(void *context, struct real_cluster *cluster, struct error *error)
{
    struct wrap *wrap = context;
    struct text warnings = {0};
    wrap->cluster = cluster;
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
        wrap->hooks.test.tap = http_tap_open(cluster, wrap->options.load);
    return code;
}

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
    if (wrap->hooks.test.tap)
        http_tap_poll(wrap->hooks.test.tap);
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
    wrap_test_examine(&wrap->run, cluster);
    if (!section->localhost)
        wrap_stop(wrap);
}

static void end_load(void *context, struct real_cluster *cluster)
{
    struct wrap *wrap = context;
    wrap_requests_choose_test(wrap);
    wrap_test_examine(&wrap->run, cluster);
}

/* The recognizer must end before the cluster, also after an error. */
static void on_leaving(void *context)
{
    wrap_store_end(context);
    wrap_launcher_end(context);
}

/* A load that ends with an error leaves a test too, which must not write to real data. */
static void on_stopped(void *context)
{
    struct wrap *wrap = context;
    if (wrap->options.load && !wrap->requests.begins_with_probes)
        wrap_requests_choose_test(wrap);
    wrap_localhost_finish(wrap);
}

/* ---- before and after ------------------------------------------------------------------------ */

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
static int reserve_output(struct wrap *wrap, struct error *error)
{
    wrap->output_fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    if (wrap->output_fd < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
        return error_set(error, -errno, "%s needs an open standard output and standard error",
                         wrap->options.json ? "--json" : "--until-exit");
    return 0;
}

static void warn_of_gaps(const struct wrap *wrap)
{
    const struct observations *observed = &wrap->run.report.observed;
    const char *line = wrap->hooks.written.cluster.leader_line;
    bool has_led = !line;
    for (size_t i = 0; i < observed->role_span_count; i++)
        has_led |= observed->role_spans[i].leads;
    if (wrap->hooks.leader_line[0])
        wrap_print_line("", "In the test, the leader is the node that reports %s.",
                        wrap->hooks.leader_line);
    else if (!has_led && observed->role_span_count)
        wrap_print_line("warning: ",
                        "no node has reported %s, for which the test waits. Set its "
                        "cluster's 'leader' to the leader's role, such as \"role:active\".",
                        line);
    if (wrap->hooks.omitted_steps)
        wrap_print_line("warning: ", "the test lacks %zu of your steps. Its comments list them.",
                        wrap->hooks.omitted_steps);
}

/* The command stays on one line, so that it can be copied. */
static void print_test_command(const struct text *file)
{
    static const char advice[] = "To repeat the faults as a test, run:", command[] = " sever run ";
    bool fits = !terminal_is_interactive(stdout) ||
                strlen(advice) + strlen(command) + file->length <= terminal_width();
    printf("%s%s", advice, fits ? "" : "\n ");
    terminal_print_line(stdout, "%s%s", command, text_get(file));
}

/* Returns the first crash if every crash may have been a minority's shutdown, or else NULL. */
static const struct nemesis_exit *find_undeclared_shutdown(const struct observations *observed)
{
    const struct nemesis_exit *first = NULL;
    for (size_t i = observed->exit_count; i-- > 0;) {
        if (observed->exits[i].without_quorum)
            first = &observed->exits[i];
        else if (!observed->exits[i].excused)
            return NULL;
    }
    return first;
}

static void print_undeclared_shutdown(const struct wrap *wrap, const struct nemesis_exit *exit)
{
    wrap_print_line("", "%s exited with status %d, %.1f s after it lost the majority%s%s",
                    wrap->run.experiment.cluster.nodes[exit->node], exit->shell_status,
                    (double)exit->since_loss_ns / (double)NS_PER_S, exit->message[0] ? ": " : ".",
                    exit->message);
    wrap_print_line("",
                    "This counts as a crash. If it is intended, add 'minority_exit: [%d]' to the "
                    "test's cluster. If you wrap with --minority-exit %d, the test also requires "
                    "that shutdown.",
                    exit->shell_status, exit->shell_status);
}

static void print_notes(const struct text *notes)
{
    for (const char *at = text_get(notes), *end; (end = strchr(at, '\n')); at = end + 1) {
        const char *words = at + strspn(at, " ");
        wrap_print_line(words > at ? "  " : "", "%.*s", (int)(end - words), words);
    }
}

/* The commands contain no single quote. Their lines are not wrapped, so that they can be copied. */
static void warn_of_writes(const struct wrap_test *test, const char *file_word)
{
    wrap_print_line("warning: ",
                    "the test does not repeat your writes, so it passes even if the cluster loses "
                    "data. %s",
                    test->write.length
                        ? "This command sends writes like yours, and saves tests that check them:"
                        : "To check that, put your own requests into this command:");
    terminal_print_line(stdout, "  sever try --save tests/chaos %s \\", file_word);
    terminal_print_line(stdout, "    --write '%s' \\",
                        test->write.length ? test->write.data
                                           : "curl -d {value} {address}:{port}/kv/{key}");
    terminal_print_line(stdout, "    --read '%s'",
                        test->read.length ? test->read.data : "curl {address}:{port}/kv/{key}");
    wrap_print_line("", "For faults of your own, give those two options to sever wrap --load.");
}

static void print_requests(const struct wrap *wrap, const char *file_word)
{
    const struct experiment *test = &wrap->hooks.written;
    bool has_requests = wrap->hooks.test.has_http_probe || !experiment_lacks_requests(test);
    print_notes(&wrap->hooks.test.notes);
    print_notes(&wrap->hooks.test.expectation_notes);
    if (has_requests)
        wrap_print_line("", "Other requests that you sent by hand are not replayed.");
    else
        wrap_print_line("warning: ",
                        "only crashes are checked%s, because the test sends no request for data. "
                        "Apart from plain GETs, requests that you sent by hand are not replayed. "
                        "To check responses, add "
                        "--check COMMAND, or --write and --read.",
                        experiment_name_other_checks(test, wrap->hooks.test.senders != 0));
    if (wrap_test_has_excused_probe(&wrap->hooks.test))
        wrap_print_line("warning: ",
                        "the probes with 'after_write' may need your writes, so an HTTP 500 before "
                        "the first fault only drops them. Remove that key if they need none.");
    if (wrap->hooks.test.has_write && !experiment_workload_has_clients(&test->workload))
        warn_of_writes(&wrap->hooks.test, file_word);
}

static void print_findings(const struct wrap *wrap)
{
    const struct run_result *result = &wrap->run.result;
    const struct nemesis_exit *shutdown = find_undeclared_shutdown(&wrap->run.report.observed);
    printf("\n");
    if (shutdown)
        print_undeclared_shutdown(wrap, shutdown);
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct result_expectation *item = &result->expectations[i];
        bool is_printed = shutdown && item->subject == SUBJECT_CRASH;
        if (item->is_checked && item->verdict == CHECK_FAIL && !is_printed)
            wrap_print_line("", "The cluster has violated '%s': %s", text_get(&item->text),
                            text_get(&item->summary));
    }
    if (result->has_page)
        wrap_print_line("", "The report is in %s/report.html.", wrap->run.directory);
}

static void print_test(struct wrap *wrap, const char *file)
{
    struct text word = {0};
    report_append_shell_word(&word, file);
    if (faccessat(wrap->run.directory_fd, "replay.yaml", F_OK, 0) == 0) {
        wrap_fresh_start_refine_test(wrap, file);
        print_test_command(&word);
        warn_of_gaps(wrap);
        if (wrap_launcher_warn_of_test(wrap))
            wrap_print_line("",
                            "Check that file for secrets before you copy it into your project.");
        else
            wrap_print_line("", "You can copy that file into your project, and commit it.");
        print_requests(wrap, text_get(&word));
    } else if (!wrap->options.until_exit) {
        wrap_print_line("", "There is no test, because %s could not be written.", file);
    }
    text_free(&word);
}

/* Without a load, the exit status is that of the commands. */
static enum verdict_outcome conclude(struct wrap *wrap, const char *file)
{
    struct run_context *run = &wrap->run;
    if (wrap->options.load && run->report.observed.history) {
        enum verdict_outcome outcome = run_publish(run);
        if (run->report.observed.record_count) {
            printf("\n");
            print_test(wrap, file);
        }
        return outcome;
    }
    bool has_error = run->report.verdicts.run_error[0];
    if (has_error)
        terminal_print_message(run->report.verdicts.run_error);
    if (run->report.observed.history)
        run_publish_files(run);
    if (run->report.observed.history && run->report.observed.record_count) {
        print_findings(wrap);
        print_test(wrap, file);
    }
    return has_error ? VERDICT_CANNOT_RUN : wrap->has_failed_commands ? VERDICT_FAIL : VERDICT_PASS;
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
    fflush(stdout);
    run_context_begin(run);
    text_append(&file, "%s/replay.yaml", run->directory);
    run->report.options.file = file.data; /* It has the network and the arguments too. */
    run->report.options.extra_arguments = NULL;
    run->report.options.extra_count = 0;
    offline_remember_host();
    wrap->began_ns = wrap->started_ns = monotonic_now_ns();
    run_perform(run);
    wrap_record_remove(&wrap->record);
    enum verdict_outcome outcome = conclude(wrap, file.data);
    if (outcome != VERDICT_PASS && wrap->hooks.has_begun)
        directory_print_if_closed(run->absolute, run->experiment.cluster.user);
    run_context_forget(run);
    wrap_files_free(&wrap->localhost.files);
    wrap_requests_free(wrap);
    run_wrap_restore(run);
    if (!wrap->hooks.has_begun)
        directory_discard(run->directory_fd, run->absolute, had_directory);
    text_free(&file);
    return outcome;
}

static void open_run(struct wrap *wrap)
{
    const struct wrap_options *options = &wrap->options;
    wrap->hooks = (struct run_wrap){.has_load = options->load,
                                    .subnet = options->subnet,
                                    .context = wrap,
                                    .on_created = on_created,
                                    .on_started = on_started,
                                    .on_tick = on_tick,
                                    .on_end = options->load ? end_load : stop_nodes,
                                    .on_leaving = on_leaving,
                                    .on_stopped = on_stopped};
    bool has_extra = options->file && options->command_count;
    run_context_open(&wrap->run,
                     &(struct run_options){.file = options->file ?: "sever wrap",
                                           .page_port = options->page_port,
                                           .verbose = !options->load,
                                           .extra = has_extra ? options->command : NULL,
                                           .extra_count = has_extra ? options->command_count : 0,
                                           .wrap = &wrap->hooks});
}

int cli_wrap(int argc, char **argv)
{
    struct wrap wrap = {.output_fd = -1};
    struct error error = {0};
    enum verdict_outcome outcome = VERDICT_CANNOT_RUN;
    int code = wrap_parse_options(&wrap_command_line, argc, argv, &wrap.options, &error);
    if (code != 0)
        return command_stop(&wrap_command_line, code, &error);
    bool had_directory = wrap.options.out && access(wrap.options.out, F_OK) == 0;
    code = wrap.options.json || wrap.options.until_exit ? reserve_output(&wrap, &error) : 0;
    open_run(&wrap);
    if (code == 0)
        code = wrap.run.abort_fd = signals_open(&error);
    if (code >= 0)
        code = wrap_read_experiment(&wrap, &error);
    signals_catch(code == 0);
    code = code ?: run_images_fetch(&wrap.run.experiment, wrap.options.file, &error);
    code = code ?: make_directory(&wrap, &error);
    if (code == 0)
        create_record(&wrap);
    code = code ?: wrap_requests_prepare(&wrap, &error);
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
    json_decref(wrap.stack);
    text_free(&wrap.text);
    text_free(&wrap.inspection.warnings);
    if (wrap.options.until_exit && outcome == VERDICT_PASS)
        return wrap.localhost.exit_status;
    return (int)terminal_end_output(outcome);
}
