/* The page of a run, made of a small journal and history. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "chaos/report/html/html.h"

#define NASTY "</title><script>alert(1)</script>\033[2J"

/* Two nodes that are parted from 1 to 2 s; the second operation shows that something is wrong. */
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
    return journal;
}

#define LINE(time, process, type, f, rest)                                                         \
    "{\"time_ns\":" time ",\"process\":" process ",\"type\":\"" type "\",\"f\":\"" f               \
    "\",\"key\":\"k1\"," rest "}\n"

static const char history[] = LINE("1000", "0", "invoke", "write", "\"value\":5,\"node\":\"n1\"")
    LINE("2000000", "0", "ok", "write", "\"value\":5,\"node\":\"n1\"") LINE(
        "1500000000", "1", "invoke", "read",
        "\"value\":null,\"node\":\"n2\"") LINE("1600000000", "1", "ok", "read",
                                               "\"value\":null,\"node\":\"n2\"")
        LINE("1700000000", "1", "invoke", "cas", "\"value\":[5,6],\"node\":\"n2\"") LINE(
            "1800000000", "1", "fail", "cas", "\"value\":[5,6],\"node\":\"n2\",\"error\":\"<b>no\"")
            LINE("1900000000", "1", "invoke", "write",
                 "\"value\":7,\"node\":\"n2\"") "{\"time_ns\":2000000000,\"type\":\"final\","
                                                "\"key\":\"set\",\"value\":[],\"node\":\"n1\"}\n";

static int write_page(const json_t *journal, const char *text, struct text *out,
                      struct error *error)
{
    static char said[] = "it began <&>\n";
    static const struct html_part part = {0, sizeof(said) - 1, said};
    static const struct html_log log = {"n1", NULL, &part, 1};
    return html_write(journal, text, strlen(text), &log, 1, out, error);
}

static void expect(const struct text *page, const char *what)
{
    if (!strstr(text_get(page), what))
        fail_msg("'%s' is not in the page", what);
}

static void the_page_tells_what_was_wrong(void **state)
{
    (void)state;
    json_t *journal = make_journal();
    struct text page = {0};
    struct error error = {0};
    assert_int_equal(write_page(journal, history, &page, &error), 0);
    expect(&page, "<b>Fail</b>: 1 of 2 expectations failed: linearizable: no order.");
    expect(&page, "<p>n2 read &lt;old&gt;.</p>"); /* the reason */
    expect(&page,
           "c1 read k1: nothing on n2 <small>at 1.500 s, on the minority side"); /* what shows it */
    expect(&page, "c1 cas k1: [5,6] (refused: &lt;b&gt;no) on n2, 1.700 to 1.800 s");
    expect(&page, "1.00 to 2.00 s<br><span>partitioned; n1 leads</span>");
    expect(&page, "isolate n2: dropped 3 packets");
    expect(&page, "1</td><td>&lt;b&gt;no &#8212; 1 on the minority side</td>");
    expect(&page,
           "1</td><td>no response by the end of the run &#8212; 1 on the minority side</td>");
    expect(&page, "n1 is leader in term 7");
    expect(&page,
           "<code><span>sever</span> <span>run</span> <span>'a</span> <span>b.yaml'</span></code>");
    expect(&page, "it began &lt;&amp;&gt;");
    text_free(&page);
    json_decref(journal);
}

/* Whether the legend beneath the operations that show the failure has these words. */
static bool is_in_proof(const struct text *page, const char *what)
{
    const char *proof = strstr(text_get(page), "Counterexample"), *at = strstr(proof, what);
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
    struct text page = {0};
    struct error error = {0};
    assert_int_equal(write_page(journal, history, &page, &error), 0);
    expect(&page, ">c0&#160;uses&#160;n1, c1&#160;uses&#160;n2.</p>");
    assert_true(is_in_proof(&page, "a fault is active"));
    text_clear(&page);
    assert_int_equal(write_page(journal, moving, &page, &error), 0); /* before the fault */
    assert_null(strstr(text_get(&page), "&#160;uses"));
    assert_true(is_in_proof(&page, "duration of the operation"));
    assert_false(is_in_proof(&page, "a fault is active"));
    text_free(&page);
    json_decref(journal);
}

