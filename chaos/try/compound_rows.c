/* Admits and describes the rows with compound faults (chaos/nemesis/compound.h).
 *
 * 1. They need a store with at least three voters, and come last.
 * 2. A whole table has them only if the others served in each isolation. At the measured pace, they
 *    must also end within about two minutes, if need be without the longest. Otherwise one row says
 *    why they were left out.
 * 3. A schedule with restarts or power losses needs a clean result of the simple row for that
 *    fault. It would only show the same defect again.
 * 4. --only plays them regardless of rules 2 and 3, unless their faults are impossible. */
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "chaos/try/internal.h"
#include "proxy/base/json_text.h"
#include "proxy/base/minmax.h"

#define BUDGET_NS (110 * NS_PER_S)
#define VAIN_WAIT_NS (25 * NS_PER_S) /* This is a wait for replicas, and then a new cluster. */
#define STAGE_LIMIT_NS (30 * NS_PER_S)
enum { READS_PER_WRITE = 2 };

/* ---- which rows are played ------------------------------------------------------------------- */

static const struct try_row *find_row(const struct trial *trial, enum try_fault fault)
{
    size_t index = 0;
    while (trial->rows[index].fault != fault) {
        index++;
        assert(index < trial->row_count);
    }
    return &trial->rows[index];
}

static void add_schedule(struct trial *trial, size_t index, enum try_fault fault)
{
    struct try_row *row = table_insert_row(trial, index, fault, "");
    const char *obstacle = plan_find_schedule_obstacle(&trial->facts, fault);
    if (!plan_restarts_nodes(fault))
        return;
    const struct try_row *simple =
        find_row(trial, plan_loses_power(fault) ? TRY_POWER : TRY_KILL_ALL);
    bool is_clean =
        simple->state == TRY_PASS && !row_is_open(simple) && !simple->is_forgetful_cache;
    if (simple->state == TRY_SKIPPED && !simple->is_left_out) {
        row->state = TRY_SKIPPED;
        text_append(&row->reason, "the reason is the same as for '%s'", text_get(&simple->name));
    } else if (*obstacle) {
        row->state = TRY_SKIPPED;
        text_append(&row->reason, "%s", obstacle);
    } else if (!is_clean) {
        row->state = TRY_SKIPPED;
        row->is_left_out = true;
        text_append(&row->reason, "'%s' was not clean; --only '%s' plays this row",
                    text_get(&simple->name), text_get(&row->name));
    }
}

static void add_schedules(struct trial *trial, size_t index)
{
    for (enum try_fault fault = TRY_FIRST_SCHEDULE; fault <= TRY_LAST_SCHEDULE; fault++)
        add_schedule(trial, index++, fault);
}

static bool tests_failover(const struct trial *trial, const struct try_row *row)
{
    const char *target = text_get(&row->target);
    if (row->fault == TRY_SPLIT)
        return plan_splits_off_leader(&trial->facts);
    return row->fault == TRY_ISOLATE && (plan_hits_store(&trial->facts, target) ||
                                         plan_expects_failover(&trial->facts, row->fault, target));
}

/* No final audit changes who has served during a clean row. */
static bool awaits_failover(const struct trial *trial, const struct try_row *row)
{
    return tests_failover(trial, row) &&
           (row->state == TRY_PENDING || tasks_judge(trial, row, NULL) != RESULT_CLEAN);
}

/* A row that has missed writes is not clean in any case, and its verdict takes long. */
static bool awaits_other_rows(const struct trial *trial)
{
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++) {
        bool is_needed =
            awaits_failover(trial, row) || row->fault == TRY_KILL_ALL || row->fault == TRY_POWER;
        if (is_needed && row_is_open(row) && !row->episode.writes_missing)
            return true;
    }
    return false;
}

static bool has_failover(const struct trial *trial)
{
    size_t served = 0;
    for (size_t i = 0; i < trial->row_count; i++) {
        const struct try_row *row = &trial->rows[i];
        enum effect_state others = row->episode.others.service;
        if (!tests_failover(trial, row) || row->state <= TRY_SKIPPED)
            continue;
        if (others == EFFECT_SERVES)
            served += plan_hits_store(&trial->facts, text_get(&row->target));
        else if (plan_expects_failover(&trial->facts, row->fault, text_get(&row->target)))
            return false;
    }
    return served > 1;
}

/* Elections vary, so the slowest one would exaggerate the sum of twenty. */
static uint64_t find_mean_failover_ns(const struct trial *trial)
{
    uint64_t sum_ns = 0, count = 0;
    for (size_t i = 0; i < trial->row_count; i++) {
        uint64_t after_ns = trial->rows[i].episode.others.after_ns;
        sum_ns += after_ns;
        count += after_ns > 0;
    }
    return count ? sum_ns / count : 0;
}

