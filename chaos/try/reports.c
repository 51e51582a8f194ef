/* Renders the table as JSON and as JUnit XML, and writes all report files. */
#include "chaos/report/junit.h"
#include "chaos/report/suite.h"
#include "chaos/try/internal.h"
#include "chaos/try/map_words.h"

static const struct {
    const char *name;
    enum junit_result junit;
} states[] = {
    [TRY_PENDING] = {"not reached", JUNIT_SKIPPED},
    [TRY_SKIPPED] = {"skipped", JUNIT_SKIPPED},
    [TRY_PASS] = {"pass", JUNIT_PASSED},
    [TRY_UNKNOWN] = {"unknown", JUNIT_ERROR},
    [TRY_CANNOT_RUN] = {"cannot run", JUNIT_ERROR},
    [TRY_FAIL] = {"fail", JUNIT_FAILURE},
};

const char *reports_name_state(const struct try_row *row)
{
    return row->needs_operator ? "pass" : states[row->state].name;
}

/* ---- JSON ------------------------------------------------------------------------------------ */

static json_t *encode_text(const struct text *text)
{
    return suite_encode_text(text->length ? text_get(text) : NULL);
}

static json_t *encode_row(const struct trial *trial, const struct try_row *row)
{
    const struct finding_tally *writes = &row->tally.kinds[FINDING_LOSS];
    json_t *findings = json_object();
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++)
        if (row->findings[i].length)
            json_object_set_new(findings, checks_find_expectation(checks_of(&trial->facts), i),
                                encode_text(&row->findings[i]));
    json_t *object =
        json_pack("{s:o, s:s, s:o, s:o, s:o, s:O?}", "fault", encode_text(&row->name), "result",
                  states[row->state].name, "reason", encode_text(&row->reason), "findings",
                  findings, "again", encode_text(&row->again), "effect", row->episode.entry);
    json_object_set_new(object, "description", json_string(plan_row_types[row->fault].sentence));
    json_object_set_new(object, "writes_checked", json_integer((json_int_t)writes->checked));
    json_object_set_new(object, "writes_lost",
                        writes->is_counted ? json_integer((json_int_t)writes->lasting)
                                           : json_null());
    tally_encode_counts(&row->tally, object);
    json_object_set_new(object, "behaviour", behaviour_encode(trial, row));
    json_object_set_new(object, "evidence", evidence_encode(row));
    return object;
}

void reports_append_json(const struct trial *trial, struct text *out)
{
    json_t *rows = json_array(), *warnings = json_array();
    struct text conclusion = {0};
    const char *warning;
    const json_t *unused;
    for (size_t i = 0; i < trial->row_count; i++)
        json_array_append_new(rows, encode_row(trial, &trial->rows[i]));
    json_object_foreach(trial->warnings, warning, unused)
    {
        json_array_append_new(warnings, suite_encode_text(warning));
    }
    if (!trial->error.length)
        words_append_conclusion(trial, &conclusion);
    json_t *all =
        json_pack("{s:s, s:o, s:o, s:s?, s:o, s:I, s:o, s:o}", "verdict",
                  verdict_outcome_name(rows_decide(trial)), "obstacle", encode_text(&trial->error),
                  "directory", suite_encode_text(trial->directory), "store",
                  *trial->facts.store.name ? trial->facts.store.name : NULL, "rows", rows,
                  "writes_checked", (json_int_t)trial->writes_checked, "conclusion",
                  encode_text(&conclusion), "warnings", warnings);
    json_object_set_new(all, "consensus", json_boolean(trial->options.claims_consensus));
    json_object_set_new(all, "map", map_words_encode(&trial->facts));
    if (trial->search.totals)
        json_object_set_new(all, "search", search_words_encode(&trial->search));
    char *json = memory_must(json_dumps(all, JSON_INDENT(2)));
    text_append(out, "%s\n", json);
    free(json);
    json_decref(all);
    text_free(&conclusion);
}

/* ---- JUnit ----------------------------------------------------------------------------------- */

static void append_evidence_line(const char *line, bool is_item, struct text *out)
{
    text_append(out, "%s%s\n", is_item ? "- " : "", line);
}

static void append_details(const struct try_row *row, struct text *out)
{
    words_append_findings(row, out);
    evidence_append(row, append_evidence_line, out);
    if (row->again.length)
        text_append(out, "again: %s\n", text_get(&row->again));
}

static void append_junit(const struct trial *trial, struct text *out)
{
    struct junit_suite junit = {.name = "sever try", .class_name = "sever try"};
    for (size_t i = 0; i < trial->row_count; i++) {
        struct text details = {0};
        output_append_row(trial, NULL, &details);
        output_append_row(trial, &trial->rows[i], &details);
        append_details(&trial->rows[i], &details);
        junit_add(&junit, (struct junit_case){.name = text_get(&trial->rows[i].name),
                                              .result = states[trial->rows[i].state].junit,
                                              .details = text_get(&details)});
        text_free(&details);
    }
    if (trial->error.length)
        junit_add(&junit, (struct junit_case){.name = "all faults were tried",
                                              .result = JUNIT_ERROR,
                                              .details = text_get(&trial->error)});
    junit_finish(&junit, out);
}

/* ---- All files ------------------------------------------------------------------------------- */

int reports_write(const struct trial *trial, struct error *error)
{
    static const struct {
        const char *name;
        void (*append)(const struct trial *trial, struct text *out);
    } files[] = {{"try.json", reports_append_json},
                 {"junit.xml", append_junit},
                 {"table.md", markdown_append},
                 {"report.html", page_append}};
    const struct report place = {.directory = trial->directory,
                                 .directory_fd = trial->directory_fd};
    int code = 0;
    for (size_t i = 0; code == 0 && i < sizeof(files) / sizeof(files[0]); i++) {
        struct text content = {0};
        files[i].append(trial, &content);
        code = report_write_file(&place, files[i].name, &content, error);
        text_free(&content);
    }
    return code;
}
