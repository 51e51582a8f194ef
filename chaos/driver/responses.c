#include "chaos/driver/responses.h"

#include <pthread.h>
#include <string.h>

#include "proxy/base/plain.h"
#include "proxy/base/secret.h"

static _Thread_local struct text offered;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* It protects the next two. */
static struct text kept;
static size_t count;

void responses_offer(const char *bytes, size_t length)
{
    text_clear(&offered);
    text_append_bytes(&offered, bytes, length);
}

/* The reason may end in the middle of a secret, whose beginning is then hidden too. */
static void mask_reason(char *reason)
{
    size_t length = strlen(reason), end = length - (length > 0 && reason[length - 1] == '\'');
    size_t held = secret_mask(reason, end);
    if (length == HISTORY_REASON_MAX - 1)
        memset(reason + end - held, '*', held);
}

static void keep(const struct history_operation *operation)
{
    size_t length = offered.length < RESPONSE_BYTES_MAX ? offered.length : RESPONSE_BYTES_MAX;
    secret_mask(offered.data, offered.length);
    text_append(&kept, "--- %s responded to '%s' with%s ---\n", operation->node,
                history_function_name(operation->function),
                length < offered.length ? " this, and more" : "");
    plain_append(&kept, text_get(&offered), length, PLAIN_LINES);
    text_append(&kept, "%s", kept.data[kept.length - 1] == '\n' ? "" : "\n");
}

void responses_conclude(struct history_operation *operation)
{
    if (operation->is_garbage) {
        mask_reason(operation->reason);
        if (!offered.length)
            text_append(&offered, "%s", operation->reason);
        pthread_mutex_lock(&lock);
        if (count++ < RESPONSES_MAX)
            keep(operation);
        pthread_mutex_unlock(&lock);
    }
    text_free(&offered);
}

void responses_take(struct text *out)
{
    pthread_mutex_lock(&lock);
    text_append(out, "%s", text_get(&kept));
    if (count > RESPONSES_MAX)
        text_append(out, "--- %zu more were not kept ---\n", count - RESPONSES_MAX);
    text_free(&kept);
    count = 0;
    pthread_mutex_unlock(&lock);
}
