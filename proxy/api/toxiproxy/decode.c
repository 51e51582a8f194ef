/* Parses and decodes proxies from request bodies and from the configuration file. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/api/toxiproxy/fields.h"
#include "proxy/api/toxiproxy/toxiproxy.h"
#include "proxy/base/text_file.h"
#include "proxy/wire/codec.h"

static bool is_blank(const char *body, size_t length)
{
    for (size_t i = 0; i < length; i++)
        if (!strchr(" \t\r\n", body[i]) || body[i] == '\0')
            return false;
    return true;
}

json_t *toxiproxy_parse(const char *body, size_t length, struct error *error)
{
    json_error_t why;
    size_t mark = text_mark_length(body, length);
    body += mark;
    length -= mark;
    if (is_blank(body, length)) {
        error_set(error, -EINVAL, TOXIPROXY_BAD_BODY "EOF");
        return NULL;
    }
    struct error counts;
    if (wire_check_counts(body, length, &counts)) {
        error_set(error, -EINVAL, TOXIPROXY_BAD_BODY "%s", counts.message);
        return NULL;
    }
    json_t *json = json_loadb(body, length, JSON_DISABLE_EOF_CHECK | JSON_DECODE_ANY, &why);
    if (json)
        return json;
    if (json_error_code(&why) == json_error_premature_end_of_input)
        error_set(error, -EINVAL, TOXIPROXY_BAD_BODY "unexpected EOF");
    else
        error_set(error, -EINVAL, TOXIPROXY_BAD_BODY "line %d, column %d: %s", why.line, why.column,
                  why.text);
    return NULL;
}

[[nodiscard]]
static int read_flag(const json_t *object, const char *key, bool *flag, struct error *error)
{
    const json_t *value = toxiproxy_field(object, key);
    if (!value)
        return 0;
    if (!json_is_boolean(value))
        return toxiproxy_wrong_type(value, key, "true or false", error);
    *flag = json_is_true(value);
    return 0;
}

/* --- proxies --- */

int toxiproxy_decode_proxy(const json_t *json, struct toxiproxy_proxy *proxy, struct error *error)
{
    int code;
    if (json_is_null(json))
        return 0;
    if (!json_is_object(json))
        return toxiproxy_wrong_type(json, "", "an object", error);
    if ((code = toxiproxy_find_text(json, "name", &proxy->given_name, TOXIPROXY_TEXT_MAX, error)) ||
        (code = toxiproxy_read_text(json, "listen", proxy->listen, sizeof(proxy->listen), error)) ||
        (code = toxiproxy_find_text(json, "upstream", &proxy->given_upstream, TOXIPROXY_TEXT_MAX,
                                    error)))
        return code;
    if (proxy->given_name)
        toxiproxy_alias_proxy(proxy->given_name, proxy->name);
    if (proxy->given_upstream)
        toxiproxy_normalize_upstream(proxy->given_upstream, proxy->upstream);
    return read_flag(json, "enabled", &proxy->enabled, error);
}

int toxiproxy_check_proxy(const struct toxiproxy_proxy *proxy, const char *suffix,
                          struct error *error)
{
    bool has_upstream = proxy->given_upstream && proxy->given_upstream[0];
    const char *missing = !proxy->name[0] ? "name" : !has_upstream ? "upstream" : NULL;
    if (missing)
        return error_set(error, -EINVAL, "missing required field: %s%s", missing, suffix);
    return 0;
}

int toxiproxy_new_route(const struct toxiproxy_proxy *proxy, struct ruleset_route *route,
                        struct error *error)
{
    *route = (struct ruleset_route){.enabled = proxy->enabled, .close_unreached = true};
    snprintf(route->name, sizeof(route->name), "%s", proxy->name);
    snprintf(route->upstream, sizeof(route->upstream), "%s", proxy->upstream);
    int code =
        toxiproxy_normalize_listen(proxy->listen, route->listen, route->enabled ? error : NULL);
    if (code == 0 || route->enabled)
        return code;
    snprintf(route->listen, sizeof(route->listen), "%s", proxy->listen);
    return 0;
}

void toxiproxy_remember_proxy(json_t *originals, const struct toxiproxy_proxy *proxy,
                              const struct ruleset_route *route, bool moves)
{
    const struct {
        const char *field, *plain, *given;
    } fields[] = {{"name", route->name, proxy->given_name},
                  {"listen", route->listen, moves ? proxy->listen : NULL},
                  {"upstream", route->upstream, proxy->given_upstream}};
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
        if (fields[i].given)
            toxiproxy_remember(originals, TOXIPROXY_PROXY, route->name, fields[i].field,
                               json_string(fields[i].plain), json_string(fields[i].given));
}

static void format_suffix(size_t index, char *suffix, size_t size)
{
    snprintf(suffix, size, " at proxy %zu", index + 1);
}

