/* The nemesis sees the command and its services as a cluster whose nodes always run. One nemesis
 * plays the options as a timeline. Another one draws random faults. It needs to know how long a run
 * is, and the command's length is unknown, so it plays rounds until the command ends. */
#include "chaos/with/faults.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/rules.h"
#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/terminal/terminal.h"
#include "chaos/with/effects.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"
#include "proxy/clock/clock_page.h"
#include "proxy/fault/type.h"
#include "proxy/wire/codec.h"

#define INTERVAL_NS (500 * NS_PER_MS)
enum { BURST_MS_MIN = 2000, BURST_MS_MAX = 6000, COUNTER_LAG_MS = 250 };

static const char traffic_advice[] =
    "Check that the command uses the service over the network while the fault is active, and "
    "that the service is up.";

struct with_faults {
    const struct with_plan *plan;
    struct with_daemon *daemon;
    const struct with_command *command;
    bool has_lab;
    struct with_effects effects;
    uint64_t start_ns, limit_check_ns;
    char nodes[2 + WITH_SERVICES_MAX][RULESET_NAME_MAX]; /* the command, the services and DNS */
    struct experiment_step steps[WITH_FAULTS_MAX];
    struct experiment timeline, round;
    struct nemesis *scripted, *random;
    uint64_t round_count;
    size_t random_count, random_effective;
    unsigned usable_kinds, effective_kinds;
};

/* ---- the cluster ----------------------------------------------------------------------------- */

static uint64_t now(void *context)
{
    (void)context;
    return monotonic_now_ns();
}

static enum cluster_node_state state(void *context, size_t node)
{
    (void)context;
    (void)node;
    return CLUSTER_RUNNING;
}

[[nodiscard]]
static int check(void *context, struct error *error)
{
    struct with_faults *faults = context;
    if (monotonic_now_ns() >= faults->limit_check_ns) {
        faults->limit_check_ns = monotonic_now_ns() + NS_PER_S;
        with_daemon_name_limit(faults->daemon);
    }
    return with_daemon_check(faults->daemon, error);
}

/* Returns the option that made the rule, or NULL for a random fault. */
static const struct with_fault *find_option(const struct with_faults *faults,
                                            const struct cluster_rule *rule)
{
    for (size_t i = 0; i < faults->timeline.step_count; i++)
        if (strcmp(faults->steps[i].name, rule->name) == 0)
            return &faults->plan->faults[i];
    return NULL;
}

[[nodiscard]]
static int change_network(void *context, const struct cluster_change *change, struct error *error)
{
    struct with_faults *faults = context;
    for (size_t i = 0; i < change->added_count; i++) {
        struct cluster_rule *rule = change->added[i];
        rule->is_strict = true;
        with_effects_begin_fault(&faults->effects, rule, find_option(faults, rule));
    }
    return rules_change(faults->daemon->client, change, error);
}

[[nodiscard]]
static int measure(void *context, struct cluster_rule *rule, struct text *evidence,
                   struct error *error)
{
    struct with_faults *faults = context;
    bool on_routes =
        !faults->has_lab || (rule->fault_count && ruleset_fault_follows_handover(&rule->faults[0]));
    return with_effects_measure(&faults->effects, on_routes, rule, evidence, error);
}

[[nodiscard]]
static int set_clock(void *context, size_t node, const struct clock_rule *rule, struct error *error)
{
    const struct with_faults *faults = context;
    json_t *body = wire_encode_clock(&(struct ruleset_clock){.rule = *rule});
    (void)node; /* Only the command has clock steps. */
    json_object_del(body, "node");
    return with_daemon_send(faults->daemon, "PUT", "/v1/clocks/" WITH_APP, body, NULL, error);
}

/* Before the start there is no process to inspect, but the program's file has been checked. */
static bool uses_clock(void *context, size_t node, const struct experiment_step *step, bool first,
                       struct text *evidence)
{
    const struct with_command *command = ((struct with_faults *)context)->command;
    const char *page = getenv(CLOCK_PAGE_ENVIRONMENT);
    bool all = cluster_descendants_read_clock(command->guard, page, &step->except, evidence);
    (void)node, (void)first;
    if (evidence->length == 0)
        text_append(evidence, "the command was started under this clock");
    return all;
}

static double seconds_since_start(const struct with_faults *faults)
{
    return (double)(monotonic_now_ns() - faults->start_ns) / NS_PER_S;
}

static bool breaks_connections(unsigned kinds)
{
    return kinds & experiment_nemesis_kinds_needing(NEMESIS_NEEDS_CONNECTIONS);
}

