/* Implements the commands that need sever: the signals, cpu, wait and logs. */
#include "ctl/commands/steps.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ctl/format/format.h"
#include "ctl/lib/screen.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

#define FOLLOW_PAUSE_NS (100 * NS_PER_MS)
#define PROGRESS_NS (2 * NS_PER_S)

struct progress {
    const char *what;
    uint64_t began_ns;
    bool is_shown;
};

static bool show_progress(void *context)
{
    struct progress *progress = context;
    if (!progress->is_shown && monotonic_now_ns() >= progress->began_ns + PROGRESS_NS) {
        fprintf(stderr, "severctl: waiting for %s\n", progress->what);
        progress->is_shown = true;
    }
    return true;
}

/* sever has the time limits of these requests. */
static int ask(struct session *session, const char *what, const char *path, json_t *body,
               json_t **response)
{
    struct progress progress = {.what = what, .began_ns = monotonic_now_ns()};
    wire_client_set_timeout(session->client, 7 * 24 * 3600 * NS_PER_S);
    wire_client_set_wait(session->client, isatty(STDERR_FILENO) ? show_progress : NULL, &progress);
    int code = session_request(session, "POST", path, body, response);
    wire_client_set_wait(session->client, NULL, NULL);
    json_decref(body);
    return code;
}

int steps_play(struct session *session, const struct arguments *arguments, json_t *step,
               json_t **played)
{
    if (arguments->span)
        json_object_set_new(step, "for", json_string(arguments->span));
    if (arguments->name)
        json_object_set_new(step, "name", json_string(arguments->name));
    return ask(session, "the step",
               arguments->given & OPTION_WAIT ? "/v1/steps?wait=end" : "/v1/steps", step, played);
}

json_t *steps_join_nodes(const struct arguments *arguments, size_t first, size_t end)
{
    struct text nodes = {0};
    for (size_t i = first; i < end; i++)
        text_append(&nodes, "%s%s", i > first ? "," : "", arguments->words[i]);
    json_t *string = json_string(text_get(&nodes));
    text_free(&nodes);
    return string;
}

static int play_and_print(struct session *session, const struct arguments *arguments, json_t *step)
{
    json_t *played = NULL;
    int code = steps_play(session, arguments, step, &played);
    const char *name = json_text_at(played, "name"), *evidence = json_text_at(played, "evidence");
    if (!code && session->json) {
        session_print_json(session, played);
    } else if (!code) {
        text_append(&session->out, "%s%s%s%s%s%s%s", json_text_at(played, "description"),
                    *name ? " as " : "", name, arguments->span ? " for " : "",
                    arguments->span ?: "", *evidence ? ": " : "", evidence);
        screen_end_line(&session->out, 2, screen_width(STDOUT_FILENO));
    }
    json_decref(played);
    return code;
}

int ctl_run_signal(struct session *session, const struct arguments *arguments)
{
    json_t *value = steps_join_nodes(arguments, 1, arguments->word_count);
    if (arguments->given & OPTION_NEW_ADDRESS)
        value = json_pack("{s:o, s:b}", "node", value, "new_address", true);
    return play_and_print(session, arguments, json_pack("{s:o}", arguments->words[0], value));
}

int ctl_run_cpu(struct session *session, const struct arguments *arguments)
{
    size_t last = arguments->word_count - 1;
    return play_and_print(session, arguments,
                          json_pack("{s:{s:o, s:s}}", "cpu", "node",
                                    steps_join_nodes(arguments, 1, last), "share",
                                    arguments->words[last]));
}

/* ---- partitions and faults with selectors ---------------------------------------------------- */

static bool has_selector(const char *word)
{
    static const char *const selectors[] = {"leader",   "follower", "followers", "minority",
                                            "majority", "rest",     "all"};
    while (*word) {
        size_t length = strcspn(word, " ,/<>");
        size_t name = length - (length && word[length - 1] == '-');
        for (size_t i = 0; i < sizeof(selectors) / sizeof(selectors[0]); i++)
            if (name == strlen(selectors[i]) && strncmp(word, selectors[i], name) == 0)
                return true;
        word += length + (word[length] != '\0');
    }
    return false;
}

