/* Decides whether a stack that has probes gets the clients of a store too. Sever does not write to
 * an application's cache or database, so the store has to be the whole stack.
 *
 * Theory of operation
 *
 * The files rule out most stacks, but cannot show whether a store accepts Sever's client. Any other
 * stack is therefore started once. Its store must be recognized, be ready on all nodes, and
 * acknowledge a write, because a run with clients does not begin otherwise. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/local/recognition.h"
#include "chaos/cluster/node_settings.h"
#include "chaos/cluster/services.h"
#include "chaos/driver/direct.h"
#include "chaos/driver/handshake.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/times.h"
#include "chaos/experiment/type.h"
#include "chaos/run/directory.h"
#include "chaos/run/key_prefix.h"
#include "chaos/survey/internal.h"
#include "chaos/survey/stack_stores.h"
#include "chaos/workload/unique_keys.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"

constexpr int PAUSE_MS = 50;

/* ---- the files ------------------------------------------------------------------------------- */

/* Returns the system whose server or Sentinel the words name, or NULL. */
static const char *find_named_system(const struct experiment_words *words)
{
    const char *system = nullptr;
    for (size_t i = 0; !system && i < words->count; i++) {
        char *copy = memory_copy_text(words->items[i]), *rest = copy;
        for (const char *word; !system && (word = strsep(&rest, " \t\n;&\"'"));)
            system = strcmp(word, "--sentinel") == 0 ? "redis"
                     : strchr(word, ':')             ? nullptr
                                                     : recognition_find_program(basename(word));
        free(copy);
    }
    return system;
}

static const char *find_system(const struct stack_stores *stores, size_t node)
{
    const struct experiment_launch *launch = &stores->experiment->cluster.launches[node];
    for (size_t i = 0; i < stores->count; i++)
        if (node_set_has(stores->items[i].nodes | stores->items[i].arbiters, node))
            return stores->items[i].system->name;
    return find_named_system(&launch->command)
               ?: launch->image ? find_named_system(&launch->image->entrypoint)
                                : nullptr;
}

/* Compose has no key for a one-shot service (chaos/cluster/services.h). */
static bool may_be_job(const struct experiment_cluster *section, size_t node)
{
    const struct experiment_settings *settings = &section->launches[node].settings;
    return !settings->ports && !settings->health.is_given &&
           !restart_policy_expects(experiment_restart_of(section, node), 0);
}

bool survey_may_be_whole_store(const struct survey_source *source)
{
    const struct experiment *experiment = &source->run->experiment;
    char *directory = nullptr;
    if (!experiment->file_directory &&
        directory_of_file(source->options->file, &directory, &(struct error){}) < 0)
        return false;
    struct stack_stores stores = {.experiment = experiment,
                                  .directory = experiment->file_directory ?: directory};
    const char *first = nullptr;
    bool is_possible = true;
    stack_stores_find(&stores);
    for (size_t i = 0; is_possible && i < experiment->cluster.node_count; i++) {
        const char *system = find_system(&stores, i);
        first = first ?: system;
        is_possible = system ? draft_has_driver(&(struct recognized_store){.system = system}) &&
                                   draft_find_driver(system) == draft_find_driver(first)
                             : may_be_job(&experiment->cluster, i);
    }
    text_free(&stores.notes);
    free(directory);
    return is_possible && first;
}

/* ---- the login ------------------------------------------------------------------------------- */

/* The caller frees the facts and the experiment, even after an error. */
[[nodiscard]]
static int draft_experiment(struct survey_source *source, const struct recognition *found,
                            struct cluster_facts *facts, struct experiment *experiment,
                            struct error *error)
{
    return survey_session(source, found, facts, error)
               ?: draft_parse_sections(facts->sections, "serves again", &source->run->experiment,
                                       experiment, error);
}

bool survey_needs_login(const struct recognition *found)
{
    const struct recognized_store *store = draft_choose_store(found, nullptr);
    if (!store)
        return found->needs_login;
    /* The store may consist of replicas whose primary has refused the login. */
    return store->obstacle &&
           (found->needs_login || strcmp(store->obstacle, HANDSHAKE_NEEDS_LOGIN) == 0);
}

/* The store's image shows which of its settings have a login. */
bool survey_log_in(struct survey_source *source, size_t number)
{
    constexpr size_t LOGINS_MAX = 8;
    struct experiment experiment = {};
    struct cluster_facts facts = {};
    bool exists =
        number < LOGINS_MAX &&
        !draft_experiment(source, &(struct recognition){}, &facts, &experiment,
                          &(struct error){}) &&
        node_settings_log_in(&experiment,
                             json_text_at(facts.absolute_paths, experiment_path_keys[PATHS_FILES]),
                             number);
    if (exists)
        survey_forget_database();
    experiment_free(&experiment);
    facts_free(&facts);
    return exists;
}

void survey_forget_database(void)
{
    driver_set_login(driver_user(), driver_password(), nullptr);
}

/* ---- the start ------------------------------------------------------------------------------- */

[[nodiscard]]
static int go_to_node(const void *cluster, size_t node, struct error *error)
{
    return cluster_go_to_node(cluster, node, error);
}

[[nodiscard]]
static int check_readiness(const struct driver_setup *setup, node_set nodes, struct error *error)
{
    for (; nodes && system_type_of(setup->system)->reports_ready; nodes &= nodes - 1) {
        [[gnu::cleanup(text_free)]] struct text status = {};
        direct_read_status(setup, node_set_first(nodes), &status);
        if (!resp_info_has_line(text_get(&status), status.length, "ready:1"))
            return error_set(error, -EAGAIN, "%s is not ready for clients",
                             setup->nodes[node_set_first(nodes)]);
    }
    return 0;
}