/* Random faults are printed at once, so that they appear among the tests that they affect. */
static void print_random_step(void *context, const struct nemesis_record *record)
{
    enum nemesis_kind kind = experiment_nemesis_kind_of(record->step);
    char label[RULESET_NAME_MAX] = "";
    if (breaks_connections(1U << kind)) /* These kinds share one type of fault. */
        snprintf(label, sizeof(label), "%s ", experiment_nemesis_kind_name(kind));
    if (!record->is_automatic)
        terminal_print_line(stderr, "sever: at %.1f s, for %.1f s: %s%s",
                            seconds_since_start(context), (double)record->step->for_ns / NS_PER_S,
                            label, record->step->text);
}

static uint64_t round_seed(const struct with_faults *faults)
{
    return random_key_fold(faults->plan->seed, faults->round_count);
}

static struct nemesis *create_nemesis(struct with_faults *faults, struct experiment *experiment)
{
    static const struct cluster_operations operations = {.now = now,
                                                         .state = state,
                                                         .check = check,
                                                         .change_network = change_network,
                                                         .measure = measure,
                                                         .set_clock = set_clock,
                                                         .uses_clock = uses_clock};
    experiment->cluster.nodes = faults->nodes;
    experiment->cluster.node_count = 1 + faults->plan->service_count;
    experiment->cluster.node_count += faults->plan->has_dns && !experiment->nemesis.is_random;
    return nemesis_create(&(struct nemesis_setup){
        .experiment = experiment,
        .cluster = {.operations = &operations, .context = faults},
        .seed = round_seed(faults),
        .start_ns = monotonic_now_ns(),
        .events = {faults, .on_step = experiment->nemesis.is_random ? print_random_step : NULL}});
}

/* ---- the timeline ---------------------------------------------------------------------------- */

static void add_group(const struct with_faults *faults, struct experiment_step *step,
                      const char *name)
{
    struct experiment_group group = {0};
    for (size_t i = 0; i <= faults->plan->service_count + 1; i++) {
        struct experiment_selector member = {.kind = EXPERIMENT_NODE_NAMED};
        memcpy(member.name, faults->nodes[i], sizeof(member.name));
        if (name[0] ? strcmp(name, member.name) == 0 : i > 0 && i <= faults->plan->service_count)
            ARRAY_APPEND(group.members, group.count, member);
    }
    ARRAY_APPEND(step->groups, step->group_count, group);
}

/* Only severd can check everything, such as a filter. It must do so before the command starts. */
[[nodiscard]]
static int try_fault(struct with_daemon *daemon, const struct with_fault *fault,
                     struct error *error)
{
    int code = 0;
    if (fault->table)
        code = wire_client_request(daemon->client, "POST", "/v1/tables", fault->table, NULL, error);
    if (code == 0)
        code = wire_client_request(daemon->client, "POST", "/v1/faults", fault->body, NULL, error);
    return code < 0 ? code : with_daemon_send(daemon, "DELETE", "/v1/faults", NULL, NULL, error);
}

/* Returns why the fault cannot work on this machine's routes, or NULL. */
static const char *check_routes(struct with_daemon *daemon, const struct ruleset_fault *fault)
{
    json_t *status = NULL;
    if (fault->type == RULESET_LOSS)
        (void)with_daemon_send(daemon, "GET", "/v1/status", NULL, &status, &(struct error){0});
    json_t *loss = json_object_get(json_object_get(status, "mechanisms"), "loss");
    bool lacks_filters = json_is_false(json_object_get(loss, "tcp"));
    json_decref(status);
    return lacks_filters ? "packet loss on routes needs socket filters, which this kernel allows "
                           "only with CAP_NET_ADMIN: use a lab, or run as root"
                         : cluster_fault_useless(EXPERIMENT_ROUTES, fault);
}

/* Returns why the fault cannot work on this service, or NULL. */
static const char *check_service(const struct with_faults *faults,
                                 const struct with_service *service,
                                 const struct with_fault *option, const struct ruleset_fault *fault)
{
    const struct fault_type *type = fault_type_of(fault->type);
    if (service->is_udp && !type->on_datagrams && !type->on_packets)
        return "this fault acts on TCP, but the service uses UDP";
    if (faults->has_lab || (service->is_udp && type->on_datagrams))
        return NULL;
    if (type->of_connections && option->direction == RULESET_DOWNSTREAM)
        return "on routes, this fault acts only in the direction from the command to a service";
    return check_routes(faults->daemon, fault);
}

