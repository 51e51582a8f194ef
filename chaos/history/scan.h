/* Reads lines exactly as history_write writes them, several times faster than a JSON library. A
 * line that differs in any way, even by a space or an escape, is left to that library, which also
 * reports the errors. */
#ifndef SEVER_CHAOS_HISTORY_SCAN_H
#define SEVER_CHAOS_HISTORY_SCAN_H

#include "chaos/history/history.h"

enum scan_type { SCAN_INVOKE, SCAN_OK, SCAN_FAIL, SCAN_INFO };

struct scan_string { /* This points into the text. `bytes` is NULL if the field is absent. */
    const char *bytes;
    size_t length;
};

struct scan_line {
    uint64_t time_ns;
    uint32_t process, client; /* `client` defaults to the process. */
    enum scan_type type;
    enum history_function function; /* This is a read, write, cas or add. */
    struct scan_string key, node, reason;
    int64_t expected, value; /* null becomes HISTORY_NIL. Only a cas has `expected`. */
};

/* Scans a line without its line break. Returns false if it has another form, and *line is then
 * undefined. */
bool scan_line(const char *text, size_t length, struct scan_line *line);

#endif
