/* This header represents the parsed command line of `maelstrom test`. */
#ifndef SEVER_CHAOS_MAELSTROM_OPTIONS_H
#define SEVER_CHAOS_MAELSTROM_OPTIONS_H

#include "chaos/experiment/nemesis.h"
#include "chaos/maelstrom/models.h"
#include "proxy/base/clock_rule.h"
#include "proxy/fault/ruleset.h"

enum {
    MAELSTROM_NODES_MAX = RULESET_NODES_MAX,
    MAELSTROM_CLIENTS_MAX = 4096,
    MAELSTROM_FAULTS_MAX = 16,
};

enum maelstrom_latency { MAELSTROM_CONSTANT, MAELSTROM_UNIFORM, MAELSTROM_EXPONENTIAL };
enum maelstrom_topology {
    MAELSTROM_GRID,
    MAELSTROM_LINE,
    MAELSTROM_TREE2,
    MAELSTROM_TREE3,
    MAELSTROM_TREE4,
    MAELSTROM_TOTAL
};
enum maelstrom_fault_kind {
    MAELSTROM_PARTITION,
    MAELSTROM_ONE_WAY,
    MAELSTROM_KILL,
    MAELSTROM_PAUSE,
    MAELSTROM_CLOCK,
    MAELSTROM_ON_LINKS,
    MAELSTROM_RANDOM
};

struct maelstrom_fault { /* one fault of --nemesis */
    enum maelstrom_fault_kind kind;
    char name[RULESET_NAME_MAX]; /* as it was written */
    struct ruleset_fault rule;   /* used by MAELSTROM_ON_LINKS */
    struct clock_rule clock;     /* used by MAELSTROM_CLOCK */
    unsigned random_kinds;       /* used by MAELSTROM_RANDOM; see struct experiment_nemesis */
};

/* Reads a file, with the same contract as text_file_read. */
typedef int maelstrom_read_fn(const char *path, size_t limit, struct text *content,
                              struct error *error);

struct maelstrom_options {
    const struct maelstrom_workload *workload;
    const char *bin, *out; /* borrowed; out may be NULL */
    char **arguments;      /* the node program's arguments; the strings are borrowed */
    size_t argument_count;
    struct ruleset ruleset; /* the nodes, and the tables of faults */
    size_t concurrency;
    uint64_t time_limit_ns, recovery_ns, latency_ns, nemesis_interval_ns;
    double rate;         /* requests per second */
    double availability; /* the minimum fraction of requests that must succeed */
    enum maelstrom_latency latency;
    enum maelstrom_topology topology;
    struct maelstrom_fault faults[MAELSTROM_FAULTS_MAX];
    size_t fault_count;
    bool models[TXN_MODEL_COUNT], partial_models[MAELSTROM_PARTIAL_MODELS];
    size_t key_count, max_txn_length, max_writes_per_key, test_count;
    uint64_t seed;
    bool seeded, log_stderr, log_net_send, log_net_recv, json, help;
};

/* Parses the arguments after "test", and loads the files that they name with `read`. Returns 0, or
 * -EINVAL with the option as the error's location. Free *options in either case. */
[[nodiscard]]
int maelstrom_options_parse(int argc, char **argv, maelstrom_read_fn *read,
                            struct maelstrom_options *options, struct error *error);
void maelstrom_options_free(struct maelstrom_options *options);
/* Appends a line for each option. */
void maelstrom_options_help(struct text *out);
/* Appends the faults that take values, each with its defaults: "delay:200ms, loss:20%, ...". */
void maelstrom_options_list_faults(struct text *out);

/* Adds one fault of --nemesis, such as "loss:5%:link=n0->n1". The nodes must be set already. */
[[nodiscard]]
int maelstrom_options_add_fault(struct maelstrom_options *options, const char *text,
                                maelstrom_read_fn *read, struct error *error);

#endif
