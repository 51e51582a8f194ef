/* Selects checks from the catalog. The rest of Sever knows them only through these lists. */
#ifndef SEVER_CHAOS_TRY_CHECKS_LIST_H
#define SEVER_CHAOS_TRY_CHECKS_LIST_H

#include "chaos/try/checks/check.h"

enum : unsigned { CHECKS_MAX = 24 };

struct check_list { /* In that of a try, the first one decides the load. */
    const struct try_check *items[CHECKS_MAX];
    size_t count;
};

struct check_list checks_all(void);
/* Returns the checks that the user's commands need, before there are any facts. */
struct check_list checks_for_options(const struct check_options *options);
/* Returns the load that has this kind of workload, or an empty one. */
const struct try_load *checks_find_workload(const char *kind);
/* Returns a bit for each check whose `is_claimed` holds. */
uint64_t checks_find_claims(const struct check_options *options, const struct experiment *original);
struct check_list checks_for_facts(const struct check_facts *facts);

/* These return the check and the expectation that detect this class, or NULL if there are none. */
const struct try_check *checks_find_detector(struct check_list checks, enum finding_class finding);
const char *checks_find_expectation(struct check_list checks, enum finding_class finding);
/* Returns the expectation that the first check has about the data, or NULL. */
const char *checks_find_own_expectation(struct check_list checks);
/* These return whether any check has that property. */
bool checks_await_effects(struct check_list checks);
bool checks_see_workers(struct check_list checks);
bool checks_are_thorough(struct check_list checks);
bool checks_forbid_repeats(struct check_list checks);

#endif
