#include "chaos/disk/journal.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/array.h"

_Static_assert(sizeof(struct journal_record) == 88, "the format has no padding and never changes");

void journal_append(struct text *out, struct journal_record record, const char *text)
{
    record.magic = JOURNAL_MAGIC;
    text_append_bytes(out, &record, sizeof(record));
    text_append_bytes(out, text, strlen(text) + 1);
}

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* Entries are equal if they are about the same file or name. */
static int compare_subjects(const struct journal_entry *a, const struct journal_entry *b)
{
    if (a->record.kind != b->record.kind)
        return compare_numbers(a->record.kind, b->record.kind);
    if (a->record.kind == JOURNAL_FILE)
        return compare_numbers(a->record.number, b->record.number);
    return compare_numbers(a->record.directory, b->record.directory) ?: strcmp(a->text, b->text);
}

static int compare_entries(const void *left, const void *right)
{
    const struct journal_entry *a = left, *b = right;
    return compare_subjects(a, b) ?: compare_numbers((uintptr_t)a->text, (uintptr_t)b->text);
}

/* A name must not lead out of its directory. */
static bool is_valid(const struct journal_entry *entry)
{
    if (entry->record.magic != JOURNAL_MAGIC || entry->record.kind > JOURNAL_COMMIT)
        return false;
    if (entry->record.kind == JOURNAL_FILE || entry->record.kind == JOURNAL_COMMIT)
        return true;
    bool is_dots = strcmp(entry->text, ".") == 0 || strcmp(entry->text, "..") == 0;
    return entry->text[0] && !strchr(entry->text, '/') && !is_dots;
}

static void keep_latest(struct journal *journal)
{
    struct journal_entry *entries = journal->entries;
    size_t kept = 0;
    qsort(entries, journal->count, sizeof(*entries), compare_entries);
    for (size_t i = 0; i < journal->count; i++) {
        bool is_replaced =
            i + 1 < journal->count && !compare_subjects(&entries[i], &entries[i + 1]);
        if (!is_replaced && entries[i].record.number)
            entries[kept++] = entries[i];
    }
    journal->count = kept;
}

int journal_parse(const char *bytes, size_t length, struct journal *journal)
{
    size_t count = 0;
    *journal = (struct journal){0};
    for (size_t at = 0; length - at > sizeof(struct journal_record);) {
        struct journal_entry entry = {.text = bytes + at + sizeof(entry.record)};
        memcpy(&entry.record, bytes + at, sizeof(entry.record));
        const char *end = memchr(entry.text, '\0', length - at - sizeof(entry.record));
        if (!end)
            break;
        if (!is_valid(&entry))
            return -EINVAL;
        at = (size_t)(end + 1 - bytes);
        if (entry.record.kind == JOURNAL_COMMIT) {
            journal->commit = entry.record;
            journal->count = count;
        } else {
            ARRAY_APPEND(journal->entries, count, entry);
        }
    }
    if (!journal->count)
        return -EINVAL;
    keep_latest(journal);
    for (size_t i = 0; i < journal->count; i++) {
        const struct journal_record *record = &journal->entries[i].record;
        if (record->kind == JOURNAL_NAME && !journal_find_file(journal, record->number))
            return -EINVAL;
    }
    return journal_find_file(journal, JOURNAL_ROOT) ? 0 : -EINVAL;
}

static size_t lower_bound(const struct journal *journal, const struct journal_entry *key)
{
    size_t low = 0, high = journal->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (compare_subjects(&journal->entries[middle], key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static const struct journal_entry *find(const struct journal *journal,
                                        const struct journal_entry *key)
{
    size_t at = lower_bound(journal, key);
    if (at == journal->count || compare_subjects(&journal->entries[at], key) != 0)
        return NULL;
    return &journal->entries[at];
}

struct journal_range journal_list(const struct journal *journal, enum journal_kind kind,
                                  uint64_t directory)
{
    const struct journal_entry key = {{.kind = kind, .directory = directory}, ""};
    size_t first = lower_bound(journal, &key), end = first;
    while (end < journal->count && journal->entries[end].record.kind == kind &&
           journal->entries[end].record.directory == directory)
        end++;
    return (struct journal_range){journal->entries + first, end - first};
}

const struct journal_entry *journal_find_name(const struct journal *journal, enum journal_kind kind,
                                              uint64_t directory, const char *name)
{
    return find(journal, &(struct journal_entry){{.kind = kind, .directory = directory}, name});
}

const struct journal_entry *journal_find_file(const struct journal *journal, uint64_t number)
{
    return find(journal, &(struct journal_entry){{.kind = JOURNAL_FILE, .number = number}, ""});
}
