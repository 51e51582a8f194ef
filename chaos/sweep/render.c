#include "chaos/sweep/render.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/report/junit.h"
#include "chaos/report/report.h"
#include "ctl/lib/table.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"
#include "proxy/base/units.h"

/* The cells are numbered row by row. */
static size_t cell_count(const struct sweep_result *result)
{
    return result->listing.count * SWEEP_FAULTS;
}

static const struct sweep_cell *cell_at(const struct sweep_result *result, size_t index)
{
    return &result->cells[index / SWEEP_FAULTS][index % SWEEP_FAULTS];
}

static struct sweep_point point_at(const struct sweep_result *result, size_t index)
{
    return (struct sweep_point){&result->listing.requests[index / SWEEP_FAULTS],
                                index % SWEEP_FAULTS};
}

void sweep_render_point(const struct sweep_result *result, struct sweep_point point,
                        struct text *out)
{
    const struct sweep_request *request = point.request;
    text_append(out, "%s at %s", sweep_fault_name(point.fault),
                result->plan->services[request->service].name);
    if (request->connection)
        text_append(out, ", connection %" PRIu64, request->connection);
    if (!sweep_fault_is_on_connect(point.fault))
        text_append(out, ", request %" PRIu64, request->number);
    if (!sweep_fault_is_on_connect(point.fault) && request->connection)
        text_append(out, ", offset %" PRIu64, request->offset);
}

/* ---- the command line that repeats a point --------------------------------------------------- */

static void append_option(const char *name, const char *value, struct text *out)
{
    if (!value)
        return;
    text_append(out, " %s ", name);
    report_append_shell_word(out, value);
}

static void append_service(const struct with_service *service, struct text *out)
{
    struct text value = {0};
    text_append(&value, "%s", service->name);
    if (service->port)
        text_append(&value, "=%u", service->port);
    if (service->port != service->upstream_port || strcmp(service->host, "localhost") != 0)
        text_append(&value, ":%s:%u", service->host, service->upstream_port);
    append_option("--port", text_get(&value), out);
    text_free(&value);
}

/* The line repeats the whole sweep for the final tests, whose index follows the last cell, and if a
 * new server would number its requests differently. */
static void append_repeat(const struct sweep_result *result, size_t index, struct text *out)
{
    static const char *const networks[] = {[WITH_LAB] = "lab", [WITH_ROUTES] = "routes"};
    const struct with_plan *plan = result->plan;
    const struct sweep_options *options = result->options;
    char time[UNITS_TEXT_MAX];
    text_append(out, "sever with%s", plan->covers_all ? " --all" : "");
    for (size_t i = 0; i < plan->service_count - plan->covers_all; i++)
        append_service(&plan->services[i], out);
    append_option("--network", networks[plan->network], out);
    text_append(out, " --sweep");
    if (!result->warm_up_runs && !result->awaits_later_requests && index < cell_count(result)) {
        text_append(out, " --only ");
        for (size_t i = 0; i < cell_at(result, index)->earlier_count; i++) {
            sweep_point_append(plan, cell_at(result, index)->earlier[i], out);
            text_append(out, "+");
        }
        sweep_point_append(plan, point_at(result, index), out);
    } else {
        text_append(out, "%s", options->faults ? " --faults " : "");
        sweep_faults_append(options->faults, out);
        append_option("--only", options->only, out);
        text_append(out, "%s", options->is_strict ? " --strict" : "");
    }
    append_option("--server", options->server, out);
    append_option("--setup", options->setup, out);
    append_option("--check", options->check, out);
    if (options->timeout_ns)
        append_option("--deadline", units_format_duration(options->timeout_ns, time), out);
    if (options->recovery_ns)
        append_option("--recovery", units_format_duration(options->recovery_ns, time), out);
    text_append(out, "%s --", options->must_succeed ? " --must-succeed" : "");
    for (char *const *word = result->words; *word; word++) {
        text_append(out, " ");
        report_append_shell_word(out, *word);
    }
}

