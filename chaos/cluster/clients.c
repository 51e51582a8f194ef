/* This file configures the client programs of `system: client` and of the probes
 * (chaos/driver/external). Each node has two sets of placeholder values, one for clients that reach
 * it through severd, and one for direct queries. The programs are clients and not part of the node,
 * so they run as sever's user, with its whole environment, in the experiment's directory, where
 * their files are. Their output goes to NODE/clients.log.
 *
 * If operations are given as commands or HTTP requests, the program is sever itself, which reads
 * them from its environment (chaos/driver/external/answer.h). */
#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/calibration/model/output.h"
#include "chaos/cluster/environment.h"
#include "chaos/cluster/internal.h"
#include "chaos/cluster/load.h"
#include "chaos/cluster/node_settings.h"
#include "chaos/cluster/recorded_probe.h"
#include "chaos/cluster/secrets.h"
#include "chaos/driver/driver.h"
#include "chaos/driver/external/answer.h"
#include "chaos/driver/external/check_status.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/process/log_tail.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/wire/lab_image.h"

#define BUNDLED_PREFIX "sever-client-" /* No image has these programs. */
enum { INVARIANT_SET = 1 + EXPERIMENT_PROBES_MAX, CLIENT_SETS, LOGINS_MAX = 64 };

struct cluster_clients {
    const struct experiment_client *client;
    struct programs *programs;   /* NULL if there is no such client */
    struct programs_node *nodes; /* one for each node */
    size_t node_count;
    struct programs_node **moves; /* Other threads may still use the earlier ones. */
    size_t move_count;
};

static char *join(const char *a, const char *between, const char *b)
{
    struct text text = {0};
    text_append(&text, "%s%s%s", a, between, b);
    char *result = memory_copy_text(text_get(&text));
    text_free(&text);
    return result;
}

/* ---- commands and environments --------------------------------------------------------------- */

char *cluster_find_client_program(const struct real_cluster *cluster, const char *name,
                                  const char *what, struct error *error)
{
    char *beside =
        strchr(name, '/') && name[0] != '/' ? join(cluster->file_directory, "/", name) : NULL;
    bool there = beside && access(beside, F_OK) == 0;
    char *program = cluster_find_program(cluster, there ? beside : name, error);
    free(beside);
    if (!program)
        error_prefix_place(error, what);
    return program;
}

/* Returns the image in which the client runs, or NULL. */
static const struct lab_image *image_of(const struct real_cluster *cluster,
                                        const struct experiment_client *client, size_t node)
{
    bool is_bundled = client->command.count && strncmp(client->command.items[0], BUNDLED_PREFIX,
                                                       strlen(BUNDLED_PREFIX)) == 0;
    return client->on_node && !is_bundled ? cluster->nodes[node].image : NULL;
}

[[nodiscard]]
static int expand_command(const struct real_cluster *cluster, const struct template_place *places,
                          size_t node, char ***words, struct error *error)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    int code =
        placeholders_expand_words(section, places, node, cluster->nodes[node].directory,
                                  &section->client.command, "cluster.client.command", words, error);
    if (code < 0 || image_of(cluster, &section->client, node))
        return code;
    char *program =
        cluster_find_client_program(cluster, (*words)[0], "cluster.client.command", error);
    if (!program)
        return -ENOENT;
    free((*words)[0]);
    (*words)[0] = program;
    return 0;
}

/* Uses sever itself as the client program, with the operations in its environment. */
[[nodiscard]]
static int use_builtin_client(const struct real_cluster *cluster,
                              const struct experiment_client *client,
                              const struct template_place *places, size_t node, char ***words,
                              char ***environment, struct error *error)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    char self[PATH_MAX];
    json_t *variables = NULL;
    ssize_t length = readlink("/proc/self/exe", self, sizeof(self) - 1);
    if (length < 0)
        return error_set(error, -errno, "can't find the path of sever itself: %s", strerror(errno));
    self[length] = '\0';
    int code = placeholders_encode_variables(section, places, node, cluster->nodes[node].directory,
                                             &variables, error);
    if (code < 0)
        return code;
    cluster_encode_secrets(cluster->experiment, TEMPLATE_SECRET, variables);
    const struct experiment_probe *invariant = cluster->experiment->audit.invariant;
    bool is_check = client != &section->client && !(invariant && client == &invariant->client);
    char *requests =
        answer_encode(client, variables,
                      workload_type_of(cluster->experiment->workload.kind)->reads_lists, is_check);
    placeholders_add_word(words, memory_copy_text(self));
    placeholders_add_word(words, memory_copy_text(ANSWER_COMMAND));
    placeholders_add_word(environment, join(ANSWER_ENVIRONMENT, "=", requests));
    free(requests);
    return 0;
}

