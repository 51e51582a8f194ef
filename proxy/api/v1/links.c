/* Serves /v1/status and /v1/links.
 *
 * Theory of operation. A partition may hold a quarter of a million links, so links are counted and
 * listed through a matrix over the nodes. A sorted list of names gives the indices. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "proxy/api/internal.h"
#include "proxy/base/random.h"
#include "proxy/base/text.h"
#include "proxy/base/version.h"
#include "proxy/wire/codec.h"

/* --- nodes by name --- */

struct node_index {
    const struct ruleset *ruleset;
    struct {
        const char *name;
        size_t index;
    } sorted[RULESET_NODES_MAX];
    size_t count;
    bool outside[RULESET_NODES_MAX]; /* A wildcard does not stand for these nodes. */
};

static int compare_names(const void *a, const void *b)
{
    const char *const *one = a, *const *other = b; /* The name is the first member. */
    return strcmp(*one, *other);
}

static void index_nodes(struct node_index *index, const struct ruleset *ruleset)
{
    index->ruleset = ruleset;
    index->count = ruleset->node_count;
    for (size_t i = 0; i < index->count; i++) {
        index->sorted[i].name = ruleset->nodes[i].name;
        index->sorted[i].index = i;
        index->outside[i] = ruleset_find_group(ruleset, ruleset->nodes[i].name) != NULL;
    }
    qsort(index->sorted, index->count, sizeof(index->sorted[0]), compare_names);
}

/* Returns SIZE_MAX if there is no such node. */
static size_t find_node(const struct node_index *index, const char *name)
{
    const void *found =
        bsearch(&name, index->sorted, index->count, sizeof(index->sorted[0]), compare_names);
    if (!found)
        return SIZE_MAX;
    size_t offset = (size_t)((const char *)found - (const char *)index->sorted);
    return index->sorted[offset / sizeof(index->sorted[0])].index;
}

struct node_list {
    uint8_t items[RULESET_NODES_MAX + 1];
    size_t count;
};

/* Lists the nodes that a name, a group or a wildcard matches. */
static void list_nodes(const struct node_index *index, const char *name, struct node_list *list)
{
    const struct ruleset_members *group = ruleset_find_group(index->ruleset, name);
    size_t found = find_node(index, name);
    list->items[0] = (uint8_t)found;
    list->count = found != SIZE_MAX;
    for (size_t i = 0; group && i < group->nodes.count; i++)
        list->items[list->count++] = (uint8_t)find_node(index, group->nodes.items[i].text);
    for (size_t i = 0; *name == '*' && i < index->count; i++)
        if (!index->outside[i])
            list->items[list->count++] = (uint8_t)i;
}

/* --- names on links --- */

/* Lists the names of the rules on each directed link. A link without rules has NULL. */
struct link_names {
    const struct node_index *index;
    json_t **names; /* [from * count + to] */
};

static void add_name(const struct link_names *on, const char *from, const char *to,
                     const char *name)
{
    struct node_list sources, targets;
    list_nodes(on->index, from, &sources);
    list_nodes(on->index, to, &targets);
    for (size_t i = 0; i < sources.count; i++)
        for (size_t k = 0; k < targets.count; k++) {
            size_t f = sources.items[i], t = targets.items[k];
            json_t **names = &on->names[f * on->index->count + t];
            if (f == t)
                continue;
            if (!*names)
                *names = json_array();
            size_t count = json_array_size(*names);
            const char *last = json_string_value(json_array_get(*names, count - 1));
            if (!last || strcmp(last, name) != 0)
                json_array_append_new(*names, json_string(name));
        }
}

static struct link_names list_partitions(const struct ruleset *ruleset,
                                         const struct node_index *index)
{
    struct link_names on = {
        .index = index,
        .names = memory_allocate_zeroed(index->count * index->count + 1, sizeof(json_t *))};
    for (size_t i = 0; i < ruleset->partition_count; i++) {
        const struct ruleset_partition *partition = &ruleset->partitions[i];
        for (size_t l = 0; l < partition->link_count; l++)
            add_name(&on, partition->ends[partition->links[l].from],
                     partition->ends[partition->links[l].to], partition->name);
    }
    return on;
}

