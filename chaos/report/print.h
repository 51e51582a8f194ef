/* Prints the result of --json. */
#ifndef SEVER_CHAOS_REPORT_PRINT_H
#define SEVER_CHAOS_REPORT_PRINT_H

#include <jansson.h>

/* Prints the indented value and a newline on standard output, with secrets masked. */
void report_print_json(const json_t *value);

#endif
