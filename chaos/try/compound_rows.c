/* Estimates, writes and describes the rows with compound faults (chaos/nemesis/compound.h). A whole
 * table has a single row for them until the scheduler has admitted it, which otherwise says why
 * they were left out. */
#include <inttypes.h>
#include <stdlib.h>

#include "chaos/experiment/times.h"
#include "chaos/try/internal.h"
#include "proxy/base/minmax.h"

#define VAIN_WAIT_NS (25 * NS_PER_S) /* This is a wait for replicas, and then a new cluster. */
enum { READS_PER_WRITE = 2 };

/* ---- the rows -------------------------------------------------------------------------------- */

/* With --only, the table may lack such a row, and this returns NULL. */
static const struct try_row *find_row(const struct trial *trial, enum try_fault fault)
{
    for (size_t i = 0; i < trial->row_count; i++)
        if (trial->rows[i].fault == fault)
            return &trial->rows[i];
    return NULL;
}

/* If the simple row has been skipped, it gives the reason for its schedules too. */
static void add_schedule(struct trial *trial, size_t index, enum try_fault fault)
{
    struct try_row *row = table_insert_row(trial, index, fault, "");
    const struct try_row *simple = find_row(trial, plan_row_types[fault].prerequisite.fault);
    const char *obstacle = plan_find_schedule_obstacle(&trial->facts, fault);
    if (!*obstacle || (simple && simple->state == TRY_SKIPPED))
        return;
    row->state = TRY_SKIPPED;
    text_append(&row->reason, "%s", obstacle);
}

void compound_rows_expand(struct trial *trial, size_t index)
{
    table_free_row(&trial->rows[index]);
    trial->row_count--;
    memmove(&trial->rows[index], &trial->rows[index + 1],
            (trial->row_count - index) * sizeof(*trial->rows));
    for (enum try_fault fault = 0; fault < TRY_FAULTS; fault++)
        if (plan_find_schedule(fault))
            add_schedule(trial, index++, fault);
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
            count += row->episode.lagging.count || row->episode.lacking.count;
    }
    return count > 1 ? VAIN_WAIT_NS : 0;
}

static uint64_t estimate_schedule_ns(const struct trial *trial, enum try_fault fault)
{
    const struct compound_schedule *schedule = plan_find_schedule(fault);
    const struct pace_limits *pace = &trial->lessons.rehearsal.results[0].limits;
    const struct try_row *kill = find_row(trial, TRY_KILL_ALL), *power = find_row(trial, TRY_POWER);
    uint64_t failover_ns = find_mean_failover_ns(trial);
    uint64_t back_ns = kill ? kill->episode.back_after_ns : 0;
    uint64_t restart_ns = back_ns - min_uint64(back_ns, failover_ns);
    uint64_t write_ns = max_uint64(pace->cluster_interval_ns, pace->machine_interval_ns) / 2 +
                        READS_PER_WRITE * pace->latency_ns;
    if (plan_loses_power(fault) && power && power->state != TRY_PENDING && power->state != TRY_PASS)
        return 0;
    return schedule->elections * failover_ns + schedule->restarts * restart_ns +
           compound_count_writes(schedule) * write_ns + estimate_check_ns(trial);
}

uint64_t compound_rows_estimate_ns(const struct trial *trial, enum try_fault fault)
{
    uint64_t sum_ns = 0;
    for (enum try_fault member = 0; member < TRY_FAULTS; member++)
        if (plan_find_schedule(member) && (member == fault || fault == TRY_COMPOUND))
            sum_ns += estimate_schedule_ns(trial, member);
    return sum_ns;
}

enum try_fault compound_rows_find_longest(const struct trial *trial)
{
    enum try_fault longest = TRY_STALE_FOLLOWER;
    for (enum try_fault fault = 0; fault < TRY_FAULTS; fault++)
        if (plan_find_schedule(fault) &&
            estimate_schedule_ns(trial, fault) > estimate_schedule_ns(trial, longest))
            longest = fault;
    return longest;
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
    uint64_t usual_ns = trial->options.only_count ? TIMES_FAILOVER_NS : TIMES_STAGE_NS;
    struct compound_setting setting = {
        .first = timeline->leader,
        .at_ns = timeline->next_ns ?: TRY_BASELINE_NS,
        .limit_ns = max_uint64(trial->options.partition_ns ?: usual_ns, TIMES_STAGE_NS),
        .knows_leader = trial->lessons.shows_leader,
        .can_read_back = checks_read_back(&trial->facts),
        .can_aim = true,
        .shares_disk = shares_disk(&trial->facts)};
    for (node_set left = plan_find_cast(&trial->facts); left; left &= left - 1)
        setting.voters[setting.voter_count++] = trial->facts.nodes[node_set_first(left)].name;
    size_t count = compound_make_steps(plan_find_schedule(fault), &setting, steps);
    text_append(&timeline->steps, "  # %s\n", plan_row_types[fault].name);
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
    return leader && node_names_have(&episode->stages[count - 2].nodes, leader);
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
    return row->fault == TRY_MAJORITY_POWER && row->episode.was_played &&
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
        text_append(out, "serve after %.1f s", try_seconds(compound_rows_find_slowest_ns(episode)));
}

void compound_rows_append_affected(const struct try_row *row, struct text *out)
{
    const struct episode_record *episode = &row->episode;
    if (!find_missed_stage(episode) && compound_rows_have_wrong_leader(episode))
        text_append(out, "did not lead; %s did", episode->stages[episode->stage_count - 1].leader);
}
