/* Tests the HTML report and the comparison of runs, with small journals and histories. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "chaos/history/file.h"
#include "chaos/report/html/html.h"

#define NASTY "</title><script>alert(1)</script>\033[2J"

/* Two nodes are partitioned from 1 s to 2 s, and the second operation is the counterexample. */
static json_t *make_journal(void)
{
    json_t *journal = json_pack(
        "{s:{s:s, s:f, s:[s, s]}, s:i, s:s, s:[{s:s, s:f, s:s, s:s}], s:[{s:f, s:s, s:s, s:s}]}",
        "experiment", "name", "a " NASTY, "duration_ns", 3e9, "nodes", "n1", "n2",
        "history_origin_ns", 1000, "explanation", "  picture\n  why: n2 read <old>.\n", "timeline",
        "became", "isolate n2", "began_ns", 1e9, "proof", "proved", "evidence", "dropped 3 packets",
        "roles", "time_ns", 5e8, "node", "n1", "role", "leader", "term", "7");
    json_t *verdict = json_pack("{s:s, s:s, s:[{s:s, s:s, s:s}, {s:s, s:s, s:s, s:[i], s:b}]}",
                                "verdict", "fail", "again", "sever run 'a b.yaml'", "expectations",
                                "expectation", "recovers within 1s", "verdict", "pass", "summary",
                                "at once", "expectation", "linearizable", "verdict", "fail",
                                "summary", "no order", "evidence", 1, "explained", 1);
    json_t *periods = json_array();
    for (int i = 0; i < 3; i++) {
        const char *one = i == 1 ? "majority" : "none", *other = i == 1 ? "minority" : "none";
        json_array_append_new(periods,
                              json_pack("{s:f, s:f, s:b, s:b, s:{s:{s:b, s:s}, s:{s:b, s:s}}}",
                                        "begin_ns", i * 1e9, "end_ns", (i + 1) * 1e9, "faulty",
                                        i == 1, "partitioned", i == 1, "nodes", "n1", "alive", 1,
                                        "side", one, "n2", "alive", 1, "side", other));
    }
    assert_non_null(journal);
    assert_non_null(verdict);
    json_object_set_new(journal, "verdict", verdict);
    json_object_set_new(journal, "periods", periods);
    json_object_set_new(journal, "reason", json_string("n2 read <old>.\n"));
    return journal;
}

#define LINE(time, process, type, f, rest)                                                         \
    "{\"time_ns\":" time ",\"process\":" process ",\"type\":\"" type "\",\"f\":\"" f               \
    "\",\"key\":\"k1\"," rest "}\n"

static const char history[] = LINE("1000", "0", "invoke", "write", "\"value\":5,\"node\":\"n1\"")
    LINE("2000000", "0", "ok", "write", "\"value\":5,\"node\":\"n1\"")
        LINE("1500000000", "1", "invoke", "read", "\"value\":null,\"node\":\"n2\"")
            LINE("1600000000", "1", "ok", "read", "\"value\":null,\"node\":\"n2\"")
                LINE("1700000000", "1", "invoke", "cas", "\"value\":[5,6],\"node\":\"n2\"")
                    LINE("1800000000", "1", "fail", "cas",
                         "\"value\":[5,6],\"node\":\"n2\",\"error\":\"<b>no\"")
                        LINE("1900000000", "1", "invoke", "write", "\"value\":7,\"node\":\"n2\"");

static int write_report(const json_t *journal, const char *text, struct text *out,
                        struct error *error)
{
    static char log_text[] = "it began <&>\n";
    static const struct html_part part = {0, sizeof(log_text) - 1, log_text};
    static const struct html_log log = {"n1", NULL, &part, 1};
    struct history parsed;
    int code = history_read_run(text, strlen(text), "history.jsonl", &parsed, error);
    code = code ? code : html_write(&(struct html_run){journal, &parsed}, &log, 1, out, error);
    history_free(&parsed);
    return code;
}

