#include "ctl/lib/clock_environment.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "ctl/lib/program.h"
#include "proxy/base/json_text.h"
#include "proxy/clock/clock_page.h"
#include "proxy/clock/clock_program.h"
#include "proxy/clock/clock_tracer.h"
#include "proxy/wire/codec.h"

enum { EXEC_NOT_EXECUTABLE = 126 }; /* Shells use the same exit code. */

int clock_environment_find(struct session *session, const char *node, json_t **found)
{
    json_t *response = NULL, *clock;
    int code = session_request(session, "GET", "/v1/clocks", NULL, &response);
    if (code)
        return code;
    size_t index;
    struct text names = {0};
    *found = NULL;
    json_array_foreach(json_object_get(response, "clocks"), index, clock)
    {
        text_append(&names, "%s%s", index ? ", " : "", json_text_at(clock, "node"));
        if (strcmp(json_text_at(clock, "node"), node) == 0)
            *found = json_incref(clock);
    }
    json_decref(response);
    if (!*found) {
        error_set(&session->error, -ENOENT, "there is no node '%s' (nodes: %s)", node,
                  names.length ? text_get(&names) : "none");
        code = SESSION_REFUSED;
    }
    text_free(&names);
    return code;
}

/* Finds the library relative to severctl, because a path from the server could not be trusted. */
static int find_library(struct session *session, char *library, size_t size)
{
    clock_program_find_library(library, size);
    if (!library[0])
        return session_refuse(session, "the clock library was not found: put libsever-clock.so "
                                       "into ../lib or ../lib/sever, relative to severctl");
    if (clock_program_check_library(library))
        return session_refuse(session,
                              "the clock library's path ('%.200s') contains a space or a colon, "
                              "which LD_PRELOAD treats as a separator: install Sever elsewhere",
                              library);
    return SESSION_DONE;
}

/* Prepends a value to a colon-separated environment variable. */
static void put_first(const char *variable, const char *value)
{
    const char *others = getenv(variable);
    struct text whole = {0};
    text_append(&whole, "%s%s%s", value, others && others[0] ? ":" : "", others ? others : "");
    setenv(variable, text_get(&whole), 1);
    text_free(&whole);
}

void clock_environment_preload(const char *library)
{
    put_first("LD_PRELOAD", library);
    put_first("ASAN_OPTIONS", CLOCK_SANITIZER_OPTION);
}

/* Sets the environment for a program that uses the clock. The clock page's path is resolved first,
 * because a symbolic link could be redirected after the check. */
static int set_environment(struct session *session, const char *node, json_t *clock,
                           const char *library)
{
    const char *named = json_text_at(clock, "page");
    struct error reason = {0};
    char *page = realpath(named, NULL);
    int code = page ? clock_program_check_page(page, &reason)
                    : error_set(&reason, -errno, "%s", strerror(errno));
    if (!page || code) {
        free(page);
        return session_refuse(
            session, "the clock page of %s ('%s') can't be used: %s%s: nothing was started", node,
            named, reason.message, code == -EPERM ? " (is this your severd?)" : "");
    }
    clock_environment_preload(library);
    setenv(CLOCK_PAGE_ENVIRONMENT, page, 1);
    setenv("SEVER_NODE", node, 1);
    free(page);
    return SESSION_DONE;
}

[[nodiscard]]
static bool can_be_shifted(const char *program, const char *library, bool *needs_vdso,
                           struct error *error)
{
    struct error refusal = {0}, run_error = {0};
    if (program_check_clock(program, library, true, error))
        return false;
    *needs_vdso = program_check_clock(program, library, false, &refusal) != 0;
    if (!*needs_vdso || clock_tracer_try(&run_error) == 0)
        return true;
    error_set(error, -ENOEXEC, "the vDSO can't be replaced (%s), and %s", run_error.message,
              refusal.message);
    return false;
}

int clock_environment_prepare(struct session *session, json_t *clock, const char *program,
                              bool anyway, bool traced, struct clock_launch *launch)
{
    char library[PATH_MAX];
    bool needed = false;
    *launch = (struct clock_launch){.tracer = -ENOEXEC};
    int code = find_library(session, library, sizeof(library));
    if (code)
        return code;
    bool reached = can_be_shifted(program, library, &needed, anyway ? NULL : &session->error);
    if (!reached && !anyway)
        return EXEC_NOT_EXECUTABLE;
    code = set_environment(session, json_text_at(clock, "node"), clock, library);
    if (!code && reached && (traced || needed))
        *launch = (struct clock_launch){clock_tracer_start(getenv(CLOCK_PAGE_ENVIRONMENT)),
                                        needed && !anyway};
    return code;
}

static void suggest_anyway(struct session *session, int code)
{
    if (code && session->error.code == -ENOEXEC)
        error_append_details(&session->error, "; --anyway runs it with the real time");
}

int clock_environment_set(struct session *session, const char *node, const char *program,
                          bool anyway, struct clock_launch *launch)
{
    json_t *clock;
    int code = clock_environment_find(session, node, &clock);
    if (code)
        return code;
    code = clock_environment_prepare(session, clock, program, anyway, clock_tracer_is_forced(),
                                     launch);
    suggest_anyway(session, code);
    json_decref(clock);
    return code;
}

int clock_environment_offer(struct session *session, const char *node, const char *program,
                            bool anyway, struct clock_launch *launch)
{
    json_t *clock;
    int code = clock_environment_find(session, node, &clock);
    if (code)
        return code;
    struct clock_rule rule = wire_clock_rule(clock);
    bool shifted = !clock_rule_is_true(&rule);
    code = clock_environment_prepare(session, clock, program, anyway || !shifted, true, launch);
    suggest_anyway(session, code);
    json_decref(clock);
    if (code && (anyway || !shifted)) {
        session->error = (struct error){0};
        setenv("SEVER_NODE", node, 1);
        code = SESSION_DONE;
    }
    return code;
}
