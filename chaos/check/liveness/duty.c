#include "chaos/check/liveness/duty.h"

#include "chaos/check/liveness/progress.h"

/* Fewer failures may be chance, unless the node's role explains them. */
enum { REFUSALS_MIN = 3 };

/* The roles at the end of the baseline. */
struct roles {
    node_set leaders, followers;
};

static struct roles find_roles(const struct check_timeline *timeline, uint64_t until_ns)
{
    struct roles roles = {0};
    for (size_t i = 0; i < timeline->role_count && timeline->roles[i].at_ns < until_ns; i++) {
        const struct check_role *role = &timeline->roles[i];
        node_set_put(&roles.leaders, role->node, role->leads);
        node_set_put(&roles.followers, role->node, !role->leads);
    }
    return roles;
}

/* Follows a duty that moves between nodes during the baseline. */
struct succession {
    size_t failures[EXPERIMENT_NODES_MAX]; /* These count from each node's last success. */
    node_set overtaken; /* Since their last success, another node had its first. */
    node_set relieved;  /* Since their last success, another node has ended a series of refusals. */
};

/* `serving` has the nodes that have served before this request. */
static void follow_duty(struct succession *succession, node_set serving,
                        const struct account_request *request)
{
    size_t node = request->node;
    if (!request->is_answered) {
        succession->failures[node]++;
        return;
    }
    if (!node_set_has(serving, node))
        succession->overtaken = serving;
    if (succession->failures[node] >= REFUSALS_MIN)
        succession->relieved = serving;
    succession->overtaken &= ~node_set_of(node);
    succession->relieved &= ~node_set_of(node);
    succession->failures[node] = 0;
}

static node_set find_former_servers(const struct succession *succession)
{
    node_set former = 0;
    for (node_set left = succession->overtaken | succession->relieved; left; left &= left - 1) {
        size_t node = node_set_first(left);
        size_t needed = node_set_has(succession->overtaken, node) ? 1 : REFUSALS_MIN;
        node_set_put(&former, node, succession->failures[node] >= needed);
    }
    return former;
}

/* A failure shows that a node refuses the service only once another node has provided it. A fault
 * can take effect just before its period begins, so the last failures show nothing. */
static void measure(const struct account *account, const struct roles *roles, uint64_t until_ns,
                    struct duty *duty)
{
    struct succession succession = {0};
    size_t end = account_find(account, until_ns);
    for (size_t i = account_find(account, account_find_baseline_ns(account)); i < end; i++) {
        const struct account_request *request = &account->requests[i];
        size_t node = request->node;
        if (node == ACCOUNT_NO_NODE || request->settled_ns >= until_ns ||
            (!request->is_answered && until_ns - request->settled_ns <= PROGRESS_MARGIN_NS))
            continue;
        struct check_usual *usual = &duty->rates[node];
        if (request->kinds & duty->kind && node_set_has(duty->serving, node)) {
            usual->blocked += request->is_held;
            usual->stuck += request->is_stuck;
        }
        if (!account_tests(request, duty->kind))
            continue;
        duty->has_timeouts |= request->operation->timed_out;
        follow_duty(&succession, duty->serving, request);
        if (request->is_answered || node_set_has(duty->serving, node)) {
            duty->serving |= node_set_of(node);
            usual->answered += request->is_answered;
            usual->failed += !request->is_answered;
            usual->bursts += succession.failures[node] == 1;
        } else if (duty->serving) {
            bool is_follower =
                node_set_has(roles->followers, node) && duty->serving == roles->leaders;
            node_set_put(&duty->refusing, node,
                         ++duty->refusals[node] >= (is_follower ? 1 : REFUSALS_MIN));
        }
    }
    duty->refusing &= ~duty->serving;
    duty->serving &= ~find_former_servers(&succession);
    for (node_set left = duty->serving; left; left &= left - 1)
        check_usual_add(&duty->total, &duty->rates[node_set_first(left)]);
}

