/* Selects the checks of a try. The rest of `sever try` knows them only through this list. */
#ifndef SEVER_CHAOS_DRAFT_CHECKS_LIST_H
#define SEVER_CHAOS_DRAFT_CHECKS_LIST_H

#include "chaos/draft/checks/check.h"

enum { CHECKS_MAX = 8 };

struct check_list { /* The first one decides the load. */
    const struct try_check *items[CHECKS_MAX];
    size_t count;
};

struct check_list checks_of(const struct cluster_facts *facts);
/* Returns the checks that the user's commands need, before there are any facts. */
struct check_list checks_for_operations(const struct operation_options *options);

/* Returns the expectation that detects this class, or NULL if no check has one. */
const char *checks_find_expectation(struct check_list checks, enum finding_class finding);
/* Returns the expectation that the first check has about the data, or NULL. */
const char *checks_find_own_expectation(struct check_list checks);
/* These two return whether any check has that property. */
bool checks_allow_settle(struct check_list checks);
bool checks_are_thorough(struct check_list checks);

const struct try_load *checks_find_load(const struct cluster_facts *facts);
const struct load_words *checks_find_words(const struct cluster_facts *facts);
/* Returns whether a step can read the load's writes back. */
bool checks_read_back(const struct cluster_facts *facts);

#endif
