#include "chaos/check/liveness/service.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/check/liveness/progress.h"
#include "proxy/base/array.h"

void service_set_nodes(struct service *service, node_set nodes)
{
    service->nodes = nodes;
    service->least = node_set_count(nodes & service->duty->serving) ?: nodes != 0;
    service->most = node_set_count(nodes & ~service->duty->refusing) ?: service->least;
}

/* ---- from nodes to servers ------------------------------------------------------------------- */

struct place {
    struct server server;
    size_t served; /* This many requests lead up to its last success. */
    uint64_t served_ns;
};

/* Since the last success, the failures of other nodes were only those of standbys. The successor
 * may also have been ready from its own last failure on. */
static void take_over(struct place *place, size_t node)
{
    struct server *server = &place->server;
    size_t kept = place->served, end = kept;
    for (size_t i = kept; i < server->count; i++) {
        const struct account_request *request = server->requests[i];
        if (request->node == node || request->node == server->node)
            server->requests[kept++] = request;
        end = request->node == node ? kept : end;
    }
    server->count = end;
    server->node = node;
}

/* A node without a place competes for the one that has not served for the longest time. */
static void assign(struct place *places, size_t count, const struct account_request *request)
{
    struct place *place = places;
    for (size_t i = 1; i < count && place->server.node != request->node; i++)
        if (places[i].server.node == request->node || places[i].served_ns < place->served_ns)
            place = &places[i];
    struct server *server = &place->server;
    bool is_vacant = !place->served || (server->count > place->served &&
                                        server->requests[server->count - 1]->operation);
    if (request->is_answered)
        take_over(place, request->node);
    else if (server->node != request->node && (!is_vacant || !request->operation))
        return;
    ARRAY_PUSH(server->requests, server->count, server->capacity, request);
    place->served = request->is_answered ? server->count : place->served;
    place->served_ns = request->is_answered ? request->due_ns : place->served_ns;
}

/* A request from before the heal matters if it still hangs at the deadline. The next fault may have
 * hit one that was sent shortly before it. */
static bool belongs(const struct quiet_time *quiet, const struct account_request *request)
{
    if (request->due_ns < quiet->healed_ns)
        return !request->is_answered && request->settled_ns > quiet->healed_ns + quiet->allowed_ns;
    return quiet->is_final || request->settled_ns <= quiet->end_ns ||
           request->due_ns + quiet->allowed_ns / 2 <= quiet->end_ns;
}

/* The nodes that served before the faults have the places at first. */
static void fill_places(const struct service *service, const struct quiet_time *quiet,
                        struct place *places, size_t count)
{
    const struct account *account = service->account;
    const struct duty *duty = service->duty;
    node_set left = service->nodes;
    for (size_t i = 0; i < count; i++) {
        places[i] = (struct place){.server.has_other_kinds = service->has_other_kinds};
        places[i].server.node = node_set_first(left & duty->serving ?: left & ~duty->refusing ?: left);
        left &= ~node_set_of(places[i].server.node);
    }
    size_t end = quiet->is_final ? account->count : account_find(account, quiet->end_ns);
    for (size_t i = quiet->is_final ? 0 : account_find(account, quiet->healed_ns); i < end; i++) {
        const struct account_request *request = &account->requests[i];
        bool is_to_server =
            request->node != ACCOUNT_NO_NODE && node_set_has(service->nodes, request->node);
        bool is_of_kind =
            request->is_held ? request->kinds & duty->kind : account_tests(request, duty->kind);
        if (is_to_server && is_of_kind && belongs(quiet, request))
            assign(places, count, request);
    }
    for (size_t i = 0; i < count && !quiet->only_end; i++)
        places[i].server.usual_ns = account_find_usual_latency_ns(account, places[i].server.node);
}

/* ---- the words ------------------------------------------------------------------------------- */

static const char *advise_on_unfinished(const struct check_audit *audit)
{
    if (audit && audit->service_is_expected && audit->service == CHECK_SERVICE_LOST)
        return "the audit then found a lasting outage, so see the result of 'serves again'";
    return "make the 'duration' longer, or send more often";
}

