#include "chaos/run/mentions.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/times.h"
#include "chaos/process/new_errors.h"
#include "chaos/run/node_logs.h"
#include "chaos/terminal/columns.h"

enum { LINES_PER_NODE = 6, LINE_WIDTH = 300 };
enum { WORD_MIN = 6 }; /* A shorter value would occur by chance. */

static bool is_change(const struct proof_item *item)
{
    return item->is_request && !history_reads(item->request.function);
}

static void add_line(const char *node, const char *line, json_t *list)
{
    [[gnu::cleanup(text_free)]] struct text plain = {};
    columns_append_clipped(line + strspn(line, " \t"), LINE_WIDTH, &plain);
    json_array_append_new(list, json_pack("{s:s, s:s}", "node", node, "line", text_get(&plain)));
}

static bool has_word(const char *line, const char *word)
{
    size_t length = strlen(word);
    for (const char *at = line; length >= WORD_MIN && (at = strstr(at, word)); at++)
        if (!isalnum((unsigned char)at[length]))
            return true;
    return false;
}

static bool names_change(const struct report *report, struct proof_requests proof, const char *line)
{
    for (const struct proof_item *item = proof.items; item < proof.items + proof.count; item++) {
        const struct transcript_entry sent =
            transcript_get(&report->transcript, item->request.sent);
        if (is_change(item) && (has_word(line, sent.value) || has_word(line, sent.key)))
            return true;
    }
    return false;
}

static void add_errors(const struct report *report, struct proof_requests proof, size_t node,
                       json_t *list)
{
    const struct proof_item *failed = proof.items, *end = proof.items + proof.count;
    while (failed < end && (!is_change(failed) || history_is_answered(&failed->request)))
        failed++;
    if (failed == end || failed->request.settled_ns == HISTORY_NEVER)
        return;
    size_t offset;
    [[gnu::cleanup(text_free)]] struct text errors = {};
    [[gnu::cleanup(text_free)]] struct text log =
        node_logs_read_until(report, node, failed->request.invoke_ns,
                             failed->request.settled_ns + TIMES_JITTER_NS, &offset);
    new_errors_find(text_get(&log), offset, &errors);
    for (char *rest = errors.data; rest && *rest;) {
        const char *line = strsep(&rest, "\n");
        if (!names_change(report, proof, line))
            add_line(report->experiment->cluster.nodes[node], line, list);
    }
}

static void add_mentions(const struct report *report, struct proof_requests proof, size_t node,
                         json_t *list)
{
    size_t offset, count = 0;
    [[gnu::cleanup(text_free)]] struct text log =
        node_logs_read_until(report, node, proof.items->request.invoke_ns - TIMES_JITTER_NS,
                             proof.items[proof.count - 1].request.invoke_ns, &offset);
    for (char *rest = log.data ? log.data + offset : nullptr; rest && count < LINES_PER_NODE;) {
        const char *line = strsep(&rest, "\r\n");
        if (!names_change(report, proof, line))
            continue;
        add_line(report->experiment->cluster.nodes[node], line, list);
        count++;
    }
}

json_t *mentions_find(const struct report *report, struct proof_requests proof)
{
    json_t *list = json_array();
    for (size_t node = 0; proof.count && node < report->experiment->cluster.node_count; node++) {
        add_errors(report, proof, node, list);
        add_mentions(report, proof, node, list);
    }
    return list;
}