/* ---- text ------------------------------------------------------------------------------------ */

static void append_upper_case(const char *word, struct text *out)
{
    for (; *word; word++)
        text_append(out, "%c", toupper((unsigned char)*word));
}

static const char *describe_outcome(enum sweep_outcome outcome)
{
    return outcome == SWEEP_ERROR ? "error" : sweep_outcome_name(outcome);
}

/* Returns the faults that some request has got. */
static unsigned find_faults(const struct sweep_result *result, size_t first, size_t end)
{
    unsigned faults = 0;
    for (size_t i = first * SWEEP_FAULTS; i < end * SWEEP_FAULTS; i++)
        faults |= (unsigned)(cell_at(result, i)->outcome != SWEEP_NO_POINT) << i % SWEEP_FAULTS;
    return faults;
}

static bool share_row(const struct sweep_result *result, unsigned faults, size_t first,
                      size_t second)
{
    const struct sweep_request *one = &result->listing.requests[first],
                               *other = &result->listing.requests[second];
    for (size_t fault = 0; fault < SWEEP_FAULTS; fault++) {
        const struct sweep_cell *a = &result->cells[first][fault],
                                *b = &result->cells[second][fault];
        if (faults >> fault & 1 &&
            (a->outcome != b->outcome || a->is_inexact != b->is_inexact || a->error != b->error))
            return false;
    }
    return one->service == other->service && one->connection == other->connection &&
           strcmp(one->preview, other->preview) == 0;
}

static void add_cell(const struct sweep_cell *cell, struct table *table)
{
    struct text text = {0};
    if (sweep_is_finding(cell->outcome))
        append_upper_case(describe_outcome(cell->outcome), &text);
    else
        text_append(&text, "%s", describe_outcome(cell->outcome));
    if (cell->error)
        text_append(&text, " %zu", cell->error);
    table_add(table, TABLE_PLAIN, "%s%s", text_get(&text), cell->is_inexact ? "*" : "");
    text_free(&text);
}

static void add_row(const struct sweep_result *result, unsigned faults, size_t first, size_t last,
                    struct table *table)
{
    const struct sweep_request *request = &result->listing.requests[first];
    table_add(table, TABLE_PLAIN, "%s", result->plan->services[request->service].name);
    if (request->connection)
        table_add(table, TABLE_PLAIN, "%" PRIu64, request->connection);
    if (first == last)
        table_add(table, TABLE_PLAIN, "%" PRIu64, request->number);
    else
        table_add(table, TABLE_PLAIN, "%" PRIu64 "-%" PRIu64, request->number,
                  result->listing.requests[last].number);
    if (request->connection)
        table_add(table, TABLE_PLAIN, "%" PRIu64, request->offset);
    for (size_t fault = 0; fault < SWEEP_FAULTS; fault++)
        if (faults >> fault & 1)
            add_cell(&result->cells[first][fault], table);
    if (result->options->shows_requests)
        table_add(table, TABLE_PLAIN, "%s", request->preview);
}

static void append_table(const struct sweep_result *result, unsigned faults, struct text *out)
{
    static const char *const names[SWEEP_FAULTS] = {
        "REQUEST LOST", "REPLY LOST",   "HALF REPLY", "SILENCE", "NO REPLY",
        "CLOSE",        "LATE REQUEST", "LATE REPLY", "REFUSED", "UNANSWERED"};
    const char *headings[SWEEP_FAULTS + 6] = {"SERVICE"}, **next = headings + 1;
    struct table table;
    if (!faults)
        return;
    if (!result->options->server)
        *next++ = ">CONNECTION";
    *next++ = ">REQUEST";
    if (!result->options->server)
        *next++ = ">OFFSET";
    for (size_t fault = 0; fault < SWEEP_FAULTS; fault++)
        if (faults >> fault & 1)
            *next++ = names[fault];
    *next = result->options->shows_requests ? "FIRST BYTES" : NULL;
    table_begin(&table, headings);
    for (size_t first = 0, end = 1; first < result->listing.count; end++) {
        if (end < result->listing.count && share_row(result, faults, first, end))
            continue;
        if (find_faults(result, first, end) & faults)
            add_row(result, faults, first, end - 1, &table);
        first = end;
    }
    table_end(&table, false, out);
}

