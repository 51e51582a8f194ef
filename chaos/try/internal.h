/* Declares what the files of `sever try` share. */
#ifndef SEVER_CHAOS_TRY_INTERNAL_H
#define SEVER_CHAOS_TRY_INTERNAL_H

#include "chaos/check/liveness/effect.h"
#include "chaos/report/json_fields.h"
#include "chaos/run/saved_secrets.h"
#include "chaos/run/watch.h"
#include "chaos/try/plan/plan.h"
#include "chaos/try/try.h"
#include "proxy/base/monotonic.h"

#define TRY_PHASE_MIN_NS (1500 * NS_PER_MS) /* The table omits shorter phases. */

static inline double try_seconds(uint64_t time_ns)
{
    return (double)time_ns / (double)NS_PER_S;
}

struct row_list { /* The caller frees the items, but not the rows. */
    const struct try_row **items;
    size_t count;
};

/* ---- table.c --------------------------------------------------------------------------------- */

struct plan_input table_plan_input(const struct trial *trial); /* It borrows from the trial. */
/* These two insert pending rows, which invalidates all pointers to rows. Call the second once, when
 * the first rehearsal has completed the map. */
struct try_row *table_insert_row(struct trial *trial, size_t index, enum try_fault fault,
                                 const char *target);
void table_plan_again(struct trial *trial, struct try_pace pace);
void table_free_row(struct try_row *row);
/* Forgets the row's result, so that it is pending again. */
void table_reset_row(struct try_row *row);

void table_add_step(const struct trial *trial, const struct try_row *row,
                    struct try_timeline *timeline);
/* Adds steps that meet the row's situation again, whichever node leads. */
void table_add_repetition(const struct trial *trial, const struct try_row *row,
                          struct try_timeline *timeline);

/* ---- compound_rows.c ------------------------------------------------------------------------- */

/* Replaces the row TRY_COMPOUND, which has this index, with the schedules. */
void compound_rows_expand(struct trial *trial, size_t index);
/* Returns the length at the pace that the table has shown. For TRY_COMPOUND, it is the sum. */
uint64_t compound_rows_estimate_ns(const struct trial *trial, enum try_fault fault);
enum try_fault compound_rows_find_longest(const struct trial *trial);
void compound_rows_add_steps(const struct trial *trial, enum try_fault fault,
                             struct try_timeline *timeline);
/* Skips the row if its situation did not arise. */
void compound_rows_take_episode(struct try_row *row);
/* Returns whether all nodes have lost power, although the row's name speaks of a majority. */
bool compound_rows_hit_more(const struct trial *trial, const struct try_row *row);
/* Returns whether the row's schedule leaves no majority running at some time. */
bool compound_rows_stop_all(const struct trial *trial, const struct try_row *row);
/* Returns the longest time that a stage has waited for its first write, or 0 without stages. */
uint64_t compound_rows_find_slowest_ns(const struct episode_record *episode);
bool compound_rows_have_wrong_leader(const struct episode_record *episode);
void compound_rows_append_others(const struct try_row *row, struct text *out);
void compound_rows_append_affected(const struct try_row *row, struct text *out);

/* ---- file.c ---------------------------------------------------------------------------------- */

/* Writes NAME.yaml into the directory, and frees the file's texts. Unless `secrets` is NULL, the
 * file is checked for them. */
[[nodiscard]]
int try_file_write(const struct trial *trial, struct try_file *file, int directory_fd,
                   const char *directory, struct draft_secrets *secrets, struct error *error);
/* Reads a file from a subdirectory of the results. Returns NULL if a run has not written it. */
json_t *try_read_json(const struct trial *trial, const char *directory, const char *name);
/* Replaces the row's story with that in such a subdirectory. */
void try_read_story(const struct trial *trial, const char *directory, struct try_row *row);

/* ---- virtual.c ------------------------------------------------------------------------------- */

unsigned virtual_count_guests(const struct trial *trial); /* This many run at once. */
bool virtual_may_be_faster(const struct trial *trial, uint64_t elapsed_ns);
/* Suggests --virtual if it may be faster, and this machine can run it. */
void virtual_append_advice(const struct trial *trial, struct text *out);

/* ---- random.c -------------------------------------------------------------------------------- */

#define TRY_RANDOM_NAME "random"

/* Fills the file, which borrows `nemesis`. Returns false if no fault can be drawn. */
bool random_choose(const struct trial *trial, struct try_file *file, struct text *nemesis);
/* Saves that file, and the finding of the search. */
[[nodiscard]]
int random_save(const struct trial *trial, struct draft_secrets *secrets, struct error *error);

/* ---- search.c, search_words.c and found.c ---------------------------------------------------- */

