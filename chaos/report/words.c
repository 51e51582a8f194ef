/* Quotes text for the shell, and summarizes the responses of each side. */
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/shell.h"
#include "chaos/report/report.h"
#include "proxy/base/plain.h"

enum { MEMBERS_REPORTED = 8 }; /* The event log names at most this many nodes per side. */

/* Spells out a word that has characters which can't be printed on one line. Every shell understands
 * printf, but $(...) drops a final line break. Only that case needs $'...', which dash lacks. */
static void append_with_escapes(struct text *out, const char *word)
{
    bool ends_line = word[strlen(word) - 1] == '\n';
    text_append(out, ends_line ? "$'" : "\"$(printf '");
    for (const char *at = word; *at; at++) {
        bool is_option = at == word && *at == '-';
        if (*at == '\n')
            text_append(out, "\\n");
        else if (*at == ' ' || (shell_is_plain((char[]){*at, '\0'}) && *at != '%' && !is_option))
            text_append_bytes(out, at, 1);
        else
            text_append(out, "\\%03o", (unsigned)(unsigned char)*at);
    }
    text_append(out, ends_line ? "'" : "')\"");
}

void report_append_shell_word(struct text *out, const char *word)
{
    char *shown = plain_copy(word, PLAIN_LINE);
    bool printable = strcmp(shown, word) == 0;
    free(shown);
    if (!printable) {
        append_with_escapes(out, word);
        return;
    }
    if (*word && shell_is_plain(word)) {
        text_append(out, "%s", word);
        return;
    }
    text_append(out, "'");
    for (const char *at = word; *at; at++)
        if (*at == '\'')
            text_append(out, "'\\''");
        else
            text_append_bytes(out, at, 1);
    text_append(out, "'");
}

/* Lists the nodes of a side, and abbreviates a long list. */
static void append_members(const char (*nodes)[RULESET_NAME_MAX], size_t count, const uint8_t *side,
                           uint8_t which, struct text *out)
{
    size_t named = 0, members = 0;
    for (size_t i = 0; i < count; i++) {
        if (side[i] != which)
            continue;
        if (members++ < MEMBERS_REPORTED)
            text_append(out, "%s%s", named++ ? "," : " ", nodes[i]);
    }
    if (members > named)
        text_append(out, " and %zu more", members - named);
}

/* Summarizes the responses of one side, or of all nodes for CHECK_SIDE_NONE. */
static void append_side(const char (*nodes)[RULESET_NAME_MAX], size_t count, const uint8_t *side,
                        uint8_t which, const struct workload_counts *before,
                        const struct workload_counts *now, struct text *out)
{
    static const char *const names[] = {"all nodes", "majority", "minority"};
    struct workload_counts sum = {0};
    uint64_t most_failures = 0; /* The reason is that of the node with the most failures. */
    text_append(out, "%s%s", out->length ? "; " : "", names[which]);
    if (which != CHECK_SIDE_NONE)
        append_members(nodes, count, side, which, out);
    for (size_t i = 0; i < count; i++) {
        if (which != CHECK_SIDE_NONE && side[i] != which)
            continue;
        sum.ok += now[i].ok - before[i].ok;
        uint64_t refused = now[i].refused - before[i].refused;
        uint64_t unknown = now[i].unknown - before[i].unknown;
        sum.timed_out += now[i].timed_out - before[i].timed_out;
        sum.unsent += now[i].unsent - before[i].unsent;
        sum.refused += refused;
        sum.unknown += unknown;
        if ((refused || unknown) && refused + unknown >= most_failures) {
            most_failures = refused + unknown;
            memcpy(sum.reason, now[i].reason, sizeof(sum.reason));
        }
    }
    text_append(out, ": %llu ok", (unsigned long long)sum.ok);
    if (sum.refused)
        text_append(out, ", %llu failed", (unsigned long long)sum.refused);
    if (sum.unknown)
        text_append(out, ", %llu unknown", (unsigned long long)sum.unknown);
    if (sum.reason[0])
        text_append(out, " (%s)", sum.reason);
    if (sum.timed_out)
        text_append(out, ", %llu timed out", (unsigned long long)sum.timed_out);
    if (sum.unsent)
        text_append(out, ", %llu not sent while a client restarted",
                    (unsigned long long)sum.unsent);
}

void report_append_sides(const char (*nodes)[RULESET_NAME_MAX], size_t count, const uint8_t *side,
                         const struct workload_counts *before, const struct workload_counts *now,
                         struct text *out)
{
    struct text line = {0};
    size_t members[3] = {0};
    for (size_t i = 0; i < count; i++)
        members[side[i]]++;
    if (members[CHECK_SIDE_MINORITY])
        append_side(nodes, count, side, CHECK_SIDE_MINORITY, before, now, &line);
    if (members[CHECK_SIDE_MAJORITY])
        append_side(nodes, count, side, CHECK_SIDE_MAJORITY, before, now, &line);
    if (line.length == 0)
        append_side(nodes, count, side, CHECK_SIDE_NONE, before, now, &line);
    text_append(out, "%s", text_get(&line));
    text_free(&line);
}