/* All faults would not fit beside each other. */
static void append_tables(const struct sweep_result *result, struct text *out)
{
    unsigned faults = find_faults(result, 0, result->listing.count);
    unsigned first = faults & ((1U << SWEEP_CLOSE) - 1);
    append_table(result, first, out);
    text_append(out, "%s", first && faults != first ? "\n" : "");
    append_table(result, faults & ~first, out);
    size_t moved = 0;
    for (size_t i = 0; i < result->listing.count * SWEEP_FAULTS; i++)
        if (result->cells[i / SWEEP_FAULTS][i % SWEEP_FAULTS].outcome == SWEEP_NOT_REACHED &&
            result->has_stand_in[i % SWEEP_FAULTS][i / SWEEP_FAULTS])
            moved++;
    if (moved)
        text_append(out,
                    "For %zu of the points that were not reached, the request got its fault "
                    "elsewhere in the pool.\n",
                    moved);
    if (sweep_count(result).inexact)
        text_append(out,
                    "* The fault fired there, but the request differed from the listed one.\n");
    text_append(out, "\n");
}

static void append_errors(const struct sweep_result *result, struct text *out)
{
    for (size_t i = 0; i < result->error_count; i++) {
        const struct sweep_error *error = &result->errors[i];
        size_t count = 0;
        for (size_t k = 0; k < cell_count(result); k++)
            count += cell_at(result, k)->error == i + 1;
        if (!count)
            continue;
        plain_append_line(out, "error %zu: %s", i + 1, text_get(&error->text));
        text_append(out, "  at %zu point%s (see %zu-command.log", count, count == 1 ? "" : "s",
                    error->run);
        if (result->options->server)
            text_append(out, " and %zu-server.log", error->run);
        text_append(out, ")\n\n");
    }
}

static bool fail_alike(const struct sweep_cell *one, const struct sweep_cell *other)
{
    return other->run && one->outcome == other->outcome &&
           strcmp(one->signature, other->signature) == 0;
}

/* Appends the failures that equal this one, unless an earlier one does too, and the line that
 * repeats the first of them. */
static void append_failures(const struct sweep_result *result, size_t first, struct text *out)
{
    const struct sweep_cell *cell = cell_at(result, first);
    for (size_t i = 0; i < first; i++)
        if (fail_alike(cell, cell_at(result, i)))
            return;
    append_upper_case(sweep_outcome_name(cell->outcome), out);
    plain_append_line(out, ": %s%s", cell->reason, cell->tail);
    for (size_t i = first; i < cell_count(result); i++) {
        if (!fail_alike(cell, cell_at(result, i)))
            continue;
        text_append(out, "  ");
        sweep_render_point(result, point_at(result, i), out);
        text_append(out, "%s (see %s)\n",
                    cell_at(result, i)->earlier_count ? ", after earlier faults" : "",
                    cell_at(result, i)->log);
    }
    text_append(out, "    ");
    append_repeat(result, first, out);
    text_append(out, "\n\n");
}

static void append_warnings(const struct sweep_result *result, struct text *out)
{
    text_append(out, "%s", text_get(&result->notes));
    if (result->has_given_up)
        text_append(out, "Warning: the command reported a timeout. If it has given up by its own "
                         "time limit, a hang of\n"
                         "the server cannot be seen. In that case, remove that limit, and use "
                         "--deadline instead.\n");
}