/* Nothing is fetched, and what others wrote is no markup. */
static void the_page_is_whole_and_harmless(void **state)
{
    (void)state;
    json_t *journal = make_journal();
    struct text page = {0};
    struct error error = {0};
    assert_int_equal(write_page(journal, history, &page, &error), 0);
    assert_null(strstr(text_get(&page), "<script>alert"));
    assert_null(strchr(text_get(&page), '\033'));
    assert_null(strstr(text_get(&page), " src="));
    assert_null(strstr(text_get(&page), " href="));
    assert_null(strstr(text_get(&page), "url("));
    assert_null(strstr(text_get(&page), "@import"));
    text_free(&page);
    json_decref(journal);
}

/* The first line of this class in the charts: of what was answered. */
static void take_line(const struct text *page, const char *class, char line[2000])
{
    char before[64];
    snprintf(before, sizeof(before), "<path class=\"%s\" fill=", class);
    const char *path = strstr(text_get(page), before);
    assert_non_null(path);
    path = strstr(path, " d=\"") + strlen(" d=\"");
    snprintf(line, 2000, "%.*s", (int)strcspn(path, "\""), path);
}

/* Nothing answered is a line at 0, not none; a side has a line for as long as it is one. */
static void silence_is_told_and_only_where_there_was_load(void **state)
{
    (void)state;
    json_t *journal = make_journal();
    struct text page = {0};
    struct error error = {0};
    char line[2000];
    assert_int_equal(write_page(journal, history, &page, &error), 0);
    take_line(&page, "all", line);
    assert_memory_equal(line, "M5 36.0h2L15 96.0L25 96.0L", 26);
    assert_string_equal(strrchr(line, 'L'), "L995 96.0");
    assert_ptr_equal(strrchr(line, 'M'), line); /* without a gap */
    take_line(&page, "minority", line);
    assert_memory_equal(line, "M335 96.0h2L345 96.0L", 21);
    assert_string_equal(strrchr(line, 'L'), "L665 96.0");
    text_free(&page);
    json_decref(journal);
}

/* A store that wakes up answers then, whenever it was asked. */
static void an_answer_counts_when_it_came(void **state)
{
    (void)state;
    static const char late[] = LINE("1000", "0", "invoke", "read", "\"value\":null,\"node\":\"n1\"")
        LINE("2500000000", "0", "ok", "read", "\"value\":1,\"node\":\"n1\"");
    json_t *journal = make_journal();
    struct text page = {0};
    struct error error = {0};
    char line[2000];
    assert_int_equal(write_page(journal, late, &page, &error), 0);
    take_line(&page, "all", line);
    assert_memory_equal(line, "M5 96.0h2L15 96.0L", 18);
    assert_non_null(strstr(line, "L825 96.0L835 36.0L845 96.0"));
    text_clear(&page); /* where clients ask again, the first chart is of when they asked */
    json_object_set_new(json_object_get(journal, "experiment"), "retries", json_true());
    assert_int_equal(write_page(journal, late, &page, &error), 0);
    take_line(&page, "all", line);
    assert_memory_equal(line, "M5 36.0h2L15 96.0L", 18);
    assert_non_null(strstr(line, "L825 96.0L835 96.0L845 96.0"));
    text_free(&page);
    json_decref(journal);
}

/* Two refusals in the same words; the number that differs stands for neither. */
static void reasons_that_are_alike_are_one(void **state)
{
    (void)state;
#define NO(time, process, node, wait)                                                              \
    LINE(time "0", process, "invoke", "read", "\"value\":null,\"node\":\"" node "\"")              \
    LINE(time "9", process, "fail", "read",                                                        \
         "\"value\":null,\"node\":\"" node "\",\"error\":\"" node " of 3 waits " wait " ms\"")
    json_t *journal = make_journal();
    struct text page = {0};
    struct error error = {0};
    assert_int_equal(write_page(journal, NO("100000", "0", "n1", "5") NO("200000", "1", "n2", "70"),
                                &page, &error),
                     0);
    expect(&page, "<td align=\"right\">2</td><td>n&#8230; of 3 waits &#8230; ms</td>");
    text_free(&page);
    json_decref(journal);
}

/* How many times something is drawn in the stage that begins then. */
static size_t count_in_stage(const struct text *page, const char *begin, const char *what)
{
    char mark[64];
    size_t count = 0;
    snprintf(mark, sizeof(mark), "data-begin=\"%s\" data-end", begin);
    const char *at = strstr(text_get(page), mark), *end = at ? strstr(at, "</figure>") : NULL;
    if (!end)
        fail_msg("no stage begins at %s", begin);
    for (; at && (at = strstr(at, what)) && at < end; at++)
        count++;
    return count;
}