/* A step's text has the options that are no keys of the step. */
static json_t *join_command(const struct arguments *arguments)
{
    const uint64_t keys = OPTION_COMMON | OPTION_FOR | OPTION_NAME | OPTION_WAIT;
    struct text line = {0};
    for (size_t i = 1; i < arguments->word_count; i++)
        text_append(&line, "%s%s", i > 1 ? " " : "", arguments->words[i]);
    for (size_t i = 0; i < ARGUMENTS_OPTION_COUNT; i++) {
        if (!(ARGUMENTS_BIT(i) & arguments->given & ~keys))
            continue;
        const char *value = arguments_value(arguments, (enum option_bit)ARGUMENTS_BIT(i));
        text_append(&line, " %s", arguments_options[i].name);
        if (value && arguments_options[i].value)
            text_append(&line, strchr(value, ' ') ? " '%s'" : " %s", value);
    }
    json_t *string = json_string(text_get(&line));
    text_free(&line);
    return string;
}

int steps_send(struct session *session, const struct command *command,
               const struct arguments *arguments)
{
    return play_and_print(session, arguments,
                          json_pack("{s:o}", command->name, join_command(arguments)));
}

int steps_retry(struct session *session, const struct command *command,
                const struct arguments *arguments, int exit_code)
{
    struct error refusal = session->error;
    bool selects = false;
    for (size_t i = 1; i < arguments->word_count; i++)
        selects |= (exit_code == SESSION_REFUSED && has_selector(arguments->words[i])) ||
                   (i <= 2 && command->run != ctl_run_split && !arguments->route &&
                    strchr(arguments->words[i], ','));
    if (!selects || session->kubernetes ||
        (command->run != ctl_run_cut && command->run != ctl_run_split &&
         command->run != ctl_run_isolate && command->run != ctl_run_fault &&
         command->run != ctl_run_clock))
        return exit_code;
    int code = steps_send(session, command, arguments);
    bool is_about_step = session->error.code == -EINVAL || session->error.code == -EEXIST;
    /* This severd may have no supervisor. */
    if (code && (session->error.code == -ENOENT || (exit_code == SESSION_USAGE && !is_about_step)))
        session->error = refusal;
    return code && exit_code == SESSION_USAGE ? SESSION_USAGE : code;
}

/* ---- wait and logs --------------------------------------------------------------------------- */

int ctl_run_wait(struct session *session, const struct arguments *arguments)
{
    const char *condition = arguments->words[1];
    bool is_log = strcmp(condition, "log") == 0;
    json_t *nodes = json_array(), *response = NULL, *name;
    size_t i;
    for (i = 2 + is_log; i < arguments->word_count; i++)
        json_array_append_new(nodes, json_string(arguments->words[i]));
    json_t *body = json_pack("{s:s, s:o, s:s*, s:s*}", "for", condition, "nodes", nodes, "pattern",
                             is_log && arguments->word_count > 2 ? arguments->words[2] : NULL,
                             "within", arguments->within);
    if (is_log ? arguments->word_count < 3
               : strcmp(condition, "leader") != 0 && strcmp(condition, "ready") != 0) {
        json_decref(body);
        return session_usage(session, "write wait leader, wait ready or wait log PATTERN");
    }
    int code = ask(session,
                   is_log              ? "the line"
                   : *condition == 'l' ? "a leader"
                                       : "the nodes",
                   "/v1/wait", body, &response);
    if (!session->json && json_object_get(response, "warning")) {
        char *warning = plain_copy(json_text_at(response, "warning"), PLAIN_LINE);
        fprintf(stderr, "severctl: warning: %s\n", warning);
        free(warning);
    }
    if (!code && session->json)
        session_print_json(session, response);
    json_array_foreach(session->json ? NULL : json_object_get(response, "nodes"), i, name)
        text_append(&session->out, "%s%s%s\n", json_text(name), is_log ? ": " : "",
                    json_text_at(response, "line"));
    json_decref(response);
    return code;
}

/* The end of the run is the normal end of --follow. */
int ctl_run_logs(struct session *session, const struct arguments *arguments)
{
    char node[SESSION_PATH_MAX], path[2 * SESSION_PATH_MAX];
    bool follows = arguments->given & OPTION_FOLLOW;
    session_path(node, "logs", arguments->words[1]);
    for (int64_t position = 0, count = 0;; count++) {
        json_t *part = NULL;
        snprintf(path, sizeof(path), "%s?from=%lld", node, (long long)position);
        int code = session_request(session, "GET", path, NULL, &part);
        bool is_empty = !*json_text_at(part, "text");
        if (session->json && !is_empty)
            session_print_json(session, part);
        else
            text_append(&session->out, "%s", json_text_at(part, "text"));
        position = format_number(part, "next");
        json_decref(part);
        if (code)
            return follows && count ? SESSION_DONE : code;
        code = session_write(session);
        if (code || (is_empty && !follows))
            return code;
        if (is_empty)
            monotonic_sleep_until(monotonic_now_ns() + FOLLOW_PAUSE_NS);
    }
}
