/* The words are first sorted by option, and then read in the order of the table: so the last of an
 * option counts, and "2n" or a fault's link know the nodes wherever these were named. */
#include "chaos/maelstrom/options.h"

#include <errno.h>
#include <limits.h>

#include "chaos/maelstrom/world.h"
#include "proxy/base/units.h"

#define NUMBER_MAX 1e6

struct reading {
    struct maelstrom_options *options;
    maelstrom_read_fn *read;
    void *field; /* of the option that is being read */
    struct error *error;
};
typedef int value_fn(struct reading *self, const char *text);

static int read_text(struct reading *self, const char *text)
{
    *(const char **)self->field = text;
    return 0;
}

static int read_flag(struct reading *self, const char *text)
{
    (void)text;
    *(bool *)self->field = true;
    return 0;
}

static int parse_count(const char *text, int64_t most, size_t *count, struct error *error)
{
    int64_t value = 0;
    int code = units_parse_integer(text, 1, most, "number", &value, error);
    *count = (size_t)value;
    return code;
}

static int read_count(struct reading *self, const char *text)
{
    return parse_count(text, (int64_t)NUMBER_MAX, self->field, self->error);
}

/* A count that takes no memory: a huge one means "without end". */
static int read_bound(struct reading *self, const char *text)
{
    return parse_count(text, SSIZE_MAX, self->field, self->error);
}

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

static int read_time(struct reading *self, const char *text, double least, uint64_t unit_ns)
{
    double number = 0;
    int code = parse_number(text, least, NUMBER_MAX, &number, self->error);
    *(uint64_t *)self->field = (uint64_t)(number * (double)unit_ns);
    return code;
}

static int read_seconds(struct reading *self, const char *text)
{
    return read_time(self, text, 0.001, NS_PER_S);
}

static int read_seconds_or_zero(struct reading *self, const char *text)
{
    return read_time(self, text, 0, NS_PER_S);
}

static int read_milliseconds(struct reading *self, const char *text)
{
    return read_time(self, text, 0, NS_PER_MS);
}

static int read_rate(struct reading *self, const char *text)
{
    return parse_number(text, 0, NUMBER_MAX, self->field, self->error);
}

static int read_availability(struct reading *self, const char *text)
{
    if (parse_number(strcmp(text, "total") == 0 ? "1" : text, 0, 1, self->field, NULL) < 0)
        return error_set(self->error, -EINVAL, "'%s': write total, or a fraction from 0 to 1",
                         text);
    return 0;
}

static int read_seed(struct reading *self, const char *text)
{
    self->options->seeded = true;
    return units_parse_unsigned(text, "seed", self->field, self->error);
}

/* Its index in names, which end with NULL. */
static int choose(const char *const *names, const char *text, struct error *error)
{
    struct text all = {0};
    for (int i = 0; names[i]; i++)
        if (strcmp(names[i], text) == 0)
            return i;
    for (int i = 0; names[i]; i++)
        text_append(&all, "%s%s", i ? ", " : "", names[i]);
    error_set(error, -EINVAL, "'%.60s' is not one of %s", text, text_get(&all));
    text_free(&all);
    return -EINVAL;
}

static int read_workload(struct reading *self, const char *text)
{
#define ROW(name) &maelstrom_##name
#define NAME(row) maelstrom_##row.name
    static const struct maelstrom_workload *const rows[] = {MAELSTROM_WORKLOAD_LIST(ROW)};
    const char *const names[] = {MAELSTROM_WORKLOAD_LIST(NAME), NULL};
    int index = choose(names, text, self->error);
    if (index >= 0)
        self->options->workload = rows[index];
    return index;
}

static int read_distribution(struct reading *self, const char *text)
{
    static const char *const names[] = {"constant", "uniform", "exponential", NULL};
    int index = choose(names, text, self->error);
    if (index >= 0)
        self->options->latency = (enum maelstrom_latency)index;
    return index;
}

