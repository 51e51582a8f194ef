/* Groups the failed rows into findings. Rows with the same symptom form one, although they need not
 * have the same cause.
 *
 * 1. A symptom is a kind of finding. Two different crashes are two symptoms, and so are a loss, a
 *    split brain, and old values in a cache.
 * 2. A kind is no symptom in a row in which it only follows from another one, as an outage follows
 *    from a crash.
 * 3. The simplest row has evidence of its own, the fewest steps, and the mildest fault. */
#include <stdlib.h>

#include "chaos/try/words.h"
#include "proxy/base/array.h"
#include "proxy/base/sorted.h"

/* Data that has vanished is both a loss and an outage, with the same summary. */
static bool follows(const struct try_row *row, enum finding_class kind, enum finding_class earlier)
{
    return row->findings[earlier].length &&
           (finding_type_of(kind)->follows >> earlier & 1 ||
            strcmp(text_get(&row->findings[earlier]), text_get(&row->findings[kind])) == 0);
}

enum finding_class symptoms_find_lead(const struct try_row *row, enum finding_class kind)
{
    for (enum finding_class earlier = 0; earlier < kind; earlier++)
        if (follows(row, kind, earlier))
            return symptoms_find_lead(row, earlier);
    return kind;
}

static const char *find_variant(const struct try_row *row, enum finding_class kind)
{
    if (kind == FINDING_CRASH)
        return text_get(&row->crash.cause);
    if (kind == FINDING_LOSS && row->tally.has_split_brain)
        return "split brain";
    return kind == FINDING_LOSS && row->story.has_old_values ? "old values" : nullptr;
}

/* A search and a final audit follow many faults. */
static size_t count_steps(const struct try_row *row)
{
    if (row->fault == TRY_NO_FAULT)
        return 0;
    size_t steps = json_array_size(json_object_get(row->episode.entry, "steps"));
    return row->episode.was_played ? steps : SIZE_MAX;
}

static bool is_simpler(const struct try_row *one, const struct try_row *other)
{
    const struct row_type *a = &plan_row_types[one->fault], *b = &plan_row_types[other->fault];
    int order = COMPARE(!one->story.object, !other->story.object)
                    ?: COMPARE(count_steps(one), count_steps(other))
                    ?: COMPARE(a->harm, b->harm) ?: COMPARE(a->harms_all, b->harms_all);
    return order < 0;
}

static void add_row(struct try_findings *all, const struct try_row *row, enum finding_class kind)
{
    const struct try_finding first = {kind, find_variant(row, kind), .example = row};
    size_t index = 0;
    while (index < all->count &&
           (all->items[index].kind != kind ||
            strcmp(all->items[index].variant ?: "", first.variant ?: "") != 0))
        index++;
    if (index == all->count)
        ARRAY_APPEND(all->items, all->count, first);
    struct try_finding *finding = &all->items[index];
    ARRAY_APPEND(finding->rows.items, finding->rows.count, row);
    if (is_simpler(row, finding->example))
        finding->example = row;
}

/* The row that has confirmed the kind may have had it only as a consequence. */
static void add_suspect(struct try_findings *all, const struct try_row *row)
{
    enum finding_class kind = row->suspicion.finding;
    for (struct try_finding *finding = all->items; finding < all->items + all->count; finding++) {
        for (size_t i = 0; i < finding->rows.count; i++) {
            const struct try_row *failed = finding->rows.items[i];
            if (!failed->findings[kind].length || symptoms_find_lead(failed, kind) != finding->kind)
                continue;
            ARRAY_APPEND(finding->suspects.items, finding->suspects.count, row);
            return;
        }
    }
}

struct try_findings symptoms_group(const struct trial *trial)
{
    struct try_findings all = {};
    for (enum finding_class kind = 0; kind < FINDING_CLASSES; kind++) {
        for (size_t i = 0; i < trial->row_count; i++) {
            const struct try_row *row = &trial->rows[i];
            if (row->state == TRY_FAIL && row->findings[kind].length &&
                symptoms_find_lead(row, kind) == kind)
                add_row(&all, row, kind);
        }
    }
    for (size_t i = 0; all.count && i < trial->row_count; i++)
        if (row_find_gap(&trial->rows[i]) == GAP_UNCONFIRMED)
            add_suspect(&all, &trial->rows[i]);
    return all;
}

void symptoms_free(struct try_findings *findings)
{
    for (size_t i = 0; i < findings->count; i++) {
        free(findings->items[i].rows.items);
        free(findings->items[i].suspects.items);
    }
    free(findings->items);
    *findings = (struct try_findings){};
}
