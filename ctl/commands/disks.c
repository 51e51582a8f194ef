/* `severctl power-off` and `severctl disk` are steps, because sever owns the disks. */
#include <string.h>

#include "ctl/commands/steps.h"
#include "ctl/format/format.h"

static void print_nodes(struct session *session, json_t *response)
{
    const char *name;
    json_t *line;
    if (session->json)
        session_print_json(session, response);
    json_object_foreach(session->json ? NULL : json_object_get(response, "nodes"), name, line)
        text_append(&session->out, "%s\n", json_is_string(line) ? json_string_value(line) : name);
}

/* `fault` is NULL for a power loss. A damage that finds no file is an error. */
static int inject(struct session *session, const struct arguments *arguments, size_t end,
                  const char *fault, const char *amount)
{
    json_t *played = NULL;
    json_t *step = json_pack("{s:{s:o, s:s*, s:s*, s:s*, s:s*, s:s*}}", arguments->words[0], "node",
                             steps_join_nodes(arguments, 1, end), "fault", fault,
                             fault && strncmp(fault, "slow", 4) == 0 ? "delay"
                             : amount && strchr(amount, '%')         ? "probability"
                                                                     : "bytes",
                             amount, "path", arguments->path, "seed", arguments->seed, "torn",
                             arguments->given & OPTION_TORN ? "true" : NULL);
    if (!step)
        return session_usage(session, "the command line is not UTF-8 text");
    int code = steps_play(session, arguments, step, &played);
    if (!code && fault && !arguments->span &&
        strcmp(json_text_at(played, "proof"), "unproved") == 0)
        code = session_refuse(session, "%s", json_text_at(played, "evidence"));
    if (!code)
        print_nodes(session, played);
    json_decref(played);
    return code;
}

int ctl_run_power_off(struct session *session, const struct arguments *arguments)
{
    return inject(session, arguments, arguments->word_count, NULL, NULL);
}

int ctl_run_disk(struct session *session, const struct arguments *arguments)
{
    json_t *disks = NULL;
    if (arguments->word_count > 2)
        return inject(session, arguments, 2, arguments->words[2],
                      arguments->word_count > 3 ? arguments->words[3] : NULL);
    if (arguments->word_count > 1 || arguments->given & ~(uint64_t)OPTION_COMMON)
        return session_usage(session, "name a node and a fault, as in severctl disk n1 full");
    int code = session_request(session, "GET", "/v1/disks", NULL, &disks);
    if (!code)
        print_nodes(session, disks);
    json_decref(disks);
    return code;
}
