/* Prints the outcome of `sever check` for one file, as text or as JSON. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cli/check_finding.h"
#include "chaos/terminal/terminal.h"
#include "chaos/verdict/verdict.h"
#include "proxy/base/plain.h"

enum verdict_outcome cli_check_exit_code(const struct check_outcome *outcome)
{
    return outcome->error.code ? VERDICT_CANNOT_RUN : verdict_of_check(outcome->finding.verdict);
}

/* Bytes that are not UTF-8 are escaped. */
static void set_string(json_t *object, const char *name, const char *value)
{
    json_t *string = json_string(value);
    if (!string) {
        char *plain = plain_copy(value, PLAIN_LINE);
        string = json_string(plain);
        free(plain);
    }
    json_object_set_new(object, name, memory_must(string));
}

static void append_reason(const struct check_outcome *outcome, struct text *out)
{
    char message[ERROR_PLACE_MAX + ERROR_MESSAGE_MAX];
    if (outcome->error.code)
        text_append(out, "%s", error_text(&outcome->error, message, sizeof(message)));
    else
        text_append(out, "%s", text_get(&outcome->finding.reason));
}

static json_t *counts_to_json(const struct history_counts *counts)
{
    return memory_must(json_pack("{sI sI s{sI sI sI sI}}", "total", (json_int_t)counts->total,
                                 "checked", (json_int_t)counts->checked, "excluded", "nemesis",
                                 (json_int_t)counts->nemesis, "failed", (json_int_t)counts->failed,
                                 "unanswered_reads", (json_int_t)counts->unanswered_reads,
                                 "after_last_read", (json_int_t)counts->after_last_read));
}

static void print_json(const char *path, const struct check_outcome *outcome)
{
    const struct check_result *finding = &outcome->finding;
    json_t *object = memory_must(json_object());
    struct text reason = {0};
    append_reason(outcome, &reason);
    set_string(object, "file", path);
    set_string(object, "verdict", verdict_outcome_name(cli_check_exit_code(outcome)));
    bool finished = !outcome->error.code && finding->counted;
    if (finished) {
        json_object_set_new(object, finding->counted, json_integer((json_int_t)finding->count));
        set_string(object, "model", finding->model);
    }
    if (finished && finding->key[0])
        set_string(object, "key", finding->key);
    if (cli_check_exit_code(outcome) != VERDICT_PASS)
        set_string(object, "reason", text_get(&reason));
    if (finished)
        json_object_set_new(object, "counts", counts_to_json(&outcome->counts));
    char *line = memory_must(json_dumps(object, JSON_COMPACT));
    terminal_print_line(stdout, "%s", line);
    free(line);
    text_free(&reason);
    json_decref(object);
}

enum verdict_outcome cli_check_print(const struct check_job *job, struct check_outcome *outcome)
{
    struct check_result *finding = &outcome->finding;
    enum verdict_outcome code = cli_check_exit_code(outcome);
    if (code == VERDICT_CANNOT_RUN)
        terminal_print_error(&outcome->error);
    if (job->options->json) {
        print_json(job->path, outcome);
    } else if (code != VERDICT_CANNOT_RUN) {
        char *explanation = plain_copy(text_get(&finding->explanation), PLAIN_LINES);
        terminal_print_line(stdout, "%s: %s: %s", job->path, verdict_outcome_name(code),
                            finding->summary);
        printf("%s", explanation);
        free(explanation);
    }
    check_result_free(finding);
    return terminal_end_output(code);
}
