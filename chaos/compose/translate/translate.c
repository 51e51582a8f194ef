/* Translates how services start and restart, and puts the stack together. */
#include "chaos/compose/translate/translate.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/compose/translate/internal.h"
#include "chaos/experiment/limits.h"
#include "chaos/experiment/service.h"
#include "proxy/base/json_text.h"
#include "proxy/base/secret.h"
#include "proxy/base/units.h"

static void extend_startup(struct startup_limit *limit, const json_t *check)
{
    struct health_timing timing = {
        .retries = (uint64_t)json_integer_value(json_object_get(check, "retries"))};
    (void)units_parse_duration(json_text_at(check, "interval"), &timing.interval_ns, NULL);
    (void)units_parse_duration(json_text_at(check, "start_period"), &timing.start_period_ns, NULL);
    startup_limit_add(limit, &timing);
}

static json_t *make_health(const struct service *service)
{
    struct translation *all = service->all;
    const json_t *keys = json_object_get(service->keys, "healthcheck");
    const json_t *test = json_object_get(keys, "test");
    const char *form = json_text(json_array_get(test, 0));
    if (json_is_true(json_object_get(keys, "disable")) || strcmp(form, "NONE") == 0)
        return json_array();
    if (!keys)
        return NULL;
    json_t *health = json_object(), *command = compose_pass_command(all, test);
    json_array_remove(command, 0);
    if (strcmp(form, "CMD-SHELL") == 0) {
        json_array_insert_new(command, 0, json_string("/bin/sh"));
        json_array_insert_new(command, 1, json_string("-c"));
    }
    compose_set(health, "command", command);
    if (strcmp(json_text_at(keys, "timeout"), "0s") != 0)
        compose_set(health, "timeout", compose_unescape(json_object_get(keys, "timeout")));
    extend_startup(&all->startup, keys);
    return health;
}

/* The policy under `deploy` takes precedence. Its condition has a default only in a swarm. */
static json_t *make_restart(const struct service *service)
{
    const json_t *policy =
        json_object_get(json_object_get(service->keys, "deploy"), "restart_policy");
    const char *when =
        policy ? json_text_at(policy, "condition") : json_text_at(service->keys, "restart");
    bool is_limited = strncmp(when, "on-failure:", strlen("on-failure:")) == 0;
    bool is_always = compose_is_among(when, "always any unless-stopped");
    if (policy && !*when)
        compose_ignore(service->all, "deploy.restart_policy without a condition");
    if (!*when || compose_is_among(when, "no none false"))
        return NULL;
    if (!is_limited && !is_always && strcmp(when, "on-failure") != 0)
        compose_refuse(service, "restart", "write no, always, on-failure or unless-stopped",
                       "unknown policy '%s'", when);
    json_t *restart = json_pack("{s:s}", "when", is_always ? "always" : "on-failure");
    json_int_t attempts = is_limited ? strtoll(strchr(when, ':') + 1, NULL, 10)
                                     : json_integer_value(json_object_get(policy, "max_attempts"));
    if (attempts)
        json_object_set_new(restart, "attempts", json_integer(attempts));
    return restart;
}

/* An optional dependency has no nodes if its profile is inactive. */
static json_t *make_order(const struct service *service)
{
    json_t *after = json_object(), *dependency;
    const char *name;
    json_object_foreach(json_object_get(service->keys, "depends_on"), name, dependency)
    {
        const char *condition = json_text_at(dependency, "condition");
        const char *state = strcmp(condition, "service_healthy") == 0                  ? "healthy"
                            : strcmp(condition, "service_completed_successfully") == 0 ? "completed"
                                                                                       : "started";
        json_t *nodes = compose_name_nodes(name, json_object_get(service->all->services, name));
        for (size_t i = 0; i < json_array_size(nodes); i++)
            compose_set(after, json_text(json_array_get(nodes, i)), json_string(state));
        json_decref(nodes);
        /* Compose itself sets this key for a link. */
        if (json_is_true(json_object_get(dependency, "restart")) &&
            !json_object_get(service->keys, "links"))
            compose_ignore(service->all, "depends_on.*.restart");
    }
    return after;
}

