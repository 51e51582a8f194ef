/* Chooses the requests of a surveyed cluster. The user's options come first, then the requests of
 * the user's experiment, and then those of a recognized store. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cli/init_stores.h"
#include "chaos/cli/survey_internal.h"
#include "chaos/cluster/node_settings.h"
#include "chaos/experiment/document.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/type.h"
#include "chaos/process/process.h"
#include "proxy/base/json_text.h"

/* These apply to each node. */
enum { COMMAND_CLIENTS = 4, COMMAND_RATE_PER_S = 8, DRIVER_RATE_PER_S = 14 };

/* ---- stores ---------------------------------------------------------------------------------- */

static void find_stores_by_image(struct cluster_survey *survey)
{
    struct recognition *found = &survey->recognition;
    struct init_stores stores = {.experiment = &survey->wrap->run.experiment,
                                 .directory = survey->directory};
    init_stores_find(&stores);
    for (size_t i = 0; i < stores.count; i++) {
        const struct init_store *store = &stores.items[i];
        found->stores[found->store_count++] = (struct recognized_store){
            .system = store->system->name, .nodes = store->nodes, .is_cache = store->is_cache};
        found->ports[node_set_first(store->nodes)] = init_stores_find_port(&stores, i);
    }
    found->problems = stores.notes;
}

static bool is_configured_as_cache(const struct cluster_survey *survey,
                                   const struct recognized_store *store)
{
    struct document document = {0};
    const struct document_node *file = recognition_open_file(store->system, &document);
    const struct init_stores stores = {.experiment = &survey->wrap->run.experiment,
                                       .directory = survey->directory};
    bool is_cache = file && init_stores_is_cache(&stores, node_set_first(store->nodes), file);
    document_free(&document);
    return is_cache;
}

/* The run confirms this by the protocol, while it waits for the nodes. */
static void find_store_by_command(struct cluster_survey *survey)
{
    struct recognized_store *store = survey->recognition.stores;
    for (size_t i = 0; i < survey->section->node_count; i++) {
        const struct experiment_words *command = &survey->section->launches[i].command;
        const char *system =
            command->count ? recognition_find_program(basename(command->items[0])) : NULL;
        if (!system || (store->system && store->system != system))
            continue;
        store->system = system;
        store->nodes |= node_set_of(i);
    }
    survey->recognition.store_count = store->system != NULL;
    if (store->system)
        store->is_cache = is_configured_as_cache(survey, store);
}

/* The system files do not cover Redis's cluster mode. Returns whether it has found that. */
static bool find_sharded_store(struct cluster_survey *survey)
{
    struct recognition *found = &survey->recognition;
    struct recognized_store store = {.system = "redis", .is_sharded = true};
    for (size_t i = 0; i < survey->section->node_count; i++) {
        const struct node_settings settings = {survey->section, i, .directory = survey->directory};
        char *value = node_settings_find(&settings, "--cluster-enabled");
        node_set_put(&store.nodes, i, value && strcmp(value, "yes") == 0);
        free(value);
    }
    if (!store.nodes || found->store_count == EXPERIMENT_NODES_MAX)
        return false;
    store.is_cache = is_configured_as_cache(survey, &store);
    found->stores[found->store_count++] = store;
    text_clear(&found->problems);
    return true;
}

static void find_stores_in_lab(struct cluster_survey *survey)
{
    if (survey->section->is_stack)
        find_stores_by_image(survey);
    if (!find_sharded_store(survey) && !survey->section->is_stack)
        find_store_by_command(survey);
}

/* The store with the most nodes ranks highest. etcd often only coordinates another store, and a
 * cache matters less than a database. */
static size_t rank(const struct recognized_store *store)
{
    bool is_auxiliary = store->is_cache || strcmp(store->system, "etcd") == 0;
    return 2 * node_set_count(store->nodes) + !is_auxiliary;
}

