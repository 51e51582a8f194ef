/* Describes the checks of a lock service. They differ in what the user has said of the lease. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "chaos/check/data/interim.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/try/checks/check.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

/* ---- the options ----------------------------------------------------------------------------- */

constexpr uint64_t LEASE_MIN_NS = 100 * NS_PER_MS;
constexpr uint64_t LEASE_MAX_NS = 3600 * NS_PER_S;
constexpr int CLIENTS_MIN = 8; /* Some must be left to ask for the locks that the others hold. */

enum lock_option : unsigned char { ACQUIRE, RELEASE, RENEW, LEASE };
static const struct check_option options[] = {
    [ACQUIRE] = {"--acquire", "COMMAND", "A shell command that takes the lock {key} for {owner}.",
                 CHECK_CHANGE, "acquire", "lock {key} {owner}"},
    [RELEASE] = {"--release", "COMMAND",
                 "A shell command that frees the lock {key} if {owner} has it.", CHECK_OPERATION,
                 "release", "unlock {key} {token}"},
    [RENEW] = {"--renew", "COMMAND",
               "A shell command that extends the lease of {owner} on the lock {key}.",
               CHECK_OPERATION, "renew", "renew {key} {token}"},
    [LEASE] = {.name = "--lease",
               .value = "TIME|none",
               .help = "How long a lock lasts without a renewal. Two owners within that time are a "
                       "finding."},
    {0}};

static const char *get(const struct check_options *given, enum lock_option option)
{
    return check_options_get(given, &options[option]);
}

static bool lacks_lease(const struct check_options *given)
{
    return strcmp(get(given, LEASE) ?: "", "none") == 0;
}

/* Returns 0 unless --lease has a valid time. */
static uint64_t find_lease_ns(const struct check_options *given)
{
    uint64_t lease_ns = 0;
    if (units_parse_duration(get(given, LEASE) ?: "", &lease_ns, nullptr) < 0)
        return 0;
    return lease_ns >= LEASE_MIN_NS && lease_ns <= LEASE_MAX_NS ? lease_ns : 0;
}

[[nodiscard]]
static int validate(const struct check_options *given, struct error *error)
{
    bool acquires = get(given, ACQUIRE), releases = get(given, RELEASE), renews = get(given, RENEW);
    const char *lease = get(given, LEASE);
    if (lease && !lacks_lease(given) && !find_lease_ns(given))
        return error_set_at(error, -EINVAL, "--lease",
                            "expected a time from 100ms to 1h, or 'none' for a lock that never "
                            "expires, but found '%s'",
                            lease);
    const struct {
        bool is_wrong;
        const char *message;
    } rules[] = {
        {acquires && given->read, "--acquire is judged by its own responses: remove --read"},
        {acquires && !releases, "--acquire and --release need each other: add --release"},
        {releases && !acquires, "--acquire and --release need each other: add --acquire"},
        {renews && !acquires, "--renew needs --acquire and --release"},
        {lease && !acquires, "--lease needs --acquire and --release"},
        {renews && !lease, "--renew needs --lease TIME, which tells Sever how often to renew"},
        {renews && lacks_lease(given),
         "a lock without a lease is never renewed: remove --renew, or give --lease a time"},
    };
    int code = 0;
    for (size_t i = 0; code == 0 && i < sizeof(rules) / sizeof(rules[0]); i++)
        code = check_refuse_if(rules[i].is_wrong, rules[i].message, error);
    return code;
}

static const char *recognize_write(const char *write)
{
    if (!strstr(write, "{owner}"))
        return nullptr;
    return "{owner} belongs to a lock: give the commands to --acquire and --release of sever try";
}