/* Replicas that have stayed behind after several isolations will do so after each schedule. */
static uint64_t estimate_check_ns(const struct trial *trial)
{
    size_t count = 0;
    for (size_t i = 0; i < trial->row_count; i++) {
        const struct try_row *row = &trial->rows[i];
        if (row->fault == TRY_ISOLATE)
            count += json_array_size(row->episode.lagging) || json_array_size(row->episode.lacking);
    }
    return count > 1 ? VAIN_WAIT_NS : 0;
}

static uint64_t estimate_row_ns(const struct trial *trial, enum try_fault fault,
                                const struct pace_limits *pace)
{
    const struct compound_schedule *schedule = plan_find_schedule(fault);
    uint64_t failover_ns = find_mean_failover_ns(trial);
    uint64_t back_ns = find_row(trial, TRY_KILL_ALL)->episode.back_after_ns;
    uint64_t restart_ns = back_ns - min_uint64(back_ns, failover_ns);
    uint64_t write_ns = max_uint64(pace->cluster_interval_ns, pace->machine_interval_ns) / 2 +
                        READS_PER_WRITE * pace->latency_ns;
    if (plan_loses_power(fault) && find_row(trial, TRY_POWER)->state != TRY_PASS)
        return 0;
    return schedule->elections * failover_ns + schedule->restarts * restart_ns +
           compound_count_writes(schedule) * write_ns + estimate_check_ns(trial);
}

static void leave_out_for_length(struct try_row *row, uint64_t length_ns)
{
    row->state = TRY_SKIPPED;
    row->is_left_out = true;
    text_clear(&row->reason);
    text_append(&row->reason, "this would take about %" PRIu64 " s; --only '%s' plays it",
                length_ns / NS_PER_S / 10 * 10, text_get(&row->name));
}

/* The budget does not depend on the number of clusters, so every machine gets the same rows. */
static void expand_within_budget(struct trial *trial, size_t first)
{
    const struct pace_limits *pace = &trial->lessons.rehearsal.results[0].limits;
    size_t longest = 0;
    uint64_t lengths_ns[COMPOUND_SCHEDULES], sum_ns = 0;
    for (size_t i = 0; i < COMPOUND_SCHEDULES; i++) {
        lengths_ns[i] = estimate_row_ns(trial, (enum try_fault)(TRY_FIRST_SCHEDULE + i), pace);
        sum_ns += lengths_ns[i];
        longest = lengths_ns[i] > lengths_ns[longest] ? i : longest;
    }
    if (sum_ns - lengths_ns[longest] > BUDGET_NS) {
        leave_out_for_length(&trial->rows[first], sum_ns);
        return;
    }
    table_free_row(&trial->rows[first]);
    trial->row_count--;
    memmove(&trial->rows[first], &trial->rows[first + 1],
            (trial->row_count - first) * sizeof(*trial->rows));
    add_schedules(trial, first);
    for (size_t i = 0; i < COMPOUND_SCHEDULES; i++)
        trial->rows[first + i].expected_ns = lengths_ns[i];
    if (sum_ns > BUDGET_NS)
        leave_out_for_length(&trial->rows[first + longest], lengths_ns[longest]);
}

void compound_rows_decide(struct trial *trial)
{
    size_t index = 0;
    while (index < trial->row_count && trial->rows[index].fault != TRY_COMPOUND)
        index++;
    if (index == trial->row_count || trial->rows[index].state != TRY_PENDING)
        return;
    struct try_row *row = &trial->rows[index];
    if (awaits_other_rows(trial) || row_may_be_repeat(trial, row))
        return;
    if (has_failover(trial)) {
        expand_within_budget(trial, index);
        return;
    }
    row->state = TRY_SKIPPED;
    row->is_left_out = true;
    text_append(&row->reason, "these rows need a failover; --only compound plays them");
}

/* ---- the steps ------------------------------------------------------------------------------- */

static bool contains_directory(const char *outer, const char *inner)
{
    size_t length = strlen(outer);
    if (strcmp(outer, ".") == 0)
        return true;
    return strncmp(outer, inner, length) == 0 && (!inner[length] || inner[length] == '/');
}

static bool has_own_disks(const struct cluster_facts *facts)
{
    return plan_have_own_disks(facts, plan_find_cast(facts));
}

static bool shares_disk(const struct cluster_facts *facts)
{
    if (has_own_disks(facts))
        return false;
    const json_t *data = facts->data ?: facts_find_key(facts, "cluster", "data");
    if (json_is_string(data))
        return !strchr(json_string_value(data), '{');
    for (size_t i = 0; i < facts->node_count; i++) {
        const char *own = string_of(data, facts->nodes[i].name);
        for (size_t k = 0; *own && k < facts->node_count; k++)
            if (k != i && contains_directory(own, string_of(data, facts->nodes[k].name)))
                return true;
    }
    return false;
}