static struct link_names list_faults(const struct ruleset *ruleset, const struct node_index *index)
{
    struct link_names on = {
        .index = index,
        .names = memory_allocate_zeroed(index->count * index->count + 1, sizeof(json_t *))};
    for (size_t i = 0; i < ruleset->fault_count; i++) {
        const struct ruleset_fault *fault = &ruleset->faults[i];
        if (fault->route[0])
            continue;
        add_name(&on, fault->link.from, fault->link.to, fault->name);
        if (fault->both_ways)
            add_name(&on, fault->link.to, fault->link.from, fault->name);
    }
    return on;
}

static void free_names(struct link_names *on)
{
    for (size_t i = 0; i < on->index->count * on->index->count; i++)
        json_decref(on->names[i]);
    free(on->names);
}

/* Returns a new reference. */
static json_t *names_at(const struct link_names *on, size_t from, size_t to)
{
    json_t *names = on->names[from * on->index->count + to];
    return names ? json_incref(names) : json_array();
}

/* Returns a matrix, indexed by from * count + to, which the caller frees. */
static bool *find_cut_links(const struct ruleset *ruleset, const struct node_index *index)
{
    bool *cut = memory_allocate_zeroed(index->count * index->count, sizeof(*cut));
    for (size_t i = 0; i < ruleset->partition_count; i++) {
        const struct ruleset_partition *partition = &ruleset->partitions[i];
        struct node_list *nodes = memory_allocate_zeroed(partition->end_count, sizeof(*nodes));
        for (size_t k = 0; k < partition->end_count; k++)
            list_nodes(index, partition->ends[k], &nodes[k]);
        for (size_t l = 0; l < partition->link_count; l++) {
            const struct node_list *from = &nodes[partition->links[l].from];
            const struct node_list *to = &nodes[partition->links[l].to];
            for (size_t f = 0; f < from->count; f++)
                for (size_t t = 0; t < to->count; t++)
                    cut[from->items[f] * index->count + to->items[t]] =
                        from->items[f] != to->items[t];
        }
        free(nodes);
    }
    return cut;
}

/* A group without addresses only stands for its members, so its own links are not shown. */
static bool has_links(const struct ruleset *ruleset, size_t node)
{
    const struct ruleset_members *group = ruleset_find_group(ruleset, ruleset->nodes[node].name);
    return !group || group->ranges.count || strcmp(group->name, "world") == 0;
}

static size_t count_cut_links(const struct ruleset *ruleset)
{
    struct node_index index;
    size_t count = 0;
    index_nodes(&index, ruleset);
    bool *cut = find_cut_links(ruleset, &index);
    for (size_t i = 0; i < index.count * index.count; i++)
        count +=
            cut[i] && has_links(ruleset, i / index.count) && has_links(ruleset, i % index.count);
    free(cut);
    return count;
}

/* --- responses --- */

static json_t *count(uint64_t value)
{
    return json_integer((json_int_t)value);
}

static json_t *encode_dropped(const struct api_link_state *state)
{
    return json_pack("{s:o, s:o, s:o, s:o, s:o}", "cut", count(state->dropped_cut), "loss",
                     count(state->dropped_loss), "queue", count(state->dropped_queue), "reject",
                     count(state->dropped_reject), "discard", count(state->dropped_discard));
}

/* Takes ownership of `partitions` and `faults`. */
static json_t *encode_link(const struct api_call *call, const char *from, const char *to,
                           json_t *partitions, json_t *faults)
{
    char text[RULESET_LINK_TEXT_MAX];
    struct ruleset_link link = {0};
    struct api_link_state state = {0};
    const struct api_backend *backend = &call->api->backend;
    backend->link_state(backend->context, from, to, &state);
    memcpy(link.from, from, strlen(from));
    memcpy(link.to, to, strlen(to));
    return json_pack("{s:s, s:b, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "link",
                     ruleset_format_link(&link, false, text), "open",
                     json_array_size(partitions) == 0, "partitions", partitions, "faults", faults,
                     "units", count(state.units), "bytes", count(state.bytes), "dropped",
                     encode_dropped(&state), "held_bytes", count(state.held_bytes),
                     "held_connections", count(state.held_connections), "connections",
                     count(state.connections), "refused", count(state.refused), "significant",
                     count(state.significant));
}

/* Returns whether any counter of the link is above 0. */
static bool read_state(const struct api_call *call, const char *from, const char *to,
                       struct api_link_state *state)
{
    static const struct api_link_state unused;
    call->api->backend.link_state(call->api->backend.context, from, to, state);
    return memcmp(state, &unused, sizeof(unused)) != 0;
}

