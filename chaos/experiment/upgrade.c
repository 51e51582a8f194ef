#include "chaos/experiment/upgrade.h"

#include <string.h>

#include "chaos/experiment/format.h"

static const struct retired_key {
    const char *section; /* This is NULL at the top level. */
    const char *name;
    const char *harmless; /* This value asks for today's rule. If it is NULL, every value does. */
} retired_keys[] = {
    {NULL, "always_probe_ports", "false"}, {"audit", "read_back", "true"},
    {"cluster", "disk_model", "2"},        {"cluster", "silent_power_off", "true"},
    {"virtual", "original", NULL},
};

/* Returns the index of the key among the items of the map, which must have it. */
static size_t find_key(const struct document_node *map, const char *key)
{
    size_t index = 0;
    while (index < map->count && strcmp(map->items[index]->text, key) != 0)
        index += 2;
    return index;
}

static void remove_key(struct document_node *root, const struct retired_key *key,
                       struct upgrade *upgrade)
{
    struct document_node *map = root;
    if (key->section && !document_get(root, key->section))
        return;
    if (key->section)
        map = root->items[find_key(root, key->section) + 1];
    const struct document_node *value = document_get(map, key->name);
    if (!value)
        return;
    if (key->harmless && strcmp(value->text ?: "", key->harmless) != 0)
        upgrade->ignored_key = key->name;
    size_t index = find_key(map, key->name);
    map->count -= 2;
    for (size_t i = index; i < map->count; i++)
        map->items[i] = map->items[i + 2];
}

/* The user may have added comments or keys above the header. */
static bool has_line(const char *text, size_t length, const char *start)
{
    const char *found = length ? memmem(text, length, start, strlen(start)) : NULL;
    return found && (found == text || found[-1] == '\n');
}

static bool is_replay(const struct document_node *root, const char *text, size_t length)
{
    const struct document_node *virtual = document_get(root, "virtual");
    const struct document_node *record = virtual ? document_get(virtual, "record") : NULL;
    return (record && record->count) || has_line(text, length, FORMAT_SHRUNK_HEADER) ||
           has_line(text, length, FORMAT_REPLAY_HEADER) ||
           has_line(text, length, FORMAT_VIRTUAL_HEADER);
}

void upgrade_document(struct document *document, const char *text, size_t length,
                      struct upgrade *upgrade)
{
    struct document_node *root = document->root;
    if (!root)
        return;
    for (size_t i = 0; i < sizeof(retired_keys) / sizeof(retired_keys[0]); i++)
        remove_key(root, &retired_keys[i], upgrade);
    upgrade->is_unversioned_replay = !document_get(root, "format") && is_replay(root, text, length);
}
