/* The tree needs no YAML library, so the simulator's web UI can build one without a text. */
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/document.h"
#include "proxy/base/array.h"
#include "proxy/base/text.h"

struct document_node *document_add(struct document *document, enum document_kind kind)
{
    struct document_node *node = memory_allocate_zeroed(1, sizeof(*node));
    ARRAY_PUSH(document->nodes, document->node_count, document->node_capacity, node);
    node->kind = kind;
    return node;
}

struct document_node *document_add_at(struct document *document, enum document_kind kind,
                                      const struct document_node *place)
{
    struct document_node *node = document_add(document, kind);
    node->file = place->file;
    node->service = place->service;
    node->line = place->line;
    node->column = place->column;
    return node;
}

void document_append(struct document_node *parent, struct document_node *node)
{
    ARRAY_APPEND(parent->items, parent->count, node);
}

void document_free(struct document *document)
{
    for (size_t i = 0; i < document->node_count; i++) {
        free(document->nodes[i]->text);
        free(document->nodes[i]->items);
        free(document->nodes[i]);
    }
    free(document->nodes);
    *document = (struct document){0};
}

const struct document_node *document_get(const struct document_node *map, const char *key)
{
    for (size_t i = 0; map->kind == DOCUMENT_MAP && i < map->count; i += 2)
        if (strcmp(map->items[i]->text, key) == 0)
            return map->items[i + 1];
    return NULL;
}