void compound_rows_add_steps(const struct trial *trial, enum try_fault fault,
                             struct try_timeline *timeline)
{
    struct experiment_step *steps = memory_allocate_zeroed(COMPOUND_STEPS_MAX, sizeof(*steps));
    uint64_t usual_ns = trial->options.only_count ? TRY_FAILOVER_LIMIT_NS : STAGE_LIMIT_NS;
    struct compound_setting setting = {
        .first = timeline->leader,
        .at_ns = timeline->next_ns ?: TRY_BASELINE_NS,
        .limit_ns = max_uint64(trial->options.partition_ns ?: usual_ns, STAGE_LIMIT_NS),
        .knows_leader = trial->lessons.shows_leader,
        .can_read_back = checks_read_back(&trial->facts),
        .can_aim = true,
        .shares_disk = shares_disk(&trial->facts)};
    for (node_set left = plan_find_cast(&trial->facts); left; left &= left - 1)
        setting.voters[setting.voter_count++] = trial->facts.nodes[node_set_first(left)].name;
    size_t count = compound_make_steps(plan_find_schedule(fault), &setting, steps);
    text_append(&timeline->steps, "  # %s\n", plan_find_schedule(fault)->name);
    plan_append_steps(steps, count, &timeline->steps);
    free(steps);
    timeline->leader = setting.first;
    timeline->next_ns = setting.at_ns + TRY_GAP_NS;
    timeline->loses_power |= plan_loses_power(fault);
    timeline->has_own_disks |= plan_loses_power(fault) && has_own_disks(&trial->facts);
}

/* ---- the results ----------------------------------------------------------------------------- */

static const struct episode_stage *find_missed_stage(const struct episode_record *episode)
{
    for (size_t i = 0; i < episode->stage_count; i++)
        if (!episode->stages[i].is_complete)
            return &episode->stages[i];
    return NULL;
}

/* If the last leader had missed the stage before, the harmed node has not led. */
bool compound_rows_have_wrong_leader(const struct episode_record *episode)
{
    size_t count = episode->stage_count;
    const char *leader = count > 1 ? episode->stages[count - 1].leader : NULL;
    if (!leader)
        return false;
    const json_t *stale = episode->stages[count - 2].nodes;
    for (size_t i = 0; i < json_array_size(stale); i++)
        if (strcmp(json_text(json_array_get(stale, i)), leader) == 0)
            return true;
    return false;
}

void compound_rows_take_episode(struct try_row *row)
{
    const struct episode_stage *missed = find_missed_stage(&row->episode);
    if (!missed)
        return;
    row->state = TRY_SKIPPED;
    text_clear(&row->reason);
    text_append(&row->reason, "the situation did not arise, because ");
    if (missed->writes)
        text_append(&row->reason, "only %" PRIu64 " of %" PRIu64 " writes were", missed->writes,
                    missed->wanted);
    else
        text_append(&row->reason, "no write was");
    text_append(&row->reason, " acknowledged during '%s'; a longer --for waits longer",
                missed->step);
}

bool compound_rows_hit_more(const struct trial *trial, const struct try_row *row)
{
    return row->fault == TRY_FIRST_POWER_SCHEDULE && row->episode.was_played &&
           shares_disk(&trial->facts);
}

bool compound_rows_stop_all(const struct trial *trial, const struct try_row *row)
{
    const struct compound_schedule *schedule = plan_find_schedule(row->fault);
    for (size_t i = 0; schedule && i < sizeof(schedule->stages) / sizeof(schedule->stages[0]); i++)
        if (schedule->stages[i].extra == EXTRA_RESTART_REST ||
            schedule->stages[i].extra == EXTRA_POWER_LOSS)
            return true;
    return plan_loses_power(row->fault) && shares_disk(&trial->facts);
}

uint64_t compound_rows_find_slowest_ns(const struct episode_record *episode)
{
    uint64_t slowest_ns = 0;
    for (size_t i = 0; i < episode->stage_count; i++)
        slowest_ns = max_uint64(slowest_ns, episode->stages[i].after_ns);
    return slowest_ns;
}

void compound_rows_append_others(const struct try_row *row, struct text *out)
{
    const struct episode_record *episode = &row->episode;
    if (find_missed_stage(episode))
        text_append(out, "stop serving");
    else if (episode->stage_count)
        text_append(out, "serve within %.1f s",
                    try_seconds(compound_rows_find_slowest_ns(episode)));
}

void compound_rows_append_affected(const struct try_row *row, struct text *out)
{
    const struct episode_record *episode = &row->episode;
    const char *leader =
        episode->stage_count ? episode->stages[episode->stage_count - 1].leader : NULL;
    if (!leader || find_missed_stage(episode))
        return;
    if (compound_rows_have_wrong_leader(episode))
        text_append(out, "did not lead; %s did", leader);
    else
        text_append(out, "%s leads in the end", leader);
}
