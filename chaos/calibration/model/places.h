/* These pure functions find the places (reply.h) in which responses have an id, a token, a total or
 * the value of a register. */
#ifndef SEVER_CHAOS_CALIBRATION_MODEL_PLACES_H
#define SEVER_CHAOS_CALIBRATION_MODEL_PLACES_H

#include "chaos/calibration/model/reply.h"
#include "proxy/base/text.h"

enum { PLACES_MAX = 32 }; /* Further candidates are not considered. */
enum { PLACE_WHOLE = 2 }; /* This stands for the whole output, and no word has it. */

struct places {
    uint32_t items[PLACES_MAX];
    size_t count;
};

/* Returns the word in this place, or the whole output, or NULL. */
const char *places_get_text(const struct reply *reply, uint32_t place);

/* Finds the id in at least two responses that have each returned a new one. A word that is named
 * like an id is taken alone. Any other may be only a part, such as a sequence number within an
 * epoch, so the id then includes its neighbours. Returns false if nothing like an id varies. */
bool places_find_id(const struct reply *const *replies, size_t count, struct places *id);
/* Returns false if the reply lacks a part, or has a number that stands for "none". */
bool places_append_id(const struct places *id, const struct reply *reply, struct text *out);

struct places_grant {
    const struct reply *reply;
    uint64_t at_ms; /* on any clock */
};

struct places_grants {
    /* These grants of one lock followed each other. One of them must come after a pause, in which a
     * clock advances and a token does not. */
    const struct places_grant *items;
    size_t count;
    const struct reply *busy[2]; /* two refusals in a row, or NULL */
    int64_t now_s;               /* since 1970 */
};

/* Returns the place of the fencing token, or 0. */
uint32_t places_find_token(const struct places_grants *grants);
/* Lists what a release might need from this grant, with the most likely place first. */
void places_list_handles(const struct reply *grant, struct places *handles);
/* Changes a handle into one of the same form that nobody has. `size` is at least 10. */
void places_forge_handle(char *handle, size_t size);

/* Lists the numbers that might be a total, with the most likely one first. */
void places_list_totals(const struct reply *read, struct places *totals);
/* Keeps the places whose number has risen by exactly this amount. */
void places_keep_risen(struct places *totals, const struct reply *before, const struct reply *after,
                       int64_t amount);

/* Returns the first place that has this value, or 0. */
uint32_t places_find_value(const struct reply *read, int64_t value);
/* Returns the value in this place, or 0. A write may have put text around it, as in `v{value}`. */
int64_t places_get_value(const struct reply *read, uint32_t place);

#endif
