/* Theory of operation. This file configures the client programs of `system: client`
 * (chaos/driver/external). Each node has two sets of placeholder values, one for clients that reach
 * it through severd, and one for direct queries. The programs are clients and not part of the node,
 * so they run as sever's user, with its whole environment, in the experiment's directory, where
 * their files are. Their output goes to NODE/clients.log.
 *
 * If operations are given as commands or HTTP requests, the program is sever itself, which reads
 * them from its environment (chaos/driver/external/answer.h). */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/environment.h"
#include "chaos/cluster/internal.h"
#include "chaos/cluster/process/log_tail.h"
#include "chaos/driver/driver.h"
#include "chaos/driver/external/answer.h"
#include "chaos/experiment/type.h"

struct cluster_clients {
    struct programs_node *nodes; /* one for each node, then one for each move: at most one a step */
    size_t node_count;
};

static char *join(const char *a, const char *between, const char *b)
{
    struct text text = {0};
    text_append(&text, "%s%s%s", a, between, b);
    char *result = memory_copy_text(text_get(&text));
    text_free(&text);
    return result;
}

/* ---- words ----------------------------------------------------------------------------------- */

/* Beside the experiment's file, if it is there. */
static char *find_program(const struct real_cluster *lab, const char *name, struct error *error)
{
    char *beside =
        strchr(name, '/') && name[0] != '/' ? join(lab->file_directory, "/", name) : NULL;
    bool there = beside && access(beside, F_OK) == 0;
    char *program = process_find_program(there ? beside : name, error);
    free(beside);
    if (!program)
        error_prefix_place(error, "cluster.client.command");
    return program;
}

static int expand_command(const struct real_cluster *lab, const struct template_place *places,
                          size_t node, char ***words, struct error *error)
{
    const struct experiment_cluster *cluster = &lab->experiment->cluster;
    int code =
        template_expand_words(cluster, places, node, lab->nodes[node].directory,
                              &cluster->client.command, "cluster.client.command", words, error);
    if (code < 0)
        return code;
    char *program = find_program(lab, (*words)[0], error);
    if (!program)
        return -ENOENT;
    free((*words)[0]);
    (*words)[0] = program;
    return 0;
}

/* Uses sever itself as the client program, with the operations in its environment. */
static int add_answerer(const struct real_cluster *lab, const struct template_place *places,
                        size_t node, char ***words, char ***environment, struct error *error)
{
    const struct experiment_cluster *cluster = &lab->experiment->cluster;
    char self[PATH_MAX];
    json_t *variables = NULL;
    ssize_t length = readlink("/proc/self/exe", self, sizeof(self) - 1);
    if (length < 0)
        return error_set(error, -errno, "can't find the path of sever itself: %s", strerror(errno));
    self[length] = '\0';
    int code = template_encode_variables(cluster, places, node, lab->nodes[node].directory,
                                         &variables, error);
    if (code < 0)
        return code;
    char *questions = answer_encode(&cluster->client, variables,
                                    workload_type_of(lab->experiment->workload.kind)->reads_lists);
    template_add_word(words, memory_copy_text(self));
    template_add_word(words, memory_copy_text(ANSWER_COMMAND));
    template_add_word(environment, join(ANSWER_ENVIRONMENT, "=", questions));
    free(questions);
    return 0;
}

static void add_login(char ***environment)
{
    if (driver_user())
        template_add_word(environment, join("SEVER_USER", "=", driver_user()));
    if (driver_password())
        template_add_word(environment, join("SEVER_PASSWORD", "=", driver_password()));
}

static int check_visible(const struct real_cluster *lab, char *const *words, struct error *error)
{
    const struct experiment_request *requests = lab->experiment->cluster.client.requests;
    int code = cluster_check_visible(lab, words[0], error);
    for (size_t i = 1; code == 0 && words[i]; i++)
        code = cluster_check_words_visible(lab, words[i], error);
    for (size_t i = 0; code == 0 && i < EXPERIMENT_REQUESTS; i++)
        code =
            requests[i].command ? cluster_check_words_visible(lab, requests[i].command, error) : 0;
    return code;
}