static void compare(const json_t *journal, const char *one, const char *other, struct text *out)
{
    struct history parsed[2];
    assert_int_equal(history_read_run(one, strlen(one), "one", &parsed[0], NULL), 0);
    assert_int_equal(history_read_run(other, strlen(other), "other", &parsed[1], NULL), 0);
    const struct html_run runs[2] = {{journal, &parsed[0]}, {journal, &parsed[1]}};
    assert_int_equal(html_compare(runs, out, NULL), 0);
    history_free(&parsed[0]);
    history_free(&parsed[1]);
}

static void expect(const struct text *html, const char *what)
{
    if (!strstr(text_get(html), what))
        fail_msg("'%s' is not in the report", what);
}

static void the_report_shows_what_was_wrong(void **state)
{
    (void)state;
    json_t *journal = make_journal();
    struct text html = {0};
    struct error error = {0};
    assert_int_equal(write_report(journal, history, &html, &error), 0);
    expect(&html, "<b>Fail</b>: 1 of 2 expectations failed: linearizable: no order.");
    expect(&html, "<p>n2 read &lt;old&gt;.</p>"); /* the reason */
    expect(&html,
           "c1 read k1: nothing on n2 <small>at 1.500 s, on the minority side"); /* the evidence */
    expect(&html, "c1 cas k1: [5,6] (refused: &lt;b&gt;no) on n2, 1.700 to 1.800 s");
    expect(&html, "1.00 to 2.00 s<br><span>partitioned; n1 leads</span>");
    expect(&html, "isolate n2: dropped 3 packets");
    expect(&html, "1</td><td>&lt;b&gt;no &#8212; 1 on the minority side</td>");
    expect(&html,
           "1</td><td>no response by the end of the run &#8212; 1 on the minority side</td>");
    expect(&html, "n1 is leader in term 7");
    expect(&html,
           "<code><span>sever</span> <span>run</span> <span>'a</span> <span>b.yaml'</span></code>");
    expect(&html, "it began &lt;&amp;&gt;");
    text_free(&html);
    json_decref(journal);
}

/* Whether the legend beneath the operations that show the failure has these words. */
static bool is_in_proof(const struct text *html, const char *what)
{
    const char *proof = strstr(text_get(html), "Counterexample"), *at = strstr(proof, what);
    return at && at < strstr(proof, "</section>");
}

static void bars_and_rows_are_explained(void **state)
{
    (void)state;
    static const char moving[] =
        LINE("1000", "0", "invoke", "read", "\"value\":null,\"node\":\"n1\"")
            LINE("2000", "0", "ok", "read", "\"value\":1,\"node\":\"n1\"")
                LINE("3000", "0", "invoke", "read", "\"value\":null,\"node\":\"n2\"")
                    LINE("4000", "0", "ok", "read", "\"value\":1,\"node\":\"n2\"");
    json_t *journal = make_journal();
    struct text html = {0};
    struct error error = {0};
    assert_int_equal(write_report(journal, history, &html, &error), 0);
    expect(&html, ">c0&#160;uses&#160;n1, c1&#160;uses&#160;n2.</p>");
    assert_true(is_in_proof(&html, "a fault is active"));
    text_clear(&html);
    assert_int_equal(write_report(journal, moving, &html, &error), 0); /* before the fault */
    assert_null(strstr(text_get(&html), "&#160;uses"));
    assert_true(is_in_proof(&html, "duration of the operation"));
    assert_false(is_in_proof(&html, "a fault is active"));
    text_free(&html);
    json_decref(journal);
}

static void the_report_is_self_contained_and_escaped(void **state)
{
    (void)state;
    json_t *journal = make_journal();
    struct text html = {0};
    struct error error = {0};
    assert_int_equal(write_report(journal, history, &html, &error), 0);
    assert_null(strstr(text_get(&html), "<script>alert"));
    assert_null(strchr(text_get(&html), '\033'));
    assert_null(strstr(text_get(&html), " src="));
    assert_null(strstr(text_get(&html), " href="));
    assert_null(strstr(text_get(&html), "url("));
    assert_null(strstr(text_get(&html), "@import"));
    text_free(&html);
    json_decref(journal);
}

