#include "proxy/api/supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "proxy/api/hosted.h"
#include "proxy/api/internal.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"
#include "proxy/wire/codec.h"

#define WATCHING_NS (3 * NS_PER_S) /* A page that is open asks more often than this. */

struct passed_request {
    struct api_wait wait;
    json_int_t id;
    json_t *result;
    struct error error;
};

static void watch(struct api *api, int operation)
{
    struct api_supervisor *supervisor = &api->supervisor;
    struct epoll_event event = {.events = EPOLLIN | (supervisor->awaits_room ? EPOLLOUT : 0u)};
    epoll_ctl(api->epoll_fd, operation, supervisor->channel.fd, &event);
}

/* The descriptor may be a standard one, which has to stay open and must not reach a lab. */
void api_supervisor_open(struct api *api, int fd)
{
    int own = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
    dup2(nothing, fd);
    close(nothing);
    api->supervisor =
        (struct api_supervisor){.channel = {.fd = own, .is_open = own >= 0}, .exists = true};
    watch(api, EPOLL_CTL_ADD);
}

static bool has_ended(const struct api_supervisor *supervisor)
{
    return !supervisor->channel.is_open || json_object_get(supervisor->run, "ended");
}

[[nodiscard]]
static int check_supervisor(const struct api_supervisor *supervisor, struct error *error)
{
    if (!supervisor->exists)
        return error_set(error, -ENOENT,
                         "this severd has no cluster whose processes it could reach: start the "
                         "nodes with sever wrap");
    return has_ended(supervisor) ? error_set(error, -EBUSY, "the run has ended") : 0;
}

/* ---- requests -------------------------------------------------------------------------------- */

static void send_message(struct api *api, json_t *message)
{
    struct api_supervisor *supervisor = &api->supervisor;
    if (message)
        wire_channel_send(&supervisor->channel, message);
    else
        wire_channel_flush(&supervisor->channel);
    if (supervisor->awaits_room == (supervisor->channel.output.length > 0))
        return;
    supervisor->awaits_room = !supervisor->awaits_room;
    watch(api, EPOLL_CTL_MOD);
}

void api_supervisor_tell(struct api *api, const char *request, json_t *body)
{
    send_message(api, json_pack("{s:I, s:s, s:o}", "id", ++api->supervisor.last_id, "request",
                                request, "body", body));
}

int api_supervisor_ask(struct api_call *call, const char *request, json_t *body,
                       struct error *error)
{
    struct api_supervisor *supervisor = &call->api->supervisor;
    struct passed_request *passed = (struct passed_request *)call->wait;
    if (passed || check_supervisor(supervisor, error) < 0) {
        json_decref(body);
        if (passed) {
            call->result = passed->result;
            *error = passed->error;
        }
        return error->code ?: API_OK;
    }
    api_supervisor_tell(call->api, request, body);
    passed = memory_allocate_zeroed(1, sizeof(*passed));
    passed->wait = (struct api_wait){.next = supervisor->waiting, .connection = call->connection};
    passed->id = supervisor->last_id;
    supervisor->waiting = call->wait = &passed->wait;
    api_wait_begin(call->wait);
    return API_LATER;
}

static void take_response(struct api *api, json_t *message)
{
    json_int_t id = json_integer_value(json_object_get(message, "id"));
    json_t *failure = json_object_get(message, "error");
    struct api_wait **link = &api->supervisor.waiting;
    while (*link && ((struct passed_request *)*link)->id != id)
        link = &(*link)->next;
    struct passed_request *passed = (struct passed_request *)*link;
    if (!passed)
        return;
    *link = passed->wait.next;
    if (failure)
        error_set_at(&passed->error,
                     -(int)(json_integer_value(json_object_get(failure, "errno")) ?: EIO),
                     json_text_at(failure, "place"), "%s", json_text_at(failure, "message"));
    else
        passed->result = json_incref(json_object_get(message, "result"));
    api_wait_end(api, &passed->wait);
}

static void refuse_waiting(struct api *api)
{
    struct api_supervisor *supervisor = &api->supervisor;
    while (supervisor->waiting) {
        struct passed_request *passed = (struct passed_request *)supervisor->waiting;
        supervisor->waiting = passed->wait.next;
        (void)check_supervisor(supervisor, &passed->error);
        api_wait_end(api, &passed->wait);
    }
}

/* ---- the state of the run -------------------------------------------------------------------- */

static void confirm_verdict(struct api *api)
{
    if (api->supervisor.awaits_page)
        send_message(api, json_pack("{s:b}", "seen", true));
    api->supervisor.awaits_page = false;
}

static void take_state(struct api *api, json_t *run)
{
    struct api_supervisor *supervisor = &api->supervisor;
    json_decref(supervisor->run);
    supervisor->run = json_incref(run);
    supervisor->awaits_page = json_object_get(run, "verdict") != NULL;
    if (!supervisor->watched_ns || api->now_ns > supervisor->watched_ns + WATCHING_NS)
        confirm_verdict(api);
}

static void take_hosts(struct api_supervisor *supervisor, json_t *hosts)
{
    json_decref(supervisor->hosts);
    supervisor->hosts = json_incref(hosts);
}

int api_supervisor_show(struct api_call *call, struct error *error)
{
    struct api_supervisor *supervisor = &call->api->supervisor;
    if (!supervisor->exists)
        return check_supervisor(supervisor, error);
    call->result = json_incref(supervisor->run) ?: json_pack("{s:[]}", "nodes");
    supervisor->watched_ns = call->api->now_ns;
    confirm_verdict(call->api);
    return API_OK;
}

