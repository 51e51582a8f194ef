/* Collects the texts that were put and appended under one key. Equal texts are grouped, and the
 * groups are sorted by their bytes. */
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/check/kv/parts.h"
#include "proxy/base/sorted.h"

static uint64_t first_word(const char *bytes, size_t length)
{
    uint64_t word = 0;
    if (length >= sizeof(word))
        memcpy(&word, bytes, sizeof(word));
    else
        memcpy(&word, bytes, length);
    return be64toh(word);
}

static int compare_bytes(const char *a, size_t a_length, const char *b, size_t b_length)
{
    int order = memcmp(a, b, a_length < b_length ? a_length : b_length);
    return order ? order : COMPARE(a_length, b_length);
}

static int compare_pieces(const void *left, const void *right)
{
    const struct kv_piece *a = left, *b = right;
    int order = COMPARE(a->word, b->word);
    order = order ?: compare_bytes(a->bytes, a->length, b->bytes, b->length);
    return order ?: a->append - b->append ?: COMPARE(a->member, b->member);
}

static void collect(struct kv_key *key)
{
    for (uint32_t i = 0; i < key->count; i++) {
        const struct kv_operation *operation = kv_member(key, i);
        const char *bytes = text_get(&key->history->bytes) + operation->value.at;
        size_t length = operation->value.length;
        if (operation->function != KV_GET && operation->outcome != HISTORY_FAIL && length > 0)
            key->pieces[key->piece_count++] =
                (struct kv_piece){.word = first_word(bytes, length),
                                  .bytes = bytes,
                                  .length = length,
                                  .member = i,
                                  .append = operation->function == KV_APPEND};
    }
    if (key->piece_count > 1)
        qsort(key->pieces, key->piece_count, sizeof(key->pieces[0]), compare_pieces);
}

static bool begins(const struct kv_text *text, const char *bytes, size_t length)
{
    return text->length <= length && memcmp(text->bytes, bytes, text->length) == 0;
}

bool kv_texts_find(struct kv_key *key)
{
    collect(key);
    struct kv_text *text = NULL;
    for (uint32_t i = 0; i < key->piece_count; i++) {
        const struct kv_piece *piece = &key->pieces[i];
        bool starts = text && begins(text, piece->bytes, piece->length);
        if (starts && text->length < piece->length)
            return false;
        if (!starts) {
            text = &key->texts[key->text_count++];
            *text = (struct kv_text){
                .word = piece->word, .bytes = piece->bytes, .length = piece->length, .first = i};
        }
        text->puts += !piece->append;
        text->appends += piece->append;
    }
    return true;
}

uint32_t kv_texts_at(const struct kv_key *key, const char *bytes, size_t length)
{
    uint64_t word = first_word(bytes, length);
    /* The candidate is the last text that does not sort after the bytes. */
    uint32_t low = SORTED_SEARCH(
        at, 0, key->text_count,
        (COMPARE(key->texts[at].word, word)
             ?: compare_bytes(key->texts[at].bytes, key->texts[at].length, bytes, length)) <= 0);
    return low > 0 && begins(&key->texts[low - 1], bytes, length) ? low - 1 : KV_NONE;
}
