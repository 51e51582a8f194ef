/* `sever doctor` gets its checks from a private severd, which has the same permissions as that of
 * a run, and adds its own trials. On a terminal, it groups them by the use that needs them. */
#include <errno.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "chaos/cli/commands.h"
#include "chaos/cli/doctor.h"
#include "chaos/cluster/severd.h"
#include "chaos/report/brief.h"
#include "chaos/terminal/terminal.h"
#include "ctl/lib/doctor_table.h"
#include "ctl/lib/table.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/wire/client.h"
#include "proxy/wire/token.h"

struct doctor_arguments {
    bool json, verbose;
};

static const struct option_row doctor_options[] = {
    {"--json", NULL, "print the findings as one JSON object and nothing else", option_read_flag,
     OPTION_FIELD(struct doctor_arguments, json)},
    {"--verbose", NULL, "list every check on a terminal too", option_read_flag,
     OPTION_FIELD(struct doctor_arguments, verbose)},
    {0}};

static const struct command_line doctor_line = {
    .usage =
        "usage: sever doctor [OPTION]...\n\n"
        "Reports which features this machine allows you to use, and how to enable the others.\n",
    .example = "sever doctor --verbose",
    .options = {doctor_options},
    .notes = "exit status: 0 Sever can run here, 2 an essential requirement is missing\n",
};

/* severd can listen on a loopback device that is down, but nothing can connect to it. */
[[nodiscard]]
static int check_loopback(struct error *error)
{
    struct ifreq request = {.ifr_name = "lo"};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_down =
        fd >= 0 && ioctl(fd, SIOCGIFFLAGS, &request) == 0 && !(request.ifr_flags & IFF_UP);
    kernel_close(&fd);
    return is_down
               ? error_set(error, -ENETDOWN, "the loopback device is down: run ip link set lo up")
               : 0;
}

enum use { USE_ROUTES, USE_LABS, USE_CLOCKS, USE_DISKS, USE_IMAGES, USE_OPTIONAL };

static enum use use_of(const json_t *check)
{
    static const struct {
        const char *check;
        enum use use;
    } needs[] = {{"clock pages", USE_ROUTES},  {"namespaces", USE_LABS},
                 {"veth", USE_LABS},           {DOCTOR_LAB_TRIAL, USE_LABS},
                 {"packet sockets", USE_LABS}, {"clock library", USE_CLOCKS},
                 {"clock trial", USE_CLOCKS},  {"disk faults", USE_DISKS},
                 {"disk trial", USE_DISKS},    {"image tools", USE_IMAGES}};
    for (size_t i = 0; i < sizeof(needs) / sizeof(needs[0]); i++)
        if (strcmp(needs[i].check, json_text_at(check, "name")) == 0)
            return needs[i].use;
    return json_is_true(json_object_get(check, "needed")) ? USE_ROUTES : USE_OPTIONAL;
}

static void append_failed_checks(const json_t *checks, enum use use, struct text *out)
{
    for (size_t i = 0; i < json_array_size(checks); i++) {
        const json_t *check = json_array_get(checks, i);
        if (use_of(check) != use || json_is_true(json_object_get(check, "ok")))
            continue;
        terminal_append_wrapped(out, "  ", "%s: %s", json_text_at(check, "name"),
                                json_text_at(check, "found"));
        terminal_append_wrapped(out, "    fix: ", "%s", json_text_at(check, "advice"));
    }
}

static void append_optional_checks(const json_t *checks, struct text *out)
{
    struct text names = {0};
    for (size_t i = 0; i < json_array_size(checks); i++) {
        const json_t *check = json_array_get(checks, i);
        if (use_of(check) == USE_OPTIONAL && !json_is_true(json_object_get(check, "ok")))
            text_append(&names, "%s%s", names.length ? ", " : "", json_text_at(check, "name"));
    }
    text_append(out, "\n");
    if (names.length)
        terminal_append_wrapped(out, "", "These optional checks found a limit: %s.",
                                text_get(&names));
    terminal_append_wrapped(out, "", "`sever doctor --verbose` explains every check.");
    text_free(&names);
}

