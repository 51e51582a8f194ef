/* The command line of `sever with`. It has an option for each fault type that has a severctl
 * command, so a new type needs no change here. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cli/commands.h"
#include "chaos/sweep/point.h"
#include "chaos/sweep/sweep.h"
#include "chaos/with/network.h"
#include "chaos/with/with.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"
#include "proxy/fault/type.h"
#include "proxy/wire/token.h"

enum { OPTION_TEXT_MAX = 96, SEEDS = 1000000 };

struct with_options {
    struct with_plan plan;
    struct sweep_options sweep;
    bool has_seed, is_sweep, needs_sweep;
    const char *added;
    /* The fault options are parsed once all ports are known. */
    struct option_value faults[WITH_FAULTS_MAX];
    size_t fault_count;
    struct option_row fault_rows[RULESET_FAULT_TYPES + 1];
    char names[RULESET_FAULT_TYPES][OPTION_TEXT_MAX], values[RULESET_FAULT_TYPES][OPTION_TEXT_MAX];
};

[[nodiscard]]
static int read_port(const struct option_value *value)
{
    return with_plan_add_service(value->field, value->text, value->error);
}

[[nodiscard]]
static int read_nemesis(const struct option_value *value)
{
    struct with_options *options = value->target;
    return with_plan_set_nemesis(&options->plan, value->text, value->error);
}

[[nodiscard]]
static int read_sweep_faults(const struct option_value *value)
{
    return sweep_faults_parse(value->text, value->field, value->error);
}

[[nodiscard]]
static int note_fault(const struct option_value *value)
{
    struct with_options *options = value->target;
    if (options->fault_count == WITH_FAULTS_MAX)
        return error_set(value->error, -EINVAL, "there can be at most %d faults", WITH_FAULTS_MAX);
    options->faults[options->fault_count++] = *value;
    return 0;
}

#define AT(member) OPTION_FIELD(struct with_options, member)
static const char *const networks[] = {"auto", "lab", "routes", NULL};
static const struct option_row rows[] = {
    {"--port", "[NAME=]PORT[:HOST:PORT]",
     "send the connections to this local port through severd, to the same port or to HOST:PORT; "
     "append /udp for UDP; a NAME alone gets its port from --add; can be repeated",
     read_port, AT(plan)},
    {"--all", NULL, "treat all other outgoing connections as the service '" WITH_OTHER "'",
     option_read_flag, AT(plan.covers_all)},
    {"--add", "[NAME=]PORT[:HOST:PORT]",
     "from inside the command, add a service or set its port, and print the port to connect to",
     option_read_text, AT(added)},
    {"--network", "KIND", "use a lab, routes, or auto, which is a lab if the machine allows one",
     option_read_choice, AT(plan.network), .fallback = "auto", .choices = networks},
    {"--nemesis", "KIND,...",
     "inject random faults: partition, delay, loss, reset, lost-reply or silence; all stands for "
     "these six, and random for the first three",
     .read = read_nemesis},
    {"--seed", "N", "seed all random decisions", option_read_unsigned, AT(plan.seed),
     .given = offsetof(struct with_options, has_seed)},
    {"--cut", "FOR@AT", "cut the network, as in --cut 3s@2s", .read = note_fault},
    {"--clock", "RULE",
     "shift the command's clock by an offset (+1h), to a date (2038-01-19T03:14:00Z) or to another "
     "rate (drift=10x); with manual, the command shifts it with severctl",
     .read = note_fault},
    {0}};

