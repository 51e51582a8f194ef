/* This minimal node lets `sever maelstrom test -w echo --node-count 2` measure the network alone.
 * It sends some messages to the other node, and sends back each one that it receives. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "chaos/maelstrom/raw.h"

enum { IN_FLIGHT = 100 };

static void pass_on(int self)
{
    static const char *const lines[] = {"{\"src\":\"n0\",\"dest\":\"n1\",\"body\":{\"type\":"
                                        "\"gossip\",\"message\":12345,\"msg_id\":1}}",
                                        "{\"src\":\"n1\",\"dest\":\"n0\",\"body\":{\"type\":"
                                        "\"gossip\",\"message\":12345,\"msg_id\":1}}"};
    puts(lines[self]);
}

static void take(const char *line)
{
    int self = strstr(line, "\"dest\":\"n1\"") != NULL;
    if (strstr(line, "gossip")) {
        pass_on(self);
        return;
    }
    struct raw body = raw_member(raw_of(line), "body"), echo = raw_member(body, "echo");
    printf("{\"src\":\"n%d\",\"dest\":%.*s,\"body\":{\"in_reply_to\":%.*s,\"type\":%s%.*s}}\n",
           self, RAW_PRINT(raw_member(raw_of(line), "src")), RAW_PRINT(raw_member(body, "msg_id")),
           echo.length ? "\"echo_ok\",\"echo\":" : "\"init_ok\"", RAW_PRINT(echo));
    for (int i = 0; i < IN_FLIGHT && !echo.length; i++)
        pass_on(self);
}

int main(void)
{
    static char bytes[1 << 16];
    size_t kept = 0;
    for (ssize_t length; (length = read(0, bytes + kept, sizeof(bytes) - kept)) > 0;
         fflush(stdout)) {
        char *at = bytes, *end = bytes + kept + length;
        for (char *newline; (newline = memchr(at, '\n', (size_t)(end - at))); at = newline + 1) {
            *newline = '\0';
            take(at);
        }
        kept = (size_t)(end - at);
        memmove(bytes, at, kept);
    }
    return 0;
}
