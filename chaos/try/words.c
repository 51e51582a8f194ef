/* Words the rows for every kind of report. users.c has the cells of an application. */
#include <inttypes.h>
#include <stdio.h>

#include "chaos/nemesis/dependencies.h"
#include "chaos/try/words.h"

enum { PHRASE_MAX = 48 };

/* A column beyond the end of the list has a check without a heading. */
static const struct try_check *find_check(const struct trial *trial, enum try_column column)
{
    static const struct try_check none;
    return checks_of(&trial->facts).items[column - COLUMN_FIRST_CHECK] ?: &none;
}

static const struct {
    const char *heading, *definition;
} columns[COLUMN_FIRST_CHECK] = {
    [COLUMN_FAULT] = {"fault", "The seconds after a name say how long the fault lasted."},
    [COLUMN_OTHERS] = {"the others",
                       "These are the nodes that the fault spared. 'Serve after' is the failover: "
                       "the time from the beginning of the fault until one of them served again. "
                       "If a row has several faults, it is the longest such time."},
    [COLUMN_AFFECTED] = {"the affected nodes",
                         "These are the nodes that the fault hit. 'After' counts from the "
                         "beginning of the fault, and 'for' is the length of a phase."},
    [COLUMN_BACK] = {"back after", "This is the time from the end of the fault until as many nodes "
                                   "served as before."},
    [COLUMN_OUTAGE] = {"outage", "This is the longest time in which requests kept failing, during "
                                 "the fault or after it. It lasts from the first failed request "
                                 "until a success that no failure follows within a second. A store "
                                 "has an outage only while none of its nodes accepts a write."},
    [COLUMN_SEEN] = {"what users saw", "This is a typical failure. A time in it says how long one "
                                       "request took."},
};

const char *words_heading(const struct trial *trial, enum try_column column)
{
    if (column >= COLUMN_FIRST_CHECK)
        return find_check(trial, column)->column ?: "";
    bool is_for_users = column == COLUMN_OUTAGE || column == COLUMN_SEEN;
    if (column != COLUMN_FAULT && is_for_users != users_are_subject(trial))
        return "";
    return columns[column].heading;
}

void words_define_times(const struct trial *trial, definition_fn append, struct text *out)
{
    for (enum try_column column = 0; column < COLUMN_FIRST_CHECK; column++)
        if (*words_heading(trial, column) || column == COLUMN_OUTAGE)
            append(columns[column].heading, columns[column].definition, out);
}

/* Appends the earlier phases of a group, as in "accept writes for 13 s, then ". */
static void append_phases(const struct episode_group *group, const char *const *phrases,
                          struct text *out)
{
    const char *last = phrases[group->service];
    struct text earlier = {0};
    bool differs = false;
    for (size_t i = 0; i + 1 < group->phase_count; i++) {
        const struct effect_phase *phase = &group->phases[i];
        if (phase->length_ns < TRY_PHASE_MIN_NS)
            continue;
        text_append(&earlier, "%s for %.0f s, ", phrases[phase->state],
                    try_seconds(phase->length_ns));
        differs |= strcmp(phrases[phase->state], last) != 0;
    }
    if (differs)
        text_append(out, "%sthen ", text_get(&earlier));
    text_free(&earlier);
}

static void append_service(const struct episode_group *group, struct text *out)
{
    static const char *const phrases[EFFECT_STATES] = {
        [EFFECT_NO_REQUESTS] = "",        [EFFECT_REFUSES] = "do not serve",
        [EFFECT_BLOCKS] = "do not serve", [EFFECT_SERVES_IN_PART] = "serve in part",
        [EFFECT_SERVES] = "serve",
    };
    if (group->service != EFFECT_SERVES)
        append_phases(group, phrases, out);
    text_append(out, "%s", phrases[group->service]);
    if (group->after_ns)
        text_append(out, " after %.1f s", try_seconds(group->after_ns));
}

/* The service changes with each stage of a halfway row, so its phases would say little. */
static void append_summary(const struct episode_group *group, struct text *out)
{
    bool has_served = false;
    for (size_t i = 0; i < group->phase_count; i++)
        has_served |= group->phases[i].state >= EFFECT_SERVES_IN_PART;
    if (group->service == EFFECT_SERVES && !group->after_ns)
        text_append(out, "serve");
    else if (group->service != EFFECT_NO_REQUESTS)
        text_append(out, "%s", has_served ? "serve in part" : "do not serve");
}

