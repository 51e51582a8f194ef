#include "chaos/report/junit.h"

#include "chaos/report/html/html.h"

static const char *const elements[JUNIT_RESULTS] = {
    [JUNIT_PASSED] = "system-out",
    [JUNIT_SKIPPED] = "skipped",
    [JUNIT_ERROR] = "error",
    [JUNIT_FAILURE] = "failure",
};

static void append_attribute(const char *name, const char *value, struct text *out)
{
    text_append(out, " %s=\"", name);
    html_append_text(out, value);
    text_append(out, "\"");
}

static void append_time(double seconds, struct text *out)
{
    if (seconds > 0)
        text_append(out, " time=\"%.3f\"", seconds);
}

void junit_add(struct junit_suite *suite, struct junit_case added)
{
    struct text *out = &suite->cases;
    suite->counts[added.result]++;
    text_append(out, "  <testcase");
    append_attribute("classname", suite->class_name, out);
    append_attribute("name", added.name, out);
    append_time(added.seconds, out);
    text_append(out, ">\n    <%s", elements[added.result]);
    if (added.message && added.result != JUNIT_PASSED)
        append_attribute("message", added.message, out);
    text_append(out, ">");
    html_append_text(out, added.details);
    text_append(out, "</%s>\n  </testcase>\n", elements[added.result]);
}

void junit_finish(struct junit_suite *suite, struct text *out)
{
    const size_t *counts = suite->counts;
    size_t total = 0;
    for (size_t i = 0; i < JUNIT_RESULTS; i++)
        total += counts[i];
    text_append(out, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuite");
    append_attribute("name", suite->name, out);
    text_append(out, " tests=\"%zu\" failures=\"%zu\" errors=\"%zu\"", total, counts[JUNIT_FAILURE],
                counts[JUNIT_ERROR]);
    append_time(suite->seconds, out);
    text_append(out, " skipped=\"%zu\">\n%s", counts[JUNIT_SKIPPED], text_get(&suite->cases));
    if (suite->remarks && *suite->remarks) {
        text_append(out, "  <system-out>");
        html_append_text(out, suite->remarks);
        text_append(out, "</system-out>\n");
    }
    text_append(out, "</testsuite>\n");
    text_free(&suite->cases);
}
