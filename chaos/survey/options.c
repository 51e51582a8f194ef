#include "chaos/survey/options.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/localhost/procfile.h"

bool options_have_requests(const struct cluster_options *options)
{
    return options->checks.write || options->check || check_options_replace_write(&options->checks);
}

bool options_name_experiment(const char *name)
{
    const char *dot = strrchr(name, '.');
    return dot && (!strcmp(dot, ".yaml") || !strcmp(dot, ".yml") || !strcmp(dot, ".json"));
}

int options_refuse_missing_dashes(const char *command, struct error *error)
{
    return error_set(error, -EINVAL,
                     "-- goes before the command: write sever wrap [OPTIONS] -- %.200s ...",
                     command);
}

[[nodiscard]]
static int parse_number(const char *text, unsigned maximum, unsigned *number)
{
    char *end;
    unsigned long value = strtoul(text, &end, 10);
    if (text[0] < '0' || text[0] > '9' || *end || value > maximum)
        return -EINVAL;
    *number = (unsigned)value;
    return 0;
}

/* ---- localhost ------------------------------------------------------------------------------- */

static void add_node(json_t *nodes, const char *name, size_t length)
{
    if (!json_object_getn(nodes, name, length))
        json_object_setn_new(nodes, name, length, json_array());
}

static void add_numbered_nodes(json_t *nodes, long count)
{
    char name[TEXT_DECIMAL_MAX + 1] = "n";
    for (long i = 1; i <= count && i <= EXPERIMENT_NODES_MAX + 1; i++)
        add_node(nodes, name, 1 + text_format_decimal(i, name + 1));
}

static json_t *encode_servers(const struct cluster_options *options, const json_t *listed)
{
    json_t *nodes = json_object();
    struct procfile file = {0};
    bool has_lines =
        options->procfile && procfile_read(options->procfile, PROCFILE_COMMANDS, &file, NULL) == 0;
    for (size_t i = 0; has_lines && i < file.count; i++)
        add_node(nodes, file.lines[i].node, strlen(file.lines[i].node));
    procfile_free(&file);
    add_numbered_nodes(nodes, (long)json_integer_value(listed));
    for (size_t i = 0; i < json_array_size(listed); i++)
        add_node(nodes, json_string_value(json_array_get(listed, i)),
                 json_string_length(json_array_get(listed, i)));
    for (size_t i = 0; i < options->node_count; i++) {
        const char *name = options->node[i];
        size_t length = strcspn(name, "=");
        add_node(nodes, name, length);
        for (const char *at = name + length; *at++; at += strcspn(at, ",")) {
            at += *at == ':';
            json_array_append_new(json_object_getn(nodes, name, length),
                                  json_stringn(at, strcspn(at, ",")));
        }
    }
    for (size_t i = 0; !options->procfile && i < options->data_count; i++)
        add_numbered_nodes(nodes,
                           *options->data[i] == 'n' ? strtol(options->data[i] + 1, NULL, 10) : 0);
    add_numbered_nodes(nodes, json_object_size(nodes) == 0);
    return nodes;
}

/* Turns the encoded options of a lab into those of a cluster on localhost. */
static void move_to_localhost(const struct cluster_options *options, json_t *cluster)
{
    json_t *command = json_object_get(cluster, "command"), *data = json_object();
    json_object_set_new(cluster, "network", json_string("localhost"));
    json_object_set_new(
        cluster, "nodes",
        encode_servers(options, options->nodes ? json_object_get(cluster, "nodes") : NULL));
    if (options->procfile)
        json_object_set_new(cluster, "procfile", json_string(options->procfile));
    else
        json_object_set_new(cluster, "launcher",
                            options->command_count ? json_incref(command) : json_string("bash"));
    if (options->restarts)
        json_object_set_new(cluster, "restarts", json_string(options->restarts));
    /* With --json, the terminal belongs to the program that has started Sever. */
    bool is_in_terminal = isatty(STDIN_FILENO) && !options->json;
    if (options->terminal || (is_in_terminal && !options->procfile))
        json_object_set_new(cluster, "terminal", json_true());
    json_object_del(cluster, "command");
    for (size_t i = 0; i < options->data_count; i++)
        json_object_setn_new(data, options->data[i], strcspn(options->data[i], "="),
                             json_string(strchr(options->data[i], '=') + 1));
    if (options->data_count)
        json_object_set(cluster, "data", data);
    json_decref(data);
}

/* ---- the cluster ----------------------------------------------------------------------------- */

static json_t *encode_nodes(const char *nodes)
{
    unsigned count;
    if (!nodes)
        return json_integer(3);
    if (parse_number(nodes, UINT16_MAX, &count) == 0)
        return json_integer((json_int_t)count);
    json_t *names = json_array();
    for (const char *at = nodes;; at++) {
        size_t length = strcspn(at, ",");
        json_array_append_new(names, json_stringn(at, length));
        at += length;
        if (!*at)
            return names;
    }
}

