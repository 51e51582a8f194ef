/* Provides the functions that handlers share to read requests and build responses. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/api/internal.h"
#include "proxy/api/url.h"
#include "proxy/base/text.h"
#include "proxy/fault/ruleset_parameters.h"

const struct ruleset *api_current(const struct api_call *call)
{
    return call->api->backend.current(call->api->backend.context);
}

bool api_names_table(const struct ruleset_fault *fault, const char *table)
{
    size_t count;
    const struct ruleset_parameter *parameters = ruleset_parameters(fault->type, &count);
    for (size_t i = 0; i < count; i++)
        if (parameters[i].kind == RULESET_PARAMETER_TABLE &&
            strcmp(ruleset_parameter_text(&parameters[i], fault), table) == 0)
            return true;
    return false;
}

int api_no_such(const struct api_call *call, const char *what, struct error *error)
{
    if (strcmp(what, "node") == 0)
        return ruleset_no_such_node(api_current(call), call->name, -ENOENT, "", error);
    return error_set(error, -ENOENT, "there is no %s '%.200s'", what, call->name);
}

int api_get_query(const struct api_call *call, const char *key, char buffer[API_SEGMENT_MAX],
                  bool *there, struct error *error)
{
    const char *value = MHD_lookup_connection_value(call->connection, MHD_GET_ARGUMENT_KIND, key);
    *there = value != NULL;
    if (value && !api_decode_segment(value, strlen(value), buffer, API_SEGMENT_MAX))
        return error_set_at(error, -EINVAL, key, "'%.64s' has invalid percent-encoding", value);
    return 0;
}

json_t *api_json_text(const char *text)
{
    json_t *json = json_string(text ? text : "");
    if (json)
        return json;
    char *plain = memory_copy_text(text);
    for (char *c = plain; *c; c++)
        if ((unsigned char)*c >= 0x80)
            *c = '?';
    json = json_string(plain);
    free(plain);
    return json;
}

void api_choose_name(const struct ruleset *ruleset, const char *prefix,
                     bool (*taken)(const struct ruleset *ruleset, const char *name), char *name,
                     size_t size)
{
    unsigned number = 0;
    do
        snprintf(name, size, "%s-%u", prefix, ++number);
    while (taken(ruleset, name));
}
