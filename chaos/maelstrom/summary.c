/* This file writes the results as text and as JSON, with the names of Maelstrom's results.edn. */
#include <jansson.h>

#include "chaos/maelstrom/world.h"
#include "proxy/base/plain.h"

static const char *verdict_of(const struct maelstrom_results *results)
{
    static const char *const names[] = {
        [CHECK_PASS] = "valid", [CHECK_FAIL] = "invalid", [CHECK_UNKNOWN] = "unknown"};
    return results->crashed ? "crashed" : names[results->verdict];
}

static double share(size_t part, size_t whole)
{
    return whole ? (double)part / (double)whole : 0;
}

static void append_plain(struct text *out, const char *text)
{
    plain_append(out, text, strlen(text), PLAIN_LINE);
}

/* ---- the screen ------------------------------------------------------------------------------ */

static void show_tally(const char *label, const struct maelstrom_tally *tally, struct text *out)
{
    text_append(out, "  %-22s %7zu %7zu %7zu %7zu\n", label, tally->count, tally->ok, tally->failed,
                tally->open);
}

static void show_latencies(const char *label, const uint64_t *ns, struct text *out)
{
    text_append(out, "%-16smedian %.1f ms, p95 %.1f ms, p99 %.1f ms, maximum %.1f ms\n", label,
                (double)ns[1] / 1e6, (double)ns[2] / 1e6, (double)ns[3] / 1e6, (double)ns[4] / 1e6);
}

static void show_figures(const struct maelstrom *test, struct text *out)
{
    const struct maelstrom_results *results = &test->results;
    text_append(out, "%-24s %7s %7s %7s %7s\n", "requests", "sent", "ok", "failed", "unknown");
    for (size_t i = 0; i < MAELSTROM_FUNCTIONS_MAX && test->workload->functions[i].type; i++)
        show_tally(test->workload->functions[i].type, &results->by_function[i], out);
    text_append(out, "availability    %.5g %%\n", 100 * share(results->all.ok, results->all.count));
    text_append(
        out, "messages        %.2f per operation (%zu between servers, %zu to or from clients)\n",
        share(test->of_servers.sent, results->operations), test->of_servers.sent,
        test->of_clients.sent);
    if (results->all.ok)
        show_latencies("request latency", results->response_ns, out);
    if (results->stable)
        show_latencies("stable latency", results->stable_ns, out);
    for (size_t i = 0; i < test->options->fault_count; i++) {
        const struct maelstrom_nemesis *nemesis = &test->nemeses[i];
        text_append(out, "fault           ");
        append_plain(out, test->options->faults[i].name);
        text_append(out, ": %zu time%s, %.1f s in total; messages affected: %zu\n", nemesis->times,
                    nemesis->times == 1 ? "" : "s", maelstrom_seconds(nemesis->total_ns),
                    nemesis->touched);
    }
}

static void show_operation(const struct maelstrom *test,
                           const struct maelstrom_operation *operation, struct text *out)
{
    char name[RULESET_NAME_MAX], excerpt[MAELSTROM_EXCERPT_BYTES];
    text_append(out, "%8.3f s  %s sent %s %s\n", maelstrom_seconds(operation->begun_ns),
                maelstrom_name(test, operation->client, name),
                maelstrom_node_name(test, operation->node),
                maelstrom_excerpt(raw_of(operation->request), excerpt));
    text_append(out, "%8.3f s    and received ", maelstrom_seconds(operation->ended_ns));
    append_plain(out, operation->response ? maelstrom_excerpt(raw_of(operation->response), excerpt)
                                          : "no response");
    text_append(out, "\n");
}

void maelstrom_write_screen(const struct maelstrom *test, struct text *out)
{
    const struct maelstrom_results *results = &test->results;
    text_append(out, "%s on %zu node%s, seed %" PRIu64 "\n", test->workload->name, test->node_count,
                test->node_count == 1 ? "" : "s", test->options->seed);
    if (!results->crashed)
        show_figures(test, out);
    text_append(out, "\n%s: ", verdict_of(results));
    append_plain(out, text_get(&results->sentence));
    for (size_t i = 0; i < results->warning_count; i++) {
        text_append(out, "\nwarning: ");
        append_plain(out, text_get(&results->warnings[i].first));
        if (results->warnings[i].count > 1)
            text_append(out, " (and %zu more)", results->warnings[i].count - 1);
    }
    text_append(out, results->explanation.length || results->blamed_count ? "\n\n" : "\n");
    plain_append(out, text_get(&results->explanation), results->explanation.length, PLAIN_LINES);
    for (size_t i = 0; i < results->blamed_count && !results->explanation.length; i++)
        show_operation(test, &test->operations[results->blamed[i]], out);
    if (results->blamed_count)
        text_append(out, "\n");
    maelstrom_write_diagram(test, out);
}

/* ---- JSON ------------------------------------------------------------------------------------ */

static void append_string(struct text *out, const char *before, const char *text)
{
    char *plain = plain_copy(text, PLAIN_LINES);
    json_t *string = memory_must(json_string(plain));
    char *written = memory_must(json_dumps(string, JSON_ENCODE_ANY));
    text_append(out, "%s%s", before, written);
    free(written);
    json_decref(string);
    free(plain);
}

/* Appends the response verbatim, or as a string if it has bytes that a parser might reject. */
static void append_response(struct text *out, const char *response)
{
    char *plain = plain_copy(response, PLAIN_LINE);
    if (strcmp(plain, response) == 0)
        text_append(out, "%s", response);
    else
        append_string(out, "", response);
    free(plain);
}