const struct recognized_store *survey_choose_store(const struct recognition *found,
                                                   const char *command)
{
    const struct recognized_store *best = NULL;
    for (size_t i = 0; i < found->store_count; i++) {
        const struct recognized_store *store = &found->stores[i];
        if (command && !recognition_is_client(store->system, command))
            continue;
        if (!best || rank(store) > rank(best))
            best = store;
    }
    return best;
}

/* Returns a new reference to a key of the system's file, or NULL. */
static json_t *read_system_key(const char *system, const char *key)
{
    struct document document = {0};
    const struct document_node *file = recognition_open_file(system, &document);
    const struct document_node *value = file ? document_get(file, key) : NULL;
    json_t *copy = value ? survey_encode(value) : NULL;
    document_free(&document);
    return copy;
}

enum experiment_system survey_find_driver(const char *system)
{
    enum experiment_system found = EXPERIMENT_CLIENT;
    json_t *driver = read_system_key(system, "driver");
    for (enum experiment_system i = 0; i < EXPERIMENT_SYSTEMS; i++)
        if (strcmp(system_type_of(i)->name, json_string_value(driver) ?: system) == 0)
            found = i;
    json_decref(driver);
    return found;
}

static const struct system_type *find_driver(const char *system)
{
    return system_type_of(survey_find_driver(system));
}

bool survey_has_driver(const struct recognized_store *store)
{
    return !find_driver(store->system)->answers_by_program && !store->is_sharded;
}

static bool are_numbered(const json_t *nodes)
{
    char name[RULESET_NAME_MAX];
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        snprintf(name, sizeof(name), "n%zu", i + 1);
        if (strcmp(name, json_text(json_array_get(nodes, i))) != 0)
            return false;
    }
    return true;
}

void survey_append_store(const char *system, const json_t *nodes, struct text *out)
{
    size_t count = json_array_size(nodes);
    json_t *name = read_system_key(system, "name");
    text_append(out, "Found %s in %s", json_string_value(name) ?: system,
                json_text(json_array_get(nodes, 0)));
    if (count > 2 && are_numbered(nodes))
        text_append(out, " to n%zu", count);
    else
        for (size_t i = 1; i < count; i++)
            text_append(out, "%s%s", i + 1 < count ? ", " : " and ",
                        json_text(json_array_get(nodes, i)));
    text_append(out, ".");
    json_decref(name);
}

static bool is_asynchronous(const struct recognized_store *store)
{
    const struct system_type *driver = find_driver(store->system);
    return node_set_count(store->nodes) > 1 && (driver->has_sentinels || driver->has_standbys);
}

/* Names the store in the result, if all requests go to one. */
static void name_store(struct cluster_survey *survey)
{
    for (size_t i = 0; i < survey->recognition.store_count; i++) {
        const struct recognized_store *store = &survey->recognition.stores[i];
        if (survey->requested & ~store->nodes)
            continue;
        json_object_set_new(survey->result, "store",
                            read_system_key(store->system, "name") ?: json_string(store->system));
        json_object_set_new(survey->result, "is_cache", json_boolean(store->is_cache));
        json_object_set_new(survey->result, "is_asynchronous",
                            json_boolean(is_asynchronous(store)));
        struct text sentence = {0};
        json_t *names = survey_encode_names(survey, store->nodes);
        survey_append_store(store->system, names, &sentence);
        json_object_set_new(survey->result, "found", json_string(text_get(&sentence)));
        json_decref(names);
        text_free(&sentence);
    }
}

/* ---- the cluster ----------------------------------------------------------------------------- */

static node_set find_client_nodes(const struct cluster_survey *survey)
{
    return node_set_all(survey->section->node_count) & ~survey->section->clientless;
}

