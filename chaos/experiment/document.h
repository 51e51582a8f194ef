/* A document is a YAML tree in which every value knows its position. Unlike libfyaml's document, it
 * is built from the event stream with limits on depth and on the number of values, including
 * aliases, so a small text can't expand into a huge tree ("billion laughs"). Merge keys ("<<:
 * *defaults") are resolved while the tree is built, so readers never see them. */
#ifndef SEVER_CHAOS_EXPERIMENT_DOCUMENT_H
#define SEVER_CHAOS_EXPERIMENT_DOCUMENT_H

#include <stdbool.h>
#include <stddef.h>

#include "proxy/base/error.h"

enum {
    DOCUMENT_DEPTH_MAX = 16,     /* the nesting depth of lists and maps */
    DOCUMENT_VALUES_MAX = 65536, /* the number of values after expanding aliases */
    DOCUMENT_MAP_MAX = 256,      /* entries of one map */
    DOCUMENT_ANCHORS_MAX = 256,
};

enum document_kind { DOCUMENT_SCALAR, DOCUMENT_LIST, DOCUMENT_MAP };

struct document_node {
    enum document_kind kind;
    unsigned line, column; /* Both start at 1, and columns count characters. */
    const char *file;      /* The value comes from this system file, or it is NULL. */
    const char *service;   /* The value was made for this node of a Compose file, or it is NULL. */
    char *text;            /* a scalar's text, which contains no NUL; otherwise NULL */
    bool empty;            /* The scalar is omitted (`key:`), or is an unquoted ~ or null. */
    bool merges;           /* The scalar is the unquoted merge key, "<<". */
    /* A list holds its values. A map holds unique scalar keys and their values alternately, and
     * `count` includes both. Aliases share their target node, so nodes must not be modified. */
    struct document_node **items;
    size_t count;
    size_t weight, height; /* the subtree's number of values, and its nesting depth */
    bool open;             /* It is still being parsed. */
};

struct document {
    struct document_node *root; /* NULL when the text holds no value */
    struct document_node **nodes;
    size_t node_count, node_capacity;
};

/* Parses `length` bytes. On failure, returns -EINVAL with the location "file:line:column", and
 * leaves *document empty. */
[[nodiscard]]
int document_parse(const char *text, size_t length, const char *file, struct document *document,
                   struct error *error);
void document_free(struct document *document);

/* document_add creates a value that the document owns. document_append puts it in a list or map. */
struct document_node *document_add(struct document *document, enum document_kind kind);
void document_append(struct document_node *parent, struct document_node *node);

/* Works like document_add. An error about the new value names the same location as one about
 * `place`. */
struct document_node *document_add_at(struct document *document, enum document_kind kind,
                                      const struct document_node *place);

/* Returns the value of `key`, or NULL if it is missing or `map` is not a map. */
const struct document_node *document_get(const struct document_node *map, const char *key);

#endif