#define TRY_SEARCH_DIRECTORY "search"
#define TRY_FOUND_NAME "found"
#define TRY_FOUND_FILE TRY_FOUND_NAME ".yaml"

/* Returns a seed's failure of this class if it is new, or NULL. `causes` are the table's. */
const struct result_expectation *try_find_new(const struct table_basis *basis, const json_t *causes,
                                              const struct run_result *result,
                                              enum finding_class finding);
void try_free_search(struct try_search *search);

void search_words_append_remark(const struct try_search *search, struct text *out);
void search_words_append_shrinking(const struct try_search *search, struct text *out);
json_t *search_words_encode(const struct try_search *search); /* It returns a new object. */

/* The basis has the known failures. */
[[nodiscard]]
int found_append_test(const struct trial *trial, const struct table_basis *basis, struct text *out,
                      struct error *error);
[[nodiscard]]
int found_save(const struct trial *trial, const struct table_basis *basis,
               struct draft_secrets *secrets, struct error *error);

/* ---- tasks.c and standing.c ------------------------------------------------------------------ */

struct scheduler_task tasks_describe(const struct trial *trial, const struct try_row *row);
/* Call this after the scheduler has moved rows. It copies their states, resets those that wait
 * again, describes all to the scheduler, and skips those that it leaves out. Rows may move. */
void tasks_update(struct trial *trial, struct scheduler *scheduler);
struct try_row *tasks_find_row(const struct trial *trial,
                               size_t task); /* by the scheduler's index */
struct task_report standing_report(const struct trial *trial, const struct try_row *row);
/* `result` is NULL until the row's run has ended. */
enum scheduler_result standing_judge(const struct trial *trial, const struct try_row *row,
                                     const struct run_result *result);

/* ---- outcome.c ------------------------------------------------------------------------------- */

/* `last` is the row in which the run with the number `run` has ended. */
void outcome_take_totals(struct trial *trial, const struct try_row *last, unsigned run,
                         const struct run_result *result);
/* These two may add a row, which invalidates all pointers to rows. */
void outcome_take_verdict(struct trial *trial, struct try_row *last, unsigned run,
                          const struct run_result *result);
void outcome_take_loss_without_fault(struct trial *trial, unsigned run,
                                     const struct run_result *result);
void outcome_take_interruption(struct trial *trial, const struct try_row *last);
void outcome_add_warnings(struct trial *trial, const char *lines); /* It omits repetitions. */

/* ---- doubts.c -------------------------------------------------------------------------------- */

/* Returns what struct try_doubt calls `best_state`. */
enum try_state doubts_find_best_state(const struct run_result *result);
/* Remembers the failure of a run whose row is played again. */
void doubts_take_run(const struct trial *trial, struct try_row *row, unsigned run,
                     const struct run_result *result);
/* Lets the crash of such a run count, once the row has its final result. */
void doubts_count_crash(const struct trial *trial, struct try_row *row);
/* Does that for all rows when no run is left, and warns of the failures that do not count. */
void doubts_conclude(struct trial *trial);

/* ---- suspicions.c ---------------------------------------------------------------------------- */

/* Updates the suspicion of the row that a run is playing or auditing. Returns whether that run
 * should give up confirming it. */
bool suspicions_follow(const struct trial *trial, struct try_row *row,
                       const struct run_status *status, uint64_t now_ns);
/* Gives the row its result after the run has done so. */
void suspicions_leave_unconfirmed(const struct trial *trial, struct try_row *row);

/* ---- blame.c --------------------------------------------------------------------------------- */

/* Returns the row that has caused the failures of the run that ended in `last`, or NULL if their
 * times do not tell. */
struct try_row *blame_find_row(const struct trial *trial, const struct try_row *last,
                               const struct run_result *result);
/* Adds the steps that repeat the row's finding. If the lost writes had outlived its fault, the
 * later rows up to `last` may be needed too. */
void blame_add_repetition(const struct trial *trial, const struct try_row *row,
                          const struct try_row *last, struct try_timeline *timeline);
/* Says in the finding whether an earlier row may have caused it. */
void blame_note_doubt(const struct trial *trial, struct try_row *row);
/* Gives an anomaly to the rows that its origins name. Returns whether they name any. */
bool blame_take_anomaly(const struct trial *trial, const struct try_row *last,
                        const struct tally *tally, enum finding_class anomaly);
/* Gives the anomalies that the check after this row has found to the rows that caused them. */
void blame_take_episode(const struct trial *trial, struct try_row *row);
/* Does the same for the counts of a final audit, which `holder` has taken. Further rows may
 * fail. */
void blame_take_audit(const struct trial *trial, struct try_row *holder, struct try_row *last,
                      const struct tally *audit);

/* ---- rows.c ---------------------------------------------------------------------------------- */