static void describe(const struct service *service, const struct quiet_time *quiet,
                     const struct outage *outage, size_t node, bool may_move, char *summary)
{
    static const char advice[] = "raise the workload's 'rate' or shorten its 'timeout'";
    const struct check_usual *usual = &service->duty->rates[node];
    const char *name = service->account->timeline->nodes[node];
    bool writes = service->duty->kind == ACCOUNT_WRITES, reads = service->has_other_kinds;
    const char *noun = writes ? "write" : reads ? "read" : "operation";
    const char *served = writes ? "acknowledged writes" : reads ? "served reads" : "served";
    double allowed = checker_seconds(quiet->allowed_ns);
    double from = checker_seconds(outage->from_ns - quiet->healed_ns);
    double length = checker_seconds(outage->until_ns - outage->from_ns);
    struct text out = {0};
    if (outage->kind == OUTAGE_TOTAL) {
        text_append(&out, "%s %s in the %.2f s after %s", name,
                    writes  ? "acknowledged no write"
                    : reads ? "served no read"
                            : "served nothing",
                    length, quiet->name);
    } else if (outage->kind == OUTAGE_LATE) {
        text_append(&out, "%s %s again %.2f s after %s", name, served, length, quiet->name);
    } else if (outage->kind == OUTAGE_RELAPSE) {
        text_append(&out, "%s %s again, but then stopped for %.2f s, beginning %.2f s after %s",
                    name, served, length, from, quiet->name);
    } else if (outage_is_violation(outage)) {
        text_append(&out, "%s answered only %" PRIu64 " of %" PRIu64 " %ss that were due", name,
                    outage->answered, outage->answered + outage->failed, noun);
        if (usual->answered)
            text_append(&out, " (%" PRIu64 " of %" PRIu64 " before the faults)", usual->answered,
                        usual->answered + usual->failed + usual->blocked);
        text_append(&out, " from %.2f s to %.2f s after %s%s", from, from + length, quiet->name,
                    outage->is_open && quiet->is_final ? ", and was not healthy at the end" : "");
    } else if (outage->kind == OUTAGE_UNFINISHED) {
        text_append(&out,
                    "%s had not recovered when its last %s was sent, before the %.3g s ran out; %s",
                    name, noun, allowed, advise_on_unfinished(service->account->timeline->audit));
    } else if (outage->kind == OUTAGE_NOT_ASKED) {
        text_append(&out, "no %s was sent to %s after the heal; give every node a client, %s", noun,
                    may_move ? "the cluster" : name, advice);
    } else {
        text_append(&out,
                    "no %s succeeded on %s for %.2f s, but too few were sent to blame it; give "
                    "every node a client, %s",
                    noun, name, length, advice);
    }
    if (outage_is_violation(outage) && outage->kind != OUTAGE_TOTAL && !quiet->only_end)
        text_append(&out, " (%.3g s allowed)", allowed);
    if (outage_is_violation(outage) && may_move && !outage->answered)
        text_append(&out, ", and no other node took over in time");
    snprintf(summary, CHECK_SHORTFALL_TEXT_MAX, "%s", text_get(&out));
    text_free(&out);
}

/* ---- the baseline ---------------------------------------------------------------------------- */

/* A node may be worse than its peers. The strict view takes one series of failures for bad luck,
 * and the lenient one allows for good luck. */
static struct usual find_usual(const struct duty *duty, size_t node, bool is_pace, bool is_strict)
{
    const struct check_usual *samples[] = {&duty->total, &duty->rates[node]};
    struct usual usual = {.is_pace = is_pace, .share = -1};
    for (size_t i = 0; i < 2; i++) {
        double share = check_usual_share(samples[i], is_pace);
        double requests = (double)samples[i]->answered / (1 - share) + 1;
        if (is_strict && !is_pace)
            share -= share / (double)(samples[i]->bursts ?: 1);
        if (share > usual.share)
            usual = (struct usual){share, is_strict ? 0 : requests, is_pace};
    }
    /* The failures of each kind have their own baseline, so only total outages count here. */
    return duty->kind == ACCOUNT_ANY ? (struct usual){1, 0, is_pace} : usual;
}

/* Returns the lowest usual share of failures with which the server has had no outage. */
static double find_excuse(const struct service *service, const struct quiet_time *quiet,
                          const struct server *server, bool is_pace)
{
    enum { HALVINGS = 9 };
    double low = 0, high = 1;
    for (size_t i = 0; i < HALVINGS; i++) {
        struct usual usual = {(low + high) / 2, 0, is_pace};
        struct outage outage = outage_find(service->checker, quiet, server, usual);
        if (outage_is_violation(&outage))
            low = usual.share;
        else
            high = usual.share;
    }
    return high;
}

/* Notes when the server first succeeded, and which nodes the audit should ask again. */
static void note_progress(const struct service *service, const struct outage *strict, size_t node,
                          struct service_finding *finding)
{
    if (strict->is_open) {
        bool has_stopped = !strict->answered && strict->kind != OUTAGE_NOT_ASKED;
        bool needs_successor = finding->may_move && has_stopped;
        finding->pending |= needs_successor ? service->nodes : node_set_of(node);
        finding->is_intermittent |= strict->answered || strict->kind == OUTAGE_SUSPECTED;
    }
    if (strict->first_ns != HISTORY_NEVER && strict->first_ns >= finding->slowest_ns) {
        finding->slowest_ns = strict->first_ns;
        finding->slowest = node;
    }
}