/* Copies the path of the first chart line with this class. */
static void take_line(const struct text *html, const char *class, char line[2000])
{
    char before[64];
    snprintf(before, sizeof(before), "<path class=\"%s\" fill=", class);
    const char *path = strstr(text_get(html), before);
    assert_non_null(path);
    path = strstr(path, " d=\"") + strlen(" d=\"");
    snprintf(line, 2000, "%.*s", (int)strcspn(path, "\""), path);
}

/* The minority's line exists only during the partition. */
static void an_outage_is_drawn_as_zero_throughput(void **state)
{
    (void)state;
    json_t *journal = make_journal();
    struct text html = {0};
    struct error error = {0};
    char line[2000];
    assert_int_equal(write_report(journal, history, &html, &error), 0);
    take_line(&html, "all", line);
    assert_memory_equal(line, "M5 36.0h2L15 96.0L25 96.0L", 26);
    assert_string_equal(strrchr(line, 'L'), "L995 96.0");
    assert_ptr_equal(strrchr(line, 'M'), line); /* without a gap */
    take_line(&html, "minority", line);
    assert_memory_equal(line, "M335 96.0h2L345 96.0L", 21);
    assert_string_equal(strrchr(line, 'L'), "L665 96.0");
    text_free(&html);
    json_decref(journal);
}

static void a_response_counts_at_its_arrival_time(void **state)
{
    (void)state;
    static const char late[] = LINE("1000", "0", "invoke", "read", "\"value\":null,\"node\":\"n1\"")
        LINE("2500000000", "0", "ok", "read", "\"value\":1,\"node\":\"n1\"");
    json_t *journal = make_journal();
    struct text html = {0};
    struct error error = {0};
    char line[2000];
    assert_int_equal(write_report(journal, late, &html, &error), 0);
    take_line(&html, "all", line);
    assert_memory_equal(line, "M5 96.0h2L15 96.0L", 18);
    assert_non_null(strstr(line, "L825 96.0L835 36.0L845 96.0"));
    text_clear(&html); /* With retries, the first chart counts invocations. */
    json_object_set_new(json_object_get(journal, "experiment"), "retries", json_true());
    assert_int_equal(write_report(journal, late, &html, &error), 0);
    take_line(&html, "all", line);
    assert_memory_equal(line, "M5 36.0h2L15 96.0L", 18);
    assert_non_null(strstr(line, "L825 96.0L835 96.0L845 96.0"));
    text_free(&html);
    json_decref(journal);
}

/* The numbers that differ are replaced by an ellipsis. */
static void errors_that_differ_only_in_numbers_are_grouped(void **state)
{
    (void)state;
#define NO(time, process, node, wait)                                                              \
    LINE(time "0", process, "invoke", "read", "\"value\":null,\"node\":\"" node "\"")              \
    LINE(time "9", process, "fail", "read",                                                        \
         "\"value\":null,\"node\":\"" node "\",\"error\":\"" node " of 3 waits " wait " ms\"")
    json_t *journal = make_journal();
    struct text html = {0};
    struct error error = {0};
    assert_int_equal(write_report(journal,
                                  NO("100000", "0", "n1", "5") NO("200000", "1", "n2", "70"), &html,
                                  &error),
                     0);
    expect(&html, "<td align=\"right\">2</td><td>n&#8230; of 3 waits &#8230; ms</td>");
    text_free(&html);
    json_decref(journal);
}

/* Counts the occurrences of some markup in the stage that begins at the given time. */
static size_t count_in_stage(const struct text *html, const char *begin, const char *what)
{
    char mark[64];
    size_t count = 0;
    snprintf(mark, sizeof(mark), "data-begin=\"%s\" data-end", begin);
    const char *at = strstr(text_get(html), mark), *end = at ? strstr(at, "</figure>") : NULL;
    if (!end)
        fail_msg("no stage begins at %s", begin);
    for (; at && (at = strstr(at, what)) && at < end; at++)
        count++;
    return count;
}

