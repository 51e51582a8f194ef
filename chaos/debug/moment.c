#include "chaos/debug/moment.h"

#include <sys/wait.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/report/json_fields.h"
#include "chaos/verdict/causes.h"
#include "chaos/virtual/layout.h"
#include "proxy/base/monotonic.h"

/* A supervisor may take this long to exit after its child, or Sever to notice an exit. */
#define NOTICE_NS (10 * NS_PER_S)

/* A restart loop is dated by its first exit, which the journal may excuse. */
static void find_crash(const struct run_result *result, const json_t *exits,
                       struct moment_failure *failure)
{
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct result_expectation *item = &result->expectations[i];
        if (item->subject == SUBJECT_CRASH && item->has_violation && item->violation.node.length) {
            failure->crashed_node = text_get(&item->violation.node);
            failure->crash_ns = failure->origin_ns + (uint64_t)item->violation.time_ns;
        }
    }
    for (size_t i = 0; i < json_array_size(exits) && !failure->crashed_node; i++) {
        const json_t *exit = json_array_get(exits, i);
        if (json_is_true(json_object_get(exit, "excused")))
            continue;
        failure->crashed_node = string_of(exit, "node");
        failure->crash_ns = failure->origin_ns + number_of(exit, "time_ns");
    }
}

struct moment_failure moment_find_failure(const struct run_result *result, const json_t *journal)
{
    struct moment_failure failure = {.origin_ns = number_of(journal, "history_origin_ns")};
    const struct result_expectation *first = causes_find_first(result);
    const json_t *exits = json_object_get(journal, "exits");
    if (first && first->violation.time_ns) {
        failure.expectation = text_get(&first->text);
        failure.node = first->violation.node.data;
        failure.violation_ns = failure.origin_ns + (uint64_t)first->violation.time_ns;
    }
    find_crash(result, exits, &failure);
    for (size_t i = 0; failure.crashed_node && i < json_array_size(exits); i++) {
        const json_t *exit = json_array_get(exits, i);
        uint64_t at_ns = failure.origin_ns + number_of(exit, "time_ns");
        if (at_ns < failure.crash_ns && strcmp(string_of(exit, "node"), failure.crashed_node) == 0)
            failure.earlier_exit_ns = at_ns;
    }
    return failure;
}

/* Without a lab, only the working directory shows the node. */
static bool belongs_to(const char *node, const char *host_name, const char *directory)
{
    char prefix[SEVER_PATH_MAX];
    snprintf(prefix, sizeof(prefix), GUEST_OUT "/%s/", node);
    return *host_name ? strcmp(host_name, node) == 0
                      : strncmp(directory, prefix, strlen(prefix)) == 0;
}

/* A signal that dumps core is the best explanation, and the first one is the cause of later ones.
 * Otherwise the server is told from its short-lived helpers by its age. A wrapper script is only a
 * little older than the server, and exits after it. */
static bool is_better(const struct moment_crash *later, const struct moment_crash *best)
{
    if (WCOREDUMP(best->exit.status) || WCOREDUMP(later->exit.status))
        return !WCOREDUMP(best->exit.status);
    return later->position.now_ns - later->exit.started_ns >
           2 * (best->position.now_ns - best->exit.started_ns);
}

void moment_consider_exit(const struct moment_failure *failure, const char *host_name,
                          const struct moment_crash *candidate, struct moment_crash *best)
{
    uint64_t at_ns = candidate->position.now_ns;
    if (failure->crashed_node && at_ns > failure->earlier_exit_ns && at_ns <= failure->crash_ns &&
        at_ns + NOTICE_NS >= failure->crash_ns &&
        belongs_to(failure->crashed_node, host_name, candidate->exit.directory) &&
        (!best->number || is_better(candidate, best)))
        *best = *candidate;
}
