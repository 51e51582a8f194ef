/* `sever check` on one part of a history: chooses the checker and applies the options. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "chaos/check/collections.h"
#include "chaos/cli/check_finding.h"
#include "proxy/base/monotonic.h"

static void print_progress(void *context, double seconds)
{
    const struct check_job *job = context;
    if (isatty(STDERR_FILENO))
        command_print_line(stderr, "sever: %s: checking for %.0f s", job->path, seconds);
}

/* Returns 0 only if there is no time limit. */
static uint64_t time_left_ns(const struct check_job *job)
{
    uint64_t now_ns = monotonic_now_ns();
    return !job->deadline_ns ? 0 : job->deadline_ns > now_ns ? job->deadline_ns - now_ns : 1;
}

/* ---- Options --------------------------------------------------------------------------------- */

static const char *find_inapplicable(const struct check_options *options,
                                     const struct history_file *file,
                                     const struct txn_history *txns, unsigned kind)
{
    unsigned with_models = HISTORY_KIND_REGISTERS | HISTORY_KIND_TRANSACTIONS;
    unsigned with_initial = with_models | HISTORY_KIND_COUNTER | HISTORY_KIND_BANK;
    if (options->initial_value.type != EDN_ABSENT)
        with_initial = file->calls.count > 0 ? with_models : 0;
    /* For single operations, strict serializability is linearizability. */
    if (options->model == TXN_STRICT_SERIALIZABLE)
        with_models |= HISTORY_KIND_STRINGS | HISTORY_KIND_LOCK;
    if (options->model_name && !(kind & with_models))
        return "--model";
    if (options->has_initial &&
        (!(kind & with_initial) || txns->lists || (file->defines_initial && options->initial != 0)))
        return options->initial_value.type == EDN_ABSENT ? "--initial"
                                                         : "an --initial that is not an integer";
    return options->negative_balances && kind != HISTORY_KIND_BANK ? "--negative-balances" : NULL;
}

static int check_options_apply(const struct check_job *job, const struct history_file *file,
                               const struct txn_history *txns, unsigned kind, struct error *error)
{
    const char *option = find_inapplicable(job->options, file, txns, kind);
    if (!option)
        return 0;
    bool model = strcmp(option, "--model") == 0;
    return error_set_at(error, -EINVAL, job->path, "%s%s%s does not apply to a history of %s%s",
                        option, model ? " " : "", model ? job->options->model_name : "",
                        history_kind_name(kind),
                        txns->lists             ? " on lists"
                        : file->defines_initial ? " in this format"
                                                : "");
}

/* ---- Transactions ---------------------------------------------------------------------------- */

static void check_txns(const struct check_job *job, const struct txn_history *txns,
                       struct check_finding *finding)
{
    struct txn_result result = {0};
    struct command_txn_options options = {.model = job->options->model,
                                          .memory_bytes = job->options->memory_bytes,
                                          .timeout_ns = time_left_ns(job)};
    command_check_transactions(txns, &options, &result, print_progress, (void *)(uintptr_t)job);
    check_finding_set_txns(finding, txns, &result);
    txn_result_free(&result);
}

static void check_accounts(const struct check_options *options, const struct txn_history *txns,
                           struct check_finding *finding)
{
    struct check_result result = {0};
    /* Balances in "txn" operations come from Sever's own workload, whose accounts are known. */
    struct check_bank_rules rules = {.balance_known = options->has_initial || txns->balances,
                                     .balance =
                                         options->has_initial ? options->initial : TXN_BALANCE,
                                     .negative_allowed = options->negative_balances,
                                     .named_reads = txns->balances};
    size_t count = 0;
    for (size_t i = 0; i < txns->count; i++)
        count += txns->balances || txns->txns[i].outcome == HISTORY_OK;
    check_bank(txns, &rules, &result);
    check_finding_set_result(finding, &result, "transactions", count, "bank");
}

/* ---- Registers and strings ------------------------------------------------------------------- */

/* An operation that fails by itself saw a value that nobody wrote. Many tests start with one. */
static void suggest_initial(const struct history *history, const struct check_linearizable *result,
                            struct text *out)
{
    if (result->core_count != 1 || history->begun)
        return;
    const struct history_operation *operation = &history->operations[result->core[0]];
    int64_t seen = operation->function == HISTORY_CAS ? operation->expected : operation->value;
    if (operation->outcome == HISTORY_OK && !operation->reason[0] && seen > NAMES_FIRST_NUMBER)
        text_append(out, "  If the registers start with this value, use --initial %" PRId64 ".\n",
                    seen);
}

static void check_linearizability(const struct check_job *job, const struct history *history,
                                  bool suggests, struct check_finding *finding)
{
    struct check_linearizable result = {0};
    struct check_linearizable_limits limits = {.memory_bytes = job->options->memory_bytes};
    command_check_linearizable(history, &limits, time_left_ns(job), &result, print_progress,
                               (void *)(uintptr_t)job);
    check_finding_set(finding, &result);
    if (result.verdict == CHECK_FAIL)
        check_linearizable_explain(history, &result, history->operations[0].invoke_ns,
                                   command_width(), &finding->why);
    if (result.verdict == CHECK_FAIL && suggests)
        suggest_initial(history, &result, &finding->why);
    check_linearizable_free(&result);
}

/* A transaction can neither restore the initial value nor observe that a value is different. */
static const char *find_inexpressible(const struct history *history, int64_t initial,
                                      bool *restores)
{
    const char *what = NULL;
    for (size_t i = 0; i < history->count && !*restores; i++) {
        const struct history_operation *operation = &history->operations[i];
        bool mismatch = operation->outcome == HISTORY_MISMATCH;
        *restores = operation->function != HISTORY_READ && operation->outcome != HISTORY_FAIL &&
                    !mismatch && (operation->value == HISTORY_NIL || operation->value == initial);
        what = *restores  ? "a write of nil or of the initial value"
               : mismatch ? "a cas that found another value"
                          : what;
    }
    return what;
}

