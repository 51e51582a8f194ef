/* The expectations about availability and latency, which are shares of the requests that were due.
 *
 * A request belongs to its node, and to the period in which it was due or a fault interrupted it.
 * The summary names all that were left out. Some of those were not sent for a reason that the
 * cluster may have caused. The verdict is unknown if it depends on them.
 *
 * Requests are due at a steady rate, so each is a sample of the service at its time. A lower bound
 * asks whether there was service then, which the request's own outcome does not always show. */
#include "chaos/check/liveness/share.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/check/liveness/duty.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/check/violation.h"
#include "proxy/base/random.h"
#include "proxy/base/sorted.h"

static const char *const part_names[] = {"operations", "reads", "writes"};

struct sample {
    uint64_t latency_ns; /* This is HISTORY_NEVER if there was no service. */
    bool is_frozen, is_standby;
    bool is_assumed; /* The baseline is too short to show that the node is a standby. */
};

struct question {
    const struct checker *checker;
    const struct experiment_expectation *expectation;
    struct account account;
    struct progress_faults faults;
    struct sample *samples; /* There is one for each request of the account. */
};

/* ---- what the expectation is about ----------------------------------------------------------- */

/* Returns the period that contains a time, or NULL. Only the last period includes its end. */
static const struct check_period *period_at(const struct check_timeline *timeline, uint64_t time_ns)
{
    size_t count = timeline->count;
    size_t begun = SORTED_SEARCH(at, 0, count, timeline->periods[at].begin_ns <= time_ns);
    return begun && time_ns <= timeline->periods[count - 1].end_ns ? &timeline->periods[begun - 1]
                                                                   : NULL;
}

static bool is_on_side(const struct experiment_expectation *expectation,
                       const struct account_request *request, const struct check_period *period)
{
    if (expectation->side == EXPERIMENT_SIDE_ALL)
        return true;
    if (expectation->side == EXPERIMENT_SIDE_NODE && !expectation->nodes)
        return strcmp(request->name, expectation->node) == 0;
    if (request->node == ACCOUNT_NO_NODE)
        return false;
    if (expectation->side == EXPERIMENT_SIDE_NODE)
        return node_set_has(expectation->nodes, request->node);
    if (expectation->side == EXPERIMENT_SIDE_MAJORITY)
        return period->side[request->node] == CHECK_SIDE_MAJORITY;
    return period->partitioned ? period->side[request->node] == CHECK_SIDE_MINORITY
                               : node_set_has(period->minority, request->node) &&
                                     (node_set_has(period->alive, request->node) ||
                                      period->exit[request->node] == CHECK_EXIT_SHUTDOWN);
}

static bool is_on_side_in_phase(const struct question *question,
                                const struct account_request *request, uint64_t at_ns)
{
    const struct progress_faults *faults = &question->faults;
    const struct check_period *period = period_at(question->account.timeline, at_ns);
    if (!period || !is_on_side(question->expectation, request, period))
        return false;
    switch (question->expectation->phase) {
    case EXPERIMENT_PHASE_BEFORE:
        return faults->exist && at_ns < faults->begin_ns;
    case EXPERIMENT_PHASE_DURING:
        return progress_has_fault(faults, period);
    case EXPERIMENT_PHASE_AFTER:
        return faults->exist && !progress_has_fault(faults, period) &&
               at_ns >= (fault_policy_of(question->expectation)->faults_overlap ? faults->begin_ns
                                                                                : faults->end_ns);
    default:
        return true;
    }
}

/* A read that failed in place of a write proves that the write would have failed only if the node
 * was down, and an upper bound needs that proof. */
static bool is_of_part(const struct question *question, const struct account_request *request)
{
    const struct experiment_expectation *expectation = question->expectation;
    if (expectation->part != EXPERIMENT_PART_WRITES)
        return expectation->part == EXPERIMENT_PART_ALL || request->kinds & ACCOUNT_READS;
    if (request->kinds != ACCOUNT_ANY || !expectation->at_most)
        return request->kinds & ACCOUNT_WRITES;
    const struct check_period *period = period_at(question->account.timeline, request->due_ns);
    return period && request->node != ACCOUNT_NO_NODE &&
           !node_set_has(period->alive, request->node);
}

/* A request that has missed the limit on its latency is late, whatever happens afterwards. */
static uint64_t find_decision_ns(const struct question *question,
                                 const struct account_request *request)
{
    uint64_t limit_ns = request->due_ns + question->expectation->within_ns;
    return limit_ns > request->due_ns && limit_ns < request->settled_ns ? limit_ns
                                                                        : request->settled_ns;
}

