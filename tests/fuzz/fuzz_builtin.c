/* Fuzzes the parsers of the built-in curl and redis-cli, and of observed replies. */
#include "tests/fuzz/fuzz.h"

#include "chaos/driver/external/curl_command.h"
#include "chaos/driver/external/redis_command.h"
#include "chaos/driver/external/replies.h"
#include "chaos/driver/external/reply_log.h"
#include "chaos/driver/external/simple_command.h"

static void try_command(const char *script)
{
    struct simple_command command;
    struct curl_command curl = {0};
    struct redis_command redis;
    struct text part = {0};
    bool is_simple = simple_command_parse(script, &command, &part);
    require(is_simple == (part.length == 0));
    if (is_simple) {
        require(command.words[0] && !command.words[command.count]);
        bool is_curl = curl_command_parse(command.words + 1, &curl, &part);
        require(is_curl ? curl.url.length > 0 && !part.length : part.length > 0);
        text_clear(&part);
        bool is_redis = redis_command_parse(command.words + 1, NULL, &redis, &part);
        require(is_redis ? redis.words[0] && !part.length : part.length > 0);
    }
    text_free(&part);
    curl_command_free(&curl);
    simple_command_free(&command);
}

static void try_reply(const char *data, size_t length)
{
    struct text out = {0};
    for (uint64_t pending = 1; pending > 0;) {
        long used = redis_command_print_element(data, length, &pending, &out);
        if (used <= 0)
            break;
        require((size_t)used <= length);
        data += used;
        length -= (size_t)used;
    }
    text_free(&out);
}

static void try_observed(const uint8_t *bytes, size_t size)
{
    struct replies replies = {0};
    char *data = memory_allocate_zeroed(size + 1, 1);
    if (size)
        memcpy(data, bytes, size);
    replies_parse(&(struct reply_parser){0}, &(struct reply_read){1, data, size, 0, false},
                  &replies);
    require(replies.successes + replies.errors <= size);
    require(!replies.ends_with_error || replies.errors > 0);
    reply_log_read(data, size);
    free(data);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    char *input = memory_must(strndup(size ? (const char *)bytes : "", size));
    try_command(input);
    try_reply((const char *)bytes, size);
    try_observed(bytes, size);
    free(input);
    return 0;
}
