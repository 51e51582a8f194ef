#include "chaos/sweep/subscriptions.h"

#include <ctype.h>
#include <string.h>

#define SUBSCRIBE " subscribe psubscribe ssubscribe listen "
#define UNSUBSCRIBE " unsubscribe punsubscribe sunsubscribe unlisten reset discard "
#define BLOCK " blpop brpop blmove blmpop brpoplpush bzpopmin bzpopmax bzmpop xread xreadgroup "
#define GREET " hello auth client select info ping "
enum { HEADER_BYTES = 5 }; /* PostgreSQL's messages begin with their type and length. */

/* A preview has a dot for each byte that is not printable. */
static const char *find_command(const char *preview)
{
    if (*preview == '*')
        return preview + strspn(preview, "*$.0123456789");
    if (strlen(preview) < HEADER_BYTES || !strchr("QP", *preview) || preview[1] != '.')
        return preview;
    const char *text = preview + HEADER_BYTES;
    if (*preview == 'P') /* The name of the prepared statement comes first. */
        text += strcspn(text, ".");
    return text + strspn(text, ". ");
}

static bool is_among(const struct sweep_request *request, const char *commands)
{
    char word[SWEEP_PREVIEW_BYTES + 3] = " ";
    size_t length = 1;
    for (const char *at = find_command(request->preview); isalpha((unsigned char)*at); at++)
        word[length++] = (char)tolower((unsigned char)*at);
    word[length] = ' ';
    return strstr(commands, word);
}

bool sweep_request_is_greeting(const struct sweep_request *request)
{
    return request->preview[0] == '*' &&
           (is_among(request, " hello ") ||
            (is_among(request, " client ") && strcasestr(request->preview, ".set")));
}

bool sweep_request_prepares(const struct sweep_request *request)
{
    const char *name = request->preview + HEADER_BYTES;
    /* A query of MySQL begins with its length, which may look like that type of message. */
    bool is_mysql = request->bytes == 'P' + 4 && name[strcspn(name, ". ")] == ' ';
    return strncmp(request->preview, "P.", 2) == 0 && strlen(request->preview) > HEADER_BYTES &&
           *name != '.' && !is_mysql;
}

bool sweep_request_is_understood(const struct sweep_request *request)
{
    const char *preview = request->preview;
    return request->broker || *preview == '*' ||
           (isalpha((unsigned char)*preview) && strncmp(preview + 1, "..", 2) == 0);
}

static enum sweep_intent find_intent(const struct sweep_request *request)
{
    return request->broker                  ? request->intent
           : is_among(request, SUBSCRIBE)   ? SWEEP_SUBSCRIBES
           : is_among(request, UNSUBSCRIBE) ? SWEEP_UNSUBSCRIBES
                                            : SWEEP_NO_INTENT;
}

bool sweep_subscriptions_is_open(const struct sweep_listing *seen,
                                 const struct sweep_request *request)
{
    if (request->is_closed)
        return false;
    if (!request->reply_bytes && is_among(request, BLOCK))
        return true;
    while (request && !find_intent(request))
        request = sweep_listing_find_previous(seen, request);
    return request && find_intent(request) == SWEEP_SUBSCRIBES;
}

size_t sweep_subscriptions_count_open(const struct sweep_listing *seen, size_t service)
{
    size_t count = 0;
    for (const struct sweep_request *last = seen->requests; last < seen->requests + seen->count;
         last++)
        count += last->service == service && !sweep_listing_find_next(seen, last) &&
                 sweep_subscriptions_is_open(seen, last);
    return count;
}

/* A client may send its subscriptions in one piece with its greeting, which is then longer. */
static bool may_subscribe(const struct sweep_request *request, const struct sweep_listing *start)
{
    bool is_longer = request->preview[0] == '*' && is_among(request, GREET) &&
                     request->bytes > SWEEP_PREVIEW_BYTES;
    for (size_t i = 0; is_longer && i < start->count; i++)
        is_longer = start->requests[i].bytes != request->bytes;
    return is_longer || request->intent == SWEEP_MAY_SUBSCRIBE ||
           find_intent(request) == SWEEP_SUBSCRIBES || is_among(request, BLOCK);
}

/* A fingerprint ignores digits, but "shard1" and "shard2" are different channels. */
static bool has_equal(const struct sweep_listing *listing, const struct sweep_request *request)
{
    for (size_t i = 0; i < listing->count; i++)
        if (sweep_requests_look_alike(request, &listing->requests[i]) &&
            (sweep_request_prepares(request) ||
             (request->bytes == listing->requests[i].bytes &&
              strcmp(request->preview, listing->requests[i].preview) == 0)))
            return true;
    return false;
}

static bool is_never_cancelled(const struct sweep_listing *start,
                               const struct sweep_request *request)
{
    while (request && !request->is_closed && !is_among(request, UNSUBSCRIBE))
        request = sweep_listing_find_next(start, request);
    return !request;
}

/* A subscription that the start did not have may combine all channels. */
bool sweep_subscriptions_note_channels(const struct sweep_listing *seen,
                                       const struct sweep_listing *start, size_t service,
                                       bool *is_renewed)
{
    bool has_other = false, has_all = true;
    for (size_t i = 0; i < seen->count; i++) {
        const struct sweep_request *request = &seen->requests[i];
        has_other |= request->service == service && may_subscribe(request, start) &&
                     !is_among(request, BLOCK) && !has_equal(start, request);
    }
    for (size_t i = 0; i < start->count; i++) {
        const struct sweep_request *request = &start->requests[i];
        if (request->service != service || !is_among(request, SUBSCRIBE) ||
            !is_never_cancelled(start, request))
            continue;
        is_renewed[i] |= has_other || has_equal(seen, request);
        has_all &= is_renewed[i];
    }
    return has_all;
}

size_t sweep_subscriptions_count_renewed(const struct sweep_listing *seen,
                                         const struct sweep_listing *start, size_t service)
{
    size_t count = 0;
    for (size_t i = 0; i < seen->count; i++) {
        const struct sweep_request *request = &seen->requests[i];
        if (request->service != service || request->number != 1)
            continue;
        while (request && !may_subscribe(request, start))
            request = sweep_listing_find_next(seen, request);
        count += request != NULL;
    }
    return count;
}
