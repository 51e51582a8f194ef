/* Describes the checks of a lock service. They differ in what the user has said of the lease. */
#include <inttypes.h>
#include <string.h>

#include "chaos/draft/checks/check.h"
#include "proxy/base/units.h"

enum { CLIENTS_MIN = 8 }; /* Some must be left to ask for the locks that the others hold. */

static bool has_locks(const struct cluster_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_lock);
}

static bool has_leased_locks(const struct cluster_facts *facts)
{
    return has_locks(facts) && facts_find_key(facts, "workload", "lease");
}

static bool has_lasting_locks(const struct cluster_facts *facts)
{
    return has_locks(facts) && facts->has_lasting_locks;
}

static void shape_workload(const struct operation_options *options, json_t *workload)
{
    char duration[UNITS_TEXT_MAX];
    /* The further locks are held for long, which an unknown lease would often cut short. */
    int keys = options->lease_ns ? 4 : 2;
    json_t *clients = json_object_get(workload, "clients");
    if (strstr(options->acquire, "{key}") && strstr(options->release, "{key}"))
        json_object_set_new(workload, "keys", json_integer(keys));
    if (json_integer_value(clients) < CLIENTS_MIN)
        json_integer_set(clients, CLIENTS_MIN);
    if (options->lease_ns && options->lease_ns != OPERATIONS_NO_LEASE)
        json_object_set_new(workload, "lease",
                            json_string(units_format_duration(options->lease_ns, duration)));
}

static bool is_requested(const struct operation_options *options)
{
    return options->acquire != NULL;
}

static void append_cell(const struct row_tally *tally, struct text *out)
{
    if (tally->findings[FINDING_ORDER].is_found && !tally->findings[FINDING_LOSS].is_found)
        text_append(out, "a token did not rise");
    else if (tally->overlaps && !tally->findings[FINDING_LOSS].is_found)
        text_append(out, "%" PRIu64 " in %" PRIu64, tally->overlaps,
                    tally->findings[FINDING_LOSS].checked);
    else
        check_append_outcome(tally, "none in", "two owners", out);
}

static const struct load_words words = {.changes = "requests",
                                        .checked = "requests",
                                        .harm = "a lock had two owners or an old token",
                                        .no_harm = "no lock was shared"};

/* A lock may have no token, and a short lease ends before a restart does. */
#define LOCK_MEMBERS                                                                               \
    .load = {.workload = "lock",                                                                   \
             .has_clients = true,                                                                  \
             .allows_consensus = true,                                                             \
             .checks_each_fault = true,                                                            \
             .words = &words},                                                                     \
    .is_requested = is_requested, .shape_workload = shape_workload, .is_optional = true,           \
    .is_thorough = true, .column = "locks shared", .append_cell = append_cell
#define LOCK_EXPECTATIONS                                                                          \
    [FINDING_ORDER] = "tokens rise", [FINDING_MAJORITY_OUTAGE] = "majority serves"

const struct try_check try_check_leased_lock = {
    .fits = has_leased_locks,
    .expectations = {[FINDING_LOSS] = "mutual exclusion within leases", LOCK_EXPECTATIONS},
    LOCK_MEMBERS,
};

const struct try_check try_check_lasting_lock = {
    .fits = has_lasting_locks,
    .expectations = {[FINDING_LOSS] = "mutual exclusion", LOCK_EXPECTATIONS},
    LOCK_MEMBERS,
};

/* An unknown lease could explain any overlap. */
const struct try_check try_check_lock = {
    .fits = has_locks,
    .overlap_advice =
        "A lease that ran out could explain the locks with two owners. Tell Sever how long a lease "
        "lasts, as in --lease 10s or --lease none, to make them a finding.",
    .expectations = {LOCK_EXPECTATIONS},
    LOCK_MEMBERS,
};
