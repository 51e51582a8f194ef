/* Formats the response to GET /v1/doctor, for `severctl doctor` and `sever doctor`. */
#ifndef SEVER_CTL_LIB_DOCTOR_TABLE_H
#define SEVER_CTL_LIB_DOCTOR_TABLE_H

#include <stdbool.h>

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

/* Appends a table of the checks, followed by advice for each failed one. */
void doctor_table_format(struct text *text, json_t *response, bool colour);
/* Returns 0, or -ENOSYS with the names of the failed checks that severd requires. */
[[nodiscard]]
int doctor_table_check(json_t *response, struct error *error);

#endif
