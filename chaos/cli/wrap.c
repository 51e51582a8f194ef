/* `sever wrap` runs any cluster in a lab, without an experiment.
 *
 * Theory of operation. It starts what a run starts: severd, the lab and the nodes' commands. Then
 * it stays in the foreground and supervises them (wrap_watch.h), because they all end with this
 * process (chaos/process). The user injects faults with severctl, through severd's socket
 * in the output directory. The first signal asks the nodes to exit, and a second one kills them. */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cli/commands.h"
#include "chaos/cli/wrap_json.h"
#include "chaos/cli/wrap_options.h"
#include "chaos/cli/wrap_watch.h"
#include "chaos/cluster/cluster.h"
#include "chaos/compose/compose.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/process/postgres_path.h"
#include "chaos/process/process.h"
#include "chaos/run/directory.h"
#include "chaos/run/images.h"
#include "chaos/run/project.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/address.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text_file.h"
#include "proxy/wire/lab.h"
#include "proxy/wire/wrap_record.h"

struct wrap {
    struct wrap_options options;
    struct experiment experiment;
    json_t *stack;    /* This is NULL without a Compose file. See chaos/experiment/stack.h. */
    char *directory;  /* the output directory's path for display */
    int directory_fd; /* its descriptor */
    bool kept;        /* The directory already existed. */
    char *absolute;
    char *file_directory; /* NULL without a file */
    int abort_fd;
    int json_fd; /* With --json, this is the original standard output. */
    struct wrap_record record;
    struct wrap_disks disks;
    struct real_cluster *cluster;
    bool begun; /* The directory holds output from a node or from severd's exit. */
};

/* ---- output ---------------------------------------------------------------------------------- */

/* Prints the node's own port number only if it differs from the published one. */
static void print_ports(const struct wire_lab *made, const char *node)
{
    for (size_t i = 0; i < made->port_count; i++) {
        const struct wire_lab_port *port = &made->ports[i];
        const char *colon = strrchr(port->listen, ':');
        if (strcmp(port->node, node) != 0)
            continue;
        printf("  %s", port->listen);
        if (!colon || strtoul(colon + 1, NULL, 10) != port->port)
            printf(" -> :%u", port->port);
    }
}

static void print_nodes(const struct wrap *wrap, const struct wire_lab *made)
{
    printf("\n");
    for (size_t i = 0; i < made->node_count; i++) {
        const struct wire_lab_node *node = &made->nodes[i];
        printf("  %-10s %-15s", node->name, node->address_count ? node->addresses[0] : "");
        for (size_t k = 0; k < cluster_node_count(wrap->cluster); k++) {
            if (strcmp(cluster_node_name(wrap->cluster, k), node->name) == 0)
                printf(" pid %-8d", (int)cluster_node_pid(wrap->cluster, k));
        }
        print_ports(made, node->name);
        printf("\n");
    }
    printf("\nLogs are in %s/NODE/log.\n", wrap->directory);
    const struct wire_lab_node *gateway = wire_lab_find_node(made, WIRE_LAB_GATEWAY);
    if (made->port_count && gateway)
        printf(
            "The addresses on the right are published on this host. Nodes see those connections\n"
            "coming from the node 'gateway'. The addresses on the left %s\n",
            gateway->host ? "also work from this host."
                          : "work only inside the lab.\n"
                            "From this host they may lead to another lab or another machine.");
}

