/* Runs the transaction checker for `sever check` and for a run, and reads Cobra's logs. */
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cli/check_finding.h"
#include "proxy/base/text_file.h"

struct checking {
    const struct txn_history *history;
    const struct command_txn_options *options;
    struct txn_limits limits;
    struct txn_result *result;
};

static void *check_main(void *context)
{
    const struct checking *checking = context;
    txn_check(checking->history, checking->options->model, &checking->limits, checking->result);
    return NULL;
}

void command_append_models(const struct txn_result *result, struct text *out)
{
    const char *before = "";
    for (int i = 0; i < TXN_MODEL_COUNT; i++) {
        bool strongest = result->models[i] == CHECK_PASS;
        for (int j = 0; j < TXN_MODEL_COUNT && strongest; j++)
            strongest = i == j || result->models[j] != CHECK_PASS ||
                        !txn_model_implies((enum txn_model)j, (enum txn_model)i) ||
                        (j < i && txn_model_implies((enum txn_model)i, (enum txn_model)j));
        if (strongest)
            text_append(out, "%s%s", before, txn_model_name((enum txn_model)i));
        before = strongest ? ", " : before;
    }
}

static void append_satisfied(const struct txn_result *result, struct text *out)
{
    struct text models = {0};
    command_append_models(result, &models);
    if (models.length)
        text_append(out, "  It still fits %s.\n", text_get(&models));
    text_free(&models);
}

/* Appends the anomalies that were found: "G2-item, lost-update". */
static void append_anomalies(const struct txn_result *result, struct text *out)
{
    for (int i = 0; i < TXN_ANOMALY_COUNT; i++)
        if (result->found[i])
            text_append(out, "%s%s", out->length ? ", " : "",
                        txn_anomaly_name((enum txn_anomaly)i));
}

void check_finding_set_txns(struct check_finding *finding, const struct txn_history *history,
                            const struct txn_result *result)
{
    static const enum report_outcome outcomes[] = {REPORT_PASS, REPORT_FAIL, REPORT_UNKNOWN};
    bool unknown = result->verdict == CHECK_UNKNOWN;
    finding->outcome = outcomes[result->verdict];
    finding->counted = "transactions";
    finding->count = result->checked;
    finding->model = txn_model_name(result->model);
    text_append(&finding->summary, "%zu transactions, %s%s%s", result->checked, finding->model,
                unknown ? ": " : "", unknown ? result->reason : "");
    if (unknown)
        text_append(&finding->reason, "%s", result->reason);
    else
        append_anomalies(result, &finding->reason);
    txn_explain(history, result, &finding->why);
    if (result->verdict != CHECK_PASS)
        append_satisfied(result, &finding->why);
}

void command_check_transactions(const struct txn_history *history,
                                const struct command_txn_options *options,
                                struct txn_result *result, command_progress_fn progress,
                                void *context)
{
    atomic_bool stop = false;
    struct checking checking = {.history = history,
                                .options = options,
                                .limits = {.memory_bytes = options->memory_bytes,
                                           .stop = &stop,
                                           .patient = options->timeout_ns > 0},
                                .result = result};
    if (!command_run_bounded(check_main, &checking, &stop, options->timeout_ns, progress, context))
        check_main(&checking);
}

static int is_log(const struct dirent *entry)
{
    return fnmatch("T*.log", entry->d_name, 0) == 0;
}

static int read_log(int folder, const char *directory, const char *name, uint32_t session,
                    size_t *bytes_left, struct txn_history *history, struct error *error)
{
    struct text path = {0}, content = {0};
    text_append(&path, "%s%s%s", directory, directory[strlen(directory) - 1] == '/' ? "" : "/",
                name);
    int code = text_file_read_beneath(folder, directory, name, *bytes_left, &content, error);
    if (code == 0) {
        *bytes_left -= content.length;
        code = txn_parse_cobra(text_get(&content), content.length, text_get(&path), session,
                               history, error);
    }
    text_free(&content);
    text_free(&path);
    return code;
}

int check_read_cobra(int folder, const char *directory, struct txn_history *history,
                     struct error *error)
{
    struct dirent **entries;
    size_t bytes_left = CHECK_HISTORY_MAX;
    int code = 0, count = scandirat(folder, ".", &entries, is_log, versionsort);
    if (count < 0)
        return error_set_at(error, -errno, directory, "%s", strerror(errno));
    for (int i = 0; i < count; i++) {
        if (code == 0)
            code = read_log(folder, directory, entries[i]->d_name, (uint32_t)i, &bytes_left,
                            history, error);
        free(entries[i]);
    }
    free(entries);
    if (code == 0 && history->count == 0)
        code = error_set_at(error, -EINVAL, directory, "%s",
                            count ? "the logs contain no operations"
                                  : "this directory has no history.jsonl, history.edn or "
                                    "history.txt, and none of Cobra's logs (T*.log)");
    return code;
}
