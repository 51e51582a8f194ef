/* Reads one file or directory for `sever check`, and combines the findings of its parts. */
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cli/check_finding.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/safe_path.h"
#include "proxy/base/text_file.h"

struct checking {
    const struct check_job *job;
    struct history_file file;
    struct check_outcome *outcome;
};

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
    bool has_owners = kind == HISTORY_KIND_LOCK && file->calls.count == 0;
    if (options->within_leases && !has_owners)
        return "--within-leases";
    if (options->model_name && (has_owners || !(kind & with_models)))
        return "--model";
    if (options->has_initial &&
        (!(kind & with_initial) || txns->lists || (file->defines_initial && options->initial != 0)))
        return options->initial_value.type == EDN_ABSENT ? "--initial"
                                                         : "an --initial that is not an integer";
    return options->negative_balances && kind != HISTORY_KIND_BANK ? "--negative-balances" : NULL;
}

[[nodiscard]]
static int check_options_apply(const struct check_job *job, const struct history_file *file,
                               const struct txn_history *txns, unsigned kind, struct error *error)
{
    const char *option = find_inapplicable(job->options, file, txns, kind);
    if (!option)
        return 0;
    bool model = strcmp(option, "--model") == 0;
    return error_set_at(
        error, -EINVAL, job->path, "%s%s%s does not apply to a history of %s%s", option,
        model ? " " : "", model ? job->options->model_name : "", history_kind_name(kind),
        txns->lists ? " on lists"
        : file->defines_initial || (kind == HISTORY_KIND_LOCK && job->options->within_leases)
            ? " in this format"
            : "");
}

/* Suggests an initial value if a single operation fails the check because it saw a value that no
 * client wrote. Many tests store such a value before the history begins. */
static void suggest_initial(const struct history *history, struct check_result *finding)
{
    if (finding->evidence_count != 1 || history->begun)
        return;
    const struct history_operation *operation = &history->operations[finding->evidence[0]];
    int64_t seen = operation_takes(operation->function, OPERATION_TAKES_PAIR) ? operation->expected
                                                                              : operation->value;
    if (operation->outcome == HISTORY_OK && !operation->reason[0] && seen > NAMES_FIRST_NUMBER)
        text_append(&finding->explanation,
                    "  If the registers start with this value, use --initial %" PRId64 ".\n", seen);
}

static void check_part(const struct checking *checking, struct history_part *part,
                       struct check_settings settings, struct check_result *finding)
{
    const struct history_file *file = &checking->file;
    enum history_kind kind = part->txns.balances ? HISTORY_KIND_BANK : file->kind;
    int reading = CHECK_READING;
    atomic_compare_exchange_strong(checking->job->phase, &reading, CHECK_CHECKING);
    if (check_options_apply(checking->job, file, &part->txns, kind, file->source.error) < 0)
        return;
    settings.origin_ns = part->history.count ? part->history.operations[0].invoke_ns : 0;
    check_history(kind, part, &settings, finding);
    if (finding->verdict != CHECK_PASS && finding->models.length)
        text_append(&finding->explanation, "  It still fits %s.\n", text_get(&finding->models));
    if (kind == HISTORY_KIND_REGISTERS && finding->verdict == CHECK_FAIL &&
        checking->job->options->model == TXN_STRICT_SERIALIZABLE)
        suggest_initial(&part->history, finding);
}

/* A key that was not tested proves nothing, but it does not spoil what the other keys prove. The
 * exception is a set or queue with acknowledged elements that nobody looked for at the end. */
static int rank_of(const struct check_result *finding, const struct history_file *file,
                   const struct history_part *part)
{
    const struct history *history = &part->history;
    static const int ranks[] = {[CHECK_PASS] = 1, [CHECK_UNKNOWN] = 2, [CHECK_FAIL] = 3};
    bool neutral = check_cause_is_untested(finding->cause) && part->unverified == 0;
    bool unread = file->kind & (HISTORY_KIND_SET | HISTORY_KIND_QUEUE) && !history->final.read;
    for (size_t i = 0; unread && i < history->count; i++)
        neutral &= history->operations[i].outcome != HISTORY_OK;
    return neutral ? 0 : ranks[finding->verdict];
}

