/* Finds the parts of the test that have failed. A suspect is broken at once if the run itself has
 * seen enough of it without faults. Otherwise a control run decides (control.c). */
#include <string.h>

#include "chaos/check/data/writes.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/spans.h"
#include "chaos/verdict/judge.h"
#include "chaos/workload/outcome.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"

/* A working cas or removal may fail a few times in a row, and so may any request to a replica. */
enum { CONCLUSIVE_ATTEMPTS = 20 };
enum { ANSWERED_NO = 1 }; /* By convention, as in grep and test, other statuses are errors. */
#define LAG_NS (2 * NS_PER_S)

void judge_suspect(struct verdict_findings *findings, struct test_suspect suspect,
                   const char *format, ...)
{
    va_list args;
    va_start(args, format);
    suspect.reason = suspect.message = (struct text){0};
    text_append_va(&suspect.reason, format, args);
    va_end(args);
    ARRAY_APPEND(findings->suspects, findings->suspect_count, suspect);
}

uint64_t judge_dependencies(const struct experiment_expectation *expectation)
{
    static const uint64_t parts[INPUT_NODE_STATE + 1] = {
        [INPUT_VALUES] = TEST_CLIENT,
        [INPUT_REQUESTS] = TEST_CLIENT,
        [INPUT_WRITES] = TEST_CLIENT,
        [INPUT_PROCESSES] = TEST_JOB,
        [INPUT_COMMAND] = TEST_COMMAND,
        [INPUT_CHECKS] = TEST_CHECK | TEST_RUN_STEP | TEST_CLIENT | TEST_COMMAND,
    };
    return TEST_HOST | TEST_START |
           (expectation->of_probes ? TEST_PROBE
                                   : parts[expectation_type_of(expectation->kind)->input]);
}

/* A `run` step may be a fault too. */
static uint64_t first_fault_ns(const struct observations *observed)
{
    uint64_t first_ns = UINT64_MAX;
    for (size_t i = 0; i < observed->record_count; i++) {
        const struct nemesis_record *record = &observed->records[i];
        if (record->played_ns && record->played_ns < first_ns &&
            !step_is_check(record->step->action))
            first_ns = record->played_ns;
    }
    return first_ns;
}

bool judge_finished_after_fault(const struct observations *observed, size_t node)
{
    return observed->finished_ns[node] >= first_fault_ns(observed);
}

/* ---- clients --------------------------------------------------------------------------------- */

static bool is_external(const struct judge *judge)
{
    return system_type_of(judge->experiment->cluster.system)->answers_by_program;
}

static bool is_adopted(const struct judge *judge)
{
    return cluster_type_of(judge->experiment->cluster.network)->adopts_nodes;
}

static void suspect_operation(const struct judge *judge, enum history_function function)
{
    const struct history *history = judge->observed->history;
    const struct history_operation *first = NULL;
    const struct operation_type *type = operation_type_of(function);
    uint64_t fault_ns = first_fault_ns(judge->observed);
    size_t attempts = 0, early = 0, alike = 0;
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        if (operation->function != function)
            continue;
        if (operation->outcome == HISTORY_OK || operation->outcome == HISTORY_MISMATCH)
            return; /* A wrong response is for the checkers to judge. */
        first = first ?: operation;
        attempts++;
        early += operation->settled_ns < fault_ns;
        alike += strcmp(operation->reason, first->reason) == 0;
    }
    bool needs_value = type->is_conditional && !operation_takes(function, OPERATION_TAKES_OWNER);
    bool may_fail = !is_external(judge) || needs_value;
    size_t enough = may_fail ? CONCLUSIVE_ATTEMPTS : 1;
    if (!first || (attempts < enough && !first->could_not_start))
        return;
    if (!is_external(judge) && needs_value && !early)
        return; /* A built-in client sends it only after another operation has succeeded. */
    bool has_control = fault_ns != UINT64_MAX && !is_adopted(judge);
    struct test_suspect suspect = {TEST_CLIENT, function,
                                   .is_broken =
                                       first->could_not_start ||
                                       early >= (has_control ? CONCLUSIVE_ATTEMPTS : enough)};
    const char *advice =
        first->timed_out ? ": increase the workload's 'timeout', for example to 10s" : "";
    if (alike == attempts)
        judge_suspect(judge->findings, suspect, "every '%s' was answered with '%s'%s",
                      type->request, first->reason, advice);
    else
        judge_suspect(judge->findings, suspect,
                      "no '%s' ever succeeded; on %s it failed with '%s'%s", type->request,
                      first->node, first->reason, advice);
}

static bool have_values_failed(const struct judge *judge)
{
    for (size_t i = 0; i < judge->findings->result_count; i++)
        if (expectation_type_of(judge->experiment->expectations[i].kind)->input == INPUT_VALUES &&
            judge->findings->results[i].verdict == CHECK_FAIL)
            return true;
    return false;
}

