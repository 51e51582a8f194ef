#include "chaos/report/print.h"

#include <stdlib.h>

#include "chaos/terminal/terminal.h"

void report_print_json(const json_t *value)
{
    char *text = json_dumps(value, JSON_INDENT(2));
    if (text) {
        terminal_write(stdout, text);
        terminal_write(stdout, "\n");
    }
    free(text);
}