int api_list_links(struct api_call *call, struct error *error)
{
    const struct ruleset *ruleset = api_current(call);
    char node[API_SEGMENT_MAX], only[API_SEGMENT_MAX];
    bool limited, only_used;
    int code = api_get_query(call, "node", node, &limited, error);
    if (code < 0 || (code = api_get_query(call, "only", only, &only_used, error)) < 0)
        return code;
    if (only_used && strcmp(only, "used") != 0)
        return error_set_at(error, -EINVAL, "only", "expected only=used");
    if (limited && !ruleset_find_node(ruleset, node))
        return ruleset_no_such_node(ruleset, node, -ENOENT, "node", error);
    struct node_index index;
    struct api_status status = {0};
    index_nodes(&index, ruleset);
    call->api->backend.status(call->api->backend.context, &status);
    for (size_t i = 0; status.kubernetes && i < 3; i++)
        index.outside[find_node(&index, (const char *[]){"host", "peers", "world"}[i])] = true;
    struct link_names partitions = list_partitions(ruleset, &index);
    struct link_names faults = list_faults(ruleset, &index);
    json_t *links = json_array();
    for (size_t f = 0; f < ruleset->node_count; f++)
        for (size_t t = 0; t < ruleset->node_count; t++) {
            const char *from = ruleset->nodes[f].name, *to = ruleset->nodes[t].name;
            if (f == t || !has_links(ruleset, f) || !has_links(ruleset, t) ||
                (limited && !ruleset_end_covers(ruleset, node, from) &&
                 !ruleset_end_covers(ruleset, node, to)) ||
                (only_used && !read_state(call, from, to, &(struct api_link_state){0})))
                continue;
            json_array_append_new(links, encode_link(call, from, to, names_at(&partitions, f, t),
                                                     names_at(&faults, f, t)));
        }
    free_names(&partitions);
    free_names(&faults);
    call->result = json_pack("{s:o}", "links", links);
    return API_OK;
}

static void print_row(const char *from, const char *to, bool is_open,
                      const struct api_link_state *state, bool has_data, struct text *out)
{
    text_append(out, "[\"%s->%s\",%s,%" PRIu64 ",%" PRIu64 ",%" PRIu64 ",%" PRIu64 ",%" PRIu64,
                from, to, is_open ? "true" : "false", state->units, state->dropped_cut,
                state->held_bytes, state->held_connections, state->significant);
    if (has_data)
        text_append(out, ",%" PRIu64, state->data);
    text_append(out, "]");
}

/* A secret key keeps the numbers from revealing the data. */
static void print_kinds(const char *from, const char *to, const uint32_t *kinds, struct text *out)
{
    static uint64_t key;
    if (!kinds[0] || (!key && getrandom(&key, sizeof(key), 0) < 0))
        return;
    text_append(out, "%s\"%s->%s\":[", out->length ? "," : "", from, to);
    for (size_t i = 0; i < API_KINDS_MAX && kinds[i]; i++)
        text_append(out, "%s[%u,%u]", i ? "," : "", (uint16_t)random_key_fold(key, kinds[i] >> 16),
                    (uint16_t)random_key_fold(key, kinds[i]));
    text_append(out, "]");
}

/* The rows are printed directly, because node names never need escaping. */
int api_summarize_links(struct api_call *call, struct error *error)
{
    const struct ruleset *ruleset = api_current(call);
    struct node_index index;
    size_t rows = 0;
    struct text kinds = {0};
    char only[API_SEGMENT_MAX];
    bool limited;
    int code = api_get_query(call, "only", only, &limited, error);
    if (code < 0)
        return code;
    bool counts_drops = limited && strcmp(only, "blocked") == 0;
    bool has_data = limited && strcmp(only, "data") == 0;
    if (limited && !counts_drops && !has_data && strcmp(only, "held") != 0)
        return error_set_at(error, -EINVAL, "only",
                            "expected only=held, only=blocked or only=data");
    index_nodes(&index, ruleset);
    bool *cut = find_cut_links(ruleset, &index);
    text_append(&call->text, "{\"links\":[");
    for (size_t f = 0; f < index.count; f++)
        for (size_t t = 0; t < index.count; t++) {
            const char *from = ruleset->nodes[f].name, *to = ruleset->nodes[t].name;
            struct api_link_state state = {0};
            if (f == t || !read_state(call, from, to, &state))
                continue;
            if (has_data ? !state.data
                         : limited && !state.held_bytes && !state.held_connections &&
                               !(counts_drops && state.dropped_cut))
                continue;
            text_append_bytes(&call->text, ",", rows++ > 0);
            print_row(from, to, !cut[f * index.count + t], &state, has_data, &call->text);
            if (has_data)
                print_kinds(from, to, state.kinds, &kinds);
        }
    text_append(&call->text, "]");
    if (kinds.length)
        text_append(&call->text, ",\"kinds\":{%s}", text_get(&kinds));
    text_append(&call->text, "}");
    text_free(&kinds);
    free(cut);
    return API_OK;
}

