/* Reads a history of a known kind that has one part, as `sever check` would read it. Each function
 * returns 0, or -EINVAL with the place "file:line"; *history is then empty. */
#ifndef SEVER_TESTS_LIB_HISTORIES_H
#define SEVER_TESTS_LIB_HISTORIES_H

#include "chaos/history/file.h"

int txn_parse(const char *text, size_t length, const char *file, struct txn_history *history,
              struct error *error);
int kv_parse(const char *text, size_t length, const char *file, struct kv_history *history,
             struct error *error);
int history_parse_jepsen(const char *text, size_t length, const char *file, struct history *history,
                         struct error *error);

#endif