static void name_the_key(struct check_result *finding, const char *key, size_t keys,
                         size_t untested)
{
    if (finding->verdict == CHECK_PASS && keys > 1) {
        check_result_set(finding, finding->cause, "%zu %s on %zu keys, %s", finding->count,
                         finding->counted, keys, finding->model);
        if (untested > 0)
            check_result_append(finding, "; %zu of the keys were not tested", untested);
    } else {
        check_result_set(finding, finding->cause, "key %s: %s", key, finding->summary);
    }
    if (finding->verdict != CHECK_PASS)
        snprintf(finding->key, sizeof(finding->key), "%s", key);
}

/* The finding of a file is that of its worst part. */
static void check_parts(struct checking *checking, const struct check_settings *settings,
                        struct check_outcome *outcome)
{
    struct history_file *file = &checking->file;
    struct check_result *worst = &outcome->finding;
    const char *key = NULL;
    int worst_rank = -1;
    size_t parts = 0, untested = 0, count = 0;
    file->source.error = &outcome->error;
    for (; history_file_has_part(file) && !outcome->error.code; parts++) {
        struct history_part part;
        struct check_result finding = {0};
        if (history_file_next_part(file, &part) == 0)
            check_part(checking, &part, *settings, &finding);
        count += finding.count;
        int rank = rank_of(&finding, file, &part);
        untested += rank == 0;
        check_result_free(rank > worst_rank ? worst : &finding);
        if (rank > worst_rank) {
            worst_rank = rank;
            *worst = finding;
            key = part.key;
        }
        history_part_free(&part);
    }
    file->source.error = &checking->outcome->error;
    worst->count = count;
    outcome->counts = file->counts;
    if (key && !outcome->error.code)
        name_the_key(worst, key, parts, untested);
    if (file->counts.after_last_read > 0)
        check_result_append(worst,
                            "; %zu operations began after the last read and were not checked",
                            file->counts.after_last_read);
}

/* If the :time values contradict the order of the events, the verdict must hold for both. */
static void check_both_orders(void *argument, const struct check_settings *settings)
{
    struct checking *checking = argument;
    struct history_file *file = &checking->file;
    struct check_outcome *outcome = checking->outcome, other = {0};
    check_parts(checking, settings, outcome);
    enum verdict_outcome by_order = cli_check_exit_code(outcome);
    if (!file->calls.conflict_line || (by_order != VERDICT_PASS && by_order != VERDICT_FAIL))
        return;
    history_file_restart_by_time(file);
    check_parts(checking, settings, &other);
    enum verdict_outcome by_time = cli_check_exit_code(&other);
    if (by_time == VERDICT_UNKNOWN && by_order == VERDICT_PASS) {
        check_result_free(&outcome->finding);
        *outcome = other;
        return;
    }
    if (by_time != VERDICT_UNKNOWN && by_time != by_order)
        event_set_error(&file->source, file->calls.conflict_line,
                        "the :time contradicts the order of the events, and the verdict depends on "
                        "it (%s by order, %s by :time); sort the events by :time, or use "
                        "--ignore-field time",
                        verdict_outcome_name(by_order), verdict_outcome_name(by_time));
    check_result_free(&other.finding);
}

/* Reads the history file that the argument names or contains into *content, and sets *path to its
 * path. A directory without one is read as Cobra's logs into *file, and *path stays empty. */
