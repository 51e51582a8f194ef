/* The text must be UTF-8 without control characters, because libfyaml stops silently at bytes that
 * it does not know. Its events are then folded into a tree. A stack holds the open lists and maps,
 * each new value is attached to the top one, and a map takes keys and values alternately. Every
 * value records its weight (the number of values in it) and height, and an alias adds its target's
 * weight to everything that contains it. The limits therefore apply to the tree as a reader walks
 * it, although an alias shares its target and takes no memory. */
#include "chaos/experiment/document.h"

#include <errno.h>
#include <libfyaml.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/text.h"
#include "proxy/base/utf8.h"

struct anchor {
    char *name;
    struct document_node *node;
};

struct builder {
    struct document *document;
    const char *file;
    struct error *error;
    struct document_node *stack[DOCUMENT_DEPTH_MAX];
    size_t depth;
    struct anchor anchors[DOCUMENT_ANCHORS_MAX];
    size_t anchor_count;
    bool ended; /* the first document is over */
};

static int __attribute__((format(printf, 4, 5))) refuse(struct builder *builder, unsigned line,
                                                        unsigned column, const char *format, ...)
{
    struct text place = {0}, message = {0};
    va_list args;
    va_start(args, format);
    text_append_va(&message, format, args);
    va_end(args);
    text_append(&place, "%s:%u:%u", builder->file, line, column);
    error_set_at(builder->error, -EINVAL, text_get(&place), "%s", text_get(&message));
    text_free(&place);
    text_free(&message);
    return -EINVAL;
}

static int check_characters(struct builder *builder, const char *text, size_t length)
{
    unsigned line = 1, column = 1;
    for (size_t i = 0; i < length;) {
        const unsigned char *p = (const unsigned char *)text + i;
        uint32_t code;
        size_t width = utf8_decode(text + i, length - i, &code);
        if (width == 0)
            return refuse(builder, line, column,
                          "byte 0x%02x is not valid UTF-8: save the file as UTF-8", *p);
        if (*p == 0x7f || (*p < 0x20 && *p != '\n' && *p != '\r' && *p != '\t'))
            return refuse(builder, line, column,
                          "control character 0x%02x is not allowed: remove it, or write an escape "
                          "sequence in double quotes",
                          *p);
        column = *p == '\n' ? 1 : column + 1;
        line += *p == '\n';
        i += width;
    }
    return 0;
}

static struct document_node *new_node(struct builder *builder, enum document_kind kind,
                                      const struct fy_mark *mark, unsigned back)
{
    struct document_node *node = document_add(builder->document, kind);
    node->weight = 1;
    node->height = kind == DOCUMENT_SCALAR ? 0 : 1;
    node->open = kind != DOCUMENT_SCALAR;
    const struct document_node *parent = builder->depth ? builder->stack[builder->depth - 1] : NULL;
    if (mark) {
        node->line = (unsigned)mark->line + 1;
        node->column = (unsigned)mark->column + 1 - back;
    } else if (parent) { /* An omitted value gets the position of its key. */
        const struct document_node *near =
            parent->count ? parent->items[parent->count - 1] : parent;
        node->line = near->line;
        node->column = near->column;
    } else {
        node->line = node->column = 1;
    }
    return node;
}

static int check_key(struct builder *builder, const struct document_node *map,
                     const struct document_node *key)
{
    if (key->kind != DOCUMENT_SCALAR)
        return refuse(builder, key->line, key->column, "a key must be a word, not a list or map");
    if (map->count >= (size_t)2 * DOCUMENT_MAP_MAX)
        return refuse(builder, key->line, key->column, "this map has more than %d keys",
                      DOCUMENT_MAP_MAX);
    for (size_t i = 0; i < map->count; i += 2)
        if (strcmp(map->items[i]->text, key->text) == 0)
            return refuse(builder, key->line, key->column,
                          "duplicate key '%.60s' (first on line %u): keep one of them", key->text,
                          map->items[i]->line);
    return 0;
}

