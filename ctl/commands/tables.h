/* Provides the tables for faults that name a file. */
#ifndef SEVER_CTL_COMMANDS_TABLES_H
#define SEVER_CTL_COMMANDS_TABLES_H

#include <stdbool.h>

#include "ctl/lib/session.h"
#include "proxy/fault/ruleset.h"
#include "proxy/fault/table_text.h"

/* Uploads the file as a table, and returns an exit code. The table is named after the file, without
 * the extension unless a table with other values has that name. Writes the name, and sets *added if
 * the table is new. */
int tables_upload(struct session *session, enum table_text_kind kind, const char *file,
                  char name[RULESET_NAME_MAX], bool *added);

#endif
