/* These pure functions recognize how the shell script of a check uses curl. */
#ifndef SEVER_CHAOS_EXPERIMENT_CURL_SCRIPT_H
#define SEVER_CHAOS_EXPERIMENT_CURL_SCRIPT_H

#include <stdbool.h>
#include <stddef.h>

/* Returns whether the first `length` bytes end with an unquoted word curl and a space. */
bool curl_script_has_curl_before(const char *script, size_t length);
/* Returns whether the script is nothing but one curl, which may run under a program such as
 * `timeout`. Such a script cannot judge the response. */
bool curl_script_is_one_curl(const char *script);
/* Returns whether the script gives curl -f, or asks for the HTTP status. */
bool curl_script_handles_status(const char *script);
/* Returns whether the output of the script's only curl goes to another command. */
bool curl_script_examines_response(const char *script);

#endif
