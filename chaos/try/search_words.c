/* Describes the result of a try's search. */
#include <inttypes.h>

#include "chaos/try/internal.h"
#include "proxy/base/json_text.h"

enum { STEPS_SHOWN_MAX = 8 };

void search_words_append_remark(const struct try_search *search, struct text *out)
{
    uint64_t seeds = number_of(search->totals, "seeds"), seconds = search->duration_ns / NS_PER_S;
    if (search->seed)
        text_append(out, "a new finding in seed %" PRIu64 ", after %" PRIu64 " s", search->seed,
                    seconds);
    else
        text_append(out, "no new finding in %" PRIu64 " seed%s and %" PRIu64 " s", seeds,
                    seeds == 1 ? "" : "s", seconds);
    if (search->known_seeds)
        text_append(out, "; %" PRIu64 " had only the table's findings", search->known_seeds);
}

void search_words_append_shrinking(const struct try_search *search, struct text *out)
{
    const json_t *shrunk = search->shrunk, *steps = json_object_get(shrunk, "timeline");
    uint64_t before = number_of(json_object_get(shrunk, "before"), "faults");
    uint64_t after = number_of(json_object_get(shrunk, "after"), "faults");
    if (!*string_of(shrunk, "file")) {
        text_append(out, "Shrinking ended before the failure had occurred again. To try longer, "
                         "give the seed's directory to sever shrink.\n");
        return;
    }
    text_append(out, "Shrinking has kept %" PRIu64 " of %" PRIu64 " faults.", after, before);
    if (json_is_true(json_object_get(shrunk, "repeatable")))
        text_append(out, " The failure repeats exactly.");
    else if (number_of(shrunk, "repetitions"))
        text_append(out, " They failed in %" PRIu64 " of %" PRIu64 " runs.",
                    number_of(shrunk, "failures"), number_of(shrunk, "repetitions"));
    if (json_is_false(json_object_get(shrunk, "complete")))
        text_append(out, " With more time, sever shrink may remove more.");
    text_append(out, "\n");
    for (size_t i = 0; json_array_size(steps) <= STEPS_SHOWN_MAX && i < json_array_size(steps); i++)
        text_append(out, "%s\n", json_text(json_array_get(steps, i)));
}

json_t *search_words_encode(const struct try_search *search)
{
    json_t *object = json_copy(search->totals);
    json_object_set_new(object, "duration_ns", json_integer((json_int_t)search->duration_ns));
    json_object_set_new(object, "known_seeds", json_integer((json_int_t)search->known_seeds));
    json_object_set_new(object, "seed",
                        search->seed ? json_integer((json_int_t)search->seed) : json_null());
    json_object_set(object, "shrunk", search->shrunk ?: json_null());
    return object;
}
