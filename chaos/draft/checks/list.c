#include "chaos/draft/checks/list.h"

#include <assert.h>

/* The first one that fits applies. */
static const struct try_check *const loads[] = {
    &try_check_leased_lock, &try_check_lasting_lock, &try_check_lock,     &try_check_ids,
    &try_check_counter,     &try_check_bank,         &try_check_register, &try_check_unique_keys,
    &try_check_collection,  &try_check_plain_load,   &try_check_probes};
/* All that fit apply, and their columns have this order. */
static const struct try_check *const additions[] = {&try_check_once, &try_check_deletes,
                                                    &try_check_invariant, &try_check_service};

enum {
    LOADS = sizeof(loads) / sizeof(loads[0]),
    ADDITIONS = sizeof(additions) / sizeof(additions[0])
};
_Static_assert(1 + ADDITIONS <= CHECKS_MAX, "a list holds them all");

static const struct try_check *find_first(const struct cluster_facts *facts)
{
    size_t index = 0;
    while (!loads[index]->fits(facts)) {
        index++;
        assert(index < LOADS);
    }
    return loads[index];
}

struct check_list checks_of(const struct cluster_facts *facts)
{
    struct check_list checks = {{find_first(facts)}, 1};
    for (size_t i = 0; i < ADDITIONS; i++)
        if (additions[i]->fits(facts))
            checks.items[checks.count++] = additions[i];
    return checks;
}

static bool is_requested(const struct try_check *check, const struct operation_options *options)
{
    return check->is_requested && check->is_requested(options);
}

struct check_list checks_for_operations(const struct operation_options *options)
{
    size_t index = 0;
    while (index < LOADS && !is_requested(loads[index], options))
        index++;
    struct check_list checks = {{index < LOADS ? loads[index] : &try_check_unique_keys}, 1};
    for (size_t i = 0; i < ADDITIONS; i++)
        if (is_requested(additions[i], options))
            checks.items[checks.count++] = additions[i];
    return checks;
}

const char *checks_find_expectation(struct check_list checks, enum finding_class finding)
{
    for (size_t i = 0; i < checks.count; i++)
        if (checks.items[i]->expectations[finding])
            return checks.items[i]->expectations[finding];
    return NULL;
}

const char *checks_find_own_expectation(struct check_list checks)
{
    const char *const *expectations = checks.items[0]->expectations;
    return expectations[FINDING_LOSS] ?: expectations[FINDING_ORDER];
}

bool checks_allow_settle(struct check_list checks)
{
    for (size_t i = 0; i < checks.count; i++)
        if (checks.items[i]->allows_settle)
            return true;
    return false;
}

bool checks_are_thorough(struct check_list checks)
{
    for (size_t i = 0; i < checks.count; i++)
        if (checks.items[i]->is_thorough)
            return true;
    return false;
}

const struct try_load *checks_find_load(const struct cluster_facts *facts)
{
    return &find_first(facts)->load;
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
    return find_first(facts) == &try_check_unique_keys;
}