/* The row takes over the record. */
void row_take_episode(struct try_row *row, struct episode_record episode);
/* Returns the run's failure of this class, or NULL. */
const struct result_expectation *rows_find_failure(struct check_list checks,
                                                   const struct run_result *result,
                                                   enum finding_class finding);
/* Returns whether the run has a failure or a doubt that some row has to show. */
bool row_is_needed_for(const struct run_result *result);
/* Returns whether the store may lose writes under the row's fault. */
bool row_may_forget(const struct trial *trial, const struct try_row *row);
void row_take_result(const struct trial *trial, struct try_row *row,
                     const struct run_result *result);
/* Gives the rows of this run their numbers of writes, if only its final audit checks those. */
void rows_take_audit(struct trial *trial, unsigned run, const struct run_result *result);
struct row_view row_view_of(const struct trial *trial, const struct try_row *row);
/* Returns whether the row has lost data, or has had it out of order. */
bool row_has_harm(const struct try_row *row);
/* Returns whether the row is pending, or its result may still change. */
bool row_is_open(const struct try_row *row);
/* Returns whether the row's cells describe a fault. It may still lack a verdict. */
bool row_was_tested(const struct try_row *row);
enum row_gap { /* This says why a row has no verdict. */
               GAP_NONE,
               GAP_UNKNOWN,
               GAP_NOT_TESTED,
               GAP_LEFT_OUT,
               GAP_UNCONFIRMED,
               GAP_NOT_REACHED,
               ROW_GAPS
};
enum row_gap row_find_gap(const struct try_row *row);
struct row_list rows_list_gap(const struct trial *trial, enum row_gap gap);
size_t rows_count_verdicts(const struct trial *trial); /* It counts only played rows. */
/* Replaces the crash. */
void rows_describe_crash(const struct trial *trial, const struct result_expectation *failure,
                         struct try_crash *crash);
void rows_free_crash(struct try_crash *crash);
/* Returns the row that its run has played before, or NULL. */
const struct try_row *row_find_previous(const struct trial *trial, const struct try_row *row);
/* These return how much the row has added to the totals of its run. */
uint64_t row_count_writes(const struct trial *trial, const struct try_row *row);
uint64_t row_count_duplicates(const struct trial *trial, const struct try_row *row);
/* Returns the first crash, or else the first allowed exit, or NULL. */
const struct episode_exit *row_find_exit(const struct try_row *row);
/* Returns how long the affected nodes have accepted requests before they stopped, or 0. */
uint64_t row_find_accepting_ns(const struct try_row *row);
/* Returns whether the others never served, although the affected nodes have replicas among them. */
bool row_has_idle_replicas(const struct trial *trial, const struct try_row *row);
/* Returns whether that may be because no replica took over. */
bool row_lacks_failover(const struct trial *trial, const struct try_row *row);
/* Returns whether some row has shown another node taking over. */
bool rows_show_failover(const struct trial *trial);
/* Returns whether a node is known to lead, or the table leaves that possible. */
bool rows_allow_leader(const struct trial *trial);
enum verdict_outcome rows_decide(const struct trial *trial);

struct minority_counts rows_count_minority(const struct trial *trial);

/* ---- failed_restarts.c ----------------------------------------------------------------------- */

/* Withdraws the findings of a row if an operator would have restarted its nodes differently. */
void failed_restarts_excuse(const struct trial *trial, struct try_row *row);
/* Returns whether the cluster is known to need an operator after the row's fault. */
bool failed_restarts_need_operator(const struct trial *trial, const struct try_row *row);
/* Returns whether that excuse may need the result of `kill all`. */
bool failed_restarts_need_kill_of_all(const struct trial *trial);

/* ---- behaviour.c ----------------------------------------------------------------------------- */

void behaviour_take_audit(const struct trial *trial, struct try_row *last,
                          const struct tally *audit);
/* A remark has the anomalies and the observations that the verdict counts, unless it has more
 * urgent news. The second function continues any remark with the other observations. */
void behaviour_append_remark(const struct trial *trial, const struct try_row *row,
                             struct text *out);
void behaviour_continue_remark(const struct trial *trial, const struct try_row *row,
                               struct text *out);
/* Counts the rows with each behaviour, for the summary. */
void behaviour_append_counts(const struct trial *trial, struct text *out);
/* Returns whether that counts any observation of a check. */
bool behaviour_has_observations(const struct trial *trial);
bool behaviour_suggests_consensus(const struct trial *trial);
json_t *behaviour_encode(const struct trial *trial, const struct try_row *row); /* a new list */

/* ---- save.c ---------------------------------------------------------------------------------- */

json_t *save_list_files(const struct trial *trial); /* It returns a new list of paths. */

#endif