/* Returns when a fault interrupted the request, or else when it was due. A fault can break a
 * request just before its period begins. An upper bound is only about new requests. */
static uint64_t find_phase_ns(const struct question *question,
                              const struct account_request *request)
{
    const struct check_timeline *timeline = question->account.timeline;
    const struct check_period *period = period_at(timeline, request->due_ns);
    if (!period || question->expectation->at_most || progress_has_fault(&question->faults, period))
        return request->due_ns;
    uint64_t decided_ns = find_decision_ns(question, request);
    uint64_t margin_ns = request->is_answered ? 0 : PROGRESS_MARGIN_NS;
    while (++period < timeline->periods + timeline->count &&
           (period->begin_ns <= decided_ns || period->begin_ns - decided_ns < margin_ns))
        if (progress_has_fault(&question->faults, period))
            return period->begin_ns;
    return request->due_ns;
}

/* The requests of watchdogs were not due, and their timeout is shorter, so they never lower a
 * share. They do count toward an upper bound, because an answer to a watchdog is an answer. */
static bool is_concerned(const struct question *question, const struct account_request *request)
{
    const struct experiment_expectation *expectation = question->expectation;
    bool is_extra = request->operation && expectation->clients &&
                    request->operation->client >= expectation->clients;
    return (!is_extra || expectation->at_most) && is_of_part(question, request) &&
           is_on_side_in_phase(question, request, find_phase_ns(question, request));
}

/* ---- whether there was service --------------------------------------------------------------- */

/* A client that merely cannot keep its rate has seen no downtime. Its unsent request then shares
 * the result of the last one of that kind to its node. A refusal must have been about as quick as
 * that. */
static void sample_unsent(struct question *question)
{
    const struct account *account = &question->account;
    uint64_t latest_ns[RULESET_NODES_MAX][2] = {0};
    for (size_t i = 0; i < account->count; i++) {
        const struct account_request *request = &account->requests[i];
        uint32_t client = request->operation ? request->operation->client : request->missed->client;
        question->samples[i].is_frozen = request->is_frozen && !question->expectation->within_ns;
        if (question->samples[i].is_frozen)
            question->samples[i].latency_ns = HISTORY_NEVER;
        if (request->node == ACCOUNT_NO_NODE ||
            client >= (question->expectation->clients ?: EXPERIMENT_CLIENTS_MAX))
            continue;
        uint64_t *own_ns = &latest_ns[request->node][request->kinds == ACCOUNT_WRITES];
        if (request->operation)
            *own_ns = question->samples[i].latency_ns;
        else if (account_is_blocked(request) &&
                 (request->missed->blocked_ns != HISTORY_NEVER ||
                  request->waited_ns / 2 <= *own_ns) &&
                 (!request->is_stuck || question->expectation->within_ns))
            question->samples[i].latency_ns =
                *own_ns > request->waited_ns ? *own_ns : request->waited_ns;
    }
}

enum standbys { STANDBYS_NONE, STANDBYS_POSSIBLE, STANDBYS_PROVEN };

/* Finds out whether only one node, or only the followers, served this kind in the baseline. One
 * refusal there is enough if the nodes took turns for the whole run. Without any, the faults may
 * have broken the other nodes. */
static enum standbys find_standbys(const struct question *question, enum account_kind kind)
{
    const struct check_timeline *timeline = question->account.timeline;
    uint64_t fault_ns = question->faults.exist ? question->faults.begin_ns : HISTORY_NEVER;
    node_set leaders = 0, served = 0, refused = 0, refused_later = 0;
    size_t turns = 0, server = ACCOUNT_NO_NODE;
    struct duty duty;
    duty_find(&question->account, kind, 0, &duty);
    for (size_t i = 0; i < timeline->role_count && timeline->roles[i].at_ns < fault_ns; i++)
        node_set_put(&leaders, timeline->roles[i].node, timeline->roles[i].leads);
    if (duty.refusing && (node_set_count(duty.serving) == 1 || duty.refusing == leaders))
        return STANDBYS_PROVEN;
    for (size_t i = 0; i < question->account.count; i++) {
        const struct account_request *request = &question->account.requests[i];
        const struct check_period *period = period_at(timeline, request->due_ns);
        if (!period || request->node == ACCOUNT_NO_NODE || !account_tests(request, kind))
            continue;
        node_set node = node_set_of(request->node);
        bool is_in_baseline = request->settled_ns < fault_ns;
        if (is_in_baseline && request->is_answered)
            served |= node;
        else if (is_in_baseline)
            refused |= node;
        refused_later |=
            !request->is_answered && request->node != server ? node & period->majority : 0;
        turns += request->is_answered && request->node != server;
        server = request->is_answered ? request->node : server;
    }
    if (node_set_count(duty.serving) > 1 || turns > 2 * timeline->count || !refused_later)
        return STANDBYS_NONE;
    return refused & ~served ? STANDBYS_PROVEN : STANDBYS_POSSIBLE;
}

