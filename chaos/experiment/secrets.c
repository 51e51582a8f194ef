#include "chaos/experiment/secrets.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/reader.h"
#include "chaos/experiment/shell.h"
#include "proxy/base/array.h"
#include "proxy/base/secret.h"

bool experiment_can_name_secret(const char *name)
{
    static const char valid[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789";
    return *name && !name[strspn(name, valid)];
}

int experiment_read_secrets(const struct reader *reader, const struct document_node *map)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    const struct document_node *list = document_get(map, "secrets");
    int result = list ? reader_check_list(reader, list, "secrets", 1, SECRETS_MAX) : 0;
    for (size_t i = 0; list && !result && i < list->count; i++) {
        const char *name = list->items[i]->text;
        struct text key = {0}, placeholder = {0};
        if (!name || !experiment_can_name_secret(name))
            return reader_refuse(reader, list->items[i],
                                 "expected the name of an environment variable, such as API_TOKEN");
        text_append(&key, TEMPLATE_SECRET "%s", name);
        text_append(&placeholder, "{%s}", key.data);
        struct experiment_pair secret = {key.data, placeholder.data};
        ARRAY_APPEND(cluster->secrets, cluster->secret_count, secret);
        experiment_add_unique_word(&reader->experiment->secrets, name);
    }
    return result;
}

void experiment_free_secrets(struct experiment_cluster *cluster)
{
    for (size_t i = 0; i < cluster->secret_count; i++) {
        free(cluster->secrets[i].key);
        free(cluster->secrets[i].value);
    }
    free(cluster->secrets);
}

const struct experiment_pair *experiment_find_secret(const struct experiment_cluster *cluster,
                                                     const char *text)
{
    for (size_t i = 0; *text == '{' && i < cluster->secret_count; i++) {
        const char *key = cluster->secrets[i].key;
        if (strncmp(text + 1, key, strlen(key)) == 0 && text[1 + strlen(key)] == '}')
            return &cluster->secrets[i];
    }
    return NULL;
}

int experiment_insert_secrets(const struct experiment_cluster *cluster, const char *word,
                              bool is_script, char **out, struct error *error)
{
    struct text text = {0}, assignments = {0};
    int code = 0;
    for (const char *at = word; code == 0 && *at;) {
        const struct experiment_pair *secret = experiment_find_secret(cluster, at);
        if (!secret)
            text_append_bytes(&text, at, 1);
        else if (is_script)
            code = shell_append_value(&text, &assignments, secret->value, error);
        else
            text_append(&text, "%s", secret->value);
        at += secret ? strlen(secret->key) + strlen("{}") : 1;
    }
    text_append(&assignments, "%s", text_get(&text));
    if (code == 0)
        *out = memory_copy_text(text_get(&assignments));
    text_free(&text);
    text_free(&assignments);
    return code;
}
