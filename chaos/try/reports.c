/* Renders the table as JSON and as JUnit XML, and writes all report files. */
#include "chaos/report/junit.h"
#include "chaos/report/suite.h"
#include "chaos/try/map_words.h"
#include "chaos/try/output.h"

static const enum junit_result junit_results[] = {
    [TRY_PENDING] = JUNIT_SKIPPED, [TRY_SKIPPED] = JUNIT_SKIPPED,  [TRY_PASS] = JUNIT_PASSED,
    [TRY_UNKNOWN] = JUNIT_ERROR,   [TRY_CANNOT_RUN] = JUNIT_ERROR, [TRY_FAIL] = JUNIT_FAILURE,
};

static void append_junit(const struct trial *trial, struct text *out);

static const struct {
    const char *name, *member;
    void (*append)(const struct trial *trial, struct text *out);
} files[] = {{TRY_RESULT_FILE, "json", reports_append_json},
             {"junit.xml", "junit", append_junit},
             {"table.md", "markdown", markdown_append},
             {"report.html", "page", page_append}};
constexpr size_t FILES = sizeof(files) / sizeof(files[0]);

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
                  words_name_state(row->state), "reason", encode_text(&row->reason), "findings",
                  findings, "again", encode_text(&row->again), "effect", row->episode.entry);
    json_object_set_new(object, "description", json_string(plan_row_types[row->fault].sentence));
    json_object_set_new(object, "writes_checked", json_integer((json_int_t)writes->checked));
    json_object_set_new(object, "writes_lost",
                        writes->is_counted ? json_integer((json_int_t)writes->lasting)
                                           : json_null());
    tally_encode_counts(&row->tally, object);
    json_object_set_new(object, "behaviour", behaviour_encode(trial, row));
    json_object_set_new(object, "evidence",
                        json_incref(row->state == TRY_FAIL ? row->story.evidence : nullptr)
                            ?: json_object());
    return object;
}

static json_t *encode_names(struct row_list rows)
{
    json_t *names = json_array();
    for (size_t i = 0; i < rows.count; i++)
        json_array_append_new(names, encode_text(&rows.items[i]->name));
    return names;
}

static json_t *encode_findings(const struct trial *trial)
{
    [[gnu::cleanup(symptoms_free)]] struct try_findings findings = symptoms_group(trial);
    json_t *list = json_array();
    for (size_t i = 0; i < findings.count; i++) {
        const struct try_finding *finding = &findings.items[i];
        [[gnu::cleanup(text_free)]] struct text headline = {};
        finding_words_append_headline(trial, finding, &headline);
        json_array_append_new(
            list,
            json_pack("{s:o, s:s, s:o, s:o, s:o, s:o, s:o}", "headline", encode_text(&headline),
                      "expectation",
                      checks_find_expectation(checks_of(&trial->facts), finding->kind), "variant",
                      suite_encode_text(finding->variant), "simplest",
                      encode_text(&finding->example->name), "rows", encode_names(finding->rows),
                      "suspected_rows", encode_names(finding->suspects), "again",
                      encode_text(&finding->example->again)));
    }
    return list;
}

static json_t *encode_expectations(const struct trial *trial)
{
    json_t *list = json_array();
    for (enum finding_class i = 0; trial->row_count && i < FINDING_CLASSES; i++) {
        const char *expectation = checks_find_expectation(checks_of(&trial->facts), i);
        if (expectation && (i < FINDING_FIRST_ANOMALY || trial->options.claims_consensus))
            json_array_append_new(list, json_string(expectation));
    }
    return list;
}

static json_t *encode_files(const struct trial *trial)
{
    json_t *paths = json_pack("{s:o}", "tests", save_list_files(trial));
    for (size_t i = 0; trial->directory && i < FILES; i++) {
        [[gnu::cleanup(text_free)]] struct text path = {};
        text_append(&path, "%s/%s", trial->directory, files[i].name);
        json_object_set_new(paths, files[i].member, encode_text(&path));
    }
    return paths;
}

static void append_answer(const char *topic, const char *answer, struct text *out)
{
    text_append(out, "%s%s: %s", out->length ? "\n" : "", topic, answer);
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
        summary_append(trial, append_answer, &conclusion);
    json_t *all =
        json_pack("{s:s, s:o, s:o, s:s?, s:o, s:I, s:o, s:o}", "verdict",
                  verdict_outcome_name(rows_decide(trial)), "obstacle", encode_text(&trial->error),
                  "directory", suite_encode_text(trial->directory), "store",
                  *trial->facts.store.name ? trial->facts.store.name : NULL, "rows", rows,
                  "writes_checked", (json_int_t)trial->writes_checked, "conclusion",
                  encode_text(&conclusion), "warnings", warnings);
    json_object_set_new(all, "consensus", json_boolean(trial->options.claims_consensus));
    json_object_set_new(all, "application", json_boolean(users_are_subject(trial)));
    json_object_set_new(all, "findings", encode_findings(trial));
    json_object_set_new(all, "expectations", encode_expectations(trial));
    json_object_set_new(all, "files", encode_files(trial));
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

static void append_junit(const struct trial *trial, struct text *out)
{
    struct junit_suite junit = {.name = "sever try", .class_name = "sever try"};
    for (size_t i = 0; i < trial->row_count; i++) {
        struct text details = {0};
        grid_append_row(trial, NULL, &details);
        grid_append_row(trial, &trial->rows[i], &details);
        finding_text_append_row(trial, &trial->rows[i], &details);
        junit_add(&junit, (struct junit_case){.name = text_get(&trial->rows[i].name),
                                              .result = junit_results[trial->rows[i].state],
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
    const struct report place = {.directory = trial->directory,
                                 .directory_fd = trial->directory_fd};
    int code = 0;
    for (size_t i = 0; code == 0 && i < FILES; i++) {
        struct text content = {0};
        files[i].append(trial, &content);
        code = report_write_file(&place, files[i].name, &content, error);
        text_free(&content);
    }
    return code;
}