/* One link is cut in one direction, and a second leader appears meanwhile. */
static void connectivity_is_drawn_for_each_link(void **state)
{
    (void)state;
    json_t *journal = make_journal();
    struct text html = {0};
    struct error error = {0};
    json_object_set_new(journal, "cuts",
                        json_pack("[{s:f, s:[]}, {s:f, s:[s]}, {s:f, s:[s, s]}]", "time_ns", 0.0,
                                  "links", "time_ns", 2.2e9, "links", "n1->n2", "time_ns", 2.6e9,
                                  "links", "n1->n2", "n2->n1"));
    json_array_append_new(json_object_get(journal, "roles"),
                          json_pack("{s:f, s:s, s:s, s:b}", "time_ns", 2.4e9, "node", "n2", "role",
                                    "active", "leads", 1));
    assert_int_equal(write_report(journal, "", &html, &error), 0);
    assert_int_equal(count_in_stage(&html, "0.000", "class=\"link\""), 1);
    assert_int_equal(count_in_stage(&html, "0.000", "stroke-width=\"4\""), 0);
    assert_int_equal(count_in_stage(&html, "0.500", "stroke-width=\"4\""), 1);
    assert_int_equal(count_in_stage(&html, "2.200", "M68 68L68 118"), 1); /* from n2 to half way */
    assert_int_equal(count_in_stage(&html, "2.400", "stroke-width=\"4\""), 2);
    assert_int_equal(count_in_stage(&html, "2.600", "class=\"link\""), 0);
    text_free(&html);
    json_decref(journal);
}

/* ---- logs ------------------------------------------------------------------------------------ */

static void write_log(const json_t *marks, const struct html_part *parts, size_t count,
                      struct text *html)
{
    const struct html_log log = {"n1", marks, parts, count};
    json_t *journal = make_journal();
    struct error error = {0};
    assert_int_equal(
        html_write(&(struct html_run){journal, &(struct history){0}}, &log, 1, html, &error), 0);
    json_decref(journal);
}

/* A line gets the time of the first mark that covers all of it. */
static void lines_have_the_time_when_they_were_seen(void **state)
{
    (void)state;
    char log_text[] = "one\ntwo\nthree\nfour\nfive";
    const struct html_part part = {0, strlen(log_text), log_text};
    json_t *marks = json_pack("[[i,i],[f,i],[f,i]]", 7, 4, 1.5e9, 10, 2e9, 19);
    struct text html = {0};
    write_log(marks, &part, 1, &html);
    expect(&html, "<pre><span data-at=\"0.000\">   before  one\n"
                  "</span><span data-at=\"1.500\">   1.50 s  two\n"
                  "</span><span data-at=\"2.000\">   2.00 s  three\n"
                  "   2.00 s  four\n"
                  "</span><span data-at=\"Infinity\">    after  five\n</span></pre>");
    text_free(&html);
    json_decref(marks);
}

static uint64_t sum_parts(const struct html_part *parts, size_t count)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < count; i++) {
        assert_compare(parts[i].begin, <, parts[i].end);
        assert_true(i == 0 || parts[i - 1].end < parts[i].begin);
        sum += parts[i].end - parts[i].begin;
    }
    return sum;
}

