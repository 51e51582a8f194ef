#include "chaos/try/checks/list.h"

#include <assert.h>
#include <string.h>

#define CHECK(name) &try_check_##name
static const struct try_check *const loads[] = {LOAD_CHECK_LIST(CHECK)};
static const struct try_check *const catalog[] = {LOAD_CHECK_LIST(CHECK), ADDED_CHECK_LIST(CHECK)};

constexpr size_t LOADS = sizeof(loads) / sizeof(loads[0]);
constexpr size_t CHECKS = sizeof(catalog) / sizeof(catalog[0]);
static_assert(CHECKS <= CHECKS_MAX, "a list holds them all");

struct check_list checks_all(void)
{
    struct check_list checks = {.count = CHECKS};
    for (size_t i = 0; i < CHECKS; i++)
        checks.items[i] = catalog[i];
    return checks;
}

static bool is_requested(const struct try_check *check, const struct check_options *options)
{
    return check->options && check_options_get(options, check->options);
}

struct check_list checks_for_options(const struct check_options *options)
{
    size_t index = 0;
    while (index < LOADS && !is_requested(loads[index], options))
        index++;
    struct check_list checks = {{index < LOADS ? loads[index] : &try_check_unique_keys}, 1};
    for (size_t i = LOADS; i < CHECKS; i++)
        if (is_requested(catalog[i], options))
            checks.items[checks.count++] = catalog[i];
    return checks;
}

const struct try_load *checks_find_workload(const char *kind)
{
    static const struct try_load empty = {};
    for (size_t i = 0; i < LOADS; i++)
        if (loads[i]->load.workload && strcmp(loads[i]->load.workload, kind) == 0)
            return &loads[i]->load;
    return &empty;
}

uint64_t checks_find_claims(const struct check_options *options, const struct experiment *original)
{
    uint64_t claims = 0;
    for (size_t i = 0; i < CHECKS; i++)
        if (catalog[i]->is_claimed && catalog[i]->is_claimed(options, original))
            claims |= UINT64_C(1) << i;
    return claims;
}

static bool fits(size_t index, const struct check_facts *facts)
{
    const struct try_check *check = catalog[index];
    bool lacks_claim = check->is_claimed && !(facts->claims & (UINT64_C(1) << index));
    return !lacks_claim && (!check->fits || check->fits(facts));
}

struct check_list checks_for_facts(const struct check_facts *facts)
{
    size_t index = 0;
    while (!fits(index, facts)) {
        index++;
        assert(index < LOADS);
    }
    struct check_list checks = {{loads[index]}, 1};
    for (size_t i = LOADS; i < CHECKS; i++)
        if (fits(i, facts))
            checks.items[checks.count++] = catalog[i];
    return checks;
}

const struct try_check *checks_find_detector(struct check_list checks, enum finding_class finding)
{
    for (size_t i = 0; i < checks.count; i++)
        if (checks.items[i]->expectations[finding])
            return checks.items[i];
    return nullptr;
}

const char *checks_find_expectation(struct check_list checks, enum finding_class finding)
{
    const struct try_check *check = checks_find_detector(checks, finding);
    return check ? check->expectations[finding] : nullptr;
}

const char *checks_find_own_expectation(struct check_list checks)
{
    const char *const *expectations = checks.items[0]->expectations;
    return expectations[FINDING_LOSS] ?: expectations[FINDING_ORDER];
}

bool checks_await_effects(struct check_list checks)
{
    for (size_t i = 0; i < checks.count; i++)
        if (checks.items[i]->awaits_effects)
            return true;
    return false;
}

bool checks_see_workers(struct check_list checks)
{
    for (size_t i = 0; i < checks.count; i++)
        if (checks.items[i]->sees_workers)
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

bool checks_forbid_repeats(struct check_list checks)
{
    for (size_t i = 0; i < checks.count; i++)
        if (checks.items[i]->forbids_repeats)
            return true;
    return false;
}