/* A fault for all services must be able to work on at least one. */
[[nodiscard]]
static int check_target(const struct with_faults *faults, const struct with_fault *option,
                        const struct ruleset_fault *fault, struct error *error)
{
    const struct fault_type *type = fault_type_of(fault->type);
    const char *why = NULL;
    for (size_t i = 0; i < faults->plan->service_count; i++) {
        const struct with_service *service = &faults->plan->services[i];
        if ((!option->service[0] || strcmp(option->service, service->name) == 0) &&
            !(why = check_service(faults, service, option, fault)))
            return 0;
    }
    if (strcmp(option->service, WITH_DNS) == 0 && faults->plan->has_dns && !type->on_datagrams &&
        !type->on_packets)
        why = "this fault acts on TCP, but DNS queries use UDP; give it a service as its target";
    return why ? error_set(error, -EOPNOTSUPP, "%s", why) : 0;
}

[[nodiscard]]
static int add_step(struct with_faults *faults, const struct with_fault *fault, struct error *error)
{
    assert(fault == &faults->plan->faults[faults->timeline.step_count]);
    struct experiment_step *step = &faults->steps[faults->timeline.step_count++];
    bool inwards = fault->direction == RULESET_DOWNSTREAM;
    *step = (struct experiment_step){.at_ns = fault->at_ns,
                                     .for_ns = fault->for_ns,
                                     .action = fault->body ? EXPERIMENT_FAULT : EXPERIMENT_CUT,
                                     .text = memory_copy_text(fault->text),
                                     .both_ways = fault->direction == RULESET_BOTH};
    snprintf(step->name, sizeof(step->name), "option-%zu", faults->timeline.step_count);
    add_group(faults, step, inwards ? fault->service : WITH_APP);
    if (fault->is_clock) {
        step->action = EXPERIMENT_CLOCK;
        step->clock = fault->clock;
        step->except = fault->except;
        return 0;
    }
    add_group(faults, step, inwards ? WITH_APP : fault->service);
    int code = fault->body ? try_fault(faults->daemon, fault, error) : 0;
    if (code == 0 && fault->body)
        code = wire_decode_fault(fault->body, NULL, &step->fault, error);
    if (code == 0 && fault->body)
        code = check_target(faults, fault, &step->fault, error);
    if (code == 0 && !faults->has_lab && strcmp(fault->service, WITH_DNS) == 0)
        code =
            error_set(error, -EOPNOTSUPP, "DNS queries do not cross routes, so this needs a lab");
    if (code < 0)
        snprintf(error->place, sizeof(error->place), "%s", fault->text);
    return code;
}

[[nodiscard]]
static int check_kind(const void *context, const struct experiment_step *step, struct error *error)
{
    const struct with_fault everywhere = {.direction = RULESET_BOTH};
    int code = step_has_link_fault(step->action)
                   ? check_target(context, &everywhere, &step->fault, error)
                   : 0;
    if (code < 0)
        snprintf(error->place, sizeof(error->place), "--nemesis %s", step->text);
    return code;
}

/* Leaves out the kinds that can work on no service, or refuses them if the user has listed them. */
[[nodiscard]]
static int choose_kinds(struct with_faults *faults, struct error *error)
{
    struct experiment_nemesis *nemesis = &faults->round.nemesis;
    nemesis->kinds = faults->plan->random_kinds;
    nemesis->kinds_are_listed = faults->plan->needs_every_kind;
    int code = experiment_nemesis_check_kinds(&faults->round, check_kind, faults, error);
    faults->usable_kinds = nemesis->kinds;
    return code;
}

int with_faults_create(const struct with_plan *plan, struct with_daemon *daemon,
                       const struct with_command *command, const struct with_path *path,
                       struct with_faults **out, struct error *error)
{
    struct with_faults *faults = *out = memory_allocate_zeroed(1, sizeof(*faults));
    int code = 0;
    faults->plan = plan;
    faults->daemon = daemon;
    faults->command = command;
    faults->has_lab = path->node != 0;
    faults->effects.plan = plan;
    faults->effects.daemon = daemon;
    faults->effects.path = path;
    snprintf(faults->nodes[0], RULESET_NAME_MAX, WITH_APP);
    for (size_t i = 0; i < plan->service_count; i++)
        memcpy(faults->nodes[1 + i], plan->services[i].name, RULESET_NAME_MAX);
    snprintf(faults->nodes[1 + plan->service_count], RULESET_NAME_MAX, WITH_DNS);
    for (size_t i = 0; code == 0 && i < plan->fault_count; i++)
        code = add_step(faults, &plan->faults[i], error);
    if (code == 0)
        code = choose_kinds(faults, error);
    if (code == 0)
        code = with_effects_begin(&faults->effects, error);
    faults->timeline.steps = faults->steps;
    faults->timeline.duration_ns = 2 * RULESET_SPAN_NS_MAX;
    faults->start_ns = monotonic_now_ns();
    faults->scripted = create_nemesis(faults, &faults->timeline);
    return code;
}

