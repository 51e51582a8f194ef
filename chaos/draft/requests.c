#include "chaos/draft/requests.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/draft/commands.h"
#include "chaos/draft/expectations.h"
#include "chaos/draft/system.h"
#include "chaos/draft/voters.h"
#include "chaos/draft/yaml.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/type.h"
#include "chaos/experiment/write.h"
#include "proxy/base/json_text.h"
#include "proxy/base/units.h"

/* These apply to each node. */
enum {
    COMMAND_CLIENTS = 4,
    COMMAND_RATE_PER_S = 8,
    DRIVER_RATE_PER_S = 14,
    REHEARSED_RATE_PER_S = 20
};

/* ---- stores ---------------------------------------------------------------------------------- */

static const struct system_type *find_driver(const char *system)
{
    return system_type_of(draft_find_driver(system));
}

static bool is_asynchronous(const struct recognized_store *store)
{
    const struct system_type *driver = find_driver(store->system);
    return node_set_count(store->nodes) > 1 && (driver->has_sentinels || driver->has_standbys);
}

static bool is_temporary_directory(const char *path)
{
    static const char *const prefixes[] = {"/tmp", "/run", "/var/tmp", "/var/run", "/dev/shm"};
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++)
        if (strncmp(path, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    return false;
}

static void describe_durability(const struct experiment_cluster *section,
                                const struct recognized_store *store, struct store_facts *facts)
{
    facts->is_asynchronous = is_asynchronous(store);
    facts->is_volatile = store->delays_commits;
    facts->may_evict = store->may_evict;
    facts->loss_window_ns = store->loss_window_ns;
    for (node_set rest = section->is_stack ? store->nodes : 0; rest; rest &= rest - 1) {
        const struct experiment_image *image = experiment_image_of(section, node_set_first(rest));
        for (size_t i = 0; image && i < image->volume_count; i++) {
            facts->is_volatile |= image->volumes[i].is_tmpfs;
            facts->has_tmpfs_data |=
                image->volumes[i].is_tmpfs && !is_temporary_directory(image->volumes[i].path);
        }
    }
}

/* Names the store in the facts, if all requests go to one. */
static void name_store(struct request_choice *choice)
{
    for (size_t i = 0; i < choice->recognition.store_count; i++) {
        const struct recognized_store *store = &choice->recognition.stores[i];
        if (choice->requested & ~store->nodes)
            continue;
        struct store_facts *facts = &choice->facts->store;
        struct text sentence = {0};
        json_t *name = draft_read_system_key(store->system, "name");
        snprintf(facts->name, sizeof(facts->name), "%s", json_string_value(name) ?: store->system);
        json_t *procedure = draft_read_system_key(store->system, "after_total_outage");
        if (procedure && node_set_count(store->nodes) > 1)
            facts_set_text(choice->facts->after_total_outage, json_text(procedure));
        json_decref(procedure);
        /* Nobody can compute a queue's messages, a lock or a total again, so that is no cache. */
        const char *write = choice->options.checks.write;
        facts->is_cache = store->is_cache && (!write || strstr(write, "{key}")) &&
                          !check_options_replace_write(&choice->options.checks);
        describe_durability(choice->section, store, facts);
        for (node_set rest = store->nodes; rest; rest &= rest - 1)
            facts->ports[node_set_first(rest)] = choice->recognition.ports[node_set_first(rest)];
        draft_describe_store(choice->section, store, &sentence);
        facts_set_text(facts->sentence, sentence.data);
        json_decref(name);
        text_free(&sentence);
    }
}

/* ---- the cluster ----------------------------------------------------------------------------- */

static node_set find_client_nodes(const struct request_choice *choice)
{
    return node_set_all(choice->section->node_count) & ~choice->section->clientless;
}

static void place_clients(struct request_choice *choice, node_set nodes, node_set voters)
{
    struct experiment_cluster *section = choice->section;
    json_t *others = json_object();
    section->clientless = node_set_all(section->node_count) & ~nodes;
    section->non_voters = section->clientless & ~voters;
    for (size_t i = 0; i < section->node_count; i++)
        if (!node_set_has(nodes, i))
            json_object_set_new(others, section->nodes[i],
                                json_string(node_set_has(voters, i) ? "voting" : "non-voting"));
    json_object_set_new(choice->cluster, "without_clients", others);
    if (!section->clientless)
        json_object_del(choice->cluster, "without_clients");
}

/* Sever's clients connect to a node's first port. */
static void put_client_ports_first(struct request_choice *choice)
{
    for (size_t node = 0; node < choice->section->node_count; node++) {
        struct experiment_server *server = &choice->section->localhost->servers[node];
        for (size_t i = 1; i < server->port_count - server->random_count; i++) {
            if (server->ports[i] != choice->recognition.ports[node])
                continue;
            server->ports[i] = server->ports[0];
            server->ports[0] = choice->recognition.ports[node];
        }
    }
}

static void record_localhost(struct request_choice *choice)
{
    struct text texts[LOCALHOST_EDITS] = {0};
    struct experiment_edit edits[LOCALHOST_EDITS];
    if (!choice->options.file)
        put_client_ports_first(choice);
    size_t count = experiment_edit_localhost(choice->section, texts, edits);
    for (size_t i = 0; i < count; i++)
        if (strcmp(edits[i].key, "launcher") != 0)
            json_object_set_new(choice->cluster, edits[i].key, draft_yaml_parse(edits[i].yaml));
    for (size_t i = 0; i < LOCALHOST_EDITS; i++)
        text_free(&texts[i]);
}

int draft_parse_sections(json_t *sections, const char *expectation,
                         const struct experiment *original, struct experiment *parsed,
                         struct error *error)
{
    const struct experiment_overrides overrides = {.stack = stack_source(&original->stack),
                                                   .system = original->system_file.source};
    struct text text = {0};
    json_t *whole = json_pack("{s:i, s:s, s:s, s:[s]}", "format", EXPERIMENT_FORMAT, "name",
                              "store", "duration", "10s", "expect", expectation);
    json_object_update(whole, sections);
    draft_yaml_append_typed(whole, &text);
    int code = experiment_parse_with(text.data, text.length, "", &overrides, NULL, parsed, error);
    text_free(&text);
    json_decref(whole);
    return code;
}

/* Returns whether the experiment so far is valid with `no acknowledged write lost`. */
static bool checks_writes(const struct request_choice *choice)
{
    struct experiment parsed;
    int code =
        draft_parse_sections(choice->facts->sections, finding_type_of(FINDING_LOSS)->expectation,
                             choice->parsed, &parsed, &(struct error){0});
    experiment_free(&parsed);
    return code == 0;
}

/* ---- requests -------------------------------------------------------------------------------- */

/* Returns the new workload, which belongs to the experiment. */
static json_t *use_unique_keys(struct request_choice *choice, bool has_driver)
{
    choice->requested = find_client_nodes(choice);
    int clients = (int)node_set_count(choice->requested);
    int rate_per_s = clients * (has_driver ? DRIVER_RATE_PER_S : COMMAND_RATE_PER_S);
    json_t *workload =
        json_pack("{s:s, s:i, s:i, s:s}", "kind", try_check_unique_keys.load.workload, "clients",
                  clients, "rate", rate_per_s, "timeout", "2s");
    if (choice->rehearses) {
        json_object_set_new(workload, "rate",
                            json_integer((json_int_t)clients * REHEARSED_RATE_PER_S));
        json_object_del(workload, "timeout");
    }
    json_object_set_new(choice->facts->sections, "workload", workload);
    return workload;
}

/* A command that is not the client of a store is meant for the servers beside the stores. */
static node_set find_addressees(const struct request_choice *choice, const char *command)
{
    const struct recognition *found = &choice->recognition;
    const struct recognized_store *store = draft_choose_store(found, command);
    node_set others = draft_find_servers(choice), usual = find_client_nodes(choice);
    if (store)
        return store->nodes;
    for (size_t i = 0; i < found->store_count; i++)
        others &= ~draft_find_members(&found->stores[i]);
    if (others)
        return (others & usual) ?: others;
    return found->store_count ? draft_choose_store(found, NULL)->nodes : usual;
}

static void use_commands(struct request_choice *choice, const struct check_options *given)
{
    json_t *client = json_pack("{s:b}", "calibrate", true);
    const struct check_list checks = checks_for_options(given);
    const struct operation_list commands = check_options_list_client(given);
    node_set named = draft_add_commands(choice, client, &commands);
    json_t *role = json_object_get(json_object_get(choice->cluster, "client"), "role");
    if (role)
        json_object_set(client, "role", role);
    else
        json_object_del(choice->cluster, "leader");
    json_object_set_new(choice->cluster, "system", json_string("client"));
    json_object_set_new(choice->cluster, "client", client);
    place_clients(choice, named ?: find_addressees(choice, commands.items->text),
                  ~choice->section->non_voters);
    /* A node may let the requests for some keys hang, and still acknowledge others. */
    json_t *workload = use_unique_keys(choice, false);
    json_object_set_new(
        workload, "clients",
        json_integer(COMMAND_CLIENTS * (json_int_t)node_set_count(choice->requested)));
    json_object_set_new(workload, "kind", json_string(checks.items[0]->load.workload));
    for (size_t i = 0; i < checks.count; i++)
        if (checks.items[i]->shape_workload)
            checks.items[i]->shape_workload(given, workload);
}

[[nodiscard]]
static int use_redis_cluster(struct request_choice *choice, const struct recognized_store *store,
                             struct error *error)
{
    struct text write = {0}, read = {0};
    const char *program = choice->redis_client ?: "";
    const char *password = store->needs_password ? "REDISCLI_AUTH=\"$SEVER_PASSWORD\" " : "";
    const char *user = store->needs_user ? " --user \"$SEVER_USER\"" : "";
    int code = 0;
    text_append(&write, "%s%s -c%s -h {address} -p {port} set {key} {value}", password, program,
                user);
    text_append(&read, "%s%s -c%s -h {address} -p {port} get {key}", password, program, user);
    if (*program)
        use_commands(choice,
                     &(struct check_options){.write = text_get(&write), .read = text_get(&read)});
    else
        code = error_set(error, -ENOENT,
                         "the cluster mode needs redis-cli, which is not in PATH: add --write "
                         "'DIR/redis-cli -c -p {port} set {key} {value}' --read 'DIR/redis-cli -c "
                         "-p {port} get {key}'");
    text_free(&write);
    text_free(&read);
    return code;
}

/* Of the programs under `client`, only MongoDB's reads and writes keys. */
static bool has_keys(const char *system)
{
    return !find_driver(system)->answers_by_program || strcmp(system, "mongodb") == 0;
}

static bool reports_roles(const char *system)
{
    json_t *client = draft_read_system_key(system, "keys_client");
    const json_t *answers = json_object_get(client, "answers");
    bool found = json_object_get(client, "role") != NULL;
    for (size_t i = 0; i < json_array_size(answers); i++)
        found |= strcmp(json_text(json_array_get(answers, i)), "role") == 0;
    json_decref(client);
    return found;
}

static void use_system_workload(struct request_choice *choice, const struct recognized_store *store)
{
    const char *system = store->system;
    json_t *workload = use_unique_keys(choice, !find_driver(system)->answers_by_program);
    json_t *usual = draft_read_system_key(system, "workload");
    json_object_del(usual, "clients");
    if (store->has_keys_client && choice->rehearses)
        json_object_del(usual, "timeout");
    if (store->has_keys_client && reports_roles(system))
        json_object_set_new(choice->cluster, "leader", json_string("role:leader"));
    if (has_keys(system) || store->has_keys_client) {
        json_object_del(usual, "kind");
        json_object_del(usual, "mix");
        json_object_del(usual, "rate");
    }
    json_object_update(workload, usual);
    const struct experiment_cluster *section = choice->section;
    bool names_port = !section->localhost && !section->is_stack;
    for (size_t i = 0; names_port && i < section->port_count; i++)
        if (section->port_count == 1 ||
            experiment_port_of(section, 0, i) == choice->recognition.ports[0])
            json_object_set_new(workload, "port", json_string(section->ports[i].name));
    json_decref(usual);
}

[[nodiscard]]
static int use_store(struct request_choice *choice, const struct recognized_store *store,
                     struct error *error)
{
    const struct recognition *found = &choice->recognition;
    const struct system_type *driver = find_driver(store->system);
    text_append(&choice->warnings, "%s", text_get(&found->problems));
    for (size_t i = 0; i < found->store_count; i++)
        if (&found->stores[i] != store)
            text_append(&choice->warnings,
                        "nothing checks the data of %s, which runs a separate store (%s)%s\n",
                        choice->section->nodes[node_set_first(found->stores[i].nodes)],
                        found->stores[i].system,
                        choice->rehearses ? ": --store chooses another" : "");
    bool needs_shell = !choice->section->is_stack && strcmp(store->system, "mongodb") == 0;
    if (needs_shell && !choice->has_mongo_shell)
        return error_set(error, -ENOENT,
                         "the client for MongoDB needs mongosh, which is not in PATH: install it, "
                         "or add --write and --read");
    /* A stack's Sentinels have a port without a name, so they are treated as other services. */
    node_set witnesses = choice->section->is_stack ? 0 : store->witnesses;
    place_clients(choice, store->nodes, witnesses);
    if (store->is_sharded)
        return use_redis_cluster(choice, store, error);
    if (choice->section->localhost)
        put_client_ports_first(choice);
    json_object_del(choice->cluster, "client");
    json_object_del(choice->cluster, "leader");
    draft_use_system(choice, store);
    if (driver->leader_line)
        json_object_set_new(choice->cluster, "leader", json_string(driver->leader_line));
    use_system_workload(choice, store);
    if (witnesses && driver->has_sentinels)
        json_object_set_new(json_object_get(choice->facts->sections, "workload"), "sentinel",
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

static bool has_own_system(const json_t *original, const struct experiment_cluster *section)
{
    return section->has_system &&
           (json_object_get(json_object_get(original, "cluster"), "system") ||
            json_object_get(original, "workload") || !section->localhost);
}

/* Returns false if the experiment has no client that writes. */
static bool use_own_client(struct request_choice *choice)
{
    const struct experiment *experiment = choice->parsed;
    const json_t *own = json_object_get(choice->original, "workload");
    const json_t *system = json_object_get(choice->cluster, "system");
    const char *name = json_string_value(system) ?: json_text_at(system, "from");
    bool has_driver = !system_type_of(choice->section->system)->answers_by_program;
    if (!has_own_system(choice->original, choice->section))
        return false;
    if (!system)
        json_object_set_new(choice->cluster, "system",
                            json_string(system_type_of(choice->section->system)->name));
    if (has_driver || has_keys(name) || client_has_keys(experiment)) {
        json_t *workload = use_unique_keys(choice, has_driver);
        copy_key(workload, own, "port");
        copy_key(workload, own, "sentinel");
        copy_key(workload, own, "timeout");
        if (checks_writes(choice))
            return true;
    }
    json_t *workload = json_object_get(own, "kind") ? json_deep_copy(own)
                                                    : draft_read_system_key(name, "workload");
    if (!workload && experiment_workload_has_clients(&experiment->workload))
        workload = json_pack(
            "{s:s, s:i, s:i}", "kind", workload_type_of(experiment->workload.kind)->name, "clients",
            (int)experiment->workload.clients, "rate", (int)experiment->workload.rate_per_s);
    choice->requested = workload ? find_client_nodes(choice) : 0;
    return json_object_set_new(choice->facts->sections, "workload", workload) == 0;
}

static void use_only_probes(struct request_choice *choice)
{
    json_t *workload = json_pack("{s:s}", "side", "all");
    copy_key(workload, json_object_get(choice->original, "workload"), "port");
    json_object_set_new(choice->facts->sections, "workload", workload);
}

/* As in a wrap, --write and --read take the place of the requests that were sent by hand. */
static bool keeps_own_probes(const struct request_choice *choice)
{
    const struct experiment *experiment = choice->parsed;
    bool are_recorded = true;
    for (size_t i = 0; i < experiment->probe_count; i++)
        are_recorded &= experiment->probes[i].recorded_status != 0;
    return json_object_get(choice->original, "probes") &&
           !(are_recorded && draft_has_commands(&choice->options));
}

static void use_own_probes(struct request_choice *choice)
{
    const struct experiment *experiment = choice->parsed;
    copy_key(choice->facts->sections, choice->original, "probes");
    for (size_t i = 0; i < experiment->probe_count; i++) {
        const struct experiment_probe *probe = &experiment->probes[i];
        choice->requested |=
            probe->names_nodes ? ~probe->workload.skipped_nodes : find_client_nodes(choice);
    }
}

/* ---- the choice ------------------------------------------------------------------------------ */

static void append_as_sentence(const char *line, struct text *out)
{
    int length = (int)strcspn(line, "\n");
    if (length)
        text_append(out, "%.*s. ", length - (line[length - 1] == '.'), line);
}

/* The nodes of one store have the same problem, but a second store may have another. */
static void append_first_and_last_line(const char *lines, struct text *out)
{
    const char *last_break = *lines ? memrchr(lines, '\n', strlen(lines) - 1) : NULL;
    append_as_sentence(lines, out);
    if (last_break)
        append_as_sentence(last_break + 1, out);
}

[[nodiscard]]
static int refuse_unknown(const struct request_choice *choice, struct error *error)
{
    struct text problems = {0};
    append_first_and_last_line(text_get(&choice->recognition.problems), &problems);
    error_set(error, -EINVAL,
              "%sSever knows no request for this cluster. For a store, add commands such as "
              "--write 'curl -d {value} localhost:{port}/kv/{key}' --read 'curl "
              "localhost:{port}/kv/{key}'. For another service, add --check 'curl -f "
              "localhost:{port}/'",
              text_get(&problems));
    text_free(&problems);
    return -EINVAL;
}

[[nodiscard]]
static int choose_workload(struct request_choice *choice, struct error *error)
{
    const struct request_options *options = &choice->options;
    const struct recognized_store *store = draft_choose_store(&choice->recognition, NULL);
    if (draft_has_commands(options)) {
        use_commands(choice, &options->checks);
        return 0;
    }
    if (options->store)
        return use_store(choice, store, error);
    if (!options->check && use_own_client(choice))
        return 0;
    if (options->check || json_object_get(choice->original, "probes")) {
        use_only_probes(choice);
        return 0;
    }
    if (options->role && choice->is_optional)
        store = NULL;
    if (store && store->obstacle && choice->is_optional) {
        text_append(&choice->warnings, "the experiment has no client, because %s %s\n",
                    choice->section->nodes[store->obstacle_node], store->obstacle);
        store = NULL;
    }
    if (!store && choice->is_optional) {
        text_append(&choice->warnings, "%s", text_get(&choice->recognition.problems));
        json_object_set_new(choice->facts->sections, "workload", json_object());
        return 0;
    }
    if (store && options->role && !store->is_sharded)
        text_append(&choice->warnings,
                    "--role is not used, because the store's client reports the roles itself\n");
    return store ? use_store(choice, store, error) : refuse_unknown(choice, error);
}

static void set_rehearsed_timeouts(const struct request_choice *choice)
{
    char duration[UNITS_TEXT_MAX];
    const char *timeout = units_format_duration(choice->timeout_ns, duration), *name;
    json_t *workload = json_object_get(choice->facts->sections, "workload"), *probe;
    if (choice->timeout_ns && json_object_get(workload, "kind"))
        json_object_set_new(workload, "timeout", json_string(timeout));
    json_object_foreach(json_object_get(choice->facts->sections, "probes"), name, probe)
    {
        if (choice->timeout_ns)
            json_object_set_new(probe, "timeout", json_string(timeout));
        else if (choice->options.check)
            json_object_del(probe, "timeout");
    }
}

int draft_choose_requests(struct request_choice *choice, struct error *error)
{
    const struct request_options *options = &choice->options;
    int code = options->store
                   ? draft_want_store(&choice->recognition, choice->section, options->store, error)
                   : 0;
    code = code ?: choose_workload(choice, error) ?: draft_assign_variables(choice, error);
    code = code ?: draft_mark_non_voters(choice, error);
    if (code < 0)
        return code;
    if (choice->requested)
        name_store(choice);
    draft_describe_cluster_mode(choice);
    if (options->check)
        code = draft_add_check(choice, find_addressees(choice, options->check), error);
    else if (keeps_own_probes(choice))
        use_own_probes(choice);
    const struct operation_list commands = check_options_list_audit(&options->checks);
    for (size_t i = 0; code == 0 && i < commands.count; i++)
        code = draft_add_audit_command(choice, &commands.items[i],
                                       find_addressees(choice, commands.items[i].text), error);
    if (choice->rehearses)
        set_rehearsed_timeouts(choice);
    if (choice->section->localhost)
        record_localhost(choice);
    choice->facts->checks_writes = options->checks.write || checks_writes(choice);
    choice->facts->claims = checks_find_claims(&options->checks, choice->parsed);
    assert(json_object_get(choice->facts->sections, "workload"));
    return code;
}