/* The audit has already waited for writes that become visible late. The final read of a set has a
 * request of its own, which must work too. Removals can leave a set empty. */
static void suspect_reads(const struct judge *judge)
{
    const struct history *history = judge->observed->history;
    const struct check_audit *audit = judge->observed->audit;
    bool is_set = workload_type_of(judge->experiment->workload.kind)->data == WORKLOAD_DATA_SET;
    if (!audit || !audit->read || audit->found_data || check_find_garbage(history))
        return;
    bool was_read = writes_were_read(history, UINT64_MAX), has_failed = have_values_failed(judge);
    uint64_t fault_ns = first_fault_ns(judge->observed), written_ns = 0;
    size_t writes = 0, early_reads = 0;
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        if (history_is_acknowledged_write(history, operation) && writes++ == 0)
            written_ns = operation->return_ns;
        early_reads +=
            writes && history_only_reads(history, operation) && history_is_answered(operation) &&
            operation->invoke_ns > written_ns + LAG_NS && operation->return_ns < fault_ns;
    }
    if (is_set ? !has_failed : was_read || writes < (has_failed ? 1 : CONCLUSIVE_ATTEMPTS))
        return;
    /* An experiment without faults asks whether the system works, so its violation stands. */
    bool has_faults = fault_ns != UINT64_MAX;
    struct test_suspect suspect = {
        TEST_CLIENT, HISTORY_FUNCTIONS,
        .is_broken = !was_read && (has_faults ? is_adopted(judge) && early_reads : !has_failed)};
    judge_suspect(
        judge->findings, suspect,
        "the client cannot read its own writes: check that its requests use the same key, "
        "table or topic");
    if ((is_adopted(judge) || !has_faults) && !suspect.is_broken && !was_read)
        text_append(&judge->findings->warnings,
                    "no read ever returned a write: check that the client reads what it writes\n");
}

static void suspect_client(const struct judge *judge)
{
    struct error error = {0};
    if (!is_external(judge) && workload_check_commands(judge->observed->history, &error) < 0)
        judge_suspect(judge->findings, (struct test_suspect){TEST_CLIENT, .is_broken = true}, "%s",
                      error.message);
    if (!judge->observed->periods || cluster_mode_of(judge->mode)->runs_in_process)
        return;
    for (enum history_function function = 0; function < HISTORY_FUNCTIONS; function++)
        suspect_operation(judge, function);
    if (is_external(judge))
        suspect_reads(judge);
}

/* ---- checks and commands --------------------------------------------------------------------- */

/* Returns whether the timeline has placed the check where it can see the effect of a fault, of a
 * change of the membership or of an upgrade. At the end, only nodes that are down remain so. */
static bool looks_at_effect(const struct judge *judge, const struct nemesis_record *check)
{
    const struct periods *periods = judge->observed->periods;
    const struct check_period *period = NULL;
    for (const struct nemesis_record *record = judge->observed->records; record < check; record++)
        if (!record->owned_step &&
            (step_sends_request(record->step->action) ||
             (step_starts_nodes(record->step->action) && record->step->command.count)))
            return true;
    for (size_t i = 0;
         periods && i < periods->count && periods->items[i].begin_ns <= check->done_ns; i++)
        period = &periods->items[i];
    if (step_has_trigger(check->step) || step_uses(check->step, EXPERIMENT_NODE_WRITER))
        return true;
    if (!period || !period->faulty || period->only_restarting)
        return false;
    if (node_set_all(judge->experiment->cluster.node_count) &
        ~((period->alive | period->restarting) & ~period->incomplete))
        return true;
    return !check->step->is_final &&
           (period->partitioned || !fault_policy_of(judge->experiment)->seed_draws_faults);
}

/* A check that was killed has a negative status, and may have been waiting for the effect. */
static bool says_no(const struct nemesis_record *check)
{
    return check->is_silent && check->status <= ANSWERED_NO;
}

static uint64_t hash_command(const struct experiment_step *step, uint64_t hash)
{
    for (size_t i = 0; i < step->command.count; i++)
        hash = random_key_fold_text(hash, step->command.items[i]) >> 32;
    return hash;
}

static uint64_t hash_step(const struct experiment_step *step)
{
    return hash_command(step, step->is_final ? 0 : step->at_ns);
}

/* Several steps may run the same command at the same time, each on its own nodes. */
uint64_t judge_step_id(const struct observations *observed, const struct nemesis_record *record)
{
    uint64_t hash = hash_step(record->step), id = hash;
    for (const struct nemesis_record *earlier = observed->records; earlier < record; earlier++)
        id += earlier->step->command.count && hash_step(earlier->step) == hash;
    return id;
}