static void place_clients(struct cluster_survey *survey, node_set nodes, node_set voters)
{
    struct experiment_cluster *section = survey->section;
    json_t *others = json_object();
    section->clientless = node_set_all(section->node_count) & ~nodes;
    section->non_voters = section->clientless & ~voters;
    for (size_t i = 0; i < section->node_count; i++)
        if (!node_set_has(nodes, i))
            json_object_set_new(others, section->nodes[i],
                                json_string(node_set_has(voters, i) ? "voting" : "non-voting"));
    json_object_set_new(survey->cluster, "without_clients", others);
    if (!section->clientless)
        json_object_del(survey->cluster, "without_clients");
}

/* Sever's clients connect to a node's first port. */
static void put_client_ports_first(struct cluster_survey *survey)
{
    for (size_t node = 0; node < survey->section->node_count; node++) {
        struct experiment_server *server = &survey->section->localhost->servers[node];
        for (size_t i = 1; i < server->port_count - server->random_count; i++) {
            if (server->ports[i] != survey->recognition.ports[node])
                continue;
            server->ports[i] = server->ports[0];
            server->ports[0] = survey->recognition.ports[node];
        }
    }
}

static void record_localhost(struct cluster_survey *survey)
{
    struct text texts[LOCALHOST_EDITS] = {0};
    struct experiment_edit edits[LOCALHOST_EDITS];
    if (!survey->wrap->options.file)
        put_client_ports_first(survey);
    size_t count = experiment_edit_localhost(survey->section, texts, edits);
    for (size_t i = 0; i < count; i++)
        if (strcmp(edits[i].key, "launcher") != 0)
            json_object_set_new(survey->cluster, edits[i].key, survey_parse_yaml(edits[i].yaml));
    for (size_t i = 0; i < LOCALHOST_EDITS; i++)
        text_free(&texts[i]);
}

/* Returns whether the experiment so far is valid with `no acknowledged write lost`. */
static bool checks_writes(const struct cluster_survey *survey)
{
    const struct experiment *original = &survey->wrap->run.experiment;
    const struct experiment_overrides overrides = {.stack = stack_source(&original->stack),
                                                   .system = original->system_file.source};
    struct experiment parsed;
    json_t *whole = json_pack("{s:i, s:s, s:s, s:[s]}", "format", EXPERIMENT_FORMAT, "name",
                              "survey", "duration", "10s", "expect", "no acknowledged write lost");
    json_object_update(whole, survey->experiment);
    char *text = memory_must(json_dumps(whole, 0));
    int code = experiment_parse_with(text, strlen(text), "", &overrides, NULL, &parsed,
                                     &(struct error){0});
    experiment_free(&parsed);
    free(text);
    json_decref(whole);
    return code == 0;
}

/* ---- requests -------------------------------------------------------------------------------- */

/* Returns the new workload, which belongs to the experiment. */
static json_t *use_unique_keys(struct cluster_survey *survey, bool has_driver)
{
    survey->requested = find_client_nodes(survey);
    int clients = (int)node_set_count(survey->requested);
    int rate_per_s = clients * (has_driver ? DRIVER_RATE_PER_S : COMMAND_RATE_PER_S);
    json_t *workload = json_pack("{s:s, s:i, s:i, s:s}", "kind", "unique-keys", "clients", clients,
                                 "rate", rate_per_s, "timeout", "2s");
    json_object_set_new(survey->experiment, "workload", workload);
    return workload;
}

/* A command that is not the client of a store is meant for the servers beside the stores. */
static node_set find_addressees(const struct cluster_survey *survey, const char *command)
{
    const struct recognition *found = &survey->recognition;
    const struct recognized_store *store = survey_choose_store(found, command);
    node_set others = survey_find_servers(survey), usual = find_client_nodes(survey);
    if (store)
        return store->nodes;
    for (size_t i = 0; i < found->store_count; i++)
        others &= ~(found->stores[i].nodes | found->stores[i].witnesses);
    if (others)
        return (others & usual) ?: others;
    return found->store_count ? survey_choose_store(found, NULL)->nodes : usual;
}