static void append_others(const struct trial *trial, const struct try_row *row, struct text *out)
{
    const struct episode_group *others = &row->episode.others;
    bool accepts_writes = others->service >= EFFECT_SERVES_IN_PART;
    bool stops_reads = others->reads == EFFECT_REFUSES || others->reads == EFFECT_BLOCKS;
    if (plan_find_schedule(row->fault))
        compound_rows_append_others(row, out);
    else if (plan_find_halfway(row->fault))
        append_summary(others, out);
    else if (!accepts_writes && others->reads == EFFECT_SERVES)
        text_append(out, "serve only reads");
    else if (others->service == EFFECT_SERVES && !others->after_ns && stops_reads)
        text_append(out, "serve only %s", checks_find_words(&trial->facts)->changes);
    else
        append_service(others, out);
}

static bool has_sides(const struct try_row *row)
{
    return row->fault != TRY_SLOW_NETWORK && row->fault != TRY_CLOCK &&
           row->fault != TRY_HEAVY_LOSS;
}

/* If only a leader serves, it does not matter to which group that belongs. */
static void append_whole_cluster(const struct trial *trial, const struct try_row *row,
                                 struct text *out)
{
    if (row->episode.affected.service > row->episode.others.service)
        append_service(&row->episode.affected, out);
    else
        append_others(trial, row, out);
    if (row->episode.affected.stale_reads || row->episode.others.stale_reads)
        text_append(out, ", stale reads");
}

static void append_writes_and_reads(const struct trial *trial, const struct try_row *row,
                                    struct text *out)
{
    static const char *const verbs[EFFECT_STATES] = {
        [EFFECT_REFUSES] = "refuse",
        [EFFECT_BLOCKS] = "block",
        [EFFECT_SERVES_IN_PART] = "accept some",
        [EFFECT_SERVES] = "accept",
    };
    char texts[EFFECT_STATES][PHRASE_MAX] = {0};
    const char *phrases[EFFECT_STATES];
    for (size_t i = 0; i < EFFECT_STATES; i++) {
        if (verbs[i])
            snprintf(texts[i], PHRASE_MAX, "%s %s", verbs[i],
                     checks_find_words(&trial->facts)->changes);
        phrases[i] = texts[i];
    }
    enum effect_state writes = row->episode.affected.service;
    enum effect_state reads = row->episode.affected.reads;
    if (writes == EFFECT_NO_REQUESTS) {
        text_append(out, "%s", reads == EFFECT_BLOCKS ? "block requests" : "");
        return;
    }
    bool stops_reads = reads == EFFECT_REFUSES || reads == EFFECT_BLOCKS;
    append_phases(&row->episode.affected, phrases, out);
    text_append(out, "%s", phrases[writes]);
    if (row->episode.affected.stale_reads && !stops_reads)
        text_append(out, ", stale reads");
    else if (reads == writes)
        text_append(out, " and reads");
    else if (reads == EFFECT_SERVES_IN_PART)
        text_append(out, ", serve some reads");
    else if (reads != EFFECT_NO_REQUESTS)
        text_append(out, ", %s reads", effect_state_name(reads));
    if (row->episode.affected.stale_reads && stops_reads)
        text_append(out, ", after stale reads");
}

/* Returns whether all requests go to the node that the fault has hit. */
static bool hits_all_requests(const struct try_row *row)
{
    return !plan_hits_all_nodes(row->fault) && row->episode.others.service == EFFECT_NO_REQUESTS;
}

/* Returns whether the exit is that of a node which has missed another (`may_exit_without`). */
static bool follows_outage(const struct try_row *row, const struct episode_exit *exit)
{
    return exit->is_excused && plan_stops_nodes(row->fault) && !plan_find_schedule(row->fault) &&
           exit->after_ns > DEPENDENCY_OUTAGE_NS;
}

/* Once all clients of a victim wait for reads, no write is left that could fail. */
static void append_victims(const struct episode_group *victims, struct text *out)
{
    bool stops_reads = victims->reads == EFFECT_REFUSES || victims->reads == EFFECT_BLOCKS;
    if (victims->service == EFFECT_SERVES && stops_reads)
        text_append(out, "serve in part");
    else
        append_summary(victims, out);
    if (victims->stale_reads && victims->service != EFFECT_NO_REQUESTS)
        text_append(out, ", stale reads");
}

