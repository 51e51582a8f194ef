#include "chaos/process/new_errors.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/process/crash_reason.h"
#include "proxy/base/hash_table.h"
#include "proxy/base/random.h"

enum { SHOWN_BYTES_MAX = 240 };

static bool reports_error(const char *line)
{
    static const char *const words[] = {"error", "exception", "fatal",
                                        "panic", "critical",  "assert"};
    for (size_t i = 0; *line != ' ' && *line != '\t' && i < sizeof(words) / sizeof(words[0]); i++)
        if (strcasestr(line, words[i]))
            return true;
    return false;
}

/* Returns whether the line reports an error of a new kind, and remembers that kind. */
static bool is_news(const char *line, struct hash_table *kinds)
{
    char *copy = memory_must(strndup(line, strcspn(line, "\n")));
    bool is_error = reports_error(copy);
    uint64_t kind = 0;
    for (char *rest = copy; is_error && rest;) {
        const char *word = strsep(&rest, " \t\",=");
        if (!strpbrk(word, "0123456789"))
            kind = random_key_fold_text(kind, word);
    }
    free(copy);
    return is_error && hash_table_add(kinds, (int64_t)kind, 1) == 1;
}

static void append_line(const char *line, struct text *out)
{
    size_t length = strcspn(line, "\r\n");
    crash_reason_append_line(line, length < SHOWN_BYTES_MAX ? length : SHOWN_BYTES_MAX, out);
    text_append(out, "%s\n", length > SHOWN_BYTES_MAX ? "..." : "");
}

/* The first error often names the cause, and the last one its consequence. */
void new_errors_find(const char *log, size_t since, struct text *out)
{
    struct hash_table kinds = {0};
    struct text exception = {0};
    const char *first = NULL, *last = NULL;
    for (const char *line = log; *line; line += strspn(line, "\n")) {
        if (is_news(line, &kinds) && line >= log + since) {
            first = first ?: line;
            last = line;
        }
        line += strcspn(line, "\n");
    }
    if (first && crash_reason_find(log + since, strlen(log + since), &exception))
        first = last = text_get(&exception);
    if (first)
        append_line(first, out);
    if (last != first)
        append_line(last, out);
    hash_table_free(&kinds);
    text_free(&exception);
}
