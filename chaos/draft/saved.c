#include "chaos/draft/saved.h"

#include <string.h>

#include "chaos/draft/yaml.h"
#include "chaos/try/checks/list.h"
#include "proxy/base/json_text.h"
#include "proxy/base/units.h"

/* The user's own experiment may have named some already. */
static void add_dependencies(const struct cluster_facts *facts, node_set nodes, json_t *cluster)
{
    json_t *own = json_object_get(cluster, "may_exit_without");
    if (!nodes)
        return;
    json_t *names = json_is_array(own) ? json_incref(own) : json_pack("[O*]", own);
    for (size_t i = 0; i < json_array_size(names); i++)
        for (size_t k = 0; k < facts->node_count; k++)
            if (strcmp(json_text(json_array_get(names, i)), facts->nodes[k].name) == 0)
                node_set_put(&nodes, k, false);
    for (; nodes; nodes &= nodes - 1)
        json_array_append_new(names, json_string(facts->nodes[node_set_first(nodes)].name));
    json_object_set_new(cluster, "may_exit_without", names);
}

/* The writers keep a third of their rate. */
static void add_readers(json_t *workload)
{
    enum { READERS_PER_CLIENT = 5, RATE_FACTOR = 2, READERS_MAX = 48 };
    const char *kind = json_text_at(workload, "kind");
    json_int_t clients = json_integer_value(json_object_get(workload, "clients"));
    json_int_t rate = json_integer_value(json_object_get(workload, "rate"));
    if (!checks_find_workload(kind)->gains_readers || !clients || !rate ||
        json_object_get(workload, "readers"))
        return;
    json_int_t readers = READERS_PER_CLIENT * clients;
    json_object_set_new(workload, "readers",
                        json_integer(readers < READERS_MAX ? readers : READERS_MAX));
    json_object_set_new(workload, "rate", json_integer(RATE_FACTOR * rate));
}

static void append_sections(const struct cluster_facts *facts, const struct try_file *file,
                            struct text *out)
{
    json_t *sections = json_deep_copy(facts->sections);
    json_t *cluster = json_object_get(sections, "cluster");
    json_t *data = file->timeline.has_own_disks ? facts->own_data : facts->data;
    json_t *paths = file->is_portable ? facts->paths : facts->absolute_paths;
    json_object_set_new(cluster, "rehearse", json_true());
    if (file->timeline.loses_power && data)
        json_object_set(cluster, "data", data);
    if (file->timeline.loses_power) /* The cluster was set up long before a real power loss. */
        json_object_set_new(cluster, "synced_start", json_true());
    if (file->timeline.runs_scripts)
        json_object_set_new(cluster, "restarts", json_string("script"));
    add_dependencies(facts, file->timeline.dependencies, cluster);
    if (file->timeline.needs_readers)
        add_readers(json_object_get(sections, "workload"));
    if (paths)
        json_object_set(sections, "paths", paths);
    if (!file->nemesis && !json_object_get(sections, "audit"))
        json_object_set_new(sections, "audit", json_object());
    if (json_object_get(sections, "audit"))
        json_object_set_new(json_object_get(sections, "audit"), "each_fault",
                            json_boolean(!file->nemesis));
    if (expectations_demand_convergence(&file->basis) &&
        !json_object_get(json_object_get(sections, "audit"), "replicated"))
        json_object_set_new(json_object_get(sections, "audit"), "replicated", json_true());
    draft_yaml_append_entries(sections, 0, out);
    json_decref(sections);
}

void draft_append_try_file(const struct cluster_facts *facts, const struct try_file *file,
                           struct text *out)
{
    char duration[UNITS_TEXT_MAX];
    text_append(out, "# %s\nformat: %d\nname: %s\n", file->comment, EXPERIMENT_FORMAT, file->name);
    append_sections(facts, file, out);
    if (file->nemesis)
        text_append(out, "nemesis: %s\n", file->nemesis);
    else
        text_append(out, "duration: %s\ntimeline:\n%s",
                    units_format_duration(file->timeline.next_ns, duration),
                    text_get(&file->timeline.steps));
    draft_yaml_append_phrases("expect", expectations_for_table(&file->basis), out);
    draft_append_known_failures(expectations_list_known(&file->basis), out);
}

void draft_append_known_failures(json_t *known, struct text *out)
{
    if (json_array_size(known))
        text_append(
            out, "# These failures are known. Remove each line once you have fixed its cause.\n");
    draft_yaml_append_phrases("expected", known, out);
}
