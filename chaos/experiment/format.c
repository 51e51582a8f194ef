#include "chaos/experiment/format.h"

#include <inttypes.h>
#include <string.h>

#include "chaos/experiment/reader.h"

int format_check(const struct reader *reader, const struct document_node *root)
{
    const struct document_node *node = document_get(root, "format");
    int64_t version = 0;
    if (!node)
        return 0;
    int result = reader_integer(reader, node, "format", 1, INT32_MAX, &version);
    if (!result && version > EXPERIMENT_FORMAT)
        return reader_refuse(reader, node,
                             "this file has format %" PRId64 ", but this release of Sever reads "
                             "only formats up to %d: upgrade Sever",
                             version, EXPERIMENT_FORMAT);
    return result;
}

void format_append_stated(const char *text, struct text *out)
{
    const char *keys = text;
    while (*keys == '#' && strchr(keys, '\n'))
        keys = strchr(keys, '\n') + 1;
    text_append(out, "%.*sformat: %d\n%s", (int)(keys - text), text, EXPERIMENT_FORMAT, keys);
}