/* A request that a standby has not served shares the latest result of the node that served last. */
static void sample_standbys(struct question *question, enum account_kind kind)
{
    const struct account *account = &question->account;
    enum standbys standbys = find_standbys(question, kind);
    const struct account_request *server = NULL;
    for (size_t i = 0; standbys && !server && i < account->count; i++)
        if (account->requests[i].is_answered && account_tests(&account->requests[i], kind))
            server = &account->requests[i];
    for (size_t i = 0; server && i < account->count; i++) {
        const struct account_request *request = &account->requests[i];
        const struct check_period *period = period_at(account->timeline, request->due_ns);
        if (!period || !(request->kinds & kind) ||
            (request->missed && !account_is_blocked(request)))
            continue;
        bool is_elsewhere =
            period->partitioned && !is_on_side(question->expectation, request, period);
        bool serves =
            account_tests(request, kind) && question->samples[i].latency_ns != HISTORY_NEVER;
        if (request->node == server->node || (serves && !is_elsewhere))
            server = request;
        else if (!period->faulty || is_on_side(question->expectation, server, period))
            question->samples[i] =
                (struct sample){question->samples[server - account->requests].latency_ns,
                                .is_standby = true, .is_assumed = standbys == STANDBYS_POSSIBLE};
    }
}

static struct question begin_question(const struct checker *checker)
{
    const struct experiment_expectation *expectation = checker->expectation;
    struct account account = account_create(checker->history, checker->timeline, NULL);
    struct question question = {checker, expectation, account,
                                progress_find_faults(checker->timeline),
                                memory_allocate_zeroed(account.count + 1, sizeof(struct sample))};
    for (size_t i = 0; i < account.count; i++) {
        const struct account_request *request = &account.requests[i];
        question.samples[i].latency_ns =
            request->is_answered ? request->operation->return_ns - request->due_ns : HISTORY_NEVER;
    }
    if (expectation->at_most)
        return question;
    sample_unsent(&question);
    if (expectation->side != EXPERIMENT_SIDE_NODE && expectation->part != EXPERIMENT_PART_WRITES)
        sample_standbys(&question, ACCOUNT_READS);
    if (expectation->side != EXPERIMENT_SIDE_NODE && expectation->part != EXPERIMENT_PART_READS)
        sample_standbys(&question, ACCOUNT_WRITES);
    return question;
}

static void end_question(struct question *question)
{
    free(question->samples);
    account_free(&question->account);
}

/* ---- what is left out ------------------------------------------------------------------------ */

static bool is_in_window(const struct question *question, const struct account_request *request,
                         uint64_t decided_ns)
{
    const struct experiment_expectation *expectation = question->expectation;
    const struct check_timeline *timeline = question->account.timeline;
    bool minority = expectation->side == EXPERIMENT_SIDE_MINORITY;
    uint64_t due_ns = request->due_ns;
    if (!fault_policy_of(expectation)->faults_overlap ||
        expectation->phase == EXPERIMENT_PHASE_BEFORE || (expectation->at_most && !minority))
        return true;
    if (request->node == ACCOUNT_NO_NODE)
        return false;
    if (expectation->at_most)
        return progress_window_covers(timeline, request->node, true, due_ns, due_ns);
    return node_set_has(timeline->always_serving, request->node) ||
           progress_window_covers(timeline, request->node, minority,
                                  due_ns > PROGRESS_SETTLING_NS ? due_ns - PROGRESS_SETTLING_NS : 0,
                                  decided_ns == HISTORY_NEVER ? decided_ns
                                                              : decided_ns + PROGRESS_MARGIN_NS);
}

