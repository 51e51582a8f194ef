/* Describes the checks of a lock service. They differ in what the user has said of the lease. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/calibration/calibrator.h"
#include "chaos/check/data/interim.h"
#include "chaos/check/data/lock.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/try/checks/check.h"
#include "proxy/base/minmax.h"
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

/* ---- the calibration ------------------------------------------------------------------------- */

/* A node serves if it grants a lock, grants it again after its release, and then treats a rival
 * differently. An acquire that waits for the lock gives the rival no response, or only a late one.
 *
 * A release may respond to a stranger as it does to the owner, because the history does not rely on
 * that response. A renewal must not, because its success extends the lease. */

#define WAITING_NS (300 * NS_PER_MS) /* A response that is this much later has waited. */
enum { CLOCK_PAUSE_MS = 200, HANDLES_TRIED = 4, CONTENTIONS = 2 };

struct hold {
    size_t node;
    const char *key;
    int64_t owner;
    struct sample *grant;
};

static uint32_t lease_ms(const struct calibration *self)
{
    return self->setup->driver->workload->lease_ms;
}

static struct hold acquire(struct calibration *self, size_t node, const char *key)
{
    struct hold hold = {node, key, calibrator_draw_number(self), NULL};
    hold.grant = calibrator_call(self, node,
                                 (struct calibrated_call){.kind = CALIBRATED_ACQUIRE,
                                                          .key = key,
                                                          .owner = hold.owner,
                                                          .lease_ms = lease_ms(self)});
    return hold;
}

/* A hold without a grant is that of a stranger. */
static struct sample *use_lock(struct calibration *self, enum calibrated_kind kind,
                               struct hold hold)
{
    const char *handle =
        hold.grant ? places_get_text(&hold.grant->result.reply, self->draft.handle_place) : NULL;
    const struct calibrated_call call = {.kind = kind,
                                         .key = hold.key,
                                         .owner = hold.owner,
                                         .handle = handle ?: self->draft.forged_handle,
                                         .lease_ms = lease_ms(self)};
    return calibrator_call(self, hold.node, call);
}

static bool is_granted(const struct calibration *self, struct hold hold)
{
    return hold.grant->result.response.is_complete &&
           meaning_of(&self->draft.change, &hold.grant->result.reply) == MEANING_SUCCESS;
}

/* A rival must give up before the holder's lease ends. */
static struct hold compete(struct calibration *self, size_t node, struct hold holder)
{
    uint64_t timeout_ns = self->timeout_ns, least_ns = WAITING_NS + 3 * holder.grant->latency_ns;
    if (self->draft.acquire_waits)
        self->timeout_ns = least_ns;
    else if (lease_ms(self))
        self->timeout_ns =
            max_uint64(least_ns, min_uint64(timeout_ns, lease_ms(self) * NS_PER_MS / 2));
    struct hold rival = acquire(self, node, holder.key);
    self->timeout_ns = timeout_ns;
    return rival;
}

/* Returns whether the rival's response shows that the holder has the lock. */
static bool excludes_rival(struct calibration *self, struct hold first, struct hold holder)
{
    struct hold rival = compete(self, holder.node, holder);
    const struct reply *busy = &rival.grant->result.reply;
    const struct meaning_example examples[] = {{&first.grant->result.reply, MEANING_SUCCESS},
                                               {&holder.grant->result.reply, MEANING_SUCCESS},
                                               {busy, MEANING_REFUSAL},
                                               {busy, MEANING_REFUSAL}};
    bool is_answered = rival.grant->result.response.is_complete;
    size_t count = is_answered ? 4 : 2;
    bool differs = meaning_learn(&self->draft.change, examples, count) == count;
    bool is_late = rival.grant->latency_ns >= WAITING_NS + 2 * holder.grant->latency_ns;
    bool waits = is_late && (!is_answered || !differs) &&
                 holder.grant->result.reply.error_signs == first.grant->result.reply.error_signs;
    use_lock(self, CALIBRATED_RELEASE, holder);
    if (!is_answered || !differs)
        use_lock(self, CALIBRATED_RELEASE, rival);
    if (waits) {
        meaning_learn(&self->draft.change, examples, 2);
        self->draft.acquire_waits = true;
    }
    if (waits || (is_answered && differs))
        return true;
    meaning_learn(&self->draft.change, examples, 0);
    return calibrator_fail(
        self,
        "Sever cannot tell a successful acquire ('%.80s') from that of a busy lock "
        "('%.80s'): make the command print which of them has happened",
        holder.grant->result.response.quote, rival.grant->result.response.quote);
}

