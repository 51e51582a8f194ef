/* These pure functions search the output of a calibrated client's commands. */
#ifndef SEVER_CHAOS_DRIVER_CALIBRATION_OUTPUT_H
#define SEVER_CHAOS_DRIVER_CALIBRATION_OUTPUT_H

#include <stddef.h>
#include <stdint.h>

/* A value is TAG * OUTPUT_VERSIONS + VERSION, and its tag has nine digits. */
enum { OUTPUT_VERSIONS = 100000, OUTPUT_TAG_MIN = 100000000, OUTPUT_VALUE_DIGITS = 14 };

#define OUTPUT_STATUS_LABEL "sever-http-status="
/* With this configuration, curl prints the HTTP status to standard error, and no progress meter. */
#define OUTPUT_CURL_CONFIGURATION                                                                  \
    "silent\nshow-error\nnoproxy = \"*\"\n"                                                        \
    "write-out = \"%{stderr}" OUTPUT_STATUS_LABEL "%{http_code}\\n\"\n"

/* Returns the highest value with this tag that the text contains, plainly or in base64, or 0. */
int64_t output_find_value(const char *text, int64_t tag);
/* Calls the function with every sequence of digits that could be a value. */
typedef void output_value_fn(void *context, int64_t value);
void output_each_value(const char *text, output_value_fn *visit, void *context);
/* Counts the numbers that are long enough to be values, whatever their tags. */
size_t output_count_values(const char *text);
/* Removes the statuses that curl has printed, and returns the last one, or 0. */
int output_take_http_status(char *text);
/* Returns the text after the HTTP headers with which it begins, if any. It then sets *status. */
const char *output_skip_headers(const char *text, int *status);
/* Removes curl's progress meter, and the lines that its option -v prints. */
void output_remove_trace(char *text);
/* Each client has its own PID namespace, so two JVMs may get the same file in /tmp/hsperfdata. This
 * removes their warning about that, which would look like an error of the store. */
void output_remove_jvm_warnings(char *text);

#endif