static void check_as_txns(const struct check_job *job, const struct history *history,
                          struct check_finding *finding)
{
    bool restores = false;
    const char *what = find_inexpressible(
        history, job->options->has_initial ? job->options->initial : HISTORY_NIL, &restores);
    if (!restores) {
        struct txn_history txns;
        txn_from_registers(history, &txns);
        txns.has_initial = job->options->has_initial;
        txns.initial = job->options->initial;
        check_txns(job, &txns, finding);
        txn_history_free(&txns);
    }
    if (!what || (!restores && finding->outcome != REPORT_PASS))
        return;
    struct check_result result = {.verdict = CHECK_UNKNOWN};
    snprintf(result.summary, sizeof(result.summary), "%s can be checked only for linearizability",
             what);
    check_finding_free(finding);
    check_finding_set_result(finding, &result, "transactions", history->count,
                             txn_model_name(job->options->model));
}

/* Each operation is a transaction. Strict serializability is then the same as linearizability,
 * which implies every other model and can be decided even if values repeat. */
static void check_registers(const struct check_job *job, struct history *history, bool lock,
                            struct check_finding *finding)
{
    const struct check_options *options = job->options;
    bool weaker = options->model != TXN_STRICT_SERIALIZABLE;
    struct check_finding linear = {0};
    if (weaker)
        check_as_txns(job, history, finding);
    if (weaker && finding->outcome != REPORT_UNKNOWN)
        return;
    if (options->has_initial)
        history_begin_with(history, options->initial);
    check_linearizability(job, history, !lock, &linear);
    if (weaker && linear.outcome != REPORT_PASS) {
        check_finding_free(&linear);
        return;
    }
    check_finding_free(finding);
    *finding = linear;
    if (!options->model_name || strcmp(options->model_name, "linearizable") == 0)
        return;
    finding->counted = "transactions";
    finding->model = txn_model_name(options->model);
    if (finding->outcome != REPORT_UNKNOWN) {
        text_clear(&finding->summary);
        text_append(&finding->summary, "%zu transactions, %s", finding->count, finding->model);
    }
}

static void check_strings(const struct check_job *job, const struct kv_history *strings,
                          struct check_finding *finding)
{
    struct check_linearizable result;
    struct command_kv command = {.limits.memory_bytes = job->options->memory_bytes,
                                 .timeout_ns = time_left_ns(job)};
    check_kv_history(strings, &command, &result, &finding->why, print_progress,
                     (void *)(uintptr_t)job);
    check_finding_set(finding, &result);
    check_linearizable_free(&result);
}

/* ---- The other kinds ------------------------------------------------------------------------- */

static void check_other(const struct check_options *options, unsigned kind,
                        const struct history_part *part, struct check_finding *finding)
{
    const struct history *history = &part->history;
    static const struct {
        enum history_kind kind;
        const char *model;
        void (*check)(const struct history *history, struct check_result *result);
    } checkers[] = {{HISTORY_KIND_SET, "set", check_set_history},
                    {HISTORY_KIND_QUEUE, "queue", check_queue_history},
                    {HISTORY_KIND_LOG, "log", check_offsets},
                    {HISTORY_KIND_IDS, "unique-ids", check_unique},
                    {HISTORY_KIND_ECHO, "echo", check_echoes}};
    struct check_result result = {.verdict = CHECK_UNKNOWN};
    const char *model = "counter";
    if (kind == HISTORY_KIND_COUNTER)
        check_counter_history(history, options->initial, &result);
    for (size_t i = 0; i < sizeof(checkers) / sizeof(checkers[0]); i++) {
        if (checkers[i].kind != kind)
            continue;
        model = checkers[i].model;
        checkers[i].check(history, &result);
    }
    if (result.verdict != CHECK_FAIL && part->unverified > 0) {
        result.verdict = CHECK_UNKNOWN;
        snprintf(result.summary, sizeof(result.summary),
                 "no %s succeeded after the last %zu acknowledged change%s",
                 kind == HISTORY_KIND_SET ? "read" : "drain", CHECK_PLURAL(part->unverified));
    }
    check_finding_set_result(finding, &result, "operations", history->count, model);
}

void check_part(const struct check_job *job, const struct history_file *file,
                struct history_part *part, struct check_finding *finding)
{
    unsigned kind = part->txns.balances ? HISTORY_KIND_BANK : file->kind;
    int reading = CHECK_READING;
    atomic_compare_exchange_strong(job->phase, &reading, CHECK_CHECKING);
    if (check_options_apply(job, file, &part->txns, kind, &finding->error) < 0) {
        finding->outcome = REPORT_CANNOT_RUN;
    } else if (kind == HISTORY_KIND_TRANSACTIONS) {
        part->txns.has_initial = job->options->has_initial && !file->defines_initial;
        part->txns.initial = job->options->initial;
        check_txns(job, &part->txns, finding);
    } else if (kind == HISTORY_KIND_BANK) {
        check_accounts(job->options, &part->txns, finding);
    } else if (kind == HISTORY_KIND_REGISTERS || kind == HISTORY_KIND_LOCK) {
        check_registers(job, &part->history, kind == HISTORY_KIND_LOCK, finding);
    } else if (kind == HISTORY_KIND_STRINGS) {
        check_strings(job, &part->strings, finding);
    } else {
        check_other(job->options, kind, part, finding);
    }
}