static int read_topology(struct reading *self, const char *text)
{
    static const char *const names[] = {"grid", "line", "tree2", "tree3", "tree4", "total", NULL};
    int index = choose(names, strcmp(text, "tree") == 0 ? "tree2" : text, self->error);
    if (index >= 0)
        self->options->topology = (enum maelstrom_topology)index;
    return index;
}

static int read_list(struct reading *self, const char *text, value_fn *add)
{
    char *copy = memory_copy_text(text), *rest = copy;
    int code = error_set(self->error, -EINVAL, "the list is empty");
    for (const char *word; (word = strsep(&rest, ", \r\n"));)
        if (word[0] && (code = add(self, word)) < 0)
            break;
    free(copy);
    return code;
}

static int add_node(struct reading *self, const char *name)
{
    struct ruleset_node node = {.kind = RULESET_NODE_MEMBER};
    bool taken = name[0] == 'c' && raw_is_integer(raw_of(name + 1));
    for (size_t i = 0; i < MAELSTROM_SERVICES; i++)
        taken |= strcmp(name, maelstrom_service_names[i]) == 0;
    if (taken)
        return error_set(self->error, -EINVAL, "%s is the name of a client or a service", name);
    if (snprintf(node.name, sizeof(node.name), "%s", name) >= RULESET_NAME_MAX)
        return error_set(self->error, -EINVAL, "a name can have at most %d bytes",
                         RULESET_NAME_MAX - 1);
    ruleset_add_node(&self->options->ruleset, &node);
    return ruleset_check(&self->options->ruleset, self->error);
}

static int read_node_count(struct reading *self, const char *text)
{
    size_t count;
    int code = parse_count(text, MAELSTROM_NODES_MAX, &count, self->error);
    ruleset_free(&self->options->ruleset);
    for (size_t i = 0; i < count && code == 0; i++) {
        char name[RULESET_NAME_MAX];
        snprintf(name, sizeof(name), "n%zu", i);
        code = add_node(self, name);
    }
    return code;
}

static int read_nodes(struct reading *self, const char *text)
{
    return read_list(self, text, add_node);
}

static int read_nodes_file(struct reading *self, const char *path)
{
    struct text content = {0};
    int code = self->read(path, 1 << 16, &content, self->error);
    if (code == 0)
        code = read_nodes(self, text_get(&content));
    text_free(&content);
    return code;
}

/* The first that needs the nodes. */
static int read_concurrency(struct reading *self, const char *text)
{
    struct maelstrom_options *options = self->options;
    size_t digits = strspn(text, "0123456789");
    uint64_t count = (uint64_t)raw_integer((struct raw){text, digits}, 0);
    bool each = strcmp(text + digits, "n") == 0;
    if (options->ruleset.node_count == 0)
        read_nodes(self, "n1,n2,n3,n4,n5");
    size_t factor = each ? options->ruleset.node_count : 1;
    if ((text[digits] && !each) || count == 0 || count > MAELSTROM_CLIENTS_MAX ||
        count * factor > MAELSTROM_CLIENTS_MAX)
        return error_set(self->error, -EINVAL,
                         "'%s': write a number such as 10, or 2n for two clients per node; the "
                         "total must be 1 to %d",
                         text, MAELSTROM_CLIENTS_MAX);
    options->concurrency = (size_t)count * factor;
    return 0;
}

static int add_model(struct reading *self, const char *name)
{
    enum txn_model model;
    name = maelstrom_model_usual_name(name);
    for (size_t i = 0; i < MAELSTROM_PARTIAL_MODELS; i++)
        if (strcmp(name, maelstrom_partial_models[i].name) == 0) {
            self->options->partial_models[i] = true;
            self->options->models[maelstrom_partial_models[i].weaker] = true;
            return 0;
        }
    int code = txn_model_parse(name, &model, self->error);
    if (code == 0)
        self->options->models[model] = true;
    return code;
}

