#include "tests/unit/chaos/calibration/fake_servers.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/driver/external/answer.h"
#include "chaos/try/checks/stages.h"
#include "proxy/base/json_text.h"
#include "proxy/base/minmax.h"

constexpr uint64_t START_NS = 1000 * NS_PER_S;
constexpr uint64_t LATENCY_NS = 2 * NS_PER_MS;
enum { CURL_CANNOT_CONNECT = 7, CURL_EMPTY_REPLY = 52 };

struct fake_world world;

struct fake_response fake_respond(int http_status, const char *format, ...)
{
    struct fake_response response = {.http_status = http_status};
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(response.text, sizeof(response.text), format, arguments);
    va_end(arguments);
    return response;
}

struct fake_response fake_hang_up(const struct fake_request *)
{
    return (struct fake_response){.exit_status = CURL_EMPTY_REPLY, .text = "Empty reply"};
}

struct fake_response fake_refuse(const struct fake_request *)
{
    return fake_respond(503, "no leader");
}

static bool is_open(const struct fake_server *server)
{
    return world.elapsed_ns >= server->opens_ns && !node_set_has(world.exited, server->node);
}

/* ---- the client ------------------------------------------------------------------------------ */

static uint64_t now_ns(void)
{
    return START_NS + world.elapsed_ns;
}

static struct fake_response send_to_port(unsigned long port, const json_t *body)
{
    const json_t *value = json_object_get(body, "value");
    char number[TEXT_DECIMAL_MAX] = "";
    if (json_is_integer(value))
        text_format_decimal(json_integer_value(value), number);
    for (struct fake_server *server = world.servers; server->serve; server++) {
        if (server->port != port || !is_open(server))
            continue;
        server->requests++;
        return server->serve(&(struct fake_request){server->node, json_text_at(body, "type"),
                                                    json_text_at(body, "key"),
                                                    json_string_value(value) ?: number, body});
    }
    return (struct fake_response){.exit_status = CURL_CANNOT_CONNECT, .text = "Connection refused"};
}

/* A command without a URL prints itself, and fails. */
static struct fake_response run_command(const char *command, const json_t *body)
{
    const char *port = strstr(command, "localhost:");
    if (!port) {
        struct fake_response failure = fake_respond(0, "%s", command);
        failure.exit_status = 1;
        return failure;
    }
    port += strlen("localhost:");
    return send_to_port(*port == '{'
                            ? (unsigned long)json_integer_value(json_object_get(body, "port"))
                            : strtoul(port, NULL, 10),
                        body);
}

static int call(const struct calibrated_connection *, json_t *body, uint64_t deadline_ns,
                json_t **reply, bool *, struct error *)
{
    const char *command = json_text_at(body, ANSWER_TARGET);
    const struct fake_response response = run_command(command, body);
    uint64_t end_ns = now_ns() + LATENCY_NS + response.latency_ns;
    struct answer_result result = {.timed_out = end_ns > deadline_ns, .ran_curl = true};
    if (!result.timed_out) {
        result.done = response.exit_status == 0;
        result.exit_status = response.exit_status;
        result.is_unconnected = response.exit_status == CURL_CANNOT_CONNECT;
        result.curl_status = response.http_status;
        text_append(&result.output, "%s", response.text);
    }
    world.elapsed_ns = min_uint64(end_ns, deadline_ns) - START_NS;
    *reply = answer_describe_raw(&result, body);
    answer_add_request(*reply, command);
    answer_result_free(&result);
    json_decref(body);
    return 0;
}

static bool pause_for(const struct calibrate_setup *, int pause_ms)
{
    world.elapsed_ns += (uint64_t)pause_ms * NS_PER_MS;
    return !world.interrupted_ns || world.elapsed_ns < world.interrupted_ns;
}

static int open_client(const struct calibrate_setup *, struct calibrated_connection *,
                       struct program_caller *, struct error *)
{
    return 0;
}

static void close_client(const struct calibrated_connection *, struct program_caller *)
{
}

/* Each call begins at the same simulated time. */
static void run_together(void *(*work)(void *argument), void *const *arguments, size_t count)
{
    uint64_t began_ns = world.elapsed_ns, ended_ns = began_ns;
    for (size_t i = 0; i < count; i++) {
        world.elapsed_ns = began_ns;
        work(arguments[i]);
        ended_ns = max_uint64(ended_ns, world.elapsed_ns);
    }
    world.elapsed_ns = ended_ns;
}

static const struct calibrate_operations operations = {
    &(const struct calibrated_transport){now_ns, call}, pause_for, open_client, close_client,
    run_together};

/* ---- the cluster ----------------------------------------------------------------------------- */

