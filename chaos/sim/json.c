/* These functions append JSON values to a text and insert the commas between them. */
#include "chaos/sim/json.h"

#include <inttypes.h>
#include <string.h>

static void append_quoted(struct text *out, const char *text)
{
    text_append_bytes(out, "\"", 1);
    for (; *text; text++) {
        if ((unsigned char)*text < ' ' || *text == '"' || *text == '\\' || *text == '<')
            text_append(out, "\\u%04x", (unsigned)*text);
        else
            text_append_bytes(out, text, 1);
    }
    text_append_bytes(out, "\"", 1);
}

static void begin(struct text *out, const char *name)
{
    if (out->length && !strchr("[{", out->data[out->length - 1]))
        text_append_bytes(out, ",", 1);
    if (!name)
        return;
    append_quoted(out, name);
    text_append_bytes(out, ":", 1);
}

void sim_json_open(struct text *out, const char *name, char bracket)
{
    begin(out, name);
    text_append_bytes(out, &bracket, 1);
}

void sim_json_close(struct text *out, char bracket)
{
    text_append_bytes(out, &bracket, 1);
}

void sim_json_string(struct text *out, const char *name, const char *value)
{
    begin(out, name);
    append_quoted(out, value);
}

void sim_json_number(struct text *out, const char *name, int64_t value)
{
    begin(out, name);
    if (value == INT64_MIN)
        text_append(out, "null");
    else
        text_append(out, "%" PRId64, value);
}

void sim_json_ms(struct text *out, const char *name, int64_t ns)
{
    begin(out, name);
    text_append(out, "%" PRId64 "e-6", ns);
}

void sim_json_raw(struct text *out, const char *name, const char *json)
{
    begin(out, name);
    text_append_bytes(out, json, strlen(json));
}