static node_set add_command(const struct cluster_survey *survey, json_t *client, const char *key,
                            const char *command)
{
    struct text adapted = {0};
    node_set named = survey_adapt_command(survey, command, &adapted);
    json_object_set_new(client, key, json_string(text_get(&adapted)));
    text_free(&adapted);
    return named;
}

static void use_commands(struct cluster_survey *survey, const char *write, const char *read)
{
    json_t *client = json_pack("{s:b}", "calibrate", true);
    if (survey->wrap->options.setup)
        add_command(survey, client, "setup", survey->wrap->options.setup);
    node_set named = add_command(survey, client, "write", write);
    named |= add_command(survey, client, "read", read);
    json_t *role = json_object_get(json_object_get(survey->cluster, "client"), "role");
    if (role)
        json_object_set(client, "role", role);
    else
        json_object_del(survey->cluster, "leader");
    json_object_set_new(survey->cluster, "system", json_string("client"));
    json_object_set_new(survey->cluster, "client", client);
    place_clients(survey, named ?: find_addressees(survey, write), ~survey->section->non_voters);
    /* A node may let the requests for some keys hang, and still acknowledge others. */
    json_t *workload = use_unique_keys(survey, false);
    json_object_set_new(
        workload, "clients",
        json_integer(COMMAND_CLIENTS * (json_int_t)node_set_count(survey->requested)));
}

static bool is_installed(const char *program)
{
    char *path = process_find_program(program, NULL);
    bool found = path != NULL;
    free(path);
    return found;
}

static int use_redis_cluster(struct cluster_survey *survey, struct error *error)
{
    struct text write = {0}, read = {0};
    const char *program = is_installed("redis-cli") ? "redis-cli" : "valkey-cli";
    int code = 0;
    text_append(&write, "%s -c -h {address} -p {port} set {key} {value}", program);
    text_append(&read, "%s -c -h {address} -p {port} get {key}", program);
    if (is_installed(program))
        use_commands(survey, text_get(&write), text_get(&read));
    else
        code = error_set(error, -ENOENT,
                         "the cluster mode needs redis-cli, which is not in PATH: add --write "
                         "'DIR/redis-cli -c -p {port} set {key} {value}' --read 'DIR/redis-cli -c "
                         "-p {port} get {key}'");
    text_free(&write);
    text_free(&read);
    return code;
}

static json_t *encode_system(const struct cluster_survey *survey,
                             const struct recognized_store *store)
{
    uint16_t port = survey->recognition.ports[node_set_first(store->nodes)];
    if (survey->section->localhost && !store->user)
        return json_string(store->system);
    json_t *system = json_pack("{s:s}", "from", store->system);
    if (store->user)
        json_object_set_new(system, "login", json_pack("[{s:s}]", "user", store->user));
    if (port && survey->section->is_stack)
        json_object_set_new(system, "port", json_integer(port));
    return system;
}

/* Of the bundled client programs, only MongoDB's reads and writes keys. */
static bool has_keys(const char *system)
{
    return !find_driver(system)->answers_by_program || strcmp(system, "mongodb") == 0;
}

static void use_system_workload(struct cluster_survey *survey, const char *system)
{
    json_t *workload = use_unique_keys(survey, !find_driver(system)->answers_by_program);
    json_t *usual = read_system_key(system, "workload");
    json_object_del(usual, "clients");
    if (has_keys(system)) {
        json_object_del(usual, "kind");
        json_object_del(usual, "rate");
    }
    json_object_update(workload, usual);
    const struct experiment_cluster *section = survey->section;
    bool names_port = !section->localhost && !section->is_stack;
    for (size_t i = 0; names_port && i < section->port_count; i++)
        if (section->port_count == 1 ||
            experiment_port_of(section, 0, i) == survey->recognition.ports[0])
            json_object_set_new(workload, "port", json_string(section->ports[i].name));
    json_decref(usual);
}

