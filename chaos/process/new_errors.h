/* Finds the errors that a log has had only since some moment. No verdict depends on this guess. */
#ifndef SEVER_CHAOS_PROCESS_NEW_ERRORS_H
#define SEVER_CHAOS_PROCESS_NEW_ERRORS_H

#include "proxy/base/text.h"

/* Appends up to two lines from the offset `since` on. An exception is preferred. Lines that differ
 * only in words with digits count as the same. */
void new_errors_find(const char *log, size_t since, struct text *out);

#endif
