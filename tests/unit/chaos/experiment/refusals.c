#include "tests/unit/chaos/experiment/refusals.h"

int parse(const char *text, struct experiment *experiment, struct error *error)
{
    return experiment_parse(text, strlen(text), "f.yaml", experiment, error);
}

void assert_refused(const char *valid, const struct refusal *refusal)
{
    struct text text = {0};
    struct experiment experiment, empty = {0};
    struct error error = {0};
    char expected[1024], got[1024];
    const char *at = strstr(valid, refusal->from);
    assert_non_null(at);
    text_append_bytes(&text, valid, (size_t)(at - valid));
    text_append(&text, "%s%s", refusal->to, at + strlen(refusal->from));
    if (parse(text_get(&text), &experiment, &error) != -EINVAL)
        fail_msg("'%s' was not refused", refusal->to);
    snprintf(expected, sizeof(expected), "f.yaml:%s", refusal->error);
    assert_string_equal(error_text(&error, got, sizeof(got)), expected);
    assert_memory_equal(&experiment, &empty, sizeof(empty));
    text_free(&text);
}