static void add_credentials(char ***environment)
{
    if (driver_user())
        placeholders_add_word(environment, join("SEVER_USER", "=", driver_user()));
    if (driver_password())
        placeholders_add_word(environment, join("SEVER_PASSWORD", "=", driver_password()));
    if (driver_database())
        placeholders_add_word(environment, join("SEVER_DATABASE", "=", driver_database()));
}

void cluster_add_client_environment(const struct real_cluster *cluster, char ***environment)
{
    const char *prefix = cluster->experiment->cluster.prefix;
    if (workload_type_of(cluster->experiment->workload.kind)->data == WORKLOAD_DATA_UNIQUE_KEYS ||
        (*prefix && cluster->experiment->cluster.localhost))
        placeholders_add_word(environment, join("SEVER_PREFIX", "=", prefix));
    add_credentials(environment);
    cluster_inherit_environment(cluster, NULL, environment);
}

/* Sever's own client stays outside the image, and passes its environment to the commands. */
static void add_image_environment(struct lab_image image, bool is_ours, char ***environment)
{
    add_credentials(environment);
    environment_add_all(image.environment, environment);
    if (!is_ours)
        return;
    image.environment = *environment;
    *environment = NULL;
    char *encoded = lab_image_encode(&image);
    environment_add_value(environment, ANSWER_IMAGE_ENVIRONMENT, encoded);
    free(encoded);
    placeholders_free_words(image.environment);
}

[[nodiscard]]
static int check_visible(const struct real_cluster *cluster, const struct experiment_client *client,
                         char *const *words, struct error *error)
{
    const struct experiment_request *requests = client->requests;
    assert(words);
    int code = cluster_check_visible(cluster, words[0], error);
    for (size_t i = 1; code == 0 && words[i]; i++)
        code = cluster_check_words_visible(cluster, words[i], error);
    for (size_t i = 0; code == 0 && i < EXPERIMENT_REQUESTS; i++)
        code = requests[i].command
                   ? cluster_check_words_visible(cluster, requests[i].command, error)
                   : 0;
    return code;
}

/* Gives curl a configuration file beside the log, in place of the user's. */
[[nodiscard]]
static int configure_curl(const struct real_cluster *cluster, const char *log_path,
                          char ***environment, struct error *error)
{
    char own[PATH_MAX];
    char *directory = memory_must(strndup(log_path, (size_t)(strrchr(log_path, '/') - log_path)));
    char *path = join(directory, "/", ".curlrc");
    FILE *file = fopen(cluster_own_path(cluster, path, own), "wxe");
    bool exists = file ? fputs(OUTPUT_CURL_CONFIGURATION, file) >= 0 : errno == EEXIST;
    if (file && fclose(file) != 0)
        exists = false;
    int code = exists ? 0 : error_set(error, -errno, "cannot write %s: %s", path, strerror(errno));
    environment_add_value(environment, "CURL_HOME", directory);
    free(directory);
    free(path);
    return code;
}

/* `places` has the addresses of the nodes as this program must use them. */
[[nodiscard]]
static int prepare_place(const struct real_cluster *cluster, const struct experiment_client *client,
                         const struct template_place *places, size_t node, const char *log_path,
                         struct programs_place *place, struct error *error)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    char own[PATH_MAX], **words = NULL, **environment = NULL;
    int code = placeholders_expand_pairs(section, places, node, cluster->nodes[node].directory,
                                         client->environment, client->environment_count,
                                         "cluster.client.environment", &environment, error);
    const struct lab_image *image = image_of(cluster, client, node);
    if (code == 0 && client->calibrates)
        code = configure_curl(cluster, log_path, &environment, error);
    if (image)
        add_image_environment(*image, !client->command.count, &environment);
    if (code == 0)
        code = client->command.count
                   ? expand_command(cluster, places, node, &words, error)
                   : use_builtin_client(cluster, client, places, node, &words, &environment, error);
    if (code == 0 && !image)
        code = check_visible(cluster, client, words, error);
    if (!image || !client->command.count)
        cluster_add_client_environment(cluster, &environment);
    *place = (struct programs_place){
        .arguments = words,
        .image = client->command.count ? image : NULL,
        .environment = environment,
        .directory = cluster->file_directory,
        .resolver_directory = cluster->nodes[node].resolver_directory,
        .log_path = memory_copy_text(log_path),
        .own_log_path = memory_copy_text(cluster_own_path(cluster, log_path, own)),
    };
    return code;
}

/* ---- the programs of all nodes --------------------------------------------------------------- */

