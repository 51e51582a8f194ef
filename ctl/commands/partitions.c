/* Implements the three commands that create a named partition, and `heal`, which removes it. */
#include "ctl/command.h"
#include "ctl/commands/route_link.h"
#include "ctl/format/format.h"
#include "ctl/lib/target.h"

#include <stdio.h>
#include <string.h>

/* Creates the partition. Takes ownership of `body`. */
[[nodiscard]]
static int set_partition(struct session *session, const struct arguments *arguments, json_t *body,
                         json_t **partition)
{
    if (arguments->name)
        json_object_set_new(body, "name", json_string(arguments->name));
    int code = target_parse_span(arguments, body, &session->error)
                   ? SESSION_USAGE
                   : session_request(session, "POST", "/v1/partitions", body, partition);
    json_decref(body);
    return code;
}

static bool has_routes(struct session *session)
{
    json_t *status = NULL;
    struct error ignored;
    if (wire_client_request(session->client, "GET", "/v1/status", NULL, &status, &ignored))
        return true;
    bool any = format_number(status, "routes") > 0;
    json_decref(status);
    return any;
}

/* Prints a line such as "split n1 / n2 as split-1 for 30s: 2 links cut (ruleset 9)", with the link
 * count only if `counted` is set. Warns if nothing carries the links, or if TCP routes only stall
 * instead of dropping packets. Takes ownership of `partition`. */
static int report(struct session *session, json_t *partition, const char *verb, const char *target,
                  bool counted)
{
    session_path(session->expiring, "partitions", json_text_at(partition, "name"));
    if (session->json) {
        session_print_json(session, partition);
        json_decref(partition);
        return SESSION_DONE;
    }
    struct text *out = &session->out;
    text_append(out, "%s %s as %s", verb, target, json_text_at(partition, "name"));
    format_span(out, partition);
    if (counted) {
        text_append(out, ": ");
        format_count(out, (int64_t)json_array_size(json_object_get(partition, "links")), "link");
        text_append(out, " cut");
    }
    session_end_line(session);
    json_t *mechanism = json_object_get(partition, "mechanism");
    bool stalls = json_is_true(json_object_get(mechanism, "tcp_stalls"));
    bool packets = json_object_get(mechanism, "lab") || json_object_get(mechanism, "adopted");
    const char *applied = json_text_at(mechanism, "applied");
    if (applied[0])
        text_append(out, "applies to %s\n", applied);
    else if (stalls && (!packets || has_routes(session)))
        text_append(out, "TCP routes: %s\n", json_text_at(mechanism, "tcp"));
    if (json_object_get(mechanism, "adopted"))
        ctl_warn_of_bypasses(session);
    json_decref(partition);
    return SESSION_DONE;
}

static struct ruleset_link reverse(const struct ruleset_link *link)
{
    struct ruleset_link back;
    memcpy(back.from, link->to, sizeof(back.from));
    memcpy(back.to, link->from, sizeof(back.to));
    return back;
}

/* Finds the link of `cut --route`. The other options are checked first, because this may add
 * nodes. */
[[nodiscard]]
static int find_route_link(struct session *session, const struct arguments *arguments,
                           struct target_link *link)
{
    char described[RULESET_LINK_TEXT_MAX];
    json_t *parsed = json_object();
    struct ruleset_link upstream;
    int code = target_parse_fault(arguments, arguments->words + 1, arguments->word_count - 1,
                                  parsed, described, sizeof(described), &session->error) ||
                       target_parse_span(arguments, parsed, &session->error)
                   ? SESSION_USAGE
                   : route_link_find(session, arguments->route, &upstream);
    if (!code) {
        const char *direction = json_text_at(parsed, "direction");
        link->both_ways = strcmp(direction, "both") == 0;
        link->link = strcmp(direction, "downstream") == 0 ? reverse(&upstream) : upstream;
        ruleset_format_link(&link->link, link->both_ways, link->text);
    }
    json_decref(parsed);
    return code;
}

int ctl_run_cut(struct session *session, const struct arguments *arguments)
{
    struct target_link link;
    int code = SESSION_DONE;
    if (arguments->route || arguments->direction)
        code = find_route_link(session, arguments, &link);
    else if (target_parse_link(arguments->words + 1, arguments->word_count - 1, &link,
                               &session->error))
        code = SESSION_USAGE;
    if (code)
        return code;
    json_t *partition = NULL;
    code = set_partition(session, arguments, json_pack("{s:[s]}", "links", link.text), &partition);
    return code ? code : report(session, partition, "cut", link.text, false);
}

int ctl_run_split(struct session *session, const struct arguments *arguments)
{
    json_t *groups;
    if (target_parse_groups(arguments->words + 1, arguments->word_count - 1, &groups,
                            &session->error))
        return SESSION_USAGE;
    struct text described = {0};
    target_format_groups(groups, &described);
    json_t *partition = NULL;
    int code = set_partition(session, arguments, json_pack("{s:o}", "groups", groups), &partition);
    if (!code)
        report(session, partition, "split", text_get(&described), true);
    text_free(&described);
    return code;
}

int ctl_run_isolate(struct session *session, const struct arguments *arguments)
{
    json_t *partition = NULL;
    json_t *body = json_pack("{s:s}", "isolate", arguments->words[1]);
    int code = set_partition(session, arguments, body, &partition);
    return code ? code : report(session, partition, "isolated", arguments->words[1], true);
}

static int heal_one(struct session *session, const char *name)
{
    char path[SESSION_PATH_MAX], done[SESSION_PATH_MAX];
    snprintf(done, sizeof(done), "healed %s", name);
    return session_remove(session, session_path(path, "partitions", name), name, done);
}

static void mention_other_faults(struct session *session)
{
    json_t *status = NULL;
    (void)wire_client_request(session->client, "GET", "/v1/status", NULL, &status,
                              &(struct error){0});
    int64_t count = format_number(status, "faults");
    if (count) {
        format_count(&session->out, count, "other fault");
        text_append(&session->out, " remain%s: severctl faults clear\n", count == 1 ? "s" : "");
    }
    json_decref(status);
}

/* "heal all" heals every partition, unless one of them is named "all". */
int ctl_run_heal(struct session *session, const struct arguments *arguments)
{
    const char *name = arguments->word_count > 1 ? arguments->words[1] : NULL;
    if (name && strcmp(name, "all") != 0)
        return heal_one(session, name);
    json_t *response = NULL, *partition;
    int code = session_request(session, "GET", "/v1/partitions", NULL, &response);
    if (code)
        return code;
    struct text names = {0};
    size_t index;
    bool named = false;
    json_array_foreach(json_object_get(response, "partitions"), index, partition)
    {
        text_append(&names, "%s%s", index ? ", " : "healed ", json_text_at(partition, "name"));
        named |= name && strcmp(json_text_at(partition, "name"), name) == 0;
    }
    json_decref(response);
    code = named ? heal_one(session, name)
                 : session_remove(session, "/v1/partitions", "partitions",
                                  names.length ? text_get(&names) : "nothing to heal");
    if (!code && !names.length && !session->json && !session->kubernetes)
        mention_other_faults(session);
    text_free(&names);
    return code;
}

int ctl_run_partitions(struct session *session, const struct arguments *arguments)
{
    (void)arguments;
    return session_list(session, "/v1/partitions", format_partitions);
}
