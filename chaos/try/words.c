/* Words the rows and the conclusion for every kind of report. */
#include <inttypes.h>
#include <stdio.h>

#include "chaos/experiment/times.h"
#include "chaos/nemesis/dependencies.h"
#include "chaos/try/internal.h"

#define BLOCKED_CONNECT_NS (150 * NS_PER_S)

enum { PHRASE_MAX = 48 };

/* A column beyond the end of the list has a check without a heading. */
static const struct try_check *find_check(const struct trial *trial, enum try_column column)
{
    static const struct try_check none;
    return checks_of(&trial->facts).items[column - COLUMN_FIRST_CHECK] ?: &none;
}

const char *words_heading(const struct trial *trial, enum try_column column)
{
    static const char *const of_store[COLUMNS] = {"fault", "the others", "the affected nodes",
                                                  "back after"};
    static const char *const of_application[COLUMNS] = {"fault", "the check", "", "back after"};
    if (column >= COLUMN_FIRST_CHECK)
        return find_check(trial, column)->column ?: "";
    return plan_is_application(&trial->facts) ? of_application[column] : of_store[column];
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

static void append_check(const struct try_row *row, struct text *out)
{
    const struct episode_exit *exit = row_find_exit(row);
    application_append_response(row, out);
    if (exit)
        text_append(out, "; %s %s", exit->node, exit->is_excused ? "shuts down" : "crashes");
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

void words_append_name(const struct trial *trial, const struct try_row *row, struct text *out)
{
    bool is_plain = plan_find_schedule(row->fault) ? !rows_allow_leader(trial)
                                                   : plan_is_application(&trial->facts);
    if (is_plain)
        plan_append_plain_name(row->fault, text_get(&row->target), out);
    else
        text_append(out, "%s", text_get(&row->name));
}

void words_append_cell(const struct trial *trial, const struct try_row *row, enum try_column column,
                       struct text *out)
{
    bool was_played = row->state > TRY_SKIPPED && row->state != TRY_CANNOT_RUN;
    if (column == COLUMN_FAULT)
        words_append_name(trial, row, out);
    if (!was_played || row->fault == TRY_SEARCH || !*words_heading(trial, column))
        return;
    const struct row_view view = row_view_of(trial, row);
    if (column == COLUMN_FAULT && row->episode.was_played && !plan_hits_all_nodes(row->fault) &&
        !plan_find_schedule(row->fault) && !plan_find_halfway(row->fault))
        text_append(out, ", %.0fs", try_seconds(row->episode.length_ns));
    else if (column == COLUMN_OTHERS && plan_is_application(&trial->facts))
        append_check(row, out);
    else if (column == COLUMN_OTHERS && has_sides(row))
        append_others(trial, row, out);
    else if (column == COLUMN_AFFECTED)
        append_affected(trial, row, out);
    else if (column == COLUMN_BACK)
        append_return(row, out);
    else if (column >= COLUMN_FIRST_CHECK)
        find_check(trial, column)->append_cell(&view, out);
}

static const char *label_reason(const struct try_row *row)
{
    if (row->needs_operator)
        return "behaviour";
    if (row->is_left_out)
        return "left out";
    if (row->suspicion.is_unconfirmed)
        return "not confirmed";
    if (row->fault == TRY_SCRIPTS)
        return "not counted";
    return row->state == TRY_UNKNOWN ? "unknown" : "not tested";
}

static bool could_fail_over(const struct trial *trial, const struct try_row *row)
{
    return plan_find_wait_ns(&trial->facts, text_get(&row->target)) > 0;
}

static const struct try_row *find_first_without_failover(const struct trial *trial)
{
    for (size_t i = 0; i < trial->row_count; i++)
        if (row_lacks_failover(trial, &trial->rows[i]))
            return &trial->rows[i];
    return NULL;
}

static bool had_longest_wait(const struct try_row *row)
{
    return row->episode.length_ns + NS_PER_S >= TIMES_FAILOVER_NS;
}

/* For example, MongoDB with an arbiter elects a leader that lacks a majority for its writes. */
static bool fails_over_in_vain(const struct trial *trial)
{
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++)
        if (row->episode.new_leader && row_has_idle_replicas(trial, row) && had_longest_wait(row))
            return true;
    return false;
}

/* After the longest default wait, the cluster probably lacks more than time. */
static bool may_need_time(const struct trial *trial)
{
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++)
        if (row_lacks_failover(trial, row) && had_longest_wait(row))
            return false;
    return true;
}

/* Returns whether a recognized store runs beside another program, which may do its failover. */
static bool may_have_failover_daemon(const struct cluster_facts *facts)
{
    bool has_store = false, has_other_program = false;
    for (size_t i = 0; i < facts->node_count; i++) {
        bool is_recognized = facts->nodes[i].failover != FAILOVER_UNKNOWN;
        has_store |= is_recognized;
        has_other_program |= !is_recognized || !facts->nodes[i].has_no_daemon;
    }
    return has_store && has_other_program;
}