/* The node floods its log for one second out of ten. That must not crowd out the other seconds. */
static void a_long_log_is_sampled_across_the_run(void **state)
{
    (void)state;
    struct html_part parts[HTML_PARTS_MAX];
    json_t *marks = json_array();
    uint64_t length = 500;
    for (int i = 0; i <= 100; i++) {
        length += i >= 50 && i < 60 ? 1000000 : 100;
        json_array_append_new(marks, json_pack("[I,I]", (json_int_t)i * 100000000, length));
    }
    size_t count = html_choose_parts(marks, length + 40000, parts);
    assert_compare(sum_parts(parts, count), <=, 64 * 1024);
    assert_compare(sum_parts(parts, count), >, 48 * 1024);
    assert_int_equal(parts[0].begin, 0);
    assert_compare(parts[0].end, >=, 500 + 50 * 100);
    assert_int_equal(parts[count - 1].end, length + 40000);
    assert_compare(parts[count - 1].end - parts[count - 1].begin, >=, 16 * 1024);
    /* The lines around a failure are kept, even within the flood. */
    uint64_t failure = 500 + 50 * 100 + 3000000;
    size_t covering = 0;
    count = html_add_focus(marks, 5.25, parts, count);
    for (size_t i = 0; i < count; i++)
        covering += parts[i].begin < failure - 16000 && parts[i].end > failure + 16000;
    assert_int_equal(covering, 1);
    assert_compare(sum_parts(parts, count), <=, 96 * 1024);
    /* Without marks, only the end is shown. */
    assert_int_equal(html_choose_parts(NULL, length, parts), 1);
    assert_int_equal(parts[0].begin, length - 64 * 1024);
    assert_int_equal(html_choose_parts(marks, 700, parts), 1);
    assert_int_equal(parts[0].end, 700);
    assert_int_equal(html_choose_parts(marks, 0, parts), 0);
    json_decref(marks);
}

static void malformed_log_marks_are_tolerated(void **state)
{
    (void)state;
    struct html_part parts[HTML_PARTS_MAX];
    json_error_t error;
    json_t *marks =
        json_loads("[[5e300, -1], \"x\", [3], [1, 9000000000000000000], [0, 7], {}]", 0, &error);
    assert_non_null(marks);
    size_t count = html_choose_parts(marks, 1 << 20, parts);
    assert_compare(sum_parts(parts, count), <=, 64 * 1024);
    char log_text[] = "a\nb\n";
    const struct html_part part = {0, 4, log_text};
    struct text html = {0};
    write_log(marks, &part, 1, &html);
    text_free(&html);
    json_decref(marks);
}

/* Partial first lines and partial characters are omitted. */
static void logs_are_cut_at_character_boundaries(void **state)
{
    (void)state;
    char first[] = "so \xe2\x82", second[] = "\xac the rest\nwhole \xe2\x82\xac\n",
         third[] = "\xac\xe2\x82\xac!";
    const struct html_part parts[] = {{0, strlen(first), first},
                                      {100, 100 + strlen(second), second},
                                      {200, 200 + strlen(third), third}};
    struct text html = {0};
    write_log(NULL, parts, 3, &html);
    expect(&html, "<pre>so \n[108 bytes omitted]\nwhole \xe2\x82\xac\n"
                  "[80 bytes omitted]\n\xe2\x82\xac!\n</pre>");
    text_free(&html);
}

static void markup_and_nul_bytes_in_logs_are_escaped(void **state)
{
    (void)state;
    char log_text[] = "</pre><script>alert(1)</script>\0behind\n";
    const struct html_part part = {0, sizeof(log_text) - 1, log_text};
    struct text html = {0};
    write_log(NULL, &part, 1, &html);
    expect(&html, "<pre>&lt;/pre&gt;&lt;script&gt;alert(1)&lt;/script&gt;\\x00behind\n</pre>");
    text_free(&html);
}

/* ---- the rest -------------------------------------------------------------------------------- */

/* An aborted run has no operations and no stages. */
static void a_run_without_operations_has_a_report(void **state)
{
    (void)state;
    json_t *journal = json_pack("{s:{s:s}, s:{s:s, s:s}}", "experiment", "name", "short", "verdict",
                                "verdict", "cannot run", "obstacle", "n1 is not ready");
    struct text html = {0};
    struct error error = {0};
    assert_int_equal(write_report(journal, "", &html, &error), 0);
    expect(&html, "<b>Could not run</b>: n1 is not ready</p>");
    assert_null(strstr(text_get(&html), "<svg"));
    text_free(&html);
    json_decref(journal);
}

