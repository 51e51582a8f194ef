/* Reads the command line of `maelstrom test`. The values are collected first, and then read in the
 * order of the table. The last value of an option therefore wins, and "2n" or a fault's link can
 * refer to nodes that are named later. */
#include "chaos/maelstrom/options.h"

#include <errno.h>
#include <limits.h>

#include "chaos/maelstrom/world.h"
#include "proxy/base/option.h"
#include "proxy/base/units.h"

#define NUMBER_MAX 1e6

/* The rows refer to this structure. */
struct reading {
    struct maelstrom_options options;
    maelstrom_read_fn *read;
};

static struct maelstrom_options *options_of(const struct option_value *value)
{
    return &((struct reading *)value->target)->options;
}

[[nodiscard]]
static int parse_number(const char *text, double least, double most, double *number,
                        struct error *error)
{
    char *end;
    double value = strtod(text, &end);
    if (end == text || *end || !(value >= least && value <= most))
        return error_set(error, -EINVAL, "'%s': write a number from %g to %.0f, without a unit",
                         text, least, most);
    *number = value;
    return 0;
}

[[nodiscard]]
static int read_time(const struct option_value *value, double least, uint64_t unit_ns)
{
    double number = 0;
    int code = parse_number(value->text, least, NUMBER_MAX, &number, value->error);
    *(uint64_t *)value->field = (uint64_t)(number * (double)unit_ns);
    return code;
}

[[nodiscard]]
static int read_seconds(const struct option_value *value)
{
    return read_time(value, 0.001, NS_PER_S);
}

[[nodiscard]]
static int read_seconds_or_zero(const struct option_value *value)
{
    return read_time(value, 0, NS_PER_S);
}

[[nodiscard]]
static int read_milliseconds(const struct option_value *value)
{
    return read_time(value, 0, NS_PER_MS);
}

[[nodiscard]]
static int read_rate(const struct option_value *value)
{
    return parse_number(value->text, 0, NUMBER_MAX, value->field, value->error);
}

[[nodiscard]]
static int read_availability(const struct option_value *value)
{
    if (parse_number(strcmp(value->text, "total") == 0 ? "1" : value->text, 0, 1, value->field,
                     NULL) < 0)
        return error_set(value->error, -EINVAL, "'%s': write total, or a fraction from 0 to 1",
                         value->text);
    return 0;
}

[[nodiscard]]
static int read_workload(const struct option_value *value)
{
#define ROW(name) &maelstrom_##name
#define NAME(row) maelstrom_##row.name
    static const struct maelstrom_workload *const workloads[] = {MAELSTROM_WORKLOAD_LIST(ROW)};
    const char *const names[] = {MAELSTROM_WORKLOAD_LIST(NAME), NULL};
    const struct option_row row = {"--workload", .read = option_read_choice, .size = sizeof(int),
                                   .choices = names};
    int index = 0, code = option_store(&row, value->text, &index, value->error);
    options_of(value)->workload = workloads[index];
    return code;
}

[[nodiscard]]
static int read_topology(const struct option_value *value)
{
    struct option_value name = *value;
    name.text = strcmp(value->text, "tree") == 0 ? "tree2" : value->text;
    return option_read_choice(&name);
}

typedef int item_fn(const struct option_value *value, const char *item);

[[nodiscard]]
static int read_list(const struct option_value *value, const char *list, item_fn *add)
{
    char *copy = memory_copy_text(list), *rest = copy;
    int code = error_set(value->error, -EINVAL, "the list is empty");
    for (const char *word; (word = strsep(&rest, ", \r\n"));)
        if (word[0] && (code = add(value, word)) < 0)
            break;
    free(copy);
    return code;
}

[[nodiscard]]
static int add_node(const struct option_value *value, const char *name)
{
    struct ruleset_node node = {.kind = RULESET_NODE_MEMBER};
    bool taken = name[0] == 'c' && raw_is_integer(raw_of(name + 1));
    for (size_t i = 0; i < MAELSTROM_SERVICES; i++)
        taken |= strcmp(name, maelstrom_service_names[i]) == 0;
    if (taken)
        return error_set(value->error, -EINVAL, "%s is the name of a client or a service", name);
    if (snprintf(node.name, sizeof(node.name), "%s", name) >= RULESET_NAME_MAX)
        return error_set(value->error, -EINVAL, "a name can have at most %d bytes",
                         RULESET_NAME_MAX - 1);
    ruleset_add_node(&options_of(value)->ruleset, &node);
    return ruleset_check(&options_of(value)->ruleset, value->error);
}