static bool is_worse(const struct outage *outage, const struct outage *other)
{
    if (outage->kind == other->kind)
        return outage->until_ns > other->until_ns;
    return outage->kind > other->kind;
}

/* A missed default deadline is only a warning, and an earlier heal matters only if it fails. */
static bool deserves_control_run(const struct service *service, const struct quiet_time *quiet,
                                 const struct outage *strict, bool is_pace)
{
    bool has_default_deadline =
        !quiet->only_end && service->checker->expectation->has_default_deadline;
    bool stays_slow = is_pace && quiet->is_final;
    if (has_default_deadline && !stays_slow)
        return false;
    return quiet->is_final || outage_is_violation(strict);
}

static void add_shortfall(const struct service *service, const struct quiet_time *quiet,
                          const struct server *server, const struct outage *strict, bool is_pace,
                          const struct service_finding *finding,
                          struct check_shortfalls *shortfalls)
{
    size_t node = server->node;
    /* In a control run, the only server may be a node that the survivors had to replace here. */
    node_set replaced = finding->servers == 1 ? progress_find_lost(service->account->timeline) : 0;
    struct check_shortfall shortfall = {
        .writes = service->duty->kind == ACCOUNT_WRITES,
        .is_pace = is_pace,
        .is_violation = outage_is_violation(strict),
        .candidates = service->nodes | replaced,
        .servers = finding->servers > service->least ? finding->servers : 0,
        .node = node,
        .from_ns = strict->from_ns,
        .excuse = outage_is_violation(strict) ? find_excuse(service, quiet, server, is_pace) : 1};
    snprintf(shortfall.probe, sizeof(shortfall.probe), "%s", service->probe);
    describe(service, quiet, strict, node, finding->may_move, shortfall.summary);
    size_t length = strlen(shortfall.summary);
    if (*service->probe)
        snprintf(shortfall.summary + length, sizeof(shortfall.summary) - length, " (probe %s)",
                 service->probe);
    if (!shortfalls->count) {
        memcpy(shortfalls->summary, shortfall.summary, sizeof(shortfall.summary));
        shortfalls->at_ns = strict->from_ns;
        shortfalls->node = node;
    }
    check_shortfalls_add(shortfalls, &shortfall);
}

/* Returns whether the server has had an outage in the strict view. That outage is confirmed if the
 * lenient view shows it too. Otherwise it is a shortfall, which only a control run can confirm. */
static bool examine(const struct service *service, const struct quiet_time *quiet,
                    const struct server *server, bool is_pace, struct service_finding *finding,
                    struct check_shortfalls *shortfalls)
{
    const struct checker *checker = service->checker;
    const struct duty *duty = service->duty;
    size_t node = server->node;
    bool may_owe_nothing = finding->servers > service->least;
    struct outage strict =
        outage_find(checker, quiet, server, find_usual(duty, node, is_pace, true));
    struct outage lenient = {0};
    if (strict.kind != OUTAGE_NONE && !may_owe_nothing)
        lenient = outage_find(checker, quiet, server, find_usual(duty, node, is_pace, false));
    note_progress(service, &strict, node, finding);
    /* A node that may owe nothing is no reason to doubt the recovery, if a control run clears
     * it. */
    bool has_outage =
        outage_is_violation(&strict) || (may_owe_nothing && strict.kind > OUTAGE_SUSPECTED);
    bool is_unconfirmed = has_outage && !outage_is_violation(&lenient);
    if (is_unconfirmed) {
        if (shortfalls && deserves_control_run(service, quiet, &strict, is_pace))
            add_shortfall(service, quiet, server, &strict, is_pace, finding, shortfalls);
    } else if (lenient.kind > OUTAGE_SUSPECTED && is_worse(&lenient, &finding->outage)) {
        finding->outage = lenient;
        finding->node = node;
        describe(service, quiet, &lenient, node, finding->may_move, finding->summary);
    }
    return has_outage;
}

/* Tries ever fewer servers, until they show no outage or the baseline demands that many. */
struct service_finding service_find_outages(const struct service *service,
                                            const struct quiet_time *quiet,
                                            struct check_shortfalls *shortfalls)
{
    struct service_finding finding = {.kind = service->duty->kind};
    struct place places[EXPERIMENT_NODES_MAX];
    bool has_outage = true;
    for (size_t count = service->most; has_outage && count && count >= service->least; count--) {
        finding.servers = count;
        finding.may_move = count < node_set_count(service->nodes);
        finding.slowest_ns = 0;
        has_outage = false;
        fill_places(service, quiet, places, count);
        for (size_t i = 0; i < count; i++) {
            has_outage |= examine(service, quiet, &places[i].server, false, &finding, shortfalls);
            has_outage |= examine(service, quiet, &places[i].server, true, &finding, shortfalls);
            free(places[i].server.requests);
        }
    }
    return finding;
}
