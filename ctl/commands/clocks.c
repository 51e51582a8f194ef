/* Implements the commands that shift a node's clock and run programs under it. */
#include "ctl/clock/survey.h"
#include "ctl/command.h"
#include "ctl/format/format.h"
#include "ctl/lib/clock_environment.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proxy/base/clock_words.h"
#include "proxy/clock/clock_tracer.h"
#include "proxy/wire/codec.h"

enum { EXEC_NOT_EXECUTABLE = 126, EXEC_NOT_FOUND = 127 }; /* Shells use the same exit codes. */

/* Shows all clocks if `node` is NULL. */
static int show_clocks(struct session *session, const char *node)
{
    json_t *found = NULL;
    int code = node ? clock_environment_find(session, node, &found)
                    : session_request(session, "GET", "/v1/clocks", NULL, &found);
    if (code)
        return code;
    json_t *response = node ? json_pack("{s:[o]}", "clocks", found) : found;
    clock_survey_processes(json_object_get(response, "clocks"));
    clock_survey_measure(json_object_get(response, "clocks"));
    if (session->json)
        session_print_json(session, found);
    else
        format_clocks(&session->out, response, session->colour);
    json_decref(response);
    return SESSION_DONE;
}

/* The response is one clock, or for "*" the list of all clocks, which have the same rule. */
static void describe_clock(struct text *text, json_t *response)
{
    json_t *first = json_array_get(json_object_get(response, "clocks"), 0);
    text_append(text, "clock of %s: ", first ? "every node" : json_text_at(response, "node"));
    format_clock_shift(text, first ? first : response);
}

static int set_clock(struct session *session, const struct arguments *arguments)
{
    char path[SESSION_PATH_MAX];
    const char *node = arguments->words[1];
    struct ruleset_clock clock = {0};
    if (clock_rule_parse(arguments->words + 2, arguments->word_count - 2, &clock.rule,
                         &session->error))
        return SESSION_USAGE;
    json_t *body = wire_encode_clock(&clock);
    json_object_del(body, "node");
    return session_change(session, "PUT", session_path(path, "clocks", node), body, describe_clock);
}

int ctl_run_clock(struct session *session, const struct arguments *arguments)
{
    if (arguments->word_count == 1)
        return show_clocks(session, NULL);
    const char *node = arguments->words[1];
    bool all = strcmp(node, "*") == 0;
    if (arguments->word_count == 2)
        return show_clocks(session, all ? NULL : node);
    if (arguments->word_count == 3 && strcmp(arguments->words[2], "reset") == 0) {
        char path[SESSION_PATH_MAX], done[SESSION_PATH_MAX];
        snprintf(done, sizeof(done), "clock of %s: true time", all ? "every node" : node);
        return session_remove(session, session_path(path, "clocks", node), node, done);
    }
    return set_clock(session, arguments);
}

int ctl_run_exec(struct session *session, const struct arguments *arguments)
{
    if (!arguments->rest || !arguments->rest[0])
        return session_usage(session, "usage: severctl exec NODE -- COMMAND...");
    const char *program = arguments->rest[0];
    struct clock_launch launch;
    int code = clock_environment_set(session, arguments->words[1], program,
                                     arguments->given & OPTION_ANYWAY, &launch);
    if (code)
        return code;
    code = clock_tracer_join(launch.tracer, launch.needed);
    if (code && launch.needed) {
        error_set(&session->error, code, "can't replace the vDSO of %s: %s", program,
                  strerror(-code));
        return EXEC_NOT_EXECUTABLE;
    }
    execvp(program, arguments->rest);
    error_set(&session->error, -errno, "can't run %s: %s", program, strerror(errno));
    return errno == ENOENT ? EXEC_NOT_FOUND : EXEC_NOT_EXECUTABLE;
}
