/* Tests the decisions of host h1 in virtual time. The test plays the child severd, the processes
 * and the API server. Pod a is on h1, and pod b is on h2. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"
#include "proxy/kubernetes/agent/plan.h"

#define CUT "'partitions': [{'name': 'cut', 'links': ['a<->b']}]"
#define CUT_FOR_30_S "'partitions': [{'name': 'cut', 'links': ['a<->b'], 'for_ns': 30000000000}]"

static struct plan plan;
static uint64_t now_ns; /* The resource is created at 100 s. */
static json_t *resource, *pods, *owners;
static const char *outdated;
static struct pod_view processes; /* All local pods have these processes. */
static int reports;
static struct {
    json_t *ruleset, *adopted, *links, *contacts;
    int lapses;
    struct error errors[PLAN_CHANNELS];
    bool slow[PLAN_CHANNELS]; /* The channel's call does not end. */
    json_t *calls[PLAN_CHANNELS];
} child;

__attribute__((format(printf, 1, 2))) static json_t *parse(const char *format, ...)
{
    char text[2048];
    va_list values;
    va_start(values, format);
    vsnprintf(text, sizeof(text), format, values);
    va_end(values);
    for (char *at = text; (at = strchr(at, '\''));)
        *at = '"';
    json_t *json = json_loads(text, JSON_DECODE_ANY, NULL);
    assert_non_null(json);
    return json;
}

static void expect(json_t *json, const char *quoted)
{
    json_t *expected = parse("%s", quoted);
    if (!json_equal(json, expected))
        fail_msg("expected %s, but got %s", quoted, json_dumps(json, JSON_ENCODE_ANY));
    json_decref(expected);
}

static void expect_part(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("'%s' lacks '%s'", text, part);
}

/* The plan keeps references to its input, so each change makes a copy, as a watch does. */
static void patch(json_t *changes)
{
    plan_replace(&resource, json_deep_copy(resource));
    json_object_update_recursive(resource, changes);
    json_decref(changes);
}

static void set_spec(const char *keys)
{
    patch(parse("{'metadata': {'generation': %d}}",
                (int)kube_number(resource, "metadata.generation") + 1));
    json_object_set_new(resource, "spec",
                        parse("{'pods': [{'selector': 'app=db'}]%s %s}", keys[0] ? "," : "", keys));
}

static void remove_pod(const char *name)
{
    plan_replace(&pods, json_copy(pods));
    for (size_t i = json_array_size(pods); i-- > 0;)
        if (strcmp(kube_text(json_array_get(pods, i), "name"), name) == 0)
            json_array_remove(pods, i);
}

/* A pod without an address is pending. `changes` is merged into the pod. */
static void set_pod(const char *name, const char *uid, const char *host, const char *address,
                    const char *changes)
{
    json_t *pod = parse("{'metadata': {'name': '%s', 'uid': '%s'}, 'spec': {'nodeName': '%s'}}",
                        name, uid, host);
    json_t *more = parse("{%s}", changes);
    if (address)
        json_object_set_new(pod, "status",
                            parse("{'phase': 'Running', 'podIPs': [{'ip': '%s'}]}", address));
    json_object_update_recursive(pod, more);
    remove_pod(name);
    json_array_append_new(pods, kube_pod_summary(pod, false));
    json_object_set_new(kube_named(pods, name), "entries", json_integer(1));
    json_decref(pod);
    json_decref(more);
}

