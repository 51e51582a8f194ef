#include "chaos/draft/checks.h"

struct check_list checks_of(const struct cluster_facts *facts)
{
    return checks_for_facts(&(struct check_facts){.sections = facts->sections,
                                                  .checks_writes = facts->checks_writes,
                                                  .claims = facts->claims});
}

const struct try_load *checks_find_load(const struct cluster_facts *facts)
{
    const struct try_check *first = checks_of(facts).items[0];
    return &first->load;
}

const struct load_words *checks_find_words(const struct cluster_facts *facts)
{
    static const struct load_words of_writes = {.changes = "writes",
                                                .checked = "writes",
                                                .harm = "acknowledged writes were lost",
                                                .no_harm = "none of them was lost"};
    return checks_find_load(facts)->words ?: &of_writes;
}

bool checks_read_back(const struct cluster_facts *facts)
{
    return checks_find_load(facts)->reads_back;
}