static bool is_freed(struct calibration *self, struct hold first)
{
    const struct sample *release = use_lock(self, CALIBRATED_RELEASE, first);
    struct hold second = acquire(self, first.node, first.key);
    const struct reply *one = &first.grant->result.reply, *other = &second.grant->result.reply;
    if (!calibrator_is_good(second.grant) || other->error_signs != one->error_signs) {
        use_lock(self, CALIBRATED_RELEASE, second);
    } else if (self->draft.acquire_waits && is_granted(self, second)) {
        use_lock(self, CALIBRATED_RELEASE, second);
        return true;
    } else if (excludes_rival(self, first, second)) {
        return true;
    } else if (strcmp(one->text, other->text) == 0 ||
               (one->outline == other->outline && one->count == other->count && one->count > 1)) {
        return false;
    }
    return calibrator_fail(
        self,
        "the acquire returned '%.60s', the release '%.60s', and the next acquire "
        "'%.60s': check that the release frees the lock",
        first.grant->result.response.quote, release->result.response.quote,
        second.grant->result.response.quote);
}

static void choose_handle(struct calibration *self, const struct reply *grant, uint32_t place)
{
    self->draft.handle_place = place;
    snprintf(self->draft.forged_handle, KNOWLEDGE_HANDLE_MAX, "%s", places_get_text(grant, place));
    places_forge_handle(self->draft.forged_handle, KNOWLEDGE_HANDLE_MAX);
}

static bool find_handle(struct calibration *self, struct hold first)
{
    struct places handles;
    const struct reply *grant = &first.grant->result.reply;
    places_list_handles(grant, &handles);
    if (!handles.count)
        return calibrator_fail(
            self,
            "the acquire prints nothing that {token} could stand for ('%.120s'): "
            "use {owner} instead",
            first.grant->result.response.quote);
    for (size_t i = 0; i < handles.count && i < HANDLES_TRIED; i++) {
        choose_handle(self, grant, handles.items[i]);
        if (is_freed(self, first))
            return true;
    }
    return false;
}

/* A node that fails must not undo what another has shown. */
static bool prove(struct calibration *self, size_t node)
{
    const struct knowledge earlier = self->draft;
    char key[ID_BYTES_MAX];
    calibrator_name_key(self, key);
    self->draft.acquire_waits |= self->known && self->known->knowledge.acquire_waits;
    struct hold first = acquire(self, node, key);
    bool needs_handle = self->setup->driver->cluster->client.uses_token && !self->proven_outline;
    if (calibrator_is_good(first.grant) &&
        (needs_handle ? find_handle(self, first) : is_freed(self, first)))
        return true;
    const struct calibrated_response *response = &first.grant->result.response;
    if (response->timed_out || (response->http_status && calibrator_is_vague(first.grant)))
        use_lock(self, CALIBRATED_RELEASE, first); /* It may have been granted. */
    self->draft = earlier;
    return false;
}

/* ---- learning -------------------------------------------------------------------------------- */

struct lesson {
    struct places_grant grants[EXPERIMENT_NODES_MAX + CALIBRATOR_ROUNDS];
    struct places_grants tokens;
    bool frees_for_strangers;
};