static void find_ports(void *, size_t node, struct port_search *search)
{
    for (const struct fake_server *server = world.servers; server->serve; server++) {
        if (server->node != node || world.elapsed_ns < server->opens_ns)
            continue;
        port_search_add(search, server->port, false);
        search->ports[port_search_find(search, server->port)].is_open = is_open(server);
    }
}

static void find_calls(void *, node_set *calls)
{
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        calls[i] |= world.calls[i];
}

static bool has_open_port(void *)
{
    return true;
}

static struct calibrate_traffic read_traffic(void *)
{
    struct calibrate_traffic traffic = {0};
    for (const struct fake_server *server = world.servers; server->serve; server++)
        traffic.to_nodes += server->requests;
    return traffic;
}

static bool is_starting(void *, uint64_t quiet_ns)
{
    return world.starting_ns && world.elapsed_ns < world.starting_ns + quiet_ns;
}

static int check_nodes(void *, struct error *error)
{
    if (!world.exited)
        return 0;
    return error_set(error, -ECHILD, "n%zu has exited", node_set_first(world.exited) + 1);
}

static void print(void *, const char *line)
{
    text_append(&world.printed, "%s\n", line);
}

static void show_progress(void *)
{
}

static void show_wait(void *, uint64_t)
{
}

static void append_nodes(struct text *out)
{
    for (const struct fake_server *server = world.servers; server->serve; server++) {
        if (server == world.servers || server->node != server[-1].node)
            text_append(out, "%sn%zu: [%u", server == world.servers ? "" : "], ", server->node + 1,
                        server->port);
        else if (!server->opens_ns)
            text_append(out, ", %u", server->port);
    }
    text_append(out, "]");
}

static void parse_experiment(void)
{
    struct text text = {0};
    text_append(&text, "format: 11\nname: test\nduration: 10s\nexpect: [no node crashes]\n"
                       "cluster: {network: localhost, launcher: start, nodes: {");
    append_nodes(&text);
    text_append(&text,
                "}%s, system: client, client: {calibrate: true, %s}}\n"
                "workload: {clients: 3, rate: 30, %s}\n",
                world.cluster ?: "",
                world.client
                    ?: "write: 'curl -d {value} localhost:{port}/{key}', "
                       "read: 'curl localhost:{port}/{key}'",
                world.workload ?: "kind: unique-keys");
    if (experiment_parse(text.data, text.length, "test", &world.experiment, &world.error) < 0)
        fail_msg("%s\n%s", world.error.message, text.data);
    world.experiment.workload.repeats_writes = world.repeats_writes;
    text_free(&text);
}

static void stop_cluster(void)
{
    programs_free(world.programs);
    experiment_free(&world.experiment);
    json_decref(world.data);
    text_free(&world.printed);
    text_free(&world.warnings);
    for (struct fake_server *server = world.servers; server->serve; server++)
        server->requests = 0;
    world.elapsed_ns = 0;
    world.exited = 0;
}

int fake_calibrate(void)
{
    static const struct programs_node nodes[EXPERIMENT_NODES_MAX];
    const struct experiment_cluster *cluster = &world.experiment.cluster;
    stop_cluster();
    parse_experiment();
    world.data = json_object();
    world.programs = programs_create(
        &(struct programs_setup){.cluster = cluster, .client = &cluster->client, .nodes = nodes});
    world.learned = programs_calibrated(world.programs);
    const struct driver_setup driver = {.workload = &world.experiment.workload,
                                        .prefix = "test-",
                                        .programs = world.programs,
                                        .nodes = (const char (*)[RULESET_NAME_MAX])cluster->nodes,
                                        .node_count = cluster->node_count,
                                        .unqueried = cluster->unqueried,
                                        .cluster = cluster,
                                        .check_nodes = check_nodes,
                                        .start_within_ns = cluster->ready_within_ns};
    const struct calibrate_setup setup = {.driver = &driver,
                                          .operations = &operations,
                                          .checks = checks_find_calibration(&world.experiment),
                                          .find_ports = find_ports,
                                          .find_calls = find_calls,
                                          .has_open_port = has_open_port,
                                          .print = print,
                                          .read_traffic = read_traffic,
                                          .is_starting = is_starting,
                                          .show_progress = show_progress,
                                          .show_wait = show_wait,
                                          .memory = world.memory,
                                          .warnings = &world.warnings,
                                          .may_avoid_overwrites = true};
    world.result = (struct calibrate_result){0};
    world.error = (struct error){0};
    return calibrate_client(&setup, &world.result, &world.error);
}

int fake_forget(void **)
{
    stop_cluster();
    world = (struct fake_world){0};
    return 0;
}
