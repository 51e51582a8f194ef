#include "tests/unit/examples/apkv/core/run_line.h"

const char *run_line(struct replica *replica, struct replica_time time,
                     struct replica_output *output, const char *line)
{
    static struct resp_command command;
    static char answer[4096];
    char text[1024];
    size_t used, length = (size_t)snprintf(text, sizeof(text), "%s\r\n", line), to = 0;
    const char *problem;
    struct bytes reply = {0};
    assert_compare(length, <, sizeof(text));
    assert_int_equal(resp_parse((const uint8_t *)text, length, &command, &used, &problem), 1);
    assert_true(replica_execute(replica, &command, 2, time, &reply, output));
    assert_compare(bytes_length(&reply), <, sizeof(answer));
    for (size_t i = 0; i + 2 < bytes_length(&reply); i++) {
        char byte = (char)bytes_get(&reply)[i];
        if (byte != '\r')
            answer[to++] = byte == '\n' ? ' ' : byte;
    }
    answer[to] = '\0';
    bytes_free(&reply);
    return answer;
}