static json_t *serve(json_t *request)
{
    const char *method = kube_text(request, "method"), *path = kube_text(request, "path");
    char name[64];
    if (strcmp(method, "PUT") == 0) {
        plan_replace(&child.ruleset, json_incref(kube_at(request, "body")));
        for (size_t i = 0; i < json_array_size(child.adopted); i++)
            assert_non_null(kube_named(kube_at(child.ruleset, "nodes"),
                                       kube_text(json_array_get(child.adopted, i), "name")));
    } else if (strcmp(method, "POST") == 0) {
        assert_int_equal(
            sscanf(json_text(json_array_get(kube_at(request, "body.targets"), 0)), "%63[^=]", name),
            1);
        assert_null(kube_named(child.adopted, name));
        assert_non_null(kube_named(kube_at(child.ruleset, "nodes"), name));
        json_array_append_new(child.adopted,
                              parse("{'name': '%s', 'devices': [{'addresses': ['10.1.0.%d']}]}",
                                    name, (int)processes.network));
    } else if (strcmp(method, "DELETE") == 0) {
        for (size_t i = json_array_size(child.adopted); i-- > 0;)
            if (strcmp(kube_text(json_array_get(child.adopted, i), "name"),
                       strrchr(path, '/') + 1) == 0)
                json_array_remove(child.adopted, i);
    }
    return json_pack("{s:o, s:i, s:O, s:O*}", "nodes", json_deep_copy(child.adopted), "lapses",
                     child.lapses, "links", child.links, "contacts", child.contacts);
}

static void end_child(const char *why)
{
    plan_child_ended(&plan, why, now_ns);
    plan_replace(&child.ruleset, NULL);
    plan_replace(&child.links, json_array());
    json_array_clear(child.adopted);
    child.lapses = 0;
}

static void play_child(enum plan_channel channel)
{
    json_t **call = &child.calls[channel];
    *call = *call ?: plan_request(&plan, channel, now_ns);
    if (!*call || child.slow[channel])
        return;
    json_t *responses = json_array();
    for (size_t i = 0; !child.errors[channel].code && i < json_array_size(*call); i++)
        json_array_append_new(responses, serve(json_array_get(*call, i)));
    plan_respond(&plan, channel, responses, &child.errors[channel], now_ns);
    json_decref(responses);
    plan_replace(call, NULL);
}

static void take_turn(void)
{
    kube_assign_zones(resource, pods);
    if (!plan.ended)
        plan_read(&plan,
                  &(struct plan_input){resource, pods, "", outdated, owners, (int64_t)now_ns});

    for (size_t i = 0; i < plan.pod_count; i++) {
        processes.program &= plan.pods[i].hold != HOLD_KILL;
        plan.pods[i].view = processes;
        plan.pods[i].view.hold = processes.error ? HOLD_NONE : plan.pods[i].hold;
    }
    plan_decide(&plan, now_ns);
    for (enum plan_channel channel = 0; channel < PLAN_CHANNELS; channel++)
        play_child(channel);
    if (plan.child == PLAN_CHILD_STOPPING)
        end_child("it was stopped");
    plan_decide(&plan, now_ns);
    json_t *written = plan_report(&plan);
    if (!written)
        return;
    reports++;
    patch(json_pack("{s:{s:{s:o}}}", "status", "hosts", "h1", json_deep_copy(written)));
    plan_replace(&plan.reported, written);
}

/* Runs the plan repeatedly without advancing the clock, so that no result depends on a timer. */
static void settle(void)
{
    for (int i = 0; i < 8; i++)
        take_turn();
}

static void pass_ms(unsigned milliseconds)
{
    for (unsigned i = 0; i < milliseconds; i += 100) {
        now_ns += 100 * NS_PER_MS;
        take_turn();
    }
    settle();
}

static json_t *report(const char *key)
{
    return kube_at(kube_at(resource, "status.hosts.h1"), key);
}

static const char *reported_a(const char *key)
{
    return kube_text(kube_named(report("pods"), "a"), key);
}

static size_t cuts(void)
{
    return json_array_size(kube_at(child.ruleset, "partitions"));
}

static json_t *addresses_of(const char *name)
{
    return kube_at(kube_named(kube_at(child.ruleset, "nodes"), name), "addresses");
}

static void expect_lapses(int count, const char *note)
{
    assert_int_equal(json_integer_value(report("lapses")), count);
    expect_part(json_text(json_array_get(report("notes"), json_array_size(report("notes")) - 1)),
                note);
}

static void restart(void)
{
    end_child("it was killed");
    plan_free(&plan);
    plan = (struct plan){.host = "h1", .inherited = true};
}