static enum share_treatment treat(const struct question *question,
                                  const struct account_request *request)
{
    static const enum share_treatment unsent[] = {[HISTORY_MISSED_BLOCKED] = SHARE_COUNTED,
                                                  [HISTORY_MISSED_NO_PROGRAM] = SHARE_NO_PROGRAM,
                                                  [HISTORY_MISSED_PROBES_PENDING] =
                                                      SHARE_PROBES_PENDING,
                                                  [HISTORY_MISSED_CLIENT_LATE] = SHARE_CLIENT_LATE,
                                                  [HISTORY_MISSED_LOCK_BUSY] = SHARE_LOCK_BUSY};
    const struct experiment_expectation *expectation = question->expectation;
    uint64_t due_ns = request->due_ns, decided_ns = find_decision_ns(question, request);
    if (!expectation->at_most && request->node != ACCOUNT_NO_NODE &&
        !progress_is_member(question->account.timeline, request->node, due_ns, decided_ns))
        return SHARE_NO_MEMBER;
    if (!expectation->at_most && progress_meets_stall(question->checker, due_ns, decided_ns))
        return SHARE_OVERLOAD;
    if (!is_in_window(question, request, decided_ns))
        return SHARE_OUTSIDE_WINDOW;
    return request->missed ? unsent[request->missed->cause] : SHARE_COUNTED;
}

/* A client's program restarts after a timeout, and probes are skipped while the service hangs. */
static bool is_doubtful(const struct question *question, const struct account_request *request,
                        enum share_treatment treatment)
{
    return treatment == SHARE_NO_PROGRAM ||
           (treatment == SHARE_PROBES_PENDING &&
            request->missed->blocked_ns > (question->expectation->within_ns ?: HISTORY_NEVER - 1));
}

/* ---- counting -------------------------------------------------------------------------------- */

/* For an upper bound, a response after the heal does not count, because it came from the whole
 * cluster rather than from one side. */
static bool is_good(const struct question *question, const struct account_request *request)
{
    const struct check_timeline *timeline = question->account.timeline;
    const struct experiment_expectation *expectation = question->expectation;
    if (!request->is_answered || !expectation->at_most)
        return question->samples[request - question->account.requests].latency_ns <=
               (expectation->within_ns ?: HISTORY_NEVER - 1);
    const struct check_period *period = period_at(timeline, request->due_ns);
    while (period && ++period < timeline->periods + timeline->count &&
           period->begin_ns <= request->operation->return_ns)
        if (!is_on_side_in_phase(question, request, period->begin_ns))
            return false;
    return true;
}

/* Returns whether the request is counted. */
static bool add_request(const struct question *question, const struct account_request *request,
                        struct share *share)
{
    if (!is_concerned(question, request))
        return false;
    enum share_treatment treatment = treat(question, request);
    share->requests[treatment]++;
    share->doubtful += is_doubtful(question, request, treatment);
    share->good_outside_window += treatment == SHARE_OUTSIDE_WINDOW && is_good(question, request);
    if (treatment != SHARE_COUNTED)
        return false;
    const struct sample *sample = &question->samples[request - question->account.requests];
    bool good = is_good(question, request);
    share->good += good;
    share->assumed += good && sample->is_assumed;
    share->frozen += sample->is_frozen && !good;
    share->for_standbys += sample->is_standby;
    share->merely_unsent += good && request->missed && !sample->is_standby;
    share->cut_off +=
        !good && request->node != ACCOUNT_NO_NODE &&
        node_set_has(
            period_at(question->account.timeline, find_phase_ns(question, request))->unreachable,
            request->node);
    if (request->operation && request->node != ACCOUNT_NO_NODE) {
        share->sent++;
        share->asked |= node_set_of(request->node);
    }
    if (!request->is_answered && request->settled_ns != HISTORY_NEVER)
        share->waited_ns += request->settled_ns - request->due_ns;
    return true;
}

struct share share_count(const struct checker *checker)
{
    struct question question = begin_question(checker);
    struct share share = {0};
    for (size_t i = 0; i < question.account.count; i++)
        add_request(&question, &question.account.requests[i], &share);
    end_question(&question);
    return share;
}

/* ---- the verdict ----------------------------------------------------------------------------- */

static bool holds(const struct experiment_expectation *expectation, uint64_t good, uint64_t count)
{
    unsigned __int128 share = (unsigned __int128)good * RANDOM_PPB_ONE;
    unsigned __int128 wanted = (unsigned __int128)count * expectation->share_ppb;
    return expectation->at_most ? share <= wanted : share >= wanted;
}

static double percent(uint64_t part, uint64_t whole)
{
    return 100.0 * (double)part / (double)whole;
}

static void append_count(struct text *out, uint64_t count, const char *what)
{
    if (count)
        text_append(out, "; %" PRIu64 " %s", count, what);
}

