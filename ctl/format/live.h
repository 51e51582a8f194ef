/* Draws the live view of `severctl watch`: the status of severd, the links with their current
 * traffic, and the recent changes. The module is pure: it turns responses into lines. */
#ifndef SEVER_CTL_FORMAT_LIVE_H
#define SEVER_CTL_FORMAT_LIVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "proxy/base/text.h"

struct live_view {
    const char *url;
    json_t *status, *links, *faults; /* the responses to GET /v1/status, links and faults */
    json_t *before;                  /* an earlier response to GET /v1/links, or NULL */
    uint64_t interval_ns;            /* the time since that response */
    const struct text *events;       /* the newest first */
    size_t event_count;
    bool colour;
    size_t width, height; /* the size of the window in characters */
};

/* Appends at most `height` lines of at most `width` characters. The busiest links come first, and
 * among equally busy ones, those that are cut or have a fault. One line counts the links that do
 * not fit. */
void live_format(struct text *text, const struct live_view *view);

/* Appends the terminal codes that overwrite the screen with these lines and clear the rest. The
 * last line has no newline, so that nothing scrolls. */
void live_paint(struct text *text, const char *lines);

/* Appends `lines`, each clipped to `width` characters. Colour codes have no width, and an active
 * colour is reset where a line is clipped. */
void live_clip(struct text *text, const char *lines, size_t width);

/* Appends a rate with three significant digits, such as "950bit", "1.25Mbit" or "84.1Gbit". */
void live_format_rate(struct text *text, uint64_t bytes_per_s);

#endif