static int read_models(struct reading *self, const char *text)
{
    return read_list(self, text, add_model);
}

static int add_fault(struct reading *self, const char *text)
{
    return maelstrom_options_add_fault(self->options, text, self->read, self->error);
}

static int read_nemesis(struct reading *self, const char *text)
{
    return strcmp(text, "none") == 0 ? 0 : read_list(self, text, add_fault);
}

#define AT(field) offsetof(struct maelstrom_options, field)
static const struct option_row {
    const char *name, *value; /* value: NULL for a flag */
    value_fn *read;           /* NULL: one of Jepsen's, which says nothing here */
    size_t offset;
    const char *otherwise, *help;
} rows[] = {
    {"--workload", "NAME", read_workload, 0, "lin-kv", "the workload to run and check (also -w)"},
    {"--bin", "FILE", read_text, AT(bin), NULL, "the program that each node runs"},
    {"--node", "NAME", add_node, 0, NULL, "add a node with this name (also -n)"},
    {"--nodes", "A,B", read_nodes, 0, NULL, "the names of the nodes [n1 to n5]"},
    {"--nodes-file", "FILE", read_nodes_file, 0, NULL,
     "read the node names from a file, one per line"},
    {"--node-count", "N", read_node_count, 0, NULL, "the number of nodes, named n0, n1, ..."},
    {"--concurrency", "N", read_concurrency, 0, "1n", "the number of clients; 2n is two per node"},
    {"--time-limit", "S", read_seconds, AT(time_limit_ns), "60",
     "the length of the test, in seconds"},
    {"--rate", "R", read_rate, AT(rate), "5", "total requests per second"},
    {"--latency", "MS", read_milliseconds, AT(latency_ns), "0",
     "mean latency between servers, not clients"},
    {"--latency-dist", "NAME", read_distribution, 0, "constant",
     "constant, uniform or exponential"},
    {"--nemesis", "A,B", read_nemesis, 0, NULL, "the faults to inject"},
    {"--nemesis-interval", "S", read_seconds, AT(nemesis_interval_ns), "10",
     "mean seconds that a fault stays on or off"},
    {"--recovery-time", "S", read_seconds_or_zero, AT(recovery_ns), "10",
     "seconds to wait before the final reads"},
    {"--topology", "NAME", read_topology, 0, "grid", "grid, line, tree, tree3, tree4 or total"},
    {"--availability", "SHARE", read_availability, AT(availability), NULL,
     "required success rate: total, or 0 to 1"},
    {"--consistency-models", "A,B", read_models, 0, "strict-serializable", "the models to check"},
    {"--key-count", "N", read_count, AT(key_count), "10", "keys in use at a time (txn, kafka)"},
    {"--max-txn-length", "N", read_count, AT(max_txn_length), "4",
     "maximum operations per transaction"},
    {"--max-writes-per-key", "N", read_bound, AT(max_writes_per_key), "16",
     "writes before a key is replaced"},
    {"--test-count", "N", read_bound, AT(test_count), "1",
     "number of runs; stop when one is not valid"},
    {"--seed", "N", read_seed, AT(seed), NULL, "the seed for latencies, faults and requests"},
    {"--out", "DIR", read_text, AT(out), NULL, "output directory [sever-results/maelstrom-SEED]"},
    {"--json", NULL, read_flag, AT(json), NULL, "print each run's results as one line of JSON"},
    {"--log-stderr", NULL, read_flag, AT(log_stderr), NULL,
     "show what nodes write to standard error"},
    {"--log-net-send", NULL, read_flag, AT(log_net_send), NULL,
     "show each message when it is sent"},
    {"--log-net-recv", NULL, read_flag, AT(log_net_recv), NULL,
     "show each message when it arrives"},
    {"--help", NULL, read_flag, AT(help), NULL, "print this help (also -h)"},
    {.name = "--username", .value = "NAME"},
    {.name = "--password", .value = "WORD"},
    {.name = "--ssh-private-key", .value = "FILE"},
    {.name = "--strict-host-key-checking"},
    {.name = "--no-ssh"},
    {.name = "--leave-db-running"},
    {.name = "--logging-json"},
};
enum { ROWS = sizeof(rows) / sizeof(rows[0]) };