json_t *api_cut_mechanism(const struct api_status *status)
{
    json_t *cut = json_pack("{s:o, s:o, s:b}", "tcp", api_json_text(status->cut_tcp), "udp",
                            api_json_text(status->cut_udp), "tcp_stalls", status->cut_tcp_stalls);
    if (status->cut_lab)
        json_object_set_new(cut, "lab", api_json_text(status->cut_lab));
    if (status->cut_adopted)
        json_object_set_new(cut, "adopted", api_json_text(status->cut_adopted));
    return cut;
}

static json_t *encode_mechanisms(const struct api_status *status)
{
    return json_pack("{s:o, s:{s:b, s:b}, s:{s:o, s:o}}", "cut", api_cut_mechanism(status), "loss",
                     "tcp", status->loss_tcp, "udp", 1, "clock", "library",
                     api_json_text(status->clock_library), "directory",
                     api_json_text(status->clock_directory));
}

static void append_ending(json_t *ending, const char *kind, const char *name,
                          const struct ruleset_span *span)
{
    if (span->for_ns)
        json_array_append_new(ending, json_pack("{s:s, s:s, s:o}", "kind", kind, "name", name,
                                                "left_ns", count(wire_span_left_ns(span))));
}

/* Lists the partitions and faults that have a duration. */
static json_t *encode_ending(const struct ruleset *ruleset)
{
    json_t *ending = json_array();
    for (size_t i = 0; i < ruleset->partition_count; i++)
        append_ending(ending, "partition", ruleset->partitions[i].name,
                      &ruleset->partitions[i].span);
    for (size_t i = 0; i < ruleset->fault_count; i++)
        append_ending(ending, "fault", ruleset->faults[i].name, &ruleset->faults[i].span);
    return ending;
}

int api_get_status(struct api_call *call, struct error *error)
{
    const struct ruleset *ruleset = api_current(call);
    const struct api_backend *backend = &call->api->backend;
    struct api_status status = {0};
    json_t *partitions = json_array();
    (void)error;
    backend->status(backend->context, &status);
    for (size_t i = 0; i < ruleset->partition_count; i++)
        json_array_append_new(partitions, json_string(ruleset->partitions[i].name));
    call->result =
        json_pack("{s:s, s:s, s:i, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "program", "severd",
                  "program_version", SEVER_VERSION, "pid", (int)getpid(), "uptime_ns",
                  count(status.uptime_ns), "ruleset_version", count(ruleset->version), "workers",
                  count(status.workers), "nodes", count(ruleset->node_count), "routes",
                  count(ruleset->route_count), "partitions", partitions, "faults",
                  count(ruleset->fault_count), "cut_links", count(count_cut_links(ruleset)));
    json_object_set_new(call->result, "ending", encode_ending(ruleset));
    json_object_set_new(call->result, "connections",
                        json_pack("{s:o, s:o, s:o*}", "open", count(status.connections_open),
                                  "total", count(status.connections_total), "limit_reached",
                                  status.limit_reached ? count(status.limit_reached) : NULL));
    json_object_set_new(call->result, "sessions",
                        json_pack("{s:o, s:o}", "open", count(status.sessions_open), "total",
                                  count(status.sessions_total)));
    if (status.cut_lab)
        json_object_set_new(call->result, "lab",
                            json_pack("{s:o}", "nodes", count(status.lab_nodes)));
    if (api_is_read_only(call))
        json_object_set_new(call->result, "read_only", json_true());
    if (status.kubernetes)
        json_object_set(call->result, "kubernetes", status.kubernetes);
    json_object_set_new(call->result, "buffer_bytes", count(status.buffer_bytes));
    json_object_set_new(call->result, "mechanisms", encode_mechanisms(&status));
    json_object_set_new(call->result, "timer_lateness_ns",
                        json_pack("{s:o, s:o, s:o, s:o}", "count", count(status.lateness_count),
                                  "p50", count(status.lateness_p50_ns), "p99",
                                  count(status.lateness_p99_ns), "p999",
                                  count(status.lateness_p999_ns)));
    return API_OK;
}