void sweep_render_text(const struct sweep_result *result, struct text *out)
{
    struct sweep_totals totals = sweep_count(result);
    struct text gaps = {0};
    if (!totals.points) {
        plain_append_line(out, "The logs are in %s", result->directory);
        return;
    }
    append_tables(result, out);
    append_errors(result, out);
    for (size_t i = 0; i < cell_count(result); i++)
        if (cell_at(result, i)->run)
            append_failures(result, i, out);
    if (result->final.run) {
        append_upper_case(sweep_outcome_name(result->final.outcome), out);
        plain_append_line(out, ": %s%s", result->final.reason, result->final.tail);
        text_append(out, "  %s%s (see %s)\n    ", result->final_test,
                    result->has_failed_task ? ", or a failed background request before it" : "",
                    result->final.log);
        append_repeat(result, cell_count(result), out);
        text_append(out, "\n\n");
    }
    append_upper_case(verdict_outcome_name(sweep_judge(result, &gaps)), out);
    text_append(out, ": of %zu point%s, %zu failed, %zu survived", totals.points,
                totals.points == 1 ? "" : "s", totals.findings, totals.survived);
    for (unsigned outcome = SWEEP_LEFT_OUT; outcome <= SWEEP_UNCONFIRMED; outcome++)
        if (totals.of[outcome])
            text_append(out, ", %zu %s", totals.of[outcome], sweep_outcome_name(outcome));
    if (result->final.run)
        text_append(out, ", but a final test failed");
    text_append(out, " (%zu runs in %.1f s).\n", result->runs,
                (double)result->duration_ns / NS_PER_S);
    plain_append(out, text_get(&gaps), gaps.length, PLAIN_LINES);
    append_warnings(result, out);
    if (!result->options->check)
        text_append(out, "Without --check, a sweep cannot see a lost or duplicate write.\n");
    if (result->later_requests && !result->awaits_later_requests)
        text_append(out,
                    "After the command, the server sent %zu more request%s. To sweep those too, "
                    "let the command wait for them.\n",
                    result->later_requests, result->later_requests == 1 ? "" : "s");
    if (totals.of[SWEEP_ERROR])
        text_append(out, "Errors count as survived. Read them, and add --must-succeed if there "
                         "should be none.\n");
    if (!result->options->faults && !result->options->only)
        text_append(out, "With --faults all, the sweep also tries late replies, failed attempts to "
                         "connect and more.\n");
    if (!result->write_error.code)
        plain_append_line(out, "The logs, sweep.json and junit.xml are in %s", result->directory);
    text_free(&gaps);
}

/* ---- JSON ------------------------------------------------------------------------------------ */

static json_t *encode_text(const char *text)
{
    char *plain = plain_copy(text, PLAIN_LINES);
    json_t *value = json_string(plain);
    free(plain);
    return value;
}

static json_t *encode_point(const struct sweep_result *result, size_t index)
{
    const struct sweep_cell *cell = cell_at(result, index);
    struct sweep_point point = point_at(result, index);
    const struct sweep_request *request = point.request;
    json_t *object =
        json_pack("{s:s, s:I, s:I, s:I, s:I, s:I, s:s, s:s, s:b}", "service",
                  result->plan->services[request->service].name, "connection",
                  (json_int_t)request->connection, "request", (json_int_t)request->number, "offset",
                  (json_int_t)request->offset, "bytes", (json_int_t)request->bytes, "reply_bytes",
                  (json_int_t)request->reply_bytes, "fault", sweep_fault_name(point.fault),
                  "outcome", sweep_outcome_name(cell->outcome), "inexact", cell->is_inexact);
    if (result->options->shows_requests)
        json_object_set_new(object, "preview", encode_text(request->preview));
    if (cell->error)
        json_object_set_new(object, "log",
                            json_sprintf("%zu-command.log", result->errors[cell->error - 1].run));
    if (cell->run) {
        struct text repeat = {0};
        append_repeat(result, index, &repeat);
        json_object_update_new(object, json_pack("{s:s, s:s, s:s}", "reason", cell->reason, "log",
                                                 cell->log, "repeat", text_get(&repeat)));
        text_free(&repeat);
    }
    return object;
}