static void append_operation(const struct maelstrom *test, size_t index, struct text *out)
{
    const struct maelstrom_operation *operation = &test->operations[index];
    char name[RULESET_NAME_MAX];
    text_append(out,
                "{\"begun_ns\":%" PRIu64 ",\"ended_ns\":%" PRIu64
                ",\"client\":\"%s\",\"node\":\"%s\",\"type\":\"%s\",\"request\":%s,\"answer\":",
                operation->begun_ns, operation->ended_ns,
                maelstrom_name(test, operation->client, name),
                maelstrom_node_name(test, operation->node),
                operation->outcome == HISTORY_OK     ? "ok"
                : operation->outcome == HISTORY_FAIL ? "fail"
                                                     : "info",
                operation->request);
    append_response(out, operation->response ? operation->response : "null");
    text_append(out, "}");
}

/* Leaves the object open. */
static void append_tally(const char *name, const struct maelstrom_tally *tally, struct text *out)
{
    text_append(out, "\"%s\":{\"count\":%zu,\"ok-count\":%zu,\"fail-count\":%zu,\"info-count\":%zu",
                name, tally->count, tally->ok, tally->failed, tally->open);
}

static void append_latencies(const char *name, const uint64_t *ns, size_t count, struct text *out)
{
    static const char *const points[MAELSTROM_QUANTILES] = {"0", "0.5", "0.95", "0.99", "1"};
    for (size_t i = 0; i < MAELSTROM_QUANTILES && count > 0; i++) {
        if (i == 0)
            text_append(out, ",\"%s\":{", name);
        text_append(out, "\"%s\":%.3f%c", points[i], (double)ns[i] / 1e6,
                    i + 1 < MAELSTROM_QUANTILES ? ',' : '}');
    }
}

static void append_traffic(const char *before, struct maelstrom_traffic traffic, size_t operations,
                           struct text *out)
{
    text_append(
        out, "%s:{\"send-count\":%zu,\"recv-count\":%zu,\"msg-count\":%zu,\"msgs-per-op\":%.4f}",
        before, traffic.sent, traffic.received, traffic.sent, share(traffic.sent, operations));
}

static void append_figures(const struct maelstrom *test, struct text *out)
{
    const struct maelstrom_results *results = &test->results;
    struct maelstrom_traffic all = {test->of_clients.sent + test->of_servers.sent,
                                    test->of_clients.received + test->of_servers.received};
    text_append(out, ",\"workload\":{\"name\":\"%s\"", test->workload->name);
    if (results->stable || results->lost)
        text_append(out, ",\"stable-count\":%zu,\"stale-count\":%zu,\"lost-count\":%zu",
                    results->stable, results->stale, results->lost);
    append_latencies("stable-latencies", results->stable_ns, results->stable, out);
    text_append(out, "},");
    append_tally("stats", &results->all, out);
    append_latencies("latencies", results->response_ns, results->all.ok, out);
    for (size_t i = 0; i < MAELSTROM_FUNCTIONS_MAX && test->workload->functions[i].type; i++) {
        text_append(out, i ? "}," : ",\"by-f\":{");
        append_tally(test->workload->functions[i].type, &results->by_function[i], out);
    }
    text_append(out, "}}},\"availability\":{\"ok-fraction\":%.9g}",
                share(results->all.ok, results->all.count));
    append_traffic(",\"net\":{\"all\"", all, results->operations, out);
    append_traffic(",\"clients\"", test->of_clients, results->operations, out);
    append_traffic(",\"servers\"", test->of_servers, results->operations, out);
    text_append(out, "},\"faults\":[");
    for (size_t i = 0; i < test->options->fault_count; i++) {
        const struct maelstrom_nemesis *nemesis = &test->nemeses[i];
        append_string(out, i ? ",{\"name\":" : "{\"name\":", test->options->faults[i].name);
        text_append(out, ",\"times\":%zu,\"seconds\":%.3f,\"touched\":%zu}", nemesis->times,
                    maelstrom_seconds(nemesis->total_ns), nemesis->touched);
    }
    text_append(out, "]");
}

void maelstrom_write_json(const struct maelstrom *test, struct text *out)
{
    const struct maelstrom_results *results = &test->results;
    text_append(out, "{\"verdict\":\"%s\",\"seed\":%" PRIu64, verdict_of(results),
                test->options->seed);
    append_string(out, ",\"summary\":", text_get(&results->sentence));
    append_string(out, ",\"explanation\":", text_get(&results->explanation));
    append_figures(test, out);
    text_append(out, ",\"warnings\":[");
    for (size_t i = 0; i < results->warning_count; i++) {
        append_string(out,
                      i ? ",{\"first\":" : "{\"first\":", text_get(&results->warnings[i].first));
        text_append(out, ",\"count\":%zu}", results->warnings[i].count);
    }
    text_append(out, "],\"evidence\":[");
    for (size_t i = 0; i < results->blamed_count; i++) {
        text_append_bytes(out, ",", i > 0);
        append_operation(test, results->blamed[i], out);
    }
    text_append(out, "]}\n");
}

void maelstrom_write_operations(const struct maelstrom *test, struct text *out)
{
    for (size_t i = 0; i < test->operation_count; i++) {
        append_operation(test, i, out);
        text_append(out, "\n");
    }
}

void maelstrom_write_history(const struct maelstrom *test, struct text *out)
{
    if (test->workload->has_history)
        history_write(&test->results.history, out);
}