/* A partition drops packets, and Linux gives up a connection attempt only after about 130 s. A
 * failover daemon that blocks in one, as repmgrd does, notices nothing before that. */
static const char *advise_length(const struct trial *trial, const struct try_row *row)
{
    if (fails_over_in_vain(trial))
        return "";
    if (may_need_time(trial))
        return "; --for sets a longer wait";
    if (plan_are_alike(TRY_ISOLATE, row->fault) && row->episode.length_ns < BLOCKED_CONNECT_NS &&
        may_have_failover_daemon(&trial->facts))
        return "; a connection attempt without a timeout blocks for over two minutes, so try "
               "--for "
               "3m";
    return "";
}

static void append_missed_failover(const struct trial *trial, const struct try_row *row,
                                   struct text *out)
{
    if (could_fail_over(trial, row))
        text_append(out, "no other node took over in this time%s", advise_length(trial, row));
    else
        text_append(out, "nothing in this cluster promotes a replica%s",
                    trial->options.partition_ns ? "" : ", so Sever did not wait");
}

void words_append_remark(const struct trial *trial, const struct try_row *row, struct text *out)
{
    size_t length = out->length;
    const char *lacking = row->episode.lacking.items[0];
    const struct episode_exit *exit = row_find_exit(row);
    uint64_t duplicates = row_count_duplicates(trial, row);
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
    else if (row == find_first_without_failover(trial))
        append_missed_failover(trial, row, out);
    else
        behaviour_append_remark(trial, row, out);
    behaviour_continue_remark(trial, row, out);
    if (out->length == length && compound_rows_hit_more(trial, row))
        text_append(out, "the rest lost power too, because all nodes got one disk; see --data");
}

/* Data that has vanished is both a loss and an outage. */
static bool repeats_earlier_finding(const struct try_row *row, size_t index)
{
    for (size_t i = 0; i < index; i++)
        if (strcmp(text_get(&row->findings[i]), text_get(&row->findings[index])) == 0)
            return true;
    return false;
}

/* A kind without an expectation of its own shows only in its state. */
static bool may_be_repaired(const struct try_row *row)
{
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++) {
        const struct finding_type *type = finding_type_of(i);
        bool is_wrong = type->expectation ? row->findings[i].length > 0
                                          : row->tally.kinds[i].state == SETTLING_WRONG;
        if (is_wrong && type->may_be_repaired)
            return true;
    }
    return false;
}

void words_append_findings(const struct try_row *row, struct text *out)
{
    const struct episode_exit *exit = row_find_exit(row);
    for (size_t i = 0; i < FINDING_CLASSES; i++) {
        if (!row->findings[i].length || repeats_earlier_finding(row, i))
            continue;
        if (i == FINDING_OUTAGE && row->story.outage)
            text_append(out, "%s", row->story.outage);
        else
            text_append(out, "%s\n", text_get(&row->findings[i]));
    }
    if (row->findings[FINDING_LOSS].length && row->story.loss)
        text_append(out, "%sIf the writes may only be late, allow more time with --settle.\n",
                    row->story.loss);
    if (may_be_repaired(row))
        text_append(out, "If your system repairs this later, allow more time with --settle.\n");
    if (row->findings[FINDING_CRASH].length || row->findings[FINDING_OUTAGE].length)
        text_append(out, "%s", row->story.failure ?: "");
    if (row->findings[FINDING_CRASH].length && exit && exit->status > 0 && exit->lacked_quorum)
        text_append(out, "If that exit is intended, add the option --minority-exit %d.\n",
                    exit->status);
    text_append(out, "%s", text_get(&row->shrinking));
}

/* Returns whether some partition has needed a failover, and no row has caused one. */
static bool has_never_reacted(const struct trial *trial)
{
    bool lacks_failover = false;
    for (size_t i = 0; i < trial->row_count; i++) {
        const struct try_row *row = &trial->rows[i];
        if (!plan_leaves_minority(row->fault))
            continue;
        lacks_failover |= row_lacks_failover(trial, row) && could_fail_over(trial, row);
    }
    return lacks_failover && !rows_show_failover(trial);
}

static bool sends_requests_to_store(const struct cluster_facts *facts)
{
    for (size_t i = 0; i < facts->node_count; i++)
        if (facts->nodes[i].gets_requests && plan_hits_store(facts, facts->nodes[i].name))
            return true;
    return false;
}