static void start(const char *keys)
{
    set_spec(keys);
    settle();
    assert_string_equal(reported_a("state"), "adopted");
    expect_lapses(0, "");
}

/* The new pod has a sandbox, but no program yet. */
static void replace_a(void)
{
    processes = (struct pod_view){.valid = true};
    settle();
    set_pod("a", "a2", "h1", NULL, "");
    settle();
    processes.network = 8;
    settle();
}

static int set_up(void **state)
{
    (void)state;
    plan = (struct plan){.host = "h1"};
    now_ns = 100 * NS_PER_S;
    resource = parse("{'metadata': {'name': 'r', 'creationTimestamp': '1970-01-01T00:01:40Z'}}");
    pods = json_array();
    owners = json_object();
    outdated = "";
    processes = (struct pod_view){.valid = true, .network = 7, .program = true};
    reports = 0;
    memset(&child, 0, sizeof(child));
    child.adopted = json_array();
    child.links = json_array();
    set_pod("a", "a1", "h1", "10.1.0.7", "");
    set_pod("b", "b1", "h2", "10.2.0.1", "");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    json_t *all[] = {resource,      pods,        owners,        child.ruleset,
                     child.adopted, child.links, child.contacts};
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
        json_decref(all[i]);
    for (int i = 0; i < PLAN_CHANNELS; i++)
        json_decref(child.calls[i]);
    plan_free(&plan);
    return 0;
}

static void a_generation_is_reported_once_it_is_active(void **state)
{
    (void)state;
    start("");
    child.slow[PLAN_RULES] = true;
    set_spec(CUT);
    pass_ms(2000);
    expect(report("generation"), "1");
    child.slow[PLAN_RULES] = false;
    settle();
    expect(report("generation"), "2");
    assert_int_equal(cuts(), 1);
    expect(addresses_of("b"), "['10.2.0.1']");
    pass_ms(10000);
    assert_int_equal(reports, 2);
    patch(parse("{'metadata': {'annotations': {'" KUBE_REFRESH "': 'x'}}}"));
    settle();
    expect(report("refresh"), "'x'");
}

static void a_change_does_not_wait_for_adoptions_or_counters(void **state)
{
    (void)state;
    child.slow[PLAN_PODS] = child.slow[PLAN_COUNTERS] = true;
    set_spec("");
    settle();
    set_spec(CUT);
    take_turn();
    assert_int_equal(cuts(), 1);
    assert_null(report("generation"));
}

static void a_rule_on_a_zone_waits_for_the_zones_of_all_hosts(void **state)
{
    (void)state;
    plan.zone = json_string("east");
    set_spec("'partitions': [{'name': 'cut', 'links': ['zone/east<->zone/west']}]");
    pass_ms(3000);
    expect(report("zone"), "'east'");
    expect(report("generation"), "0");
    expect(report("warning"), "null");
    pass_ms(2000);
    expect_part(json_text(report("problem")), "the zone of host h2 is unknown");
    patch(parse("{'status': {'hosts': {'h2': {'zone': 'west'}}}}"));
    settle();
    expect(report("generation"), "1");
    expect(report("warning"), "null");
    expect_lapses(0, "");
}

static void a_new_pod_waits_for_the_zone_of_its_host(void **state)
{
    (void)state;
    remove_pod("a");
    patch(parse("{'status': {'hosts': {'h2': {'zone': 'west', 'known': ['a2 10.1.0.8']}}}}"));
    set_spec("'groups': [{'name': 'g', 'selector': 'zone/east'}], "
             "'partitions': [{'name': 'cut', 'links': ['g<->b']}]");
    replace_a();
    assert_int_equal(plan.pods[0].hold, HOLD_PAUSE);
    plan.zone = json_string("east");
    child.slow[PLAN_RULES] = true;
    settle();
    assert_int_equal(plan.pods[0].hold, HOLD_PAUSE);
    child.slow[PLAN_RULES] = false;
    settle();
    assert_int_equal(plan.pods[0].hold, HOLD_NONE);
    expect_lapses(0, "");
}