[[nodiscard]]
static int prepare_node(struct real_cluster *cluster, const struct experiment_client *client,
                        size_t i, struct programs_node *node, struct error *error)
{
    struct template_place *places =
        memory_copy(cluster->places, cluster->node_count, sizeof(cluster->places[0]));
    const char *directory = cluster->nodes[i].directory;
    struct text path = {0};
    text_append(&path, "%.*s/clients.log", (int)(strrchr(directory, '/') - directory), directory);
    const struct cluster_location *location = cluster->nodes[i].location;
    node->network = location ? location->network : 0;
    node->init_pid = cluster->nodes[i].init_pid;
    node->since_ns = &cluster->nodes[i].since_ns;
    int code = prepare_place(cluster, client, places, i, text_get(&path), &node->inside, error);
    memcpy(places[i].own, places[i].seen, sizeof(places[i].own));
    if (code == 0)
        code = prepare_place(cluster, client, places, i, text_get(&path), &node->outside, error);
    text_free(&path);
    free(places);
    return code;
}

[[nodiscard]]
static int prepare_programs(struct real_cluster *cluster, const struct experiment_client *client,
                            struct cluster_clients *clients, struct error *error)
{
    int code = 0;
    clients->client = client;
    clients->node_count = cluster->node_count;
    const struct experiment *experiment = cluster->experiment;
    clients->nodes = memory_allocate_zeroed(cluster->node_count, sizeof(clients->nodes[0]));
    for (size_t i = 0; code == 0 && i < cluster->node_count; i++)
        code = prepare_node(cluster, client, i, &clients->nodes[i], error);
    if (code < 0)
        return code;
    const struct programs_setup setup = {.cluster = &experiment->cluster,
                                         .client = client,
                                         .nodes = clients->nodes,
                                         .client_init_pids = cluster->client_init_pids,
                                         .client_node_count = cluster->client_node_count,
                                         .clientless = experiment->workload.clientless};
    clients->programs = programs_create(&setup);
    return 0;
}

const struct driver *cluster_choose_probe_driver(const struct experiment_probe *probe)
{
    if (probe->is_health)
        return &health_driver;
    if (probe->is_ports)
        return &published_driver;
    return probe->recorded_status || probe->only_connects ? &recorded_probe_driver : &driver_probe;
}

int cluster_clients_prepare(struct real_cluster *cluster, struct error *error)
{
    const struct experiment *experiment = cluster->experiment;
    int code = 0;
    cluster->clients = memory_allocate_zeroed(CLIENT_SETS, sizeof(*cluster->clients));
    if (system_type_of(experiment->cluster.system)->answers_by_program)
        code = prepare_programs(cluster, &experiment->cluster.client, cluster->clients, error);
    cluster->programs = cluster->clients->programs;
    for (size_t i = 0; code == 0 && i < experiment->probe_count; i++)
        if (cluster_choose_probe_driver(&experiment->probes[i]) == &driver_probe)
            code = prepare_programs(cluster, &experiment->probes[i].client,
                                    &cluster->clients[1 + i], error);
    if (code == 0 && experiment->audit.invariant)
        code = prepare_programs(cluster, &experiment->audit.invariant->client,
                                &cluster->clients[INVARIANT_SET], error);
    return code;
}

struct programs *cluster_invariant_programs(const struct real_cluster *cluster)
{
    return cluster->clients[INVARIANT_SET].programs;
}

void cluster_set_up_probe(const struct real_cluster *cluster, size_t probe,
                          struct driver_setup *setup)
{
    assert(probe < cluster->experiment->probe_count);
    setup->programs = cluster->clients[1 + probe].programs;
    setup->probe = &cluster->experiment->probes[probe];
    setup->driver = cluster_choose_probe_driver(setup->probe);
}

void cluster_end_probe_rehearsal(struct real_cluster *cluster)
{
    for (size_t i = 1; cluster->clients && i < INVARIANT_SET; i++)
        if (cluster->clients[i].programs)
            programs_check_statuses(cluster->clients[i].programs)->has_rehearsed = true;
}

void cluster_warn_of_probe(const struct real_cluster *cluster, size_t probe, struct text *warnings)
{
    assert(probe < cluster->experiment->probe_count);
    struct programs *programs = cluster->clients ? cluster->clients[1 + probe].programs : NULL;
    if (!programs)
        return;
    const struct check_statuses *statuses = programs_check_statuses(programs);
    const char *name = cluster->experiment->probes[probe].workload.probe;
    if (statuses->tolerated)
        text_append(warnings,
                    "the probe %s got HTTP %d, but exited with 0, so that counts as a success; "
                    "unless you expect that status, make it fail, as curl -f does\n",
                    name, statuses->tolerated);
}

