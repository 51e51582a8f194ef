/* These pure functions search the output of a calibrated client's commands. */
#ifndef SEVER_CHAOS_CALIBRATION_MODEL_OUTPUT_H
#define SEVER_CHAOS_CALIBRATION_MODEL_OUTPUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A value is TAG * OUTPUT_VERSIONS + VERSION, and its tag has nine digits. */
enum { OUTPUT_VERSIONS = 100000, OUTPUT_TAG_MIN = 100000000, OUTPUT_VALUE_DIGITS = 14 };
enum { OUTPUT_ALIAS_DIGITS = 9 };

#define OUTPUT_STATUS_LABEL "sever-http-status="
/* With this configuration, curl prints the HTTP status to standard error, and no progress meter. */
#define OUTPUT_CURL_CONFIGURATION                                                                  \
    "silent\nshow-error\nnoproxy = \"*\"\n"                                                        \
    "write-out = \"%{stderr}" OUTPUT_STATUS_LABEL "%{http_code}\\n\"\n"

enum output_matching {
    OUTPUT_ANYWHERE,
    OUTPUT_WHOLE_NUMBER, /* No digit touches the value, and it has no fraction but zeros. */
    OUTPUT_ALIAS,        /* The same applies to the short number that stands for it (alias.h). */
};

/* These are the bytes around a value. All separators count as one byte, and so do all digits. */
struct output_neighbours {
    unsigned char before, after;
};

struct output_match {
    int64_t value; /* This is 0 if there is none. */
    struct output_neighbours neighbours;
};

/* Finds the highest value with this tag that the text contains, plainly or in base64. */
struct output_match output_match_value(const char *text, int64_t tag,
                                       enum output_matching matching);
/* Returns that value wherever it is, or 0. */
int64_t output_find_value(const char *text, int64_t tag);

/* This describes how a healthy store prints its values. It begins zeroed. */
struct output_layout {
    struct output_neighbours first;
    /* A value has touched a digit, or bytes that vary and so may be digits next time. */
    bool adjoins;
};
void output_learn_layout(struct output_layout *layout, struct output_neighbours neighbours);

/* Calls the function with every sequence of digits that could be a value. A queue may print a batch
 * without separators, so even a whole number may consist of several values here. With OUTPUT_ALIAS,
 * it gets the numbers that could be aliases instead. */
typedef void output_value_fn(void *context, int64_t value);
void output_each_value(const char *text, enum output_matching matching, output_value_fn *visit,
                       void *context);
/* Counts the numbers that are long enough to be values or aliases, whatever their tags. */
size_t output_count_values(const char *text, enum output_matching matching);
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
