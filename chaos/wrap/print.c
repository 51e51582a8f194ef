/* Tells the user of `sever wrap` where the nodes are, and how to inject faults. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/local/discovery.h"
#include "chaos/terminal/terminal.h"
#include "chaos/wrap/internal.h"
#include "chaos/wrap/json.h"
#include "proxy/base/json_text.h"
#include "proxy/wire/lab.h"

enum { NODE_ROWS_MAX = 9 }; /* With more, the text would not fit into a terminal of 24 rows. */

void wrap_print_line(const char *label, const char *format, ...)
{
    struct text message = {0}, lines = {0};
    va_list arguments;
    va_start(arguments, format);
    text_append_va(&message, format, arguments);
    va_end(arguments);
    if (terminal_is_interactive(stdout))
        terminal_append_wrapped(&lines, label, "%s", text_get(&message));
    else
        terminal_print_line(stdout, "%s%s", label, text_get(&message));
    for (char *rest = lines.data; rest && *rest;)
        terminal_print_line(stdout, "%s", strsep(&rest, "\n"));
    text_free(&lines);
    text_free(&message);
}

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
    size_t count = cluster_node_count(wrap->cluster);
    size_t shown =
        count > NODE_ROWS_MAX && wrap->has_lab && isatty(STDOUT_FILENO) ? NODE_ROWS_MAX - 1 : count;
    int width = (int)strlen("NODE");
    for (size_t i = 0; i < shown; i++)
        if ((int)strlen(cluster_node_name(wrap->cluster, i)) > width)
            width = (int)strlen(cluster_node_name(wrap->cluster, i));
    printf("\n  %-*s  %-15s%s\n", width, "NODE", wrap->has_lab ? "IN THE LAB" : "WITHOUT FAULTS",
           made->port_count ? "  FROM THIS HOST" : "");
    for (size_t i = 0; i < shown; i++) {
        const char *name = cluster_node_name(wrap->cluster, i);
        printf("  %-*s  %-15s", width, name, cluster_node_address(wrap->cluster, i));
        print_ports(made, name);
        printf("\n");
    }
    if (shown < count)
        printf("  severctl lab status also lists the other %zu nodes.\n", count - shown);
}

/* The user's other terminal then has no permission to use severd's socket. */
static bool runs_under_sudo(void)
{
    return geteuid() == 0 && strcmp(getenv("SUDO_UID") ?: "0", "0") != 0;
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
    printf("  %sseverctl %-24s  # %s\n", runs_under_sudo() ? "sudo " : "", words, comment);
}

/* The first line of a Procfile is often a job, on which a fault has no effect. */
static const char *choose_example(const struct experiment_cluster *cluster)
{
    if (cluster->leader_line)
        return "leader";
    for (size_t i = 0; i < cluster->node_count; i++)
        if (!cluster->localhost || !node_set_has(cluster->localhost->jobs, i))
            return cluster->nodes[i];
    return "n1";
}

static void print_hints(const struct wrap *wrap, const char *where)
{
    size_t count = cluster_node_count(wrap->cluster);
    const char *node = choose_example(&wrap->run.experiment.cluster);
    struct text directory = {0};
    printf("\nRun these commands %s (severctl --help lists more):\n", where);
    print_hint("show the nodes and the active faults", "status");
    if (count != 1)
        print_hint("partition one node from the others", "isolate %s", node);
    print_hint("remove all partitions", "heal");
    print_hint("take a node down, and restart it later", "%s %s --for 3s",
               wrap->run.experiment.cluster.has_disks ? "power-off" : "kill", node);
    report_append_shell_word(&directory, wrap->run.absolute);
    printf("%s%s:\n  export SEVER_URL=unix:%s/severd.sock\n",
           wrap->record.path.length ? "If several clusters run, first select this one"
                                    : "First select this cluster",
           runs_under_sudo() ? ", and use sudo --preserve-env=SEVER_URL" : "",
           text_get(&directory));
    text_free(&directory);
}

/* The page's URL comes last, so that it stays on the screen for as long as possible. */
static void print_ending(struct wrap *wrap, const char *how)
{
    printf("\n");
    wrap_store_print_news(wrap);
    wrap_requests_print(wrap);
    if (wrap->options.page_port)
        printf("Web UI: http://127.0.0.1:%u/#token=%s\n", wrap->options.page_port,
               cluster_token(wrap->cluster));
    printf("%s ends everything%s and saves your faults as a test.\n", how,
           wrap->options.load ? ", gives a verdict," : "");
    fflush(stdout);
}

