/* Tells the user what the session has found, and what its test does. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/probes.h"
#include "chaos/experiment/type.h"
#include "chaos/run/publish.h"
#include "chaos/terminal/terminal.h"
#include "chaos/wrap/fresh_start.h"
#include "chaos/wrap/internal.h"
#include "proxy/base/monotonic.h"

static void warn_of_gaps(const struct wrap *wrap)
{
    const struct observations *observed = &wrap->run.report.observed;
    const char *line = wrap_describe_session(wrap).written->cluster.leader_line;
    bool has_led = !line;
    for (size_t i = 0; i < observed->role_span_count; i++)
        has_led |= observed->role_spans[i].leads;
    if (wrap->test.leader_line[0])
        wrap_print_line("", "In the test, the leader is the node that reports %s.",
                        wrap->test.leader_line);
    else if (!has_led && observed->role_span_count)
        wrap_print_line("warning: ",
                        "no node has reported %s, for which the test waits. Set its "
                        "cluster's 'leader' to the leader's role, such as \"role:active\".",
                        line);
    if (wrap->test.omitted_steps)
        wrap_print_line("warning: ", "the test lacks %zu of your steps. Its comments list them.",
                        wrap->test.omitted_steps);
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
static void warn_of_writes(const struct wrap *wrap, const char *file_word)
{
    wrap_print_line("warning: ",
                    "the test does not repeat your writes, so it passes even if the cluster loses "
                    "data. %s",
                    wrap->write.length
                        ? "This command sends writes like yours, and saves tests that check them:"
                        : "To check that, put your own requests into this command:");
    terminal_print_line(stdout, "  sever try --save tests/chaos %s \\", file_word);
    terminal_print_line(stdout, "    --write '%s' \\",
                        wrap->write.length ? wrap->write.data
                                           : "curl -d {value} {address}:{port}/kv/{key}");
    terminal_print_line(stdout, "    --read '%s'",
                        wrap->read.length ? wrap->read.data : "curl {address}:{port}/kv/{key}");
    wrap_print_line("", "For faults of your own, give those two options to sever wrap --load.");
}

static void print_requests(const struct wrap *wrap, const char *file_word)
{
    const struct experiment *test = wrap_describe_session(wrap).written;
    bool has_requests = wrap->test.has_http_probe || !experiment_lacks_requests(test);
    print_notes(&wrap->test.notes);
    print_notes(&wrap->test.expectation_notes);
    if (has_requests)
        wrap_print_line("", "Other requests that you sent by hand are not replayed.");
    else
        wrap_print_line("warning: ",
                        "only crashes are checked%s, because the test sends no request for data. "
                        "Apart from plain GETs, requests that you sent by hand are not replayed. "
                        "To check responses, add "
                        "--check COMMAND, or --write and --read.",
                        experiment_name_other_checks(test, wrap->test.senders != 0));
    if (recorded_has_excused_probe(&wrap->test))
        wrap_print_line("warning: ",
                        "the probes with 'after_write' may need your writes, so an HTTP 500 before "
                        "the first fault only drops them. Remove that key if they need none.");
    if (wrap->test.has_write && !experiment_workload_has_clients(&test->workload))
        warn_of_writes(wrap, file_word);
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
    if (wrap->hooks.owes_test)
        wrap_fresh_start_finish_test(wrap);
    if (faccessat(wrap->run.directory_fd, WRAP_TEST_FILE, F_OK, 0) == 0) {
        print_test_command(&word);
        warn_of_gaps(wrap);
        bool has_typed_commands = wrap_launcher_warn_of_test(wrap);
        saved_secrets_print(&wrap->secrets, "the test");
        if (has_typed_commands || wrap->secrets.remaining.count)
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
enum verdict_outcome wrap_conclude(struct wrap *wrap, const char *file)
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
