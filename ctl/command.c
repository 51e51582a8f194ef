/* Finds the command that the user asked for, and runs it or prints its help. The completion script
 * reads the lists under "Commands that ...:", "Options:" and "Types:" from that help. */
#include "ctl/command.h"
#include "ctl/commands/steps.h"
#include "ctl/connect.h"
#include "ctl/kubernetes.h"
#include "ctl/lib/fault_words.h"
#include "ctl/lib/screen.h"
#include "ctl/words/synonyms.h"

#include "proxy/base/plain.h"
#include "proxy/base/version.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ctl/input/ports.h"
#include "proxy/fault/ruleset_parameter_text.h"

const struct command *command_find(const char *name)
{
    const struct command *command;
    for (size_t i = 0; (command = command_at(i)); i++)
        if (strcmp(command->name, name) == 0)
            break;
    return command;
}

enum { NAME_MAX_LENGTH = 32, HELP_WIDTH = 78 };

static size_t least(size_t a, size_t b, size_t c)
{
    size_t smaller = a < b ? a : b;
    return smaller < c ? smaller : c;
}

/* Returns the Damerau-Levenshtein distance, in which swapping two adjacent letters is one edit.
 * Neither string may be longer than NAME_MAX_LENGTH. */
static size_t edit_distance(const char *a, const char *b)
{
    size_t table[NAME_MAX_LENGTH + 1][NAME_MAX_LENGTH + 1];
    size_t rows = strlen(a), columns = strlen(b);
    for (size_t i = 0; i <= rows; i++) {
        for (size_t j = 0; j <= columns; j++) {
            if (i == 0 || j == 0) {
                table[i][j] = i + j;
                continue;
            }
            table[i][j] = least(table[i - 1][j] + 1, table[i][j - 1] + 1,
                                table[i - 1][j - 1] + (a[i - 1] != b[j - 1]));
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1] &&
                table[i - 2][j - 2] + 1 < table[i][j])
                table[i][j] = table[i - 2][j - 2] + 1;
        }
    }
    return table[rows][columns];
}

const char *command_nearest(const char *name)
{
    size_t length = strlen(name);
    if (length == 0 || length > NAME_MAX_LENGTH)
        return NULL;
    size_t best_edits = 1 + (length + 1) / 3; /* A larger distance is unlikely to be a typo. */
    const char *best = NULL;
    const struct command *command;
    for (size_t i = 0; (command = command_at(i)); i++) {
        size_t distance = edit_distance(name, command->name);
        if (distance < best_edits) {
            best_edits = distance;
            best = command->name;
        }
    }
    return best;
}

static void append_options(struct text *text, uint64_t options)
{
    for (size_t i = 0; i < ARGUMENTS_OPTION_COUNT; i++) {
        const struct option_row *row = &arguments_options[i];
        if (!(ARGUMENTS_BIT(i) & options))
            continue;
        char left[64];
        snprintf(left, sizeof(left), "%s%s%s", row->name, row->value ? " " : "",
                 row->value ? row->value : "");
        text_append(text, "  %-19s  %s\n", left, row->help);
    }
}

void command_format_overview(struct text *text)
{
    text_append(
        text, "usage: severctl COMMAND [ARGUMENTS] [OPTIONS]\n\n"
              "Injects network partitions, latency, packet loss and clock skew through severd.\n");
    const struct command *command;
    for (size_t i = 0; (command = command_at(i)); i++) {
        if (command_heading(command))
            text_append(text, "\nCommands that %s:\n", command_heading(command));
        text_append(text, "  %-12s  %s\n", command->name, command->summary);
    }
    text_append(text, "\nOptions for every command:\n");
    append_options(text, OPTION_COMMON);
    text_append(text, "\nOptions with --kube:\n");
    append_options(text, OPTION_WITH_KUBE);
    text_append(text, "\n"
                      "Exit codes: 0 success, 1 request refused, 2 invalid command line or file,\n"
                      "3 severd is unreachable, 4 success but standard output can't be written,\n"
                      "5 a requirement of severd is missing (doctor).\n"
                      "Run severctl help COMMAND for details and an example.\n");
}

/* This fits on one screen. */
static void format_common_commands(struct text *text)
{
    static const char *const names[] = {"status", "split", "isolate", "cut",  "heal",
                                        "delay",  "loss",  "clock",   "kill", "restart"};
    text_append(text, "usage: severctl COMMAND [ARGUMENTS] [OPTIONS]\n\nCommon commands:\n");
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        text_append(text, "  %-8s  %s\n", names[i], command_find(names[i])->summary);
    text_append(text,
                "\nExample:\n  %s\n\n"
                "Run severctl help for all commands, options and exit codes.\n"
                "Run severctl help COMMAND for details and an example.\n",
                command_find("split")->example);
}

