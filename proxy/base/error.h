/* An error says what went wrong, where, and what to write instead.
 *
 * Functions that can fail return 0 or a negative errno code and fill the caller's struct error.
 * They are [[nodiscard]], so a caller that has a reason to ignore the result casts it to void. */
#ifndef SEVER_BASE_ERROR_H
#define SEVER_BASE_ERROR_H

#include <stddef.h>

enum { ERROR_MESSAGE_MAX = 512, ERROR_PLACE_MAX = 256 };

struct error {
    int code;                        /* negative errno, 0 when there is no error */
    char place[ERROR_PLACE_MAX];     /* a file:line:column, a JSON path, an option, or "" */
    char message[ERROR_MESSAGE_MAX]; /* one sentence for the user, without a newline */
    size_t details_at;   /* The details begin at this offset of the message. It is 0 without any. */
    size_t route_number; /* the ruleset's route that caused the error, counted from 1, or 0 */
};

/* Fills *error (which may be NULL) and yields `code`, so that callers can write `return
 * error_set(...)`. The code is a negative errno, and is evaluated once, before the other arguments.
 * The message uses printf's format, and is truncated to fit. This is a macro so that compilers and
 * static analysers can see the result in the caller. */
#define error_set(error, code, ...) error_set_at(error, code, "", __VA_ARGS__)
/* Works like error_set, and also copies `place`, truncating it if necessary. */
#define error_set_at(error, code, place, ...)                                                      \
    ({                                                                                             \
        int error_code_ = (code);                                                                  \
        error_fill(error, error_code_, place, __VA_ARGS__);                                        \
        error_code_;                                                                               \
    })
void error_fill(struct error *error, int code, const char *place, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Works like error_set. The place is "FILE:LINE", or "line LINE" if `file` is NULL. */
int error_set_line(struct error *error, int code, const char *file, size_t line, const char *format,
                   ...) __attribute__((format(printf, 5, 6)));

/* Prepends `outer` to the error's place, as in "outer.inner". An empty place becomes `outer`. */
void error_prefix_place(struct error *error, const char *outer);

/* Formats "place: message", or only the message if there is no place. Returns the buffer, which is
 * always NUL-terminated. */
const char *error_text(const struct error *error, char *buffer, size_t size);

/* Appends details that vary between occurrences of the same error, such as the lines of a log.
 * `error` may be NULL. */
void error_append_details(struct error *error, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Returns a copy of the error without its details. */
struct error error_without_details(const struct error *error);

#endif
