/* Sends the requests of a command, and collects and writes its output. */
#include "ctl/lib/session.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "ctl/lib/table.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"

#define WAIT_PAUSE_NS (100 * NS_PER_MS)

enum { CONFLICT_ATTEMPTS = 50 };

static int exit_code_of(int code)
{
    switch (code) {
    case 0:
        return SESSION_DONE;
    case -ECONNREFUSED:
    case -ETIMEDOUT:
    case -EPROTO:
        return SESSION_UNREACHABLE;
    default:
        return SESSION_REFUSED;
    }
}

int session_request(struct session *session, const char *method, const char *path, json_t *body,
                    json_t **response)
{
    int code, attempts = session->kubernetes ? CONFLICT_ATTEMPTS : 1;
    do /* A gateway refuses a request if another client has changed the resource meanwhile. */
        code = wire_client_request(session->client, method, path, body, response, &session->error);
    while (code == -ESTALE && --attempts > 0);
    session->changed |= code == 0 && strcmp(method, "GET") != 0;
    return exit_code_of(code);
}

const char *session_path(char *buffer, const char *collection, const char *name)
{
    snprintf(buffer, SESSION_PATH_MAX, "/v1/%s/", collection);
    wire_path_append(buffer, SESSION_PATH_MAX, name);
    return buffer;
}

int session_stop(struct session *session, int exit_code, const char *format, ...)
{
    char message[ERROR_MESSAGE_MAX];
    va_list args;
    va_start(args, format);
    vsnprintf(message, sizeof(message), format, args);
    va_end(args);
    error_set(&session->error, exit_code == SESSION_USAGE ? -EINVAL : -ENOENT, "%s", message);
    return exit_code;
}

int session_write(struct session *session)
{
    struct text plain = {0};
    if (!session->painted)
        table_plain(&plain, text_get(&session->out));
    bool written = fputs(text_get(session->painted ? &session->out : &plain), stdout) >= 0 &&
                   fflush(stdout) == 0;
    int saved = errno;
    text_free(&plain);
    errno = saved;
    if (written) {
        text_clear(&session->out);
        return SESSION_DONE;
    }
    error_set(&session->error, -errno, "%sstandard output can't be written: %s",
              session->changed ? "the change was applied, but " : "", strerror(errno));
    text_clear(&session->out);
    return SESSION_UNWRITABLE;
}

void session_print_json(struct session *session, json_t *json)
{
    char *dump = json_dumps(json, JSON_INDENT(2) | JSON_REAL_PRECISION(9));
    if (!dump)
        return;
    text_append(&session->out, "%s\n", dump);
    free(dump);
}

bool session_get_version(struct session *session, int64_t *version)
{
    json_t *status = NULL;
    struct error ignored;
    if (wire_client_request(session->client, "GET", "/v1/status", NULL, &status, &ignored))
        return false;
    *version = json_integer_value(json_object_get(status, "ruleset_version"));
    json_decref(status);
    return *version != 0 || !session->kubernetes; /* A deleted Ruleset has no version. */
}

void session_end_line(struct session *session)
{
    int64_t version;
    if (session_get_version(session, &version))
        text_append(&session->out, " (ruleset %" PRId64 ")", version);
    text_append(&session->out, "\n");
}

int session_list(struct session *session, const char *path,
                 void (*format)(struct text *text, json_t *response, bool colour))
{
    json_t *response = NULL;
    int code = session_request(session, "GET", path, NULL, &response);
    if (code)
        return code;
    if (session->json)
        session_print_json(session, response);
    else
        format(&session->out, response, session->colour);
    json_decref(response);
    return SESSION_DONE;
}

int session_change(struct session *session, const char *method, const char *path, json_t *body,
                   void (*describe)(struct text *text, json_t *made))
{
    json_t *made = NULL;
    int code = session_request(session, method, path, body, &made);
    json_decref(body);
    if (code)
        return code;
    if (session->json) {
        session_print_json(session, made);
    } else {
        describe(&session->out, made);
        session_end_line(session);
    }
    json_decref(made);
    return SESSION_DONE;
}

int session_remove(struct session *session, const char *path, const char *name, const char *done)
{
    int code = session_request(session, "DELETE", path, NULL, NULL);
    if (code)
        return code;
    if (!session->json) {
        text_append(&session->out, "%s", done);
        session_end_line(session);
        return SESSION_DONE;
    }
    json_t *report = json_pack("{s:s}", "removed", name);
    int64_t version;
    if (session_get_version(session, &version))
        json_object_set_new(report, "ruleset_version", json_integer(version));
    session_print_json(session, report);
    json_decref(report);
    return SESSION_DONE;
}

int session_remove_named(struct session *session, const char *collection, const char *thing,
                         const char *name)
{
    char path[SESSION_PATH_MAX], done[SESSION_PATH_MAX];
    snprintf(done, sizeof(done), "%s %s removed", thing, name);
    return session_remove(session, session_path(path, collection, name), name, done);
}

int session_wait_for_expiry(struct session *session)
{
    int code = session_write(session);
    while (!code) {
        json_t *item = NULL;
        struct error error = {0};
        int result =
            wire_client_request(session->client, "GET", session->expiring, NULL, &item, &error);
        bool expires = json_object_get(item, "left_ns") != NULL;
        uint64_t left_ns =
            (uint64_t)json_integer_value(json_object_get(item, "left_ns")) + NS_PER_MS;
        json_decref(item);
        if (result && result != -ENOENT) {
            session->error = error;
            return exit_code_of(result);
        }
        if (!expires)
            break;
        monotonic_sleep_until(monotonic_now_ns() +
                              (left_ns < WAIT_PAUSE_NS ? left_ns : WAIT_PAUSE_NS));
    }
    return code;
}