static void append_omissions(const struct share *share, struct text *out)
{
    static const char *const reasons[SHARE_TREATMENTS] = {
        [SHARE_OUTSIDE_WINDOW] = "the random faults had not left their side alone",
        [SHARE_NO_MEMBER] = "their node was not a member",
        [SHARE_OVERLOAD] = "the machine was overloaded",
        [SHARE_NO_PROGRAM] = "their client's program was restarting",
        [SHARE_PROBES_PENDING] = "too many probes were in flight to send them",
        [SHARE_CLIENT_LATE] = "Sever's client was too late to send them",
        [SHARE_LOCK_BUSY] = "their client was waiting for a busy lock"};
    append_count(out, share->frozen, "waited for a frozen node, which counts as downtime");
    append_count(out, share->for_standbys, "went to a standby, and got the serving node's result");
    append_count(out, share->merely_unsent,
                 "exceeded the rate that the clients could keep, which is no downtime");
    append_count(out, share->cut_off,
                 "failed because Sever itself cut the clients off from their node");
    for (size_t i = SHARE_COUNTED + 1; i < SHARE_TREATMENTS; i++)
        if (share->requests[i])
            text_append(out, "; %" PRIu64 " left out because %s", share->requests[i], reasons[i]);
    uint64_t good = share->good + share->good_outside_window;
    uint64_t all = share->requests[SHARE_COUNTED] + share->requests[SHARE_OUTSIDE_WINDOW];
    if (share->requests[SHARE_OUTSIDE_WINDOW])
        text_append(out, "; in the whole run, the share was %.2f %% (%" PRIu64 " of %" PRIu64 ")",
                    percent(good, all), good, all);
}

/* Most faults cost a few requests, so the violation is dated by the longest series of requests to
 * one node that have all counted against the expectation. */
static void date_violation(struct checker *checker, const struct question *question)
{
    struct series {
        const struct account_request *first;
        size_t length;
    } nodes[RULESET_NODES_MAX + 1] = {0}, longest = {0};
    for (size_t i = 0; i < question->account.count; i++) {
        const struct account_request *request = &question->account.requests[i];
        struct series *own =
            &nodes[request->node == ACCOUNT_NO_NODE ? RULESET_NODES_MAX : request->node];
        if (!add_request(question, request, &(struct share){0}))
            continue;
        if (is_good(question, request) != checker->expectation->at_most)
            own->length = 0;
        else if (own->length++ == 0)
            own->first = request;
        longest = own->length > longest.length ? *own : longest;
    }
    if (longest.first)
        violation_set_request(checker, longest.first);
}

/* Concludes with the figure, which it frees. */
static void conclude(struct checker *checker, const struct question *question,
                     const struct share *share, struct text *figure)
{
    uint64_t counted = share->requests[SHARE_COUNTED];
    bool has_held = holds(checker->expectation, share->good, counted);
    append_omissions(share, figure);
    if (!has_held)
        date_violation(checker, question);
    if (counted == 0)
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "no operation started on that side and in that phase%s", text_get(figure));
    else if (has_held && !holds(checker->expectation, share->good - share->assumed, counted))
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "only one node served at a time, and the faults began too early to tell "
                         "whether that is normal: %s",
                         text_get(figure));
    else if (has_held == holds(checker->expectation, share->good, counted + share->doubtful))
        checker_conclude(checker, has_held ? CAUSE_NONE : CAUSE_VIOLATION, "%s", text_get(figure));
    else
        checker_untested(checker, CAUSE_EXPERIMENT,
                         "the result depends on %" PRIu64 " requests that were not sent: %s; %s",
                         share->doubtful, text_get(figure),
                         share->requests[SHARE_NO_PROGRAM]
                             ? "make the client's program start faster, or raise 'timeout'"
                             : "raise 'every', or lower 'timeout'");
    text_free(figure);
}

/* Tracks the longest run of unanswered operations within one period. */
struct silence {
    const struct check_period *period; /* NULL if the last operation was answered */
    uint64_t since_ns, longest_ns;
};

static void note_silence(struct silence *silence, const struct check_period *period,
                         uint64_t begun_ns, bool is_answered)
{
    if (silence->period != period)
        silence->since_ns = begun_ns;
    silence->period = is_answered ? NULL : period;
    if (!is_answered && begun_ns - silence->since_ns > silence->longest_ns)
        silence->longest_ns = begun_ns - silence->since_ns;
}

