/* This check detects a cluster that does not support the commands of the workload. */
#include <errno.h>
#include <string.h>

#include "chaos/workload/outcome.h"

/* Returns whether every operation is a transaction that failed as an unknown command. */
static bool knows_no_transactions(const struct history *history, const char *unknown)
{
    for (size_t i = 0; i < history->count; i++)
        if (!operation_takes(history->operations[i].function, OPERATION_TAKES_STEPS) ||
            strncmp(history->operations[i].reason, unknown, strlen(unknown)) != 0)
            return false;
    return history->count > 0;
}

int workload_check_commands(const struct history *history, struct error *error)
{
    static const struct {
        const char *command, *part; /* the command, and its name in the mix */
        const char *mix;            /* a mix that avoids the command */
    } words[HISTORY_FUNCTIONS] = {
        [HISTORY_READ] = {"GET", "read", "write: 100"},
        [HISTORY_WRITE] = {"SET", "write", "read: 100"},
        [HISTORY_CAS] = {"CAS", "cas", "read: 60, write: 40"},
        [HISTORY_GET] = {"GET", "read", "write: 100"},
        [HISTORY_PUT] = {"SET", "write", "read: 100"},
        [HISTORY_APPEND] = {"APPEND", "append", "read: 60, write: 40"},
    };
    static const char unknown[] = "ERR unknown command";
    size_t not_known[HISTORY_FUNCTIONS] = {0}, known[HISTORY_FUNCTIONS] = {0};
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        if (strncmp(operation->reason, unknown, strlen(unknown)) == 0)
            not_known[operation->function]++;
        else if (operation->outcome == HISTORY_OK || operation->outcome == HISTORY_MISMATCH)
            known[operation->function]++;
    }
    if (knows_no_transactions(history, unknown))
        return error_set(
            error, -EOPNOTSUPP,
            "the cluster does not support WATCH, MULTI and EXEC: every response was '%s'", unknown);
    for (size_t f = 0; f < HISTORY_FUNCTIONS; f++)
        if (words[f].command && not_known[f] > 0 && known[f] == 0)
            return error_set(error, -EOPNOTSUPP,
                             "the cluster does not support %s: every response was '%s'; remove "
                             "'%s' from the workload's mix, as in mix: {%s}",
                             words[f].command, unknown, words[f].part, words[f].mix);
    return 0;
}
