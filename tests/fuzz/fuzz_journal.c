/* The input is the journal that a killed sever-disk has left behind. */
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/disk/journal.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    struct journal journal;
    struct journal_range names = {0};
    if (journal_parse((const char *)bytes, size, &journal) == 0)
        names = journal_list(&journal, JOURNAL_NAME, JOURNAL_ROOT);
    for (size_t i = 0; i < names.count; i++) {
        const struct journal_entry *name = &names.first[i];
        if (strchr(name->text, '/') || !journal_find_file(&journal, name->record.number) ||
            journal_find_name(&journal, JOURNAL_NAME, JOURNAL_ROOT, name->text) != name)
            __builtin_trap();
    }
    free(journal.entries);
    return 0;
}