static void a_host_without_pods_does_nothing(void **state)
{
    (void)state;
    remove_pod("a");
    set_spec(CUT);
    settle();
    assert_int_equal(reports, 0);
    assert_int_equal(plan.child, PLAN_CHILD_NONE);
}

static void an_invalid_change_has_no_effect_and_the_old_rules_still_expire(void **state)
{
    (void)state;
    start(CUT_FOR_30_S);
    set_spec("'paused': ['a'], 'faults': [{'name': 'f', 'type': 'latency', 'link': 'a->b', "
             "'dely_ns': 1}]");
    pass_ms(29900);
    expect(report("generation"), "2");
    expect_part(json_text(report("problem")), "spec.faults[0].dely_ns");
    assert_string_equal(reported_a("process"), "running");
    assert_int_equal(cuts(), 1);
    pass_ms(100);
    assert_int_equal(cuts(), 0);
    set_spec("");
    settle();
    expect(report("problem"), "''");
}

static void a_change_that_the_child_rejects_has_no_effect(void **state)
{
    (void)state;
    start(CUT);
    child.errors[PLAN_RULES] =
        (struct error){.code = -EINVAL, .place = "faults[0].match", .message = "it is no filter"};
    set_spec("'killed': ['a']");
    take_turn();
    child.errors[PLAN_RULES].code = 0;
    set_pod("b", "b2", "h2", "10.2.0.2", "");
    settle();
    expect(report("problem"), "'spec.faults[0].match: it is no filter'");
    assert_string_equal(reported_a("process"), "running");
    assert_int_equal(cuts(), 1);
    expect(addresses_of("b"), "['10.2.0.2']");
}

static void too_many_pods_are_refused(void **state)
{
    (void)state;
    char name[16];
    start(CUT);
    for (int i = 0; i < 124; i++) {
        snprintf(name, sizeof(name), "p%d", i);
        set_pod(name, name, "h2", NULL, "");
    }
    settle();
    expect_part(json_text(report("problem")), "at most 125 pods");
    assert_int_equal(cuts(), 1);
    remove_pod("p0");
    settle();
    expect(report("problem"), "''");
}

static void a_lease_expires_while_the_api_server_is_unreachable(void **state)
{
    (void)state;
    patch(parse("{'metadata': {'annotations': {'" KUBE_EXPIRES "': '1970-01-01T00:01:50Z'}}}"));
    start(CUT ", 'paused': ['a']");
    outdated = "the API server is down";
    pass_ms(9900);
    assert_string_equal(reported_a("process"), "paused");
    expect(report("problem"), "'the API server is down'");
    pass_ms(100);
    assert_int_equal(plan.child, PLAN_CHILD_NONE);
    assert_int_equal(plan.pod_count, 0);
    expect(report("expired"), "true");
    outdated = "";
    patch(parse("{'metadata': {'annotations': {'" KUBE_EXPIRES "': '1970-01-01T00:02:50Z'}}}"));
    settle();
    assert_int_equal(cuts(), 1);
    expect_lapses(1, "expired before it was renewed");
}

static void a_restart_is_reported_and_keeps_counters_and_deadlines(void **state)
{
    (void)state;
    start(CUT_FOR_30_S);
    plan_replace(
        &child.links,
        parse("[{'link': 'b->a', 'units': 5, 'held_bytes': 9, 'dropped': {'cut': 3, 'loss': 0}}]"));
    pass_ms(20000);
    restart();
    plan_replace(&child.links, parse("[{'link': 'b->a', 'units': 1, 'dropped': {'cut': 7}}]"));
    pass_ms(9900);
    expect_lapses(1, "severd was restarted");
    expect(report("links"), "[{'link': 'b->a', 'units': 6, 'dropped': {'cut': 10}}]");
    assert_int_equal(cuts(), 1);
    pass_ms(100);
    assert_int_equal(cuts(), 0);
}