#define SWEEP_AT(member) AT(sweep.member), .given = offsetof(struct with_options, needs_sweep)
static const struct option_row sweep_rows[] = {
    {"--sweep", NULL, "run the command once for each of its requests and each fault",
     option_read_flag, AT(is_sweep)},
    {"--server", "COMMAND",
     "start this application, and sweep the requests that it sends while the command after -- runs",
     option_read_nonempty, SWEEP_AT(server)},
    {"--faults", "LIST",
     "sweep with these faults: request-lost, reply-lost, half-reply and silence (the default), "
     "no-reply, close, late-request, late-reply, refused and unanswered; or all; or all without "
     "some, as in all,-silence",
     read_sweep_faults, SWEEP_AT(faults)},
    {"--setup", "COMMAND", "reset the state with this shell command before each run of a sweep",
     option_read_nonempty, SWEEP_AT(setup)},
    {"--check", "COMMAND",
     "judge each run with this shell command, which gets $SEVER_STATUS and the file $SEVER_OUTPUT",
     option_read_nonempty, SWEEP_AT(check)},
    {"--must-succeed", NULL, "treat any exit status other than 0 as a finding", option_read_flag,
     SWEEP_AT(must_succeed)},
    {"--strict", NULL,
     "with --server, require pollers and subscribers to return after a reset, and run the final "
     "tests in full",
     option_read_flag, SWEEP_AT(is_strict)},
    {"--deadline", "DURATION",
     "treat a command, setup or check as hung after this time (default: 10s plus three times "
     "what it takes without faults)",
     option_read_duration, SWEEP_AT(timeout_ns), .minimum = 1, .maximum = RULESET_SPAN_NS_MAX},
    {"--recovery", "DURATION",
     "wait this long for the command to work again after a fault (default: 90s, but after a "
     "server's point the --deadline if you give one)",
     option_read_duration, SWEEP_AT(recovery_ns), .minimum = 1, .maximum = RULESET_SPAN_NS_MAX},
    {"--time", "DURATION", "try no further points after this time", option_read_duration,
     SWEEP_AT(time_ns), .minimum = 1, .maximum = RULESET_SPAN_NS_MAX},
    {"--only", "POINT", "repeat one finding; the sweep prints this option", option_read_nonempty,
     SWEEP_AT(only)},
    {"--show-requests", NULL, "show the first bytes of each request, which may hold passwords",
     option_read_flag, SWEEP_AT(shows_requests)},
    {"--out", "DIR", "write a sweep's results to this new or empty directory", option_read_nonempty,
     SWEEP_AT(out)},
    {"--json", NULL, "print a sweep's result as one JSON object", option_read_flag, SWEEP_AT(json)},
    {0}};

/* Turns severctl's "LINK UP [DOWN] | LINK MODEL" into "UP[,DOWN]". An option always needs a
 * value, so "LINK [PERCENT]" becomes "PERCENT". */
static void describe_values(const char *arguments, char *out)
{
    const char *next = arguments + strcspn(arguments, " ");
    size_t length = 0;
    next += *next == ' ';
    if (*next == '[') {
        snprintf(out, OPTION_TEXT_MAX, "%.*s", (int)strcspn(next + 1, "]"), next + 1);
        return;
    }
    for (; *next && strncmp(next, " |", 2) != 0 && length + 2 < OPTION_TEXT_MAX; next++) {
        bool separates = *next == ' ';
        if (separates && next[1] == '[')
            out[length++] = *++next;
        out[length++] = (char)(separates ? ',' : *next);
    }
    out[length] = '\0';
}

static void add_fault_rows(struct with_options *options)
{
    size_t count = 0;
    for (int type = 0; type < RULESET_FAULT_TYPES; type++) {
        const struct fault_verb *verb = &fault_type_of((enum ruleset_fault_type)type)->verb;
        if (!verb->summary)
            continue;
        snprintf(options->names[type], OPTION_TEXT_MAX, "--%s", verb->word);
        describe_values(verb->arguments, options->values[type]);
        options->fault_rows[count++] = (struct option_row){
            options->names[type], options->values[type][0] ? options->values[type] : "FOR@AT",
            verb->summary, .read = note_fault};
    }
}

