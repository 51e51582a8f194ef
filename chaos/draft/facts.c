#include "chaos/draft/facts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/units.h"

#define PLAIN_BYTES offsetof(struct cluster_facts, sections) /* These contain no pointer. */

void facts_set_text(char field[FACT_TEXT_MAX], const char *text)
{
    snprintf(field, FACT_TEXT_MAX, "%s", text ?: "");
}

json_t *facts_find_key(const struct cluster_facts *facts, const char *section, const char *key)
{
    return json_object_get(json_object_get(facts->sections, section), key);
}

void facts_avoid_ports(struct cluster_facts *facts, const uint16_t *ports, size_t count)
{
    if (!count)
        return;
    json_t *list = json_array();
    for (size_t i = 0; i < count; i++)
        json_array_append_new(list, json_integer(ports[i]));
    json_object_set_new(facts_find_key(facts, "cluster", "client"), "avoid_ports", list);
}

void facts_set_settle(struct cluster_facts *facts, uint64_t settle_ns)
{
    char duration[UNITS_TEXT_MAX];
    if (!json_object_get(facts->sections, "audit"))
        json_object_set_new(facts->sections, "audit", json_object());
    json_object_set_new(json_object_get(facts->sections, "audit"), "settle",
                        json_string(units_format_duration(settle_ns, duration)));
}

void facts_use_primary(struct cluster_facts *facts, const char *primary)
{
    json_t *others = facts_find_key(facts, "cluster", "without_clients");
    for (size_t i = 0; i < facts->node_count; i++)
        if (strcmp(facts->nodes[i].name, primary) == 0)
            facts->nodes[i].gets_requests = facts->nodes[i].votes = true;
    json_object_del(others, primary);
    if (!json_object_size(others))
        json_object_del(json_object_get(facts->sections, "cluster"), "without_clients");
}

void facts_pack(const struct cluster_facts *facts, struct text *out)
{
    json_t *parts =
        json_pack("{s:O*, s:O*, s:O*, s:O*, s:O*, s:O*}", "sections", facts->sections, "own_data",
                  facts->own_data, "data", facts->data, "paths", facts->paths, "absolute_paths",
                  facts->absolute_paths, "warnings", facts->warnings);
    char *text = memory_must(json_dumps(parts, JSON_COMPACT));
    text_append_bytes(out, facts, PLAIN_BYTES);
    text_append(out, "%s", text);
    free(text);
    json_decref(parts);
}

bool facts_unpack(const char *bytes, size_t length, struct cluster_facts *facts)
{
    if (length < PLAIN_BYTES)
        return false;
    json_t *parts = json_loadb(bytes + PLAIN_BYTES, length - PLAIN_BYTES, 0, NULL);
    if (!parts)
        return false;
    memcpy(facts, bytes, PLAIN_BYTES);
    facts->sections = json_incref(json_object_get(parts, "sections"));
    facts->data = json_incref(json_object_get(parts, "data"));
    facts->own_data = json_incref(json_object_get(parts, "own_data"));
    facts->paths = json_incref(json_object_get(parts, "paths"));
    facts->absolute_paths = json_incref(json_object_get(parts, "absolute_paths"));
    facts->warnings = json_incref(json_object_get(parts, "warnings"));
    json_decref(parts);
    return true;
}

void facts_free(struct cluster_facts *facts)
{
    json_decref(facts->sections);
    json_decref(facts->data);
    json_decref(facts->own_data);
    json_decref(facts->paths);
    json_decref(facts->absolute_paths);
    json_decref(facts->warnings);
    memset(facts, 0, sizeof(*facts));
}
