/* What a run may have left, or somebody else in its place: the journal, how long a log was when,
 * that log, and the history, each on a line but the last. What can't be read is refused with a
 * reason; the page has no script but its own. */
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

static void check_page(const struct text *page)
{
    const char *script = strstr(text_get(page), "<script");
    require(script != NULL && !strstr(script + 1, "<script"));
    require(strlen(text_get(page)) == page->length && !strchr(text_get(page), '\033'));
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
    struct text page = {0};
    int code = html_write(journal, (const char *)bytes, size, &log, 1, &page, &fuzz_error);
    if (fuzz_is_read(code))
        check_page(&page);
    for (uint64_t length = 0; length < UINT64_MAX / 1000; length = 3 * length + 1000)
        check_choice(marks, length);
    text_free(&page);
    json_decref(journal);
    json_decref(marks);
    for (size_t i = 0; i < 3; i++)
        free(lines[i]);
    return 0;
}
