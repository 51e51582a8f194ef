/* Writes an experiment for the surveyed cluster, laid out as a person would write it. */
#include "chaos/experiment/format.h"
#include "chaos/experiment/write.h"
#include "chaos/try/internal.h"
#include "proxy/base/units.h"

enum { LINE_WIDTH = 100 };

const char *const try_expectations[TRY_FINDINGS] = {
    [TRY_LOSS] = "no acknowledged write lost",
    [TRY_CRASH] = "no node crashes",
    [TRY_OUTAGE] = "serves again",
};

static void append_inline(json_t *value, struct text *out)
{
    const char *key, *separator = "";
    json_t *item;
    if (json_is_string(value)) {
        experiment_write_string(out, json_string_value(value));
    } else if (json_is_object(value)) {
        text_append(out, "{");
        json_object_foreach(value, key, item)
        {
            text_append(out, "%s", separator);
            experiment_write_string(out, key);
            text_append(out, ": ");
            append_inline(item, out);
            separator = ", ";
        }
        text_append(out, "}");
    } else if (json_is_array(value)) {
        text_append(out, "[");
        for (size_t i = 0; i < json_array_size(value); i++) {
            text_append(out, "%s", i ? ", " : "");
            append_inline(json_array_get(value, i), out);
        }
        text_append(out, "]");
    } else {
        char *scalar = memory_must(json_dumps(value, JSON_ENCODE_ANY));
        text_append(out, "%s", scalar);
        free(scalar);
    }
}

void try_append_entries(json_t *map, int indent, struct text *out)
{
    const char *key;
    json_t *value;
    json_object_foreach(map, key, value)
    {
        struct text line = {0};
        append_inline(value, &line);
        text_append(out, "%*s", indent, "");
        experiment_write_string(out, key);
        if (json_is_object(value) && (size_t)indent + strlen(key) + line.length + 2 > LINE_WIDTH) {
            text_append(out, ":\n");
            try_append_entries(value, indent + 2, out);
        } else {
            text_append(out, ": %s\n", text_get(&line));
        }
        text_free(&line);
    }
}

static void append_sections(const struct trial *trial, const struct try_file *file,
                            struct text *out)
{
    json_t *sections = json_deep_copy(json_object_get(trial->survey, "experiment"));
    json_t *cluster = json_object_get(sections, "cluster");
    json_t *data = json_object_get(trial->survey, "data");
    json_t *paths = json_object_get(trial->survey, file->is_portable ? "paths" : "absolute_paths");
    if (file->timeline.loses_power && data)
        json_object_set(cluster, "data", data);
    if (file->timeline.loses_power) /* The cluster was set up long before a real power loss. */
        json_object_set_new(cluster, "synced_start", json_true());
    if (file->timeline.runs_scripts)
        json_object_set_new(cluster, "restarts", json_string("script"));
    if (paths)
        json_object_set(sections, "paths", paths);
    if (!file->nemesis && !json_object_get(sections, "audit"))
        json_object_set_new(sections, "audit", json_object());
    if (json_object_get(sections, "audit"))
        json_object_set_new(json_object_get(sections, "audit"), "each_fault",
                            json_boolean(!file->nemesis));
    if (file->is_replicated && !json_object_get(json_object_get(sections, "audit"), "replicated"))
        json_object_set_new(json_object_get(sections, "audit"), "replicated", json_true());
    try_append_entries(sections, 0, out);
    json_decref(sections);
}

static void append_expectations(const struct trial *trial, const struct try_file *file,
                                struct text *out)
{
    size_t known = 0;
    text_append(out, "expect:\n");
    for (size_t i = 0; i < TRY_FINDINGS; i++)
        if (i != TRY_LOSS || plan_checks_writes(trial))
            text_append(out, "  - %s\n", try_expectations[i]);
    text_append(out, "%s", text_get(&file->expectations));
    for (size_t i = 0; i < TRY_FINDINGS; i++) {
        if (!file->is_known[i])
            continue;
        if (known++ == 0)
            text_append(out, "# These failures are known. Remove each line once you have fixed its "
                             "cause.\nexpected:\n");
        text_append(out, "  - may fail %s\n", try_expectations[i]);
    }
}

void try_file_format(const struct trial *trial, const struct try_file *file, struct text *out)
{
    char duration[UNITS_TEXT_MAX];
    text_append(out, "# %s\nformat: %d\nname: %s\n", file->comment, EXPERIMENT_FORMAT, file->name);
    append_sections(trial, file, out);
    if (file->nemesis)
        text_append(out, "nemesis: %s\n", file->nemesis);
    else
        text_append(out, "duration: %s\ntimeline:\n%s",
                    units_format_duration(file->timeline.next_ns, duration),
                    text_get(&file->timeline.steps));
    append_expectations(trial, file, out);
}

int try_file_write(const struct trial *trial, struct try_file *file, int directory_fd,
                   const char *directory, struct error *error)
{
    const struct report place = {.directory = directory, .directory_fd = directory_fd};
    struct text name = {0}, content = {0};
    text_append(&name, "%s.yaml", file->name);
    try_file_format(trial, file, &content);
    int code = report_write_file(&place, text_get(&name), &content, error);
    text_free(&name);
    text_free(&content);
    text_free(&file->timeline.steps);
    text_free(&file->expectations);
    return code;
}
