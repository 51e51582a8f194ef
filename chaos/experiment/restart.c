#include "chaos/experiment/restart.h"

#include <ctype.h>

#include "chaos/experiment/reader.h"
#include "proxy/base/monotonic.h"

#define BACKOFF_RESET_NS (10 * NS_PER_S)
#define BACKOFF_MAX_NS (60 * NS_PER_S)
#define DELAY_NS (100 * NS_PER_MS) /* This is systemd's default. */
#define LONGEST_NS (3600 * NS_PER_S)

/* A shell exits with 128 + N if signal N has killed its command. */
static bool is_signal(int status)
{
    return status < 0 || (status > 128 && status <= 128 + 64);
}

bool restart_policy_expects(const struct restart_policy *policy, int status)
{
    return status >= 0 && policy->expected[status];
}

bool restart_policy_applies(const struct restart_policy *policy, int status)
{
    return restart_policy_expects(policy, status) || (policy->follows_crashes && is_signal(status));
}

/* Limited attempts back off as under Docker, because that decides which outage they survive. */
bool restart_policy_attempt(const struct restart_policy *policy, uint64_t uptime_ns,
                            struct restart_count *count)
{
    if (!policy->attempts || !count->attempts || uptime_ns >= BACKOFF_RESET_NS)
        count->delay_ns = policy->delay_ns;
    else if (count->delay_ns < BACKOFF_MAX_NS)
        count->delay_ns =
            count->delay_ns < BACKOFF_MAX_NS / 2 ? 2 * count->delay_ns : BACKOFF_MAX_NS;
    return !policy->attempts || count->attempts++ < policy->attempts;
}

int experiment_read_statuses(const struct reader *reader, const struct document_node *node,
                             const char *what, bool statuses[EXPERIMENT_STATUSES])
{
    bool is_single = node->kind == DOCUMENT_SCALAR;
    int result = is_single ? 0 : reader_check_list(reader, node, what, 1, EXPERIMENT_STATUSES);
    for (size_t i = 0; !result && i < (is_single ? 1 : node->count); i++) {
        int64_t status;
        result = reader_integer(reader, is_single ? node : node->items[i], "exit status", 0,
                                EXPERIMENT_STATUSES - 1, &status);
        if (!result)
            statuses[status] = true;
    }
    return result;
}

[[nodiscard]]
static int read_condition(const struct reader *reader, const struct document_node *node,
                          struct restart_policy *policy)
{
    static const char *const words[] = {"always", "on-failure", "never"};
    unsigned word = 0;
    if (node->kind != DOCUMENT_SCALAR || !isalpha((unsigned char)node->text[0]))
        return experiment_read_statuses(reader, node, "restart", policy->expected);
    int result = reader_one_of(reader, node, "restart", words, 3, &word);
    if (word == 2) {
        *policy = (struct restart_policy){0};
        return result;
    }
    policy->follows_crashes = true;
    policy->expected[0] = word == 0;
    for (int status = 1; status < EXPERIMENT_STATUSES; status++)
        policy->expected[status] = !is_signal(status);
    return result;
}

int experiment_read_restart(const struct reader *reader, const struct document_node *node,
                            struct restart_policy *policy)
{
    static const char *const keys[] = {"when", "delay", "within", "attempts"};
    const struct document_node *value;
    policy->delay_ns = DELAY_NS;
    policy->within_ns = reader->experiment->cluster.ready_within_ns;
    if (node->kind != DOCUMENT_MAP)
        return read_condition(reader, node, policy);
    int result = reader_check_map(reader, node, "restart", keys, 4, 1);
    if (!result && (value = document_get(node, "attempts")))
        result =
            reader_integer(reader, value, "number of attempts", 1, INT32_MAX, &policy->attempts);
    if (!result && (value = document_get(node, "delay")))
        result = reader_duration(reader, value, "delay", NS_PER_MS, LONGEST_NS, &policy->delay_ns);
    if (!result && (value = document_get(node, "within")))
        result =
            reader_duration(reader, value, "within", NS_PER_MS, LONGEST_NS, &policy->within_ns);
    return result ? result : read_condition(reader, document_get(node, "when"), policy);
}