bool judge_command_has_succeeded(const struct nemesis_record *record)
{
    return step_type_of(record->step->action)->family == STEP_COMMAND &&
           record->proof == NEMESIS_PROVED && !record->is_interrupted;
}

/* A word such as `leader` may have selected another node then. */
static bool has_passed_earlier(const struct judge *judge, const struct nemesis_record *check)
{
    const struct experiment_step *step = check->step;
    for (const struct nemesis_record *record = judge->observed->records; record < check; record++)
        if (judge_command_has_succeeded(record) &&
            hash_command(record->step, 0) == hash_command(step, 0) &&
            record->step->group_count == step->group_count &&
            (!(check->nodes & ~record->nodes) || !step_uses(step, EXPERIMENT_NODE_NAMED)))
            return true;
    return false;
}

static void suspect_step(const struct judge *judge, const struct nemesis_record *record)
{
    const struct experiment_step *step = record->step;
    struct test_suspect suspect = {TEST_RUN_STEP, judge_step_id(judge->observed, record),
                                   .line = step->line, .column = step->column,
                                   .nodes = (uint64_t)record->nodes};
    if (record->proof == NEMESIS_VIOLATED) {
        suspect.part = TEST_CHECK;
        suspect.status = record->status;
        suspect.log = record->output;
        suspect.needs_fault = step->needs_fault ||
                              spans_has_own_fault(judge->observed->records,
                                                  (size_t)(record - judge->observed->records)) ||
                              has_passed_earlier(judge, record) ||
                              (says_no(record) && looks_at_effect(judge, record));
        judge_suspect(judge->findings, suspect,
                      "the check on line %u fails without any fault too: correct it, or add "
                      "'needs_fault: true' if it looks for the effect of a fault; a script beside "
                      "the experiment is in {experiment_dir}",
                      step->line);
    } else if (record->is_interrupted || (record->proof == NEMESIS_UNPROVED &&
                                          !record->is_skipped && !step_is_check(step->action))) {
        if (record->is_interrupted && is_adopted(judge))
            text_append(&judge->findings->warnings,
                        "the command on line %u failed after a fault, and cannot be tried without "
                        "one: check its output\n",
                        step->line);
        /* A command that was not interrupted blocks a pass anyway. */
        suspect.needs_fault = !record->is_interrupted;
        judge_suspect(judge->findings, suspect,
                      "the command on line %u fails even if no fault interrupts it", step->line);
    }
}

/* A service that exits with 0 may have finished its work. Any other crash stands by itself. */
static void suspect_jobs(const struct judge *judge)
{
    const struct experiment_cluster *cluster = &judge->experiment->cluster;
    for (size_t i = 0; cluster->is_stack && i < judge->observed->exit_count; i++) {
        const struct nemesis_exit *exit = &judge->observed->exits[i];
        struct test_suspect suspect = {
            TEST_JOB, exit->node, exit->status, .needs_fault = exit->status != 0,
            .is_broken = exit->status == 0 && first_fault_ns(judge->observed) == UINT64_MAX};
        if (!exit->excused)
            judge_suspect(judge->findings, suspect,
                          "%s exits with 0 without any fault too: list it in the cluster's 'jobs'",
                          cluster->nodes[exit->node]);
    }
}

void judge_find_suspects(const struct judge *judge)
{
    const struct observations *observed = judge->observed;
    suspect_jobs(judge);
    if (experiment_workload_has_clients(&judge->experiment->workload))
        suspect_client(judge);
    bool has_failed = observed->command && !observed->command->succeeded;
    bool has_own_fault = spans_has_own_fault(observed->records, observed->record_count);
    /* No control run can tell whether that mistake has caused the failure. */
    bool has_mistake = has_failed && has_own_fault && observed->misread_step.code;
    if (has_mistake)
        text_append(&judge->findings->warnings,
                    "the command asked for a step that Sever does not understand, so the test "
                    "itself may be broken: %s\n",
                    observed->misread_step.message);
    if (has_failed)
        judge_suspect(judge->findings,
                      (struct test_suspect){
                          TEST_COMMAND, .status = observed->command->status,
                          .needs_fault = judge->experiment->workload.needs_fault || has_own_fault,
                          .may_be_broken = has_mistake},
                      "the command fails without any fault too: %s, or add "
                      "'needs_fault: true' to the workload if it waits for the effect of a fault",
                      observed->command->timed_out ? "give it a longer 'duration'"
                                                   : "make it pass without faults");
    for (size_t i = 0; i < observed->record_count; i++)
        if (step_type_of(observed->records[i].step->action)->family == STEP_COMMAND &&
            !judge_command_may_fail(judge->experiment, observed, &observed->records[i]))
            suspect_step(judge, &observed->records[i]);
}
