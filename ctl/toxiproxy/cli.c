/* Theory of operation. The commands form a tree. At each level, the first word that is no option
 * names a subcommand or the proxy. As in Go programs, an option has one dash or two, and each short
 * form is a name of its own.
 *
 * Toxiproxy's program exits with 0 after a word that it does not understand, so a test may run
 * without its fault. This one refuses such a word, and also reads options after the proxy. */
#include "ctl/toxiproxy/cli.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ctl/toxiproxy/commands.h"
#include "ctl/toxiproxy/values.h"
#include "proxy/base/option.h"
#include "proxy/base/version.h"
#include "proxy/wire/token.h"

enum { EXIT_UNKNOWN_COMMAND = 3, NAMES_MAX = 4, HELP_COLUMN = 26 };

[[nodiscard]]
static int read_attributes(const struct option_value *value)
{
    if (cli_read_attributes(value->text, *(json_t **)value->field))
        return 0;
    return error_set(value->error, -EINVAL, "write each attribute as KEY=VALUE");
}

#define AT(member) OPTION_FIELD(struct cli_settings, member)
/* These define an option, and its short form as a hidden one. */
#define TEXT(name, alias, value, help, member)                                                     \
    {"--" name, value, "(-" alias ") " help, option_read_text, AT(member)},                        \
    {                                                                                              \
        "--" alias, value, NULL, option_read_text, AT(member)                                      \
    }
#define FLAG(name, alias, help, member)                                                            \
    {"--" name, "BOOL", "(-" alias ") " help, option_read_boolean, AT(member), .optional = true},  \
    {                                                                                              \
        "--" alias, "BOOL", NULL, option_read_boolean, AT(member), .optional = true                \
    }

static const struct option_row help_rows[] = {
    {"--help", NULL, "print this help", option_read_flag, AT(wants_help)}, {0}};
static const struct option_row global_rows[] = {
    TEXT("host", "h", "URL", "the server [TOXIPROXY_URL, or http://localhost:8474]", server.url),
    {"--auth-token", "TOKEN", "the server's token [TOXIPROXY_AUTH_TOKEN or SEVER_TOKEN]",
     option_read_text, AT(server.token)},
    FLAG("version", "v", "print the version", wants_version),
    {0}};
static const struct option_row create_rows[] = {
    TEXT("listen", "l", "ADDRESS", "listen on this address", listen),
    TEXT("upstream", "u", "ADDRESS", "forward connections to this address", upstream),
    {0}};
static const struct option_row name_rows[] = {
    TEXT("toxicName", "n", "NAME", "the toxic's name", toxic), {0}};
static const struct option_row value_rows[] = {
    TEXT("toxicity", "tox", "SHARE", "affect this share of connections, from 0 to 1 [1]", toxicity),
    {"--attribute", "KEY=VALUE", "(-a) set an attribute; can be repeated", read_attributes,
     AT(attributes)},
    {"--a", "KEY=VALUE", NULL, read_attributes, AT(attributes)},
    {0}};
static const struct option_row add_rows[] = {
    TEXT("type", "t", "TYPE", "the toxic's type (see toxiproxy-cli toxic)", type),
    FLAG("upstream", "u", "affect what the client sends", is_upstream),
    FLAG("downstream", "d", "affect what the server sends, which is the default", is_downstream),
    {0}};

struct command {
    const char *names[NAMES_MAX + 1]; /* the name and its aliases */
    const char *summary;
    int (*run)(const struct cli_settings *settings);
    const char *missing; /* the error if no proxy is named, or NULL if none is needed */
    const struct option_row *options[OPTION_TABLES_MAX - 1];
    const struct command *subcommands; /* These end with an entry without a name. */
    const char *details;
};

static const char no_proxy[] = "Proxy name is required as the first argument.",
                  no_proxy_of_toxic[] = "Proxy name is missing.";