void sweep_render_json(const struct sweep_result *result, struct text *out)
{
    struct sweep_totals totals = sweep_count(result);
    struct text gaps = {0};
    enum verdict_outcome verdict = sweep_judge(result, &gaps);
    json_t *points = json_array();
    for (size_t i = 0; i < cell_count(result); i++)
        if (cell_at(result, i)->outcome != SWEEP_NO_POINT)
            json_array_append_new(points, encode_point(result, i));
    json_t *counts = json_pack(
        "{s:i, s:i, s:i, s:i, s:i}", "findings", (int)totals.findings, "survived",
        (int)totals.survived, "unconfirmed", (int)totals.of[SWEEP_UNCONFIRMED], "not_reached",
        (int)totals.of[SWEEP_NOT_REACHED], "left_out", (int)totals.of[SWEEP_LEFT_OUT]);
    json_t *object = json_pack(
        "{s:s, s:o, s:o, s:I, s:I, s:I, s:o, s:o}", "verdict", verdict_outcome_name(verdict),
        "message", encode_text(text_get(&gaps)), "directory", encode_text(result->directory ?: ""),
        "runs", (json_int_t)result->runs, "duration_ns", (json_int_t)result->duration_ns,
        "deadline_ns", (json_int_t)result->timeouts_ns[SWEEP_COMMAND], "totals", counts, "points",
        points);
    if (result->final.run)
        json_object_set_new(object, "final_test",
                            json_pack("{s:s, s:s, s:s, s:s}", "when", result->final_test, "outcome",
                                      sweep_outcome_name(result->final.outcome), "reason",
                                      result->final.reason, "log", result->final.log));
    text_clear(&gaps);
    append_warnings(result, &gaps);
    json_object_set_new(object, "warning", encode_text(text_get(&gaps)));
    char *json = memory_must(json_dumps(object, JSON_COMPACT));
    text_append(out, "%s\n", json);
    free(json);
    json_decref(object);
    text_free(&gaps);
}

/* ---- JUnit ----------------------------------------------------------------------------------- */

static void add_junit_case(const struct sweep_result *result, size_t index,
                           struct junit_suite *junit)
{
    const struct sweep_cell *cell = cell_at(result, index);
    struct text name = {0}, repeat = {0};
    sweep_render_point(result, point_at(result, index), &name);
    if (cell->run)
        append_repeat(result, index, &repeat);
    struct junit_case added = {.name = text_get(&name), .details = text_get(&repeat)};
    if (sweep_is_finding(cell->outcome)) {
        added.result = JUNIT_FAILURE;
        added.message = cell->reason;
    } else if (!sweep_is_survival(cell->outcome)) {
        added.result = JUNIT_SKIPPED;
        added.message = describe_outcome(cell->outcome);
    }
    junit_add(junit, added);
    text_free(&name);
    text_free(&repeat);
}

void sweep_render_junit(const struct sweep_result *result, struct text *out)
{
    struct junit_suite junit = {
        .name = "sweep", .class_name = "sweep", .seconds = (double)result->duration_ns / NS_PER_S};
    struct text gaps = {0};
    sweep_judge(result, &gaps);
    junit_add(&junit, (struct junit_case){"the sweep is conclusive",
                                          gaps.length ? JUNIT_ERROR : JUNIT_PASSED, text_get(&gaps),
                                          "", 0});
    for (size_t i = 0; i < cell_count(result); i++)
        if (cell_at(result, i)->outcome != SWEEP_NO_POINT)
            add_junit_case(result, i, &junit);
    if (result->final.run)
        junit_add(&junit, (struct junit_case){"the final tests", JUNIT_FAILURE,
                                              result->final.reason, result->final_test, 0});
    junit_finish(&junit, out);
    text_free(&gaps);
}
