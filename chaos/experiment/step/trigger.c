/* Reads and writes triggers, which make a step or the random nemesis wait for a log line. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/step/syntax.h"
#include "proxy/base/monotonic.h"

#define DEFAULT_WITHIN_NS (30 * NS_PER_S)
#define LONGEST_NS (24 * 3600 * NS_PER_S)

/* regcomp would take Perl's \d for a plain d, and the pattern would silently match nothing. */
int experiment_check_log_pattern(const struct reader *reader, const struct document_node *node,
                                 const char *pattern)
{
    for (const char *at = pattern; (at = strchr(at, '\\')) && at[1]; at += 2)
        if (isalpha((unsigned char)at[1]) && !strchr("bBsSwW", at[1]))
            return reader_refuse(reader, node,
                                 "an extended regular expression has no '\\%c': write a class such "
                                 "as [0-9] or [[:space:]]",
                                 at[1]);
    return experiment_check_regex(reader, node, pattern);
}

int experiment_read_trigger_pattern(const struct reader *reader, const struct document_node *node,
                                    char pattern[EXPERIMENT_LOG_PATTERN_MAX])
{
    const char *text;
    if (reader_adopts(reader))
        return reader_refuse(reader, node,
                             "Sever does not have the logs of adopted nodes: remove this trigger");
    int result = reader_line(reader, node, "the pattern", EXPERIMENT_LOG_PATTERN_MAX - 1, &text);
    if (result)
        return result;
    snprintf(pattern, EXPERIMENT_LOG_PATTERN_MAX, "%s", text);
    reader->experiment->has_triggers = true;
    return experiment_check_log_pattern(reader, node, text);
}

[[nodiscard]]
static int read_when(const struct reader *reader, const struct document_node *value,
                     struct experiment_trigger *when)
{
    static const char *const keys[] = {"logs", "node", "within", "after", "early"};
    uint64_t *durations[] = {&when->within_ns, &when->after_ns, &when->early_ns};
    const struct document_node *node;
    when->within_ns = DEFAULT_WITHIN_NS;
    if (value->kind != DOCUMENT_MAP)
        return experiment_read_trigger_pattern(reader, value, when->pattern);
    int result = reader_check_map(reader, value, "when", keys, 5, 1);
    if (!result)
        result =
            experiment_read_trigger_pattern(reader, document_get(value, "logs"), when->pattern);
    if (!result && (node = document_get(value, "node")))
        result = reader_node_name(reader, node, "node", when->node);
    for (size_t i = 0; !result && i < 3; i++)
        if ((node = document_get(value, keys[2 + i])))
            result = reader_duration(reader, node, keys[2 + i], 0, LONGEST_NS, durations[i]);
    return result;
}

int trigger_read(const struct reader *reader, const struct document_node *value,
                 struct experiment_step *step)
{
    const struct document_node *when = document_get(value, "when");
    if (when && step->is_final)
        return reader_refuse(reader, when, "a step with 'at: end' can't wait for a log line");
    if (when)
        return read_when(reader, when, &step->when);
    if (!step_uses(step, EXPERIMENT_NODE_WRITER))
        return 0;
    for (const struct experiment_step *other = reader->experiment->steps; other < step; other++)
        if (step_has_trigger(other))
            return 0;
    return reader_refuse(reader, value,
                         "'writer' is the node that wrote a log line, so this step or an earlier "
                         "one needs a key such as when: \"installing snapshot\"");
}

static void append_duration(struct text *out, const char *key, uint64_t ns, uint64_t default_ns)
{
    if (ns == default_ns)
        return;
    text_append(out, ", %s: ", key);
    step_format_number(out, RULESET_PARAMETER_NS, ns);
}

void trigger_format(const struct experiment_step *step, struct text *out)
{
    const struct experiment_trigger *when = &step->when;
    if (!step_has_trigger(step))
        return;
    text_append(out, "when: {logs: ");
    step_append_quoted(out, when->pattern);
    if (when->node[0]) {
        text_append(out, ", node: ");
        step_append_quoted(out, when->node);
    }
    append_duration(out, "early", when->early_ns, 0);
    append_duration(out, "within", when->within_ns, DEFAULT_WITHIN_NS);
    append_duration(out, "after", when->after_ns, 0);
    text_append(out, "}, ");
}