/* word: without its first dash. */
static const struct option_row *find_row(const char *word)
{
    static const char *const letters[][2] = {{"w", "-workload"}, {"n", "-node"}, {"h", "-help"}};
    for (size_t i = 0; i < sizeof(letters) / sizeof(letters[0]); i++)
        if (word[0] == letters[i][0][0])
            word = letters[i][1];
    for (size_t i = 0; i < ROWS; i++) {
        const char *name = &rows[i].name[1];
        size_t length = strlen(name);
        if (strncmp(word, name, length) == 0 &&
            (!word[length] || (word[length] == '=' && rows[i].value)))
            return &rows[i];
    }
    return NULL;
}

static int read_row(struct reading *self, const struct option_row *row, const char *text)
{
    self->field = (char *)self->options + row->offset;
    if (!text || !row->read || row->read(self, text) >= 0)
        return 0;
    snprintf(self->error->place, sizeof(self->error->place), "%s", row->name);
    return -EINVAL;
}

/* A command line of the Gossip Glomers is copied around with "–-nemesis", which Maelstrom hands to
 * the node, to test it without faults. The word from its second dash on; NULL: it is no option. */
static const char *behind_dash(const char *word)
{
    static const char dash[] = "–";
    if (strncmp(word, dash, strlen(dash)) == 0)
        return word + strlen(dash);
    return word[0] == '-' ? word + 1 : NULL;
}

/* The value in -wecho or --workload=echo, or NULL. word: without its first dash. */
static const char *value_within(const char *word)
{
    const char *equals = strchr(word, '=');
    if (word[0] != '-')
        return word[1] ? word + 1 : NULL;
    return equals ? equals + 1 : NULL;
}

static int sort_words(struct reading *self, int argc, char **argv, const char *given[ROWS])
{
    bool ours = true;
    for (int i = 0; i < argc; i++) {
        const char *name = behind_dash(argv[i]);
        const struct option_row *row = name ? find_row(name) : NULL;
        const char *within = row ? value_within(name) : NULL;
        if (!ours || !name) {
            self->options->arguments[self->options->argument_count++] = argv[i];
        } else if (strcmp(argv[i], "--") == 0) {
            ours = false;
        } else if (!row) {
            return error_set_at(
                self->error, -EINVAL, argv[i],
                "no such option: see --help, and put your program's options after --");
        } else if (row->value && !within && i + 1 == argc) {
            return error_set_at(self->error, -EINVAL, argv[i], "its %s is missing", row->value);
        } else {
            const char *text = !row->value ? "" : within ? within : argv[++i];
            if (row->read != add_node)
                given[row - rows] = text;
            else if (read_row(self, row, text) < 0)
                return -EINVAL;
        }
    }
    return 0;
}

int maelstrom_options_parse(int argc, char **argv, maelstrom_read_fn *read,
                            struct maelstrom_options *options, struct error *error)
{
    struct reading self = {.options = options, .read = read, .error = error};
    const char *given[ROWS] = {0};
    *options = (struct maelstrom_options){
        .arguments = memory_allocate_zeroed((size_t)argc + 1, sizeof(char *))};
    int code = sort_words(&self, argc, argv, given);
    for (size_t i = 0; i < ROWS && code == 0; i++)
        code = read_row(&self, &rows[i], given[i] ? given[i] : rows[i].otherwise);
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
    for (const struct option_row *row = rows; row < rows + ROWS && row->help; row++) {
        text_append(out, "  %s %-*s %s", row->name, 24 - (int)strlen(row->name),
                    row->value ? row->value : "", row->help);
        if (row->otherwise)
            text_append(out, " [%s]", row->otherwise);
        text_append(out, "\n");
    }
}
