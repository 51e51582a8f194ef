/* Serves /v1/clocks. The name "*" stands for all nodes, whose clocks then change together. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/api/internal.h"
#include "proxy/wire/codec.h"

/* Encodes a node's clock, even if it is not skewed. */
static json_t *encode(const struct api_call *call, const char *node)
{
    const struct api_backend *backend = &call->api->backend;
    const struct ruleset_clock *set = ruleset_find_clock(api_current(call), node);
    struct ruleset_clock clock = {0};
    snprintf(clock.node, sizeof(clock.node), "%s", node);
    json_t *json = wire_encode_clock(set ? set : &clock);
    json_object_set_new(json, "page", api_json_text(backend->clock_page(backend->context, node)));
    return json;
}

int api_list_clocks(struct api_call *call, struct error *error)
{
    const struct ruleset *ruleset = api_current(call);
    json_t *clocks = json_array();
    (void)error;
    for (size_t i = 0; i < ruleset->node_count; i++)
        json_array_append_new(clocks, encode(call, ruleset->nodes[i].name));
    call->result = json_pack("{s:o}", "clocks", clocks);
    return API_OK;
}

static bool is_for_all(const struct api_call *call)
{
    return strcmp(call->name, "*") == 0;
}

/* Gives the rule to the nodes that the request names. */
[[nodiscard]]
static int set_clocks(struct api_call *call, const struct clock_rule *rule, struct error *error)
{
    struct ruleset next;
    struct ruleset_clock clock = {.rule = *rule};
    ruleset_copy(&next, api_current(call));
    if (is_for_all(call))
        next.clock_count = 0; /* An invalid rule is then reported for the first clock. */
    for (size_t i = 0; i < next.node_count; i++) {
        memcpy(clock.node, next.nodes[i].name, sizeof(clock.node));
        if (is_for_all(call) || strcmp(clock.node, call->name) == 0)
            ruleset_set_clock(&next, &clock);
    }
    const struct ruleset_clock *named = ruleset_find_clock(&next, call->name);
    int code =
        api_apply_element(call, &next, "clocks", named ? (size_t)(named - next.clocks) : 0, error);
    ruleset_free(&next);
    return code;
}

int api_put_clock(struct api_call *call, struct error *error)
{
    struct ruleset_clock clock;
    if (is_for_all(call) && api_current(call)->node_count == 0)
        return error_set(error, -ENOENT, "there are no nodes whose clocks could be set");
    if (!is_for_all(call) && !ruleset_find_node(api_current(call), call->name))
        return api_no_such(call, "node", error);
    int code = wire_decode_clock(call->body, call->name, &clock, error);
    if (code == 0)
        code = set_clocks(call, &clock.rule, error);
    if (code < 0)
        return code;
    if (is_for_all(call))
        return api_list_clocks(call, error);
    call->result = encode(call, call->name);
    return API_OK;
}

int api_remove_clock(struct api_call *call, struct error *error)
{
    const struct ruleset *current = api_current(call);
    if (!is_for_all(call) && !ruleset_find_node(current, call->name))
        return api_no_such(call, "node", error);
    if (is_for_all(call) ? current->clock_count == 0 : !ruleset_find_clock(current, call->name))
        return API_NO_CONTENT;
    int code = set_clocks(call, &(struct clock_rule){0}, error);
    return code < 0 ? code : API_NO_CONTENT;
}
