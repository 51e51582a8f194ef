/* Chooses the random faults of a try. */
#include "chaos/try/internal.h"

/* Each kind of the random nemesis stands for a range of the table's faults. */
static const struct kind {
    const char *name;
    enum try_fault first, last;
} kinds[] = {
    {"partition", TRY_ISOLATE, TRY_ONE_WAY},
    {"pause", TRY_PAUSE, TRY_PAUSE},
    {"kill", TRY_KILL_ALL, TRY_KILL_ALL},
};

static bool was_played(const struct trial *trial, const struct kind *kind)
{
    for (size_t i = 0; i < trial->row_count; i++) {
        const struct try_row *row = &trial->rows[i];
        bool is_of_kind = row->fault >= kind->first && row->fault <= kind->last;
        if (is_of_kind && (row->state == TRY_PASS || row->state == TRY_FAIL))
            return true;
    }
    return false;
}

static void note_known_failures(const struct trial *trial, struct table_basis *basis)
{
    for (size_t i = 0; i < trial->row_count; i++) {
        const struct try_row *row = &trial->rows[i];
        if (row->fault != TRY_FINAL_AUDIT && row->fault > TRY_KILL_ALL)
            continue;
        for (size_t k = 0; k < FINDING_CLASSES; k++)
            basis->is_known[k] |= row->findings[k].length > 0;
        basis->is_known[FINDING_LOSS] |= row->is_forgetful_cache;
    }
}

int random_save(const struct trial *trial, struct draft_secrets *secrets, struct error *error)
{
    struct try_file file = {
        .name = TRY_RANDOM_NAME,
        .comment = "Each seed draws other faults. To search: sever run random.yaml --search 20",
        .is_portable = true};
    struct text nemesis = {0};
    for (size_t k = 0; k < sizeof(kinds) / sizeof(kinds[0]); k++)
        if (was_played(trial, &kinds[k]))
            text_append(&nemesis, "%s%s", nemesis.length ? ", " : "{faults: [", kinds[k].name);
    if (!nemesis.length)
        return 0;
    text_append(&nemesis, "], interval: 1s}");
    file.nemesis = text_get(&nemesis);
    note_known_failures(trial, &file.basis);
    int code = try_file_write(trial, &file, trial->save_fd, trial->options.save, secrets, error);
    text_free(&nemesis);
    return code;
}
