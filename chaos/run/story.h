/* Tells what has happened in a failed run of `sever try`, from observed facts. The file has the
 * texts `loss`, `outage` and `failure`, with a sentence on each line, and an excerpt of each
 * node's log. It also has the `evidence` of try.json, the `mentions` of each proof
 * (mentions.h), when a lost write was `last_seen_ns`, and whether the store `has_old_values`. */
#ifndef SEVER_CHAOS_RUN_STORY_H
#define SEVER_CHAOS_RUN_STORY_H

#include "chaos/report/report.h"

#define STORY_FILE "story.json"

/* Writes nothing unless the run has rehearsed, and an expectation has failed. */
[[nodiscard]]
int story_write(const struct report *report, struct error *error);
/* Relates a time to the nearest fault, whose late effects may be the cause of a later finding. */
void story_append_time(const struct observations *seen, uint64_t at_ns, struct text *out);

#endif