static void shape_workload(const struct check_options *given, json_t *workload)
{
    char duration[UNITS_TEXT_MAX];
    uint64_t lease_ns = find_lease_ns(given);
    /* The further locks are held for long, which an unknown lease would often cut short. */
    int keys = get(given, LEASE) ? 4 : 2;
    json_t *clients = json_object_get(workload, "clients");
    if (strstr(get(given, ACQUIRE), "{key}") && strstr(get(given, RELEASE), "{key}"))
        json_object_set_new(workload, "keys", json_integer(keys));
    if (json_integer_value(clients) < CLIENTS_MIN)
        json_integer_set(clients, CLIENTS_MIN);
    if (lease_ns)
        json_object_set_new(workload, "lease",
                            json_string(units_format_duration(lease_ns, duration)));
}

static bool has_locks(const struct check_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_lock);
}

static bool has_leased_locks(const struct check_facts *facts)
{
    return has_locks(facts) && check_find_key(facts, "workload", "lease");
}

static bool claims_lasting_locks(const struct check_options *given,
                                 const struct experiment *original)
{
    if (get(given, ACQUIRE))
        return lacks_lease(given);
    for (size_t i = 0; i < original->expectation_count; i++)
        if (expectation_type_of(original->expectations[i].kind)->forbids_overlaps)
            return !original->workload.lease_ms;
    return false;
}

/* ---- the findings ---------------------------------------------------------------------------- */

static void count_overlaps(const struct tally_source *source, struct finding_tally *tally)
{
    tally->is_counted = source->inspected != nullptr;
    tally->passing = source->inspected ? source->inspected->overlaps : 0;
    tally->is_untested = source->lacks_lock_rivalry;
}

static const char *find_remark(const struct row_view *row)
{
    return row->has_passed ? "came while another owner held the lock" : nullptr;
}

/* An overlap that no lease can explain is the FINDING_LOSS of its load. */
const struct finding_type finding_type_overlap = {
    .count = count_overlaps,
    .members = {.passing = "overlaps", .untested = "locks_untested"},
    .observation = {.unit = "grant", .find_remark = find_remark, .name = "locks with two owners"},
    .untested_reason = "no lock was both granted and contended after the fault; a lock may be "
                       "stuck, or its lease may last longer than Sever has waited",
};

static void append_cell(const struct row_view *row, struct text *out)
{
    uint64_t overlaps = row->tally->kinds[FINDING_OVERLAP].passing;
    if (row->is_found[FINDING_ORDER] && !row->is_found[FINDING_LOSS])
        text_append(out, "a token did not rise");
    else if (overlaps && !row->is_found[FINDING_LOSS])
        text_append(out, "%" PRIu64 " in %" PRIu64, overlaps,
                    row->tally->kinds[FINDING_LOSS].checked);
    else
        check_append_outcome(row, "none in", "two owners", out);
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
    .is_optional = true, .is_thorough = true, .column = "locks shared", .append_cell = append_cell
#define LOCK_EXPECTATIONS                                                                          \
    [FINDING_ORDER] = "tokens rise", [FINDING_MAJORITY_OUTAGE] = "majority serves"

const struct try_check try_check_leased_lock = {
    .fits = has_leased_locks,
    .expectations = {[FINDING_LOSS] = "mutual exclusion within leases", LOCK_EXPECTATIONS},
    LOCK_MEMBERS,
};

const struct try_check try_check_lasting_lock = {
    .fits = has_locks,
    .is_claimed = claims_lasting_locks,
    .expectations = {[FINDING_LOSS] = "mutual exclusion", LOCK_EXPECTATIONS},
    LOCK_MEMBERS,
};

/* An unknown lease could explain any overlap. */
const struct try_check try_check_lock = {
    .options = options,
    .validate = validate,
    .recognize_write = recognize_write,
    .shape_workload = shape_workload,
    .fits = has_locks,
    .observation_advice =
        "A lease that ran out could explain the locks with two owners. Tell Sever how long a lease "
        "lasts, as in --lease 10s or --lease none, to make them a finding.",
    .expectations = {LOCK_EXPECTATIONS},
    LOCK_MEMBERS,
};