static void append_affected(const struct trial *trial, const struct try_row *row, struct text *out)
{
    const struct episode_exit *exit = row_find_exit(row);
    bool are_stopped = plan_stops_nodes(row->fault);
    if (exit && !exit->is_excused)
        text_append(out, "%s crashes after %.1f s", exit->node, try_seconds(exit->after_ns));
    else if (exit && !follows_outage(row, exit))
        text_append(out, "shut down after %.1f s", try_seconds(exit->after_ns));
    else if (row->findings[FINDING_CRASH].length)
        text_append(out, "crash");
    else if (row->is_forgetful_cache)
        text_append(out, "forget writes, as a cache may");
    else if (plan_find_schedule(row->fault))
        compound_rows_append_affected(row, out);
    else if (!has_sides(row))
        append_whole_cluster(trial, row, out);
    else if (plan_find_halfway(row->fault) && !plan_hits_all_nodes(row->fault))
        append_victims(&row->episode.affected, out);
    else if (are_stopped && !hits_all_requests(row))
        return;
    else if (row->episode.affected.has_writes)
        append_writes_and_reads(trial, row, out);
    else
        append_service(&row->episode.affected, out);
}

static void append_return(const struct try_row *row, struct text *out)
{
    if (row->findings[FINDING_OUTAGE].length)
        text_append(out, "not back");
    else if (row->episode.is_back)
        text_append(out, "%.1f s", try_seconds(row->episode.back_after_ns));
    else if (row->episode.was_played)
        text_append(out, "%s", row->state == TRY_PASS ? "late" : "unknown");
}

static bool is_suspected(const struct trial *trial, const struct try_row *row,
                         enum try_column column)
{
    return column >= COLUMN_FIRST_CHECK && row->suspicion.is_unconfirmed &&
           find_check(trial, column)->expectations[row->suspicion.finding];
}

void words_append_name(const struct trial *trial, const struct try_row *row, struct text *out)
{
    bool is_plain = plan_find_schedule(row->fault) ? !rows_allow_leader(trial)
                                                   : plan_is_application(&trial->facts);
    if (row->fault == TRY_SPLIT && row->state == TRY_SKIPPED && users_are_subject(trial))
        text_append(out, "%s", plan_row_types[row->fault].file_name); /* It has no sides. */
    else if (is_plain)
        plan_append_plain_name(row->fault, text_get(&row->target), out);
    else
        text_append(out, "%s", text_get(&row->name));
}

void words_append_names(const struct trial *trial, struct row_list rows, struct text *out)
{
    enum { NAMES_WIDTH = 70 };
    size_t begin = out->length, count = 0;
    for (; count < rows.count; count++) {
        [[gnu::cleanup(text_free)]] struct text name = {};
        words_append_name(trial, rows.items[count], &name);
        if (count && out->length - begin + name.length > NAMES_WIDTH)
            break;
        const char *separator = count + 1 == rows.count ? " and " : ", ";
        text_append(out, "%s'%s'", count ? separator : "", text_get(&name));
    }
    if (count < rows.count)
        text_append(out, " and %zu more", rows.count - count);
}

void words_append_cell(const struct trial *trial, const struct try_row *row, enum try_column column,
                       struct text *out)
{
    if (column == COLUMN_FAULT)
        words_append_name(trial, row, out);
    if (!row_was_tested(row) || row->fault == TRY_SEARCH || !*words_heading(trial, column))
        return;
    const struct row_view view = row_view_of(trial, row);
    if (column == COLUMN_FAULT && row->episode.was_played && !plan_hits_all_nodes(row->fault) &&
        !plan_find_schedule(row->fault) && !plan_find_halfway(row->fault))
        text_append(out, ", %.0fs", try_seconds(row->episode.length_ns));
    else if (column == COLUMN_OUTAGE)
        users_append_outage(trial, row, out);
    else if (column == COLUMN_SEEN)
        users_append_responses(trial, row, out);
    else if (column == COLUMN_OTHERS && has_sides(row))
        append_others(trial, row, out);
    else if (column == COLUMN_AFFECTED)
        append_affected(trial, row, out);
    else if (column == COLUMN_BACK)
        append_return(row, out);
    else if (is_suspected(trial, row, column))
        text_append(out, "suspected");
    else if (column >= COLUMN_FIRST_CHECK)
        find_check(trial, column)->append_cell(&view, out);
}