/* There was no run error and every expectation passed, but a fault had no effect. */
static void the_verdict_names_a_fault_without_effect(void **state)
{
    (void)state;
    json_t *journal = json_pack(
        "{s:{s:s}, s:[{s:s, s:s}, {s:s, s:s, s:s}], s:{s:s, s:n, s:[{s:s, s:s}]}}", "experiment",
        "name", "dry", "timeline", "step", "kill: n1", "proof", "proved", "step", "loss: 5%",
        "proof", "unproved", "evidence", "touched 0 packets", "verdict", "verdict", "cannot run",
        "obstacle", "expectations", "expectation", "linearizable", "verdict", "pass");
    struct text html = {0};
    struct error error = {0};
    assert_non_null(journal);
    assert_int_equal(write_report(journal, "", &html, &error), 0);
    expect(&html, "<b>Could not run</b>: 'loss: 5%' had no effect: touched 0 packets</p>");
    text_free(&html);
    json_t *step = json_array_get(json_object_get(journal, "timeline"), 1);
    json_object_update_new(step, json_pack("{s:s, s:b}", "step", "run: x", "can_fail", true));
    assert_int_equal(write_report(journal, "", &html, &error), 0);
    expect(&html, "<b>Could not run</b>: 'run: x' failed: ");
    text_free(&html);
    json_decref(journal);
}

static void errors_name_the_malformed_file(void **state)
{
    (void)state;
    json_t *journal = make_journal(), *empty = json_object();
    struct text html = {0};
    struct error error = {0};
    assert_int_equal(write_report(journal,
                                  LINE("1", "0", "invoke", "read", "\"value\":null") "[1]\n", &html,
                                  &error),
                     -EINVAL);
    assert_string_equal(error.place, "history.jsonl:2");
    assert_int_equal(write_report(empty, "", &html, &error), -EINVAL);
    assert_string_equal(error.place, "journal.json");
    text_free(&html);
    json_decref(journal);
    json_decref(empty);
}

static void a_comparison_marks_the_rows_that_differ(void **state)
{
    (void)state;
    json_t *journal = make_journal();
    struct text table = {0};
    compare(journal, history, "", &table);
    expect(&table,
           "  verdict                                                        fail       fail\n");
    expect(&table,
           "  linearizable                                                   fail       fail\n");
    expect(&table,
           "* requests                                                       4          0\n");
    expect(&table,
           "* completed                                                      2          0\n");
    expect(&table,
           "* refused or failed                                              1          0\n");
    expect(&table,
           "* p99 latency                                                    100 ms     0 ms\n");
    text_free(&table);
    json_decref(journal);
}

/* The rate before the fault is two per second, so one per second counts as recovered. */
static void a_comparison_reports_the_recovery_time(void **state)
{
    (void)state;
    static const char lasting[] = LINE("1000", "0", "invoke", "read", "\"value\":null")
        LINE("200000000", "0", "ok", "read", "\"value\":1")
            LINE("300000000", "0", "invoke", "read", "\"value\":null")
                LINE("400000000", "0", "ok", "read", "\"value\":1")
                    LINE("1500000000", "0", "invoke", "read", "\"value\":null");
    static const char back[] = LINE("2500001000", "0", "ok", "read", "\"value\":1");
    json_t *journal = make_journal();
    struct text recovered = {0}, table = {0};
    text_append(&recovered, "%s%s", lasting, back);
    compare(journal, lasting, text_get(&recovered), &table);
    expect(&table,
           "  completed per second before the faults                         2          2\n");
    expect(&table,
           "  completed per second during the faults                         0          0\n");
    expect(&table,
           "* completed per second after the faults                          0          1\n");
    expect(&table,
           "* time to recover half of the earlier throughput                 never      0.5 s\n");
    text_free(&recovered);
    text_free(&table);
    json_decref(journal);
}