[[nodiscard]]
static int read_node_count(const struct option_value *value)
{
    int64_t count = 0;
    int code =
        units_parse_integer(value->text, 1, MAELSTROM_NODES_MAX, "number", &count, value->error);
    ruleset_free(&options_of(value)->ruleset);
    for (int i = 0; i < count && code == 0; i++) {
        char name[RULESET_NAME_MAX];
        snprintf(name, sizeof(name), "n%d", i);
        code = add_node(value, name);
    }
    return code;
}

[[nodiscard]]
static int read_node(const struct option_value *value)
{
    return add_node(value, value->text);
}

[[nodiscard]]
static int read_nodes(const struct option_value *value)
{
    return read_list(value, value->text, add_node);
}

[[nodiscard]]
static int read_nodes_file(const struct option_value *value)
{
    struct text content = {0};
    int code =
        ((struct reading *)value->target)->read(value->text, 1 << 16, &content, value->error);
    if (code == 0)
        code = read_list(value, text_get(&content), add_node);
    text_free(&content);
    return code;
}

/* This is the first reader that needs the nodes, so it also supplies the default ones. */
[[nodiscard]]
static int read_concurrency(const struct option_value *value)
{
    struct maelstrom_options *options = options_of(value);
    size_t digits = strspn(value->text, "0123456789");
    uint64_t count = (uint64_t)raw_integer((struct raw){value->text, digits}, 0);
    bool each = strcmp(value->text + digits, "n") == 0;
    if (options->ruleset.node_count == 0)
        (void)read_list(value, "n1,n2,n3,n4,n5", add_node);
    size_t factor = each ? options->ruleset.node_count : 1;
    if ((value->text[digits] && !each) || count == 0 || count > MAELSTROM_CLIENTS_MAX ||
        count * factor > MAELSTROM_CLIENTS_MAX)
        return error_set(value->error, -EINVAL,
                         "'%s': write a number such as 10, or 2n for two clients per node; the "
                         "total must be 1 to %d",
                         value->text, MAELSTROM_CLIENTS_MAX);
    options->concurrency = (size_t)count * factor;
    return 0;
}

[[nodiscard]]
static int add_model(const struct option_value *value, const char *name)
{
    enum txn_model model;
    name = maelstrom_model_usual_name(name);
    for (size_t i = 0; i < MAELSTROM_PARTIAL_MODELS; i++)
        if (strcmp(name, maelstrom_partial_models[i].name) == 0) {
            options_of(value)->partial_models[i] = true;
            options_of(value)->models[maelstrom_partial_models[i].weaker] = true;
            return 0;
        }
    int code = txn_model_parse(name, &model, value->error);
    if (code == 0)
        options_of(value)->models[model] = true;
    return code;
}

[[nodiscard]]
static int read_models(const struct option_value *value)
{
    return read_list(value, value->text, add_model);
}

[[nodiscard]]
static int add_fault(const struct option_value *value, const char *fault)
{
    return maelstrom_options_add_fault(options_of(value), fault,
                                       ((struct reading *)value->target)->read, value->error);
}

[[nodiscard]]
static int read_nemesis(const struct option_value *value)
{
    return strcmp(value->text, "none") == 0 ? 0 : read_list(value, value->text, add_fault);
}

static const char *const distributions[] = {"constant", "uniform", "exponential", NULL};
static const char *const topologies[] = {"grid", "line", "tree2", "tree3", "tree4", "total", NULL};