void command_format_help(struct text *text, const struct command *command)
{
    text_append(text, "usage: severctl %s%s%s\n\n%c%s.\n", command->name,
                command->arguments[0] ? " " : "", command->arguments,
                toupper((unsigned char)command->summary[0]), command->summary + 1);
    struct text list = {0};
    enum ruleset_fault_type type;
    text_append_wrapped(text, command->details, 0, HELP_WIDTH);
    if (command->run == ctl_run_fault && fault_words_find(command->name, &type)) {
        text_append(text, "\n");
        text_append_wrapped(text, fault_link_words, 0, HELP_WIDTH);
        text_append(text, "\nParameters (see FAULT-MODEL.md):\n  ");
        ruleset_parameter_list(type, &list);
    } else if (command->run == ctl_run_faults) {
        text_append(text, "\nTypes:\n  ");
        for (type = 0; type < RULESET_FAULT_TYPES; type++)
            text_append(&list, "%s%s", type ? ", " : "", ruleset_fault_type_name(type));
    }
    text_append_wrapped(text, text_get(&list), 2, HELP_WIDTH);
    text_free(&list);
    text_append(text, "\nOptions:\n");
    append_options(text, command->options | OPTION_COMMON);
    text_append(text, "\nExample:\n  %s\n", command->example);
}

/* The words are sent as JSON, so they must be valid UTF-8. The command after "--" is exempt. */
static bool all_text(const struct arguments *arguments)
{
    for (size_t i = 0; i < arguments->word_count; i++) {
        json_t *text = json_string(arguments->words[i]);
        json_decref(text);
        if (!text)
            return false;
    }
    return true;
}

[[nodiscard]]
static int run_command(struct session *session, const struct command *command,
                       const struct arguments *arguments)
{
    size_t given = arguments->word_count - 1;
    if (arguments->given & OPTION_WITH_KUBE && !(arguments->given & OPTION_KUBE))
        return session_usage(
            session,
            "-n, --namespace, --context, --kubeconfig, --ruleset and --host-timeout need --kube");
    if (arguments_check_options(arguments, command->options | OPTION_COMMON | OPTION_WITH_KUBE,
                                command->name, &session->error))
        return SESSION_USAGE;
    if (given < command->minimum || given > command->maximum ||
        (arguments->rest && command->run != ctl_run_exec && command->run != ctl_run_lab))
        return session_usage(session, "usage: severctl %s%s%s (example: %s)", command->name,
                             command->arguments[0] ? " " : "", command->arguments,
                             command->example);
    if (!all_text(arguments))
        return session_usage(session, "the command line is not UTF-8 text");
    if (arguments->given & OPTION_WAIT && !arguments->span)
        return session_usage(session, "--wait needs --for, as in --for 3s --wait");
    struct kubernetes kubernetes = {.socket_fd = -1};
    int code = arguments->given & OPTION_KUBE
                   ? ctl_kubernetes_connect(&kubernetes, session, arguments)
                   : connect_session(session, arguments->url, command->run == ctl_run_wait);
    struct arguments resolved = *arguments;
    struct text words[ARGUMENTS_WORDS_MAX] = {0};
    if (!code && session->is_localhost)
        code = ports_resolve(session, &resolved, words);
    arguments = &resolved;
    if (!code && kubernetes.gateway)
        code = ctl_kubernetes_run(&kubernetes, session, command, arguments);
    else if (!code && session->is_localhost && command->run == ctl_run_clock && given > 1)
        code = steps_send(session, command, arguments); /* Only sever knows whether it can work. */
    else if (!code)
        code = command->run(session, arguments);
    if (session->client && (code == SESSION_REFUSED || code == SESSION_USAGE))
        code = steps_retry(session, command, arguments, code);
    if (!code && arguments->given & OPTION_WAIT && session->expiring[0])
        code = session_wait_for_expiry(session);
    for (size_t i = 0; i < arguments->word_count; i++)
        text_free(&words[i]);
    ctl_kubernetes_close(&kubernetes);
    wire_client_destroy(session->client);
    return code;
}