/* Returns the errno of an attempt to bind the address, or 0. */
[[nodiscard]]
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
    size_t count = 0;
    for (size_t i = 0; i < made->port_count; i++) {
        const struct wire_lab_port *port = &made->ports[i];
        const struct wire_lab_node *node = wire_lab_find_node(made, port->node);
        char usual[WIRE_LAB_LISTEN_MAX];
        if (!node || !node->address_count ||
            !wrap_listen_address(node->addresses[0], port->port, usual, sizeof(usual)) ||
            strcmp(usual, port->listen) == 0)
            continue;
        if (count++ == 0)
            print_moved_port(port, usual);
    }
    if (count > 1)
        printf("  In all, %zu ports have moved. Use only the addresses in the list above.\n",
               count);
}

static void print_moved_stack_ports(const json_t *published, const struct wire_lab *made)
{
    for (size_t i = 0; i < made->port_count; i++) {
        const json_t *wanted = json_array_get(published, i);
        const struct wire_lab_port *port = &made->ports[i];
        if (json_object_get(wanted, "refusal"))
            printf("WARNING: %s does not lead to %s (%s).\n  To reach %s, connect to %s.\n",
                   json_text_at(wanted, "listen"), port->node, json_text_at(wanted, "refusal"),
                   port->node, port->listen);
    }
}

/* The address of a route takes the place of a published port. */
static void describe_routes(const struct wrap *wrap, struct wire_lab *made)
{
    const struct experiment_cluster *cluster = &wrap->run.experiment.cluster;
    for (size_t i = 0; i < cluster->node_count; i++) {
        char host[ADDRESS_HOST_MAX];
        struct wire_lab_node *node = &made->nodes[made->node_count++];
        *node = (struct wire_lab_node){.kind = RULESET_NODE_MEMBER, .address_count = 1};
        snprintf(node->name, sizeof(node->name), "%s", cluster_node_name(wrap->cluster, i));
        snprintf(node->addresses[0], sizeof(node->addresses[0]), "%s",
                 cluster_node_address(wrap->cluster, i));
        address_format_host(&cluster_public_addresses(wrap->cluster)[i], host);
        for (size_t k = 0; k < cluster->port_count && made->port_count < WIRE_LAB_PORTS_MAX; k++) {
            if (!experiment_node_has_port(cluster, i, k))
                continue;
            struct wire_lab_port *port = &made->ports[made->port_count++];
            port->port = cluster->ports[k].port;
            memcpy(port->node, node->name, sizeof(port->node));
            snprintf(port->listen, sizeof(port->listen), "%s:%u", host, port->port);
        }
    }
}

[[nodiscard]]
static int describe_network(const struct wrap *wrap, struct wire_lab *made, struct error *error)
{
    json_t *response = NULL;
    if (wrap->run.experiment.cluster.localhost) {
        wrap_localhost_describe(wrap, made);
        return 0;
    }
    if (!wrap->has_lab) {
        describe_routes(wrap, made);
        return 0;
    }
    int code = wire_client_request(cluster_client(wrap->cluster), "GET", "/v1/lab", NULL, &response,
                                   error);
    if (code == 0)
        code = wire_decode_lab(response, made, error);
    json_decref(response);
    return code;
}

static void print_localhost(struct wrap *wrap)
{
    const struct experiment_localhost *own = wrap->run.experiment.cluster.localhost;
    if (own->is_suite)
        return;
    printf("\n");
    if (own->is_shell)
        printf("Start each server in this shell, with & at the end of its command. It becomes a "
               "node.\n");
    wrap_localhost_print_nodes(wrap);
    printf("\nThe ports are open on this host too. The logs are NODE/log%s.\n",
           own->launcher.count && !own->is_shell ? " and " CLUSTER_LAUNCHER_LOG : "");
    print_hints(wrap, own->is_shell ? "here or in another terminal" : "in another terminal");
    print_ending(wrap, own->is_shell ? "Leaving the shell" : "Ctrl-C");
}

int wrap_print_lab(struct wrap *wrap, struct error *error)
{
    struct wire_lab *made = memory_allocate_zeroed(1, sizeof(*made));
    int code = describe_network(wrap, made, error);
    if (wrap->run.experiment.cluster.localhost) {
        print_localhost(wrap);
    } else if (code == 0) {
        print_nodes(wrap, made);
        print_hints(wrap, "in another terminal");
        if (wrap->source.stack)
            print_moved_stack_ports(json_object_get(wrap->source.stack, "published"), made);
        else if (wrap->has_lab)
            print_moved_ports(made);
        print_ending(wrap, "Ctrl-C");
    }
    if (code == 0 && wrap->options.json)
        code = wrap_json_write(wrap->output_fd, wrap->cluster, made, wrap->run.absolute,
                               wrap->options.page_port, error);
    free(made);
    return code;
}
