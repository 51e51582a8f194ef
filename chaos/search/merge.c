#include "chaos/search/merge.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "chaos/report/json_fields.h"
#include "chaos/report/suite.h"
#include "chaos/run/directory.h"
#include "chaos/run/publish.h"
#include "chaos/search/parts.h"
#include "chaos/search/search.h"
#include "proxy/base/date.h"
#include "proxy/base/kernel.h"
#include "proxy/base/plain.h"
#include "proxy/base/safe_path.h"

/* ---- the files of the seeds ------------------------------------------------------------------ */

/* Finds where a seed's files are now, since its part may have moved. A simulated search has those
 * of one seed, in its own directory. Returns whether they include a page. */
static bool find_files(const struct search_parts *parts, uint64_t seed, struct text *directory)
{
    const struct search_part *part = search_parts_find(parts, seed);
    struct error error = {0};
    json_t *journal = NULL;
    text_clear(directory);
    if (!part)
        return false;
    int fd = safe_path_find_directory(part->directory, &error);
    text_append(directory, "%s", part->directory);
    if (fd < 0 || report_read_journal(fd, part->directory, &journal, &error) < 0 ||
        number_of(json_object_get(journal, "verdict"), "seed") != seed)
        text_append(directory, "/seed-%" PRIu64, seed);
    bool has_page = directory_holds(text_get(directory), "report.html");
    if (access(text_get(directory), F_OK) < 0)
        text_clear(directory);
    kernel_close(&fd);
    json_decref(journal);
    return has_page;
}

/* The URL is relative, so it survives if both of these absolute directories move together. */
static json_t *link_to_page(const char *from, const char *to)
{
    struct text url = {0};
    size_t shared = 0;
    for (size_t i = 0; from[i] && from[i] == to[i]; i++)
        shared = from[i] == '/' ? i : shared;
    for (const char *at = from + shared; *at; at++)
        text_append(&url, "%s", *at == '/' ? "../" : "");
    for (const char *at = to + shared + 1; *at; at++) {
        unsigned char byte = (unsigned char)*at;
        text_append(&url, isalnum(byte) || strchr("/-._", byte) ? "%c" : "%%%02X", byte);
    }
    json_t *link = json_sprintf("%s/report.html", text_get(&url));
    text_free(&url);
    return link;
}

static json_t *link_examples(const struct search_parts *parts, const char *from)
{
    json_t *links = json_object();
    struct text directory = {0};
    const json_t *causes = parts->totals.causes;
    for (size_t i = 0; i < json_array_size(causes); i++) {
        const json_t *seeds = json_object_get(json_array_get(causes, i), "seeds");
        for (size_t k = 0; k < json_array_size(seeds); k++) {
            json_int_t seed = json_integer_value(json_array_get(seeds, k));
            char name[TEXT_DECIMAL_MAX], *to = NULL;
            text_format_decimal(seed, name);
            if (find_files(parts, (uint64_t)seed, &directory))
                to = realpath(text_get(&directory), NULL);
            if (to)
                json_object_set_new(links, name, link_to_page(from, to));
            free(to);
        }
    }
    text_free(&directory);
    return links;
}

/* ---- the result ------------------------------------------------------------------------------ */

static void append_problems(const struct search_parts *parts, uint64_t expected, struct text *out)
{
    size_t problems = 0;
    if (expected && expected != parts->count)
        text_append(out, "--parts is %" PRIu64 ", but %zu %s given", expected, parts->count,
                    parts->count == 1 ? "directory was" : "directories were");
    for (size_t i = 0; i < parts->count; i++)
        if (parts->items[i].problem.code && problems++ < TOTALS_EXAMPLES)
            text_append(out, "%s%s: %s", out->length ? "; " : "", parts->items[i].directory,
                        parts->items[i].problem.message);
    if (problems > TOTALS_EXAMPLES)
        text_append(out, "; in all, %zu parts have a problem", problems);
}

static void doubt_completeness(struct run_result *result)
{
    struct result_expectation item = {
        .is_checked = true, .verdict = CHECK_UNKNOWN, .cause = CAUSE_CHECKER_LIMIT};
    text_append(&item.text, "no part is missing");
    text_append(&item.summary, "these seeds pass, but a wildcard can omit a part: add --parts N, "
                               "with the number of parts that you started");
    result->expectations =
        memory_resize(result->expectations, result->expectation_count + 1, sizeof(item));
    result->expectations[result->expectation_count++] = item;
}

