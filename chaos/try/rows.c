/* Fills the rows from the results of runs, and sums them up. */
#include <inttypes.h>

#include "chaos/try/internal.h"
#include "proxy/base/array.h"

/* Returns why the load has not tested some check, or NULL. */
static const char *find_untested(const struct tally *tally)
{
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++)
        if (tally->kinds[i].is_untested)
            return finding_type_of(i)->untested_reason;
    return nullptr;
}

void row_take_episode(struct try_row *row, struct episode_record episode)
{
    struct finding_tally *own = &row->tally.kinds[FINDING_LOSS];
    const char *untested = find_untested(&episode.tally);
    row->episode = episode;
    row->state = TRY_PASS;
    row->tally = episode.tally;
    own->is_counted |= episode.tally.was_inspected;
    own->checked += episode.tally.operations;
    own->lasting = 0; /* Only the final audit decides whether a missing write is lost. */
    if (episode.bypass) {
        row->state = TRY_UNKNOWN;
        text_append(&row->reason, "%s", episode.bypass);
    } else if (episode.no_effect) {
        row->state = TRY_SKIPPED;
        text_append(&row->reason, "the fault had no effect: %s", episode.no_effect);
    } else if (episode.has_missed_resets) {
        row->state = TRY_SKIPPED;
        text_append(&row->reason, "no reply was lost, because none was sent during the resets");
    } else if (untested) {
        row->state = TRY_SKIPPED;
        own->checked = 0;
        text_append(&row->reason, "%s", untested);
    }
    compound_rows_take_episode(row);
}

static const struct result_expectation *find_doubt(const struct run_result *result)
{
    for (size_t i = 0; i < result->expectation_count; i++)
        if (result->expectations[i].verdict == CHECK_UNKNOWN)
            return &result->expectations[i];
    return NULL;
}

static bool has_error(const struct run_result *result)
{
    return !result->is_complete || result->run_error.length;
}

bool row_is_needed_for(const struct run_result *result)
{
    return has_error(result) || run_result_find_failure(result, NULL) || find_doubt(result);
}

/* Returns the result of the first check's own expectation, or NULL. */
static const struct result_expectation *find_own_result(const struct trial *trial,
                                                        const struct run_result *result)
{
    const char *expectation = checks_find_own_expectation(checks_of(&trial->facts));
    return expectation ? run_result_find(result, expectation) : NULL;
}

const struct result_expectation *rows_find_failure(struct check_list checks,
                                                   const struct run_result *result,
                                                   enum finding_class finding)
{
    const char *expectation = checks_find_expectation(checks, finding);
    return expectation ? run_result_find_failure(result, expectation) : NULL;
}

static void take_writes(const struct trial *trial, struct try_row *row,
                        const struct run_result *result, const struct tally *audit)
{
    const struct result_expectation *loss = find_own_result(trial, result);
    struct finding_tally *own = &row->tally.kinds[FINDING_LOSS];
    if (row->tally.was_inspected) { /* The audit counts only the writes of `unique-keys`. */
        own->is_counted = loss && loss->verdict == CHECK_PASS;
        return;
    }
    *own = audit->kinds[FINDING_LOSS];
    own->is_counted &= loss && loss->is_checked && loss->verdict != CHECK_UNKNOWN;
    row->tally.has_split_brain = audit->has_split_brain;
    /* A store that has vanished fails although none of its writes could be counted. */
    if (loss && loss->verdict == CHECK_FAIL && !own->lasting && !audit->has_split_brain)
        own->is_counted = false;
}

/* The audit examines all items again, but reports each passing occurrence only once. */
static void take_counts(struct try_row *row, const struct tally *audit)
{
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++) {
        struct finding_tally counts = audit->kinds[i];
        counts.passing += row->tally.kinds[i].passing;
        if (finding_type_of(i)->members.counts && counts.is_counted)
            row->tally.kinds[i] = counts;
    }
}

bool row_may_forget(const struct trial *trial, const struct try_row *row)
{
    const struct try_row *cause =
        row->fault == TRY_FINAL_AUDIT ? row_find_previous(trial, row) : row;
    unsigned restart = plan_restarts_nodes(cause->fault) ? LOSS_RESTART : 0;
    return loss_decide(LOSS_IN_TRY, loss_facts_of(&trial->facts) | restart) == LOSS_IS_NORMAL;
}