/* Compose stops waiting for a service that fails or becomes unhealthy, if no other requires it. */
static json_t *make_optional(const struct service *service)
{
    struct startup_limit limit = {0};
    char text[UNITS_TEXT_MAX];
    bool is_optional = false, is_health_awaited = false;
    const char *name;
    json_t *other;
    json_object_foreach(service->all->services, name, other)
    {
        const json_t *use = json_object_get(json_object_get(other, "depends_on"), service->name);
        if (!use || strcmp(json_text_at(use, "condition"), "service_started") == 0)
            continue;
        if (!json_is_false(json_object_get(use, "required")))
            return NULL;
        is_optional = true;
        is_health_awaited |= strcmp(json_text_at(use, "condition"), "service_healthy") == 0;
    }
    extend_startup(&limit, json_object_get(service->keys, "healthcheck"));
    if (is_health_awaited)
        service->all->startup.start_periods_ns += limit.retries_ns;
    return is_optional ? json_string(units_format_duration(startup_limit_ns(&limit), text)) : NULL;
}

/* Returns the keys that all replicas have in common. */
static json_t *make_node(const struct service *service)
{
    json_t *node = json_object();
    json_object_set_new(node, "image", compose_make_image(service));
    compose_set(node, "command",
                compose_pass_command(service->all, json_object_get(service->keys, "command")));
    compose_set(
        node, "environment",
        compose_pass_map(service->all, json_object_get(service->keys, "environment"), true));
    compose_set(node, "restart", make_restart(service));
    compose_set(node, "after", make_order(service));
    compose_set(node, "optional", make_optional(service));
    json_object_set_new(node, "health", make_health(service));
    return node;
}

/* Returns whether another service waits for its health or for its completion. */
static bool is_awaited(const struct service *service)
{
    const char *name;
    json_t *other;
    json_object_foreach(service->all->services, name, other)
    {
        const json_t *use = json_object_get(json_object_get(other, "depends_on"), service->name);
        if (use && strcmp(json_text_at(use, "condition"), "service_started") != 0)
            return true;
    }
    return false;
}

/* Returns the service's value in the stack's member `guessed`, or NULL if it has none. */
static json_t *guess_job(const struct service *service, const json_t *node)
{
    const json_t *keys = service->keys, *health = json_object_get(node, "health");
    bool has_name = service_is_named_like_job(service->name);
    if (json_array_size(json_object_get(keys, "ports")) ||
        json_array_size(json_object_get(keys, "expose")) ||
        strcmp(json_text_at(json_object_get(node, "restart"), "when"), "always") == 0)
        return NULL;
    if (!has_name && (strcmp(json_text_at(keys, "restart"), "no") != 0 ||
                      !json_object_get(node, "after") || health))
        return NULL;
    return json_is_object(health) || is_awaited(service) ? NULL : json_boolean(has_name);
}

/* No single service is to blame for this, so `sever init` leaves none out. */
static bool is_full(const struct service *service)
{
    const json_t *overrides = json_object_get(service->all->cluster, "overrides");
    struct text reason = {0};
    if (json_object_size(overrides) < EXPERIMENT_NODES_MAX)
        return false;
    text_append(&reason, "a lab has at most %d nodes", EXPERIMENT_NODES_MAX);
    compose_refuse_at(service->all, NULL, NULL, "services", text_get(&reason),
                      "use fewer replicas, or list some services in the key 'without' of the "
                      "experiment's 'compose'");
    text_free(&reason);
    return true;
}

static void add_service(const struct service *service)
{
    json_t *cluster = service->all->cluster, *overrides = json_object_get(cluster, "overrides");
    json_t *names = compose_name_nodes(service->name, service->keys), *common = make_node(service);
    for (size_t i = 0; i < json_array_size(names) && !is_full(service); i++) {
        const char *name = json_text(json_array_get(names, i));
        json_t *node = json_copy(common);
        if (json_object_get(overrides, name))
            compose_refuse(service, "scale", "rename a service", "two nodes would be called %s",
                           name);
        compose_connect(service, i, name, node);
        json_object_set_new(overrides, name, node);
        json_object_set(service->all->guessed, name, guess_job(service, common));
        if (compose_is_store(service->keys))
            json_object_set_new(service->all->stores, name, json_true());
    }
    json_array_extend(json_object_get(cluster, "nodes"), names);
    json_decref(common);
    json_decref(names);
}

