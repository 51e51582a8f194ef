/* Parses JSON that another program wrote, such as a container runtime that echoes user labels.
 *
 * RFC 8259 allows some texts that jansson refuses. One such value would make a whole response
 * unreadable, even if it is in a field that Sever never looks at. */
#ifndef SEVER_BASE_FOREIGN_JSON_H
#define SEVER_BASE_FOREIGN_JSON_H

/* Rewrites the string in place so that jansson reads it with JSON_DECODE_INT_AS_REAL. In keys and
 * values, \u0000 and unpaired surrogates become \ufffd, so a name that contains one never equals a
 * shorter name. A number that is too large for a double becomes 1e308. Text that is not JSON
 * remains invalid. */
void foreign_json_normalize(char *json);

#endif
