/* Implements `severctl status`. */
#include <string.h>
#include <unistd.h>

#include "ctl/command.h"
#include "ctl/format/format.h"

/* Returns an empty list if severd lacks the endpoint, or keeps it from this user. */
static json_t *get_list(struct session *session, const char *path, const char *key)
{
    json_t *response = NULL;
    if (!session->kubernetes)
        (void)wire_client_request(session->client, "GET", path, NULL, &response,
                                  &(struct error){0});
    json_t *list = json_incref(json_object_get(response, key)) ?: json_array();
    json_decref(response);
    return list;
}

static json_t *list_active(struct session *session, json_t *cluster)
{
    json_t *clocks = get_list(session, "/v1/clocks", "clocks");
    json_t *nodes = json_copy(cluster);
    for (size_t i = json_array_size(clocks); i-- > 0;)
        if (!format_clock_is_shifted(json_array_get(clocks, i)))
            json_array_remove(clocks, i);
    for (size_t i = json_array_size(nodes); i-- > 0;)
        if (strcmp(json_text_at(json_array_get(nodes, i), "state"), "running") == 0 &&
            !json_object_get(json_array_get(nodes, i), "disk") &&
            !json_object_get(json_array_get(nodes, i), "cpu"))
            json_array_remove(nodes, i);
    return json_pack("{s:o, s:o, s:o}", "faults", get_list(session, "/v1/faults", "faults"),
                     "clocks", clocks, "nodes", nodes);
}

/* Partitions may overlap, but each link is listed once. */
static json_t *list_cut_links(struct session *session)
{
    json_t *partitions = get_list(session, "/v1/partitions", "partitions");
    json_t *links = json_array(), *seen = json_object(), *partition, *link;
    size_t i, k;
    json_array_foreach(partitions, i, partition)
    {
        json_array_foreach(json_object_get(partition, "links"), k, link)
        {
            if (!json_object_get(seen, json_text(link)))
                json_array_append(links, link);
            json_object_set_new(seen, json_text(link), json_true());
        }
    }
    json_decref(seen);
    json_decref(partitions);
    return links;
}

int ctl_run_status(struct session *session, const struct arguments *arguments)
{
    json_t *status = NULL;
    int code = session_request(session, "GET", "/v1/status", NULL, &status);
    if (code)
        return code;
    json_t *cluster = get_list(session, "/v1/run", "nodes");
    if (!session->kubernetes)
        json_object_set_new(status, "active", list_active(session, cluster));
    if (!session->json && (json_array_size(cluster) || isatty(STDOUT_FILENO)))
        json_object_set_new(status, "links", list_cut_links(session));
    if (!session->json && json_array_size(cluster))
        format_cluster(&session->out, cluster, session->colour);
    if (session->json)
        session_print_json(session, status);
    else if (json_array_size(cluster) && !(arguments->given & OPTION_VERBOSE))
        format_active_faults(&session->out, status);
    else
        format_status(&session->out, status, wire_client_url(session->client));
    json_decref(cluster);
    json_decref(status);
    return SESSION_DONE;
}