/* Returns NULL if the answer depends on what has become of the data. */
static const char *describe_minority(const struct trial *trial,
                                     const struct minority_counts *minority)
{
    for (size_t i = 0; i < trial->row_count; i++)
        if (trial->rows[i].tally.has_split_brain && trial->rows[i].state == TRY_FAIL)
            return "The cluster split into groups that all accept writes and no longer share "
                   "them. "
                   "In the terms of CAP, it gave up consistency even after the fault had "
                   "ended.";
    for (size_t i = 0; minority->partitions == 0 && i < trial->row_count; i++)
        if (trial->rows[i].episode.bypass && plan_leaves_minority(trial->rows[i].fault))
            return "Traffic has bypassed the partitions, so this table does not show what a "
                   "minority does.";
    if (minority->partitions == 0 && trial->facts.node_count > 1 &&
        !sends_requests_to_store(&trial->facts))
        return "The requests do not go straight to the replicas of a store, so this table does "
               "not "
               "show what a minority does.";
    if (minority->partitions == 0)
        return "No long partition was played against a node that gets requests, so this table "
               "does "
               "not show what a minority does.";
    if (minority->shutdowns == minority->partitions && !minority->losses)
        return "The minority shut down. In the terms of CAP, it gave up availability (CP).";
    if (has_never_reacted(trial) && !minority->losses && !may_need_time(trial))
        return "The cluster never reacted with a failover, so this table does not show what it "
               "would then give up. Check whether its failover is set up and running.";
    if (has_never_reacted(trial) && !minority->losses)
        return "The cluster never reacted with a failover, so this table does not show what it "
               "would then give up. If it needs more time to notice a partition, use a longer "
               "--for.";
    if (!plan_checks_writes(&trial->facts) && minority->writes)
        return "Nodes that were cut off kept serving. In the terms of CAP, they stayed "
               "available, "
               "but their consistency was not checked.";
    if (!plan_checks_writes(&trial->facts))
        return "Nodes that were cut off stopped serving. In the terms of CAP, they gave up "
               "availability, and their consistency was not checked.";
    return NULL;
}

/* Says what the minority did with the requests, and whether that did harm. */
static void append_trade_off(const struct trial *trial, const struct minority_counts *minority,
                             struct text *out)
{
    const struct load_words *words = checks_find_words(&trial->facts);
    if (minority->writes && minority->losses)
        text_append(out,
                    "The minority accepted %s, and %s. In the terms of CAP, it chose availability "
                    "over consistency (AP).",
                    words->changes, words->harm);
    else if (minority->writes && !minority->stale_reads && minority->majority_stops &&
             !rows_show_failover(trial))
        text_append(out,
                    "A node that was cut off kept accepting %s, and no other node took over. In "
                    "the terms of CAP, the rest of the cluster gave up availability.",
                    words->changes);
    else if (minority->undecided_losses && !minority->losses)
        text_append(out,
                    "Sever could not tell whether %s in the partitions, so this table does not "
                    "show what the cluster gives up in the terms of CAP.",
                    words->harm);
    else if (minority->writes)
        text_append(out,
                    "The minority accepted %s, and %s in a partition. In the terms of CAP, it "
                    "chose availability over consistency (AP).",
                    words->changes, words->no_harm);
    else if (minority->early_writes && minority->losses)
        text_append(out,
                    "The minority accepted %s for a while, and %s. In the terms of CAP, it chose "
                    "availability (AP) until it had noticed the partition.",
                    words->changes, words->harm);
    else if (minority->losses)
        text_append(out,
                    "The minority stopped accepting %s, and yet %s. In the terms of CAP, the "
                    "cluster was neither available nor consistent.",
                    words->changes, words->harm);
    else if (minority->early_writes)
        text_append(out,
                    "The minority accepted %s for a while, and then stopped. In the terms of CAP, "
                    "it chose consistency for %s (CP) only once it had noticed the partition.",
                    words->changes, words->changes);
    else if (minority->reads)
        text_append(out,
                    "The minority accepted no %s, but served reads, which can be stale. In the "
                    "terms of CAP, it chose consistency for %s (CP), and availability for reads.",
                    words->changes, words->changes);
    else
        text_append(out, "The minority stopped serving. In the terms of CAP, it chose consistency "
                         "over availability (CP).");
}

void words_append_conclusion(const struct trial *trial, struct text *out)
{
    struct minority_counts minority = rows_count_minority(trial);
    if (plan_is_application(&trial->facts))
        application_append_conclusion(trial, out);
    else if (describe_minority(trial, &minority))
        text_append(out, "%s", describe_minority(trial, &minority));
    else
        append_trade_off(trial, &minority, out);
    if (minority.majority_stops && !plan_is_application(&trial->facts))
        text_append(out, " In %zu partition%s, the other nodes did not fully serve.",
                    minority.majority_stops, minority.majority_stops == 1 ? "" : "s");
    if (behaviour_suggests_consensus(trial) && sends_requests_to_store(&trial->facts))
        text_append(out, " Raft and Paxos rule out some of this behaviour. If your store promises "
                         "the same, add --consensus, which makes it a failure.");
    const char *advice = find_check(trial, COLUMN_FIRST_CHECK)->observation_advice;
    if (advice && behaviour_has_observations(trial))
        text_append(out, " %s", advice);
    if (rows_decide(trial) == VERDICT_PASS && !trial->search.totals)
        text_append(
            out, " Even a clean table is no proof, because a few fixed faults rarely hit a race.");
}
