#include "proxy/base/secret.h"

#include <ctype.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>

#include "proxy/base/memory.h"
#include "proxy/base/secret_spelling.h"

#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define UPPER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS "0123456789"
#define SYNTAX " \t\r\\\"'<>"

enum {
    LIST_BYTES = 4 << 20,
    ORDINARY_WORD_MAX = 11,
    CUT_BYTES_MIN = 8, /* A shorter beginning of a value may stay. */
    CUE_DISTANCE_MAX = 6,
};

struct entry {
    struct entry *next;
    const char *value, *cue; /* The cue of a definition is its name. */
    atomic_bool is_ordinary;
};
typedef struct entry *_Atomic chain;

/* The mapping has the same address in each fork, so it can hold pointers. */
static struct list {
    chain secrets[UCHAR_MAX + 1]; /* See find_chain. */
    chain spared, published, defined;
    atomic_size_t used;
    _Alignas(struct entry) char bytes[LIST_BYTES];
} *list;

void secret_forget(const char *name)
{
    char *value = getenv(name);
    if (value)
        memset(value, 'x', strlen(value));
    unsetenv(name);
}

bool secret_is_ordinary(const char *value)
{
    size_t length = strlen(value);
    if (length < SECRET_BYTES_MIN || *value == '/')
        return true;
    bool is_word = isalpha((unsigned char)*value) &&
                   (strspn(value + 1, LOWER) == length - 1 || strspn(value, UPPER) == length);
    if (is_word || strspn(value, DIGITS) == length)
        return length <= ORDINARY_WORD_MAX;
    return strspn(value, DIGITS ".:") == length;
}

/* ---- the list -------------------------------------------------------------------------------- */