/* Returns whether the holder still has the lock after a stranger's release. */
static bool cause_refusals(struct calibration *self, struct hold holder, struct lesson *lesson)
{
    const struct hold stranger = {holder.node, holder.key, calibrator_draw_number(self), NULL};
    if (self->setup->driver->workload->renews)
        use_lock(self, CALIBRATED_RENEW, stranger)->meaning = MEANING_REFUSAL;
    if (self->draft.acquire_waits) {
        use_lock(self, CALIBRATED_RELEASE, stranger)->meaning = MEANING_REFUSAL;
        return true;
    }
    struct hold before = compete(self, holder.node, holder);
    before.grant->meaning = MEANING_REFUSAL;
    struct sample *release = use_lock(self, CALIBRATED_RELEASE, stranger);
    if (before.grant->latency_ns >= WAITING_NS + 2 * holder.grant->latency_ns) {
        release->meaning = MEANING_REFUSAL;
        return true; /* Another wait could outlast the lease. */
    }
    struct hold after = compete(self, holder.node, holder);
    if (is_granted(self, after)) {
        use_lock(self, CALIBRATED_RELEASE, after)->meaning = MEANING_SUCCESS;
        return false;
    }
    release->meaning = after.grant->meaning = MEANING_REFUSAL;
    lesson->tokens.busy[0] = &before.grant->result.reply;
    lesson->tokens.busy[1] = &after.grant->result.reply;
    return true;
}

/* A lease may have ended, so the workload also renews and releases locks that are free. Some
 * services take such a renewal for an acquire. */
static void use_free_lock(struct calibration *self, struct hold former,
                          const struct sample *renewal)
{
    if (renewal) {
        struct meaning_model renewed;
        const struct meaning_example example = {&renewal->result.reply, MEANING_SUCCESS};
        struct sample *late = use_lock(self, CALIBRATED_RENEW, former);
        meaning_learn(&renewed, &example, 1);
        if (meaning_of(&renewed, &late->result.reply) == MEANING_SUCCESS)
            use_lock(self, CALIBRATED_RELEASE, former);
        else
            late->meaning = MEANING_REFUSAL;
    }
    use_lock(self, CALIBRATED_RELEASE, former)->meaning = MEANING_REFUSAL;
}

static bool play_round(struct calibration *self, struct hold hold, bool provokes,
                       struct lesson *lesson)
{
    struct sample *renewal = NULL;
    bool is_busy = meaning_of(&self->draft.change, &hold.grant->result.reply) == MEANING_REFUSAL;
    if (!calibrator_is_good(hold.grant) || is_busy) {
        use_lock(self, CALIBRATED_RELEASE, hold);
        return calibrator_fail(self, "the acquire of a free lock sometimes fails ('%.120s')",
                               hold.grant->result.response.quote);
    }
    hold.grant->meaning = MEANING_SUCCESS;
    lesson->grants[lesson->tokens.count++] =
        (struct places_grant){&hold.grant->result.reply, calibrate_now_ns(self) / NS_PER_MS};
    if (self->setup->driver->workload->renews) {
        renewal = use_lock(self, CALIBRATED_RENEW, hold);
        renewal->meaning = MEANING_SUCCESS;
    }
    if (renewal && !calibrator_is_good(renewal)) {
        use_lock(self, CALIBRATED_RELEASE, hold);
        return calibrator_fail(self, "the owner's renew fails ('%.120s'): correct that command",
                               renewal->result.response.quote);
    }
    if (!provokes || cause_refusals(self, hold, lesson))
        use_lock(self, CALIBRATED_RELEASE, hold)->meaning = MEANING_SUCCESS;
    else
        lesson->frees_for_strangers = true;
    if (provokes)
        use_free_lock(self, hold, renewal);
    return true;
}

static void learn_release(struct calibration *self)
{
    if (calibrator_learn(self, CALIBRATED_RELEASE, "that of a stranger", &self->draft.release))
        return;
    for (size_t i = 0; i < self->sample_count; i++)
        if (self->samples[i]->kind == CALIBRATED_RELEASE && self->samples[i]->meaning)
            self->samples[i]->meaning = MEANING_SUCCESS;
    calibrator_learn(self, CALIBRATED_RELEASE, "that of a stranger", &self->draft.release);
}