/* Attaches a value or an alias's target to the open list or map. Errors use `line` and `column`. */
static int attach(struct builder *builder, struct document_node *node, unsigned line,
                  unsigned column)
{
    if (builder->depth + node->height > DOCUMENT_DEPTH_MAX)
        return refuse(builder, line, column, "lists and maps are nested more than %d levels deep",
                      DOCUMENT_DEPTH_MAX);
    if (builder->depth == 0) {
        builder->document->root = node;
        return 0;
    }
    struct document_node *parent = builder->stack[builder->depth - 1];
    if (parent->kind == DOCUMENT_MAP && parent->count % 2 == 0) {
        int result = check_key(builder, parent, node);
        if (result)
            return result;
    }
    document_append(parent, node);
    for (size_t i = 0; i < builder->depth; i++) {
        struct document_node *outer = builder->stack[i];
        size_t height = builder->depth - i + node->height;
        outer->weight += node->weight;
        outer->height = outer->height > height ? outer->height : height;
    }
    if (builder->stack[0]->weight > DOCUMENT_VALUES_MAX)
        return refuse(builder, line, column,
                      "the file has more than %d values after its aliases are expanded",
                      DOCUMENT_VALUES_MAX);
    return 0;
}

static int add_anchor(struct builder *builder, struct fy_token *token, struct document_node *node)
{
    if (!token)
        return 0;
    size_t length = 0;
    const char *name = fy_token_get_text(token, &length);
    if (builder->anchor_count == DOCUMENT_ANCHORS_MAX)
        return refuse(builder, node->line, node->column, "the file has more than %d anchors",
                      DOCUMENT_ANCHORS_MAX);
    struct text copy = {0};
    text_append_bytes(&copy, name ? name : "", name ? length : 0);
    builder->anchors[builder->anchor_count++] = (struct anchor){copy.data, node};
    return 0;
}

static int refuse_tag(struct builder *builder, struct fy_token *tag,
                      const struct document_node *node)
{
    return tag ? refuse(builder, node->line, node->column,
                        "tags such as !!str are not supported: write the plain value")
               : 0;
}

static int on_alias(struct builder *builder, const struct fy_event *event)
{
    const struct fy_mark *mark = fy_token_start_mark(event->alias.anchor);
    unsigned line = mark ? (unsigned)mark->line + 1 : 1;
    unsigned column = mark ? (unsigned)mark->column : 1; /* the mark is after the '*' */
    size_t length = 0;
    const char *name = fy_token_get_text(event->alias.anchor, &length);
    for (size_t i = builder->anchor_count; name && i-- > 0;) {
        const struct anchor *anchor = &builder->anchors[i];
        if (strlen(anchor->name) != length || memcmp(anchor->name, name, length) != 0)
            continue;
        if (anchor->node->open)
            return refuse(builder, line, column,
                          "the alias *%s is inside the value that it refers to", anchor->name);
        return attach(builder, anchor->node, line, column);
    }
    return refuse(builder, line, column, "there is no anchor &%.*s before this alias",
                  (int)(length < 60 ? length : 60), name ? name : "");
}

static int on_scalar(struct builder *builder, const struct fy_event *event)
{
    struct fy_token *token = event->scalar.value;
    enum fy_scalar_style style = token ? fy_token_scalar_style(token) : FYSS_PLAIN;
    bool quoted = style == FYSS_SINGLE_QUOTED || style == FYSS_DOUBLE_QUOTED;
    size_t length = 0;
    const char *content = token ? fy_token_get_text(token, &length) : NULL;
    /* libfyaml 0.8 gives a position even to an omitted value. */
    bool written = length > 0 || style != FYSS_PLAIN;
    struct document_node *node =
        new_node(builder, DOCUMENT_SCALAR, written ? fy_token_start_mark(token) : NULL, quoted);
    struct text copy = {0};
    text_append_bytes(&copy, content ? content : "", content ? length : 0);
    node->text = copy.data;
    node->empty = style == FYSS_PLAIN &&
                  (length == 0 || strcmp(copy.data, "~") == 0 || strcmp(copy.data, "null") == 0);
    node->merges = style == FYSS_PLAIN && strcmp(copy.data, "<<") == 0;
    if (strlen(node->text) != length)
        return refuse(builder, node->line, node->column, "a string can't contain a NUL character");
    int result = refuse_tag(builder, event->scalar.tag, node);
    if (!result)
        result = attach(builder, node, node->line, node->column);
    return result ? result : add_anchor(builder, event->scalar.anchor, node);
}

