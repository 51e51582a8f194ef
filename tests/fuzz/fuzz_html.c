/* Fuzzes the HTML report. The input has the journal, the marks of a log and that log on one line
 * each, and then the history. What cannot be read must be refused with a reason, and the report
 * must have no script but its own. */
#include "chaos/history/file.h"
#include "chaos/report/html/html.h"
#include "tests/fuzz/fuzz.h"

enum { GAP = 100 };

static void check_choice(const json_t *marks, uint64_t length)
{
    struct html_part parts[HTML_PARTS_MAX];
    size_t count = html_choose_parts(marks, length, parts);
    uint64_t sum = 0;
    require(count <= HTML_PARTS_MAX && (count > 0) == (length > 0));
    for (size_t i = 0; i < count; i++) {
        require(parts[i].begin < parts[i].end && (i == 0 || parts[i - 1].end < parts[i].begin));
        sum += parts[i].end - parts[i].begin;
    }
    require(sum <= 64 * 1024 && (count == 0 || parts[count - 1].end == length));
}

static void check_html(const struct text *html)
{
    const char *script = strstr(text_get(html), "<script");
    require(script != NULL && !strstr(script + 1, "<script"));
    require(strlen(text_get(html)) == html->length && !strchr(text_get(html), '\033'));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    char *lines[3];
    for (size_t i = 0; i < 3; i++)
        lines[i] = fuzz_take_line(&bytes, &size);
    json_t *journal = json_loads(lines[0], 0, NULL), *marks = json_loads(lines[1], 0, NULL);
    size_t half = strlen(lines[2]) / 2, rest = strlen(lines[2]) - half;
    const struct html_part parts[] = {{0, half, lines[2]},
                                      {half + GAP, half + GAP + rest, lines[2] + half}};
    const struct html_log log = {"n1", marks, parts, 2};
    struct text html = {0};
    struct history history;
    int code = history_read_run((const char *)bytes, size, "history.jsonl", &history, &fuzz_error);
    if (code == 0)
        code = html_write(&(struct html_run){journal, &history}, &log, 1, &html, &fuzz_error);
    history_free(&history);
    if (fuzz_is_read(code))
        check_html(&html);
    for (uint64_t length = 0; length < UINT64_MAX / 1000; length = 3 * length + 1000)
        check_choice(marks, length);
    text_free(&html);
    json_decref(journal);
    json_decref(marks);
    for (size_t i = 0; i < 3; i++)
        free(lines[i]);
    return 0;
}
