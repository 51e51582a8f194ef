/* Succeeds once a Patroni cluster replicates as it is configured to. The arguments are the ports
 * among which one is that of the REST API. Sever's own driver talks to PostgreSQL. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "chaos/clients/http.h"
#include "proxy/base/json_text.h"

static bool is_on(const json_t *setting)
{
    static const char *const words[] = {"on", "true", "yes", "1", "quorum"};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        if (strcasecmp(json_text(setting), words[i]) == 0)
            return true;
    return json_is_true(setting) || json_integer_value(setting) == 1;
}

/* Returns what the cluster still lacks, or NULL. */
static const char *find_missing(const json_t *settings, const json_t *members)
{
    json_int_t eligible = 0, synchronous = 0;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        const char *state = json_text_at(member, "state"), *role = json_text_at(member, "role");
        if (strcmp(state, "running") != 0 && strcmp(state, "streaming") != 0)
            return "a member is still starting";
        synchronous += strcmp(role, "sync_standby") == 0 || strcmp(role, "quorum_standby") == 0;
        eligible += !strstr(role, "leader") &&
                    !is_on(json_object_get(json_object_get(member, "tags"), "nosync"));
    }
    json_int_t wanted =
        json_integer_value(json_object_get(settings, "synchronous_node_count")) ?: 1;
    if (is_on(json_object_get(settings, "synchronous_mode")) && synchronous < wanted &&
        synchronous < eligible)
        return "Patroni has not named its synchronous standbys yet";
    return NULL;
}

int main(int argc, char **argv)
{
    struct error error = {0};
    for (int i = 1; i < argc; i++) {
        setenv("PORT", argv[i], 1);
        json_t *cluster =
            client_http_read_json((struct client_request){.path = "/cluster"}, &error);
        if (!cluster)
            continue;
        json_t *settings =
            client_http_read_json((struct client_request){.path = "/config"}, &error);
        const char *missing =
            settings ? find_missing(settings, json_object_get(cluster, "members")) : error.message;
        json_decref(settings);
        json_decref(cluster);
        puts(missing ?: "the cluster has formed");
        return missing != NULL;
    }
    puts("none of the ports has the REST API, so nothing is awaited");
    return 0;
}