/* ---- playing --------------------------------------------------------------------------------- */

/* TCP doubles its retransmission timeout, so a connection can stay silent for as long again as an
 * outage lasted. The quiet time must therefore be longer than the burst. */
void with_faults_draw_round(uint64_t seed, struct experiment *round)
{
    uint64_t draw = random_key_fold_text(seed, "burst");
    uint64_t burst_ns =
        (BURST_MS_MIN + random_below(draw, BURST_MS_MAX - BURST_MS_MIN)) * NS_PER_MS;
    round->nemesis.is_random = true;
    round->nemesis.interval_ns = INTERVAL_NS;
    round->nemesis.quiet_ns = burst_ns * 3 / 2;
    round->nemesis.spared = 1; /* Every fault aims at a service, because the command is node 0. */
    round->duration_ns = burst_ns + round->nemesis.quiet_ns;
}

/* TCP does not retransmit a reset. If a partition or packet loss dropped one, the command's
 * connection would stay silent for good, so those kinds take turns with the ones that reset. */
unsigned with_faults_round_kinds(unsigned kinds, uint64_t round)
{
    unsigned drops = kinds & (1U << NEMESIS_PARTITION | 1U << NEMESIS_LOSS);
    unsigned resets = kinds & experiment_nemesis_kinds_needing(NEMESIS_NEEDS_CONNECTIONS);
    return drops && resets ? kinds & ~(round % 2 ? resets : drops) : kinds;
}

/* The command may end soon, so a round hurries through its kinds until each has had an effect.
 * The rounds of `random` insist only on a partition. */
static void begin_round(struct with_faults *faults)
{
    struct experiment_nemesis *nemesis = &faults->round.nemesis;
    nemesis->kinds = with_faults_round_kinds(faults->usable_kinds, faults->round_count);
    nemesis->kinds_are_listed =
        (faults->plan->needs_every_kind || breaks_connections(faults->usable_kinds)) &&
        nemesis->kinds & ~faults->effective_kinds;
    with_faults_draw_round(round_seed(faults), &faults->round);
    faults->random = create_nemesis(faults, &faults->round);
}

[[nodiscard]]
static int finish_round(struct with_faults *faults, struct error *error)
{
    size_t count;
    int code = nemesis_finish(faults->random, error);
    const struct nemesis_record *records = nemesis_records(faults->random, &count);
    for (size_t i = 0; i < count; i++) {
        faults->random_count += records[i].began_ns && !records[i].is_automatic;
        faults->random_effective += records[i].proved_ns && !records[i].is_automatic;
        if (records[i].proved_ns && !records[i].is_automatic)
            faults->effective_kinds |= 1U << experiment_nemesis_kind_of(records[i].step);
    }
    nemesis_destroy(faults->random);
    faults->random = NULL;
    faults->round_count++;
    return code;
}

int with_faults_advance(struct with_faults *faults, uint64_t *next_ns, struct error *error)
{
    uint64_t random_ns = 0;
    int code = nemesis_advance(faults->scripted, next_ns, error);
    if (code == 0 && faults->plan->is_random) {
        if (!faults->random)
            begin_round(faults);
        code = nemesis_advance(faults->random, &random_ns, error);
        if (code == 0 && random_ns == 0)
            code = finish_round(faults, error);
        *next_ns = random_ns < *next_ns ? random_ns : *next_ns;
    }
    if (code < 0)
        /* The place would be a line of an experiment, but there is no file. */
        error->place[0] = '\0';
    return code;
}