void rows_free_crash(struct try_crash *crash)
{
    text_free(&crash->node);
    text_free(&crash->message);
    text_free(&crash->cause);
}

/* Two programs may end with the same status and no message, so the group counts too. */
void rows_describe_crash(const struct trial *trial, const struct result_expectation *failure,
                         struct try_crash *crash)
{
    const struct result_violation *violation = &failure->violation;
    const char *group = "";
    for (size_t i = 0; i < trial->facts.node_count; i++)
        if (strcmp(trial->facts.nodes[i].name, text_get(&violation->node)) == 0)
            group = trial->facts.nodes[i].group;
    rows_free_crash(crash);
    text_append(&crash->node, "%s", text_get(&violation->node));
    text_append(&crash->message, "%s", text_get(&violation->message));
    text_append(&crash->cause, "%s, status %" PRId64 ": %s", group, violation->status,
                text_get(&violation->signature));
}

/* Returns whether there is a finding. */
static bool take_findings(const struct trial *trial, struct try_row *row,
                          const struct run_result *result)
{
    bool may_forget = row_may_forget(trial, row);
    bool has_finding = false;
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++) {
        const struct result_expectation *failure =
            rows_find_failure(checks_of(&trial->facts), result, i);
        if (failure && finding_type_of(i)->may_be_forgetting && may_forget &&
            !row->tally.has_split_brain) {
            row->is_forgetful_cache = true;
        } else if (failure) {
            text_append(&row->findings[i], "%s", text_get(&failure->summary));
            if (i == FINDING_CRASH)
                rows_describe_crash(trial, failure, &row->crash);
            has_finding = true;
        }
    }
    return has_finding;
}

/* A script that clears a node's data, or fails the second time, may be one-time setup. */
static void excuse_script(const struct trial *trial, struct try_row *row)
{
    for (size_t i = 0; i < FINDING_CLASSES; i++) {
        if (!row->reason.length)
            text_append(&row->reason, "%s", text_get(&row->findings[i]));
        text_clear(&row->findings[i]);
    }
    text_append(&row->reason,
                ". The script %s may be one-time setup. If it runs at every start, add "
                "--restarts script, which counts this result.",
                trial->facts.skipped_script);
    row->state = TRY_SKIPPED;
}

/* The same commands have worked in the rehearsal, so the error alone would mislead. */
static void explain_missing_disk(const struct trial *trial, struct try_row *row)
{
    bool covers_project = false;
    for (size_t i = 0; i < trial->facts.node_count; i++)
        covers_project |=
            strcmp(string_of(trial->facts.data, trial->facts.nodes[i].name), ".") == 0;
    if (covers_project)
        text_append(&row->reason,
                    ". For this row, the project is on a disk that only the nodes see. If your "
                    "commands need a file that the start script creates, create it beforehand, or "
                    "name only the data directories with --data.");
}

static void explain_closed_nodes(struct try_row *row, const struct node_names *names)
{
    node_names_append(names, &row->reason);
    text_append(&row->reason, " opened no port after the restart, so the responses came from other "
                              "nodes; the log may show why");
}

void row_take_result(const struct trial *trial, struct try_row *row,
                     const struct run_result *result)
{
    const struct result_expectation *doubt = find_doubt(result);
    const struct audit_record audit = audit_record_decode(result->audit);
    take_writes(trial, row, result, &audit.tally);
    take_counts(row, &audit.tally);
    bool has_finding = take_findings(trial, row, result);
    bool ended_well = row->episode.has_ended_well;
    /* A fault without an effect leaves the expectations untested, which is no further news. */
    if (row->state == TRY_SKIPPED && !has_finding && (ended_well || !row_is_needed_for(result)))
        return;
    if (row->episode.bypass && !has_finding && !has_error(result))
        return;
    text_clear(&row->reason);
    if (has_finding) {
        row->state = TRY_FAIL;
    } else if (has_error(result)) {
        /* Only the power loss needs another file system, on which a server may refuse to start. */
        bool lacks_disk = plan_loses_power(row->fault) && result->operations == 0;
        row->state = lacks_disk ? TRY_SKIPPED : TRY_CANNOT_RUN;
        text_append(&row->reason, "%s", run_result_describe_error(result));
        if (lacks_disk)
            explain_missing_disk(trial, row);
    } else if (audit.closed.count) {
        row->state = TRY_UNKNOWN;
        explain_closed_nodes(row, &audit.closed);
    } else if (doubt) {
        row->state = doubt->cause == CAUSE_DATA_ELSEWHERE ? TRY_SKIPPED : TRY_UNKNOWN;
        text_append(&row->reason, "%s: %s", text_get(&doubt->text), text_get(&doubt->summary));
    } else {
        row->state = TRY_PASS;
    }
    if (result->has_segfault && row->findings[FINDING_CRASH].length)
        return;
    if (row->fault == TRY_SCRIPTS && row->state > TRY_PASS)
        excuse_script(trial, row);
    failed_restarts_excuse(trial, row);
    /* A node that has not returned speaks against the cluster, and is no mere gap in the test. */
    if (row->is_added && !audit.closed.count &&
        (row->state == TRY_UNKNOWN || row->state == TRY_CANNOT_RUN))
        row->state = TRY_SKIPPED;
}

