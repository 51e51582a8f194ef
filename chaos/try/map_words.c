#include "chaos/try/map_words.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/draft/map.h"
#include "chaos/report/suite.h"
#include "chaos/try/plan/plan.h"
#include "proxy/base/json_text.h"
#include "proxy/base/plain.h"

enum { LINE_WIDTH = 100, HANGING_INDENT = 8, NAME_WIDTH_MIN = 8, DESCRIPTION_MAX = 80 };

/* ---- the order ------------------------------------------------------------------------------- */

static node_set select_nodes(const struct cluster_facts *facts, size_t flag_offset)
{
    node_set nodes = 0;
    for (size_t i = 0; i < facts->node_count; i++)
        node_set_put(&nodes, i, *(const bool *)((const char *)&facts->nodes[i] + flag_offset));
    return nodes;
}

#define NODES_WITH(facts, flag) select_nodes(facts, offsetof(struct node_facts, flag))

node_set map_words_find_entries(const struct cluster_facts *facts)
{
    node_set owners = facts->routes.write_owners | facts->routes.read_owners;
    return NODES_WITH(facts, gets_requests) | map_from_experiment(facts, owners);
}

struct map_groups map_words_list_groups(const struct cluster_facts *facts)
{
    struct map_groups groups = {0};
    node_set all = node_set_all(facts->node_count), entries = map_words_find_entries(facts);
    node_set writers = map_from_experiment(facts, facts->routes.write_owners);
    for (node_set left = all; left; left &= ~groups.nodes[groups.count++]) {
        node_set called = map_find_callees(facts->nodes, facts->node_count, all & ~left);
        node_set next = (left & writers) ?: (left & entries) ?: (left & called) ?: left;
        groups.nodes[groups.count] =
            map_find_peers(facts->nodes, facts->node_count, node_set_of(node_set_first(next)));
    }
    return groups;
}

/* ---- the text -------------------------------------------------------------------------------- */

void map_words_append_names(const struct cluster_facts *facts, node_set nodes, struct text *out)
{
    for (node_set left = nodes; left; left &= left - 1)
        text_append(out, "%s%s", left == nodes ? "" : ", ",
                    facts->nodes[node_set_first(left)].name);
}

static void append_group_names(const struct cluster_facts *facts, node_set nodes, struct text *out)
{
    for (const char *separator = ""; nodes; separator = ", ") {
        size_t first = node_set_first(nodes);
        text_append(out, "%s%s", separator, facts->nodes[first].group);
        nodes &= ~map_find_peers(facts->nodes, facts->node_count, node_set_of(first));
    }
}

struct heading { /* This is the line of one group. */
    const struct cluster_facts *facts;
    node_set group;
    struct text clauses;
};

/* Says that these nodes do something, and names them unless they are the whole group. */
static void add_clause(struct heading *self, node_set nodes, const char *words)
{
    if (!(nodes & self->group))
        return;
    text_append(&self->clauses, "%s%s", self->clauses.length ? "; " : "", words);
    if ((nodes & self->group) == self->group)
        return;
    text_append(&self->clauses, " (only ");
    map_words_append_names(self->facts, nodes & self->group, &self->clauses);
    text_append(&self->clauses, ")");
}

static void add_requests(struct heading *self)
{
    const struct cluster_facts *facts = self->facts;
    node_set clients = NODES_WITH(facts, gets_requests);
    node_set writers = map_from_experiment(facts, facts->routes.write_owners);
    node_set readers = map_from_experiment(facts, facts->routes.read_owners);
    if ((writers ?: clients) == (readers ?: clients)) {
        add_clause(self, clients, "takes the requests");
        return;
    }
    add_clause(self, writers ?: clients, "takes the writes");
    add_clause(self, readers ?: clients, "takes the reads");
}

static void add_calls(struct heading *self)
{
    const struct cluster_facts *facts = self->facts;
    node_set called = map_find_callees(facts->nodes, facts->node_count, self->group);
    if (!called)
        return;
    add_clause(self, self->group, "calls ");
    if (called & self->group)
        text_append(&self->clauses, "its own nodes%s", called & ~self->group ? " and " : "");
    append_group_names(facts, called & ~self->group, &self->clauses);
}

/* Only a system file knows who votes. Other nodes might if they call each other, which balancers
 * and most shards do not. */
static void add_votes(struct heading *self)
{
    const struct cluster_facts *facts = self->facts;
    node_set voters = NODES_WITH(facts, votes);
    const struct node_facts *first = &facts->nodes[node_set_first(self->group)];
    if (!first->is_witness && !plan_hits_store(facts, first->name))
        return;
    if (first->failover != FAILOVER_UNKNOWN || first->is_witness)
        add_clause(self, voters, "votes");
    else if (map_find_callees(facts->nodes, facts->node_count, self->group) & self->group)
        add_clause(self, voters, "is assumed to vote");
}

/* A path in the project is shown without the project's directory. */
static const char *shorten_path(const struct cluster_facts *facts, const char *path)
{
    const char *project = json_text_at(facts->absolute_paths, experiment_path_keys[PATHS_FILES]);
    size_t length = strlen(project);
    bool is_inside = length && strncmp(path, project, length) == 0 && path[length] == '/';
    return is_inside ? path + length + 1 : path;
}

/* Returns the length of the last components that two paths share, with their slashes. */
static size_t measure_shared_end(const char *a, const char *b)
{
    size_t a_length = strlen(a), b_length = strlen(b), shared = 0;
    for (size_t i = 1; i < a_length && i < b_length && a[a_length - i] == b[b_length - i]; i++)
        shared = a[a_length - i] == '/' ? i : shared;
    return shared;
}

