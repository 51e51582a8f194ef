/* Recognizes a table, a database or a bucket that no longer exists.
 *
 * A store without tables returns nothing for a key that it has lost, and the checkers notice that.
 * Other stores return an error instead, which would leave the loss of all data without a verdict.
 * Users' own clients pass on only the text of that error, so the text decides. It counts only if
 * the same node has served the data before, and still returns the error at the end of the audit. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "chaos/audit/internal.h"

static bool begins_with_any(const char *text, const char *const *phrases)
{
    for (text += strspn(text, " _"); *phrases; phrases++)
        if (strncmp(text, *phrases, strlen(*phrases)) == 0)
            return true;
    return false;
}

bool audit_error_means_vanished(const char *error)
{
    static const char *const containers[] = {"table",  "relation", "database",   "schema",
                                             "bucket", "keyspace", "collection", "index",
                                             "topic",  "stream",   "queue",      NULL};
    static const char *const before[] = {"no such", "nosuch", "unknown", "unconfigured", NULL};
    static const char *const after[] = {"does not exist", "doesn't exist", "not found", "not_found",
                                        NULL};
    char text[HISTORY_REASON_MAX] = "";
    for (size_t i = 0; error[i] && i + 1 < sizeof(text); i++)
        text[i] = (char)tolower((unsigned char)error[i]);
    for (const char *at = text; *at; at++) {
        for (const char *const *phrase = before; *phrase; phrase++)
            if (strncmp(at, *phrase, strlen(*phrase)) == 0 &&
                begins_with_any(at + strlen(*phrase), containers))
                return true;
        if (!isalpha((unsigned char)*at) || !begins_with_any(at, containers))
            continue;
        const char *name = at + strcspn(at, " _");
        name += strspn(name, " _");
        if (begins_with_any(name, after) || begins_with_any(name + strcspn(name, " "), after))
            return true;
    }
    /* PostgreSQL says this if it still knows a table whose file is gone. */
    return strstr(text, "could not open file \"base/") && strstr(text, "no such file");
}

void audit_find_vanished_data(struct audit *audit)
{
    struct check_audit *findings = audit->findings;
    node_set nodes = audit->running & audit->members & ~findings->read &
                     (audit->served | findings->baseline.reads);
    for (; nodes && !findings->found_garbage; nodes &= nodes - 1) {
        size_t node = node_set_first(nodes);
        if (!audit_error_means_vanished(audit->copies[node].reason))
            continue;
        snprintf(findings->violation, sizeof(findings->violation),
                 "at the end, the data of %s had vanished: %s", audit_node_name(audit, node),
                 audit->copies[node].reason);
        memcpy(findings->outage, findings->violation, sizeof(findings->outage));
        findings->service = CHECK_SERVICE_LOST;
        findings->has_vanished = true;
        findings->violation_node = node;
        return;
    }
}
