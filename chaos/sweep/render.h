/* Renders the result of a sweep. Only the text quotes the output of the user's programs. */
#ifndef SEVER_CHAOS_SWEEP_RENDER_H
#define SEVER_CHAOS_SWEEP_RENDER_H

#include "chaos/sweep/result.h"

void sweep_render_text(const struct sweep_result *result, struct text *out);
void sweep_render_json(const struct sweep_result *result, struct text *out);
void sweep_render_junit(const struct sweep_result *result, struct text *out);
/* Appends a name such as "reply-lost at db, connection 1, request 3, offset 120". */
void sweep_render_point(const struct sweep_result *result, struct sweep_point point,
                        struct text *out);

#endif