static json_t *encode_ports(const struct cluster_options *options)
{
    json_t *ports = json_object();
    for (size_t i = 0; i < options->port_count; i++) {
        const char *port = options->ports[i], *equals = strchr(port, '=');
        const char *digits = equals ? equals + 1 : port;
        size_t length = equals ? (size_t)(equals - port) : strlen(port);
        unsigned number;
        json_t *value = parse_number(digits, UINT16_MAX, &number) == 0
                            ? json_integer((json_int_t)number)
                            : json_string(digits); /* the experiment parser refuses it */
        char *name = memory_must(strndup(port, length));
        json_object_set_new(ports, name, value);
        free(name);
    }
    return ports;
}

static json_t *encode_texts(const char *const *texts, size_t count)
{
    json_t *list = json_array();
    for (size_t i = 0; i < count; i++)
        json_array_append_new(list, json_string(texts[i]));
    return list;
}

bool options_is_url(const char *request)
{
    return strstr(request, "http://") == request || strstr(request, "https://") == request;
}

json_t *options_encode_client(const char *role)
{
    return json_pack("{s:o}", "role",
                     options_is_url(role) ? json_pack("{s:s}", "get", role) : json_string(role));
}

json_t *options_encode_allowed(const struct cluster_options *options)
{
    if (options->allows_real_data && !options->load)
        return json_string(ALLOW_ALL);
    return options->allowed_count ? encode_texts(options->allowed, options->allowed_count) : NULL;
}

json_t *options_encode_cluster(const struct cluster_options *options)
{
    json_t *cluster = json_object();
    json_object_set_new(cluster, "network", json_string("lab"));
    json_object_set_new(cluster, "nodes", encode_nodes(options->nodes));
    if (options->port_count)
        json_object_set_new(cluster, "ports", encode_ports(options));
    if (options->peers)
        json_object_set_new(cluster, "peers", json_string(options->peers));
    if (options->file_count)
        json_object_set_new(cluster, "files", encode_texts(options->files, options->file_count));
    if (options->private_count)
        json_object_set_new(cluster, "private",
                            encode_texts(options->private_directories, options->private_count));
    if (options->user)
        json_object_set_new(cluster, "user", json_string(options->user));
    if (options->privileged)
        json_object_set_new(cluster, "privileged", json_true());
    if (options->one_by_one)
        json_object_set_new(cluster, "start", json_string("one by one"));
    if (options->once)
        json_object_set_new(cluster, "once", json_pack("[s, s, s]", "sh", "-c", options->once));
    if (options->minority_exit_count)
        json_object_set_new(cluster, "minority_exit",
                            encode_texts(options->minority_exits, options->minority_exit_count));
    json_t *allowed = options_encode_allowed(options);
    if (allowed)
        json_object_set_new(cluster, "allow", allowed);
    if (options->role) { /* The parser refuses the system if the request is not UTF-8. */
        json_object_set_new(cluster, "system", json_string("client"));
        json_object_set_new(cluster, "client", options_encode_client(options->role));
    }
    json_object_set_new(
        cluster, "command",
        encode_texts((const char *const *)options->command, options->command_count));
    if (options->localhost)
        move_to_localhost(options, cluster);
    return cluster;
}

static bool are_texts(const char *const *words, size_t count)
{
    bool are = true;
    for (size_t i = 0; i < count && are; i++) {
        json_t *word = json_string(words[i]);
        are = word != NULL;
        json_decref(word);
    }
    return are;
}

/* Goes through the experiment parser, so that mistakes get the same messages as in a file. */
int options_make_cluster(const struct cluster_options *options, struct experiment *experiment,
                         struct error *error)
{
    if (!are_texts((const char *const *)options->command, options->command_count))
        return error_set(error, -EINVAL, "an argument of the command is not UTF-8");
    if (!are_texts(options->files, options->file_count) ||
        !are_texts(options->private_directories, options->private_count) ||
        (options->user && !are_texts(&options->user, 1)) ||
        (options->once && !are_texts(&options->once, 1)))
        return error_set(error, -EINVAL,
                         "the value of --file, --private, --user or --once is not UTF-8");
    json_t *file = json_pack("{s:o}", "cluster", options_encode_cluster(options));
    char *text = memory_must(json_dumps(file, 0));
    struct error cause = {0};
    int code = experiment_parse_cluster(text, strlen(text), "", NULL, experiment, &cause);
    free(text);
    json_decref(file);
    return code < 0 ? error_set(error, code, "%s", cause.message) : 0;
}
