/* Finds the id that a server has chosen in its response to a write. An id is a word of letters,
 * digits, '-', '_' and '.'. Its place is the word before it, because fields may change their order.
 * If that word has a digit, or there is none, the words are counted instead. */
#ifndef SEVER_CHAOS_CALIBRATION_MODEL_ID_PLACE_H
#define SEVER_CHAOS_CALIBRATION_MODEL_ID_PLACE_H

#include <stdbool.h>
#include <stddef.h>

enum { ID_BYTES_MAX = 128 };

struct id_place {
    char label[ID_BYTES_MAX]; /* the word before the id, or "" */
    size_t skipped;           /* This many earlier words have the same label. */
};

/* Describes the place of the word with this index. Returns false if there is no such word. */
bool id_place_of(const char *text, size_t index, struct id_place *place);
/* Returns false if the text has no word in that place. */
bool id_place_extract(const struct id_place *place, const char *text, char id[ID_BYTES_MAX]);

#endif
