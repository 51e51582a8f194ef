/* Words what the nodes of a store do when they are cut off from the majority. */
#include "chaos/try/words.h"

/* Returns NULL if the answer depends on what has become of the data. */
static const char *describe_minority(const struct trial *trial,
                                     const struct minority_counts *minority)
{
    for (size_t i = 0; i < trial->row_count; i++)
        if (trial->rows[i].tally.has_split_brain && trial->rows[i].state == TRY_FAIL)
            return "The cluster split into groups that all accept writes and no longer share them. "
                   "In the terms of CAP, it gave up consistency even after the fault had ended.";
    for (size_t i = 0; minority->partitions == 0 && i < trial->row_count; i++)
        if (trial->rows[i].episode.bypass && plan_leaves_minority(trial->rows[i].fault))
            return "Traffic has bypassed the partitions, so this table does not show what a "
                   "minority does.";
    if (minority->partitions == 0)
        return "No long partition was played against a node that gets requests, so this table does "
               "not show what a minority does.";
    if (minority->shutdowns == minority->partitions && !minority->losses)
        return "The minority shut down. In the terms of CAP, it gave up availability (CP).";
    if (failovers_are_missing(trial) && !minority->losses && !failovers_may_need_time(trial))
        return "The cluster never reacted with a failover, so this table does not show what it "
               "would then give up. Check whether its failover is set up and running.";
    if (failovers_are_missing(trial) && !minority->losses)
        return "The cluster never reacted with a failover, so this table does not show what it "
               "would then give up. If it needs more time to notice a partition, use a longer "
               "--for.";
    if (!plan_checks_writes(&trial->facts) && minority->writes)
        return "Nodes that were cut off kept serving. In the terms of CAP, they stayed available, "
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

void minority_append_summary(const struct trial *trial, struct text *out)
{
    struct minority_counts minority = rows_count_minority(trial);
    if (describe_minority(trial, &minority))
        text_append(out, "%s", describe_minority(trial, &minority));
    else
        append_trade_off(trial, &minority, out);
    if (minority.majority_stops)
        text_append(out, " In %zu partition%s, the other nodes did not fully serve.",
                    minority.majority_stops, minority.majority_stops == 1 ? "" : "s");
}