static bool learn(struct calibration *self, node_set servers)
{
    int64_t now_s = wall_now_ns() / (int64_t)NS_PER_S;
    struct lesson lesson = {.tokens = {.items = lesson.grants, .now_s = now_s}};
    char key[ID_BYTES_MAX];
    calibrator_name_key(self, key);
    for (size_t round = 0; round < calibrator_count_rounds(servers); round++) {
        if (round == 1 && !calibrate_pause(self, CLOCK_PAUSE_MS))
            return false;
        struct hold hold = acquire(self, calibrator_choose(servers, round), key);
        bool provokes = round < max_uint64(CONTENTIONS, node_set_count(servers));
        if (!play_round(self, hold, provokes, &lesson))
            return false;
    }
    learn_release(self);
    struct meaning_model grants;
    if (!calibrator_learn(self, CALIBRATED_ACQUIRE, "that of a busy lock", &grants) ||
        !calibrator_learn(self, CALIBRATED_RENEW, "that of a stranger", &self->draft.condition))
        return false;
    self->draft.change = grants;
    self->draft.token_place = places_find_token(&lesson.tokens);
    if (lesson.frees_for_strangers)
        text_append(self->setup->warnings,
                    "without any fault, a lock was free after another client than its owner had "
                    "released it; the release must check {owner} or {token}\n");
    return true;
}

static node_set find_sharers(struct calibration *self, size_t node, node_set others)
{
    node_set sharers = 0;
    char key[ID_BYTES_MAX];
    for (; others; others &= others - 1) {
        calibrator_name_key(self, key);
        struct hold holder = acquire(self, node, key);
        struct hold rival = compete(self, node_set_first(others), holder);
        const struct calibrated_result *result = &rival.grant->result;
        bool is_excluded = result->response.is_complete
                               ? meaning_of(&self->draft.change, &result->reply) == MEANING_REFUSAL
                               : self->draft.acquire_waits;
        node_set_put(&sharers, rival.node, is_excluded);
        use_lock(self, CALIBRATED_RELEASE, holder);
        use_lock(self, CALIBRATED_RELEASE, rival);
    }
    return sharers;
}

/* If an acquire waits for the lock, the rivals of a long hold would time out. */
static void adapt(struct experiment *experiment, const struct knowledge *knowledge)
{
    if (knowledge->acquire_waits)
        experiment->workload.has_long_holds = false;
}

static const struct calibrator calibrator = {.lead = CALIBRATED_ACQUIRE,
                                             .offsets_values = true,
                                             .prove = prove,
                                             .learn = learn,
                                             .find_sharers = find_sharers,
                                             .adapt = adapt};

/* ---- the findings ---------------------------------------------------------------------------- */

/* A lock that is stuck or that nobody wants can never have two owners. A correct server may grant
 * nothing until the leases from before the fault have run out. */
static bool lacks_rivalry(const struct history *history, uint64_t from_ns)
{
    bool has_grant = false;
    for (size_t i = 0; i < history->count; i++)
        has_grant |= lock_is_acquired(&history->operations[i]) &&
                     history->operations[i].return_ns >= from_ns;
    struct lock_holds holds = lock_find_holds(history, true);
    size_t rivals = lock_count_contention(history, &holds, from_ns, HISTORY_NEVER);
    free(holds.items);
    return !has_grant || !rivals;
}

static const struct try_aftermath aftermath = {
    .is_lacking = lacks_rivalry, .activity = "waiting for a lock to be granted and contended"};

static void count_overlaps(const struct tally_source *source, struct finding_tally *tally)
{
    tally->is_counted = source->inspected != nullptr;
    tally->passing = source->inspected ? source->inspected->overlaps : 0;
    tally->is_untested = source->lacks_aftermath;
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
             .calibrator = &calibrator,                                                            \
             .aftermath = &aftermath,                                                              \
             .words = &words},                                                                     \
    .headlines = {[FINDING_LOSS] = "A lock had two owners at once"}, .is_optional = true,          \
    .is_thorough = true, .column = "locks shared", .append_cell = append_cell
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
