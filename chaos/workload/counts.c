/* This file counts operations by outcome and keeps the reason for the latest failure. */
#include <stdio.h>
#include <string.h>

#include "chaos/workload/workload.h"

/* Returns how much of a refusal to keep. A code such as NOQUORUM is enough, unlike ERR or HTTP. */
static size_t significant_length(const char *reason)
{
    size_t word = strspn(reason, "ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    bool is_vague = strncmp(reason, "ERR", 3) == 0 || strncmp(reason, "HTTP", 4) == 0;
    bool code = word > 1 && reason[word] == ' ' && !is_vague;
    return code ? word : strlen(reason);
}

/* A reason that is too long is cut after a word if it has several, and ends in an ellipsis. */
static void keep_reason(struct workload_counts *counts, const char *reason)
{
    size_t length = significant_length(reason);
    bool is_cut = length >= sizeof(counts->reason);
    if (is_cut) {
        size_t room = sizeof(counts->reason) - sizeof(" ...");
        for (length = room; length > 0 && reason[length] != ' ';)
            length--;
        length = length ?: room;
    }
    snprintf(counts->reason, sizeof(counts->reason), "%.*s%s", (int)length, reason,
             is_cut ? " ..." : "");
}

/* Returns whether the operation is a read, or an attempt to connect, that got no response in time.
 * A history records it as failed because it changed nothing. */
static bool workload_timed_out(const struct history_operation *operation)
{
    return operation->outcome == HISTORY_FAIL && operation->timed_out;
}

void workload_count(struct workload_counts *counts, const struct history_operation *operation)
{
    if (workload_timed_out(operation)) {
        counts->timed_out++;
        return;
    }
    switch (operation->outcome) {
    case HISTORY_OK:
    case HISTORY_MISMATCH:
        counts->ok++;
        break;
    case HISTORY_FAIL:
        counts->refused++;
        break;
    case HISTORY_UNKNOWN:
        counts->unknown++;
        counts->errors += !operation->timed_out;
        break;
    }
    if (operation->reason[0] &&
        (operation->outcome == HISTORY_FAIL || operation->outcome == HISTORY_UNKNOWN))
        keep_reason(counts, operation->reason);
}