/* A fault stays proved if the command has removed it with severctl, together with its counter. */
static bool print_effect(const struct nemesis_record *record, bool is_traced, double seconds)
{
    const char *option = record->step->text;
    bool is_clock = step_type_of(record->step->action)->family == STEP_CLOCK;
    if (record->began_ns && is_clock && record->proof != NEMESIS_PROVED) {
        terminal_print_line(stderr, "sever: %s was not fully applied: %s", option,
                            record->evidence);
        return false;
    }
    if (!record->began_ns)
        terminal_print_line(stderr,
                            "sever: %s had no effect: the command ended after %.1f s, before the "
                            "fault began. Give it an earlier time.",
                            option, seconds);
    else if (!record->proved_ns)
        terminal_print_line(stderr, "sever: %s had no effect: %s. %s", option, record->evidence,
                            traffic_advice);
    else if (is_clock && !is_traced)
        terminal_print_line(stderr,
                            "sever: %s was applied only to dynamically linked programs: %s. Static "
                            "and Go programs keep the true time here (see sever doctor).",
                            option, record->evidence);
    else
        terminal_print_line(stderr, "sever: %s took effect: %s", option,
                            record->proof == NEMESIS_PROVED ? record->evidence
                                                            : "the command removed it afterwards");
    return record->proved_ns != 0;
}

static void print_random_effect(const struct with_faults *faults, double seconds)
{
    unsigned long long seed = faults->plan->seed;
    if (faults->random_count == 0)
        terminal_print_line(
            stderr,
            "sever: no random fault was injected: the command ended after %.1f s, "
            "before the first one was due (--seed %llu). Run a longer command, repeat "
            "it in a loop, or use a fixed fault such as --delay 200ms.",
            seconds, seed);
    else
        terminal_print_line(stderr, "sever: %zu of %zu random faults took effect (--seed %llu)%s%s",
                            faults->random_effective, faults->random_count, seed,
                            faults->random_effective ? "" : ". ",
                            faults->random_effective ? "" : traffic_advice);
}

/* Returns false if a kind that the user has listed had no effect. */
static bool print_untested_kinds(const struct with_faults *faults)
{
    const struct with_plan *plan = faults->plan;
    unsigned missing = faults->usable_kinds & ~faults->effective_kinds;
    struct text names = {0};
    for (enum nemesis_kind kind = 0; kind < NEMESIS_KINDS; kind++)
        if (missing >> kind & 1)
            text_append(&names, "%s%s", names.length ? ", " : "",
                        experiment_nemesis_kind_name(kind));
    if (!plan->needs_every_kind && !breaks_connections(plan->random_kinds))
        terminal_print_line(
            stderr,
            "sever: TCP hides most of these faults. Use --nemesis all to break connections too.");
    else if (missing && faults->command->status == 0)
        terminal_print_line(stderr,
                            "sever: these kinds of random faults had no effect: %s. Run a longer "
                            "command, or repeat it in a loop.",
                            text_get(&names));
    text_free(&names);
    return !missing || !plan->needs_every_kind;
}

/* severd reads the counters of its socket filters only periodically, so a fault on a route may
 * still be proved by what happened just before the command ended. */
static void await_counters(const struct nemesis *nemesis)
{
    size_t count;
    const struct nemesis_record *records = nemesis_records(nemesis, &count);
    bool is_pending = false;
    for (size_t i = 0; i < count; i++)
        is_pending |=
            records[i].proof == NEMESIS_PENDING && step_changes_network(records[i].step->action);
    if (is_pending)
        poll(NULL, 0, COUNTER_LAG_MS);
}

int with_faults_finish(struct with_faults *faults, struct error *error)
{
    double seconds = seconds_since_start(faults);
    size_t count;
    await_counters(faults->scripted);
    if (faults->random && (!faults->random_effective || faults->plan->needs_every_kind))
        await_counters(faults->random);
    int idle = 0, code = nemesis_finish(faults->scripted, error);
    if (code == 0 && faults->random)
        code = finish_round(faults, error);
    if (code < 0)
        return code;
    const struct nemesis_record *records = nemesis_records(faults->scripted, &count);
    for (size_t i = 0; i < count; i++)
        idle += !records[i].is_automatic &&
                !print_effect(&records[i], faults->command->is_traced, seconds);
    if (faults->plan->is_random) {
        print_random_effect(faults, seconds);
        idle += faults->random_effective == 0 || !print_untested_kinds(faults);
    }
    with_daemon_name_limit(faults->daemon);
    code = with_effects_print(&faults->effects, error);
    return code < 0 ? code : idle;
}

void with_faults_destroy(struct with_faults *faults)
{
    if (!faults)
        return;
    with_effects_free(&faults->effects);
    nemesis_destroy(faults->scripted);
    nemesis_destroy(faults->random);
    for (size_t i = 0; i < faults->timeline.step_count; i++)
        experiment_free_step(&faults->steps[i]);
    free(faults);
}
