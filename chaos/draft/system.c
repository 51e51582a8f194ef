#include "chaos/draft/system.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/draft/yaml.h"
#include "chaos/experiment/document.h"
#include "proxy/base/json_text.h"

/* The user's own file is copied, so that a saved test does not depend on its place. Of `detect`, a
 * run needs only the commands with which it awaits replication. */
static json_t *begin_system(const char *name, bool is_stack)
{
    if (!system_file_is_path(name))
        return json_pack("{s:s}", "from", name);
    struct document document = {0};
    json_t *system = draft_yaml_decode(system_file_open_named(name, &document));
    const json_t *detect = json_object_get(system, "detect");
    json_t *commands =
        json_pack("{s:O*,s:O*}", "identify", is_stack ? json_object_get(detect, "identify") : NULL,
                  "formed", json_object_get(detect, "formed"));
    json_object_del(system, "detect");
    if (json_object_size(commands))
        json_object_set(system, "detect", commands);
    json_decref(commands);
    document_free(&document);
    return system;
}

/* The experiment declares each variable too, so that `sever test --set` can change it. */
static void declare_variables(struct request_choice *choice, const struct recognized_store *store,
                              json_t *system)
{
    json_t *variables = draft_read_system_key(store->system, "vars"), *value;
    json_t *references = json_object();
    const char *name;
    json_object_foreach(variables, name, value)
    {
        if (strcmp(name, "replicas") == 0 && strcmp(json_text(value), "all") == 0)
            json_object_set_new(variables, name,
                                json_integer((json_int_t)node_set_count(store->nodes)));
        json_object_set_new(references, name, json_sprintf("{var.%s}", name));
    }
    if (json_object_size(references)) {
        json_object_set(choice->facts->sections, "vars", variables);
        json_object_set(system, "vars", references);
    }
    json_decref(references);
    json_decref(variables);
}

static void await_replication(struct request_choice *choice, const struct recognized_store *store)
{
    json_t *detect = draft_read_system_key(store->system, "detect");
    json_t *command = json_object_get(detect, "formed");
    const struct experiment_server *server =
        &choice->section->localhost->servers[node_set_first(store->nodes)];
    for (size_t i = 0; command && i < server->port_count - server->random_count; i++)
        json_array_append_new(command, json_sprintf("%u", server->ports[i]));
    if (command && !json_object_get(choice->cluster, "once"))
        json_object_set(choice->cluster, "once", command);
    json_decref(detect);
}

void draft_use_system(struct request_choice *choice, const struct recognized_store *store)
{
    uint16_t port = choice->recognition.ports[node_set_first(store->nodes)];
    json_t *system = begin_system(store->system, choice->section->is_stack);
    if (store->user)
        json_object_set_new(system, "login", json_pack("[{s:s}]", "user", store->user));
    else if (store->has_login_in_settings) /* The name of a driver alone has no logins. */
        json_object_set_new(system, "login", draft_read_system_key(store->system, "login"));
    if (port && choice->section->is_stack)
        json_object_set_new(system, "port", json_integer(port));
    if (store->has_keys_client || store->is_from_survey)
        declare_variables(choice, store, system);
    if (choice->section->localhost)
        await_replication(choice, store);
    bool is_plain = choice->section->localhost && json_object_size(system) == 1;
    json_object_set(choice->cluster, "system", is_plain ? json_object_get(system, "from") : system);
    json_decref(system);
}

void draft_describe_cluster_mode(struct request_choice *choice)
{
    const struct recognition *found = &choice->recognition;
    if (!choice->requested || strcmp(json_text_at(choice->cluster, "system"), "client") != 0)
        return;
    for (size_t i = 0; i < found->store_count; i++) {
        const struct recognized_store *store = &found->stores[i];
        if (!store->is_sharded || choice->requested & ~store->nodes)
            continue;
        json_t *login =
            store->needs_password ? draft_read_system_key(store->system, "login") : NULL;
        json_object_set_new(choice->cluster, "system",
                            json_pack("{s:o*, s:{s:[s]}}", "login", login, "detect", "formed",
                                      "sever-client-redis"));
    }
}

static void list_variables(json_t *variables, struct text *out)
{
    const char *name, *separator = "";
    json_t *value;
    json_object_foreach(variables, name, value)
    {
        char *other = json_dumps(value, JSON_ENCODE_ANY);
        text_append(out, "%s%s=%s", separator, name, json_string_value(value) ?: other);
        separator = ", ";
        free(other);
    }
}

[[nodiscard]]
static int assign(json_t *variables, const char *assignment, struct error *error)
{
    size_t length = strcspn(assignment, "=");
    char *name = memory_must(strndup(assignment, length));
    struct text known = {0};
    int code = 0;
    list_variables(variables, &known);
    if (!json_object_get(variables, name))
        code = error_set_at(error, -EINVAL, "--set", "the client has no variable '%s'; it has %s",
                            name, known.data ?: "none");
    else if (!assignment[length] ||
             json_object_set_new(variables, name, json_string(assignment + length + 1)) < 0)
        code = error_set_at(error, -EINVAL, "--set", "write %s=VALUE, with a value in UTF-8", name);
    text_free(&known);
    free(name);
    return code;
}

int draft_assign_variables(struct request_choice *choice, struct error *error)
{
    json_t *variables = json_object_get(choice->facts->sections, "vars");
    struct text sentence = {0};
    int code = 0;
    for (size_t i = 0; code == 0 && i < choice->options.assignment_count; i++)
        code = assign(variables, choice->options.assignments[i], error);
    if (code < 0 || !variables)
        return code;
    text_append(&sentence, "The client assumes ");
    list_variables(variables, &sentence);
    text_append(&sentence, ". --set NAME=VALUE changes that.");
    facts_set_text(choice->facts->store.assumptions, text_get(&sentence));
    text_free(&sentence);
    return 0;
}