static const struct command toxic_commands[] = {
    {{"add", "a"},
     "add a toxic to a proxy",
     cli_add_toxic,
     no_proxy_of_toxic,
     .options = {add_rows, name_rows, value_rows}},
    {{"update", "u"},
     "change a toxic; without --toxicity, that becomes 1",
     cli_update_toxic,
     no_proxy_of_toxic,
     .options = {name_rows, value_rows}},
    {{"remove", "r", "delete", "d"},
     "remove a toxic from a proxy",
     cli_remove_toxic,
     no_proxy_of_toxic,
     .options = {name_rows}},
    {.run = NULL}};

static const struct command commands[] = {
    {{"list", "l", "li", "ls"}, "list the proxies", .run = cli_list},
    {{"inspect", "i", "ins"}, "list the toxics of a proxy", cli_inspect, .missing = no_proxy},
    {{"create", "c", "new"}, "create a proxy", cli_create, no_proxy, .options = {create_rows}},
    {{"toggle", "tog"}, "disable or enable a proxy", cli_toggle, .missing = no_proxy},
    {{"delete", "d"}, "delete a proxy", cli_delete, .missing = no_proxy},
    {{"toxic", "t"},
     "add, change or remove a toxic",
     .subcommands = toxic_commands,
     .details = "Types and their attributes:\n"
                "  latency      latency and jitter, in ms\n"
                "  bandwidth    rate, in KB/s\n"
                "  slow_close   delay, in ms\n"
                "  timeout      timeout, in ms\n"
                "  reset_peer   timeout, in ms\n"
                "  slicer       average_size and size_variation in bytes, and delay in us\n"
                "  limit_data   bytes\n"
                "  packet_loss  loss_rate and correlation, from 0 to 1\n\n"
                "Example:\n  toxiproxy-cli toxic add -t latency -a latency=100 -a jitter=50 db\n"},
    {.run = NULL}};

static const struct command top = {{"toxiproxy-cli"},
                                   "control the proxies of severd or Toxiproxy",
                                   .options = {global_rows},
                                   .subcommands = commands};

static const struct command *find_subcommand(const struct command *parent, const char *word)
{
    for (const struct command *command = parent->subcommands; command && command->names[0];
         command++)
        for (const char *const *name = command->names; *name; name++)
            if (strcmp(*name, word) == 0)
                return command;
    return NULL;
}

/* `path` has the names that lead to the command. */
static int print_help(const struct command *command, const struct text *path)
{
    struct text text = {0};
    text_append(&text, "%s: %s\n\nusage: %s [OPTION]...%s\n", text_get(path), command->summary,
                text_get(path),
                command->subcommands ? " COMMAND"
                : command->missing   ? " PROXY"
                                     : "");
    for (const struct command *sub = command->subcommands; sub && sub->names[0]; sub++) {
        text_append(&text, "%s", sub == command->subcommands ? "\nCommands:\n" : "");
        size_t start = text.length;
        for (const char *const *name = sub->names; *name; name++)
            text_append(&text, "%s%s", name == sub->names ? "  " : ", ", *name);
        text_append(&text, "%*s%s\n", HELP_COLUMN - (int)(text.length - start), "", sub->summary);
    }
    text_append(&text, "\nOptions:\n");
    for (size_t i = 0; i < OPTION_TABLES_MAX - 1 && command->options[i]; i++)
        option_append_help(command->options[i], HELP_COLUMN, &text);
    option_append_help(help_rows, HELP_COLUMN, &text);
    printf("%s%s%s", text_get(&text), command->details ? "\n" : "", command->details ?: "");
    text_free(&text);
    return EXIT_SUCCESS;
}

/* Reads the command's options, and leaves scanner->next at the first other word. */
[[nodiscard]]
static int read_options(const struct command *command, struct option_scanner *scanner,
                        struct cli_settings *settings, struct error *error)
{
    const struct option_syntax syntax = {
        {help_rows, command->options[0], command->options[1], command->options[2]},
        .style = OPTION_STYLE_ONE_DASH};
    struct option_scanner own = {&syntax, scanner->next, .end = scanner->end};
    struct option_value value;
    int result;
    while ((result = option_next(&own, &value, error)) > 0 && value.row)
        if ((result = option_store(value.row, value.text, settings, error)) < 0)
            break;
    scanner->next = own.next - (result > 0);
    return result < 0 ? result : 0;
}

