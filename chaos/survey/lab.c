/* Describes a cluster in a lab from its commands and images, without starting it. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cluster/local/recognition.h"
#include "chaos/cluster/node_settings.h"
#include "chaos/cluster/secrets.h"
#include "chaos/experiment/document.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/placeholders.h"
#include "chaos/survey/internal.h"
#include "chaos/survey/stack_stores.h"
#include "proxy/base/file_tree.h"

static void find_stores_by_image(struct cluster_survey *survey)
{
    struct recognition *found = &survey->choice.recognition;
    struct stack_stores stores = {.experiment = &survey->source->run->experiment,
                                  .directory = survey->directory,
                                  .knows_all_systems = survey_looks_for_all(survey)};
    stack_stores_find(&stores);
    for (size_t i = 0; i < stores.count; i++) {
        const struct stack_store *store = &stores.items[i];
        found->stores[found->store_count++] =
            (struct recognized_store){.system = store->system->name,
                                      .nodes = store->nodes,
                                      .witnesses = store->arbiters,
                                      .is_cache = store->is_cache,
                                      .is_from_survey = store->system->needs_survey};
        found->ports[node_set_first(store->nodes)] = stack_stores_find_port(&stores, i);
    }
    found->problems = stores.notes;
}

static bool is_configured_as_cache(const struct cluster_survey *survey,
                                   const struct recognized_store *store)
{
    struct document document = {0};
    const struct document_node *file = system_file_open_named(store->system, &document);
    const struct stack_stores stores = {.experiment = &survey->source->run->experiment,
                                        .directory = survey->directory};
    bool is_cache = file && stack_stores_is_cache(&stores, node_set_first(store->nodes), file);
    document_free(&document);
    return is_cache;
}

/* The run confirms this by the protocol, while it waits for the nodes. */
static void find_store_by_command(struct cluster_survey *survey)
{
    struct recognized_store *store = survey->choice.recognition.stores;
    for (size_t i = 0; i < survey->section->node_count; i++) {
        const struct experiment_words *command = &survey->section->launches[i].command;
        const char *system =
            command->count ? recognition_find_program(basename(command->items[0])) : NULL;
        if (!system || (store->system && store->system != system))
            continue;
        store->system = system;
        store->nodes |= node_set_of(i);
    }
    survey->choice.recognition.store_count = store->system != NULL;
    if (store->system)
        store->is_cache = is_configured_as_cache(survey, store);
}

/* The system files do not cover Redis's cluster mode. Returns whether it has found that. */
static bool find_sharded_store(struct cluster_survey *survey)
{
    struct recognition *found = &survey->choice.recognition;
    struct recognized_store store = {.system = "redis", .is_sharded = true};
    for (size_t i = 0; i < survey->section->node_count; i++) {
        const struct node_settings settings = {survey->section, i, .directory = survey->directory};
        char *value = node_settings_find(&settings, "--cluster-enabled");
        node_set_put(&store.nodes, i, value && strcmp(value, "yes") == 0);
        free(value);
    }
    if (!store.nodes || found->store_count == EXPERIMENT_NODES_MAX)
        return false;
    const struct node_settings first = {survey->section, node_set_first(store.nodes),
                                        .directory = survey->directory};
    char *password = node_settings_find(&first, "--requirepass");
    store.needs_password = (password && *password) || cluster_find_secret("SEVER_PASSWORD");
    free(password);
    store.is_cache = is_configured_as_cache(survey, &store);
    found->stores[found->store_count++] = store;
    text_clear(&found->problems);
    return true;
}

static void find_stores_in_lab(struct cluster_survey *survey)
{
    if (!survey->section->is_stack) {
        if (!find_sharded_store(survey))
            find_store_by_command(survey);
        return;
    }
    find_stores_by_image(survey);
    find_sharded_store(survey);
}

static bool is_real_data(const struct cluster_survey *survey, const char *path)
{
    static const char *const trees[] = {"/var/lib",       "/var/db", "/var/opt", "/var/local",
                                        "/usr/local/var", "/srv",    "/data",    "/mnt"};
    const struct experiment_words *private = &survey->section->private_directories;
    struct stat file;
    if (file_tree_is_within(path, survey->directory) ||
        (stat(path, &file) == 0 && access(path, W_OK) < 0))
        return false;
    for (size_t i = 0; i < private->count; i++)
        if (file_tree_is_within(path, private->items[i]))
            return false;
    for (size_t i = 0; i < sizeof(trees) / sizeof(trees[0]); i++)
        if (file_tree_is_within(path, trees[i]))
            return true;
    return false;
}

/* A lab is not started for the survey, so only the arguments can show where the data is. */
static void find_real_data(struct cluster_survey *survey, const struct experiment_words *command)
{
    for (size_t i = 1; i < command->count; i++) {
        char *words = memory_copy_text(command->items[i]), *rest = words;
        for (const char *word; (word = strsep(&rest, " \t\n=\"'"));)
            if (*word == '/' && is_real_data(survey, word))
                facts_set_text(survey->facts->outside, word);
        free(words);
    }
}

static void note_options(struct cluster_survey *survey)
{
    char **arguments[EXPERIMENT_NODES_MAX] = {0};
    for (size_t i = 0; i < survey->section->node_count; i++) {
        const struct experiment_words *command = &survey->section->launches[i].command;
        for (size_t k = 0; k < command->count; k++)
            placeholders_add_word(&arguments[i], memory_copy_text(command->items[k]));
    }
    survey_note_options(survey, arguments);
}

/* Routes support few of the faults, so such a cluster moves to a lab, as it does in a wrap. */
void survey_lab(struct cluster_survey *survey)
{
    if (cluster_type_of(survey->section->network)->relays_streams)
        json_object_set_new(survey->choice.cluster, "network", json_string("lab"));
    for (size_t i = 0; i < survey->section->node_count; i++) {
        const struct experiment_launch *launch = &survey->section->launches[i];
        const char *program = launch->command.count ? launch->command.items[0] : "";
        const char *image = launch->image ? launch->image->name : NULL;
        facts_set_text(survey->facts->nodes[i].description, image ?: program);
        if (!image) {
            find_real_data(survey, &launch->init);
            find_real_data(survey, &launch->command);
        }
    }
    note_options(survey);
    if (!survey->choice.recognition.store_count)
        find_stores_in_lab(survey);
}
