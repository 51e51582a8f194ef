/* Keeps the rows of a try, which the pure planner in chaos/try/plan chooses. */
#include "chaos/try/internal.h"
#include "proxy/base/array.h"

enum { SCHEDULE_ATTEMPTS = 4 };

struct plan_input table_plan_input(const struct trial *trial)
{
    return (struct plan_input){.facts = &trial->facts,
                               .for_ns = trial->options.partition_ns,
                               .only = trial->options.only,
                               .only_count = trial->options.only_count,
                               .claims_consensus = trial->options.claims_consensus};
}

/* ---- rows ------------------------------------------------------------------------------------ */

struct try_row *table_insert_row(struct trial *trial, size_t index, enum try_fault fault,
                                 const char *target)
{
    struct try_row row = {.fault = fault};
    text_append(&row.target, "%s", target);
    plan_append_name(fault, target, &row.name);
    ARRAY_APPEND(trial->rows, trial->row_count, row);
    memmove(&trial->rows[index + 1], &trial->rows[index],
            (trial->row_count - 1 - index) * sizeof(row));
    trial->rows[index] = row;
    return &trial->rows[index];
}

void table_free_row(struct try_row *row)
{
    text_free(&row->target);
    text_free(&row->name);
    text_free(&row->reason);
    text_free(&row->doubt.summary);
    rows_free_crash(&row->doubt.crash);
    rows_free_crash(&row->crash);
    text_free(&row->again);
    text_free(&row->shrinking);
    for (size_t i = 0; i < FINDING_CLASSES; i++)
        text_free(&row->findings[i]);
    episode_record_free(&row->episode);
    story_record_free(&row->story);
}

void table_reset_row(struct try_row *row)
{
    const struct try_row fresh = {.fault = row->fault,
                                  .target = row->target,
                                  .name = row->name,
                                  .is_added = row->is_added,
                                  .series = row->series,
                                  .rank = row->rank,
                                  .task = row->task,
                                  .doubt = row->doubt};
    row->target = row->name = (struct text){0};
    row->doubt = (struct try_doubt){0};
    table_free_row(row);
    *row = fresh;
}

void try_free(struct trial *trial)
{
    for (size_t i = 0; i < trial->row_count; i++)
        table_free_row(&trial->rows[i]);
    free(trial->rows);
    try_free_search(&trial->search);
    free(trial->directory);
    free(trial->absolute);
    facts_free(&trial->facts);
    json_decref(trial->warnings);
    text_free(&trial->error);
    text_free(&trial->command);
}

/* ---- planning -------------------------------------------------------------------------------- */

static struct try_row *insert_planned(struct trial *trial, size_t index,
                                      const struct plan_row *planned)
{
    struct try_row *row =
        table_insert_row(trial, index, planned->fault, text_get(&planned->target));
    row->is_added = planned->is_added;
    row->is_left_out = planned->is_left_out;
    row->rank = planned->rank;
    row->series = planned->series;
    if (planned->reason.length) {
        row->state = TRY_SKIPPED;
        text_append(&row->reason, "%s", text_get(&planned->reason));
    }
    return row;
}

int try_plan(struct trial *trial, struct error *error)
{
    const struct plan_input input = table_plan_input(trial);
    struct plan plan = {0};
    int code = 0;
    for (size_t i = 0; code == 0 && i < trial->options.spared_count; i++)
        code = plan_spare(&trial->facts, trial->options.spared[i], error);
    code = code ?: plan_make(&input, PLAN_BEFORE_REHEARSAL, &plan, error);
    for (size_t i = 0; code == 0 && i < plan.row_count; i++)
        insert_planned(trial, trial->row_count, &plan.rows[i]);
    plan_free(&plan);
    return code;
}

static size_t find_planned(const struct trial *trial, const struct plan_row *planned)
{
    size_t index = 0;
    while (index < trial->row_count &&
           (trial->rows[index].fault != planned->fault ||
            strcmp(text_get(&trial->rows[index].target), text_get(&planned->target)) != 0))
        index++;
    return index;
}

/* The new map may prefer another node for a partition, but the table needs only one such row. */
static bool concerns_each_group(const struct plan_row *planned)
{
    enum row_targets targets = plan_row_types[planned->fault].targets;
    return planned->is_added || targets == TARGETS_EACH_GROUP || targets == TARGETS_EACH_SERVICE;
}

void table_plan_again(struct trial *trial, struct try_pace pace)
{
    const struct plan_input input = table_plan_input(trial);
    struct plan plan;
    size_t next = 0;
    trial->pace = pace;
    (void)plan_make(&input, PLAN_AFTER_REHEARSAL, &plan, &(struct error){0});
    for (const struct plan_row *row = plan.rows; row < plan.rows + plan.row_count; row++) {
        size_t index = find_planned(trial, row);
        if (index < trial->row_count)
            next = index + 1;
        else if (concerns_each_group(row))
            insert_planned(trial, next++, row)->is_added = true;
    }
    plan_free(&plan);
}

/* ---- steps ----------------------------------------------------------------------------------- */

void table_add_step(const struct trial *trial, const struct try_row *row,
                    struct try_timeline *timeline)
{
    const struct plan_input input = table_plan_input(trial);
    if (plan_find_schedule(row->fault))
        compound_rows_add_steps(trial, row->fault, timeline);
    else
        plan_add_step(&input, row->fault, text_get(&row->target), timeline);
}

void table_add_repetition(const struct trial *trial, const struct try_row *row,
                          struct try_timeline *timeline)
{
    const struct plan_input input = table_plan_input(trial);
    if (!plan_find_schedule(row->fault)) {
        plan_add_steps_for_any_leader(&input, row->fault, text_get(&row->target), timeline);
        return;
    }
    /* The outcome of an election is a matter of chance, so a schedule gets several attempts. */
    for (unsigned i = 0; i < SCHEDULE_ATTEMPTS; i++)
        compound_rows_add_steps(trial, row->fault, timeline);
}
