#include "chaos/draft/voters.h"

#include <errno.h>

#include "proxy/base/json_text.h"

[[nodiscard]]
static int refuse_name(const struct experiment_cluster *section, const char *name,
                       struct error *error)
{
    struct text names = {0};
    for (size_t i = 0; i < section->node_count; i++)
        text_append(&names, "%s%s", i ? ", " : "", section->nodes[i]);
    error_set_at(error, -ENOENT, "--non-voting", "there is no node '%s'; the nodes are %s", name,
                 text_get(&names));
    text_free(&names);
    return -ENOENT;
}

/* The user names them in the experiment, or with --non-voting. */
[[nodiscard]]
static int find_stated(const struct request_choice *choice, node_set *nodes, struct error *error)
{
    const json_t *listed = json_object_get(choice->cluster, "non_voting");
    for (size_t i = 0; i < json_array_size(listed); i++)
        *nodes |= experiment_find_nodes(choice->section, json_text(json_array_get(listed, i)));
    for (size_t i = 0; i < choice->options.non_voter_count; i++) {
        const char *name = choice->options.non_voters[i];
        node_set named = experiment_find_nodes(choice->section, name);
        if (!named)
            return refuse_name(choice->section, name, error);
        *nodes |= named;
    }
    return 0;
}

/* A store that has not formed may report no voter at all, which says nothing. */
static node_set find_reported(const struct recognition *found)
{
    node_set nodes = 0;
    for (size_t i = 0; i < found->store_count; i++)
        if (found->stores[i].nodes & ~found->stores[i].non_voters)
            nodes |= found->stores[i].non_voters;
    return nodes;
}

int draft_mark_non_voters(struct request_choice *choice, struct error *error)
{
    struct experiment_cluster *section = choice->section;
    node_set nodes = find_reported(&choice->recognition);
    int code = find_stated(choice, &nodes, error);
    if (code < 0 || !nodes)
        return code;
    section->non_voters |= nodes;
    if (section->non_voters == node_set_all(section->node_count))
        return error_set_at(error, -EINVAL, "--non-voting",
                            "no node is left to vote: name fewer nodes");
    json_t *others = json_object_get(choice->cluster, "without_clients");
    for (node_set left = nodes & section->clientless; left; left &= left - 1)
        json_object_set_new(others, section->nodes[node_set_first(left)],
                            json_string("non-voting"));
    json_object_del(choice->cluster, "non_voting");
    if (nodes & ~section->clientless)
        json_object_set_new(choice->cluster, "non_voting",
                            draft_encode_names(section, nodes & ~section->clientless));
    return 0;
}