static void bank_balances_have_a_chart(void **state)
{
    (void)state;
#define TXN(time, steps)                                                                           \
    "{\"time_ns\":" time "0,\"process\":0,\"type\":\"invoke\",\"f\":\"txn\",\"value\":" steps      \
    "}\n"                                                                                          \
    "{\"time_ns\":" time "9,\"process\":0,\"type\":\"ok\",\"f\":\"txn\",\"value\":" steps "}\n"
    static const char bank[] = TXN("1000", "[[\"add\",\"k1\",-105],[\"add\",\"k2\",105]]")
        TXN("4000000", "[[\"r\",\"k1\",-5],[\"r\",\"k2\",100]]");
    json_t *journal = make_journal();
    struct text html = {0};
    struct error error = {0};
    assert_int_equal(write_report(journal, history, &html, &error), 0);
    assert_null(strstr(text_get(&html), "Total balance"));
    json_object_set_new(json_object_get(journal, "experiment"), "workload", json_string("bank"));
    assert_int_equal(write_report(journal, bank, &html, &error), 0);
    expect(&html, "c0 reads k1 -5, k2 100 (sum 95)");
    expect(&html, "Total balance");
    expect(&html, "\"values\":\",95,,");
    expect(&html, "\"values\":\",-5,,");
    text_free(&html);
    json_decref(journal);
}

/* A client that never pauses gets one bar. A refusal in between keeps a bar of its own. */
static void a_long_run_is_drawn_from_aggregates(void **state)
{
    (void)state;
    enum { COUNT = 60000, STEP_NS = 50000 };
    json_t *journal = make_journal();
    struct history run = {0};
    struct text html = {0};
    for (uint64_t i = 0; i < COUNT; i++)
        history_add(
            &run, &(struct history_operation){.function = HISTORY_WRITE,
                                              .outcome = i == COUNT / 2 ? HISTORY_FAIL : HISTORY_OK,
                                              .invoke_ns = 1000 + i * STEP_NS,
                                              .settled_ns = 1000 + (i + 1) * STEP_NS - 1});
    assert_int_equal(html_write(&(struct html_run){journal, &run}, NULL, 0, &html, NULL), 0);
    expect(&html, "d=\"M0 0v4h100000v-4z\"");
    expect(&html, "d=\"M50000 0v4h2v-4z\"");
    expect(&html, "at most 0.06 ms apart");
    expect(&html, "\"values\":\"20000,20000,");
    history_free(&run);
    text_free(&html);
    json_decref(journal);
}

/* The key of a register may be called "counter". */
static void the_workload_chooses_the_charts(void **state)
{
    (void)state;
    struct history run = {0};
    json_t *journal = make_journal();
    history_add(&run, &(struct history_operation){.key = "counter", .value = 7});
    const char *const workloads[] = {"counter", "register"};
    for (size_t i = 0; i < 2; i++) {
        struct text html = {0};
        json_object_set_new(json_object_get(journal, "experiment"), "workload",
                            json_string(workloads[i]));
        assert_int_equal(html_write(&(struct html_run){journal, &run}, NULL, 0, &html, NULL), 0);
        assert_int_equal(strstr(text_get(&html), "Counter value read") != NULL, i == 0);
        text_free(&html);
    }
    history_free(&run);
    json_decref(journal);
}