int cluster_clients_move(struct real_cluster *cluster, size_t node, int network,
                         struct error *error)
{
    assert(node < cluster->node_count);
    for (size_t i = 0; cluster->clients && i < CLIENT_SETS; i++) {
        struct cluster_clients *clients = &cluster->clients[i];
        if (!clients->programs)
            continue;
        struct programs_node *now = memory_allocate_zeroed(1, sizeof(*now));
        ARRAY_APPEND(clients->moves, clients->move_count, now);
        int code = prepare_node(cluster, clients->client, node, now, error);
        if (code < 0)
            return code;
        now->network = network;
        programs_move(clients->programs, node, now);
    }
    return 0;
}

static bool refuses_login(const struct real_cluster *cluster, size_t node)
{
    static const char *const words[] = {"auth",      "password",  "denied",        "access_refused",
                                        "accesskey", "signature", "does not exist"};
    char reason[ERROR_MESSAGE_MAX] = "";
    struct text info = {0};
    bool refuses = false;
    (void)cluster_query_info(cluster, node, NS_PER_S / 2, &info);
    if (!resp_info_field(text_get(&info), info.length, "refused", reason, sizeof(reason)))
        resp_info_field(text_get(&info), info.length, "waiting", reason, sizeof(reason));
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        refuses |= strcasestr(reason, words[i]) != NULL;
    text_free(&info);
    return refuses;
}

/* A server may refuse every login until it has created its users, so the likeliest login returns
 * after the last one, and then stays. A login that a node has accepted stays too. */
void cluster_try_next_login(struct real_cluster *cluster, size_t node)
{
    const struct experiment *experiment = cluster->experiment;
    const char *directory = cluster->file_directory ?: ".";
    bool is_settled = cluster->refused_logins == LOGINS_MAX || cluster->type->adopts_nodes ||
                      !experiment->system_file.login_count;
    for (size_t i = 0; i < cluster->node_count; i++)
        is_settled |= cluster_is_queried(cluster, i) &&
                      (cluster->nodes[i].start_ns || cluster->nodes[i].seen_ready_ns);
    for (size_t i = 0; i < experiment->secrets.count; i++) /* Only the first one is masked. */
        is_settled |= strcmp(experiment->secrets.items[i], "SEVER_PASSWORD") == 0;
    if (is_settled || !refuses_login(cluster, node))
        return;
    if (experiment->cluster.localhost)
        node_settings_note_server(node, &cluster->nodes[node].process);
    if (++cluster->refused_logins == LOGINS_MAX ||
        !node_settings_log_in(experiment, directory, cluster->refused_logins)) {
        cluster->refused_logins = LOGINS_MAX;
        node_settings_log_in(experiment, directory, 0);
    }
    for (size_t i = 0; i < cluster->node_count; i++) {
        (void)cluster_clients_move(cluster, i, 0, &(struct error){0});
        if (cluster_is_queried(cluster, i) && atomic_load(&cluster->nodes[i].since_ns))
            cluster_forget_readiness(cluster, i);
    }
}

void cluster_append_client_log_tails(const struct real_cluster *cluster, struct text *out)
{
    for (size_t i = 0; cluster->programs && i < cluster->node_count; i++) {
        struct text words = {0};
        process_append_log_tail(cluster->clients->nodes[i].outside.own_log_path, &words);
        if (words.length)
            text_append(out, "last line of %s/clients.log%s\n", cluster_node_name(cluster, i),
                        text_get(&words));
        text_free(&words);
    }
}

static void free_place(struct programs_place *place)
{
    placeholders_free_words(place->arguments);
    placeholders_free_words(place->environment);
    free(place->log_path);
    free(place->own_log_path);
}

void cluster_clients_free(struct real_cluster *cluster)
{
    process_kill(&cluster->load);
    cluster->programs = NULL;
    for (size_t k = 0; cluster->clients && k < CLIENT_SETS; k++) {
        struct cluster_clients *clients = &cluster->clients[k];
        programs_free(clients->programs);
        for (size_t i = 0; i < clients->node_count; i++) {
            free_place(&clients->nodes[i].inside);
            free_place(&clients->nodes[i].outside);
        }
        for (size_t i = 0; i < clients->move_count; i++) {
            free_place(&clients->moves[i]->inside);
            free_place(&clients->moves[i]->outside);
            free(clients->moves[i]);
        }
        free(clients->moves);
        free(clients->nodes);
    }
    free(cluster->clients);
    cluster->clients = NULL;
}
