/* `sever check`: the command line. chaos/doc/HISTORIES.md is its reference. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/cli/check_finding.h"
#include "chaos/run/option_value.h"
#include "proxy/base/units.h"

static void print_usage(FILE *out)
{
    fputs("usage: sever check [OPTION]... HISTORY...\n\n"
          "Checks recorded histories. Registers, locks and strings must be linearizable, and\n"
          "transactions must satisfy a consistency model. Sets, queues, counters, banks, logs\n"
          "and unique identifiers are checked against their own rules.\n\n"
          "HISTORY is a file, the directory of a run, or - for standard input. Sever reads its\n"
          "own history.jsonl and the formats of Jepsen, Elle, Porcupine, AWDIT, PolySI, dbcop\n"
          "and Cobra. It detects the format and the kind of history from the content.\n\n"
          "  --model NAME         the consistency model for transactions or registers, such as\n"
          "                       linearizable, serializable, snapshot-isolation or\n"
          "                       read-committed (default: strict-serializable)\n"
          "  --initial VALUE      the initial value of each register, counter or account\n"
          "  --negative-balances  allow the accounts of a bank to go below zero\n"
          "  --ignore-field NAME  ignore this field of Jepsen's operations; may be repeated\n"
          "  --time TIME          the time limit for each file, such as 5m; also --timeout\n"
          "  --memory SIZE        the memory limit for each file, such as 2GB\n"
          "  --json               print one JSON object per file, with counts of the\n"
          "                       operations that were checked and excluded\n\n"
          "A file is refused if Sever does not understand all of it, or if an option does not\n"
          "apply to it. The verdict is unknown if the check runs out of time or memory.\n\n"
          "Exit status: 0 if all files pass, 1 if one fails, otherwise 2 if one is refused,\n"
          "otherwise 3 if one is unknown. The reference is HISTORIES.md.\n",
          out);
}

static int parse_limit(const char *name, const char *text, struct check_options *options,
                       struct error *error)
{
    bool memory = strcmp(name, "--memory") == 0;
    uint64_t *limit = memory ? &options->memory_bytes : &options->timeout_ns;
    if ((memory ? units_parse_size : units_parse_duration)(text, limit, error))
        return -EINVAL;
    return *limit ? 0 : error_set(error, -EINVAL, "%s must be more than 0", name);
}

static int parse_initial(const char *name, const char *text, struct check_options *options,
                         struct error *error)
{
    struct edn_reader reader = {.at = text, .end = text + strlen(text)};
    struct edn value;
    bool whole = edn_read(&reader, &value) && reader.at == reader.end;
    options->has_initial = true;
    options->initial_value = (struct edn){0};
    if (whole && value.type == EDN_INTEGER && edn_integer(value) > NAMES_FIRST_NUMBER)
        options->initial = edn_integer(value);
    else if (whole && (value.type == EDN_STRING || *value.at == ':' || strcmp(text, "true") == 0 ||
                       strcmp(text, "false") == 0))
        options->initial_value = value;
    else
        return error_set(error, -EINVAL,
                         "%s must be an integer, not '%s'; registers may also start with true, "
                         "false, a :keyword or a string such as '\"a\"'",
                         name, text);
    return 0;
}

static int parse_model(const char *name, const char *text, struct check_options *options,
                       struct error *error)
{
    (void)name;
    options->model_name = text;
    options->model = TXN_STRICT_SERIALIZABLE;
    return strcmp(text, "linearizable") == 0 ? 0 : txn_model_parse(text, &options->model, error);
}

static int parse_field(const char *name, const char *text, struct check_options *options,
                       struct error *error)
{
    static const char *const essential[] = {"process", "type", "f", "value", "time_ns"};
    text += text[0] == ':';
    for (size_t i = 0; i < sizeof(essential) / sizeof(essential[0]); i++)
        if (strcmp(text, essential[i]) == 0)
            return error_set(error, -EINVAL, "the field '%s' cannot be ignored", text);
    if (options->ignored_count == CHECK_IGNORED_MAX)
        return error_set(error, -EINVAL, "%s may be given at most %d times", name,
                         CHECK_IGNORED_MAX);
    options->ignored_fields[options->ignored_count++] = text;
    return 0;
}

/* Parses the option at argv[*at], and moves *at to its last word. */
static int parse_option(int argc, char **argv, int *at, struct check_options *options,
                        struct error *error)
{
    static const struct {
        const char *name;
        int (*parse)(const char *name, const char *text, struct check_options *options,
                     struct error *error);
    } table[] = {{"--timeout", parse_limit}, {"--time", parse_limit},
                 {"--memory", parse_limit},  {"--initial", parse_initial},
                 {"--model", parse_model},   {"--ignore-field", parse_field}};
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        const char *text = option_value(argc, argv, at, table[i].name, error);
        if (text)
            return error->code ? error->code : table[i].parse(table[i].name, text, options, error);
    }
    if (strcmp(argv[*at], "--json") == 0)
        options->json = true;
    else if (strcmp(argv[*at], "--negative-balances") == 0)
        options->negative_balances = true;
    else
        return error_set(error, -EINVAL, "unknown option %s; see sever check --help", argv[*at]);
    return 0;
}

/* Moves the files to argv[1] and on. Returns their number, or -EINVAL. */
static int parse_arguments(int argc, char **argv, struct check_options *options,
                           struct error *error)
{
    int files = 0;
    for (int i = 1; i < argc; i++) {
        if (argv[i][0] != '-' || !argv[i][1])
            argv[++files] = argv[i];
        else if (parse_option(argc, argv, &i, options, error) < 0)
            return -EINVAL;
    }
    return files > 0 ? files
                     : error_set(error, -EINVAL, "name a history file or the directory of a run");
}

int check_command(int argc, char **argv)
{
    static const int ranks[] = {
        [REPORT_PASS] = 0, [REPORT_UNKNOWN] = 1, [REPORT_CANNOT_RUN] = 2, [REPORT_FAIL] = 3};
    enum report_outcome worst = REPORT_PASS;
    if (argc < 2) {
        print_usage(stderr);
        return REPORT_CANNOT_RUN;
    }
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            print_usage(stdout);
            return 0;
        }
    }
    struct check_options options = {.model = TXN_STRICT_SERIALIZABLE};
    struct error error = {0};
    int files = parse_arguments(argc, argv, &options, &error);
    if (files < 0) {
        command_print_error(&error);
        return REPORT_CANNOT_RUN;
    }
    for (int i = 1; i <= files; i++) {
        enum report_outcome outcome = check_supervise(argv[i], &options);
        worst = ranks[outcome] > ranks[worst] ? outcome : worst;
    }
    return (int)worst;
}
