/* These pure functions find what a terminal, a word processor or another operating system has done
 * to a pasted command. Each cause that they return is a guess, and completes a sentence about the
 * text, such as "has a carriage return". They return NULL if they find none. */
#ifndef SEVER_CHAOS_EXPERIMENT_PASTED_H
#define SEVER_CHAOS_EXPERIMENT_PASTED_H

#include "proxy/base/text.h"

/* Appends the command without a byte-order mark, a leading prompt, and the unquoted carriage
 * returns that end its lines. */
void pasted_clean_command(const char *command, struct text *out);

/* Examines a shell command. */
const char *pasted_find_in_command(const char *command);
/* Also looks for another spelling of {key}, {value} or {port}. */
const char *pasted_find_in_request(const char *command);
/* Examines a single word, or a value in a file. */
const char *pasted_find_in_value(const char *value);
/* Examines the content of a shell script. */
const char *pasted_find_in_script(const char *content);
/* Examines the content of a file whose reader accepts LF and CRLF. */
const char *pasted_find_in_lines(const char *content);

#endif
