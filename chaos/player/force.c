/* What is in force, and whether it shows. */
#include <stdlib.h>
#include <string.h>

#include "chaos/player/nemesis_internal.h"
#include "proxy/base/monotonic.h"

/* Index of a node by name, -1 when it is not a member. */
static int find_node(const struct nemesis *nemesis, const char *name)
{
    for (size_t i = 0; i < nemesis->state.count; i++) {
        if (strcmp(cluster_node_name(nemesis->setup.lab, i), name) == 0)
            return (int)i;
    }
    return -1;
}

void nemesis_set_proof(struct nemesis *nemesis, size_t index, enum nemesis_proof proof,
                       const char *evidence)
{
    struct nemesis_record *record = &nemesis->records[index];
    bool news = record->proof != proof;
    record->proof = proof;
    if (proof == NEMESIS_PROVED && news)
        record->proved_ns = monotonic_now_ns();
    if (evidence) {
        free(record->evidence);
        record->evidence = memory_copy_text(evidence);
    }
    if (news && proof >= NEMESIS_PROVED && record->done_ns && nemesis->setup.events.on_proof)
        nemesis->setup.events.on_proof(nemesis->setup.events.context, record);
}

/* A link is open only while no partition holds it. */
static void work_out_cuts(struct nemesis *nemesis)
{
    struct periods_state *state = &nemesis->state;
    memset(state->cut, 0, sizeof(state->cut));
    state->faults = 0;
    for (size_t i = 0; i < nemesis->active_count; i++) {
        const struct active *active = &nemesis->actives[i];
        bool parts = false; /* members; a cut to the outside makes no sides, and is a fault */
        for (size_t k = 0; k < active->link_count; k++) {
            struct ruleset_link link;
            bool both_ways;
            if (ruleset_parse_link(active->links[k].link, &link, &both_ways, NULL) < 0)
                continue;
            int from = find_node(nemesis, link.from);
            int to = find_node(nemesis, link.to);
            if (from >= 0 && to >= 0)
                parts = state->cut[(size_t)from * state->count + (size_t)to] = true;
        }
        state->faults += !parts;
    }
}

void nemesis_state_changed(struct nemesis *nemesis, uint64_t at_ns)
{
    work_out_cuts(nemesis);
    periods_change(&nemesis->periods, at_ns, &nemesis->state);
    for (size_t i = 0; i < nemesis->state.count; i++) {
        if (nemesis->side[i] == CHECK_SIDE_MINORITY)
            nemesis->minority_ns[i] = monotonic_now_ns();
    }
    periods_state_sides(&nemesis->state, nemesis->side);
    for (size_t i = 0; i < nemesis->state.count; i++)
        nemesis->state.quit[i] &= nemesis->side[i] == CHECK_SIDE_MINORITY;
}

static bool matches(const struct active *active, enum active_kind kind, const char *name)
{
    return active->kind == kind && (!name || !*name || strcmp(active->name, name) == 0);
}

void nemesis_forget(struct nemesis *nemesis, enum active_kind kind, const char *name,
                    uint64_t at_ns)
{
    size_t kept = 0;
    for (size_t i = 0; i < nemesis->active_count; i++) {
        if (matches(&nemesis->actives[i], kind, name))
            free(nemesis->actives[i].links);
        else
            nemesis->actives[kept++] = nemesis->actives[i];
    }
    nemesis->active_count = kept;
    nemesis_state_changed(nemesis, at_ns);
}

/* ---- proof ----------------------------------------------------------------------------------- */

static int look_at_partition(struct nemesis *nemesis, struct active *active, json_t *links,
                             bool final)
{
    struct text evidence = {0};
    proof_read_links(links, active->links, active->link_count, false);
    bool effective = proof_count_effective(active->links, active->link_count) > 0;
    if (effective || final) {
        proof_describe_links(active->links, active->link_count, &evidence);
        nemesis_set_proof(nemesis, active->record, effective ? NEMESIS_PROVED : NEMESIS_UNPROVED,
                          text_get(&evidence));
    }
    text_free(&evidence);
    return 0;
}

/* Returns what severd counts for a fault. On routes, only loss acts on packets. */
static const char *unit_name(const struct nemesis *nemesis, const struct active *active, bool one)
{
    bool streams = nemesis->setup.experiment->cluster.network == EXPERIMENT_ROUTES &&
                   nemesis->records[active->record].step->fault.type != RULESET_LOSS;
    if (one)
        return streams ? "chunk or connection" : "packet";
    return streams ? "chunks or connections" : "packets";
}

static int look_at_fault(struct nemesis *nemesis, struct active *active, bool final,
                         struct error *error)
{
    json_t *fault = NULL;
    json_int_t touched = 0;
    struct text evidence = {0};
    for (size_t i = 0; i < active->fault_count; i++) {
        char path[512] = "/v1/faults/", name[RULESET_FAULT_NAME_MAX];
        wire_path_append(path, sizeof(path), select_fault_name(active->name, i, name));
        json_decref(fault);
        fault = NULL;
        int code = wire_client_request(cluster_client(nemesis->setup.lab), "GET", path, NULL,
                                       &fault, error);
        if (code < 0)
            return code;
        touched += json_integer_value(json_object_get(fault, "touched"));
    }
    const char *applied = json_string_value(json_object_get(fault, "applied"));
    text_append(&evidence, "affected %lld %s; the fault applies to %s", (long long)touched,
                unit_name(nemesis, active, touched == 1), applied ? applied : "?");
    if (touched > 0 || final)
        nemesis_set_proof(nemesis, active->record, touched > 0 ? NEMESIS_PROVED : NEMESIS_UNPROVED,
                          text_get(&evidence));
    text_free(&evidence);
    json_decref(fault);
    return 0;
}

int nemesis_look_for_proof(struct nemesis *nemesis, bool final, enum active_kind kind,
                           const char *name, struct error *error)
{
    json_t *links = NULL;
    int code = 0;
    for (size_t i = 0; code == 0 && i < nemesis->active_count; i++) {
        struct active *active = &nemesis->actives[i];
        bool pending = nemesis->records[active->record].proof == NEMESIS_PENDING;
        if (final ? !matches(active, kind, name) : !pending)
            continue;
        if (active->kind == ACTIVE_FAULT) {
            code = look_at_fault(nemesis, active, final, error);
            continue;
        }
        if (!links)
            code = wire_client_request(cluster_client(nemesis->setup.lab), "GET", "/v1/links", NULL,
                                       &links, error);
        if (code == 0)
            code = look_at_partition(nemesis, active, links, final);
    }
    json_decref(links);
    return code;
}