const char *words_name_state(enum try_state state)
{
    static const char *const names[] = {
        [TRY_PENDING] = "not reached", [TRY_SKIPPED] = "skipped",       [TRY_PASS] = "pass",
        [TRY_UNKNOWN] = "unknown",     [TRY_CANNOT_RUN] = "cannot run", [TRY_FAIL] = "fail"};
    return names[state];
}

const char *words_name_result(const struct try_row *row)
{
    if (row_find_gap(row) != GAP_NONE)
        return words_name_gap(row_find_gap(row));
    return words_name_state(row->state == TRY_FAIL ? TRY_FAIL : TRY_PASS);
}

const char *words_name_gap(enum row_gap gap)
{
    static const char *const names[ROW_GAPS] = {[GAP_NONE] = "behaviour",
                                                [GAP_UNKNOWN] = "unknown",
                                                [GAP_NOT_TESTED] = "not tested",
                                                [GAP_LEFT_OUT] = "left out",
                                                [GAP_UNCONFIRMED] = "not confirmed",
                                                [GAP_NOT_REACHED] = "not reached"};
    return names[gap];
}

static const char *label_reason(const struct try_row *row)
{
    bool is_excused = row->fault == TRY_SCRIPTS && row_find_gap(row) == GAP_NOT_TESTED;
    return is_excused ? "not counted" : words_name_gap(row_find_gap(row));
}

void words_append_remark(const struct trial *trial, const struct try_row *row, struct text *out)
{
    size_t length = out->length;
    const char *lacking = row->episode.lacking.items[0];
    const struct episode_exit *exit = row_find_exit(row);
    uint64_t duplicates = row_count_duplicates(trial, row);
    if (row->suspicion.is_unconfirmed) /* Its cell and its finding say so. */
        return;
    if (row->reason.length) {
        text_append(out, "%s: %s", label_reason(row), text_get(&row->reason));
        return;
    }
    if (row->tally.has_split_brain) {
        text_append(out, "the cluster stayed split after the heal");
        return;
    }
    node_names_append(&row->episode.lagging, out);
    if (row->episode.lagging.count)
        text_append(out, " had not caught up after 15 s, and still served stale reads");
    else if (row->fault == TRY_SEARCH)
        search_words_append_remark(&trial->search, out);
    else if (lacking)
        text_append(out, "after 10 s, %s still lacked a write that another node returned", lacking);
    else if (row->fault == TRY_NO_FAULT && row->findings[FINDING_LOSS].length &&
             !checks_find_load(&trial->facts)->words)
        text_append(out, "writes vanish without any fault, so Sever has stopped");
    else if (row->fault == TRY_NO_FAULT && row_has_harm(row))
        text_append(out, "%s without any fault, so Sever has stopped",
                    checks_find_words(&trial->facts)->harm);
    else if (duplicates && !checks_forbid_repeats(checks_of(&trial->facts)))
        text_append(out, "%" PRIu64 " messages arrived again, which is no finding", duplicates);
    else if (exit && follows_outage(row, exit))
        text_append(out, "%s exited after %.1f s%s", exit->node, try_seconds(exit->after_ns),
                    row->episode.is_back ? ", and a restart cured that" : "");
    else if (row->episode.new_leader && row_has_idle_replicas(trial, row))
        text_append(out, "%s became the leader, but did not serve during the fault",
                    row->episode.new_leader);
    else if (row->episode.spared_leader && row_has_idle_replicas(trial, row))
        text_append(out, "the fault missed the leader %s, so no failover was due",
                    row->episode.spared_leader);
    else if (row == failovers_find_first_missed(trial))
        failovers_append_missed(trial, row, out);
    else
        behaviour_append_remark(trial, row, out);
    behaviour_continue_remark(trial, row, out);
    if (out->length == length && compound_rows_hit_more(trial, row))
        text_append(out, "the rest lost power too, because all nodes got one disk; see --data");
}
