#include "chaos/check/result.h"

#include <stdio.h>
#include <string.h>

const char *check_verdict_name(enum check_verdict verdict)
{
    static const char *const names[] = {"unknown", "pass", "fail"};
    return names[verdict];
}

enum check_verdict check_worse(enum check_verdict a, enum check_verdict b)
{
    if (a == CHECK_FAIL || b == CHECK_FAIL)
        return CHECK_FAIL;
    return a == CHECK_UNKNOWN || b == CHECK_UNKNOWN ? CHECK_UNKNOWN : CHECK_PASS;
}

const char *check_cause_name(enum check_cause cause)
{
    static const char *const names[] = {
        [CAUSE_NONE] = "none",
        [CAUSE_DRAWN_FAULTS] = "drawn-faults",
        [CAUSE_EXPERIMENT] = "experiment",
        [CAUSE_NO_SERVICE] = "no-service",
        [CAUSE_CHECKER_LIMIT] = "checker-limit",
        [CAUSE_MACHINE_STALL] = "machine-stall",
        [CAUSE_DATA_ELSEWHERE] = "data-elsewhere",
        [CAUSE_BYPASS] = "bypass",
        [CAUSE_ABORTED] = "aborted",
        [CAUSE_BROKEN_TEST] = "broken-test",
        [CAUSE_VIOLATION] = "violation",
    };
    return names[cause];
}

enum check_cause check_cause_parse(const char *name)
{
    for (enum check_cause cause = CAUSE_NONE; cause <= CAUSE_VIOLATION; cause++)
        if (strcmp(name, check_cause_name(cause)) == 0)
            return cause;
    return CAUSE_ABORTED;
}

bool check_cause_is_untested(enum check_cause cause)
{
    return cause == CAUSE_DRAWN_FAULTS || cause == CAUSE_EXPERIMENT || cause == CAUSE_NO_SERVICE;
}

void check_result_free(struct check_result *result)
{
    text_free(&result->reason);
    text_free(&result->explanation);
    text_free(&result->models);
    text_free(&result->log);
    *result = (struct check_result){0};
}

void check_result_set_cause(struct check_result *result, enum check_cause cause)
{
    if (cause != result->cause)
        result->headline[0] = '\0';
    result->cause = cause;
    result->verdict = cause == CAUSE_NONE        ? CHECK_PASS
                      : cause == CAUSE_VIOLATION ? CHECK_FAIL
                                                 : CHECK_UNKNOWN;
}

void check_result_set(struct check_result *result, enum check_cause cause, const char *format, ...)
{
    char summary[CHECK_SUMMARY_MAX] = "";
    va_list args;
    va_start(args, format);
    vsnprintf(summary, sizeof(summary), format, args);
    va_end(args);
    memcpy(result->summary, summary, sizeof(summary));
    result->headline[0] = '\0';
    check_result_set_cause(result, cause);
}

void check_result_append(struct check_result *result, const char *format, ...)
{
    size_t length = strlen(result->summary);
    va_list args;
    va_start(args, format);
    vsnprintf(result->summary + length, sizeof(result->summary) - length, format, args);
    va_end(args);
}

void check_result_add_evidence(struct check_result *result, size_t operation)
{
    for (size_t i = 0; i < result->evidence_count; i++)
        if (result->evidence[i] == operation)
            return;
    if (result->evidence_count < CHECK_EVIDENCE_MAX)
        result->evidence[result->evidence_count++] = operation;
}
