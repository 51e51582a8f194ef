/* This file parses a retry policy: "never", "every 1s", or "backoff 1s to 16s with jitter". */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/reader.h"
#include "chaos/experiment/shorthand.h"
#include "proxy/base/monotonic.h"

enum { SENTENCE_MAX = 100 };

[[nodiscard]]
static int read_pause(const struct reader *reader, const struct document_node *node, char *word,
                      uint64_t minimum_ns, uint64_t *pause_ns)
{
    struct document_node duration = *node;
    duration.text = word;
    return reader_duration(reader, &duration, "the retry interval", minimum_ns, 3600 * NS_PER_S,
                           pause_ns);
}

int experiment_read_retry(const struct reader *reader, const struct document_node *node,
                          struct experiment_retry *retry)
{
    const char *text;
    char plain[SENTENCE_MAX + 1] = "", first[SENTENCE_MAX + 1] = "", longest[SENTENCE_MAX + 1] = "";
    int every = 0, backoff = 0, jitter = 0;
    int result = reader_line(reader, node, "retry", SENTENCE_MAX, &text);
    if (result)
        return result;
    for (size_t i = 0; text[i]; i++)
        plain[i] = (char)tolower((unsigned char)text[i]);
    shorthand_join_quantities(plain);
    if (strcmp(plain, "never") == 0)
        return 0;
    sscanf(plain, "every %100s%n", first, &every);
    sscanf(plain, "backoff %100s to %100s%n with jitter%n", first, longest, &backoff, &jitter);
    int length = (int)strlen(plain);
    if (every != length && backoff != length && jitter != length)
        return reader_refuse(reader, node,
                             "'%s' is not a retry policy: write 'never', 'every 1s', 'backoff 1s "
                             "to 16s' or 'backoff 1s to 16s with jitter'",
                             text);
    retry->jitter = jitter == length;
    result = read_pause(reader, node, first, NS_PER_MS, &retry->first_ns);
    if (!result && every != length)
        result = read_pause(reader, node, longest, retry->first_ns, &retry->longest_ns);
    return result;
}
