/* Answers questions about the checks (chaos/try/checks/check.h) that fit a cluster's facts. */
#ifndef SEVER_CHAOS_DRAFT_CHECKS_H
#define SEVER_CHAOS_DRAFT_CHECKS_H

#include "chaos/draft/facts.h"
#include "chaos/try/checks/list.h"

struct check_list checks_of(const struct cluster_facts *facts);
const struct try_load *checks_find_load(const struct cluster_facts *facts);
const struct load_words *checks_find_words(const struct cluster_facts *facts);
/* Returns whether a step can read the load's writes back. */
bool checks_read_back(const struct cluster_facts *facts);

#endif