/* Handles --version, --help and a missing command. */
static int run_without_server(struct session *session, const struct arguments *arguments,
                              const struct command *command, bool help)
{
    if (arguments->given & OPTION_VERSION) {
        text_append(&session->out, "severctl %s\n", version_with_commit);
        return SESSION_DONE;
    }
    if (command) {
        command_format_help(&session->out, command);
        return SESSION_DONE;
    }
    if (arguments->given & OPTION_HELP && isatty(STDOUT_FILENO)) {
        format_common_commands(&session->out);
        return SESSION_DONE;
    }
    if (help) {
        command_format_overview(&session->out);
        return SESSION_DONE;
    }
    return session_usage(session, "a command is required (severctl --help lists them)");
}

static int refuse_command(struct session *session, const char *name)
{
    const char *advice = synonyms_command_advice(name), *nearest = command_nearest(name);
    if (advice)
        return session_usage(session, "there is no command '%s': %s", name, advice);
    return session_usage(session, "there is no command '%s'%s%s%s (severctl --help lists them)",
                         name, nearest ? "; did you mean '" : "", nearest ? nearest : "",
                         nearest ? "'?" : "");
}

/* Returns the index of the first word that may be a quantity: the one after the link or node. */
static size_t first_value(const struct command *command, const struct arguments *arguments)
{
    const char *const *words = arguments->words;
    size_t count = arguments->word_count, link = 1;
    if (command->run == ctl_run_clock)
        return 2;
    if (command->run == ctl_run_disk)
        return 3;
    if (command->run == ctl_run_faults && count > 1 && strcmp(words[1], "add") != 0)
        return 3;
    if (command->run == ctl_run_faults)
        link = 3;
    else if (command->run != ctl_run_fault)
        return count;
    if (arguments->route || link >= count)
        return link;
    return link + (strstr(words[link], "->") ? 1 : 2);
}

[[nodiscard]]
static int choose(struct session *session, struct arguments *arguments)
{
    synonyms_resolve(arguments);
    const char *name = arguments->word_count ? arguments->words[0] : NULL;
    const struct command *command = name ? command_find(name) : NULL;
    bool help = arguments->given & OPTION_HELP;
    if (command && !command->run && !help) { /* severctl help [COMMAND] */
        if (arguments->word_count > 2)
            return session_usage(session, "usage: severctl help [COMMAND]");
        help = true;
        name = arguments->word_count == 2 ? arguments->words[1] : NULL;
        command = name ? command_find(name) : NULL;
    }
    if (name && !command)
        return refuse_command(session, name);
    if (!command || help || (arguments->given & OPTION_VERSION))
        return run_without_server(session, arguments, command, help);
    arguments_join_units(arguments, first_value(command, arguments));
    return run_command(session, command, arguments);
}

/* Follows an error in the options with the usage of the command, if that is known. */
static void print_usage(struct arguments *arguments)
{
    synonyms_resolve(arguments);
    const struct command *command =
        arguments->word_count ? command_find(arguments->words[0]) : NULL;
    if (command)
        fprintf(stderr, "usage: severctl %s%s%s\nexample: %s\n", command->name,
                command->arguments[0] ? " " : "", command->arguments, command->example);
}

int command_main(int argc, char **argv)
{
    static struct arguments arguments;
    const char *no_colour = getenv("NO_COLOR");
    struct session session = {.colour = isatty(STDOUT_FILENO) && !(no_colour && no_colour[0])};
    int code = SESSION_USAGE;
    bool is_parsed =
        arguments_parse(argv + 1, argc > 0 ? (size_t)argc - 1 : 0, &arguments, &session.error) == 0;
    if (is_parsed) {
        session.json = arguments.given & OPTION_JSON;
        code = choose(&session, &arguments);
    } else if (arguments.word_count && synonyms_command_advice(arguments.words[0])) {
        /* Report the unknown command, because the invalid option may belong to another tool. */
        refuse_command(&session, arguments.words[0]);
    }
    if (session.out.length && code == SESSION_DONE)
        code = session_write(&session);
    text_free(&session.out);
    if (code && session.error.message[0]) {
        char message[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
        char *plain = plain_copy(error_text(&session.error, message, sizeof(message)), PLAIN_LINE);
        struct text lines = {0};
        text_append(&lines, "severctl: %s", plain);
        screen_end_line(&lines, strlen("severctl: "), screen_width(STDERR_FILENO));
        fputs(text_get(&lines), stderr);
        text_free(&lines);
        free(plain);
    }
    if (!is_parsed && isatty(STDERR_FILENO))
        print_usage(&arguments);
    return code;
}