[[nodiscard]]
static int complete_plan(struct with_options *options, const struct option_words *words,
                         struct error *error)
{
    struct with_plan *plan = &options->plan;
    int code = 0;
    if (words->operand_count || !words->rest_count)
        return error_set(error, -EINVAL,
                         "write the command after --, as in: sever with --port 6379 -- npm test");
    if (options->needs_sweep && !options->is_sweep)
        return error_set(error, -EINVAL,
                         "some of these options apply only to a sweep: add --sweep");
    if (options->sweep.is_strict && !options->sweep.server)
        return error_set_at(error, -EINVAL, "--strict",
                            "this applies only to the sweep of a server: add --server");
    if (options->is_sweep && (options->fault_count || plan->is_random))
        return error_set_at(error, -EINVAL, "--sweep",
                            "a sweep injects one fault at a time: remove the other faults");
    if (plan->covers_all && with_plan_add_service(plan, WITH_OTHER, error) < 0)
        return -EINVAL;
    if (plan->service_count == 0 && (options->fault_count == 0 || plan->is_random))
        return error_set(error, -EINVAL, "name at least one service, as in --port 6379");
    plan->silences_fallbacks = options->is_sweep;
    if (!options->has_seed)
        plan->seed = random_key_fold(monotonic_now_ns(), (uint64_t)getpid()) % SEEDS;
    for (size_t i = 0; code == 0 && i < options->fault_count; i++)
        code = with_plan_add_fault(plan, options->faults[i].row->name + strlen("--"),
                                   options->faults[i].text, error);
    /* A clock needs no network namespace. */
    if (plan->network == WITH_AUTO && plan->service_count == 0 && !plan->has_dns)
        plan->network = WITH_ROUTES;
    return code;
}

[[nodiscard]]
static int add_service(struct with_options *options, const struct option_words *words,
                       struct error *error)
{
    struct with_plan *plan = &options->plan;
    uint16_t port = 0;
    if (words->operand_count || words->rest_count || plan->service_count || options->fault_count ||
        options->is_sweep || options->needs_sweep || plan->covers_all || plan->is_random)
        return error_set(error, -EINVAL, "--add takes no other option and no command");
    int code = with_plan_add_service(plan, options->added, error);
    if (code == 0 && !plan->services[0].port)
        return error_set(error, -EINVAL, "--add needs a port, as in --add db=32768");
    if (code == 0 && (code = with_network_add(&plan->services[0], &port, error)) == 0)
        printf("%u\n", port);
    return code;
}

int cli_with(int argc, char **argv)
{
    struct with_options *options = memory_allocate_zeroed(1, sizeof(*options));
    const struct command_line line = {
        .usage = "usage: sever with --port PORT... [OPTION]... -- COMMAND...\n"
                 "Runs a command, such as a test suite, with faults between it and its services.\n",
        .options = {rows, options->fault_rows, sweep_rows},
        .notes =
            "A fault's value is [TARGET,]VALUE,...[,KEY=VALUE,...][,FOR@AT]. The values and keys\n"
            "are those of severctl. TARGET is a service's name, dns, or one direction such as\n"
            "'app->db'; the default is every service in both directions. The fault begins AT\n"
            "after the start and lasts FOR. Without FOR it lasts until the command ends.\n"
            "\n"
            "Examples:\n"
            "  sever with --port 6379 --delay 200ms --cut 3s@2s -- npm test\n"
            "  sever with --port db=5432 --port cache=6379 --loss db,5%,10s@1s -- pytest\n"
            "  sever with --port 5432 --sweep --check ./no-duplicates.sh -- node checkout.js\n"
            "  sever with --port 5432 --sweep --server 'node app.js' -- curl -f "
            "localhost:3000/buy\n"
            "\n"
            "The command gets SEVER_URL and SEVER_TOKEN, so it can change faults with severctl.\n"
            "exit status: the command's, but 2 if it passed and a fault had no effect\n"
            "of a sweep: 0 pass, 1 a finding, 2 cannot run, 3 unknown\n",
        .maximum = SIZE_MAX,
        .has_rest = true,
        .rest_name = "the command"};
    struct option_words words;
    struct error error = {0};
    add_fault_rows(options);
    int code = command_parse(&line, argc, argv, options, &words, &error);
    if (!options->added)
        wire_token_forget();
    if (code == 0)
        code = (options->added ? add_service : complete_plan)(options, &words, &error);
    if (code != 0)
        code = command_stop(&line, code, &error);
    else if (options->is_sweep)
        code = (int)sweep_run(&options->plan, &options->sweep, words.rest);
    else if (!options->added)
        code = with_run(&options->plan, words.rest);
    with_plan_free(&options->plan);
    free(options);
    return code;
}
