#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/report/event_log.h"

static void lines_have_timestamps_once_the_origin_is_set(void **state)
{
    (void)state;
    struct event_log event_log;
    char *shown = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&shown, &size);
    event_log_init(&event_log, out);
    assert_false(event_log.colour); /* no terminal */
    event_log_print(&event_log, 500, EVENT_LOG_PLAIN, "ready");
    event_log_set_origin(&event_log, 1000);
    event_log_print(&event_log, 1500001000, EVENT_LOG_FAULT, "split %s", "n1 / n2");
    event_log_print(&event_log, 1, EVENT_LOG_BAD, "before");
    fclose(out);
    static const char expected[] =
        "           ready\n   1.500s  split n1 / n2\n   0.000s  before\n";
    assert_string_equal(shown, expected);
    assert_string_equal(text_get(&event_log.lines), expected);
    free(shown);
    event_log_free(&event_log);
}

static void events_are_kept_without_an_output_stream(void **state)
{
    (void)state;
    struct event_log event_log;
    event_log_init(&event_log, NULL);
    event_log_print(&event_log, 0, EVENT_LOG_GOOD, "hello");
    assert_non_null(strstr(text_get(&event_log.lines), "hello\n"));
    event_log_free(&event_log);
}

static void control_characters_are_escaped(void **state)
{
    (void)state;
    struct event_log event_log;
    event_log_init(&event_log, NULL);
    event_log_print(&event_log, 0, EVENT_LOG_BAD, "n1 said %s", "\033[2J\n           ready");
    assert_string_equal(text_get(&event_log.lines),
                        "           n1 said \\x1b[2J\\x0a           ready\n");
    event_log_free(&event_log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_have_timestamps_once_the_origin_is_set),
        cmocka_unit_test(events_are_kept_without_an_output_stream),
        cmocka_unit_test(control_characters_are_escaped),
    };
    return cmocka_run_group_tests_name("event_log", tests, NULL, NULL);
}
