/* Each fault command parses its words, sends the fault to severd, and prints the result. */
#include "ctl/command.h"
#include "ctl/commands/tables.h"
#include "ctl/format/format.h"
#include "ctl/lib/fault_words.h"
#include "ctl/lib/screen.h"
#include "ctl/lib/target.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proxy/base/units.h"

enum { USAGE_MAX = 256 };

/* Returns how many of the two directions of a round trip the fault is on. */
static json_int_t count_directions(json_t *fault)
{
    const char *link = json_text_at(fault, "link");
    bool both = strstr(link, "<->") || strcmp(link, "*->*") == 0 ||
                strcmp(json_text_at(fault, "direction"), "both") == 0;
    return both ? 2 : 1;
}

/* Implements --round-trip, which shares the delay and its jitter among the directions. */
static void share_round_trip(json_t *body)
{
    static const char *const keys[] = {"delay_ns", "jitter_ns"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        json_t *value = json_object_get(body, keys[i]);
        if (value)
            json_integer_set(value, json_integer_value(value) / count_directions(body));
    }
}

static void append_round_trip(struct text *text, json_t *fault)
{
    char time[UNITS_TEXT_MAX];
    json_int_t directions = count_directions(fault);
    if (strcmp(json_text_at(fault, "type"), "latency") != 0 ||
        !json_is_true(json_object_get(fault, "effective")))
        return;
    units_format_duration((uint64_t)(format_number(fault, "delay_ns") * directions), time);
    text_append(text, "adds %s%s to a round trip%s\n",
                format_number(fault, "jitter_ns") ? "about " : "", time,
                directions == 2 ? ", half in each direction" : "");
}

/* Prints a line such as "loss n1<->n2 5% as loss-1 (ruleset 9)". */
static void print_fault(struct session *session, json_t *fault, const char *place)
{
    session_path(session->expiring, "faults", json_text_at(fault, "name"));
    if (session->json) {
        session_print_json(session, fault);
        return;
    }
    format_fault(&session->out, fault, place);
    text_append(&session->out, " as %s", json_text_at(fault, "name"));
    format_span(&session->out, fault);
    session_end_line(session);
    append_round_trip(&session->out, fault);
    if (!json_is_true(json_object_get(fault, "noteworthy")))
        return;
    text_append(&session->out, "applies to %s", json_text_at(fault, "applied"));
    screen_end_line(&session->out, 2, screen_width(STDOUT_FILENO));
}

/* Uploads the file's table, if any, and then the fault. If the fault is refused, a newly added
 * table is removed again. */
static int post_fault(struct session *session, json_t *body, const char *file, json_t **fault)
{
    char name[RULESET_NAME_MAX], path[SESSION_PATH_MAX];
    bool added = false;
    struct error ignored;
    bool trace = strcmp(json_string_value(json_object_get(body, "type")), "trace") == 0;
    enum table_text_kind kind = trace ? TABLE_TEXT_TRACE : TABLE_TEXT_DISTRIBUTION;
    int code = file ? tables_upload(session, kind, file, name, &added) : SESSION_DONE;
    if (code)
        return code;
    if (file)
        json_object_set_new(body, "table", json_string(name));
    code = session_request(session, "POST", "/v1/faults", body, fault);
    if (code && added)
        (void)wire_client_request(session->client, "DELETE", session_path(path, "tables", name),
                                  NULL, NULL, &ignored);
    return code;
}

static int set_fault(struct session *session, const struct arguments *arguments,
                     enum ruleset_fault_type type, size_t first_word, const char *usage)
{
    char place[FAULT_PLACE_MAX];
    const char *file = NULL;
    json_t *fault = NULL;
    json_t *body = json_pack("{s:s}", "type", ruleset_fault_type_name(type));
    int code =
        fault_words_read(type, arguments->words + first_word, arguments->word_count - first_word,
                         arguments, usage, body, place, &file, &session->error)
            ? SESSION_USAGE
            : SESSION_DONE;
    if (!code && target_parse_span(arguments, body, &session->error))
        code = SESSION_USAGE;
    if (!code && arguments->given & OPTION_ROUND_TRIP)
        share_round_trip(body);
    if (!code && arguments->name)
        json_object_set_new(body, "name", json_string(arguments->name));
    if (!code)
        code = post_fault(session, body, file, &fault);
    json_decref(body);
    if (!code)
        print_fault(session, fault, place);
    json_decref(fault);
    return code;
}