/* Returns the reason for the verdict, or NULL if the seeds alone have decided it. */
static const char *decide(const struct search_parts *parts, uint64_t expected,
                          struct run_result *result)
{
    struct text problems = {0};
    *result = totals_choose(&parts->totals);
    result->has_page = find_files(parts, result->seed, &result->directory);
    result->duration_ns = parts->duration_ns;
    enum verdict_outcome outcome = verdict_of_run(result);
    append_problems(parts, expected, &problems);
    if (outcome == VERDICT_CANNOT_RUN && !result->run_error.length)
        run_result_set_error(result, run_result_describe_error(result));
    if (!problems.length && (expected || outcome != VERDICT_PASS))
        return NULL;
    if (outcome == VERDICT_PASS)
        text_clear(&result->again); /* Repeating this seed would not help. */
    if (!problems.length) {
        doubt_completeness(result);
        return "none fails, but a part may be missing";
    }
    text_append(&result->run_error, "%s%s", result->run_error.length ? "; " : "",
                text_get(&problems));
    text_clear(&result->run_error_summary);
    result->run_error_cause = CAUSE_NONE;
    text_free(&problems);
    return "the parts do not make up one complete search";
}

static json_t *describe_part(const struct search_part *part, struct text *notes)
{
    const char *problem = part->problem.code ? part->problem.message : NULL;
    json_t *object =
        json_pack("{s:o, s:I, s:o}", "directory", suite_encode_text(part->directory), "seeds",
                  (json_int_t)part->seeds, "obstacle", suite_encode_text(problem));
    struct text date = {0}, summary = {0};
    if (part->header.identity) {
        date_format((int64_t)part->header.started_s, &date);
        json_object_set_new(object, "first_seed",
                            json_integer((json_int_t)part->header.first_seed));
        text_append(&summary, "%" PRIu64 " seed%s from %" PRIu64 ", started at %s%s", part->seeds,
                    part->seeds == 1 ? "" : "s", part->header.first_seed, text_get(&date),
                    problem ? "; " : "");
    }
    text_append(&summary, "%s", problem ?: "");
    json_object_set_new(object, "summary", suite_encode_text(text_get(&summary)));
    plain_append_line(notes, "part:    %s: %s", part->directory, text_get(&summary));
    text_free(&date);
    text_free(&summary);
    return object;
}

static void conclude(struct run_context *context, const struct search_parts *parts,
                     uint64_t expected)
{
    struct run_result *result = &context->result;
    const char *reason = decide(parts, expected, result);
    json_t *list = json_array();
    size_t first = 0;
    while (first + 1 < parts->count && !parts->items[first].seeds)
        first++;
    search_summarize(context, &parts->totals, parts->items[first].header.first_seed, reason,
                     result);
    for (size_t i = 0; i < parts->count; i++)
        json_array_append_new(list, describe_part(&parts->items[i], &result->notes));
    json_object_set_new(result->searched, "parts", list);
    json_object_set_new(result->searched, "links", link_examples(parts, context->absolute));
    json_object_set_new(result->searched, "directory", suite_encode_text(context->directory));
    if (!result->name.length) /* No seed was counted, or the reported one has crashed. */
        text_append(&result->name, "merged search");
}

enum verdict_outcome merge_run(const struct merge_options *options, char *const *directories,
                               size_t count)
{
    struct run_context context = {0};
    struct search_parts parts = {0};
    struct error error = {0};
    enum verdict_outcome outcome = VERDICT_CANNOT_RUN;
    run_context_open(&context, &options->run);
    search_parts_read(&parts, directories, count, &context);
    context.directory_fd =
        directory_make(options->run.out, "merged", &context.directory, &context.absolute, &error);
    if (context.directory_fd < 0) {
        run_publish_refusal(&options->run, &error);
    } else {
        context.report.directory = context.directory;
        context.report.directory_fd = context.directory_fd;
        conclude(&context, &parts, options->parts);
        outcome = search_publish(&context);
    }
    search_parts_free(&parts);
    run_context_free(&context);
    return outcome;
}