static void a_new_selection_discards_unverified_contacts_until_they_recur(void **state)
{
    (void)state;
    start(CUT);
    pass_ms(3000);
    child.contacts = parse("{'direct': {'10.3.0.1': 1}, 'unverified': {'10.96.0.5': 1}}");
    pass_ms(1000);
    expect(report("contacts"), "{'direct': ['10.3.0.1'], 'unverified': ['10.96.0.5']}");
    set_spec(CUT ", 'pods': [{'selector': 'app'}]");
    pass_ms(5000);
    expect(report("contacts"), "{'direct': ['10.3.0.1'], 'unverified': []}");
    plan_replace(&child.contacts, parse("{'unverified': {'10.96.0.5': 2}}"));
    pass_ms(1000);
    expect(report("contacts.unverified"), "['10.96.0.5']");
}

static void delete_a(void)
{
    processes.program = false;
    settle();
    remove_pod("a");
    settle();
}

static void the_traffic_of_the_last_pod_is_reported_before_the_child_stops(void **state)
{
    (void)state;
    start(CUT);
    expect(report("contacts"), "{}");
    child.slow[PLAN_COUNTERS] = true;
    pass_ms(1000);
    delete_a();
    child.slow[PLAN_COUNTERS] = false;
    take_turn(); /* This sample began before the deletion, so it cannot be the last one. */
    assert_int_equal(json_array_size(report("pods")), 1);
    child.lapses = 1;
    child.contacts = parse("{'direct': {'10.3.0.1': 1}}");
    plan_replace(&child.links, parse("[{'link': 'b->a', 'units': 5}]"));
    settle();
    expect_lapses(1, "packets may have bypassed the rules");
    expect(report("contacts"), "{'direct': ['10.3.0.1']}");
    expect(report("links"), "[{'link': 'b->a', 'units': 5}]");
    expect(report("pods"), "[]");
    assert_int_equal(plan.child, PLAN_CHILD_NONE);
}

static void a_missing_last_sample_is_a_lapse(void **state)
{
    (void)state;
    start(CUT);
    child.errors[PLAN_COUNTERS].code = -ETIMEDOUT;
    delete_a();
    expect_lapses(1, "it stopped responding");
    assert_int_equal(plan.child, PLAN_CHILD_NONE);
}

static void a_new_pod_does_not_wait_for_the_last_sample(void **state)
{
    (void)state;
    start("");
    child.slow[PLAN_COUNTERS] = true;
    delete_a();
    replace_a();
    child.slow[PLAN_COUNTERS] = false;
    assert_string_equal(reported_a("uid"), "a2");
    pass_ms(1000);
    assert_string_equal(reported_a("state"), "adopted");
    expect_lapses(0, "");
}

static void a_restart_without_rules_is_not_reported(void **state)
{
    (void)state;
    start("");
    restart();
    settle();
    expect_lapses(0, "");
}

static void a_pod_that_started_while_severd_was_down_is_reported(void **state)
{
    (void)state;
    plan.inherited = true;
    set_spec(CUT);
    settle();
    expect_lapses(1, "pod a started before its rules were active");
}

static void a_failed_child_is_reported_and_replaced(void **state)
{
    (void)state;
    start(CUT);
    end_child("it was killed by signal 9");
    settle();
    expect_part(json_text(report("problem")), "signal 9");
    pass_ms(1000);
    expect(report("problem"), "''");
    assert_string_equal(reported_a("state"), "adopted");
    expect_lapses(1, "signal 9");
    child.errors[PLAN_COUNTERS].code = -ETIMEDOUT;
    pass_ms(1000);
    child.errors[PLAN_COUNTERS].code = 0;
    expect_lapses(2, "stopped responding");
    pass_ms(1000);
    assert_int_equal(cuts(), 1);
    child.lapses = 2;
    pass_ms(3000);
    expect_lapses(4, "may have bypassed");
}