struct row_view row_view_of(const struct trial *trial, const struct try_row *row)
{
    const struct check_list checks = checks_of(&trial->facts);
    struct row_view view = {.tally = &row->tally,
                            .has_passed = row->state == TRY_PASS,
                            .claims_consensus = trial->options.claims_consensus};
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++) {
        view.is_found[i] = row->findings[i].length > 0;
        view.is_expected[i] = checks_find_detector(checks, i) != nullptr;
    }
    return view;
}

bool row_has_harm(const struct try_row *row)
{
    return row->findings[FINDING_LOSS].length || row->findings[FINDING_ORDER].length;
}

bool row_is_open(const struct try_row *row)
{
    return row->state == TRY_PENDING ||
           (row->stage != SCHEDULER_WAITING && row->stage != SCHEDULER_DONE);
}

bool row_was_tested(const struct try_row *row)
{
    return row->state > TRY_SKIPPED && row->state != TRY_CANNOT_RUN;
}

enum row_gap row_find_gap(const struct try_row *row)
{
    if (row->needs_operator || row->state == TRY_PASS || row->state == TRY_FAIL)
        return GAP_NONE;
    if (row->is_left_out)
        return GAP_LEFT_OUT;
    if (row->suspicion.is_unconfirmed)
        return GAP_UNCONFIRMED;
    if (row->state == TRY_PENDING)
        return GAP_NOT_REACHED;
    return row->state == TRY_UNKNOWN ? GAP_UNKNOWN : GAP_NOT_TESTED;
}

struct row_list rows_list_gap(const struct trial *trial, enum row_gap gap)
{
    struct row_list list = {};
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++)
        if (row_find_gap(row) == gap)
            ARRAY_APPEND(list.items, list.count, row);
    return list;
}

size_t rows_count_verdicts(const struct trial *trial)
{
    size_t count = 0;
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++)
        count += row->episode.was_played && (row->state == TRY_PASS || row->state == TRY_FAIL);
    return count;
}

/* A cluster plays its rows in the order of their tasks. A row without one follows them. */
static bool comes_before(const struct try_row *one, const struct try_row *other)
{
    if (one->task == other->task)
        return one < other;
    return one->task && (!other->task || one->task < other->task);
}

const struct try_row *row_find_previous(const struct trial *trial, const struct try_row *row)
{
    const struct try_row *previous = NULL;
    for (const struct try_row *other = trial->rows; other < trial->rows + trial->row_count;
         other++) {
        bool is_earlier = other->run == row->run && comes_before(other, row);
        if (is_earlier && other->episode.was_played && (!previous || comes_before(previous, other)))
            previous = other;
    }
    return previous;
}

uint64_t row_count_writes(const struct trial *trial, const struct try_row *row)
{
    const struct try_row *previous = row->episode.was_played ? row_find_previous(trial, row) : NULL;
    return row->episode.total_writes - (previous ? previous->episode.total_writes : 0);
}

uint64_t row_count_duplicates(const struct trial *trial, const struct try_row *row)
{
    const struct try_row *previous = row->episode.was_played ? row_find_previous(trial, row) : NULL;
    return row->episode.total_duplicates - (previous ? previous->episode.total_duplicates : 0);
}