int ctl_run_fault(struct session *session, const struct arguments *arguments)
{
    const struct command *command = command_find(arguments->words[0]);
    enum ruleset_fault_type type;
    char usage[USAGE_MAX];
    snprintf(usage, sizeof(usage), "severctl %s %s (example: %s)", command->name,
             command->arguments, command->example);
    (void)fault_words_find(command->name, &type);
    /* In Toxiproxy's API, a reset removes all faults. */
    if (type == RULESET_RESET_PEER && arguments->word_count == 1 && !arguments->route)
        return session_usage(session,
                             "reset needs a link whose connections it resets, as in %s; to remove "
                             "all faults and partitions and enable all routes, use severctl clear",
                             command->example);
    return set_fault(session, arguments, type, 1, usage);
}

static int add_fault(struct session *session, const struct arguments *arguments)
{
    static const char usage[] = "severctl faults add TYPE LINK [VALUE...] [KEY=VALUE...]";
    enum ruleset_fault_type type;
    if (arguments->word_count < 3)
        return session_usage(session, "usage: %s", usage);
    if (strcmp(arguments->words[2], "http") == 0)
        return session_usage(session,
                             "Sever injects no faults inside HTTP: use the fault filter of "
                             "Envoy, mitmproxy or WireMock, as Sever's README suggests");
    if (!fault_words_find(arguments->words[2], &type)) {
        (void)ruleset_parse_fault_type(arguments->words[2], &type, &session->error);
        return SESSION_USAGE;
    }
    return set_fault(session, arguments, type, 3, usage);
}

static int change_fault(struct session *session, const struct arguments *arguments)
{
    char path[SESSION_PATH_MAX];
    json_t *fault = NULL, *body = json_object();
    enum ruleset_fault_type type;
    struct text place = {0};
    int code = SESSION_USAGE;
    if (arguments->word_count < 3) {
        session_usage(session, "usage: severctl faults set NAME KEY=VALUE...");
        goto done;
    }
    session_path(path, "faults", arguments->words[2]);
    code = session_request(session, "GET", path, NULL, &fault);
    if (!code && (ruleset_parse_fault_type(json_text_at(fault, "type"), &type, &session->error) ||
                  target_parse_span(arguments, body, &session->error) ||
                  fault_words_read_changes(type, arguments->words + 3, arguments->word_count - 3,
                                           arguments, body, &session->error)))
        code = SESSION_USAGE;
    json_decref(fault);
    fault = NULL;
    if (!code)
        code = session_request(session, "PATCH", path, body, &fault);
    if (code)
        goto done;
    format_fault_place(&place, fault);
    print_fault(session, fault, text_get(&place));
done:
    json_decref(fault);
    json_decref(body);
    text_free(&place);
    return code;
}

int ctl_run_faults(struct session *session, const struct arguments *arguments)
{
    const char *verb = arguments->word_count > 1 ? arguments->words[1] : "list";
    if (strcmp(verb, "add") == 0)
        return add_fault(session, arguments);
    if (strcmp(verb, "set") == 0)
        return change_fault(session, arguments);
    if (arguments->given & OPTION_WAIT)
        return session_usage(session, "--wait applies only to faults add and faults set");
    if (strcmp(verb, "list") == 0 && arguments->word_count <= 2)
        return session_list(session, "/v1/faults", format_faults);
    bool all = arguments->word_count == 2 ||
               (arguments->word_count == 3 && strcmp(arguments->words[2], "all") == 0);
    if (strcmp(verb, "clear") == 0 && all)
        return session_remove(session, "/v1/faults", "faults", "all faults removed");
    if (strcmp(verb, "remove") != 0 || arguments->word_count != 3)
        return session_usage(session, "usage: severctl faults, faults add TYPE LINK ..., faults "
                                      "set NAME KEY=VALUE..., faults remove NAME, or faults clear");
    return session_remove_named(session, "faults", "fault", arguments->words[2]);
}