/* Transactions and strings pass through Jepsen's events, and must lose nothing on the way. */
static void recorded_histories_are_read_back_whole(void **state)
{
    (void)state;
#define EVENT(time, type, rest)                                                                    \
    "{\"time_ns\":" time ",\"process\":9,\"type\":\"" type "\"," rest "}\n"
#define STEPS(list) "\"f\":\"txn\",\"value\":[[\"r\",\"k1\"," list "],[\"append\",\"k2\",9]]"
#define STRING(f, value) "\"f\":\"" f "\",\"key\":\"k1\",\"value\":" value
#define CALL(time, type, asked, answered, error)                                                   \
    EVENT(time "0", "invoke", asked ",\"node\":\"n2\",\"client\":1")                               \
    EVENT(time "9", type, answered ",\"node\":\"n2\"" error)
    static const char *const cases[][2] = {
        {CALL("1", "ok", STEPS("null"), STEPS("[3,7]"), ""),
         "c1 reads k1 [3,7], appends 9 to k2 on n2"},
        {CALL("1", "fail", STEPS("null"), STEPS("null"), ""), "appends 9 to k2 on n2"},
        {CALL("1", "fail", STEPS("null"), STEPS("null"), ",\"error\":\"NO\""),
         "c1 reads k1 null, appends 9 to k2 (refused: NO) on n2"},
        {CALL("1", "ok", STRING("get", "null"), STRING("get", "\"4,\""), "")
             CALL("2", "info", STRING("append", "\"5,\""), STRING("append", "\"5,\""), ""),
         "c1 append k1: &quot;5,&quot; (unknown outcome) on n2"}};
    json_t *journal = make_journal();
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct history run;
        struct text written = {0}, html = {0};
        assert_int_equal(history_read_run(cases[i][0], strlen(cases[i][0]), "f", &run, NULL), 0);
        history_write(&run, &written);
        assert_string_equal(text_get(&written), cases[i][0]);
        assert_int_equal(html_write(&(struct html_run){journal, &run}, NULL, 0, &html, NULL), 0);
        expect(&html, cases[i][1]);
        history_free(&run);
        text_free(&written);
        text_free(&html);
    }
    json_decref(journal);
}

static void a_large_set_shows_only_its_newest_elements(void **state)
{
    (void)state;
    static const char read[] = LINE("1000", "0", "invoke", "read", "\"value\":null")
        LINE("2000", "0", "ok", "read", "\"value\":[1,2,3,4,5,6,7,8]");
    json_t *journal = make_journal();
    struct text html = {0};
    struct error error = {0};
    assert_int_equal(write_report(journal, read, &html, &error), 0);
    expect(&html, "c0 read k1: 8 elements, [...,3,4,5,6,7,8]");
    expect(&html, "\"values\":\"8,,");
    text_free(&html);
    json_decref(journal);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_report_shows_what_was_wrong),
        cmocka_unit_test(bars_and_rows_are_explained),
        cmocka_unit_test(the_report_is_self_contained_and_escaped),
        cmocka_unit_test(an_outage_is_drawn_as_zero_throughput),
        cmocka_unit_test(a_response_counts_at_its_arrival_time),
        cmocka_unit_test(errors_that_differ_only_in_numbers_are_grouped),
        cmocka_unit_test(connectivity_is_drawn_for_each_link),
        cmocka_unit_test(lines_have_the_time_when_they_were_seen),
        cmocka_unit_test(a_long_log_is_sampled_across_the_run),
        cmocka_unit_test(malformed_log_marks_are_tolerated),
        cmocka_unit_test(logs_are_cut_at_character_boundaries),
        cmocka_unit_test(markup_and_nul_bytes_in_logs_are_escaped),
        cmocka_unit_test(a_run_without_operations_has_a_report),
        cmocka_unit_test(the_verdict_names_a_fault_without_effect),
        cmocka_unit_test(errors_name_the_malformed_file),
        cmocka_unit_test(a_comparison_marks_the_rows_that_differ),
        cmocka_unit_test(a_comparison_reports_the_recovery_time),
        cmocka_unit_test(bank_balances_have_a_chart),
        cmocka_unit_test(a_long_run_is_drawn_from_aggregates),
        cmocka_unit_test(the_workload_chooses_the_charts),
        cmocka_unit_test(recorded_histories_are_read_back_whole),
        cmocka_unit_test(a_large_set_shows_only_its_newest_elements),
    };
    return cmocka_run_group_tests_name("html", tests, NULL, NULL);
}
