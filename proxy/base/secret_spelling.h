/* Recognizes a value in a text that may have escaped some of its characters. This is pure. */
#ifndef SEVER_BASE_SECRET_SPELLING_H
#define SEVER_BASE_SECRET_SPELLING_H

#include <stdbool.h>
#include <stddef.h>

struct spelling {
    size_t length;      /* This many bytes of the text spell the beginning of the value. */
    size_t value_bytes; /* That beginning is this long. */
    bool needs_more;    /* The text has ended before it differed from the value. */
};

/* Compares the beginning of the text with the value. Letters and digits are never escaped. */
struct spelling spelling_measure(const char *value, const char *text, size_t length);

#endif