/* One link is cut one way, which parts nobody; and who leads changes while it is. */
static void who_could_reach_whom_is_told_link_by_link(void **state)
{
    (void)state;
    json_t *journal = make_journal();
    struct text page = {0};
    struct error error = {0};
    json_object_set_new(journal, "cuts",
                        json_pack("[{s:f, s:[]}, {s:f, s:[s]}, {s:f, s:[s, s]}]", "time_ns", 0.0,
                                  "links", "time_ns", 2.2e9, "links", "n1->n2", "time_ns", 2.6e9,
                                  "links", "n1->n2", "n2->n1"));
    json_array_append_new(
        json_object_get(journal, "roles"),
        json_pack("{s:f, s:s, s:s}", "time_ns", 2.4e9, "node", "n2", "role", "leader"));
    assert_int_equal(write_page(journal, "", &page, &error), 0);
    assert_int_equal(count_in_stage(&page, "0.000", "class=\"link\""), 1);
    assert_int_equal(count_in_stage(&page, "0.000", "stroke-width=\"4\""), 0);
    assert_int_equal(count_in_stage(&page, "0.500", "stroke-width=\"4\""), 1);
    assert_int_equal(count_in_stage(&page, "2.200", "M68 68L68 118"), 1); /* from n2 to half way */
    assert_int_equal(count_in_stage(&page, "2.400", "stroke-width=\"4\""), 2);
    assert_int_equal(count_in_stage(&page, "2.600", "class=\"link\""), 0);
    text_free(&page);
    json_decref(journal);
}

/* ---- logs ------------------------------------------------------------------------------------ */

static void write_log(const json_t *marks, const struct html_part *parts, size_t count,
                      struct text *page)
{
    const struct html_log log = {"n1", marks, parts, count};
    json_t *journal = make_journal();
    struct error error = {0};
    assert_int_equal(html_write(journal, "", 0, &log, 1, page, &error), 0);
    json_decref(journal);
}

/* A line belongs to the first look that found all of it. */
static void lines_have_the_time_when_they_were_seen(void **state)
{
    (void)state;
    char said[] = "one\ntwo\nthree\nfour\nfive";
    const struct html_part part = {0, strlen(said), said};
    json_t *marks = json_pack("[[i,i],[f,i],[f,i]]", 7, 4, 1.5e9, 10, 2e9, 19);
    struct text page = {0};
    write_log(marks, &part, 1, &page);
    expect(&page, "<pre><span data-at=\"0.000\">   before  one\n"
                  "</span><span data-at=\"1.500\">   1.50 s  two\n"
                  "</span><span data-at=\"2.000\">   2.00 s  three\n"
                  "   2.00 s  four\n"
                  "</span><span data-at=\"Infinity\">    after  five\n</span></pre>");
    text_free(&page);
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

/* A node that talks a lot for a second of ten: what it said in the others is all there. */
static void of_a_long_log_each_time_has_its_share(void **state)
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
    assert_int_equal(html_choose_parts(NULL, length, parts), 1); /* nobody looked: the end */
    assert_int_equal(parts[0].begin, length - 64 * 1024);
    assert_int_equal(html_choose_parts(marks, 700, parts), 1);
    assert_int_equal(parts[0].end, 700);
    assert_int_equal(html_choose_parts(marks, 0, parts), 0);
    json_decref(marks);
}

/* Marks that no run has written can be in the file. */
static void marks_of_nonsense_do_no_harm(void **state)
{
    (void)state;
    struct html_part parts[HTML_PARTS_MAX];
    json_error_t error;
    json_t *marks =
        json_loads("[[5e300, -1], \"x\", [3], [1, 9000000000000000000], [0, 7], {}]", 0, &error);
    assert_non_null(marks);
    size_t count = html_choose_parts(marks, 1 << 20, parts);
    assert_compare(sum_parts(parts, count), <=, 64 * 1024);
    char said[] = "a\nb\n";
    const struct html_part part = {0, 4, said};
    struct text page = {0};
    write_log(marks, &part, 1, &page);
    text_free(&page);
    json_decref(marks);
}

/* Where a part begins or ends within a line or a letter, that one is left out. */
static void nothing_is_cut_within_a_letter(void **state)
{
    (void)state;
    char first[] = "so \xe2\x82", second[] = "\xac the rest\nwhole \xe2\x82\xac\n",
         third[] = "\xac\xe2\x82\xac!";
    const struct html_part parts[] = {{0, strlen(first), first},
                                      {100, 100 + strlen(second), second},
                                      {200, 200 + strlen(third), third}};
    struct text page = {0};
    write_log(NULL, parts, 3, &page);
    expect(&page, "<pre>so \n[108 bytes omitted]\nwhole \xe2\x82\xac\n"
                  "[80 bytes omitted]\n\xe2\x82\xac!\n</pre>");
    text_free(&page);
}

