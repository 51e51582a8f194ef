/* This file decides which links each partition shape cuts. */
#include "chaos/nemesis/shape.h"

size_t shape_min_nodes(enum shape_kind kind)
{
    return kind == SHAPE_RING ? 4 : kind == SHAPE_BRIDGE ? 3 : 2;
}

void shape_shuffle(struct shape *shape, size_t node_count, struct random_stream *random)
{
    shape->node_count = node_count;
    for (size_t i = 0; i < node_count; i++) {
        size_t place = (size_t)random_below(random_next(random), i + 1);
        shape->row[i] = shape->row[place];
        shape->row[place] = (uint8_t)i;
    }
}

size_t shape_first_group(const struct shape *shape)
{
    size_t count = shape->node_count, size = 1;
    if (shape->kind == SHAPE_RING)
        return 0;
    if (shape->kind == SHAPE_HALVES || shape->kind == SHAPE_BRIDGE)
        size = count / 2;
    else if (shape->kind == SHAPE_MINORITY_THIRD && count > 3)
        size = (count - 1) / 3;
    return shape->inverted ? count - size - (shape->kind == SHAPE_BRIDGE) : size;
}

bool shape_cuts(const struct shape *shape, size_t from, size_t to)
{
    size_t count = shape->node_count, group = shape_first_group(shape);
    size_t low = from < to ? from : to, high = from < to ? to : from;
    size_t reach = (count / 2 + 1) / 2; /* This many neighbours on each side make a majority. */
    if (shape->one_way && from > to)
        return false;
    if (shape->kind == SHAPE_RING)
        return high - low > reach && count - (high - low) > reach;
    return low < group && high >= group + (shape->kind == SHAPE_BRIDGE);
}

void shape_add_links(const struct shape *shape, const char (*names)[RULESET_NAME_MAX],
                     struct ruleset_partition *partition)
{
    for (size_t from = 0; from < shape->node_count; from++)
        for (size_t to = 0; to < shape->node_count; to++)
            if (shape_cuts(shape, from, to))
                ruleset_partition_add_link(partition, names[shape->row[from]],
                                           names[shape->row[to]]);
}

void shape_describe(const struct shape *shape, const char (*names)[RULESET_NAME_MAX],
                    struct text *out)
{
    size_t group = shape_first_group(shape), listed = 0;
    bool bridge = shape->kind == SHAPE_BRIDGE;
    if (shape->kind == SHAPE_RING)
        text_append(out, "a %sring of majorities, ", shape->one_way ? "one-way " : "");
    for (size_t place = 0; place < shape->node_count; place++) {
        if (place > 0 && place == group)
            text_append(out, shape->one_way ? " can't reach" : " |");
        if (!bridge || place != group)
            text_append(out, "%s%s", listed++ ? " " : "", names[shape->row[place]]);
    }
    if (bridge)
        text_append(out, ", bridged by %s", names[shape->row[group]]);
}
