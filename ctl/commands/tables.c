/* Manages the tables from which delays and traces take their values. */
#include "ctl/commands/tables.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "ctl/command.h"
#include "ctl/format/format.h"
#include "ctl/lib/table_file.h"

/* Returns whether severd's table of this name has exactly these values. */
static bool has_values(struct session *session, const char *name, json_t *values)
{
    char path[SESSION_PATH_MAX];
    json_t *table = NULL;
    struct error ignored;
    if (wire_client_request(session->client, "GET", session_path(path, "tables", name), NULL,
                            &table, &ignored))
        return false;
    bool same = json_equal(json_object_get(table, "values"), values);
    json_decref(table);
    return same;
}

/* Uploads a table. An existing table with the same name and values counts as success. */
static int upload(struct session *session, json_t *body, bool *added)
{
    int code = session_request(session, "POST", "/v1/tables", body, NULL);
    *added = code == SESSION_DONE;
    if (session->error.code != -EEXIST ||
        !has_values(session, json_text_at(body, "name"), json_object_get(body, "values")))
        return code;
    session->error = (struct error){0};
    return SESSION_DONE;
}

int tables_upload(struct session *session, enum table_text_kind kind, const char *file,
                  char name[RULESET_NAME_MAX], bool *added)
{
    json_t *body = table_file_read(kind, file, NULL, &session->error);
    if (!body)
        return SESSION_USAGE;
    snprintf(name, RULESET_NAME_MAX, "%s", json_text_at(body, "name"));
    int code = upload(session, body, added);
    const char *slash = strrchr(file, '/'), *whole = slash ? slash + 1 : file;
    if (session->error.code == -EEXIST && strcmp(whole, name) != 0 &&
        strlen(whole) < RULESET_NAME_MAX) { /* The extension distinguishes LTE.up from LTE.down. */
        session->error = (struct error){0};
        snprintf(name, RULESET_NAME_MAX, "%s", whole);
        json_object_set_new(body, "name", json_string(name));
        code = upload(session, body, added);
    }
    if (session->error.code == -EEXIST)
        error_set(&session->error, -EEXIST,
                  "a table '%s' with different values already exists: add this one under another "
                  "name (severctl tables add NAME %s), then write table=NAME",
                  name, file);
    json_decref(body);
    return code;
}

static void describe_table(struct text *text, json_t *table)
{
    text_append(text, "table %s: ", json_text_at(table, "name"));
    format_count(text, (int64_t)json_array_size(json_object_get(table, "values")), "value");
}

static int add_table(struct session *session, const struct arguments *arguments)
{
    if (arguments->word_count != 4)
        return session_usage(session, "usage: severctl tables add NAME FILE");
    const char *name = arguments->words[2], *file = arguments->words[3];
    json_t *body = table_file_read_either(file, name, &session->error);
    if (!body)
        return SESSION_USAGE;
    return session_change(session, "POST", "/v1/tables", body, describe_table);
}

int ctl_run_tables(struct session *session, const struct arguments *arguments)
{
    const char *verb = arguments->word_count > 1 ? arguments->words[1] : "list";
    if (strcmp(verb, "add") == 0)
        return add_table(session, arguments);
    if (strcmp(verb, "list") == 0 && arguments->word_count <= 2)
        return session_list(session, "/v1/tables", format_tables);
    if (strcmp(verb, "remove") != 0 || arguments->word_count != 3)
        return session_usage(session,
                             "usage: severctl tables, tables add NAME FILE, or tables remove NAME");
    return session_remove_named(session, "tables", "table", arguments->words[2]);
}
