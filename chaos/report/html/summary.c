#include "chaos/report/html/summary.h"

#include <string.h>

#include "chaos/report/html/data.h"

static json_int_t number_at(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

/* Says where the first seed of a failure has failed, and what else the failure has broken. */
static void append_violation(struct text *out, const json_t *cause)
{
    const json_t *violation = json_object_get(cause, "violation"), *count;
    const char *expectation;
    if (*json_text_at(violation, "node")) {
        text_append(out, "<br>In seed %lld, the failure is at %.2f s",
                    json_integer_value(json_array_get(json_object_get(cause, "seeds"), 0)),
                    html_seconds(violation, "time_ns"));
        html_append_between(out, " on ", json_text_at(violation, "node"), ".");
    }
    json_object_foreach(json_object_get(cause, "expectations"), expectation, count)
    {
        if (strcmp(expectation, json_text_at(cause, "cause")) == 0)
            continue;
        text_append(out, "<br>In %lld of these seeds, ", json_integer_value(count));
        html_append_between(out, "<b>", expectation, "</b> fails too.");
    }
}

static void append_cause(struct text *out, const json_t *cause, const json_t *links)
{
    const json_t *seeds = json_object_get(cause, "seeds");
    json_int_t count = number_at(cause, "count");
    json_t *shared = json_object_get(cause, "suspected_values"), *value;
    const char *name;
    html_append_between(out, "<tr><td>", json_text_at(cause, "verdict"), "");
    text_append(out, " in %lld seed%s</td>", count, count == 1 ? "" : "s");
    html_append_between(out, "<td><b>", json_text_at(cause, "cause"), "</b><br>");
    html_append_between(out, "", json_text_at(cause, "summary"), "");
    append_violation(out, cause);
    if (number_at(cause, "unsynced_starts") == count)
        text_append(out, "<br>Sever drew <code>synced_start: false</code> for each such seed.");
    json_object_foreach(shared, name, value)
    {
        html_append_between(out, "<br>All of these seeds have <code>", name, "=");
        html_append_between(out, "", json_text(value), "</code>.");
    }
    text_append(out, "</td><td class=\"seeds\">");
    for (size_t i = 0; i < json_array_size(seeds); i++) {
        char seed[TEXT_DECIMAL_MAX];
        text_format_decimal(json_integer_value(json_array_get(seeds, i)), seed);
        const char *link = json_text_at(links, seed);
        if (*link)
            html_append_between(out, "<a href=\"", link, "\">");
        text_append(out, "seed %s%s<br>", seed, *link ? "</a>" : "");
    }
    text_append(out, "</td></tr>\n");
}

void html_append_causes(struct text *out, const json_t *totals, const json_t *links)
{
    static const char *const order[] = {"fail", "cannot run", "unknown"};
    const json_t *causes = json_object_get(totals, "distinct_causes"), *item;
    json_t *untested = json_object_get(totals, "untested");
    const char *expectation;
    if (json_array_size(causes)) {
        text_append(out, "<h2>Causes</h2>\n<table class=\"causes\">\n");
        for (size_t k = 0; k < sizeof(order) / sizeof(order[0]); k++)
            for (size_t i = 0; i < json_array_size(causes); i++)
                if (strcmp(json_text_at(json_array_get(causes, i), "verdict"), order[k]) == 0)
                    append_cause(out, json_array_get(causes, i), links);
        text_append(out, "</table>\n");
    }
    if (json_object_size(untested))
        text_append(out, "<h2>Never tested</h2>\n");
    json_object_foreach(untested, expectation, item)
    {
        html_append_between(out, "<p class=\"untested\"><b>", expectation, "</b><br>");
        html_append_between(out, "", json_text(item), "</p>\n");
    }
}

void html_append_shrunk(struct text *out, const json_t *shrunk)
{
    const json_t *steps = json_object_get(shrunk, "timeline");
    const char *name = strrchr(json_text_at(shrunk, "file"), '/');
    if (!name)
        return;
    html_append_between(out,
                        "<section class=\"shrunk\"><h2>Shrunk experiment</h2>\n<p>In <a href=\".",
                        json_text_at(shrunk, "subdirectory"), "");
    html_append_between(out, "", name, "\">");
    html_append_between(out, "", name + 1, "</a>, ");
    html_append_between(out, "<b>", json_text_at(shrunk, "expectation"), "</b> still fails ");
    text_append(out, "%s</p>\n<pre class=\"text\">",
                json_array_size(steps) ? "with this timeline:" : "without any fault.");
    for (size_t i = 0; i < json_array_size(steps); i++)
        html_append_between(out, "- ", json_text(json_array_get(steps, i)), "\n");
    text_append(out, "</pre>\n");
    html_append_command(out, json_text_at(shrunk, "again"));
    text_append(out, "</section>\n");
}

/* Appends a list such as "3 kill, 2 pause". */
static void append_counts(struct text *out, json_t *counts)
{
    const char *name, *separator = "";
    const json_t *count;
    json_object_foreach(counts, name, count)
    {
        if (!json_integer_value(count))
            continue;
        text_append(out, "%s%lld ", separator, json_integer_value(count));
        html_append_text(out, name);
        separator = ", ";
    }
    text_append(out, "%s", *separator ? "" : "none");
}

static void append_coverage(struct text *out, const json_t *totals)
{
    static const char *const rows[][2] = {{"faults_without_effect", "Faults without effect"},
                                          {"operations", "Operations"},
                                          {"leader_changes", "Leader changes"},
                                          {"excused", "Untested seeds that were excused"}};
    const json_t *warnings = json_object_get(totals, "warnings");
    text_append(out, "<h2>Coverage</h2>\n<table><tr><td>Faults</td><td>");
    append_counts(out, json_object_get(totals, "faults"));
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        text_append(out, "</td></tr>\n<tr><td>%s</td><td>%lld", rows[i][1],
                    number_at(totals, rows[i][0]));
    text_append(out, "</td></tr></table>\n");
    for (size_t i = 0; i < json_array_size(warnings); i++)
        html_append_between(out, "<p><b>Warning</b>: ",
                            json_text_at(json_array_get(warnings, i), "text"), "</p>\n");
}

static void append_parts(struct text *out, const json_t *parts)
{
    if (!parts)
        return;
    text_append(out, "<h2>Parts</h2>\n<table>\n");
    for (size_t i = 0; i < json_array_size(parts); i++) {
        const json_t *part = json_array_get(parts, i);
        html_append_between(out, "<tr><td>", json_text_at(part, "directory"), "</td>");
        html_append_between(out, "<td>", json_text_at(part, "summary"), "</td></tr>\n");
    }
    text_append(out, "</table>\n");
}

void html_write_search(struct text *out, const json_t *result, const json_t *links)
{
    const json_t *totals = json_object_get(result, "searched");
    html_begin_page(out, json_text_at(result, "verdict"), json_text_at(result, "name"));
    text_append(out, "<p>The search began at seed %lld, and had these results: ",
                number_at(totals, "first_seed"));
    append_counts(out, json_object_get(totals, "verdicts"));
    if (*json_text_at(result, "again"))
        text_append(out, ". The verdict is that of seed %lld", number_at(result, "seed"));
    text_append(out, ".</p>\n");
    html_append_verdict(&(struct html_report){.verdict = result, .out = out});
    if (*json_text_at(result, "again"))
        html_append_command(out, json_text_at(result, "again"));
    html_append_causes(out, totals, links);
    html_append_shrunk(out, json_object_get(result, "shrunk"));
    append_coverage(out, totals);
    append_parts(out, json_object_get(totals, "parts"));
    text_append(out, "</body></html>\n");
}