int toxiproxy_decode_proxies(const json_t *json, struct toxiproxy_proxy **out, size_t *count,
                             struct error *error)
{
    if (!json_is_array(json) && !json_is_null(json))
        return toxiproxy_wrong_type(json, "", "an array", error);
    int code = 0;
    *count = json_array_size(json);
    if (*count > RULESET_ROUTES_MAX)
        return error_set(error, -EINVAL,
                         TOXIPROXY_BAD_BODY "at most %d proxies are allowed, not %zu",
                         RULESET_ROUTES_MAX, *count);
    struct toxiproxy_proxy *proxies = memory_allocate_zeroed(*count + 1, sizeof(*proxies));
    for (size_t i = 0; code == 0 && i < *count; i++) {
        proxies[i].enabled = true;
        code = toxiproxy_decode_proxy(json_array_get(json, i), &proxies[i], error);
    }
    for (size_t i = 0; code == 0 && i < *count; i++) {
        char suffix[40];
        format_suffix(i, suffix, sizeof(suffix));
        code = toxiproxy_check_proxy(&proxies[i], suffix, error);
    }
    if (code < 0)
        free(proxies);
    else
        *out = proxies;
    return code;
}

/* --- the configuration file --- */

[[nodiscard]]
static int add_toxics(const json_t *item, const char *proxy, struct ruleset *ruleset,
                      json_t *originals, const char *place, struct text *warnings,
                      struct error *error)
{
    const json_t *toxics = toxiproxy_field(item, "toxics");
    if (toxics && !json_is_array(toxics))
        return toxiproxy_wrong_type(toxics, "toxics", "an array", error);
    for (size_t i = 0; i < json_array_size(toxics); i++) {
        struct ruleset_fault toxic;
        char here[ERROR_PLACE_MAX];
        snprintf(here, sizeof(here), "%s, toxic %zu", place, i + 1);
        int code =
            toxiproxy_decode_shown(json_array_get(toxics, i), proxy, &toxic, here, warnings, error);
        if (code == 0 && ruleset_find_fault(ruleset, toxic.name))
            code = error_set(error, -EEXIST, "toxic already exists");
        if (code < 0) {
            if (error)
                snprintf(error->place, sizeof(error->place), "%s", here);
            return code;
        }
        ruleset_add_fault(ruleset, &toxic);
        toxiproxy_remember_toxic(originals, json_array_get(toxics, i), NULL, &toxic);
    }
    return 0;
}

[[nodiscard]]
static int add_proxy(const json_t *item, const struct toxiproxy_proxy *proxy,
                     struct ruleset *ruleset, json_t *originals, const char *place,
                     struct text *warnings, struct error *error)
{
    static const char *const keys[] = {"name", "listen", "upstream", "enabled", "toxics", NULL};
    struct ruleset_route route;
    toxiproxy_warn_unknown(item, keys, "key", place, warnings);
    int code = toxiproxy_new_route(proxy, &route, error);
    if (code == 0 && ruleset_find_route(ruleset, proxy->name))
        code = error_set(error, -EEXIST, "proxy already exists");
    if (code == 0) {
        ruleset_add_route(ruleset, &route);
        toxiproxy_remember_proxy(originals, proxy, &route, true);
        if (strcmp(route.upstream, TOXIPROXY_NOWHERE) == 0)
            text_append(warnings, "%s: " TOXIPROXY_NOWHERE_WARNING "\n", place);
        code = add_toxics(item, proxy->name, ruleset, originals, place, warnings, error);
    }
    if (code < 0 && error && !error->place[0])
        snprintf(error->place, sizeof(error->place), "%s", place);
    return code;
}

/* Converts a response of GET /proxies, {NAME: PROXY, ...}, to an array. Other values are kept. */
static json_t *list_shown(json_t *json)
{
    const char *name;
    json_t *proxy, *list = json_array();
    json_object_foreach(json, name, proxy)
    {
        if (json_is_object(proxy) && json_object_get(proxy, "upstream"))
            json_array_append(list, proxy);
    }
    bool shown = json_is_object(json) && json_array_size(list) == json_object_size(json);
    json_decref(shown ? json : list);
    return shown ? list : json;
}

static bool is_replaced(const struct toxiproxy_proxy *proxies, size_t count, size_t index)
{
    for (size_t i = index + 1; i < count; i++)
        if (strcmp(proxies[i].name, proxies[index].name) == 0)
            return true;
    return false;
}

int toxiproxy_decode_config(const char *text, size_t length, struct ruleset *ruleset,
                            json_t *originals, struct text *warnings, struct error *error)
{
    struct toxiproxy_proxy *proxies = NULL;
    size_t count = 0;
    json_t *json = toxiproxy_parse(text, length, error);
    if (!json)
        return -EINVAL;
    json = list_shown(json);
    int code = toxiproxy_decode_proxies(json, &proxies, &count, error);
    for (size_t i = 0; code == 0 && i < count; i++) {
        char place[40];
        snprintf(place, sizeof(place), "proxy %zu", i + 1);
        if (is_replaced(proxies, count, i))
            text_append(warnings, "%s: a later proxy with the same name replaces it\n", place);
        else
            code = add_proxy(json_array_get(json, i), &proxies[i], ruleset, originals, place,
                             warnings, error);
    }
    free(proxies);
    json_decref(json);
    return code;
}
