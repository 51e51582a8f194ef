/* Validates names and other short texts that are shown to users. */
#ifndef SEVER_FAULT_RULESET_TEXT_H
#define SEVER_FAULT_RULESET_TEXT_H

#include <stdbool.h>
#include <stddef.h>

/* Node names become file names and command arguments. They must therefore have 1 to
 * RULESET_NAME_MAX - 1 bytes of [A-Za-z0-9_.-], and must neither begin with '-' nor consist only of
 * dots. */
bool ruleset_text_is_node_name(const char *text, size_t length);

/* Returns whether the text is well-formed UTF-8 (RFC 3629) without control characters (C0, DEL,
 * C1). An empty text qualifies. */
bool ruleset_text_is_printable(const char *text, size_t length);

#endif