static int refuse_usage(const struct command *command, const struct text *path,
                        const struct error *error)
{
    print_help(command, path);
    fprintf(stderr, "Incorrect Usage: %s\n", error->message);
    return EXIT_FAILURE;
}

/* Reads the proxy's name and the options after it. */
[[nodiscard]]
static int read_rest(const struct command *command, struct option_scanner *words,
                     struct cli_settings *settings, struct error *error)
{
    if (command->missing && words->next != words->end)
        settings->proxy = *words->next++;
    int code = read_options(command, words, settings, error);
    if (code == 0 && words->next != words->end)
        return error_set(error, -EINVAL, "unexpected argument '%s'", *words->next);
    return code;
}

static int run_leaf(const struct command *command, struct option_scanner *words,
                    struct cli_settings *settings, const struct text *path)
{
    struct error error;
    if (read_rest(command, words, settings, &error) < 0)
        return refuse_usage(command, path, &error);
    if (settings->wants_help)
        return print_help(command, path);
    if (command->missing && !settings->proxy[0]) {
        print_help(command, path);
        fprintf(stderr, "%s\n", command->missing);
        return EXIT_FAILURE;
    }
    int status = command->run(settings);
    if (status != CLI_INCOMPLETE)
        return status;
    print_help(command, path);
    return EXIT_FAILURE;
}

static int run(struct option_scanner *words, struct cli_settings *settings, struct text *path)
{
    for (const struct command *command = &top;;) {
        struct error error;
        text_append(path, "%s%s", path->length ? " " : "", command->names[0]);
        if (read_options(command, words, settings, &error) < 0)
            return refuse_usage(command, path, &error);
        if (settings->wants_version) {
            puts("toxiproxy-cli version " TOXIPROXY_VERSION);
            return EXIT_SUCCESS;
        }
        if (command->run)
            return run_leaf(command, words, settings, path);
        const char *word = words->next == words->end ? NULL : *words->next++;
        if (word && (strcmp(word, "help") == 0 || strcmp(word, "h") == 0)) {
            settings->wants_help = true;
            word = words->next == words->end ? NULL : *words->next++;
        }
        if (!word || !word[0])
            return print_help(command, path);
        if (!(command = find_subcommand(command, word))) {
            fprintf(stderr, "No help topic for '%s'\n", word);
            return EXIT_UNKNOWN_COMMAND;
        }
    }
}

bool toxiproxy_cli_is_named(const char *program)
{
    static const char name[] = "toxiproxy-cli";
    const char *slash = strrchr(program, '/');
    return strncmp(slash ? slash + 1 : program, name, strlen(name)) == 0;
}

int toxiproxy_cli_main(int argc, char **argv)
{
    char token[WIRE_TOKEN_MAX];
    struct text path = {0};
    const char *url = getenv("TOXIPROXY_URL"), *own_token = getenv("TOXIPROXY_AUTH_TOKEN");
    struct cli_settings settings = {.server = {url && url[0] ? url : "http://localhost:8474", ""},
                                    .proxy = "",
                                    .listen = "",
                                    .upstream = "",
                                    .toxic = "",
                                    .type = "",
                                    .toxicity = "",
                                    .attributes = json_object(),
                                    .is_terminal = isatty(STDOUT_FILENO)};
    if (own_token && own_token[0])
        settings.server.token = own_token;
    else if (wire_token_find(token, NULL) == 0)
        settings.server.token = token;
    int status =
        run(&(struct option_scanner){.next = argv + 1, .end = argv + argc}, &settings, &path);
    json_decref(settings.attributes);
    text_free(&path);
    return status;
}