void secret_open_list(void)
{
    if (list)
        return;
    void *shared = mmap(NULL, sizeof(*list), PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    list = memory_must(shared == MAP_FAILED ? NULL : shared);
}

/* Any character but a letter or a digit may be escaped, so all those share a chain. */
static chain *find_chain(char first)
{
    return &list->secrets[isalnum((unsigned char)first) ? (unsigned char)first : 0];
}

/* A NULL matches any text. */
static const struct entry *find(chain *head, const char *value, const char *cue)
{
    for (const struct entry *entry = *head; entry; entry = entry->next)
        if ((!value || strcmp(entry->value, value) == 0) && (!cue || strcmp(entry->cue, cue) == 0))
            return entry;
    return NULL;
}

/* There is no lock, because a process that shares the list may be killed at any time. */
static void insert(chain *head, const char *value, const char *cue, bool is_ordinary)
{
    if (find(head, value, cue))
        return;
    size_t size = sizeof(struct entry) + strlen(value) + strlen(cue) + 2;
    size += -size % _Alignof(struct entry);
    size_t offset = atomic_fetch_add(&list->used, size);
    if (offset + size > LIST_BYTES)
        return;
    struct entry *entry = (void *)(list->bytes + offset);
    char *copy = (char *)(entry + 1), *cue_copy = stpcpy(copy, value) + 1;
    memcpy(cue_copy, cue, strlen(cue) + 1);
    entry->value = copy;
    entry->cue = cue_copy;
    entry->is_ordinary = is_ordinary;
    entry->next = *head;
    while (!atomic_compare_exchange_weak(head, &entry->next, entry))
        continue;
}

static bool is_spared(const char *bytes, size_t length)
{
    for (const struct entry *entry = list->spared; entry; entry = entry->next)
        if (memmem(entry->value, strlen(entry->value), bytes, length))
            return true;
    return false;
}

static char *copy_without_syntax(const char *value)
{
    value += strspn(value, SYNTAX);
    size_t length = strlen(value);
    while (length && strchr(SYNTAX, value[length - 1]))
        length--;
    return memory_must(strndup(value, length));
}

void secret_add(const char *value, const char *cue)
{
    secret_open_list();
    char *inner = copy_without_syntax(value);
    if (*inner && !secret_is_published(value))
        insert(find_chain(*inner), inner, cue,
               secret_is_ordinary(inner) || is_spared(inner, strlen(inner)));
    free(inner);
}

void secret_spare(const char *text)
{
    secret_open_list();
    insert(&list->spared, text, "", true);
    for (size_t i = 0; i <= UCHAR_MAX; i++)
        for (struct entry *entry = list->secrets[i]; entry; entry = entry->next)
            if (strstr(text, entry->value))
                entry->is_ordinary = true;
}

void secret_publish(const char *value)
{
    secret_open_list();
    insert(&list->published, value, "", true);
}

bool secret_is_published(const char *value)
{
    return list && find(&list->published, value, NULL);
}

bool secret_is_known(const char *value)
{
    char *inner = copy_without_syntax(value);
    bool is_added = list && find(find_chain(*inner), inner, NULL);
    free(inner);
    return is_added || secret_is_published(value);
}

bool secret_list_is_full(void)
{
    return list && list->used > LIST_BYTES;
}

void secret_define(const char *name, const char *value)
{
    secret_open_list();
    insert(&list->defined, value, name, true);
}

const char *secret_find_value(const char *name)
{
    const struct entry *entry = list ? find(&list->defined, NULL, name) : NULL;
    return entry ? entry->value : NULL;
}

const char *secret_find_name(const char *value)
{
    const struct entry *entry = list ? find(&list->defined, value, NULL) : NULL;
    return entry ? entry->cue : NULL;
}

/* ---- masking --------------------------------------------------------------------------------- */

struct match { /* The bytes from `begin` to `end` spell a value, or its beginning. */
    const char *bytes;
    size_t length, begin, end;
};

/* Returns NUL outside the text. An index that has wrapped around below 0 is outside too. */
static char byte_at(const struct match *match, size_t index)
{
    return index < match->length ? match->bytes[index] : '\0';
}

static bool is_among(char byte, const char *set)
{
    return byte && strchr(set, byte);
}

static bool is_word_at(const struct match *match, size_t index)
{
    return isalnum((unsigned char)byte_at(match, index));
}

/* Rule 3. In a JSON text that a string quotes, each quote has a backslash before it. */
static bool is_json_syntax(const struct match *match, const char *value)
{
    size_t before = match->begin - 1, after = match->end;
    if (byte_at(match, before) == '"' && byte_at(match, after) == '"')
        return byte_at(match, after + 1) == ':';
    bool is_constant = !strcmp(value, "true") || !strcmp(value, "false") || !strcmp(value, "null");
    if (!is_constant && value[strspn(value, DIGITS ".-")])
        return false;
    while (is_among(byte_at(match, before), DIGITS ".-"))
        before--;
    while (is_among(byte_at(match, before), " \n"))
        before--;
    while (is_among(byte_at(match, after), DIGITS ". \n"))
        after++;
    bool follows_key = byte_at(match, before) == ':' && byte_at(match, before - 1) == '"' &&
                       byte_at(match, before - 2) != '\\';
    return (follows_key || is_among(byte_at(match, before), "[,")) &&
           is_among(byte_at(match, after), ",]}");
}

static bool has_cue_before(const struct match *match, size_t end, const char *cue)
{
    static const char general[] = "password";
    size_t size = strlen(cue), general_size = strlen(general);
    if (size && size <= end && memcmp(match->bytes + end - size, cue, size) == 0 &&
        !is_word_at(match, end - size - 1))
        return true;
    return general_size <= end && end < match->begin &&
           strncasecmp(match->bytes + end - general_size, general, general_size) == 0;
}

/* Rule 2. */
static bool stands_as_password(const struct match *match, const char *cue)
{
    if (is_word_at(match, match->end))
        return false;
    if (byte_at(match, match->begin - 1) == ':' && byte_at(match, match->end) == '@')
        return true;
    for (size_t end = match->begin; match->begin - end <= CUE_DISTANCE_MAX; end--) {
        if (has_cue_before(match, end, cue))
            return true;
        if (!is_among(byte_at(match, end - 1), " =:\"'\\"))
            break;
    }
    return false;
}

/* Many passwords begin with a name, as in "orders-db-secret". Such a beginning must stay. */
static bool is_cut_off(const struct match *match, const char *value, size_t value_bytes)
{
    return value_bytes >= CUT_BYTES_MIN && !is_word_at(match, match->end) &&
           1 + strspn(value + 1, LOWER " _-.") < value_bytes &&
           strspn(value, DIGITS ".:-") < value_bytes && !is_spared(value, value_bytes);
}

static bool must_mask(const struct match *match, const struct entry *entry, size_t value_bytes)
{
    if (entry->value[value_bytes])
        return !entry->is_ordinary && is_cut_off(match, entry->value, value_bytes) &&
               !is_json_syntax(match, entry->value);
    return (!entry->is_ordinary || stands_as_password(match, entry->cue)) &&
           !is_json_syntax(match, entry->value);
}

static size_t mask(char *bytes, size_t length, bool is_whole)
{
    size_t held = 0;
    for (size_t at = 0; list && at < length; at++) {
        size_t longest = 0;
        for (const struct entry *entry = *find_chain(bytes[at]); entry; entry = entry->next) {
            struct spelling found = spelling_measure(entry->value, bytes + at, length - at);
            const struct match match = {bytes, length, at, at + found.length};
            if (found.needs_more && !is_whole)
                held = held || entry->is_ordinary ? held : length - at;
            else if (found.length > longest && must_mask(&match, entry, found.value_bytes))
                longest = found.length;
        }
        memset(bytes + at, '*', longest);
    }
    return held;
}

size_t secret_mask(char *bytes, size_t length)
{
    return mask(bytes, length, false);
}

char *secret_copy_masked(const char *bytes, size_t length)
{
    char *copy = memory_allocate(length + 1);
    memcpy(copy, bytes, length);
    copy[length] = '\0';
    mask(copy, length, true);
    return copy;
}