static int use_store(struct cluster_survey *survey, const struct recognized_store *store,
                     struct error *error)
{
    const struct recognition *found = &survey->recognition;
    const struct system_type *driver = find_driver(store->system);
    text_append(&survey->warnings, "%s", text_get(&found->problems));
    for (size_t i = 0; i < found->store_count; i++)
        if (&found->stores[i] != store)
            text_append(&survey->warnings,
                        "nothing checks the data of %s, which runs a separate store (%s)\n",
                        survey->section->nodes[node_set_first(found->stores[i].nodes)],
                        found->stores[i].system);
    bool needs_shell = !survey->section->is_stack && strcmp(store->system, "mongodb") == 0;
    if (needs_shell && !is_installed("mongosh") && !is_installed("mongo"))
        return error_set(error, -ENOENT,
                         "the client for MongoDB needs mongosh, which is not in PATH: install it, "
                         "or add --write and --read");
    /* A stack's Sentinels have a port without a name, so they are treated as other services. */
    node_set witnesses = survey->section->is_stack ? 0 : store->witnesses;
    place_clients(survey, store->nodes, witnesses);
    if (store->is_sharded)
        return use_redis_cluster(survey, error);
    if (survey->section->localhost)
        put_client_ports_first(survey);
    json_object_del(survey->cluster, "client");
    json_object_del(survey->cluster, "leader");
    json_object_set_new(survey->cluster, "system", encode_system(survey, store));
    if (driver->leader_line)
        json_object_set_new(survey->cluster, "leader", json_string(driver->leader_line));
    use_system_workload(survey, store->system);
    if (witnesses && driver->has_sentinels)
        json_object_set_new(json_object_get(survey->experiment, "workload"), "sentinel",
                            json_string("client"));
    return 0;
}

/* ---- the requests of the user's experiment --------------------------------------------------- */

/* A client program does not declare its operations, so only its workload shows them. */
static bool client_has_keys(const struct experiment *experiment)
{
    const struct experiment_client *client = &experiment->cluster.client;
    if (experiment_workload_has_clients(&experiment->workload))
        return workload_type_of(experiment->workload.kind)->data == WORKLOAD_DATA_REGISTERS;
    return !client->command.count && client->answers[EXPERIMENT_REQUEST_WRITE];
}

static void copy_key(json_t *to, const json_t *from, const char *key)
{
    if (json_object_get(from, key))
        json_object_set(to, key, json_object_get(from, key));
}

/* Returns false if the experiment has no client that writes. */
static bool use_own_client(struct cluster_survey *survey)
{
    const struct experiment *experiment = &survey->wrap->run.experiment;
    const json_t *own = json_object_get(survey->original, "workload");
    const json_t *system = json_object_get(survey->cluster, "system");
    const char *name = json_string_value(system) ?: json_text_at(system, "from");
    bool has_driver = !system_type_of(survey->section->system)->answers_by_program;
    if (!survey->section->has_system || (!system && !own && survey->section->localhost))
        return false;
    if (!system)
        json_object_set_new(survey->cluster, "system",
                            json_string(system_type_of(survey->section->system)->name));
    if (has_driver || has_keys(name) || client_has_keys(experiment)) {
        json_t *workload = use_unique_keys(survey, has_driver);
        copy_key(workload, own, "port");
        copy_key(workload, own, "sentinel");
        copy_key(workload, own, "timeout");
        if (checks_writes(survey))
            return true;
    }
    json_t *workload =
        json_object_get(own, "kind") ? json_deep_copy(own) : read_system_key(name, "workload");
    if (!workload && experiment_workload_has_clients(&experiment->workload))
        workload = json_pack(
            "{s:s, s:i, s:i}", "kind", workload_type_of(experiment->workload.kind)->name, "clients",
            (int)experiment->workload.clients, "rate", (int)experiment->workload.rate_per_s);
    survey->requested = workload ? find_client_nodes(survey) : 0;
    return json_object_set_new(survey->experiment, "workload", workload) == 0;
}

