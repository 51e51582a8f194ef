#include "chaos/run/guest/virtual_record.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/write.h"
#include "chaos/report/json_fields.h"
#include "chaos/run/project.h"
#include "chaos/run/saved_secrets.h"
#include "chaos/verdict/regression.h"
#include "chaos/virtual/record.h"
#include "proxy/base/date.h"
#include "proxy/base/json_text.h"
#include "proxy/base/text_file.h"

/* ---- the history ----------------------------------------------------------------------------- */

static void collect(const json_t *list, const char *key, json_t *parts)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        json_array_append(parts, json_object_get(json_array_get(list, i), key));
}

/* The rest of the journal has the user's paths and line numbers. A command has no operations, so
 * the growth of the nodes' logs stands in for them. */
json_t *virtual_record_hash_history(int directory_fd)
{
    json_t *journal = NULL, *parts = json_array();
    (void)report_read_journal(directory_fd, ".", &journal, &(struct error){0});
    const json_t *verdict = json_object_get(journal, "verdict");
    json_array_append_new(parts, record_hash_file(directory_fd, "history.jsonl"));
    json_array_append_new(parts, record_hash_file(directory_fd, "probes.jsonl"));
    if (!number_of(verdict, "operations"))
        json_array_append_new(parts, record_hash_file(directory_fd, "logs.json"));
    collect(json_object_get(journal, "timeline"), "done_ns", parts);
    collect(json_object_get(journal, "timeline"), "proof", parts);
    collect(json_object_get(journal, "exits"), "time_ns", parts);
    collect(json_object_get(verdict, "expectations"), "verdict", parts);
    char *text = memory_must(json_dumps(parts, JSON_COMPACT));
    json_t *hash = record_hash(text);
    free(text);
    json_decref(parts);
    json_decref(journal);
    return hash;
}

/* ---- replay files ---------------------------------------------------------------------------- */

json_t *virtual_record_read(const struct experiment *experiment)
{
    const struct experiment_words *words = &experiment->virtual.record;
    json_t *record = json_object();
    for (size_t i = 0; i < words->count; i += 2)
        json_object_set_new(record, words->items[i], json_string(words->items[i + 1]));
    return record;
}

bool virtual_record_has_history(const struct experiment *experiment, const json_t *record)
{
    json_t *own = virtual_record_read(experiment);
    bool is_same =
        json_equal(json_object_get(own, RECORD_HISTORY), json_object_get(record, RECORD_HISTORY));
    json_decref(own);
    return is_same;
}

bool virtual_record_has_inputs(const struct experiment *experiment, json_t *record)
{
    struct text description = {0};
    json_t *own = virtual_record_read(experiment);
    json_t *changed = record_compare(own, record, &description);
    bool is_same = json_array_size(changed) == 0;
    json_decref(changed);
    json_decref(own);
    text_free(&description);
    return is_same;
}

void virtual_record_append(const struct virtual_options *options,
                           const struct experiment_recording *steps, json_t *record,
                           struct text *out)
{
    const char *name;
    const json_t *value;
    text_append(out, "virtual:\n  env: [");
    for (size_t i = 0; i < options->variable_count; i++) {
        text_append(out, "%s", i ? ", " : "");
        step_append_quoted(out, options->variables[i]);
    }
    text_append(out, "]\n");
    if (options->date_s) {
        text_append(out, "  date: \"");
        date_format((int64_t)options->date_s, out);
        text_append(out, "\"\n");
    }
    if (options->memory_bytes)
        text_append(out, "  memory: %" PRIu64 "MiB\n", options->memory_bytes >> 20);
    if (steps)
        experiment_write_recording(steps, out);
    /* A huge list of files is cut short, so that the experiment can still be read. */
    size_t start = out->length;
    json_object_foreach(record, name, value)
    {
        if (out->length - start > EXPERIMENT_TEXT_MAX / 4)
            break;
        text_append(out, "%s    - [", out->length == start ? "  record:\n" : "");
        step_append_quoted(out, name);
        text_append(out, ", ");
        step_append_quoted(out, json_text(value));
        text_append(out, "]\n");
    }
}

[[nodiscard]]
static int read_result(const struct run_context *context, const char *name, struct text *text,
                       struct error *error)
{
    return text_file_read_beneath(context->directory_fd, context->directory, name, REPORT_FILE_MAX,
                                  text, error);
}

/* A file keeps its own recording if its history depends on it, or if that is still of the failure.
 * Without a random nemesis, the experiment's timeline already has the steps. */
static bool needs_new_recording(const struct run_context *context)
{
    const struct experiment *experiment = &context->experiment;
    return experiment->nemesis.is_random && !branch_find(&experiment->virtual.recording) &&
           (!experiment->failure.is_recorded || run_result_find_failure(&context->result, NULL));
}

[[nodiscard]]
static int write_exact_replay(const struct run_context *context, const struct text *steps,
                              json_t *record, struct error *error)
{
    const struct run_options *options = &context->options;
    struct experiment replay = context->experiment, timeline = {0};
    struct text text = {0};
    replay.arguments = (struct experiment_words){options->extra, options->extra_count};
    project_describe(context, replay.paths);
    replay.failure = regression_record(&context->result, &context->experiment.failure);
    if (needs_new_recording(context) &&
        experiment_parse_derived(text_get(steps), steps->length, VIRTUAL_TIMELINE_FILE, &replay,
                                 &timeline) == 0)
        replay.virtual.recording = experiment_record(&timeline);
    text_append(&text, FORMAT_VIRTUAL_HEADER "\n");
    int code = experiment_write_exact(&context->text, &replay, &text, error);
    saved_secrets_check_replay(&text);
    virtual_record_append(&options->virtual, &replay.virtual.recording, record, &text);
    if (code == 0)
        code = report_write_file(&context->report, "replay.yaml", &text, error);
    for (size_t i = 0; i < PATHS_COUNT; i++)
        free(replay.paths[i]);
    experiment_free(&timeline);
    text_free(&text);
    return code;
}

int virtual_record_write_replay(const struct run_context *context, json_t *record,
                                struct error *error)
{
    struct text steps = {0};
    int code = read_result(context, "replay.yaml", &steps, error);
    if (code < 0)
        return code == -ENOENT ? 0 : code;
    saved_secrets_check_replay(&steps);
    virtual_record_append(&context->options.virtual, NULL, NULL, &steps);
    code = report_write_file(&context->report, VIRTUAL_TIMELINE_FILE, &steps, error);
    code = code ?: write_exact_replay(context, &steps, record, error);
    text_free(&steps);
    return code;
}
