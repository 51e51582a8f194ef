/* This file checks the fields of a response. As in Maelstrom, an extra field is an error. */
#include "chaos/maelstrom/world.h"

bool maelstrom_response_fits(const struct maelstrom_function *function, struct raw body,
                             struct text *why)
{
    char type[64], excerpt[MAELSTROM_EXCERPT_BYTES];
    struct raw actual_type = raw_of(NULL), result = actual_type, extra = actual_type, name, value;
    snprintf(type, sizeof(type), "%s_ok", function->type);
    while (raw_next(&body, &name) && raw_next(&body, &value)) {
        if (raw_is_string(name, "type"))
            actual_type = value;
        else if (function->member && raw_is_string(name, function->member))
            result = value;
        else if (!raw_is_string(name, "msg_id") && !raw_is_string(name, "in_reply_to"))
            extra = name;
    }
    if (!raw_is_string(actual_type, type))
        text_append(why, "is not of type \"%s\"", type);
    else if (function->member && !result.length)
        text_append(why, "lacks \"%s\"", function->member);
    else if (function->fits && !function->fits(result))
        text_append(why, "must have %s as \"%s\"", function->shape, function->member);
    else if (extra.length)
        text_append(why, "must not have %s", maelstrom_excerpt(extra, excerpt));
    else
        return true;
    return false;
}