static void use_only_probes(struct cluster_survey *survey)
{
    json_t *workload = json_pack("{s:s}", "side", "all");
    copy_key(workload, json_object_get(survey->original, "workload"), "port");
    json_object_set_new(survey->experiment, "workload", workload);
}

/* As in a wrap, --write and --read take the place of the requests that were sent by hand. */
static bool keeps_own_probes(const struct cluster_survey *survey)
{
    const struct experiment *experiment = &survey->wrap->run.experiment;
    bool are_recorded = true;
    for (size_t i = 0; i < experiment->probe_count; i++)
        are_recorded &= experiment->probes[i].recorded_status != 0;
    return json_object_get(survey->original, "probes") &&
           !(are_recorded && survey->wrap->options.write);
}

static void use_own_probes(struct cluster_survey *survey)
{
    const struct experiment *experiment = &survey->wrap->run.experiment;
    copy_key(survey->experiment, survey->original, "probes");
    for (size_t i = 0; i < experiment->probe_count; i++) {
        const struct experiment_probe *probe = &experiment->probes[i];
        survey->requested |=
            probe->names_nodes ? ~probe->workload.skipped_nodes : find_client_nodes(survey);
    }
}

/* ---- the choice ------------------------------------------------------------------------------ */

static int refuse_unknown(const struct cluster_survey *survey, struct error *error)
{
    const char *problem = text_get(&survey->recognition.problems);
    int length = (int)strcspn(problem, "\n");
    if (length && problem[length - 1] == '.')
        length--;
    return error_set(
        error, -EINVAL,
        "%.*s%sSever knows no request for this cluster. For a store, add commands such "
        "as --write 'curl -d {value} localhost:{port}/kv/{key}' --read 'curl "
        "localhost:{port}/kv/{key}'. For another service, add --check 'curl -f "
        "localhost:{port}/'",
        length, problem, length ? ". " : "");
}

static int choose_workload(struct cluster_survey *survey, struct error *error)
{
    const struct wrap_options *options = &survey->wrap->options;
    const struct recognized_store *store = survey_choose_store(&survey->recognition, NULL);
    if (options->write && options->read) {
        use_commands(survey, options->write, options->read);
        return 0;
    }
    if (!options->check && use_own_client(survey))
        return 0;
    if (options->check || json_object_get(survey->original, "probes")) {
        use_only_probes(survey);
        return 0;
    }
    if (options->role &&
        survey->options->needs_no_requests) /* A driver would replace the option. */
        store = NULL;
    if (store && store->obstacle && survey->options->needs_no_requests) {
        text_append(&survey->warnings, "the experiment has no client, because %s %s\n",
                    survey->section->nodes[store->obstacle_node], store->obstacle);
        store = NULL;
    }
    if (!store && survey->options->needs_no_requests) {
        text_append(&survey->warnings, "%s", text_get(&survey->recognition.problems));
        json_object_set_new(survey->experiment, "workload", json_object());
        return 0;
    }
    if (store && options->role && !store->is_sharded)
        text_append(&survey->warnings,
                    "--role is not used, because the store's client reports the roles itself\n");
    return store ? use_store(survey, store, error) : refuse_unknown(survey, error);
}

int survey_choose_requests(struct cluster_survey *survey, struct error *error)
{
    const struct wrap_options *options = &survey->wrap->options;
    if (!survey->section->localhost && !survey->recognition.store_count)
        find_stores_in_lab(survey);
    int code = choose_workload(survey, error);
    if (code < 0)
        return code;
    if (survey->requested)
        name_store(survey);
    if (options->check)
        code = survey_add_check(survey, find_addressees(survey, options->check), error);
    else if (keeps_own_probes(survey))
        use_own_probes(survey);
    if (survey->section->localhost)
        record_localhost(survey);
    json_object_set_new(survey->result, "checks_writes",
                        json_boolean(options->write || checks_writes(survey)));
    return code;
}
