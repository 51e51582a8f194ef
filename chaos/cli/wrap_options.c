#include "chaos/cli/wrap_options.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "chaos/run/option_value.h"
#include "proxy/base/text.h"

static int parse_number(const char *text, unsigned maximum, unsigned *number)
{
    char *end;
    unsigned long value = strtoul(text, &end, 10);
    if (text[0] < '0' || text[0] > '9' || *end || value > maximum)
        return -EINVAL;
    *number = (unsigned)value;
    return 0;
}

/* Options that may be given several times. -EINVAL, 0; 1: it is none of them. */
static int take_repeated(int argc, char **argv, int *at, struct wrap_options *options,
                         struct error *missing, struct error *error)
{
    const struct {
        const char *name, *what;
        const char **values;
        size_t *count, most;
    } lists[] = {
        {"--port", "ports per node", options->ports, &options->port_count, EXPERIMENT_PORTS_MAX},
        {"--file", "files per node", options->files, &options->file_count, EXPERIMENT_FILES_MAX},
        {"--private", "private directories", options->private_directories, &options->private_count,
         WRAP_PRIVATE_MAX}};
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        const char *value = option_value(argc, argv, at, lists[i].name, missing);
        if (!value)
            continue;
        if (!*value && missing->code)
            return error_set(error, -EINVAL, "%s", missing->message);
        if (!*value)
            return error_set(error, -EINVAL, "%s is empty", lists[i].name);
        if (*lists[i].count == lists[i].most)
            return error_set(error, -EINVAL, "at most %zu %s are allowed", lists[i].most,
                             lists[i].what);
        lists[i].values[(*lists[i].count)++] = value;
        return 0;
    }
    return 1;
}

static int set_clients(struct wrap_options *options, const char *value, struct error *error)
{
    if (parse_number(value, WRAP_CLIENTS_MAX, &options->clients) == 0)
        return 0;
    return error_set(error, -EINVAL, "--clients %s: write a number up to %d", value,
                     WRAP_CLIENTS_MAX);
}

static int set_page(struct wrap_options *options, const char *value, struct error *error)
{
    if (parse_number(value, UINT16_MAX, &options->page_port) == 0 && options->page_port)
        return 0;
    return error_set(error, -EINVAL, "--page %s: write a port, such as 8080", value);
}

/* Takes the option at argv[*at]. 1: it is none with a value; 0, -EINVAL. */
static int take_option(int argc, char **argv, int *at, struct wrap_options *options,
                       struct error *error)
{
    const struct {
        const char *name;
        const char **value;
    } texts[] = {{"--nodes", &options->nodes},   {"--peers", &options->peers},
                 {"--subnet", &options->subnet}, {"--user", &options->user},
                 {"--once", &options->once},     {"--out", &options->out}};
    struct error missing = {0};
    const char *value = NULL;
    for (size_t i = 0; !value && i < sizeof(texts) / sizeof(texts[0]); i++) {
        value = option_value(argc, argv, at, texts[i].name, &missing);
        if (value)
            *texts[i].value = value;
    }
    int code = value ? 0 : 1;
    if (code)
        code = take_repeated(argc, argv, at, options, &missing, error);
    if (code == 1 && (value = option_value(argc, argv, at, "--clients", &missing)))
        code = missing.code ? 0 : set_clients(options, value, error);
    if (code == 1 && (value = option_value(argc, argv, at, "--page", &missing)))
        code = missing.code ? 0 : set_page(options, value, error);
    if (value && !missing.code && !*value)
        error_set(&missing, -EINVAL, "%s is empty", argv[*at]);
    if (missing.code)
        return error_set(error, -EINVAL, "%s", missing.message);
    return code;
}

bool wrap_names_experiment(const char *name)
{
    const char *dot = strrchr(name, '.');
    return dot && (!strcmp(dot, ".yaml") || !strcmp(dot, ".yml") || !strcmp(dot, ".json"));
}

