/* Words how long the failovers of a store have taken, and why one may be missing. */
#include <stdlib.h>

#include "chaos/experiment/times.h"
#include "chaos/try/words.h"
#include "proxy/base/array.h"

#define BLOCKED_CONNECT_NS (150 * NS_PER_S)

static bool could_fail_over(const struct trial *trial, const struct try_row *row)
{
    return plan_find_wait_ns(&trial->facts, text_get(&row->target)) > 0;
}

const struct try_row *failovers_find_first_missed(const struct trial *trial)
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
bool failovers_may_need_time(const struct trial *trial)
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
    if (failovers_may_need_time(trial))
        return "; --for sets a longer wait";
    if (plan_are_alike(TRY_ISOLATE, row->fault) && row->episode.length_ns < BLOCKED_CONNECT_NS &&
        may_have_failover_daemon(&trial->facts))
        return "; a connection attempt without a timeout blocks for over two minutes, so try "
               "--for 3m";
    return "";
}

void failovers_append_missed(const struct trial *trial, const struct try_row *row, struct text *out)
{
    if (could_fail_over(trial, row))
        text_append(out, "no other node took over in this time%s", advise_length(trial, row));
    else
        text_append(out, "nothing in this cluster promotes a replica%s",
                    trial->options.partition_ns ? "" : ", so Sever did not wait");
}

bool failovers_are_missing(const struct trial *trial)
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

/* This is the time in the column of the others. A restart of all nodes is no failover. */
static uint64_t find_failover_ns(const struct trial *trial, const struct try_row *row)
{
    const struct row_type *type = &plan_row_types[row->fault];
    if (!row_was_tested(row) || compound_rows_stop_all(trial, row))
        return 0;
    if (type->compound)
        return compound_rows_find_slowest_ns(&row->episode);
    return type->is_partition || plan_stops_nodes(row->fault) ? row->episode.others.after_ns : 0;
}

void failovers_append_summary(const struct trial *trial, struct text *out)
{
    const struct try_row *slowest = nullptr;
    struct row_list missed = {};
    uint64_t slowest_ns = 0;
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++) {
        if (row_has_idle_replicas(trial, row))
            ARRAY_APPEND(missed.items, missed.count, row);
        if (plan_find_halfway(row->fault) || find_failover_ns(trial, row) <= slowest_ns)
            continue;
        slowest = row;
        slowest_ns = find_failover_ns(trial, row);
    }
    if (slowest) {
        text_append(out, "The longest took %.1f s, under '", try_seconds(slowest_ns));
        words_append_name(trial, slowest, out);
        text_append(out, "'.%s", missed.count ? " " : "");
    }
    if (missed.count) {
        text_append(out, "No other node served under ");
        words_append_names(trial, missed, out);
        text_append(out, ".");
    }
    free(missed.items);
}
