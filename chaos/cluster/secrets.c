#include "chaos/cluster/secrets.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/credentials.h"
#include "chaos/driver/driver.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/placeholders.h"
#include "chaos/experiment/secrets.h"
#include "proxy/base/secret.h"

const char *cluster_find_secret(const char *name)
{
    if (strcmp(name, "SEVER_USER") == 0)
        return driver_user();
    if (strcmp(name, "SEVER_DATABASE") == 0)
        return driver_database();
    if (strcmp(name, "SEVER_PASSWORD") == 0)
        return driver_password();
    return secret_find_value(name) ?: getenv(name);
}

void cluster_load_secrets(const struct experiment *experiment)
{
    for (size_t i = 0; i < experiment->cluster.secret_count; i++) {
        struct experiment_pair *secret = &experiment->cluster.secrets[i];
        const char *value = cluster_find_secret(secret->key + strlen(TEMPLATE_SECRET));
        free(secret->value);
        secret->value = memory_copy_text(value ?: "");
    }
}

char **cluster_insert_secrets(const struct experiment *experiment, char *const *words, size_t count)
{
    char **result = NULL;
    for (size_t i = 0; i < count; i++) {
        char *word = NULL; /* Only a script can refuse a value. */
        (void)experiment_insert_secrets(&experiment->cluster, words[i], false, &word, NULL);
        placeholders_add_word(&result, word);
    }
    return result;
}

/* CI systems set a secret that is not available to the empty string. */
int cluster_check_secrets(const struct experiment *experiment, struct error *error)
{
    for (size_t i = 0; i < experiment->secrets.count; i++) {
        const char *name = experiment->secrets.items[i];
        json_t *value = json_string(cluster_find_secret(name));
        size_t length = json_string_length(value);
        json_decref(value);
        if (length == 0)
            return error_set(
                error, -EINVAL,
                "the experiment uses {env.%s}, but that variable is unset, empty or not UTF-8: "
                "set it in Sever's environment",
                name);
    }
    return 0;
}

/* The reports of a run are read again, so the names in them must stay. */
static void spare_names(const struct experiment *experiment)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    secret_spare(experiment->name ?: "");
    for (size_t i = 0; i < cluster->node_count + cluster->job_count; i++)
        secret_spare(cluster->nodes[i]);
    for (size_t i = 0; i < experiment->expectation_count; i++)
        secret_spare(experiment->expectations[i].text);
}

int cluster_mask_secrets(const struct experiment *experiment, const char *directory,
                         struct error *error)
{
    spare_names(experiment);
    credentials_learn_directory(directory);
    for (size_t i = 0; i < experiment->stack.masked.count; i++)
        credentials_add(experiment->stack.masked.items[i], "");
    for (size_t i = 0; i < experiment->secrets.count; i++)
        credentials_add(cluster_find_secret(experiment->secrets.items[i]) ?: "",
                        experiment->secrets.items[i]);
    if (secret_list_is_full())
        return error_set(error, -E2BIG,
                         "the secrets need more than 4 MiB, so Sever cannot hide them all: remove "
                         "large values from the environment and from .env");
    return cluster_check_secrets(experiment, error);
}

void cluster_encode_secrets(const struct experiment *experiment, const char *prefix, json_t *object)
{
    for (size_t i = 0; i < experiment->secrets.count; i++) {
        const char *name = experiment->secrets.items[i];
        struct text key = {0};
        text_append(&key, "%s%s", prefix, name);
        json_object_set_new(object, text_get(&key), json_string(cluster_find_secret(name)));
        text_free(&key);
    }
}