[[nodiscard]]
static int write_key(const struct driver_setup *setup, node_set nodes, struct error *error)
{
    int code = direct_prepare(setup, monotonic_now_ns() + TIMES_LAG_NS, setup->abort_fd, error);
    for (; code == 0 && nodes; nodes &= nodes - 1) {
        struct workload_request request = {};
        unique_keys_set_write(setup->workload, UNIQUE_KEYS_LAST_KEY, 0, &request.operation);
        direct_send(setup, driver_of(setup->system), node_set_first(nodes), &request,
                    monotonic_now_ns() + TIMES_LAG_NS);
        workload_request_free(&request);
        if (request.operation.outcome == HISTORY_OK)
            return 0;
        error_set(error, -EAGAIN, "a write to %s failed with '%s'",
                  setup->nodes[node_set_first(nodes)], request.operation.reason);
    }
    return code ?: -EAGAIN;
}

[[nodiscard]]
static int try_client(struct cluster_survey *survey, const struct real_cluster *cluster,
                      const struct recognition *found, node_set nodes, struct error *error)
{
    struct experiment experiment = {};
    struct cluster_facts facts = {};
    struct address targets[EXPERIMENT_NODES_MAX];
    const struct experiment_cluster *section = &experiment.cluster;
    int code = draft_experiment(survey->source, found, &facts, &experiment, error)
                   ?: key_prefix_draw(&experiment, true, error);
    key_prefix_make_schema(&experiment.cluster);
    for (size_t i = 0; i < section->node_count; i++) {
        targets[i] = *cluster_private_address(cluster, i);
        address_set_port(&targets[i], found->ports[i]);
    }
    const struct driver_setup setup = {.system = section->system,
                                       .workload = &experiment.workload,
                                       .prefix = section->prefix,
                                       .nodes = (const char (*)[RULESET_NAME_MAX])section->nodes,
                                       .node_count = section->node_count,
                                       .unqueried = section->unqueried,
                                       .cluster = section,
                                       .targets = targets,
                                       .go_to_node = go_to_node,
                                       .context = cluster,
                                       .abort_fd = -1};
    /* After a restart, a healthy node would refuse all requests. */
    if (code == 0 && facts.store.has_tmpfs_data && driver_of(section->system) == &driver_postgres)
        code = error_set(error, -ENOTSUP, "its table would be on a tmpfs");
    code = code ?: check_readiness(&setup, nodes, error) ?: write_key(&setup, nodes, error);
    experiment_free(&experiment);
    facts_free(&facts);
    return code;
}

/* Returns -ENOTSUP if waiting cannot help. */
[[nodiscard]]
static int examine_store(struct cluster_survey *survey, const struct real_cluster *cluster,
                         const struct recognition *found, struct error *error)
{
    const struct recognized_store *store = draft_choose_store(found, nullptr);
    const char *problem = found->problems.data ?: "Sever has recognized no store";
    if (!store)
        return error_set(error, -EAGAIN, "%.*s", (int)strcspn(problem, "\n"), problem);
    if (!draft_has_driver(store))
        return error_set(error, -ENOTSUP, "Sever has no driver for this store");
    if (store->obstacle)
        return error_set(error, -EAGAIN, "%s %s", cluster_node_name(cluster, store->obstacle_node),
                         store->obstacle);
    node_set others = node_set_all(cluster_node_count(cluster)) &
                      ~(draft_find_members(store) | services_find_finished(cluster));
    for (; others; others &= others - 1)
        if (!recognition_is_sentinel(cluster, node_set_first(others)))
            return error_set(error, -EAGAIN, "%s is no part of the store",
                             cluster_node_name(cluster, node_set_first(others)));
    return try_client(survey, cluster, found, store->nodes, error);
}

/* A recognizer keeps each response, so every round has a new one. A store that was electing its
 * leader may have looked like several. */
[[nodiscard]]
static int recognize(struct real_cluster *cluster, struct recognition *found, struct error *error)
{
    struct recognizer *recognizer = recognizer_create(cluster);
    uint64_t deadline_ns = monotonic_now_ns() + TIMES_STALL_NS;
    int code = 0;
    text_free(&found->problems);
    *found = (struct recognition){};
    while (code == 0 && !recognizer_poll(recognizer, found) && monotonic_now_ns() < deadline_ns)
        code = services_pause(cluster, PAUSE_MS, error);
    recognizer_destroy(recognizer);
    return code;
}

int survey_confirm_whole_store(struct cluster_survey *survey, struct real_cluster *cluster,
                               struct error *error)
{
    struct recognition *found = &survey->choice.recognition;
    int code = cluster_wait_ready(cluster, false,
                                  monotonic_now_ns() + survey->section->ready_within_ns, error)
                   ?: services_await_jobs(cluster, error);
    uint64_t deadline_ns = monotonic_now_ns() + TIMES_SILENCE_NS;
    size_t logins = 0;
    while (code == 0 && (code = recognize(cluster, found, error)) == 0) {
        if (survey_needs_login(found) && survey_log_in(survey->source, logins++))
            continue;
        code = examine_store(survey, cluster, found, error);
        if (code == 0 || code == -ENOTSUP || survey_needs_login(found) ||
            monotonic_now_ns() >= deadline_ns)
            break;
        code = services_pause(cluster, 4 * PAUSE_MS, error);
    }
    return code;
}
