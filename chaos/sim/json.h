/* This JSON writer exists because no JSON library is built for WebAssembly. */
#ifndef SEVER_CHAOS_SIM_JSON_H
#define SEVER_CHAOS_SIM_JSON_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/text.h"

/* These append one value, preceded by a comma if needed. `name` is NULL outside of objects. Strings
 * are escaped for use inside <script>, and the number INT64_MIN becomes null. */
void sim_json_open(struct text *out, const char *name, char bracket);
void sim_json_string(struct text *out, const char *name, const char *value);
void sim_json_number(struct text *out, const char *name, int64_t value);
void sim_json_ms(struct text *out, const char *name, int64_t ns);
void sim_json_raw(struct text *out, const char *name, const char *json);
void sim_json_close(struct text *out, char bracket);

#endif