#define AT(member) OPTION_FIELD(struct reading, options.member)
static const struct option_row rows[] = {
    {"--workload", "NAME", "the workload to run and check", read_workload, .fallback = "lin-kv",
     .letter = 'w'},
    {"--bin", "FILE", "the program that each node runs", option_read_text, AT(bin)},
    {"--node", "NAME", "add a node with this name", read_node, .letter = 'n'},
    {"--nodes", "A,B", "the names of the nodes [n1 to n5]", .read = read_nodes},
    {"--nodes-file", "FILE", "read the node names from a file, one per line",
     .read = read_nodes_file},
    {"--node-count", "N", "the number of nodes, named n0, n1, ...", .read = read_node_count},
    {"--concurrency", "N", "the number of clients; 2n is two per node", read_concurrency,
     .fallback = "1n"},
    {"--time-limit", "S", "the length of the test, in seconds", read_seconds, AT(time_limit_ns),
     .fallback = "60"},
    {"--rate", "R", "total requests per second", read_rate, AT(rate), .fallback = "5"},
    {"--latency", "MS", "mean latency between servers, not clients", read_milliseconds,
     AT(latency_ns), .fallback = "0"},
    {"--latency-dist", "NAME", "constant, uniform or exponential", option_read_choice, AT(latency),
     .fallback = "constant", .choices = distributions},
    {"--nemesis", "A,B", "the faults to inject", .read = read_nemesis},
    {"--nemesis-interval", "S", "mean seconds that a fault stays on or off", read_seconds,
     AT(nemesis_interval_ns), .fallback = "10"},
    {"--recovery-time", "S", "seconds to wait before the final reads", read_seconds_or_zero,
     AT(recovery_ns), .fallback = "10"},
    {"--topology", "NAME", "grid, line, tree, tree3, tree4 or total", read_topology, AT(topology),
     .fallback = "grid", .choices = topologies},
    {"--availability", "SHARE", "required success rate: total, or 0 to 1", read_availability,
     AT(availability)},
    {"--consistency-models", "A,B", "the models to check", read_models,
     .fallback = "strict-serializable"},
    {"--key-count", "N", "keys in use at a time (txn, kafka)", option_read_integer, AT(key_count),
     .fallback = "10", .minimum = 1, .maximum = 1000000},
    {"--max-txn-length", "N", "maximum operations per transaction", option_read_integer,
     AT(max_txn_length), .fallback = "4", .minimum = 1, .maximum = 1000000},
    {"--max-writes-per-key", "N", "writes before a key is replaced", option_read_integer,
     AT(max_writes_per_key), .fallback = "16", .minimum = 1},
    {"--test-count", "N", "number of runs; stop when one is not valid", option_read_integer,
     AT(test_count), .fallback = "1", .minimum = 1},
    {"--seed", "N", "the seed for latencies, faults and requests", option_read_unsigned, AT(seed),
     .given = offsetof(struct reading, options.seeded)},
    {"--out", "DIR", "output directory [sever-results/maelstrom-SEED]", option_read_text, AT(out)},
    {"--json", NULL, "print each run's results as one line of JSON", option_read_flag, AT(json)},
    {"--log-stderr", NULL, "show what nodes write to standard error", option_read_flag,
     AT(log_stderr)},
    {"--log-net-send", NULL, "show each message when it is sent", option_read_flag,
     AT(log_net_send)},
    {"--log-net-recv", NULL, "show each message when it arrives", option_read_flag,
     AT(log_net_recv)},
    {"--help", NULL, "print this help", option_read_flag, AT(help), .letter = 'h'},
    /* Maelstrom inherits these options from Jepsen. They have no effect here. */
    {.name = "--username", .value = "NAME"},
    {.name = "--password", .value = "WORD"},
    {.name = "--ssh-private-key", .value = "FILE"},
    {.name = "--strict-host-key-checking"},
    {.name = "--no-ssh"},
    {.name = "--leave-db-running"},
    {.name = "--logging-json"},
    {0}};
enum { ROWS = sizeof(rows) / sizeof(rows[0]) - 1 };

/* A command line of the Gossip Glomers is often copied with an en dash in "–-nemesis". Maelstrom
 * hands that word to the node and tests without faults, but here it is the option. */
static const struct option_syntax syntax = {
    {rows}, "see --help, and put your program's options after --", OPTION_STYLE_EN_DASH};

[[nodiscard]]
static int collect(struct reading *self, int argc, char **argv, const char *given[ROWS],
                   struct error *error)
{
    struct maelstrom_options *options = &self->options;
    struct option_scanner scanner = {&syntax, argv, .end = argv + argc};
    struct option_value value;
    int code;
    while ((code = option_next(&scanner, &value, error)) > 0) {
        if (!value.row)
            options->arguments[options->argument_count++] = scanner.next[-1];
        else if (value.row->read != read_node)
            given[value.row - rows] = value.text ? value.text : "";
        else if (option_store(value.row, value.text, self, error) < 0)
            return -EINVAL;
        if (value.row && value.row->letter == 'h')
            return 0;
    }
    while (scanner.at_rest && scanner.next < scanner.end)
        options->arguments[options->argument_count++] = *scanner.next++;
    return code;
}

int maelstrom_options_parse(int argc, char **argv, maelstrom_read_fn *read,
                            struct maelstrom_options *options, struct error *error)
{
    struct reading self = {.options.arguments =
                               memory_allocate_zeroed((size_t)argc + 1, sizeof(char *)),
                           .read = read};
    const char *given[ROWS] = {0};
    int code = collect(&self, argc, argv, given, error);
    for (size_t i = 0; i < ROWS && code == 0; i++)
        if (given[i] || rows[i].fallback)
            code = option_store(&rows[i], given[i] ? given[i] : rows[i].fallback, &self, error);
    *options = self.options;
    if (code == 0 && !options->bin && !options->help)
        return error_set(error, -EINVAL, "specify the node's program, as in --bin ./node");
    return code;
}

void maelstrom_options_free(struct maelstrom_options *options)
{
    free(options->arguments);
    ruleset_free(&options->ruleset);
}

void maelstrom_options_help(struct text *out)
{
    option_append_help(rows, 32, out);
}
