/* Describes a held cluster, and waits until the user has finished with it. */
#include "chaos/run/hold.h"

#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "chaos/experiment/step/step.h"
#include "chaos/run/verdicts.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/plain.h"
#include "proxy/base/wait.h"

bool hold_has_failed(const struct report *report)
{
    struct report trial = *report;
    trial.verdicts.explanation = trial.verdicts.warnings = (struct text){0};
    trial.verdicts.suspects = NULL;
    trial.verdicts.suspect_count = 0;
    for (size_t i = 0; i < report->verdicts.suspect_count; i++)
        judge_suspect(&trial.verdicts, report->verdicts.suspects[i], "broken");
    verdicts_check_report(&trial, NULL, NULL);
    bool failed = report_decide(&trial) == VERDICT_FAIL;
    verdict_findings_free(&trial.verdicts);
    return failed;
}

static void append_nodes(const struct run_context *context, const struct real_cluster *cluster,
                         struct text *out)
{
    static const char *const states[] = {
        [CLUSTER_DOWN] = "down", [CLUSTER_RUNNING] = "running", [CLUSTER_PAUSED] = "paused"};
    text_append(out, "  %-10s %-8s %-21s %s\n", "node", "state", "client address", "log");
    for (size_t i = 0; i < cluster_node_count(cluster); i++) {
        char address[ADDRESS_TEXT_MAX];
        const char *name = cluster_node_name(cluster, i);
        text_append(out, "  %-10s %-8s %-21s ", name, states[cluster_node_state(cluster, i)],
                    address_format(&cluster_public_addresses(cluster)[i], address));
        if (cluster_node_log_size(cluster, i, 0) >= 0)
            text_append(out, "%s/%s/log", context->directory, name);
        text_append(out, "\n");
    }
}

/* A run that reaches its end removes the partitions and link faults, but not the other faults. */
static void append_faults(const struct real_cluster *cluster, const struct nemesis *nemesis,
                          struct text *out)
{
    size_t count, record;
    const struct nemesis_record *records = nemesis_records(nemesis, &count);
    struct text faults = {0};
    for (size_t i = 0; nemesis_rule(nemesis, i, &record); i++)
        text_append(&faults, "  %s\n", records[record].step->text);
    bool is_healed = faults.length == 0;
    for (size_t node = 0; node < cluster_node_count(cluster); node++) {
        const char *name = cluster_node_name(cluster, node);
        const struct experiment_step *clock = NULL;
        for (size_t i = 0; i < count; i++)
            if (step_type_of(records[i].step->action)->family == STEP_CLOCK && records[i].done_ns &&
                node_set_has(records[i].nodes, node))
                clock = records[i].step;
        if (clock && !step_ends_fault(clock))
            text_append(&faults, "  %s has a wrong clock (%s)\n", name, clock->text);
        if (cluster_node_state(cluster, node) == CLUSTER_DOWN)
            text_append(&faults, "  %s is down\n", name);
        if (cluster_node_state(cluster, node) == CLUSTER_PAUSED)
            text_append(&faults, "  %s is paused\n", name);
    }
    text_append(out, "%s%s\n%s", is_healed ? "The network is healed. " : "",
                faults.length ? "These faults are still active:" : "No fault is active.",
                text_get(&faults));
    text_free(&faults);
}

static void append_commands(const struct run_context *context, const struct real_cluster *cluster,
                            struct text *out)
{
    text_append(out, "To inspect it, run these commands in another terminal:\n"
                     "  export SEVER_URL=unix:");
    report_append_shell_word(out, context->absolute);
    text_append(out, "/severd.sock\n  severctl status\n");
    cluster_describe_access(cluster, out);
}

/* Without any input, as with /dev/null, only a signal ends the wait. */
static void wait_for_user(int abort_fd)
{
    char byte = 0;
    while (wait_ready(STDIN_FILENO, POLLIN, abort_fd, UINT64_MAX) == 0 &&
           read(STDIN_FILENO, &byte, 1) == 1)
        if (byte == '\n')
            return;
    (void)wait_input(abort_fd, -1, UINT64_MAX);
}

void hold_cluster(const struct run_context *context, const struct real_cluster *cluster,
                  const struct nemesis *nemesis, int abort_fd)
{
    struct text text = {0};
    text_append(&text, "\nThe cluster keeps running, without the workload.\n");
    append_nodes(context, cluster, &text);
    append_faults(cluster, nemesis, &text);
    append_commands(context, cluster, &text);
    text_append(&text, "Press Enter or Ctrl-C to end the run.\n");
    char *plain = plain_copy(text_get(&text), PLAIN_LINES);
    terminal_write(context->options.json ? stderr : stdout, plain);
    fflush(stdout);
    free(plain);
    text_free(&text);
    wait_for_user(abort_fd);
}
