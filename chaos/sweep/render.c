#include "chaos/sweep/render.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/report/html/html.h"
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
    text_append(out, "%s at %s, connection %" PRIu64 ", request %" PRIu64 ", offset %" PRIu64,
                sweep_fault_name(point.fault), result->plan->services[request->service].name,
                request->connection, request->number, request->offset);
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
    text_append(out, " --sweep --only ");
    sweep_point_append(plan, point_at(result, index), out);
    append_option("--setup", options->setup, out);
    append_option("--check", options->check, out);
    if (options->timeout_ns)
        append_option("--deadline", units_format_duration(options->timeout_ns, time), out);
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

static bool share_row(const struct sweep_result *result, size_t first, size_t second)
{
    const struct sweep_request *one = &result->listing.requests[first],
                               *other = &result->listing.requests[second];
    for (size_t fault = 0; fault < SWEEP_FAULTS; fault++)
        if (result->cells[first][fault].outcome != result->cells[second][fault].outcome ||
            result->cells[first][fault].is_inexact != result->cells[second][fault].is_inexact)
            return false;
    return one->service == other->service && one->connection == other->connection &&
           strcmp(one->preview, other->preview) == 0;
}

static void add_row(const struct sweep_result *result, size_t first, size_t last,
                    struct table *table)
{
    const struct sweep_request *request = &result->listing.requests[first];
    table_add(table, TABLE_PLAIN, "%s", result->plan->services[request->service].name);
    table_add(table, TABLE_PLAIN, "%" PRIu64, request->connection);
    if (first == last)
        table_add(table, TABLE_PLAIN, "%" PRIu64, request->number);
    else
        table_add(table, TABLE_PLAIN, "%" PRIu64 "-%" PRIu64, request->number,
                  result->listing.requests[last].number);
    table_add(table, TABLE_PLAIN, "%" PRIu64, request->offset);
    for (size_t fault = 0; fault < SWEEP_FAULTS; fault++) {
        const struct sweep_cell *cell = &result->cells[first][fault];
        const char *name = sweep_outcome_name(cell->outcome);
        struct text upper = {0};
        append_upper_case(name, &upper);
        table_add(table, TABLE_PLAIN, "%s%s",
                  sweep_is_finding(cell->outcome) ? text_get(&upper) : name,
                  cell->is_inexact ? "*" : "");
        text_free(&upper);
    }
    if (result->options->shows_requests)
        table_add(table, TABLE_PLAIN, "%s", request->preview);
}

static void append_table(const struct sweep_result *result, struct text *out)
{
    const char *const headings[] = {
        "SERVICE",    ">CONNECTION",  ">REQUEST",
        ">OFFSET",    "REQUEST LOST", "REPLY LOST",
        "HALF REPLY", "SILENCE",      result->options->shows_requests ? "FIRST BYTES" : NULL,
        NULL};
    struct table table;
    table_begin(&table, headings);
    for (size_t first = 0, next = 1; first < result->listing.count; next++)
        if (next == result->listing.count || !share_row(result, first, next)) {
            add_row(result, first, next - 1, &table);
            first = next;
        }
    table_end(&table, false, out);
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

static bool fail_alike(const struct sweep_cell *one, const struct sweep_cell *other)
{
    return other->run && one->outcome == other->outcome &&
           strcmp(one->reason, other->reason) == 0 && strcmp(one->tail, other->tail) == 0;
}

/* Appends the failures that equal this one, unless an earlier one does too. */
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
        text_append(out, " (see %zu-command.log)\n    ", cell_at(result, i)->run);
        append_repeat(result, i, out);
        text_append(out, "\n");
    }
    text_append(out, "\n");
}

void sweep_render_text(const struct sweep_result *result, struct text *out)
{
    struct sweep_totals totals = sweep_count(result);
    struct text gaps = {0};
    if (!totals.points) {
        plain_append_line(out, "The logs are in %s", result->directory);
        return;
    }
    append_table(result, out);
    for (size_t i = 0; i < cell_count(result); i++)
        if (cell_at(result, i)->run)
            append_failures(result, i, out);
    append_upper_case(verdict_outcome_name(sweep_judge(result, &gaps)), out);
    text_append(out, ": of %zu point%s, %zu failed, %zu survived", totals.points,
                totals.points == 1 ? "" : "s", totals.findings, totals.survived);
    for (unsigned outcome = SWEEP_LEFT_OUT; outcome <= SWEEP_UNCONFIRMED; outcome++)
        if (totals.of[outcome])
            text_append(out, ", %zu %s", totals.of[outcome], sweep_outcome_name(outcome));
    text_append(out, " (%zu runs in %.1f s).\n", result->runs,
                (double)result->duration_ns / NS_PER_S);
    plain_append(out, text_get(&gaps), gaps.length, PLAIN_LINES);
    if (!result->options->check)
        text_append(out, "Without --check, a sweep cannot see a lost or duplicate write.\n");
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
    if (cell->run) {
        struct text repeat = {0};
        append_repeat(result, index, &repeat);
        json_object_update_new(object, json_pack("{s:s, s:o, s:s}", "reason", cell->reason, "log",
                                                 json_sprintf("%zu-command.log", cell->run),
                                                 "repeat", text_get(&repeat)));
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
    char *json = memory_must(json_dumps(object, JSON_COMPACT));
    text_append(out, "%s\n", json);
    free(json);
    json_decref(object);
    text_free(&gaps);
}

/* ---- JUnit ----------------------------------------------------------------------------------- */

/* `element` is NULL for a case that passed. */
static void append_case(const char *name, const char *element, const char *message,
                        const char *body, struct text *out)
{
    text_append(out, "  <testcase classname=\"sweep\" name=\"%s\">", name);
    if (element) {
        text_append(out, "<%s message=\"", element);
        html_append_text(out, message);
        text_append(out, "\">");
        html_append_text(out, body);
        text_append(out, "</%s>", element);
    }
    text_append(out, "</testcase>\n");
}

void sweep_render_junit(const struct sweep_result *result, struct text *out)
{
    struct sweep_totals totals = sweep_count(result);
    struct text gaps = {0};
    sweep_judge(result, &gaps);
    text_append(out,
                "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuite name=\"sweep\" "
                "tests=\"%zu\" failures=\"%zu\" errors=\"%d\" skipped=\"%zu\" time=\"%.3f\">\n",
                totals.points + 1, totals.findings, gaps.length > 0,
                totals.points - totals.findings - totals.survived,
                (double)result->duration_ns / NS_PER_S);
    append_case("the sweep is conclusive", gaps.length ? "error" : NULL, text_get(&gaps), "", out);
    for (size_t i = 0; i < cell_count(result); i++) {
        const struct sweep_cell *cell = cell_at(result, i);
        struct text name = {0}, repeat = {0};
        sweep_render_point(result, point_at(result, i), &name);
        if (cell->run)
            append_repeat(result, i, &repeat);
        if (sweep_is_finding(cell->outcome))
            append_case(text_get(&name), "failure", cell->reason, text_get(&repeat), out);
        else if (cell->outcome != SWEEP_NO_POINT)
            append_case(text_get(&name), sweep_is_survival(cell->outcome) ? NULL : "skipped",
                        sweep_outcome_name(cell->outcome), text_get(&repeat), out);
        text_free(&name);
        text_free(&repeat);
    }
    text_append(out, "</testsuite>\n");
    text_free(&gaps);
}