[[nodiscard]]
static int read_input(const char *argument, struct text *path, struct text *content,
                      struct history_file *file, struct error *error)
{
    static const char *const names[] = {"history.jsonl", "history.edn", "history.txt"};
    struct stat status;
    if (strcmp(argument, "-") == 0 || stat(argument, &status) < 0 || !S_ISDIR(status.st_mode)) {
        text_append(path, "%s", argument);
        return text_file_read(argument, CHECK_HISTORY_MAX, content, error);
    }
    int directory_fd = safe_path_find_directory(argument, error), code = -ENOENT;
    if (directory_fd < 0)
        return directory_fd;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]) && code == -ENOENT; i++) {
        code = text_file_read_beneath(directory_fd, argument, names[i], CHECK_HISTORY_MAX, content,
                                      error);
        if (code == 0)
            text_append(path, "%s%s%s", argument, argument[strlen(argument) - 1] == '/' ? "" : "/",
                        names[i]);
    }
    if (code == -ENOENT)
        code = cli_check_read_cobra(directory_fd, argument, file, error);
    close(directory_fd);
    return code;
}

/* A line of history.txt that was cut inside its last number is still a valid line. */
static bool may_be_truncated(const struct history_file *file)
{
    return file->calls.lines && isdigit((unsigned char)file->source.text[file->source.length - 1]);
}

static void print_progress(void *context, double seconds)
{
    const struct check_job *job = ((struct checking *)context)->job;
    if (isatty(STDERR_FILENO))
        terminal_print_line(stderr, "sever: %s: checking for %.0f s", job->path, seconds);
}

/* Returns 0 only if there is no time limit. */
static uint64_t time_left_ns(const struct check_job *job)
{
    uint64_t now_ns = monotonic_now_ns();
    return !job->deadline_ns ? 0 : job->deadline_ns > now_ns ? job->deadline_ns - now_ns : 1;
}

void cli_check_file(const struct check_job *job, struct check_outcome *outcome)
{
    const struct check_options *options = job->options;
    bool has_value = options->initial_value.type != EDN_ABSENT;
    struct checking checking = {.job = job, .outcome = outcome};
    struct history_file *file = &checking.file;
    struct check_result *finding = &outcome->finding;
    struct text path = {0}, content = {0}, summary = {0};
    int code = read_input(job->path, &path, &content, file, &outcome->error);
    struct event_source source = {.name = text_get(&path),
                                  .text = text_get(&content),
                                  .length = content.length,
                                  .ignored_fields = options->ignored_fields,
                                  .ignored_count = options->ignored_count,
                                  .prefers_registers = options->model_name || has_value,
                                  .error = &outcome->error};
    if (code == 0 && path.length > 0)
        code = history_file_read(
            &source, HISTORY_KIND_ANY & ~(has_value ? (unsigned)HISTORY_KIND_STRINGS : 0), file);
    struct check_settings settings = {
        .limits.memory_bytes = options->memory_bytes,
        .width = terminal_width(),
        .model = options->model_name,
        .has_initial = options->has_initial && !file->defines_initial,
        .initial =
            has_value ? names_number(&file->values, options->initial_value) : options->initial,
        .within_leases = options->within_leases,
        .negative_balances = options->negative_balances};
    if (code == 0 && file->calls.count == 0) /* Only file->calls points into the text. */
        text_free(&content);
    outcome->error.code = code; /* A name that was tried in a directory may have left an error. */
    if (code == 0)
        command_run_checks(check_both_orders, &checking, settings, time_left_ns(job),
                           print_progress, &checking);
    if (finding->verdict == CHECK_FAIL && may_be_truncated(file))
        text_append(&finding->explanation, "  The last line has no newline. If the file was "
                                           "truncated, its last number may be incomplete.\n");
    text_append(&summary, "%s", finding->summary);
    names_restore(&file->values, &summary);
    check_result_set(finding, finding->cause, "%s", text_get(&summary));
    text_free(&summary);
    names_restore(&file->values, &finding->reason);
    names_restore(&file->values, &finding->explanation);
    history_file_free(file);
    text_free(&content);
    text_free(&path);
}