static int on_start(struct builder *builder, const struct fy_event *event)
{
    bool list = event->type == FYET_SEQUENCE_START;
    struct fy_token *start =
        list ? event->sequence_start.sequence_start : event->mapping_start.mapping_start;
    struct document_node *node = new_node(builder, list ? DOCUMENT_LIST : DOCUMENT_MAP,
                                          start ? fy_token_start_mark(start) : NULL, 0);
    int result =
        refuse_tag(builder, list ? event->sequence_start.tag : event->mapping_start.tag, node);
    if (!result)
        result = attach(builder, node, node->line, node->column);
    if (!result)
        result = add_anchor(
            builder, list ? event->sequence_start.anchor : event->mapping_start.anchor, node);
    if (!result)
        builder->stack[builder->depth++] = node; /* attach has checked the depth */
    return result;
}

/* Adds the entries of `source` whose keys the map does not have yet. */
static int merge_map(struct builder *builder, struct document_node *map,
                     const struct document_node *key, const struct document_node *source)
{
    if (source->kind != DOCUMENT_MAP)
        return refuse(builder, key->line, key->column,
                      "the merge key '<<' needs a map or a list of maps, as in <<: *defaults");
    for (size_t i = 0; i < source->count; i += 2) {
        if (document_get(map, source->items[i]->text))
            continue;
        int result = check_key(builder, map, source->items[i]);
        if (result)
            return result;
        document_append(map, source->items[i]);
        document_append(map, source->items[i + 1]);
    }
    return 0;
}

/* Replaces the merge key of a complete map (https://yaml.org/type/merge.html). The map's own keys
 * take precedence, and then the earlier maps of a list. */
static int resolve_merge(struct builder *builder, struct document_node *map)
{
    size_t at = 0;
    while (at < map->count && !map->items[at]->merges)
        at += 2;
    if (at + 1 >= map->count)
        return 0;
    const struct document_node *key = map->items[at], *value = map->items[at + 1];
    map->count -= 2;
    memmove(&map->items[at], &map->items[at + 2], (map->count - at) * sizeof(map->items[0]));
    if (value->kind != DOCUMENT_LIST)
        return merge_map(builder, map, key, value);
    int result = 0;
    for (size_t i = 0; i < value->count && !result; i++)
        result = merge_map(builder, map, key, value->items[i]);
    return result;
}

static int on_end(struct builder *builder)
{
    struct document_node *node = builder->stack[--builder->depth];
    node->open = false;
    return node->kind == DOCUMENT_MAP ? resolve_merge(builder, node) : 0;
}

static int on_event(struct builder *builder, const struct fy_event *event)
{
    switch (event->type) {
    case FYET_DOCUMENT_START: {
        const struct fy_mark *mark = event->document_start.document_start
                                         ? fy_token_start_mark(event->document_start.document_start)
                                         : NULL;
        return builder->ended ? refuse(builder, mark ? (unsigned)mark->line + 1 : 1, 1,
                                       "a file may contain only one YAML document: remove this "
                                       "'---' and what follows it")
                              : 0;
    }
    case FYET_DOCUMENT_END:
        builder->ended = true;
        return 0;
    case FYET_MAPPING_START:
    case FYET_SEQUENCE_START:
        return on_start(builder, event);
    case FYET_MAPPING_END:
    case FYET_SEQUENCE_END:
        return on_end(builder);
    case FYET_SCALAR:
        return on_scalar(builder, event);
    case FYET_ALIAS:
        return on_alias(builder, event);
    default:
        return 0;
    }
}

