/* Tests which fields of a ruleset another user may change, for a lab and for adopted nodes. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "proxy/api/access/protected.h"
#include "proxy/api/internal.h"
#include "proxy/wire/codec.h"

/* n1 and n2 are guarded, x and y are not. Single quotes stand for double quotes. */
static const char document[] =
    "{'version':3,'seed':1,"
    "'nodes':[{'name':'n1','addresses':['10.77.0.1']},{'name':'n2'},{'name':'x'},{'name':'y'}],"
    "'routes':[{'name':'r','protocol':'tcp','listen':'127.0.0.1:60000','upstream':'127.0.0.1:1',"
    "'from':'x','to':'n1'},"
    "{'name':'s','protocol':'tcp','listen':'127.0.0.1:60001','upstream':'127.0.0.1:1'}],"
    "'partitions':[{'name':'p','links':['n1->n2'],'for_ns':5000000000},"
    "{'name':'q','links':['x->y']}],"
    "'faults':[{'name':'f','type':'trace','link':'n1->*','table':'t'},"
    "{'name':'g','type':'noop','link':'*->*'},{'name':'h','type':'noop','link':'x->y'}],"
    "'clocks':[{'node':'x','offset_ns':5}],"
    "'tables':[{'name':'t','values':[1,2]},{'name':'u','values':[1,2]}]}";

static const struct edit {
    const char *array; /* NULL for a key of the ruleset itself */
    size_t index;
    const char *key, *value;
    const char *place; /* the location of the error, or NULL if the edit is allowed */
} edits[] = {
    {NULL, 0, "version", "4", NULL},
    {NULL, 0, "seed", "2", "seed"},
    {NULL, 0, "routes", "[]", NULL},
    {NULL, 0, "partitions", "[]", NULL},
    {NULL, 0, "faults", "[]", NULL},
    {NULL, 0, "clocks", "[]", NULL},
    {NULL, 0, "faults",
     "[{'name':'g','type':'noop','link':'*->*'},"
     "{'name':'f','type':'trace','link':'n1->*','table':'t'}]",
     "faults[1]"},
    {"nodes", 0, "kind", "'client'", "nodes[0].kind"},
    {"nodes", 0, "addresses", "['10.77.0.1','127.0.0.9']", "nodes[0].addresses"},
    {"nodes", 2, "kind", "'client'", NULL},
    {"nodes", 2, "addresses", "['127.0.0.9']", NULL},
    {"routes", 0, "name", "'other'", "routes[0]"},
    {"routes", 0, "protocol", "'udp'", "routes[0]"},
    {"routes", 0, "listen", "'127.0.0.1:60002'", "routes[0]"},
    {"routes", 0, "upstream", "'127.0.0.1:2'", "routes[0]"},
    {"routes", 0, "from", "'y'", "routes[0]"},
    {"routes", 0, "to", "null", "routes[0]"},
    {"routes", 0, "spread", "true", "routes[0].spread"},
    {"routes", 0, "enabled", "false", NULL},
    {"routes", 0, "close_unreached", "true", NULL},
    {"routes", 1, "to", "'n2'", "routes[1]"},
    {"routes", 1, "to", "'y'", NULL},
    {"partitions", 0, "name", "'other'", "partitions[0]"},
    {"partitions", 0, "links", "['n2->n1']", "partitions[0]"},
    {"partitions", 0, "for_ns", "6000000000", "partitions[0]"},
    {"partitions", 0, "set_by", "'someone'", NULL},
    {"partitions", 1, "links", "['x->n1']", "partitions[1]"},
    {"partitions", 1, "links", "['y->x']", NULL},
    {"faults", 0, "name", "'other'", "faults[0]"},
    {"faults", 0, "link", "'n2->*'", "faults[0]"},
    {"faults", 0, "table", "'u'", "faults[0]"},
    {"faults", 0, "queue_packets", "7", "faults[0]"},
    {"faults", 0, "toxicity", "0.5", "faults[0]"},
    {"faults", 0, "match", "'udp'", "faults[0]"},
    {"faults", 0, "for_ns", "6000000000", "faults[0]"},
    {"faults", 0, "set_by", "'someone'", NULL},
    {"faults", 2, "link", "'x->n1'", "faults[2]"},
    {"faults", 2, "link", "'y->x'", NULL},
    {"clocks", 0, "node", "'y'", "clocks[0]"},
    {"clocks", 0, "offset_ns", "6", "clocks[0]"},
    {"clocks", 0, "drift_ppb", "6", "clocks[0]"},
    {"tables", 0, "values", "[1,3]", "tables[0]"},
    {"tables", 1, "values", "[1,3]", NULL},
};

