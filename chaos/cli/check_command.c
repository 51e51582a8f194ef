/* Reads the command line of `sever check`. chaos/doc/HISTORIES.md is its reference. */
#include <errno.h>
#include <string.h>

#include "chaos/cli/check_finding.h"
#include "chaos/cli/commands.h"

[[nodiscard]]
static int read_initial(const struct option_value *given)
{
    struct check_options *options = given->target;
    const char *text = given->text;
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
        return error_set(
            given->error, -EINVAL,
            "the value must be an integer, not '%s'; registers may also start with true, "
            "false, a :keyword or a string such as '\"a\"'",
            text);
    return 0;
}

[[nodiscard]]
static int read_model(const struct option_value *given)
{
    struct check_options *options = given->target;
    const char *text = given->text;
    options->model_name = text;
    options->model = TXN_STRICT_SERIALIZABLE;
    return strcmp(text, "linearizable") == 0 ? 0
                                             : txn_model_parse(text, &options->model, given->error);
}

[[nodiscard]]
static int read_field(const struct option_value *given)
{
    static const char *const essential[] = {"process", "type", "f", "value", "time_ns"};
    struct option_value field = *given;
    field.text += field.text[0] == ':';
    for (size_t i = 0; i < sizeof(essential) / sizeof(essential[0]); i++)
        if (strcmp(field.text, essential[i]) == 0)
            return error_set(given->error, -EINVAL, "the field '%s' cannot be ignored", field.text);
    return option_read_list(&field);
}

#define AT(member) OPTION_FIELD(struct check_options, member)
static const struct option_row rows[] = {
    {"--model", "NAME",
     "the consistency model for transactions or registers, such as linearizable, serializable, "
     "snapshot-isolation or read-committed (default: strict-serializable)",
     read_model, AT(model)},
    {"--initial", "VALUE", "the initial value of each register, counter or account", read_initial,
     AT(initial)},
    {"--negative-balances", NULL, "allow the accounts of a bank to go below zero", option_read_flag,
     AT(negative_balances)},
    {"--within-leases", NULL, "count a lock as held only until its lease runs out",
     option_read_flag, AT(within_leases)},
    {"--ignore-field", "NAME", "ignore this field of Jepsen's operations; may be repeated",
     read_field, AT(ignored_fields), .count = offsetof(struct check_options, ignored_count)},
    {"--time", "TIME", "the time limit for each file, such as 5m", option_read_duration,
     AT(timeout_ns), .minimum = 1},
    {"--memory", "SIZE", "the memory limit for each file, such as 2GB", option_read_size,
     AT(memory_bytes), .minimum = 1},
    {"--json", NULL,
     "print one JSON object per file, with counts of the operations that were checked and excluded",
     option_read_flag, AT(json)},
    {0}};

static const struct command_line line = {
    .usage = "usage: sever check [OPTION]... HISTORY...\n\n"
             "Checks recorded histories. Registers, locks and strings must be linearizable, and\n"
             "transactions must satisfy a consistency model. Sets, queues, counters, banks, logs\n"
             "and unique identifiers are checked against their own rules.\n\n"
             "HISTORY is a file, the directory of a run, or - for standard input. Sever reads its\n"
             "own history.jsonl and the formats of Jepsen, Elle, Porcupine, AWDIT, PolySI, dbcop\n"
             "and Cobra. It detects the format and the kind of history from the content.\n",
    .example = "sever check --model snapshot-isolation history.edn",
    .options = {rows},
    .notes = "A file is refused if Sever does not understand all of it, or if an option does not\n"
             "apply to it. The verdict is unknown if the check runs out of time or memory.\n\n"
             "Exit status: 0 if all files pass, 1 if one fails, otherwise 2 if one is refused,\n"
             "otherwise 3 if one is unknown. The reference is HISTORIES.md.\n",
    .maximum = SIZE_MAX,
};

int cli_check(int argc, char **argv)
{
    static const int ranks[] = {
        [VERDICT_PASS] = 0, [VERDICT_UNKNOWN] = 1, [VERDICT_CANNOT_RUN] = 2, [VERDICT_FAIL] = 3};
    enum verdict_outcome worst = VERDICT_PASS;
    struct check_options options = {.model = TXN_STRICT_SERIALIZABLE};
    struct option_words files;
    struct error error = {0};
    int code =
        argc < 2 ? COMMAND_USAGE : command_parse(&line, argc, argv, &options, &files, &error);
    if (code == 0 && files.operand_count == 0)
        code = error_set(&error, -EINVAL, "name a history file or the directory of a run");
    if (code != 0)
        return command_stop(&line, code, &error);
    for (size_t i = 0; i < files.operand_count; i++) {
        enum verdict_outcome outcome = cli_check_supervise(files.operands[i], &options);
        worst = ranks[outcome] > ranks[worst] ? outcome : worst;
    }
    return (int)worst;
}
