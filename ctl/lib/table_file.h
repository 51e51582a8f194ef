/* Reads tables of numbers from files: netem's distributions and mahimahi's link traces. */
#ifndef SEVER_CTL_LIB_TABLE_FILE_H
#define SEVER_CTL_LIB_TABLE_FILE_H

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/fault/table_text.h"

/* Reads a file into a new body for POST /v1/tables. If `name` is NULL, the table gets the file's
 * base name without its extension. Returns NULL with *error, whose place is the file, if reading or
 * table_text_parse fails. */
[[nodiscard]]
json_t *table_file_read(enum table_text_kind kind, const char *path, const char *name,
                        struct error *error);

/* Accepts either a trace or a distribution. The fault that uses the table decides which it is. */
[[nodiscard]]
json_t *table_file_read_either(const char *path, const char *name, struct error *error);

/* Works like table_file_read on text in memory. `path` is used only for the name and for errors. */
[[nodiscard]]
json_t *table_file_parse(enum table_text_kind kind, const char *text, size_t length,
                         const char *path, const char *name, struct error *error);

#endif
