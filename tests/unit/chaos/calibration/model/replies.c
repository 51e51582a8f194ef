#include "tests/unit/chaos/calibration/model/replies.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/calibration/model/success.h"
#include "proxy/base/array.h"
#include "proxy/base/text.h"

static struct reply **replies;
static size_t count;

const struct reply *replies_parse(const char *format, ...)
{
    static const struct reply_echo owner = {"owner", REPLIES_OWNER};
    struct text text = {0};
    va_list arguments;
    va_start(arguments, format);
    text_append_va(&text, format, arguments);
    va_end(arguments);
    struct success_response response = {.text = text_get(&text), .key = "", .value = INT64_MAX};
    if (strncmp(response.text, "HTTP ", strlen("HTTP ")) == 0) {
        char *body;
        response.http_status = (int)strtol(response.text + strlen("HTTP "), &body, 10);
        response.text = body;
    }
    const struct reply_source source = {.http_status = response.http_status,
                                        .error_signs = success_shape_of(&response).error_signs,
                                        .text = response.text,
                                        .echoes = &owner,
                                        .echo_count = 1};
    struct reply *reply = memory_allocate(sizeof(*reply));
    reply_parse(&source, reply);
    ARRAY_APPEND(replies, count, reply);
    text_free(&text);
    return reply;
}

int replies_free(void **state)
{
    (void)state;
    for (size_t i = 0; i < count; i++) {
        reply_free(replies[i]);
        free(replies[i]);
    }
    free(replies);
    return 0;
}
