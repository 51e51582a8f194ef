/* A request is split into fields, which point into its text. The key is a field that the GET and
 * the write share, and the value is another field of the write. The rest of the text is copied. */
#include "chaos/wrap/http_commands.h"

#include <ctype.h>
#include <curl/curl.h>
#include <stdlib.h>
#include <string.h>

#define FORM_TYPE "application/x-www-form-urlencoded"
#define SPACES " \t\r\n"
enum { FIELDS_MAX = 32 };

struct span {
    const char *start;
    size_t length;
};

enum field_kind { FIELD_SEGMENT, FIELD_PARAMETER, FIELD_MEMBER, FIELD_BODY };

struct field {
    enum field_kind kind;
    struct span name, content; /* A segment of the path and a whole body have no name. */
};

struct request {
    struct field fields[FIELDS_MAX];
    size_t count;
    struct span key, value;
    bool quotes_value; /* The value was a number in JSON. */
};

/* ---- fields ---------------------------------------------------------------------------------- */

static bool add_field(struct request *request, struct field field)
{
    if (request->count == FIELDS_MAX)
        return false;
    request->fields[request->count++] = field;
    return true;
}

/* Takes the text before the first of these characters. */
static struct span take_until(const char **at, const char *ends)
{
    struct span span = {*at, strcspn(*at, ends)};
    *at += span.length;
    return span;
}

static bool take_character(const char **at, char wanted)
{
    *at += strspn(*at, SPACES);
    if (**at != wanted)
        return false;
    (*at)++;
    return true;
}

static bool split_parameters(const char *at, struct request *request)
{
    do {
        struct field field = {.kind = FIELD_PARAMETER, .name = take_until(&at, "=&")};
        take_character(&at, '=');
        field.content = take_until(&at, "&");
        if (!add_field(request, field))
            return false;
    } while (take_character(&at, '&'));
    return true;
}

static bool split_path(const char *at, struct request *request)
{
    while (take_character(&at, '/')) {
        struct field field = {.kind = FIELD_SEGMENT, .content = take_until(&at, "/?")};
        if (field.content.length && !add_field(request, field))
            return false;
    }
    return !take_character(&at, '?') || split_parameters(at, request);
}

static bool take_scalar(const char **at, struct span *scalar)
{
    bool is_string = take_character(at, '"');
    *scalar = take_until(at, is_string ? "\"\\" : ",{}[" SPACES);
    return !is_string || take_character(at, '"');
}

/* This accepts only a flat object without escapes. Jansson would not tell where its members are. */
static bool split_members(const char *at, struct request *request)
{
    do {
        struct field field = {.kind = FIELD_MEMBER};
        if (!take_scalar(&at, &field.name) || !take_character(&at, ':') ||
            !take_scalar(&at, &field.content) || !add_field(request, field))
            return false;
    } while (take_character(&at, ','));
    return take_character(&at, '}') && !at[strspn(at, SPACES)];
}

static bool split_body(const struct http_write *write, struct request *request)
{
    const char *at = write->body;
    if (!*at)
        return true;
    if (take_character(&at, '{'))
        return split_members(at, request);
    if (strstr(write->type, FORM_TYPE) && strchr(at, '='))
        return split_parameters(at, request);
    return add_field(request, (struct field){.kind = FIELD_BODY, .content = {at, strlen(at)}});
}

/* The caller frees the result with curl_free. */
static char *decode(struct span span)
{
    return memory_must(
        curl_easy_unescape(NULL, span.length ? span.start : "", (int)span.length, NULL));
}

static bool are_equal(struct span one, struct span other)
{
    char *first = decode(one), *second = decode(other);
    bool is_equal = *first && strcmp(first, second) == 0;
    curl_free(first);
    curl_free(second);
    return is_equal;
}

static bool reveals_secret(const struct request *request)
{
    bool is_secret = false;
    for (size_t i = 0; i < request->count; i++) {
        const struct field *field = &request->fields[i];
        if (field->kind == FIELD_SEGMENT || field->content.start == request->key.start ||
            field->name.start == request->key.start)
            continue;
        bool is_value = field->content.start == request->value.start;
        char *name = decode(field->name), *content = decode(field->content);
        is_secret |= http_field_is_secret(name, is_value ? "" : content);
        curl_free(name);
        curl_free(content);
    }
    return is_secret;
}

/* ---- the key and the value ------------------------------------------------------------------- */

static bool has_name(const struct field *field, const char *name)
{
    return field->name.length == strlen(name) &&
           strncasecmp(field->name.start, name, field->name.length) == 0;
}

static bool names_value(const struct field *field)
{
    return has_name(field, "value") || has_name(field, "val") || has_name(field, "v") ||
           has_name(field, "data");
}