/* The survey sees only the files that are open before the first write, which may lie in one corner
 * of a node's directory. What all paths of a group end in is therefore left out. */
static size_t measure_inner_path(const struct heading *self)
{
    const char *first = NULL;
    size_t length = SIZE_MAX;
    for (node_set left = self->group; left; left &= left - 1) {
        const char *data = shorten_path(self->facts, self->facts->nodes[node_set_first(left)].data);
        first = first ?: *data ? data : NULL;
        if (*data && strcmp(data, first) != 0 && measure_shared_end(data, first) < length)
            length = measure_shared_end(data, first);
    }
    return length == SIZE_MAX ? 0 : length;
}

static void add_data(struct heading *self)
{
    const char *previous = "";
    size_t inner_length = measure_inner_path(self);
    for (node_set left = self->group; left; left &= left - 1) {
        const char *data = self->facts->nodes[node_set_first(left)].data;
        if (!*data || strcmp(data, previous) == 0)
            continue;
        if (!*previous)
            add_clause(self, self->group, "has data in ");
        const char *path = shorten_path(self->facts, data);
        text_append(&self->clauses, "%s%.*s", *previous ? ", " : "",
                    (int)(strlen(path) - inner_length), path);
        previous = data;
    }
}

static void append_heading(const struct cluster_facts *facts, node_set group, struct text *out)
{
    struct heading heading = {.facts = facts, .group = group};
    struct text line = {0};
    add_requests(&heading);
    add_calls(&heading);
    add_votes(&heading);
    add_clause(&heading, NODES_WITH(facts, is_spared), "is spared");
    add_data(&heading);
    text_append(&line, "group %s%s%s", facts->nodes[node_set_first(group)].group,
                heading.clauses.length ? ": " : "", text_get(&heading.clauses));
    char *plain = plain_copy(text_get(&line), PLAIN_LINES);
    text_append(out, "  ");
    text_append_wrapped(out, plain, HANGING_INDENT, LINE_WIDTH);
    free(plain);
    text_free(&line);
    text_free(&heading.clauses);
}

static int measure_names(const struct cluster_facts *facts)
{
    size_t width = NAME_WIDTH_MIN;
    for (size_t i = 0; i < facts->node_count; i++)
        if (strlen(facts->nodes[i].name) > width)
            width = strlen(facts->nodes[i].name);
    return (int)width;
}

void map_words_append_groups(const struct cluster_facts *facts, struct text *out)
{
    const struct map_groups groups = map_words_list_groups(facts);
    const char *store = facts->store.name;
    plain_append_line(out, "Found %zu node%s%s%s:", facts->node_count,
                      facts->node_count == 1 ? "" : "s", *store ? ", and recognized " : "", store);
    for (size_t i = 0; i < groups.count; i++) {
        append_heading(facts, groups.nodes[i], out);
        for (node_set left = groups.nodes[i]; left; left &= left - 1) {
            const struct node_facts *node = &facts->nodes[node_set_first(left)];
            plain_append_line(out, "    %-*s %.*s%s", measure_names(facts), node->name,
                              DESCRIPTION_MAX, node->description,
                              strlen(node->description) > DESCRIPTION_MAX ? "..." : "");
        }
    }
}

static void append_routes(const struct cluster_facts *facts, struct text *out)
{
    const struct route_facts *routes = &facts->routes;
    if (routes->spread_from)
        text_append(out, "The commands name one node's port. Sever assumes that the rest of its "
                         "group takes the same requests.\n");
    if (routes->write_owners || routes->read_owners)
        text_append(out, "The write and the read name different ports, so Sever keeps each as it "
                         "is.\n");
    if (routes->behind) {
        text_append(out, "The requests also work on ");
        append_group_names(facts, map_from_experiment(facts, routes->behind), out);
        text_append(out, ", but Sever assumes that users talk to the group that calls it. To "
                         "choose a group, replace {port} with one of its ports.\n");
    }
    if (*routes->check_port)
        text_append(out, "The check fails on the first port, so Sever uses %s for {port}.\n",
                    routes->check_port);
}

void map_words_append_notes(const struct cluster_facts *facts, struct text *out)
{
    bool is_on_localhost =
        strcmp(json_text(facts_find_key(facts, "cluster", "network")), "localhost") == 0;
    if (*facts->store.assumptions)
        text_append(out, "%s\n", facts->store.assumptions);
    append_routes(facts, out);
    if (facts->node_count > 1)
        text_append(out, "If this map is wrong, correct it with --group%s%s.\n",
                    plan_has_replicated_store(facts) ? ", --non-voting" : "",
                    is_on_localhost ? ", --spare, --node or --data" : " or --spare");
}

/* ---- JSON ------------------------------------------------------------------------------------ */

json_t *map_words_encode(const struct cluster_facts *facts)
{
    json_t *list = json_array();
    node_set entries = map_words_find_entries(facts);
    for (size_t i = 0; i < facts->node_count; i++) {
        const struct node_facts *node = &facts->nodes[i];
        json_t *calls = json_array();
        for (node_set left = node->calls; left; left &= left - 1)
            json_array_append_new(calls, json_string(facts->nodes[node_set_first(left)].name));
        json_array_append_new(list, json_pack("{s:s, s:s, s:o, s:b, s:b, s:b, s:o}", "node",
                                              node->name, "group", node->group, "calls", calls,
                                              "takes_requests", node_set_has(entries, i), "votes",
                                              node->votes, "spared", node->is_spared, "data",
                                              suite_encode_text(*node->data ? node->data : NULL)));
    }
    return list;
}