/* Nothing is printed: messages are collected by the diagnostic object. */
static void swallow(struct fy_diag *diag, void *user, const char *bytes, size_t length)
{
    (void)diag;
    (void)user;
    (void)bytes;
    (void)length;
}

/* Returns advice for the usual causes of a syntax error in line `number`, or "". */
static const char *advise(const char *text, size_t length, int number)
{
    const char *line = text, *end = text + length, *newline;
    for (; (newline = memchr(line, '\n', (size_t)(end - line))) && number > 1; number--)
        line = newline + 1;
    char copy[256];
    snprintf(copy, sizeof(copy), "%.*s", (int)((newline ? newline : end) - line), line);
    if (copy[strspn(copy, " ")] == '\t')
        return "; indent with spaces, because YAML does not allow tabs";
    if (strncmp(copy, "```", 3) == 0)
        return "; remove the Markdown code fence";
    for (const char *brace = copy; (brace = strchr(brace, '{')); brace++) {
        size_t name = strspn(brace + 1, "abcdefghijklmnopqrstuvwxyz0123456789._-");
        if (name > 0 && brace[name + 1] == '}')
            return "; put quotes around each value that contains a {variable}";
    }
    const char *colon = strstr(copy, ": ");
    if (colon && strstr(colon + 1, ": ") && !strpbrk(copy, "{["))
        return "; put quotes around a value that contains a colon and a space";
    if (memmem(text, length, "\xc2\xa0", 2))
        return "; the file contains a no-break space (U+00A0), which YAML does not treat as a "
               "space";
    return "";
}

static int refuse_syntax(struct builder *builder, struct fy_diag *diag, const char *text,
                         size_t length)
{
    void *cursor = NULL;
    const struct fy_diag_error *first = fy_diag_errors_iterate(diag, &cursor);
    if (!first || first->line < 1)
        return refuse(builder, 1, 1, "invalid YAML%s%s", first ? ": " : "",
                      first ? first->msg : "");
    return refuse(builder, (unsigned)first->line, first->column > 0 ? (unsigned)first->column : 1,
                  "invalid YAML: %s%s", first->msg, advise(text, length, first->line));
}

[[nodiscard]]
static int build(struct builder *builder, struct fy_parser *parser, struct fy_diag *diag,
                 const char *text, size_t length)
{
    if (fy_parser_set_string(parser, text, length))
        return error_set_at(builder->error, -EINVAL, builder->file, "cannot be read as YAML");
    int result = 0;
    struct fy_event *event;
    while (!result && (event = fy_parser_parse(parser))) {
        result = on_event(builder, event);
        fy_parser_event_free(parser, event);
    }
    if (!result && fy_parser_get_stream_error(parser))
        result = refuse_syntax(builder, diag, text, length);
    return result;
}

int document_parse(const char *text, size_t length, const char *file, struct document *document,
                   struct error *error)
{
    *document = (struct document){0};
    struct builder *builder = memory_allocate_zeroed(1, sizeof(*builder));
    builder->document = document;
    builder->file = file;
    builder->error = error;
    int result = check_characters(builder, text, length);
    struct fy_diag_cfg diag_config;
    fy_diag_cfg_default(&diag_config);
    diag_config.fp = NULL;
    diag_config.output_fn = swallow;
    struct fy_diag *diag = fy_diag_create(&diag_config);
    if (diag)
        fy_diag_set_collect_errors(diag, true);
    struct fy_parse_cfg config = {
        .flags = FYPCF_QUIET | FYPCF_COLLECT_DIAG | FYPCF_SLOPPY_FLOW_INDENTATION, .diag = diag};
    struct fy_parser *parser = diag ? fy_parser_create(&config) : NULL;
    if (!parser)
        result = error_set(error, -ENOMEM, "the YAML parser ran out of memory");
    if (!result)
        result = build(builder, parser, diag, text, length);
    if (parser)
        fy_parser_destroy(parser);
    if (diag)
        fy_diag_destroy(diag);
    for (size_t i = 0; i < builder->anchor_count; i++)
        free(builder->anchors[i].name);
    free(builder);
    if (result)
        document_free(document);
    return result;
}
