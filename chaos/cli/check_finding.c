#include "chaos/cli/check_finding.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/plain.h"

#define WHY "  why: " /* of check_linearizable_explain and kv_explain */

void check_finding_free(struct check_finding *finding)
{
    text_free(&finding->summary);
    text_free(&finding->why);
    text_free(&finding->reason);
}

void check_finding_set(struct check_finding *finding, const struct check_linearizable *result)
{
    static const enum report_outcome outcomes[] = {REPORT_PASS, REPORT_FAIL, REPORT_UNKNOWN};
    bool unknown = result->verdict == CHECK_UNKNOWN;
    finding->outcome = outcomes[result->verdict];
    finding->counted = "operations";
    finding->count = result->checked;
    finding->model = "linearizable";
    memcpy(finding->key, result->key, sizeof(finding->key));
    text_append(&finding->reason, "%s", result->reason);
    text_append(&finding->summary, "%zu operations%s%s%s%s", result->checked,
                result->key[0] ? ", key " : "", result->key, unknown ? ": " : "",
                unknown ? result->reason : "");
}

void check_finding_set_result(struct check_finding *finding, const struct check_result *result,
                              const char *counted, size_t count, const char *model)
{
    static const enum report_outcome outcomes[] = {REPORT_PASS, REPORT_FAIL, REPORT_UNKNOWN};
    finding->outcome = outcomes[result->verdict];
    finding->counted = counted;
    finding->count = count;
    finding->model = model;
    text_append(&finding->summary, "%s", result->summary);
    text_append(&finding->reason, "%s", result->summary);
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

/* The reason is the explanation's last sentence, if there is an explanation. */
static void append_reason(const struct check_finding *finding, struct text *out)
{
    char message[ERROR_PLACE_MAX + ERROR_MESSAGE_MAX];
    const char *why = strstr(text_get(&finding->why), WHY);
    if (finding->outcome == REPORT_CANNOT_RUN)
        text_append(out, "%s", error_text(&finding->error, message, sizeof(message)));
    else if (why)
        text_append_bytes(out, why + strlen(WHY), strcspn(why + strlen(WHY), "\n"));
    else
        text_append(out, "%s", text_get(&finding->reason));
}

static json_t *counts_to_json(const struct history_counts *counts)
{
    return memory_must(json_pack("{sI sI s{sI sI sI sI}}", "total", (json_int_t)counts->total,
                                 "checked", (json_int_t)counts->checked, "excluded", "nemesis",
                                 (json_int_t)counts->nemesis, "failed", (json_int_t)counts->failed,
                                 "unanswered_reads", (json_int_t)counts->unanswered_reads,
                                 "after_last_read", (json_int_t)counts->after_last_read));
}

static void print_json(const char *path, const struct check_finding *finding)
{
    json_t *object = memory_must(json_object());
    struct text reason = {0};
    append_reason(finding, &reason);
    set_string(object, "file", path);
    set_string(object, "verdict", report_outcome_name(finding->outcome));
    bool finished = finding->outcome != REPORT_CANNOT_RUN && finding->counted;
    if (finished) {
        json_object_set_new(object, finding->counted, json_integer((json_int_t)finding->count));
        set_string(object, "model", finding->model);
    }
    if (finished && finding->key[0])
        set_string(object, "key", finding->key);
    if (finding->outcome != REPORT_PASS)
        set_string(object, "reason", text_get(&reason));
    if (finished)
        json_object_set_new(object, "counts", counts_to_json(&finding->counts));
    char *line = memory_must(json_dumps(object, JSON_COMPACT));
    command_print_line(stdout, "%s", line);
    free(line);
    text_free(&reason);
    json_decref(object);
}

void check_finding_print(const char *path, const struct check_finding *finding, bool json)
{
    if (finding->outcome == REPORT_CANNOT_RUN)
        command_print_error(&finding->error);
    if (json) {
        print_json(path, finding);
    } else if (finding->outcome != REPORT_CANNOT_RUN) {
        char *why = plain_copy(text_get(&finding->why), PLAIN_LINES);
        command_print_line(stdout, "%s: %s: %s", path, report_outcome_name(finding->outcome),
                           text_get(&finding->summary));
        printf("%s", why);
        free(why);
    }
}