static void follow_peers(node_set peers, struct duty *duty)
{
    bool some_serve = peers & duty->serving, some_refuse = peers & duty->refusing;
    if (some_serve && !some_refuse)
        duty->serving |= peers;
    if (some_refuse && !some_serve)
        duty->refusing |= peers;
}

void duty_find(const struct account *account, enum account_kind kind, node_set answered,
               struct duty *duty)
{
    const struct check_timeline *timeline = account->timeline;
    struct progress_faults faults = progress_find_faults(timeline);
    uint64_t until_ns = faults.exist ? faults.begin_ns : HISTORY_NEVER;
    struct roles roles = find_roles(timeline, until_ns);
    *duty = (struct duty){.kind = kind, .serving = answered};
    for (size_t i = 0; i < account->count; i++)
        if (account->requests[i].node != ACCOUNT_NO_NODE &&
            account_tests(&account->requests[i], kind))
            duty->asked |= node_set_of(account->requests[i].node);
    measure(account, &roles, until_ns, duty);
    if (timeline->servers == CHECK_ALL_SERVE)
        duty->serving = node_set_all(timeline->node_count) & ~duty->refusing;
    if (timeline->servers == CHECK_LEADER_WRITES && kind == ACCOUNT_WRITES) {
        duty->refusing |= roles.followers & ~duty->serving;
        duty->serving |= roles.leaders & ~duty->refusing;
    }
    follow_peers(roles.followers, duty);
}

/* A node that has not reported a role since its start may have any. */
static bool owes(const struct check_timeline *timeline, const struct duty *duty,
                 struct roles before, const struct account_request *request, uint64_t from_ns)
{
    node_set peers = before.leaders | before.followers;
    bool is_known = false;
    for (size_t i = 0; i < timeline->role_span_count; i++) {
        const struct check_role_span *span = &timeline->role_spans[i];
        if (span->node == request->node && span->end_ns >= from_ns &&
            span->begin_ns <= request->due_ns + (is_known ? 0 : NS_PER_S)) {
            peers = span->leads ? before.leaders : before.followers;
            is_known = true;
        }
    }
    if (!node_set_has(before.leaders | before.followers, request->node))
        peers = duty->refusing || node_set_count(duty->serving) < 2 ? duty->asked : duty->serving;
    return peers && !(peers & ~duty->serving);
}

/* Without roles, a node that no other ever replaces must serve again itself. */
static bool is_replaced(const struct account *account, const struct duty *duty, node_set ignored,
                        uint64_t from_ns)
{
    for (size_t i = account_find(account, from_ns); i < account->count; i++) {
        const struct account_request *request = &account->requests[i];
        if (request->is_answered && request->node != ACCOUNT_NO_NODE &&
            !node_set_has(ignored, request->node) && account_tests(request, duty->kind))
            return true;
    }
    return false;
}

/* A standby may refuse a request, but it must not hang, unless nodes did so in the baseline too. */
uint64_t duty_find_return_ns(const struct account *account, const struct duty *duty, size_t node,
                             uint64_t from_ns, uint64_t until_ns)
{
    uint64_t fault_ns = progress_find_faults(account->timeline).begin_ns, failed_ns = 0;
    struct roles before = find_roles(account->timeline, fault_ns);
    bool must_serve = node_set_has(duty->serving, node) &&
                      !is_replaced(account, duty, before.leaders ? 0 : node_set_of(node), from_ns);
    bool may_hang = !duty->refusing || duty->has_timeouts;
    size_t failures = 0, end = account_find(account, until_ns);
    for (size_t i = account_find(account, from_ns); i < end; i++) {
        const struct account_request *request = &account->requests[i];
        if (request->node != node || !account_tests(request, duty->kind))
            continue;
        if (request->is_answered ||
            (!must_serve && !owes(account->timeline, duty, before, request, from_ns) &&
             (may_hang || !request->operation->timed_out))) {
            until_ns = request->settled_ns;
            break;
        }
        failures++;
        failed_ns = request->settled_ns;
    }
    if (failures < REFUSALS_MIN)
        return 0;
    return until_ns == HISTORY_NEVER || until_ns < failed_ns ? until_ns : failed_ns;
}