/* What a node wrote is text, with a NUL in it, too. */
static void a_log_is_text(void **state)
{
    (void)state;
    char said[] = "</pre><script>alert(1)</script>\0behind\n";
    const struct html_part part = {0, sizeof(said) - 1, said};
    struct text page = {0};
    write_log(NULL, &part, 1, &page);
    expect(&page, "<pre>&lt;/pre&gt;&lt;script&gt;alert(1)&lt;/script&gt;\\x00behind\n</pre>");
    text_free(&page);
}

/* ---- the rest -------------------------------------------------------------------------------- */

/* A run that did not get through has no load and no stages. */
static void a_page_of_nothing_is_one(void **state)
{
    (void)state;
    json_t *journal = json_pack("{s:{s:s}, s:{s:s, s:s}}", "experiment", "name", "short", "verdict",
                                "verdict", "cannot run", "obstacle", "n1 is not ready");
    struct text page = {0};
    struct error error = {0};
    assert_int_equal(write_page(journal, "", &page, &error), 0);
    expect(&page, "<b>Could not run</b>: n1 is not ready</p>");
    assert_null(strstr(text_get(&page), "<svg"));
    text_free(&page);
    json_decref(journal);
}

/* Nothing stood in the way, and all held; but a fault did nothing. */
static void a_fault_without_effect_is_told_first(void **state)
{
    (void)state;
    json_t *journal = json_pack(
        "{s:{s:s}, s:[{s:s, s:s}, {s:s, s:s, s:s}], s:{s:s, s:n, s:[{s:s, s:s}]}}", "experiment",
        "name", "dry", "timeline", "step", "kill: n1", "proof", "proved", "step", "loss: 5%",
        "proof", "unproved", "evidence", "touched 0 packets", "verdict", "verdict", "cannot run",
        "obstacle", "expectations", "expectation", "linearizable", "verdict", "pass");
    struct text page = {0};
    struct error error = {0};
    assert_non_null(journal);
    assert_int_equal(write_page(journal, "", &page, &error), 0);
    expect(&page, "<b>Could not run</b>: 'loss: 5%' had no effect: touched 0 packets</p>");
    text_free(&page);
    json_decref(journal);
}

static void what_cannot_be_read_is_named(void **state)
{
    (void)state;
    json_t *journal = make_journal(), *empty = json_object();
    struct text page = {0};
    struct error error = {0};
    assert_int_equal(write_page(journal, "{\"type\":\"ok\",\"process\":7}\n[1]\n", &page, &error),
                     -EINVAL);
    assert_string_equal(error.place, "history.jsonl:2");
    assert_int_equal(write_page(empty, "", &page, &error), -EINVAL);
    assert_string_equal(error.place, "journal.json");
    text_free(&page);
    json_decref(journal);
    json_decref(empty);
}

static void two_runs_side_by_side(void **state)
{
    (void)state;
    json_t *journal = make_journal();
    const struct html_run runs[2] = {{journal, history, strlen(history)}, {journal, "", 0}};
    struct text told = {0};
    struct error error = {0};
    assert_int_equal(html_compare(runs, &told, &error), 0);
    expect(&told,
           "  verdict                                                        fail       fail\n");
    expect(&told,
           "  linearizable                                                   fail       fail\n");
    expect(&told,
           "* requests                                                       4          0\n");
    expect(&told,
           "* completed                                                      2          0\n");
    expect(&told,
           "* refused or failed                                              1          0\n");
    expect(&told,
           "* p99 latency                                                    100 ms     0 ms\n");
    text_free(&told);
    json_decref(journal);
}