/* A POST of a record to the path that is read adds to a collection, whose name is no key. */
static const struct field *find_value(const struct request *write, const struct field *key,
                                      bool is_post)
{
    const struct field *last = NULL;
    size_t candidates = 0;
    for (const struct field *field = write->fields; field < write->fields + write->count; field++) {
        if (field == key || (field->kind == FIELD_SEGMENT && field < key))
            continue;
        if (field->kind == FIELD_BODY || names_value(field))
            return field;
        last = field;
        candidates++;
    }
    if (candidates != 1 || !last)
        return NULL;
    return is_post && key->kind == FIELD_SEGMENT && last->kind != FIELD_SEGMENT ? NULL : last;
}

/* The key may also be the name of a field, as in {"colour": "red"}. */
static bool locate_key(struct request *write, struct span key, bool is_post)
{
    for (const struct field *field = write->fields; field < write->fields + write->count; field++) {
        const struct field *value = NULL;
        if (are_equal(field->content, key) && field->kind != FIELD_BODY)
            value = find_value(write, field, is_post);
        else if (are_equal(field->name, key))
            value = field;
        if (!value)
            continue;
        write->key = value == field ? field->name : field->content;
        write->value = value->content;
        write->quotes_value = value->kind == FIELD_MEMBER && value->content.start[-1] != '"';
        return true;
    }
    return false;
}

/* A GET has its key in a parameter with a telling name, or else at the end of its path. */
static struct span find_read_key(const struct request *read)
{
    struct span key = {0};
    for (const struct field *field = read->fields; field < read->fields + read->count; field++) {
        if (has_name(field, "key") || has_name(field, "k") || has_name(field, "id") ||
            has_name(field, "name"))
            return field->content;
        if (field->kind == FIELD_SEGMENT)
            key = field->content;
    }
    return key;
}

/* ---- the commands ---------------------------------------------------------------------------- */

/* Appends a part of the request, for use between a shell's double quotes. Returns false if it has a
 * character that a shell, curl or Sever's variables would interpret. */
static bool append_template(const struct request *request, const char *text, struct text *out)
{
    for (const char *at = text; *at;) {
        bool is_outer_brace =
            (*at == '{' && at == text) || (*at == '}' && !at[1 + strspn(at + 1, SPACES)]);
        if (at == request->key.start) {
            text_append(out, "{key}");
            at += request->key.length;
        } else if (at == request->value.start) {
            text_append(out, "%s", request->quotes_value ? "\\\"{value}\\\"" : "{value}");
            at += request->value.length;
        } else if (isalnum((unsigned char)*at) || strchr("\"/-_.:;,?&=%+" SPACES, *at) ||
                   is_outer_brace) {
            text_append(out, "%s%c", *at == '"' ? "\\" : "", strchr(SPACES, *at) ? ' ' : *at);
            at++;
        } else {
            return false;
        }
    }
    return true;
}

static bool append_word(const struct request *request, const char *opening, const char *text,
                        struct text *out)
{
    text_append(out, " %s", opening);
    bool is_plain = append_template(request, text, out);
    text_append(out, "\"");
    return is_plain;
}

static bool guess_from_pair(const struct http_write *sent, const char *read_path,
                            struct text *write_command, struct text *read_command)
{
    static const char url[] = "\"{address}:{port}";
    struct request write = {0}, read = {0};
    if (!split_path(sent->path, &write) || !split_body(sent, &write) ||
        !split_path(read_path, &read))
        return false;
    read.key = find_read_key(&read);
    if (!locate_key(&write, read.key, strcmp(sent->method, "POST") == 0) || !write.value.length ||
        reveals_secret(&write))
        return false;
    text_append(write_command, "curl -X %s", sent->method);
    text_append(read_command, "curl");
    bool has_own_type = sent->type[0] && strcmp(sent->type, FORM_TYPE) != 0;
    if (has_own_type && !append_word(&write, "-H \"Content-Type: ", sent->type, write_command))
        return false;
    if (sent->body[0] && !append_word(&write, "-d \"", sent->body, write_command))
        return false;
    return append_word(&write, url, sent->path, write_command) &&
           append_word(&read, url, read_path, read_command);
}

bool http_commands_guess(const struct http_log *log, struct text *write, struct text *read)
{
    for (size_t i = 0; i < HTTP_LOG_WRITES_MAX; i++) {
        for (size_t k = 0; log->writes[i].has_succeeded && k < log->count; k++) {
            if (guess_from_pair(&log->writes[i], log->gets[k].path, write, read))
                return true;
            text_clear(write);
            text_clear(read);
        }
    }
    return false;
}