static void append_warning(const char *subject, json_t *names, struct text *warnings)
{
    const char *separator = subject;
    for (void *at = json_object_iter(names); at; at = json_object_iter_next(names, at)) {
        text_append(warnings, "%s%s", separator, json_object_iter_key(at));
        separator = ", ";
    }
    if (json_object_size(names))
        text_append(warnings, "\n");
}

static void translate_services(const struct compose_input *input, struct translation *all)
{
    *all = (struct translation){
        .input = input,
        .model_text = memory_must(json_dumps(input->model, JSON_ENCODE_ANY)),
        .refusals = json_array(),
        .external = json_object(),
        .cluster = json_pack("{s:s, s:[], s:{}}", "network", "lab", "nodes", "overrides"),
        .guessed = json_object(),
        .stores = json_object(),
        .published = json_array(),
        .unmasked = json_object(),
        .ignored = json_object()};
    struct service service = {.all = all};
    const char *name;
    json_t *volume;
    compose_select_services(all);
    extend_startup(&all->startup, NULL);
    compose_check_keys(all);
    json_object_foreach(all->services, service.name, service.keys) add_service(&service);
    json_object_foreach(json_object_get(all->model, "volumes"), name, volume)
    {
        const json_t *external = json_object_get(volume, "external");
        if (json_is_true(external) || json_object_size(external))
            json_object_set_new(all->external, name, json_true());
    }
}

static void free_translation(struct translation *all)
{
    json_t *const parts[] = {all->model,  all->refusals,  all->external, all->cluster, all->guessed,
                             all->stores, all->published, all->unmasked, all->ignored};
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        json_decref(parts[i]);
    text_free(&all->passed);
    free(all->model_text);
}

int compose_translate(const struct compose_input *input, char **stack, struct text *warnings,
                      struct error *error)
{
    struct translation all;
    char within[UNITS_TEXT_MAX];
    translate_services(input, &all);
    compose_choose_families(&all);
    uint64_t within_ns = startup_limit_ns(&all.startup);
    compose_set(all.cluster, "ready",
                json_pack("{s:s}", "within", units_format_duration(within_ns, within)));
    json_t *masked = compose_find_secrets(&all);
    json_t *result =
        json_pack("{s:O, s:O, s:O, s:O, s:o}", "cluster", all.cluster, "guessed", all.guessed,
                  "stores", all.stores, "published", all.published, "masked", masked);
    if (!all.error.code && json_array_size(all.refusals))
        (void)compose_report_refusals(&all, warnings, &all.error);
    if (!all.error.code && json_array_size(json_object_get(all.cluster, "nodes")) == 0)
        error_set(&all.error, -EINVAL,
                  "no service is active: add one, or select a profile with COMPOSE_PROFILES or "
                  "with the key 'profiles' of the experiment's 'compose'");
    if (!all.error.code && json_object_size(masked) > SECRETS_MASKED_MAX - SECRETS_MAX)
        error_set(&all.error, -EINVAL,
                  "Sever can mask only %d values of variables: write some into the Compose file",
                  SECRETS_MASKED_MAX - SECRETS_MAX);
    int code = all.error.code;
    if (code) {
        *error = all.error;
    } else {
        /* The order of the environment must not change the stack. */
        *stack = memory_must(json_dumps(result, JSON_COMPACT | JSON_SORT_KEYS));
        append_warning("these settings have no effect in a lab: ", all.ignored, warnings);
        append_warning("these external volumes start empty in each run: ", all.external, warnings);
        append_warning("these secrets have too many lines, so logs may show the later ones: ",
                       all.unmasked, warnings);
    }
    json_decref(result);
    free_translation(&all);
    return code;
}

json_t *compose_find_side_services(const struct compose_input *input)
{
    struct translation all;
    translate_services(input, &all);
    json_t *side = compose_choose_side_services(&all);
    free_translation(&all);
    return side;
}