int wrap_refuse_missing_dashes(const char *command, struct error *error)
{
    return error_set(error, -EINVAL,
                     "-- goes before the command: write sever wrap [OPTIONS] -- %.200s ...",
                     command);
}

static int check(const struct wrap_options *options, struct error *error)
{
    if (options->help)
        return 0;
    if (!options->file && options->command_count == 0)
        return error_set(error, -EINVAL,
                         "the command is missing: write sever wrap --nodes 3 -- COMMAND, or sever "
                         "wrap FILE");
    bool describes_cluster = options->nodes || options->port_count || options->peers ||
                             options->file_count || options->private_count || options->user ||
                             options->privileged || options->once || options->one_by_one;
    if (!options->file || !describes_cluster)
        return 0;
    if (!wrap_names_experiment(options->file))
        return wrap_refuse_missing_dashes(options->file, error);
    return error_set(error, -EINVAL,
                     "--nodes, --port, --peers, --file, --user, --private, --privileged, "
                     "--one-by-one and --once can't be combined with an experiment file: set them "
                     "in its cluster section");
}

/* Refuses a word that is neither a known option nor the experiment file. */
static int refuse_word(const struct wrap_options *options, const char *word, struct error *error)
{
    if (options->file && !wrap_names_experiment(options->file))
        return wrap_refuse_missing_dashes(options->file, error);
    if (word[0] == '-' && word[1])
        return error_set(error, -EINVAL,
                         "unknown option %s: see sever wrap --help, and put the command and its "
                         "options after --",
                         word);
    return error_set(
        error, -EINVAL,
        "unexpected '%s' after the experiment file: arguments for the nodes go after --", word);
}

int wrap_parse_options(int argc, char **argv, struct wrap_options *options, struct error *error)
{
    *options = (struct wrap_options){.clients = 1};
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--") == 0) {
            options->command = argv + i + 1;
            options->command_count = (size_t)(argc - i - 1);
            break;
        }
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            options->help = true;
            continue;
        }
        if (strcmp(argv[i], "--privileged") == 0) {
            options->privileged = true;
            continue;
        }
        if (strcmp(argv[i], "--one-by-one") == 0) {
            options->one_by_one = true;
            continue;
        }
        int code = take_option(argc, argv, &i, options, error);
        if (code < 0)
            return code;
        if (code == 0)
            continue;
        if (options->file || (argv[i][0] == '-' && argv[i][1]))
            return refuse_word(options, argv[i], error);
        options->file = argv[i];
    }
    return check(options, error);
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

static json_t *encode_ports(const struct wrap_options *options)
{
    json_t *ports = json_object();
    for (size_t i = 0; i < options->port_count; i++) {
        const char *port = options->ports[i], *equals = strchr(port, '=');
        const char *digits = equals ? equals + 1 : port;
        size_t length = equals ? (size_t)(equals - port) : strlen(port);
        unsigned number;
        json_t *value = parse_number(digits, UINT16_MAX, &number) == 0
                            ? json_integer((json_int_t)number)
                            : json_string(digits); /* refused by whoever reads it */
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

json_t *wrap_encode_cluster(const struct wrap_options *options)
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
    json_object_set_new(
        cluster, "command",
        encode_texts((const char *const *)options->command, options->command_count));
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

/* By way of a file that says the same, so that the same is refused with the same words. */
int wrap_make_cluster(const struct wrap_options *options, struct experiment *experiment,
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
    json_t *file = json_pack("{s:o}", "cluster", wrap_encode_cluster(options));
    char *text = memory_must(json_dumps(file, 0));
    struct error cause = {0};
    int code = experiment_parse_cluster(text, strlen(text), "", experiment, &cause);
    free(text);
    json_decref(file);
    return code < 0 ? error_set(error, code, "%s", cause.message) : 0;
}

bool wrap_listen_address(const char *address, unsigned port, char *buffer, size_t size)
{
    const char *dot = strchr(address, '.');
    if (!dot)
        return false;
    snprintf(buffer, size, "127%s:%u", dot, port);
    return true;
}
