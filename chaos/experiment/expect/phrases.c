/* This file splits an expectation into phrases and tries their permutations. */
#include "chaos/experiment/expect/phrases.h"

#include <assert.h>
#include <string.h>

enum { PHRASES_MAX = 5 }; /* No expectation has more phrases. Five have 120 permutations. */

struct search {
    struct {
        const char *const *words;
        size_t count;
    } phrases[PHRASES_MAX];
    size_t phrase_count;
    const char *arranged[PHRASES_WORDS_MAX];
    phrases_accept_fn accept;
    void *context;
};

static bool is(const char *word, const char *text)
{
    return strcmp(word, text) == 0;
}

/* Returns the number of words of the phrase that begins at words[0], or 0 if none begins there. */
static size_t phrase_length(const char *const words[], size_t count)
{
    if (count >= 4 && is(words[2], "one") && is(words[0], "at"))
        return 0; /* "at most one leader" is the subject of its sentence. */
    if (count >= 3 && is(words[0], "at") && (is(words[1], "least") || is(words[1], "most")))
        return 3;
    if (count >= 2 && (is(words[0], "of") || is(words[0], "within") || is(words[1], "faults")))
        return 2;
    if (count >= 2 && (is(words[0], "from") || is(words[0], "to")))
        return 2;
    return 0;
}

/* `placed` has a bit for each phrase that is among the first `count` arranged words. */
static bool arrange(struct search *search, size_t count, unsigned placed)
{
    if (placed + 1 == 1U << search->phrase_count)
        return search->accept(search->context, search->arranged, count);
    for (size_t i = 0; i < search->phrase_count; i++) {
        if (placed & 1U << i)
            continue;
        size_t length = search->phrases[i].count;
        memcpy(search->arranged + count, search->phrases[i].words, length * sizeof(char *));
        if (arrange(search, count + length, placed | 1U << i))
            return true;
    }
    return false;
}

bool phrases_try_orders(const char *const words[], size_t count, phrases_accept_fn accept,
                        void *context)
{
    struct search search = {.accept = accept, .context = context};
    const char *kept[PHRASES_WORDS_MAX];
    size_t kept_count = 0, others = 0;
    assert(count <= PHRASES_WORDS_MAX);
    for (size_t i = 0; i < count; i++)
        if (!is(words[i], "the") && !is(words[i], "is"))
            kept[kept_count++] = words[i];
    if (kept_count < count && accept(context, kept, kept_count))
        return true;
    for (size_t i = 0; i < kept_count;) {
        size_t length = phrase_length(kept + i, kept_count - i);
        if (length == 0) {
            search.arranged[others++] = kept[i++];
            continue;
        }
        if (search.phrase_count == PHRASES_MAX)
            return false;
        search.phrases[search.phrase_count].words = kept + i;
        search.phrases[search.phrase_count++].count = length;
        i += length;
    }
    return arrange(&search, others, 0);
}
