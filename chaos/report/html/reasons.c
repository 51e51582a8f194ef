/* Writes the table beneath the charts that counts why operations were refused or unanswered. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/report/html/data.h"
#include "proxy/base/sorted.h"

enum { SHOWN_MAX = 8, REASONS_MAX = 200 };

struct reason {
    const char *text; /* the message of the first occurrence */
    uint64_t differ;  /* Bit i is set if the message's i-th number varies. */
    size_t count, minority;
};
#define DIGITS "0123456789"

/* Returns true if two messages differ only in numbers, and marks those numbers in *differ. */
static bool are_alike(const char *a, const char *b, uint64_t *differ)
{
    uint64_t bit = 1;
    while (*a && *b) {
        size_t length = strspn(a, DIGITS);
        if (length > 0 && isdigit((unsigned char)*b)) {
            bool same = length == strspn(b, DIGITS) && memcmp(a, b, length) == 0;
            *differ |= same ? 0 : bit;
            bit <<= 1;
            a += length;
            b += strspn(b, DIGITS);
        } else if (*a++ != *b++) {
            return false;
        }
    }
    return *a == *b;
}

/* Prints the message with an ellipsis for each number that varies. */
static void append_reason(const struct html_report *html, const struct reason *reason)
{
    uint64_t bit = 1;
    for (const char *at = reason->text; *at;) {
        size_t words = strcspn(at, DIGITS), digits = strspn(at + words, DIGITS);
        bool differs = digits > 0 && reason->differ & bit;
        html_append_bytes(html->out, at, differs ? words : words + digits);
        text_append(html->out, "%s", differs ? "&#8230;" : "");
        bit <<= 1;
        at += words + digits;
    }
}

/* Finds or adds the message's entry. When the table is full, its last entry collects the rest. */
static struct reason *find_reason(struct reason *reasons, size_t *count, const char *text)
{
    for (size_t i = 0; i < *count; i++) {
        uint64_t differ = reasons[i].differ;
        if (!are_alike(reasons[i].text, text, &differ))
            continue;
        reasons[i].differ = differ;
        return &reasons[i];
    }
    if (*count == REASONS_MAX)
        return &reasons[REASONS_MAX - 1];
    reasons[*count] = (struct reason){.text = *count + 1 < REASONS_MAX ? text : "other errors"};
    return &reasons[(*count)++];
}

static int compare_reasons(const void *left, const void *right)
{
    const struct reason *a = left, *b = right;
    return COMPARE(b->count, a->count);
}

void html_append_reasons(const struct html_report *html)
{
    struct reason reasons[REASONS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < html->count; i++) {
        const struct html_operation *operation = &html->operations[i];
        if (operation->outcome == HTML_OK)
            continue;
        struct reason *reason =
            find_reason(reasons, &count,
                        operation->source->reason[0] ? operation->source->reason
                                                     : "no response by the end of the run");
        reason->count++;
        reason->minority += operation->began_in_minority;
    }
    qsort(reasons, count, sizeof(*reasons), compare_reasons);
    if (count > 0)
        text_append(html->out, "<table class=\"reasons\">\n");
    for (size_t i = 0; i < count && i < SHOWN_MAX; i++) {
        text_append(html->out, "<tr><td align=\"right\">%zu</td><td>", reasons[i].count);
        append_reason(html, &reasons[i]);
        if (reasons[i].minority)
            text_append(html->out, " &#8212; %zu on the minority side", reasons[i].minority);
        text_append(html->out, "</td></tr>\n");
    }
    if (count > 0)
        text_append(html->out, "</table>\n");
    if (count > SHOWN_MAX)
        text_append(html->out, "<p>%zu more errors are not shown.</p>\n", count - SHOWN_MAX);
}