static void a_new_pod_waits_until_the_other_hosts_know_it(void **state)
{
    (void)state;
    start(CUT);
    replace_a();
    expect(kube_at(kube_named(report("pods"), "a"), "addresses"), "['10.1.0.8']");
    patch(parse("{'status': {'hosts': {'h2': {'known': ['a1 10.1.0.8', 'a2 10.1.0.7']}}}}"));
    pass_ms(1000);
    assert_string_equal(reported_a("state"), "joining");
    assert_int_equal(plan.pods[0].hold, HOLD_PAUSE);
    patch(parse("{'status': {'hosts': {'h2': {'known': ['a2 10.1.0.8']}}}}"));
    settle();
    assert_int_equal(plan.pods[0].hold, HOLD_NONE);
    processes.program = true;
    settle();
    assert_string_equal(reported_a("state"), "adopted");
    expect_lapses(0, "");
}

static void a_new_pod_does_not_wait_forever_for_a_dead_host(void **state)
{
    (void)state;
    start(CUT);
    replace_a();
    pass_ms(5000);
    assert_int_equal(plan.pods[0].hold, HOLD_NONE);
    processes.program = true;
    settle();
    expect_lapses(1, "pod a started before its rules were active");
}

static void a_new_pod_without_rules_does_not_wait(void **state)
{
    (void)state;
    start("'partitions': [{'name': 'other', 'links': ['b->world']}]");
    replace_a();
    assert_int_equal(plan.pods[0].hold, HOLD_NONE);
    assert_string_equal(reported_a("state"), "adopted");
}

static void the_address_of_a_new_pod_is_confirmed_once_it_is_active(void **state)
{
    (void)state;
    start(CUT);
    child.slow[PLAN_RULES] = true;
    set_pod("b", "b2", "h2", NULL, "");
    patch(parse("{'status': {'hosts': {'h2': {'pods': [{'name': 'b', 'uid': 'b2', 'state': "
                "'joining', 'addresses': ['10.2.0.2', 'fd02::2']}]}}}}"));
    settle();
    expect(report("known"), "[]");
    child.slow[PLAN_RULES] = false;
    settle();
    expect(report("known"), "['b2 10.2.0.2']");
    expect(addresses_of("b"), "['10.2.0.2', 'fd02::2']");
}

static void a_reused_address_belongs_to_the_new_pod(void **state)
{
    (void)state;
    set_pod("b", "b1", "h2", "fd02:0::1", "'metadata': {'deletionTimestamp': 'now'}");
    start(CUT);
    expect(addresses_of("b"), "['fd02::1']");
    set_pod("c", "c1", "h2", "fd02::1", "");
    settle();
    assert_int_equal(json_array_size(addresses_of("b")), 0);
    expect(addresses_of("c"), "['fd02::1']");
}

static void a_terminating_pod_keeps_its_rules_unless_its_deletion_is_forced(void **state)
{
    (void)state;
    start(CUT);
    set_pod("a", "a1", "h1", "10.1.0.7", "'metadata': {'deletionTimestamp': 'now'}");
    pass_ms(5000);
    assert_non_null(kube_named(child.adopted, "a"));
    remove_pod("a");
    settle();
    expect(report("pods"), "[]");
    expect_lapses(1, "pod a was still running");
}

static void pods_of_an_older_ruleset_or_the_host_network_are_refused(void **state)
{
    (void)state;
    json_object_set_new(owners, "a1", json_string("first"));
    set_pod("n", "n1", "h1", "10.0.0.1", "'spec': {'hostNetwork': true}");
    set_spec("'killed': ['a', 'n']");
    settle();
    assert_string_equal(reported_a("problem"), "the older Ruleset first selects it too");
    expect_part(kube_text(kube_named(report("pods"), "n"), "problem"), "hostNetwork");
    assert_int_equal(plan.pod_count, 0);
    assert_int_equal(plan.child, PLAN_CHILD_NONE);
}