static struct ruleset current;

static json_t *parse(const char *text)
{
    char quoted[sizeof(document)];
    snprintf(quoted, sizeof(quoted), "%s", text);
    for (char *at = quoted; (at = strchr(at, '\''));)
        *at = '"';
    json_t *json = json_loads(quoted, JSON_DECODE_ANY, NULL);
    assert_non_null(json);
    return json;
}

/* Releases the JSON value. */
static void decode(json_t *json, struct ruleset *ruleset)
{
    struct error error = {0};
    if (wire_decode_ruleset(json, ruleset, &error) < 0 || ruleset_check(ruleset, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    json_decref(json);
}

static const struct ruleset *get_current(void *context)
{
    (void)context;
    return &current;
}

static bool is_guarded(void *context, const char *name)
{
    (void)context;
    return name[0] == 'n';
}

static const char *listening(void *context, const char *name, char *buffer)
{
    (void)context, (void)name;
    buffer[0] = '\0';
    return buffer;
}

/* Returns the place of the refusal, or "allowed". */
static const char *examine(const struct ruleset *next, bool in_lab)
{
    static char place[ERROR_PLACE_MAX];
    static struct api api;
    const struct api_call call = {.api = &api};
    api.backend.current = get_current;
    api.backend.route_listening = listening;
    api.backend.lab.has_node = in_lab ? is_guarded : NULL;
    api.backend.adoption.has_node = in_lab ? NULL : is_guarded;
    bool refused = protected_find_privileged(&call, next, place) ||
                   (in_lab ? protected_find_in_lab : protected_find_in_adopted)(&call, next, place);
    return refused ? place : "allowed";
}

static void other_users_can_change_only_unprotected_fields(void **state)
{
    (void)state;
    decode(parse(document), &current);
    for (size_t i = 0; i < sizeof(edits) / sizeof(edits[0]); i++) {
        const struct edit *edit = &edits[i];
        struct ruleset next;
        json_t *json = parse(document);
        json_t *object =
            edit->array ? json_array_get(json_object_get(json, edit->array), edit->index) : json;
        json_object_set_new(object, edit->key, parse(edit->value));
        decode(json, &next);
        for (int in_lab = 0; in_lab < 2; in_lab++) {
            const char *place = examine(&next, in_lab);
            if (strcmp(place, edit->place ? edit->place : "allowed") != 0)
                fail_msg("edit %zu, %s = %s: %s", i, edit->key, edit->value, place);
        }
        ruleset_free(&next);
    }
    ruleset_free(&current);
}

static void the_duration_of_a_fault_cannot_be_restarted(void **state)
{
    (void)state;
    struct ruleset next;
    decode(parse(document), &current);
    current.faults[0].span = (struct ruleset_span){.for_ns = 5000000000, .ends_ns = 7000000000};
    ruleset_copy(&next, &current);
    assert_string_equal(examine(&next, true), "allowed");
    next.faults[0].span.ends_ns = 0; /* as in a ruleset that was saved and applied */
    assert_string_equal(examine(&next, true), "allowed");
    next.faults[0].span.ends_ns = 8000000000;
    assert_string_equal(examine(&next, true), "faults[0]");
    ruleset_free(&next);
    ruleset_free(&current);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(other_users_can_change_only_unprotected_fields),
        cmocka_unit_test(the_duration_of_a_fault_cannot_be_restarted),
    };
    return cmocka_run_group_tests_name("proxy/api protected", tests, NULL, NULL);
}
