/* Counts and words the duplicates and the undone deletes of a row. */
#include <inttypes.h>

#include "chaos/try/internal.h"

enum finding_class surplus_find_class(enum check_surplus_kind kind)
{
    return kind == SURPLUS_DUPLICATE ? FINDING_DUPLICATE : FINDING_UNDONE_DELETE;
}

void surplus_take_episode(struct try_row *row)
{
    for (enum check_surplus_kind kind = 0; kind < SURPLUS_KINDS; kind++)
        row->surplus[kind] = surplus_decode(row->episode.entry, kind);
}

void surplus_take_audit(struct try_row *row, const json_t *audit)
{
    for (enum check_surplus_kind kind = 0; kind < SURPLUS_KINDS; kind++) {
        struct surplus_counts counts = surplus_decode(audit, kind);
        counts.passing += row->surplus[kind].passing;
        if (counts.checked)
            row->surplus[kind] = counts;
    }
}

void surplus_add_to_tally(const struct try_row *row, struct row_tally *tally)
{
    for (enum check_surplus_kind kind = 0; kind < SURPLUS_KINDS; kind++) {
        const struct surplus_counts *counts = &row->surplus[kind];
        tally->findings[surplus_find_class(kind)] =
            (struct finding_tally){.is_counted = counts->checked > 0,
                                   .checked = counts->checked,
                                   .wrong = counts->lasting};
    }
}

static void append_count(uint64_t count, const char *noun, struct text *out)
{
    text_append(out, "%s%" PRIu64 " %s%s", out->length ? "; " : "", count, noun,
                count == 1 ? "" : "s");
}

void surplus_append_remark(const struct trial *trial, const struct try_row *row, struct text *out)
{
    uint64_t duplicates = row->surplus[SURPLUS_DUPLICATE].passing;
    uint64_t deletes = row->surplus[SURPLUS_UNDELETED].passing;
    struct text remark = {0};
    if (duplicates) {
        append_count(duplicates, "value", &remark);
        text_append(&remark, " appeared more than once%s",
                    checks_find_expectation(checks_of(&trial->facts), FINDING_DUPLICATE)
                        ? ", but only for a while"
                        : ", which --exactly-once makes a finding");
    }
    if (deletes) {
        append_count(deletes, "deleted key", &remark);
        text_append(&remark, " could still be read for a while, on a replica that was behind, or "
                             "after a clock offset");
    }
    if (remark.length)
        text_append(out, "%s%s", out->length ? "; " : "", remark.data);
    text_free(&remark);
}

void surplus_encode_row(const struct try_row *row, json_t *object)
{
    struct check_surplus all[SURPLUS_KINDS];
    for (size_t kind = 0; kind < SURPLUS_KINDS; kind++)
        all[kind] = (struct check_surplus){.checked = row->surplus[kind].checked,
                                           .lasting = row->surplus[kind].lasting,
                                           .passing = row->surplus[kind].passing};
    surplus_encode(all, 0, object);
}