static void a_pod_that_cannot_be_found_adopted_or_paused_has_failed(void **state)
{
    (void)state;
    processes = (struct pod_view){.valid = true};
    set_spec("");
    pass_ms(2100);
    expect_part(reported_a("problem"), "cannot find its processes");
    processes = (struct pod_view){.valid = true, .network = 7, .program = true};
    child.errors[PLAN_PODS] =
        (struct error){.code = -EIO, .place = "a", .message = "it has no Ethernet device"};
    pass_ms(1500);
    assert_string_equal(reported_a("problem"), "it has no Ethernet device");
    child.errors[PLAN_PODS].code = 0;
    pass_ms(1000);
    assert_string_equal(reported_a("state"), "adopted");
    processes.error = EPERM;
    set_spec("'paused': ['a']");
    settle();
    assert_string_equal(reported_a("state"), "failed");
    expect_part(reported_a("problem"), "cannot pause");
}

static void a_killed_pod_stays_down(void **state)
{
    (void)state;
    start("'killed': ['a']");
    assert_string_equal(reported_a("process"), "killed");
    assert_int_equal(plan.pods[0].hold, HOLD_PAUSE);
    processes.program = true;
    settle();
    expect_lapses(1, "started again");
    set_pod("a", "a1", "h1", "10.1.0.7", "'metadata': {'deletionTimestamp': 'now'}");
    settle();
    assert_int_equal(plan.pods[0].hold, HOLD_KILL);
}

static void a_rule_that_names_a_missing_pod_causes_a_warning(void **state)
{
    (void)state;
    start("'paused': ['a'], 'killed': ['c']");
    expect(report("warning"), "'no selected pod is named c'");
    start("'partitions': [{'name': 'cut', 'links': ['a->d']}]");
    expect(report("warning"), "'no selected pod is named d'");
    start(CUT);
    expect(report("warning"), "null");
}

#define LOSS_ON(link)                                                                              \
    "'faults': [{'name': 'f', 'type': 'loss', 'probability': 1, 'link': '" link "'}]"