static void print_uses(const json_t *checks)
{
    static const char *const names[] = {
        [USE_ROUTES] = "proxies, and experiments on routes",
        [USE_LABS] = "sever try, sever wrap, sever with, and experiments in labs",
        [USE_CLOCKS] = "clock skew",
        [USE_DISKS] = "disk faults and power loss",
        [USE_IMAGES] = "fetching container images",
    };
    struct text out = {0}, failed = {0};
    bool blocks_all = false;
    text_append(&out, "What you can do on this machine:\n");
    for (enum use use = USE_ROUTES; use < USE_OPTIONAL; use++) {
        text_clear(&failed);
        append_failed_checks(checks, use, &failed);
        bool is_blocked = blocks_all || failed.length;
        blocks_all |= is_blocked && use == USE_ROUTES;
        brief_append_heading(is_blocked ? VERDICT_FAIL : VERDICT_PASS,
                             is_blocked ? "blocked" : "ok", names[use], &out);
        text_append(&out, "%s", text_get(&failed));
    }
    append_optional_checks(checks, &out);
    fputs(text_get(&out), stdout);
    text_free(&out);
    text_free(&failed);
}

static void print_table(json_t *response)
{
    struct text table = {0}, out = {0};
    doctor_table_format(&table, response, terminal_has_colour(stdout));
    table_plain(&out, text_get(&table));
    fputs(text_get(&out), stdout);
    text_free(&table);
    text_free(&out);
}

/* The object has the same keys as that of `severctl doctor`. */
static void print_json(json_t *response)
{
    json_object_set_new(response, "clocks", json_array());
    json_dumpf(response, stdout, JSON_INDENT(2));
    putchar('\n');
}

static enum verdict_outcome print_findings(const struct doctor_arguments *arguments,
                                           json_t *response)
{
    struct error error = {0};
    if (arguments->json)
        print_json(response);
    else if (arguments->verbose || !terminal_is_interactive(stdout))
        print_table(response);
    else
        print_uses(json_object_get(response, "checks"));
    enum verdict_outcome outcome = terminal_end_output(VERDICT_PASS);
    if (doctor_table_check(response, &error) == 0)
        return outcome;
    terminal_print_error(&error);
    return VERDICT_CANNOT_RUN;
}

[[nodiscard]]
static int request_checks(const char *url, json_t **response, struct error *error)
{
    struct wire_client *client = NULL;
    int code = wire_client_create(url, "sever", &client, error);
    code = code ?: wire_client_request(client, "GET", "/v1/doctor", NULL, response, error);
    wire_client_destroy(client);
    return code;
}

int cli_doctor(int argc, char **argv)
{
    struct doctor_arguments arguments = {0};
    struct option_words words;
    struct severd severd = {0};
    struct error error = {0};
    char token[WIRE_TOKEN_MAX] = "";
    struct severd_setup setup = {
        .options = {"--listen=127.0.0.1:0"}, .token = token, .abort_fd = -1};
    json_t *response = NULL;
    int code = command_parse(&doctor_line, argc, argv, &arguments, &words, &error);
    if (code == 0)
        code = check_loopback(&error);
    if (code == 0)
        code = wire_token_make(token, &error);
    if (code == 0)
        code = process_init(-1, &error);
    if (code == 0)
        code = severd_start(&setup, &severd, &error);
    if (code == 0)
        code = request_checks(severd.url, &response, &error);
    severd_stop(&severd, 5 * NS_PER_S);
    if (code != 0)
        return command_stop(&doctor_line, code, &error);
    doctor_add_trials(json_object_get(response, "checks"));
    enum verdict_outcome outcome = print_findings(&arguments, response);
    json_decref(response);
    return (int)outcome;
}
