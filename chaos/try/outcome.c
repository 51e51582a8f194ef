/* Enters the result of a run into the table. */
#include <stdio.h>
#include <stdlib.h>

#include "chaos/report/warnings.h"
#include "chaos/terminal/signals.h"
#include "chaos/try/internal.h"
#include "chaos/verdict/failover.h"

static bool has_similar_warning(const struct trial *trial, const char *line)
{
    const char *known;
    const json_t *unused;
    json_object_foreach(trial->warnings, known, unused)
    {
        if (warnings_match(known, line))
            return true;
    }
    return false;
}

void outcome_add_warnings(struct trial *trial, const char *lines)
{
    for (const char *end; (end = strchr(lines, '\n')); lines = end + 1) {
        char *line = memory_must(strndup(lines, (size_t)(end - lines)));
        if (!has_similar_warning(trial, line))
            json_object_set_new_nocheck(trial->warnings, line, json_true());
        free(line);
    }
}

void outcome_take_totals(struct trial *trial, const struct try_row *last, unsigned run,
                         const struct run_result *result)
{
    const struct audit_record audit = audit_record_decode(result->audit);
    rows_take_audit(trial, run, result);
    if (last->fault != TRY_SCRIPTS) /* This row cannot fail, so its writes do not count. */
        trial->writes_checked += audit.tally.kinds[FINDING_LOSS].checked;
    for (const struct try_row *row = last; row; row = row_find_previous(trial, row))
        trial->writes_checked += row->fault != TRY_SCRIPTS ? row->episode.tally.operations : 0;
    outcome_add_warnings(trial, text_get(&result->warnings));
    /* The table shows whether the others took over. */
    json_object_del(trial->warnings, failover_warning(FAILOVER_UNTESTED));
}

/* Two rows with the same fault may hit different groups, so each needs a file of its own. */
static void append_file_name(const struct trial *trial, const struct try_row *row, struct text *out)
{
    size_t count = 0;
    for (size_t i = 0; i < trial->row_count; i++)
        count += trial->rows[i].fault == row->fault && trial->rows[i].again.length;
    text_append(out, "%s", plan_row_types[row->fault].file_name);
    if (count)
        text_append(out, "-%zu", count + 1);
}

/* A finding that belongs to no fault may need the whole run. */
static void write_repetition(struct trial *trial, const char *run, struct try_row *row,
                             const struct try_row *last)
{
    struct try_file file = {.name = run,
                            .comment = "This experiment repeats a finding of sever try."};
    struct error error = {0};
    struct text path = {0}, name = {0};
    bool is_exact = trial->options.virtual.is_requested;
    if (!is_exact && row->fault != TRY_FINAL_AUDIT && row->fault != TRY_NO_FAULT) {
        append_file_name(trial, row, &name);
        file.name = text_get(&name);
        blame_add_repetition(trial, row, last, &file.timeline);
        if (try_file_write(trial, &file, trial->directory_fd, trial->directory, NULL, &error) < 0)
            try_set_error(trial, &error);
    }
    text_append(&path, "%s/%s%s.yaml", trial->directory, file.name, is_exact ? "/replay" : "");
    text_append(&row->again, "sever run ");
    report_append_shell_word(&row->again, text_get(&path));
    text_free(&path);
    text_free(&name);
}

/* `last` is the row in which the run has ended. */
static void fill_row(struct trial *trial, struct try_row *row, struct try_row *last, unsigned run,
                     const struct run_result *result)
{
    const struct audit_record audit = audit_record_decode(result->audit);
    char name[32];
    snprintf(name, sizeof(name), "run-%u", run);
    row->run = run;
    behaviour_take_audit(trial, last, &audit.tally);
    row_take_result(trial, row, result);
    blame_take_audit(trial, row, last, &audit.tally);
    if (row->state != TRY_FAIL)
        return;
    blame_note_doubt(trial, row);
    try_read_story(trial, name, row);
    for (struct try_row *other = trial->rows; other < trial->rows + trial->row_count; other++)
        if (other->run == run && other->state == TRY_FAIL && !other->again.length)
            write_repetition(trial, name, other, last);
}

/* The rows of final audits end the table, in the order of the rows that their runs played last. */
static struct try_row *add_final_audit(struct trial *trial, const struct try_row *last)
{
    size_t index = trial->row_count;
    bool is_added = true;
    for (const struct try_row *row = last; row; row = row_find_previous(trial, row))
        is_added &= row->is_added;
    while (trial->rows[index - 1].fault == TRY_FINAL_AUDIT &&
           row_find_previous(trial, &trial->rows[index - 1]) > last)
        index--;
    struct try_row *audit = table_insert_row(trial, index, TRY_FINAL_AUDIT, "");
    audit->is_added = is_added;
    return audit;
}

void outcome_take_verdict(struct trial *trial, struct try_row *last, unsigned run,
                          const struct run_result *result)
{
    struct try_row *guilty = blame_find_row(trial, last, result);
    if (guilty)
        guilty->is_outdated = guilty->is_printed;
    else if (last->episode.has_ended_well && row_find_previous(trial, last) &&
             row_is_needed_for(result))
        last = add_final_audit(trial, last);
    fill_row(trial, guilty ?: last, last, run, result);
}

void outcome_take_loss_without_fault(struct trial *trial, unsigned run,
                                     const struct run_result *result)
{
    if (trial->rows->fault == TRY_NO_FAULT)
        return;
    struct try_row *row = table_insert_row(trial, 0, TRY_NO_FAULT, "");
    fill_row(trial, row, row, run, result);
}

void outcome_take_interruption(struct trial *trial, const struct try_row *last)
{
    struct text warning = {0};
    if (last->episode.was_played && !last->episode.has_ended_well && signals_count())
        text_append(&warning,
                    "'%s' did not end well, and its audit was interrupted; --only plays it again\n",
                    text_get(&last->name));
    outcome_add_warnings(trial, text_get(&warning));
    text_free(&warning);
}
