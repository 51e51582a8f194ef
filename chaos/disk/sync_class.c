#include "chaos/disk/sync_class.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/random.h"

#define SEPARATOR " > "
enum { NAME_LENGTH = 60 };
enum { RARITY = 8 }; /* The most frequent class has so many times the syncs of a rare one. */

/* Recognizes hexadecimal numbers, and most of the names that mkstemp makes. */
static bool is_random_word(const char *word, size_t length)
{
    bool is_hexadecimal = strspn(word, "0123456789abcdefABCDEF") == length;
    for (size_t i = 1; i < length; i++) {
        unsigned char before = (unsigned char)word[i - 1], letter = (unsigned char)word[i];
        if ((isdigit(before) && isalpha(letter)) || (islower(before) && isupper(letter)))
            return true;
    }
    return is_hexadecimal && (length >= 4 || strcspn(word, "0123456789") < length);
}

/* Appends the word or the other character at the start of the path, and returns its length. */
static size_t append_word(struct text *name, const char *path)
{
    bool is_temporary = strncmp(path, "tmp", 3) == 0;
    size_t length = 0, letters = strcspn(path, "0123456789");
    while (isalnum((unsigned char)path[length]) || (is_temporary && path[length] == '_'))
        length++;
    if (!length) {
        text_append(name, "%c", strchr("/.-:", *path) ? *path : '_');
        return 1;
    }
    size_t kept = is_temporary                   ? 3
                  : is_random_word(path, length) ? 0
                  : letters < length             ? letters
                                                 : length;
    text_append(name, "%.*s%s", (int)kept, path, kept < length ? "#" : "");
    return length;
}

static const char *own_name(const char *sync_class)
{
    const char *separator = strstr(sync_class, SEPARATOR);
    return separator ? separator + strlen(SEPARATOR) : sync_class;
}

void sync_class_advance(char sync_class[DISK_PATTERN_MAX], const char *path)
{
    char previous[NAME_LENGTH + 1];
    struct text name = {0};
    snprintf(previous, sizeof(previous), "%.*s", NAME_LENGTH, own_name(sync_class));
    while (strchr(path, '/') != strrchr(path, '/'))
        path = strchr(path, '/') + 1;
    while (*path)
        path += append_word(&name, path);
    const char *tail =
        text_get(&name) + (name.length > NAME_LENGTH ? name.length - NAME_LENGTH : 0);
    snprintf(sync_class, DISK_PATTERN_MAX, "%s%s%.*s", previous, previous[0] ? SEPARATOR : "",
             NAME_LENGTH, tail + (*tail == '/'));
    text_free(&name);
}

bool sync_class_matches(const char *pattern, const char *sync_class)
{
    return !pattern[0] ||
           fnmatch(pattern, strchr(pattern, '>') ? sync_class : own_name(sync_class), 0) == 0;
}

void sync_class_list(char list[DISK_PASSED_MAX], const char *sync_class)
{
    static const char more[] = ", ...";
    char quoted[DISK_PATTERN_MAX + 2];
    size_t length = strlen(list);
    snprintf(quoted, sizeof(quoted), "'%s'", sync_class);
    if (strstr(list, quoted) || strstr(list, more))
        return;
    if (length + strlen(", ") + strlen(quoted) + sizeof(more) > DISK_PASSED_MAX)
        memcpy(list + length, more, sizeof(more));
    else
        snprintf(list + length, DISK_PASSED_MAX - length, "%s%s", length ? ", " : "", quoted);
}

struct sync_count *sync_class_find(struct sync_counts *counts, const char *sync_class)
{
    uint32_t hash = (uint32_t)random_key_fold_text(0, sync_class);
    struct sync_count *rarest = counts->classes;
    for (size_t i = 0; i < SYNC_CLASSES_MAX; i++) {
        if (counts->classes[i].hash == hash)
            return &counts->classes[i];
        if (counts->classes[i].seen < rarest->seen)
            rarest = &counts->classes[i];
    }
    *rarest = (struct sync_count){.hash = hash};
    return rarest;
}

/* Rare syncs come in series. Taking only some of them, and fewer after each hit, lets the faults
 * reach the later ones too. */
bool sync_class_is_chosen(const struct sync_counts *counts, const struct sync_count *count,
                          uint64_t bits)
{
    bool is_rare = count->seen <= 2;
    for (size_t i = 0; i < SYNC_CLASSES_MAX; i++)
        is_rare |= count->seen <= counts->classes[i].seen / RARITY;
    return is_rare && random_below(bits, 2 + 4 * (uint64_t)count->hits) == 0;
}
