#include "proxy/base/error.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void error_fill(struct error *error, int code, const char *place, const char *format, ...)
{
    if (!error)
        return;
    va_list args;
    va_start(args, format);
    error->code = code;
    error->route_number = 0;
    error->details_at = 0;
    snprintf(error->place, sizeof(error->place), "%s", place);
    vsnprintf(error->message, sizeof(error->message), format, args);
    va_end(args);
}

int error_set_line(struct error *error, int code, const char *file, size_t line, const char *format,
                   ...)
{
    char place[ERROR_PLACE_MAX], message[ERROR_MESSAGE_MAX];
    va_list args;
    va_start(args, format);
    vsnprintf(message, sizeof(message), format, args);
    va_end(args);
    snprintf(place, sizeof(place), "%.200s%s%zu", file ? file : "line", file ? ":" : " ", line);
    return error_set_at(error, code, place, "%s", message);
}

void error_prefix_place(struct error *error, const char *outer)
{
    char inner[ERROR_PLACE_MAX];
    snprintf(inner, sizeof(inner), "%s", error->place);
    const char *separator = inner[0] == '\0' || inner[0] == '[' ? "" : ".";
    snprintf(error->place, sizeof(error->place), "%s%s%s", outer, separator, inner);
}

const char *error_text(const struct error *error, char *buffer, size_t size)
{
    if (error->place[0])
        snprintf(buffer, size, "%s: %s", error->place, error->message);
    else
        snprintf(buffer, size, "%s", error->message);
    return buffer;
}

void error_append_details(struct error *error, const char *format, ...)
{
    if (!error)
        return;
    size_t length = strlen(error->message);
    if (!error->details_at)
        error->details_at = length;
    va_list args;
    va_start(args, format);
    vsnprintf(error->message + length, sizeof(error->message) - length, format, args);
    va_end(args);
}

struct error error_without_details(const struct error *error)
{
    struct error brief = *error;
    if (brief.details_at < sizeof(brief.message) && brief.details_at > 0)
        brief.message[brief.details_at] = '\0';
    brief.details_at = 0;
    return brief;
}
