#include "tests/unit/chaos/check/lib_lines.h"

static void append_lines(const char *const *lines, struct text *out)
{
    for (unsigned time = 0; lines[time]; time++) {
        unsigned process;
        char sign, function[16], key[16], value[200];
        assert_int_equal(
            sscanf(lines[time], "%u %c %15s %15s %199[^\n]", &process, &sign, function, key, value),
            5);
        const char *type = sign == '>'   ? "invoke"
                           : sign == '<' ? "ok"
                           : sign == '?' ? "info"
                                         : "fail";
        text_append(out,
                    "{\"time_ns\":%u,\"process\":%u,\"type\":\"%s\",\"f\":\"%s\",\"key\":\"%s\","
                    "\"value\":%s,\"node\":\"n%u\"%s}\n",
                    time, process, type, function, key, value, process,
                    strchr("!?", sign) ? ",\"error\":\"no\"" : "");
    }
}

void read_lines(const char *const *lines, struct history *history)
{
    struct text text = {0}, again = {0};
    struct error error = {0};
    append_lines(lines, &text);
    if (history_parse(text_get(&text), text.length, "lines", history, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    history_write(history, &again); /* Writing it back must give the same text. */
    assert_string_equal(text_get(&again), text_get(&text));
    text_free(&text);
    text_free(&again);
}
