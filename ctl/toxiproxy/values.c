#include "ctl/toxiproxy/values.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

bool cli_read_number(const char *text, double *number)
{
    char *end;
    *number = strtod(text, &end);
    return end != text && !*end && !text[strspn(text, "0123456789+-.eE")] && isfinite(*number);
}

/* Toxiproxy's server refuses an integer that is written with a fraction. */
static json_t *encode_value(const char *text)
{
    double number;
    if (!cli_read_number(text, &number))
        return json_string(text);
    bool is_integer = number == trunc(number) && fabs(number) < 0x1p63;
    return is_integer ? json_integer((json_int_t)number) : json_real(number);
}

bool cli_read_attributes(const char *text, json_t *attributes)
{
    bool is_complete = true;
    char *copy = memory_copy_text(text);
    for (char *rest = copy, *item; (item = strsep(&rest, ","));) {
        item += strspn(item, " \t");
        for (size_t end = strlen(item); end > 0 && strchr(" \t", item[end - 1]); end--)
            item[end - 1] = '\0';
        char *key = strsep(&item, "=");
        if (!item || json_object_set_new(attributes, key, encode_value(item)))
            is_complete = false;
    }
    free(copy);
    return is_complete;
}

enum { ATTRIBUTES_MAX = 3 };

static const struct toxic_type {
    const char *name, *attributes[ATTRIBUTES_MAX + 1];
} toxic_types[] = {
    {"latency", {"latency", "jitter"}},
    {"bandwidth", {"rate"}},
    {"slow_close", {"delay"}},
    {"timeout", {"timeout"}},
    {"reset_peer", {"timeout"}},
    {"slicer", {"average_size", "size_variation", "delay"}},
    {"limit_data", {"bytes"}},
    {"packet_loss", {"loss_rate", "correlation"}},
    {"noop", {NULL}},
};

static const struct toxic_type *find_type(const char *name)
{
    for (size_t i = 0; i < sizeof(toxic_types) / sizeof(toxic_types[0]); i++)
        if (strcmp(toxic_types[i].name, name) == 0)
            return &toxic_types[i];
    return NULL;
}

/* Both servers ignore the case of a key. */
static bool has_attribute(const struct toxic_type *type, const char *key)
{
    for (const char *const *known = type->attributes; *known; known++)
        if (strcasecmp(*known, key) == 0)
            return true;
    return false;
}

bool cli_check_attributes(const char *type, json_t *attributes, struct text *why)
{
    const struct toxic_type *found = find_type(type);
    void *at = found ? json_object_iter(attributes) : NULL;
    while (at && has_attribute(found, json_object_iter_key(at)))
        at = json_object_iter_next(attributes, at);
    if (!at)
        return true;
    text_append(why, "a %s toxic has no attribute '%s'", type, json_object_iter_key(at));
    for (size_t i = 0; found->attributes[i]; i++)
        text_append(why, "%s%s", i ? ", " : "; it has ", found->attributes[i]);
    return false;
}

static void append_number(struct text *text, double number)
{
    char shortest[32];
    int decimals = 0;
    do
        snprintf(shortest, sizeof(shortest), "%.*e", decimals, number);
    while (strtod(shortest, NULL) != number && ++decimals < 17);
    int exponent = (int)strtol(strchr(shortest, 'e') + 1, NULL, 10);
    if (exponent < -4 || exponent >= 6)
        text_append(text, "%s", shortest);
    else
        text_append(text, "%.*f", decimals > exponent ? decimals - exponent : 0, number);
}

void cli_append_value(struct text *text, const json_t *value)
{
    if (json_is_number(value)) {
        append_number(text, json_number_value(value));
        return;
    }
    char *dumped = json_is_string(value) ? NULL : json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);
    text_append(text, "%s", dumped ? dumped : json_string_value(value));
    free(dumped);
}
