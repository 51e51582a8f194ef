#include "chaos/cluster/secrets.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/driver/driver.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/secret.h"

enum { MASKED_DIGITS_MIN = 12 };

const char *cluster_find_secret(const char *name)
{
    if (strcmp(name, "SEVER_USER") == 0)
        return driver_user();
    if (strcmp(name, "SEVER_DATABASE") == 0)
        return driver_database();
    return strcmp(name, "SEVER_PASSWORD") == 0 ? driver_password() : getenv(name);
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

static bool client_looks_for(const struct experiment_client *client, const char *value)
{
    bool found = false;
    for (size_t i = 0; i < EXPERIMENT_PATTERNS; i++)
        found |= client->patterns[i] && strstr(client->patterns[i], value);
    return found;
}

/* Masking must not change the workload's numbers, or a word that the experiment looks for. */
static bool can_mask(const struct experiment *experiment, const char *value)
{
    struct experiment_words patterns = experiment_list_log_patterns(experiment);
    bool is_needed = client_looks_for(&experiment->cluster.client, value) ||
                     strstr(experiment->cluster.leader_line ?: "", value);
    for (size_t i = 0; i < experiment->probe_count; i++)
        is_needed |= client_looks_for(&experiment->probes[i].client, value);
    for (size_t i = 0; i < patterns.count; i++)
        is_needed |= strstr(patterns.items[i], value) != NULL;
    experiment_free_words(&patterns);
    bool is_number = !value[strspn(value, "0123456789")];
    return !is_needed && strlen(value) >= (is_number ? MASKED_DIGITS_MIN : SECRET_BYTES_MIN);
}

int cluster_mask_secrets(const struct experiment *experiment, struct error *error)
{
    const char *values[SECRETS_MASKED_MAX] = {0};
    const struct experiment_words *of_stack = &experiment->stack.masked;
    size_t count = 0;
    assert(experiment->secrets.count + of_stack->count <= SECRETS_MASKED_MAX);
    for (size_t i = 0; i < of_stack->count; i++)
        if (can_mask(experiment, of_stack->items[i]))
            values[count++] = of_stack->items[i];
    for (size_t i = 0; i < experiment->secrets.count; i++) {
        const char *value = cluster_find_secret(experiment->secrets.items[i]);
        if (value && can_mask(experiment, value))
            values[count++] = value;
    }
    secret_set_masked(values, count);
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