/* Two answers in the second before the fault; one after it is half as much. */
static void recovery_is_told(void **state)
{
    (void)state;
    static const char lasting[] = LINE("1000", "0", "invoke", "read", "\"value\":null")
        LINE("200000000", "0", "ok", "read", "\"value\":1")
            LINE("300000000", "0", "invoke", "read", "\"value\":null")
                LINE("400000000", "0", "ok", "read", "\"value\":1")
                    LINE("1500000000", "0", "invoke", "read", "\"value\":null");
    static const char back[] = LINE("2500001000", "0", "ok", "read", "\"value\":1");
    json_t *journal = make_journal();
    struct text recovered = {0}, told = {0};
    struct error error = {0};
    text_append(&recovered, "%s%s", lasting, back);
    const struct html_run runs[2] = {{journal, lasting, strlen(lasting)},
                                     {journal, text_get(&recovered), recovered.length}};
    assert_int_equal(html_compare(runs, &told, &error), 0);
    expect(&told,
           "  completed per second before the faults                         2          2\n");
    expect(&told,
           "  completed per second during the faults                         0          0\n");
    expect(&told,
           "* completed per second after the faults                          0          1\n");
    expect(&told,
           "* time to recover half of the earlier throughput                 never      0.5 s\n");
    text_free(&recovered);
    text_free(&told);
    json_decref(journal);
}

static void what_reads_found_has_a_chart(void **state)
{
    (void)state;
#define TXN(time, steps)                                                                           \
    LINE(time "0", "0", "invoke", "txn", "\"value\":" steps)                                       \
    LINE(time "9", "0", "ok", "txn", "\"value\":" steps)
    static const char bank[] = TXN("1000", "[[\"add\",\"k1\",-105],[\"add\",\"k2\",105]]")
        TXN("4000000", "[[\"r\",\"k1\",-5],[\"r\",\"k2\",100]]");
    json_t *journal = make_journal();
    struct text page = {0};
    struct error error = {0};
    assert_int_equal(write_page(journal, history, &page, &error), 0);
    assert_null(strstr(text_get(&page), "Total balance"));
    assert_int_equal(write_page(journal, bank, &page, &error), 0);
    expect(&page, "c0 reads k1 -5, k2 100 (sum 95)");
    expect(&page, "Total balance");
    expect(&page, "\"values\":\",95,,");
    expect(&page, "\"values\":\",-5,,");
    text_free(&page);
    json_decref(journal);
}

static void a_history_that_is_left_out_is_said_to_be(void **state)
{
    (void)state;
    json_t *journal = make_journal();
    struct text page = {0};
    struct error error = {0};
    char *huge = memory_allocate_zeroed(HTML_HISTORY_MAX_BYTES + 1, 1);
    assert_int_equal(html_write(journal, huge, HTML_HISTORY_MAX_BYTES + 1, NULL, 0, &page, &error),
                     0);
    expect(&page, "omitted because history.jsonl is larger than 48 MiB");
    free(huge);
    text_free(&page);
    json_decref(journal);
}

static void of_a_long_set_the_newest_elements_are_told(void **state)
{
    (void)state;
    static const char read[] = LINE("1000", "0", "invoke", "read", "\"value\":null")
        LINE("2000", "0", "ok", "read", "\"value\":[1,2,3,4,5,6,7,8]");
    json_t *journal = make_journal();
    struct text page = {0};
    struct error error = {0};
    assert_int_equal(write_page(journal, read, &page, &error), 0);
    expect(&page, "c0 read k1: 8 elements, [...,3,4,5,6,7,8]");
    expect(&page, "\"values\":\"8,,");
    text_free(&page);
    json_decref(journal);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_page_tells_what_was_wrong),
        cmocka_unit_test(bars_and_rows_are_explained),
        cmocka_unit_test(the_page_is_whole_and_harmless),
        cmocka_unit_test(silence_is_told_and_only_where_there_was_load),
        cmocka_unit_test(an_answer_counts_when_it_came),
        cmocka_unit_test(reasons_that_are_alike_are_one),
        cmocka_unit_test(who_could_reach_whom_is_told_link_by_link),
        cmocka_unit_test(lines_have_the_time_when_they_were_seen),
        cmocka_unit_test(of_a_long_log_each_time_has_its_share),
        cmocka_unit_test(marks_of_nonsense_do_no_harm),
        cmocka_unit_test(nothing_is_cut_within_a_letter),
        cmocka_unit_test(a_log_is_text),
        cmocka_unit_test(a_page_of_nothing_is_one),
        cmocka_unit_test(a_fault_without_effect_is_told_first),
        cmocka_unit_test(what_cannot_be_read_is_named),
        cmocka_unit_test(two_runs_side_by_side),
        cmocka_unit_test(recovery_is_told),
        cmocka_unit_test(what_reads_found_has_a_chart),
        cmocka_unit_test(a_history_that_is_left_out_is_said_to_be),
        cmocka_unit_test(of_a_long_set_the_newest_elements_are_told),
    };
    return cmocka_run_group_tests_name("page", tests, NULL, NULL);
}