void api_supervisor_run(struct api *api)
{
    struct api_supervisor *supervisor = &api->supervisor;
    for (json_t *message; (message = wire_channel_receive(&supervisor->channel));) {
        if (json_object_get(message, "run"))
            take_state(api, json_object_get(message, "run"));
        else if (json_object_get(message, "hosts"))
            take_hosts(supervisor, json_object_get(message, "hosts"));
        else
            take_response(api, message);
        json_decref(message);
    }
    send_message(api, NULL);
    if (has_ended(supervisor))
        refuse_waiting(api);
}

void api_supervisor_close(struct api *api)
{
    wire_channel_close(&api->supervisor.channel);
    refuse_waiting(api);
    json_decref(api->supervisor.run);
    api->supervisor.run = NULL;
    take_hosts(&api->supervisor, NULL);
}

/* ---- changes of the ruleset ------------------------------------------------------------------ */

static bool is_supervisor(const char *by)
{
    return strcmp(by, WIRE_BY_EXPERIMENT) == 0 || strcmp(by, WIRE_BY_STEP) == 0;
}

static bool has_partition(const struct ruleset *ruleset, const struct ruleset_partition *partition)
{
    const struct ruleset_partition *found = ruleset_find_partition(ruleset, partition->name);
    return found && ruleset_same_partition(found, partition);
}

static bool has_fault(const struct ruleset *ruleset, const struct ruleset_fault *fault)
{
    const struct ruleset_fault *found = ruleset_find_fault(ruleset, fault->name);
    return found && ruleset_same_fault(found, fault);
}

bool api_supervisor_guards(const struct api_call *call, const char *set_by)
{
    return !has_ended(&call->api->supervisor) && !is_supervisor(call->by) &&
           strcmp(set_by, WIRE_BY_EXPERIMENT) == 0;
}

/* A rule that is active already must not block other changes. */
[[nodiscard]]
static int check_new_rules(const json_t *hosts, const struct ruleset *now,
                           const struct ruleset *next, struct error *error)
{
    int code = 0;
    for (size_t i = 0; hosts && code == 0 && i < next->partition_count; i++)
        if (!has_partition(now, &next->partitions[i]))
            code = api_hosted_check_partition(hosts, &next->partitions[i], error);
    for (size_t i = 0; hosts && code == 0 && i < next->fault_count; i++)
        if (!has_fault(now, &next->faults[i]))
            code = api_hosted_check_fault(hosts, next, &next->faults[i], error);
    return code;
}

int api_supervisor_check_change(const struct api_call *call, const struct ruleset *next,
                                struct error *error)
{
    const struct ruleset *now = api_current(call);
    const char *name = NULL;
    for (size_t i = 0; i < now->partition_count; i++)
        if (api_supervisor_guards(call, now->partitions[i].set_by) &&
            !has_partition(next, &now->partitions[i]))
            name = now->partitions[i].name;
    for (size_t i = 0; i < now->fault_count; i++)
        if (api_supervisor_guards(call, now->faults[i].set_by) && !has_fault(next, &now->faults[i]))
            name = now->faults[i].name;
    return name ? error_set(error, -EPERM,
                            "'%s' belongs to the running experiment, which alone can end it", name)
                : check_new_rules(call->api->supervisor.hosts, now, next, error);
}

static struct clock_rule rule_of(const struct ruleset *ruleset, const char *node)
{
    const struct ruleset_clock *clock = ruleset_find_clock(ruleset, node);
    return clock ? clock->rule : (struct clock_rule){0};
}

static json_t *describe_clocks(const struct ruleset *before, const struct ruleset *after)
{
    json_t *clocks = json_array();
    for (size_t i = 0; i < after->node_count; i++) {
        struct ruleset_clock clock = {.rule = rule_of(after, after->nodes[i].name)};
        struct clock_rule earlier = rule_of(before, after->nodes[i].name);
        memcpy(clock.node, after->nodes[i].name, sizeof(clock.node));
        if (!clock_rule_same(&earlier, &clock.rule))
            json_array_append_new(clocks, wire_encode_clock(&clock));
    }
    return clocks;
}

json_t *api_supervisor_describe(struct api *api, const struct ruleset *before,
                                const struct ruleset *after, const char *by)
{
    if (has_ended(&api->supervisor) || is_supervisor(by))
        return NULL;
    json_t *healed = json_array(), *removed = json_object();
    json_t *partitions = json_array(), *faults = json_array();
    for (size_t i = 0; i < before->partition_count; i++)
        if (!has_partition(after, &before->partitions[i]))
            json_array_append_new(healed, json_string(before->partitions[i].name));
    for (size_t i = 0; i < before->fault_count; i++) {
        const char *name = before->faults[i].name;
        if (!has_fault(after, &before->faults[i]))
            json_object_set_new(
                removed, name,
                json_integer((json_int_t)api->backend.fault_touched(api->backend.context, name)));
    }
    for (size_t i = 0; i < after->partition_count; i++)
        if (!has_partition(before, &after->partitions[i]))
            json_array_append_new(partitions, wire_encode_partition(&after->partitions[i]));
    for (size_t i = 0; i < after->fault_count; i++)
        if (!has_fault(before, &after->faults[i]))
            json_array_append_new(faults, wire_encode_fault(&after->faults[i]));
    return json_pack("{s:I, s:o, s:o, s:o, s:o, s:o}", "began_ns", (json_int_t)monotonic_now_ns(),
                     "healed", healed, "removed", removed, "partitions", partitions, "faults",
                     faults, "clocks", describe_clocks(before, after));
}

void api_supervisor_report(struct api *api, json_t *change)
{
    if (!change)
        return;
    json_object_set_new(change, "done_ns", json_integer((json_int_t)monotonic_now_ns()));
    send_message(api, json_pack("{s:o}", "change", change));
}