/* places: where this node is, for who runs there. */
static int prepare_place(const struct real_cluster *lab, const struct template_place *places,
                         size_t node, const char *log_path, struct programs_place *place,
                         struct error *error)
{
    const struct experiment_cluster *cluster = &lab->experiment->cluster;
    char own[PATH_MAX], **words = NULL, **environment = NULL;
    int code = template_expand_pairs(cluster, places, node, lab->nodes[node].directory,
                                     cluster->client.environment, cluster->client.environment_count,
                                     "cluster.client.environment", &environment, error);
    if (code == 0)
        code = cluster->client.command.count
                   ? expand_command(lab, places, node, &words, error)
                   : add_answerer(lab, places, node, &words, &environment, error);
    if (code == 0)
        code = check_visible(lab, words, error);
    add_login(&environment);
    environment_inherit(NULL, &environment);
    *place = (struct programs_place){
        .arguments = words,
        .environment = environment,
        .directory = lab->file_directory,
        .log_path = memory_copy_text(log_path),
        .own_log_path = memory_copy_text(cluster_own_path(lab, log_path, own)),
    };
    return code;
}

/* ---- all of them ----------------------------------------------------------------------------- */

static int prepare_node(struct real_cluster *lab, size_t i, struct programs_node *node,
                        struct error *error)
{
    struct template_place *places =
        memory_copy(lab->places, lab->node_count, sizeof(lab->places[0]));
    const char *directory = lab->nodes[i].directory;
    struct text path = {0};
    text_append(&path, "%.*s/clients.log", (int)(strrchr(directory, '/') - directory), directory);
    const struct cluster_site *site = lab->nodes[i].site;
    node->network = site ? site->network : 0;
    node->home = lab->nodes[i].home;
    node->since_ns = &lab->nodes[i].since_ns;
    int code = prepare_place(lab, places, i, text_get(&path), &node->inside, error);
    memcpy(places[i].own, places[i].seen, sizeof(places[i].own));
    if (code == 0)
        code = prepare_place(lab, places, i, text_get(&path), &node->outside, error);
    text_free(&path);
    free(places);
    return code;
}

int cluster_clients_prepare(struct real_cluster *lab, struct error *error)
{
    const struct experiment_cluster *cluster = &lab->experiment->cluster;
    int code = 0;
    if (cluster->system != EXPERIMENT_CLIENT)
        return 0;
    lab->clients = memory_allocate_zeroed(1, sizeof(*lab->clients));
    lab->clients->node_count = lab->node_count;
    lab->clients->nodes = memory_allocate_zeroed(lab->node_count + lab->experiment->step_count,
                                                 sizeof(lab->clients->nodes[0]));
    for (size_t i = 0; code == 0 && i < lab->node_count; i++)
        code = prepare_node(lab, i, &lab->clients->nodes[i], error);
    if (code < 0)
        return code;
    const struct programs_setup setup = {.cluster = cluster,
                                         .nodes = lab->clients->nodes,
                                         .client_homes = lab->client_homes,
                                         .client_home_count = lab->client_node_count};
    lab->programs = programs_create(&setup);
    return 0;
}

int cluster_clients_move(struct real_cluster *lab, size_t node, int network, struct error *error)
{
    if (!lab->programs)
        return 0;
    struct programs_node *now = &lab->clients->nodes[lab->clients->node_count++];
    int code = prepare_node(lab, node, now, error);
    now->network = network;
    if (code == 0)
        programs_move(lab->programs, node, now);
    return code;
}

void cluster_append_client_words(const struct real_cluster *lab, struct text *out)
{
    for (size_t i = 0; lab->programs && i < lab->node_count; i++) {
        struct text words = {0};
        process_append_log_tail(lab->clients->nodes[i].outside.own_log_path, &words);
        if (words.length)
            text_append(out, "last line of %s/clients.log%s\n", cluster_node_name(lab, i),
                        text_get(&words));
        text_free(&words);
    }
}

static void free_place(struct programs_place *place)
{
    template_free_words(place->arguments);
    template_free_words(place->environment);
    free(place->log_path);
    free(place->own_log_path);
}

void cluster_clients_free(struct real_cluster *lab)
{
    programs_free(lab->programs);
    lab->programs = NULL;
    for (size_t i = 0; lab->clients && i < lab->clients->node_count; i++) {
        free_place(&lab->clients->nodes[i].inside);
        free_place(&lab->clients->nodes[i].outside);
    }
    if (lab->clients)
        free(lab->clients->nodes);
    free(lab->clients);
    lab->clients = NULL;
}