static void print_hint(const char *comment, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static void print_hint(const char *comment, const char *format, ...)
{
    char words[3 * RULESET_NAME_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(words, sizeof(words), format, arguments);
    va_end(arguments);
    int width = 29 + (strstr(words, "±") != NULL); /* "±" takes two bytes but one column. */
    printf("  severctl %-*s  # %s\n", width, words, comment);
}

static void print_hints(const struct wrap *wrap)
{
    const char *first = cluster_node_name(wrap->cluster, 0);
    if (wrap->options.page_port)
        printf("\nOpen the web UI in a browser:\n  http://127.0.0.1:%u/#token=%s\n"
               "To keep the token out of the browser's list of visited pages, leave out the part\n"
               "from # on, and enter the token in the page.\n",
               wrap->options.page_port, cluster_token(wrap->cluster));
    struct text directory = {0};
    report_append_shell_word(&directory, wrap->absolute);
    printf("\n%s:\n  export SEVER_URL=unix:%s/severd.sock\n",
           wrap->record.path.length
               ? "severctl finds this lab by itself. If you also run severd or another lab, select "
                 "it with"
               : "To select this lab for severctl, run",
           text_get(&directory));
    printf("\nTo inject faults, run these commands in another terminal:\n");
    text_free(&directory);
    if (cluster_node_count(wrap->cluster) > 1) {
        const char *second = cluster_node_name(wrap->cluster, 1);
        print_hint("partition one node from the others", "isolate %s", first);
        print_hint("cut one link in both directions", "cut %s %s", first, second);
        print_hint("cut it in one direction", "cut '%s->%s'", first, second);
        print_hint("add latency and jitter", "delay %s %s 80ms±20ms", first, second);
        print_hint("add packet loss", "loss %s %s 5%%", first, second);
    }
    print_hint("remove all partitions", "heal");
    print_hint("remove all other faults", "faults clear");
    print_hint("show the active faults", "status");
    print_hint("show which nodes are running", "lab status");
    print_hint("start a node that has exited", "lab restart %s", first);
    if (wrap->experiment.cluster.has_disks) {
        print_hint("lose what is not synced", "power-off %s --for 2s", first);
        print_hint("delay each fsync", "disk %s slow-fsync 1s", first);
    }
    print_hint("list TCP connections", "lab connections");
    print_hint("run a command inside the lab", "lab exec %s -- COMMAND",
               wrap->options.clients ? "client-1" : first);
}

/* Returns the errno of an attempt to bind the address, or 0. */
static int try_binding(const char *listen)
{
    struct address address;
    int on = 1, fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    int code = address_parse(listen, &address, NULL)                           ? EINVAL
               : bind(fd, (struct sockaddr *)&address.storage, address.length) ? errno
                                                                               : 0;
    close(fd);
    return code;
}

static void print_moved_port(const struct wire_lab_port *port, const char *usual)
{
    enum { REDIS_PORT = 6379 };
    const char *colon = strrchr(port->listen, ':');
    int code = try_binding(usual);
    if (code == EADDRINUSE)
        printf("WARNING: %s belongs to ANOTHER PROGRAM, not to %s.\n", usual, port->node);
    else
        printf("WARNING: %s does not lead to %s (%s).\n", usual, port->node,
               code ? strerror(code) : "it was in use");
    if (port->port == REDIS_PORT && colon)
        printf("  To reach %s, use: redis-cli -h %.*s -p %s\n", port->node,
               (int)(colon - port->listen), port->listen, colon + 1);
    else
        printf("  To reach %s, connect to %s.\n", port->node, port->listen);
}

/* The documents name the usual addresses, so a user who follows them would send commands to
 * whatever listens there. This is printed last, where it cannot scroll out of sight. */
static void print_moved_ports(const struct wire_lab *made)
{
    bool any = false;
    for (size_t i = 0; i < made->port_count; i++) {
        const struct wire_lab_port *port = &made->ports[i];
        const struct wire_lab_node *node = wire_lab_find_node(made, port->node);
        char usual[WIRE_LAB_LISTEN_MAX];
        if (!node || !node->address_count ||
            !wrap_listen_address(node->addresses[0], port->port, usual, sizeof(usual)) ||
            strcmp(usual, port->listen) == 0)
            continue;
        if (!any)
            printf("\n");
        any = true;
        print_moved_port(port, usual);
    }
}

static void print_moved_stack_ports(const json_t *published, const struct wire_lab *made)
{
    for (size_t i = 0; i < made->port_count; i++) {
        const json_t *wanted = json_array_get(published, i);
        const struct wire_lab_port *port = &made->ports[i];
        if (json_object_get(wanted, "refusal"))
            printf("\nWARNING: %s does not lead to %s (%s).\n  To reach %s, connect to %s.\n",
                   json_text_at(wanted, "listen"), port->node, json_text_at(wanted, "refusal"),
                   port->node, port->listen);
    }
}

static int print_lab(struct wrap *wrap, struct error *error)
{
    json_t *response = NULL;
    struct wire_lab *made = memory_allocate_zeroed(1, sizeof(*made));
    int code = wire_client_request(cluster_client(wrap->cluster), "GET", "/v1/lab", NULL, &response,
                                   error);
    if (code == 0)
        code = wire_decode_lab(response, made, error);
    if (code == 0) {
        print_nodes(wrap, made);
        print_hints(wrap);
        if (wrap->stack)
            print_moved_stack_ports(json_object_get(wrap->stack, "published"), made);
        else
            print_moved_ports(made);
        printf("\nCtrl-C ends everything.\n");
        fflush(stdout);
    }
    if (code == 0 && wrap->options.json)
        code = wrap_json_write(wrap->json_fd, wrap->cluster, made, wrap->absolute,
                               wrap->options.page_port, error);
    json_decref(response);
    free(made);
    return code;
}

/* ---- starting -------------------------------------------------------------------------------- */

/* A readable file that is not executable is an experiment, whatever its name. */
static bool is_program(const char *name)
{
    if (access(name, R_OK) == 0 && access(name, X_OK) != 0)
        return false;
    char *program = process_find_program(name, NULL);
    bool found = program != NULL;
    free(program);
    return found;
}

/* Nodes are asked for their roles at the port of the workload. A file for `sever wrap` needs no
 * valid workload, and the port is then the one named "client". */
static void choose_status_port(struct wrap *wrap, const char *content, size_t length)
{
    struct experiment whole = {0};
    bool is_valid = experiment_parse_derived(content, length, wrap->options.file, &wrap->experiment,
                                             &whole) == 0;
    snprintf(wrap->experiment.workload.port, sizeof(wrap->experiment.workload.port), "%s",
             is_valid ? whole.workload.port : "client");
    if (is_valid)
        experiment_free(&whole);
}

static int parse_cluster(struct wrap *wrap, const struct text *text, struct error *error)
{
    const char *file = wrap->options.file;
    struct experiment *experiment = &wrap->experiment;
    char *stack = NULL;
    int code =
        experiment_parse_cluster(text_get(text), text->length, file, NULL, experiment, error);
    if (code == 0)
        code = directory_of_file(file, &wrap->file_directory, error);
    if (code < 0 || !stack_is_awaited(&experiment->stack))
        return code;
    code = project_load_stack(experiment, wrap->file_directory, &stack, error);
    experiment_free(experiment);
    if (code < 0)
        return code;
    wrap->stack = json_loads(stack, 0, NULL);
    code = experiment_parse_cluster(text_get(text), text->length, file, stack, experiment, error);
    free(stack);
    return code;
}

static int read_cluster(struct wrap *wrap, struct error *error)
{
    const struct wrap_options *options = &wrap->options;
    struct text text = {0};
    if (!options->file)
        return wrap_make_cluster(options, &wrap->experiment, error);
    if (!wrap_names_experiment(options->file) && is_program(options->file))
        return wrap_refuse_missing_dashes(options->file, error);
    int code = text_file_read(options->file, EXPERIMENT_TEXT_MAX, &text, error);
    compose_replace_text(options->file, &text);
    if (code == 0)
        code = parse_cluster(wrap, &text, error);
    if (code == 0 && options->page_port)
        choose_status_port(wrap, text_get(&text), text.length);
    text_free(&text);
    const char *refusal = cluster_type_of(wrap->experiment.cluster.network)->wrap_refusal;
    if (code == 0 && refusal)
        return error_set_at(error, -EINVAL, options->file, "%s", refusal);
    wrap->experiment.cluster.network = EXPERIMENT_LAB;
    return code;
}

/* Most mistakes are in the command, so it is checked first. Its name may be a template. */
static int check_program(const struct wrap *wrap, struct error *error)
{
    const struct experiment_launch *first = wrap->experiment.cluster.launches;
    if (system_type_of(wrap->experiment.cluster.system)->needs_postgres_path)
        postgres_path_add("/usr");
    if (first->image)
        return 0;
    const char *name = first->command.items[0];
    char *program = strchr(name, '{') ? NULL : process_find_program(name, error);
    int code = program || strchr(name, '{') ? 0 : -ENOENT;
    free(program);
    return code;
}

static int make_directory(struct wrap *wrap, struct error *error)
{
    struct text name = {0};
    text_append(&name, "wrap-");
    directory_append_slug(
        wrap->options.file ? wrap->experiment.name : basename(wrap->options.command[0]), &name);
    wrap->kept = wrap->options.out && access(wrap->options.out, F_OK) == 0;
    wrap->directory_fd = directory_make(wrap->options.out, text_get(&name), &wrap->directory,
                                        &wrap->absolute, error);
    text_free(&name);
    return wrap->directory_fd < 0 ? wrap->directory_fd : 0;
}

static int ask_for_port(struct wrap *wrap, size_t node, unsigned port, const char *listen,
                        struct error *error)
{
    json_t *body = json_pack("{s:s, s:s, s:i}", "listen", listen, "node",
                             cluster_node_name(wrap->cluster, node), "port", (int)port);
    int code = wire_client_request(cluster_client(wrap->cluster), "POST", "/v1/lab/ports", body,
                                   NULL, error);
    json_decref(body);
    return code;
}

/* If the preferred address is in use, any free port will do. print_moved_ports warns of it. */
static int publish(struct wrap *wrap, size_t node, unsigned port, struct error *error)
{
    char listen[WIRE_LAB_LISTEN_MAX];
    if (wrap_listen_address(cluster_node_address(wrap->cluster, node), port, listen,
                            sizeof(listen)) &&
        ask_for_port(wrap, node, port, listen, NULL) == 0)
        return 0;
    return ask_for_port(wrap, node, port, "127.0.0.1:0", error);
}

/* Each entry of the list is the body of a request. One that gets another address is marked. */
static int publish_stack(struct wrap *wrap, struct error *error)
{
    struct wire_client *client = cluster_client(wrap->cluster);
    const json_t *published = json_object_get(wrap->stack, "published");
    int code = 0;
    for (size_t i = 0; code == 0 && i < json_array_size(published); i++) {
        json_t *wanted = json_array_get(published, i);
        struct error refusal = {0};
        if (wire_client_request(client, "POST", "/v1/lab/ports", wanted, NULL, &refusal) == 0)
            continue;
        json_t *any = json_copy(wanted);
        json_object_set_new(any, "listen", json_string("127.0.0.1:0"));
        json_object_set_new(wanted, "refusal", json_string(refusal.message));
        code = wire_client_request(client, "POST", "/v1/lab/ports", any, NULL, error);
        json_decref(any);
    }
    return code;
}

static int publish_all(struct wrap *wrap, struct error *error)
{
    const struct experiment_cluster *cluster = &wrap->experiment.cluster;
    int code = 0;
    for (size_t i = 0; i < cluster->node_count; i++) {
        for (size_t k = 0; code == 0 && k < cluster->port_count; k++)
            if (experiment_node_has_port(cluster, i, k))
                code = publish(wrap, i, cluster->ports[k].port, error);
    }
    return code;
}

static void print_progress(void *context, const char *what, double seconds)
{
    (void)context;
    printf("%s for %.0f s\n", what, seconds);
    fflush(stdout);
}

/* This must precede cluster_create, which may move the process into other namespaces. */
static void create_record(struct wrap *wrap)
{
    struct text socket_path = {0};
    struct error error = {0};
    text_append(&socket_path, "%s/severd.sock", wrap->absolute);
    if (wrap_record_create(text_get(&socket_path), &wrap->record, &error) < 0)
        terminal_print_line(stdout, "warning: severctl will need SEVER_URL, because %s",
                            error.message);
    text_free(&socket_path);
}

/* Reserves standard output for the line of JSON, and sends all other text to standard error. */
static int reserve_output(struct wrap *wrap, struct error *error)
{
    wrap->json_fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    if (wrap->json_fd < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
        return error_set(error, -errno, "--json needs an open standard output and standard error");
    return 0;
}

static int bring_up(struct wrap *wrap, struct error *error)
{
    struct cluster_setup setup = {
        .experiment = &wrap->experiment,
        .directory = wrap->absolute,
        .directory_fd = wrap->directory_fd,
        .seed = wrap->experiment.seed,
        .extra_arguments = wrap->options.file ? wrap->options.command : NULL,
        .extra_count = wrap->options.file ? wrap->options.command_count : 0,
        .abort_fd = wrap->abort_fd,
        .file_directory = wrap->file_directory,
        .subnet = wrap->options.subnet,
        .control_port = wrap->options.page_port,
        .progress = print_progress,
    };
    wrap->experiment.cluster.has_disks |= wrap->options.disks;
    wrap->experiment.workload.clients = wrap->options.clients;
    printf("Starting a lab with %zu node%s and %u client%s. Its files are in %s.\n",
           wrap->experiment.cluster.node_count, wrap->experiment.cluster.node_count == 1 ? "" : "s",
           wrap->options.clients, wrap->options.clients == 1 ? "" : "s", wrap->directory);
    fflush(stdout);
    int code = cluster_create(&setup, &wrap->cluster, error);
    wrap->begun = code == -ECHILD;
    if (code == 0)
        code = wrap->stack ? publish_stack(wrap, error) : publish_all(wrap, error);
    if (code == 0 && wrap->experiment.cluster.has_disks)
        code = wrap_disks_listen(&wrap->disks, wrap->directory_fd, error);
    wrap->begun |= code == 0;
    if (code == 0)
        code = cluster_start_nodes(
            wrap->cluster, monotonic_now_ns() + wrap->experiment.cluster.ready_within_ns, error);
    if (code == 0)
        code = wrap_report_processes(wrap->cluster, error);
    return code == 0 ? print_lab(wrap, error) : code;
}

static enum verdict_outcome perform(struct wrap *wrap)
{
    struct error error = {0};
    enum verdict_outcome outcome = VERDICT_CANNOT_RUN;
    create_record(wrap);
    int code = run_images_fetch(&wrap->experiment, wrap->options.file, &error);
    code = code ?: bring_up(wrap, &error);
    const char *advice = run_images_advise(&wrap->experiment);
    if (advice)
        terminal_print_line(stderr, "sever: warning: %s", advice);
    if (wrap->options.json)
        close(wrap->json_fd);
    if (code < 0)
        terminal_print_error(&error);
    else
        outcome =
            wrap_watch(wrap->cluster, wrap->options.page_port ? &wrap->experiment.cluster : NULL,
                       &wrap->disks, wrap->abort_fd);
    wrap_disks_close(&wrap->disks, wrap->directory_fd);
    wrap_record_remove(&wrap->record);
    if (outcome != VERDICT_PASS && wrap->begun)
        directory_print_if_closed(wrap->absolute, wrap->experiment.cluster.user);
    if (wrap->cluster) {
        wrap_stop_nodes(wrap->cluster);
        cluster_destroy(wrap->cluster);
    }
    if (!wrap->begun)
        directory_discard(wrap->directory_fd, wrap->absolute, wrap->kept);
    return outcome;
}

int cli_wrap(int argc, char **argv)
{
    struct wrap wrap = {.disks.listener = -1};
    struct error error = {0};
    enum verdict_outcome outcome = VERDICT_CANNOT_RUN;
    int code = wrap_parse_options(&wrap_command_line, argc, argv, &wrap.options, &error);
    if (code != 0)
        return command_stop(&wrap_command_line, code, &error);
    code = wrap.options.json ? reserve_output(&wrap, &error) : 0;
    if (code == 0)
        code = wrap.abort_fd = signals_open(&error);
    if (code >= 0)
        code = read_cluster(&wrap, &error);
    if (code == 0)
        code = check_program(&wrap, &error);
    if (code == 0)
        code = make_directory(&wrap, &error);
    if (code < 0) {
        terminal_print_error(&error);
    } else {
        signals_catch(true);
        outcome = perform(&wrap);
    }
    signals_close();
    experiment_free(&wrap.experiment);
    if (wrap.directory_fd > 0)
        close(wrap.directory_fd);
    json_decref(wrap.stack);
    free(wrap.directory);
    free(wrap.absolute);
    free(wrap.file_directory);
    return (int)terminal_end_output(outcome);
}
