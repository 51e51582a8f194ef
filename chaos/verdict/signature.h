/* Reduces the message of a node or a command to what stays the same whenever one bug strikes.
 *
 * Numbers, addresses, identifiers, dates, the names of nodes and the directories of paths differ
 * from seed to seed, so they are dropped. Words and operators stay. So does the line number of a
 * source file, because it may be all that tells two assertions apart. message.h is stricter, since
 * it compares two runs of the same seed. */
#ifndef SEVER_CHAOS_VERDICT_SIGNATURE_H
#define SEVER_CHAOS_VERDICT_SIGNATURE_H

#include "chaos/experiment/cluster.h"
#include "proxy/base/text.h"

/* Returns a new text, such as "page # of # is torn". It is empty if the message is. */
struct text signature_of(const char *message, const struct experiment_cluster *cluster);

#endif