/* The share has as many decimals as the limit, and is rounded towards a violation. It therefore
 * appears to meet the limit only if it does. */
static void write_headline(struct checker *checker, uint64_t good, uint64_t counted)
{
    const struct experiment_expectation *expectation = checker->expectation;
    uint64_t unit_ppb = RANDOM_PPB_ONE / 100;
    while (expectation->share_ppb % unit_ppb)
        unit_ppb /= 10;
    uint64_t whole = RANDOM_PPB_ONE / unit_ppb;
    uint64_t units = (good * whole + (expectation->at_most ? counted - 1 : 0)) / counted;
    snprintf(checker->result->headline, sizeof(checker->result->headline),
             "%.9g%% answered (%.9g%% %s)", percent(units, whole),
             percent(expectation->share_ppb, RANDOM_PPB_ONE),
             expectation->at_most ? "allowed" : "required");
}

void checker_availability(struct checker *checker)
{
    const struct experiment_expectation *expectation = checker->expectation;
    struct question question = begin_question(checker);
    struct share share = {0};
    struct silence silence = {0};
    struct text figure = {0};
    uint64_t unsent = 0;
    for (size_t i = 0; i < question.account.count; i++) {
        const struct account_request *request = &question.account.requests[i];
        if (!add_request(&question, request, &share))
            continue;
        bool good = is_good(&question, request);
        unsent += !request->operation && !good;
        if (!request->operation)
            continue;
        note_silence(&silence, period_at(checker->timeline, request->due_ns), request->due_ns,
                     good);
        if (good == expectation->at_most)
            checker_add_example(checker,
                                (size_t)(request->operation - checker->history->operations));
    }
    uint64_t counted = share.requests[SHARE_COUNTED];
    if (counted)
        text_append(&figure, "%" PRIu64 " of %" PRIu64 " %s", share.good, counted,
                    part_names[expectation->part]);
    if (unsent)
        text_append(&figure,
                    " (%" PRIu64 " of them never started because their client was still waiting)",
                    unsent);
    if (counted)
        text_append(&figure, " were answered: %.2f %% (at %s %.4g %% expected)",
                    percent(share.good, counted), expectation->at_most ? "most" : "least",
                    (double)expectation->share_ppb / 1e7);
    if (silence.longest_ns >= NS_PER_S) /* A shorter gap may be an election or chance. */
        text_append(&figure, "; the longest time without an answer was %.2f s",
                    checker_seconds(silence.longest_ns));
    conclude(checker, &question, &share, &figure);
    if (counted && checker->result->verdict != CHECK_UNKNOWN)
        write_headline(checker, share.good, counted);
    end_question(&question);
}

void checker_latency(struct checker *checker)
{
    const struct experiment_expectation *expectation = checker->expectation;
    struct question question = begin_question(checker);
    struct share share = {0};
    struct text figure = {0};
    uint64_t *latencies = memory_allocate_zeroed(question.account.count + 1, sizeof(*latencies));
    size_t count = 0;
    for (size_t i = 0; i < question.account.count; i++)
        if (add_request(&question, &question.account.requests[i], &share))
            latencies[count++] = question.samples[i].latency_ns;
    qsort(latencies, count, sizeof(*latencies), sorted_compare_uint64);
    size_t rank = /* of the requested percentile */
        (size_t)(((unsigned __int128)count * expectation->share_ppb + RANDOM_PPB_ONE - 1) /
                 RANDOM_PPB_ONE);
    uint64_t last_ns = rank ? latencies[rank - 1] : 0;
    size_t slower = 0, unanswered = 0;
    for (size_t i = 0; i < count; i++) {
        unanswered += latencies[i] == HISTORY_NEVER;
        slower += latencies[i] != HISTORY_NEVER && latencies[i] > expectation->within_ns;
    }
    if (count)
        text_append(&figure, "%.2f %% of %zu %s were answered in %.7g ms; ",
                    percent(share.good, count), count, part_names[expectation->part],
                    (double)expectation->within_ns / 1e6);
    if (last_ns == HISTORY_NEVER)
        text_append(&figure, "%zu %s slower, and %zu got no answer", slower,
                    slower == 1 ? "was" : "were", unanswered);
    else if (count)
        text_append(&figure, "%.4g %% took up to %.*g ms", (double)expectation->share_ppb / 1e7,
                    last_ns < 999 * NS_PER_MS ? 3 : 7, (double)last_ns / 1e6);
    conclude(checker, &question, &share, &figure);
    free(latencies);
    end_question(&question);
}
