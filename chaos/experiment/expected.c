#include "chaos/experiment/expected.h"

#include <string.h>

#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/reader.h"
#include "proxy/base/array.h"

/* Reads "pass", "fail", or "fail" and an expectation. A list has only expectations, before which
 * "fail" is optional. */
[[nodiscard]]
static int read_one(const struct reader *reader, const struct document_node *node)
{
    static const char *const verdicts[] = {"pass", "fail"};
    static const char prefix[] = "fail ";
    struct experiment_expected *expected = &reader->experiment->expected;
    const char *text;
    unsigned verdict = 1;
    int result = reader_line(reader, node, "expected", READER_ARGUMENT_MAX, &text);
    if (!result && expected->is_list) {
        bool is_optional = strncmp(text, "may fail ", strlen("may fail ")) == 0;
        expected->may_pass = is_optional && (expected->may_pass || !expected->fails);
        text += is_optional ? strlen("may ") : 0;
    }
    bool has_prefix = !result && strncmp(text, prefix, strlen(prefix)) == 0;
    if (!result && (has_prefix || expected->is_list))
        ARRAY_APPEND(expected->failures.items, expected->failures.count,
                     memory_copy_text(text + (has_prefix ? strlen(prefix) : 0)));
    else if (!result)
        result = reader_one_of(reader, node, "expected verdict", verdicts, 2, &verdict);
    expected->fails = verdict == 1;
    return result;
}

int experiment_read_expected(const struct reader *reader, const struct document_node *node)
{
    if (node->kind != DOCUMENT_LIST)
        return read_one(reader, node);
    reader->experiment->expected.is_list = true;
    int result = reader_check_list(reader, node, "expected", 1, EXPERIMENT_EXPECTATIONS_MAX);
    /* A variable cannot hold a list, so a matrix sets each unused entry to `pass`. */
    for (size_t i = 0; !result && i < node->count; i++)
        if (strcmp(node->items[i]->text ?: "", "pass") != 0)
            result = read_one(reader, node->items[i]);
    reader->experiment->expected.is_list = reader->experiment->expected.fails;
    return result;
}

size_t experiment_expected_names(const struct experiment_expected *expected, const char *text)
{
    size_t count = 0;
    for (size_t i = 0; i < expected->failures.count; i++)
        count += optional_is_named(text, expected->failures.items[i]);
    return count;
}