static void a_rule_without_effect_has_a_warning_until_its_pod_appears(void **state)
{
    static const char *const cases[][2] = {
        {"'partitions': [{'name': 'p', 'isolate': 'a'}]", "isolating a does nothing"},
        {"'partitions': [{'name': 'p', 'isolate': 'host/h1'}]", "isolating host/h1 does nothing"},
        {"'partitions': [{'name': 'p', 'links': ['a->x!=y']}]", "partition p does nothing"},
        {LOSS_ON("*<->*"), "fault f does nothing"},
        {LOSS_ON("a->*"), "fault f does nothing"},
        {LOSS_ON("a->host/h2"), "the group host/h2 contains no selected pod"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        remove_pod("b");
        start(cases[i][0]);
        expect_part(json_text(report("warning")), cases[i][1]);
        set_pod("b", "b1", "h2", "10.2.0.1", "");
        settle();
        expect(report("warning"), "null");
    }
    remove_pod("b");
    start(LOSS_ON("host->world"));
    expect_part(json_text(report("warning")), "fault f does nothing");
    start(LOSS_ON("*->world") ", 'partitions': [{'name': 'p', 'links': ['a->192.0.2.0/24']}]");
    expect(report("warning"), "null");
}

static void an_entry_that_selects_nothing_causes_a_warning(void **state)
{
    (void)state;
    start("'pods': [{'selector': 'app=db'}, {'name': 'r'}]");
    expect(report("warning"), "'no running or pending pod is named r'");
    patch(parse("{'metadata': {'ownerReferences': [{'name': 'r'}]}}"));
    settle();
    expect(report("warning"), "null");
    remove_pod("a");
    remove_pod("b");
    settle();
    assert_true(plan.unattended);
    expect(plan.no_effect, "'the selector app=db matches no running or pending pod'");
    set_pod("b", "b2", "", NULL, "");
    settle();
    expect(plan.no_effect, "'no selected pod has been scheduled'");
}

static void shutdown_releases_the_pods_and_is_reported(void **state)
{
    (void)state;
    start(CUT);
    plan_end(&plan);
    settle();
    assert_int_equal(plan.child, PLAN_CHILD_NONE);
    expect(report("problem"), "'severd has stopped'");
    restart();
    settle();
    expect_lapses(1, "severd was restarted");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

/* Returns whether the plan asks its child for the counters. The child responds at once. */
static bool samples(struct plan *large, uint64_t now_ms)
{
    json_t *request = plan_request(large, PLAN_COUNTERS, now_ms * NS_PER_MS);
    if (request)
        plan_respond(large, PLAN_COUNTERS, NULL, &(struct error){0}, now_ms * NS_PER_MS);
    json_decref(request);
    return request != NULL;
}

static void many_hosts_sample_less_often_but_answer_a_refresh_at_once(void **state)
{
    (void)state;
    static const struct {
        unsigned hosts, interval_ms;
    } rows[] = {{1, 1000}, {5, 1000}, {6, 1200}, {100, 20000}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct plan large = {.host = "h0",
                             .child = PLAN_CHILD_RUNNING,
                             .listed = true,
                             .changes_at_ns = INT64_MAX,
                             .resource = json_pack("{s:{s:i}}", "metadata", "generation", 1),
                             .peers = json_object(),
                             .ruleset = json_object()};
        large.applied = json_incref(large.ruleset);
        plan_continue_report(&large, NULL);
        for (unsigned host = 1; host < rows[i].hosts; host++) {
            char name[TEXT_DECIMAL_MAX];
            text_format_decimal(host, name);
            json_object_set_new(large.peers, name, json_true());
        }
        assert_true(samples(&large, 0));
        assert_false(samples(&large, rows[i].interval_ms - 1));
        assert_true(samples(&large, rows[i].interval_ms));
        json_object_set_new(kube_at(large.resource, "metadata"), "annotations",
                            json_pack("{s:s}", KUBE_REFRESH, "now"));
        assert_true(samples(&large, rows[i].interval_ms + 1));
        assert_false(samples(&large, rows[i].interval_ms + 2));
        plan_free(&large);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_generation_is_reported_once_it_is_active),
        TEST(a_change_does_not_wait_for_adoptions_or_counters),
        TEST(a_rule_on_a_zone_waits_for_the_zones_of_all_hosts),
        TEST(a_new_pod_waits_for_the_zone_of_its_host),
        TEST(a_host_without_pods_does_nothing),
        TEST(an_invalid_change_has_no_effect_and_the_old_rules_still_expire),
        TEST(a_change_that_the_child_rejects_has_no_effect),
        TEST(too_many_pods_are_refused),
        TEST(a_lease_expires_while_the_api_server_is_unreachable),
        TEST(a_restart_is_reported_and_keeps_counters_and_deadlines),
        TEST(a_new_selection_discards_unverified_contacts_until_they_recur),
        TEST(the_traffic_of_the_last_pod_is_reported_before_the_child_stops),
        TEST(a_missing_last_sample_is_a_lapse),
        TEST(a_new_pod_does_not_wait_for_the_last_sample),
        TEST(a_restart_without_rules_is_not_reported),
        TEST(a_pod_that_started_while_severd_was_down_is_reported),
        TEST(a_failed_child_is_reported_and_replaced),
        TEST(a_new_pod_waits_until_the_other_hosts_know_it),
        TEST(a_new_pod_does_not_wait_forever_for_a_dead_host),
        TEST(a_new_pod_without_rules_does_not_wait),
        TEST(the_address_of_a_new_pod_is_confirmed_once_it_is_active),
        TEST(a_reused_address_belongs_to_the_new_pod),
        TEST(a_terminating_pod_keeps_its_rules_unless_its_deletion_is_forced),
        TEST(pods_of_an_older_ruleset_or_the_host_network_are_refused),
        TEST(a_pod_that_cannot_be_found_adopted_or_paused_has_failed),
        TEST(a_killed_pod_stays_down),
        TEST(a_rule_that_names_a_missing_pod_causes_a_warning),
        TEST(a_rule_without_effect_has_a_warning_until_its_pod_appears),
        TEST(an_entry_that_selects_nothing_causes_a_warning),
        TEST(shutdown_releases_the_pods_and_is_reported),
        cmocka_unit_test(many_hosts_sample_less_often_but_answer_a_refresh_at_once),
    };
    return cmocka_run_group_tests_name("kubernetes plan", tests, NULL, NULL);
}
