/* Parses bytes into a JSON object, and checks its limits before anything is allocated.
 *
 * Theory of operation. jansson recurses once per level. It allocates about 800 bytes for the two
 * bytes of an empty object, and 40 for a digit and its comma. A scan that knows only strings,
 * brackets and commas therefore counts them and the depth first. jansson locates all other
 * errors. */
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>

#include "proxy/base/text_file.h"
#include "proxy/wire/codec.h"
#include "proxy/wire/parse.h"

/* Holds the results of scanning a body without parsing it. */
struct outline {
    size_t containers; /* the number of objects and arrays */
    size_t values;     /* the number of commas, which approximates the number of values */
    size_t too_deep;   /* offset of the bracket that opens one level too many, or length */
};

static struct outline outline_of(const char *body, size_t length)
{
    struct outline outline = {.too_deep = length};
    bool in_string = false;
    size_t depth = 0;
    for (size_t i = 0; i < length; i++) {
        char c = body[i];
        if (in_string) {
            if (c == '\\')
                i++;
            else if (c == '"')
                in_string = false;
        } else if (c == '"') {
            in_string = true;
        } else if (c == ',') {
            outline.values++;
        } else if (c == '{' || c == '[') {
            outline.containers++;
            if (++depth > WIRE_DEPTH_MAX && outline.too_deep == length)
                outline.too_deep = i;
        } else if (c == '}' || c == ']') {
            depth -= depth > 0;
        }
    }
    return outline;
}

[[nodiscard]]
static int check_counts(const struct outline *outline, struct error *error)
{
    if (outline->containers > WIRE_CONTAINERS_MAX)
        return error_set(error, -E2BIG, "the body has more than %d objects and arrays",
                         WIRE_CONTAINERS_MAX);
    if (outline->values > WIRE_VALUES_MAX)
        return error_set(error, -E2BIG, "the body has more than %d values", WIRE_VALUES_MAX);
    return 0;
}

int wire_check_counts(const char *json, size_t length, struct error *error)
{
    struct outline outline = outline_of(json, length);
    return check_counts(&outline, error);
}

static void format_place(const char *body, size_t offset, char *place, size_t size)
{
    int line = 1, column = 1;
    for (size_t i = 0; i < offset; i++) {
        column = body[i] == '\n' ? 1 : column + 1;
        line += body[i] == '\n';
    }
    snprintf(place, size, "line %d, column %d", line, column);
}

json_t *wire_parse_bounded(const char *body, size_t length, size_t limit, struct error *error)
{
    char place[ERROR_PLACE_MAX];
    /* A body that comes from a file may begin with a byte order mark. */
    size_t mark = text_mark_length(body, length);
    body += mark;
    length -= mark;
    if (length > limit) {
        error_set(error, -E2BIG, "a body can have at most %zu bytes, not %zu", limit, length);
        return NULL;
    }
    if (length == 0) {
        error_set(error, -EINVAL, "the body is empty: expected a JSON object");
        return NULL;
    }
    struct outline outline = outline_of(body, length);
    if (check_counts(&outline, error))
        return NULL;
    if (outline.too_deep < length) {
        format_place(body, outline.too_deep, place, sizeof(place));
        error_set_at(error, -EINVAL, place, "the body is nested deeper than %d levels",
                     WIRE_DEPTH_MAX);
        return NULL;
    }
    json_error_t why;
    json_t *json = json_loadb(body, length, JSON_REJECT_DUPLICATES, &why);
    if (!json) {
        snprintf(place, sizeof(place), "line %d, column %d", why.line, why.column);
        error_set_at(error, -EINVAL, place, "%s", why.text);
        return NULL;
    }
    if (!json_is_object(json)) {
        json_decref(json);
        error_set_at(error, -EINVAL, "line 1, column 1", "expected an object, not an array");
        return NULL;
    }
    return json;
}

json_t *wire_parse_object(const char *body, size_t length, struct error *error)
{
    return wire_parse_bounded(body, length, WIRE_BODY_MAX, error);
}
