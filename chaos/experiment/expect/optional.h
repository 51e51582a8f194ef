/* An optional expectation begins with "if tested, ". It fails as usual, but needs no coverage.
 * Shrinking makes all expectations optional except the one that has failed. */
#ifndef SEVER_CHAOS_EXPERIMENT_EXPECT_OPTIONAL_H
#define SEVER_CHAOS_EXPERIMENT_EXPECT_OPTIONAL_H

#include <stdbool.h>
#include <stddef.h>

struct experiment;
struct experiment_expectation;

#define OPTIONAL_PREFIX "if tested, "

const char *optional_skip_prefix(const char *sentence);
/* Returns whether the name is this sentence, with or without its prefix. */
bool optional_is_named(const char *sentence, const char *name);
bool expectation_is_optional(const struct experiment_expectation *expectation);
size_t expectation_count_required(const struct experiment *experiment);
/* Implies `serves again` (see experiment_imply), which is optional unless `expected` names it. */
void optional_imply_service(struct experiment *experiment);

/* Gives a shallow copy of an experiment the expectations for a shrunk timeline. `failed` comes
 * first and is required. The others become optional, or are left out if shrinking alone could
 * violate them. optional_free releases the new list. */
void optional_relax_others(struct experiment *copy, const struct experiment_expectation *failed);
void optional_free(struct experiment *copy);

#endif
