/* The check of a store of strings, for `sever check` and for a run. */
#include <stdio.h>

#include "chaos/check/kv/kv.h"
#include "chaos/cli/check_finding.h"
#include "chaos/run/workers.h"

struct checking {
    const struct kv_history *history;
    struct check_linearizable_limits limits;
    struct kv_registers registers;
    struct check_linearizable result;
};

static void *check_main(void *context)
{
    struct checking *checking = context;
    check_kv(checking->history, &checking->limits, &checking->registers, &checking->result);
    return NULL;
}

void check_kv_history(const struct kv_history *history, const struct command_kv *command,
                      struct check_linearizable *result, struct text *why,
                      command_progress_fn progress, void *context)
{
    atomic_bool stop = false;
    unsigned lanes = progress ? workers_count() : 1;
    struct checking checking = {.history = history, .limits = command->limits};
    checking.limits.steps = command->timeout_ns ? UINT64_MAX : 0;
    checking.limits.stop = &stop;
    checking.limits.each = workers_each;
    checking.limits.each_context = &lanes;
    checking.limits.lanes = lanes;
    if (!command_run_bounded(check_main, &checking, &stop, command->timeout_ns, progress,
                             context)) {
        checking.limits.steps = 0; /* Without a thread, nothing else would stop the search. */
        check_main(&checking);
    }
    *result = checking.result;
    if (result->verdict == CHECK_FAIL)
        kv_explain(history, &checking.registers, result, why);
    kv_registers_free(&checking.registers);
}

int command_check_kv(const struct command_kv *command, struct check_linearizable *result,
                     struct text *why, command_progress_fn progress, void *context,
                     struct error *error)
{
    struct kv_history history;
    int code = kv_parse(command->content, command->length, command->path, &history, error);
    if (code < 0) {
        *result = (struct check_linearizable){.verdict = CHECK_UNKNOWN};
        snprintf(result->reason, sizeof(result->reason), "%.200s", error->message);
        return code;
    }
    check_kv_history(&history, command, result, why, progress, context);
    kv_history_free(&history);
    return 0;
}
