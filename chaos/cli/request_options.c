/* Each command goes through the experiment parser alone, so any error belongs to its option. */
#include "chaos/cli/request_options.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cli/pasted_input.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/pasted.h"

/* Returns the length of a variable that only the real cluster can resolve, or 0. */
static size_t measure_cluster_variable(const char *text)
{
    static const char *const starts[] = {"{address.", "{port.", "{peers}"};
    for (size_t i = 0; i < sizeof(starts) / sizeof(starts[0]); i++)
        if (strncmp(text, starts[i], strlen(starts[i])) == 0 && strchr(text, '}'))
            return strcspn(text, "}") + 1;
    return 0;
}

static json_t *encode_for_any_cluster(const char *command)
{
    struct text general = {0};
    for (const char *at = command; *at;) {
        size_t length = measure_cluster_variable(at);
        if (length)
            text_append(&general, "{address}");
        else
            text_append_bytes(&general, at, ++length);
        at += length;
    }
    json_t *value = json_string(text_get(&general));
    text_free(&general);
    return value;
}

/* The client has a valid command for each other operation of the list. */
[[nodiscard]]
static int check_command(const char *option, const char *request, const char *command,
                         const struct operation_list *others, struct error *error)
{
    struct experiment parsed = {0};
    struct error cause = {0};
    if (!command)
        return 0;
    json_t *value = encode_for_any_cluster(command);
    if (!value)
        return error_set_at(error, -EINVAL, option, "the command is not UTF-8");
    json_t *client = json_pack("{s:b}", "calibrate", true);
    for (size_t i = 0; i < others->count; i++)
        json_object_set_new(client, others->items[i].key, json_string(others->items[i].example));
    json_object_set_new(client, request, value);
    json_t *file = json_pack("{s:i, s:{s:s, s:s, s:i, s:s, s:o}}", "format", EXPERIMENT_FORMAT,
                             "cluster", "network", "localhost", "launcher", "true", "nodes", 1,
                             "system", "client", "client", client);
    char *text = memory_must(json_dumps(file, 0));
    int code = experiment_parse_cluster(text, strlen(text), "", NULL, &parsed, &cause);
    experiment_free(&parsed);
    free(text);
    json_decref(file);
    return code < 0 ? error_set_at(error, code, option, "%s", cause.message) : 0;
}

[[nodiscard]]
static int check_commands(const struct cluster_options *options, struct error *error)
{
    const struct operation_list client = check_options_list_client(&options->checks);
    const struct operation_list audit = check_options_list_audit(&options->checks);
    const struct operation_list store =
        check_options_list_client(&(struct check_options){.write = "", .read = ""});
    int code = 0;
    for (const struct operation_command *it = client.items;
         !code && it < client.items + client.count; it++)
        code = check_command(it->option, it->key, it->text, &client, error);
    code = code ?: check_command("--setup", "setup", options->setup, &store, error);
    /* A probe and a command of the audit have the same variables as `setup`. */
    code = code ?: check_command("--check", "setup", options->check, &store, error);
    for (size_t i = 0; code == 0 && i < audit.count; i++)
        code = check_command(audit.items[i].option, "setup", audit.items[i].text, &store, error);
    return code;
}

[[nodiscard]]
static int check_exit_statuses(const struct cluster_options *options, struct error *error)
{
    for (size_t i = 0; i < options->minority_exit_count; i++) {
        char *end;
        long status = strtol(options->minority_exits[i], &end, 10);
        if (*end || status < 0 || status > UINT8_MAX)
            return error_set_at(error, -EINVAL, "--minority-exit",
                                "expected an exit status from 0 to 255, but found '%s'",
                                options->minority_exits[i]);
    }
    return 0;
}

static void clean_command(const char **command, struct text *cleaned)
{
    struct text text = {0};
    if (!*command)
        return;
    pasted_clean_command(*command, &text);
    text_free(cleaned);
    *cleaned = text;
    *command = text_get(cleaned);
}

/* Like argv, the cleaned commands last until the process ends, or parses other options. */
static void clean_commands(struct cluster_options *options)
{
    const char **common[] = {&options->checks.write, &options->checks.read, &options->setup,
                             &options->check,        &options->once,        &options->role};
    static struct text of_common[sizeof(common) / sizeof(common[0])], of_checks[CHECK_OPTIONS_MAX];
    for (size_t i = 0; i < sizeof(common) / sizeof(common[0]); i++)
        clean_command(common[i], &of_common[i]);
    for (size_t i = 0; check_option_at(i); i++)
        if (check_option_at(i)->role != CHECK_SETTING)
            clean_command(&options->checks.values[i], &of_checks[i]);
}

int request_options_check(struct cluster_options *options, struct error *error)
{
    clean_commands(options);
    pasted_warn_of_options(options);
    int code = check_options_validate(&options->checks, error);
    if (code < 0)
        return code;
    if ((options->store || options->assignment_count) && options_have_requests(options))
        return error_set(error, -EINVAL,
                         "--store and --set are for a store's own client, which "
                         "--write and --check replace: remove one of them");
    if (options->setup && !options->checks.write && !check_options_replace_write(&options->checks))
        return error_set(error, -EINVAL, "--setup needs --write and --read");
    return check_commands(options, error) ?: check_exit_statuses(options, error);
}