void rows_take_audit(struct trial *trial, unsigned run, const struct run_result *result)
{
    const struct result_expectation *own = find_own_result(trial, result);
    for (size_t i = 0; i < trial->row_count; i++) {
        struct try_row *row = &trial->rows[i];
        if (row->run != run || checks_find_load(&trial->facts)->checks_each_fault)
            continue;
        struct finding_tally *writes = &row->tally.kinds[FINDING_LOSS];
        writes->is_counted = own && own->is_checked && own->verdict == CHECK_PASS;
        writes->checked = writes->is_counted ? row_count_writes(trial, row) : 0;
    }
}

const struct episode_exit *row_find_exit(const struct try_row *row)
{
    const struct episode_record *episode = &row->episode;
    for (size_t i = 0; i < episode->exit_count; i++)
        if (!episode->exits[i].is_excused)
            return &episode->exits[i];
    return episode->exit_count ? episode->exits : NULL;
}

uint64_t row_find_accepting_ns(const struct try_row *row)
{
    const struct episode_group *affected = &row->episode.affected;
    bool has_stopped = affected->service < EFFECT_SERVES_IN_PART;
    if (!has_stopped || affected->phases[0].state < EFFECT_SERVES_IN_PART)
        return 0;
    return affected->phases[0].length_ns;
}

bool row_has_idle_replicas(const struct trial *trial, const struct try_row *row)
{
    enum effect_state others = row->episode.others.service;
    if (row->state <= TRY_SKIPPED || (others != EFFECT_REFUSES && others != EFFECT_BLOCKS))
        return false;
    return plan_expects_failover(&trial->facts, row->fault, text_get(&row->target));
}

bool row_lacks_failover(const struct trial *trial, const struct try_row *row)
{
    return row_has_idle_replicas(trial, row) && !row->episode.new_leader &&
           !row->episode.spared_leader;
}

bool rows_show_failover(const struct trial *trial)
{
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++) {
        bool has_resumed = row->episode.others.after_ns &&
                           plan_expects_failover(&trial->facts, row->fault, text_get(&row->target));
        if (has_resumed || (row->episode.new_leader && !plan_hits_all_nodes(row->fault)))
            return true;
    }
    return false;
}

/* If any node can accept writes alone, none of them leads. */
bool rows_allow_leader(const struct trial *trial)
{
    struct minority_counts minority = rows_count_minority(trial);
    if (trial->lessons.shows_leader)
        return true;
    return minority.partitions < 2 || minority.writes < minority.partitions;
}

enum verdict_outcome rows_decide(const struct trial *trial)
{
    enum try_state worst = trial->error.length ? TRY_CANNOT_RUN : TRY_PENDING;
    for (size_t i = 0; i < trial->row_count; i++) {
        enum try_state state = trial->rows[i].needs_operator ? TRY_PASS : trial->rows[i].state;
        worst = state > worst ? state : worst;
    }
    switch (worst) {
    case TRY_PASS:
        return VERDICT_PASS;
    case TRY_UNKNOWN:
        return VERDICT_UNKNOWN;
    case TRY_FAIL:
        return VERDICT_FAIL;
    default:
        return VERDICT_CANNOT_RUN;
    }
}

struct minority_counts rows_count_minority(const struct trial *trial)
{
    struct minority_counts minority = {0};
    for (size_t i = 0; i < trial->row_count; i++) {
        const struct try_row *row = &trial->rows[i];
        enum effect_state service = row->episode.affected.service;
        enum effect_state others = row->episode.others.service;
        if (plan_find_schedule(row->fault) && !plan_loses_power(row->fault))
            minority.losses += row_has_harm(row);
        if (!plan_leaves_minority(row->fault) || row->state <= TRY_SKIPPED || row->episode.bypass)
            continue;
        minority.majority_stops += others != EFFECT_NO_REQUESTS && others != EFFECT_SERVES;
        if (service == EFFECT_NO_REQUESTS ||
            !plan_hits_store(&trial->facts, text_get(&row->target)))
            continue;
        minority.partitions++;
        minority.losses += row_has_harm(row);
        minority.undecided_losses += !row->tally.kinds[FINDING_LOSS].is_counted;
        if (row_find_exit(row)) {
            minority.shutdowns++;
            continue;
        }
        minority.writes += service >= EFFECT_SERVES_IN_PART;
        minority.reads += row->episode.affected.reads >= EFFECT_SERVES_IN_PART;
        minority.stale_reads += row->episode.affected.stale_reads > 0;
        minority.early_writes += row_find_accepting_ns(row) >= TRY_PHASE_MIN_NS;
    }
    return minority;
}
