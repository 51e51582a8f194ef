/* This pure module holds what a store of keys answers to a repeated write, to a delete, and to the
 * read of an absent key.
 *
 * A response such as "this order exists already" acknowledges a repeated write. If an outage could
 * cause the same response, a write that never happened would count as lost. Such a response must
 * therefore either look like no error or name its reason, and no first attempt may ever get it. */
#ifndef SEVER_CHAOS_CALIBRATION_MODEL_KEY_RESPONSES_H
#define SEVER_CHAOS_CALIBRATION_MODEL_KEY_RESPONSES_H

#include "chaos/calibration/model/success.h"

enum { KEY_RESPONSES_REPEATS_MAX = 4 };

struct key_responses {                           /* It begins zeroed, and has no pointers. */
    uint64_t repeats[KEY_RESPONSES_REPEATS_MAX]; /* Each is a skeleton, or 0. */
    struct success_model removal;
    uint64_t futile_removal; /* the skeleton of a delete that has found no key */
    bool knows_absence;
    int absent_exit_status, absent_http_status;
    uint32_t absent_signs;
};

/* Takes the response to the repeat of a stored write. Returns whether it will acknowledge one. */
bool key_responses_learn_repeat(struct key_responses *known,
                                const struct success_response *response,
                                const struct success_shape *shape);
/* Takes the response to the first write of a key, which can acknowledge no repeat from now on. */
void key_responses_note_first_write(struct key_responses *known, const struct success_shape *shape);
bool key_responses_acknowledge_repeat(const struct key_responses *known,
                                      const struct success_shape *shape);

/* Both take the response to a read that lacks its value. */
void key_responses_learn_absence(struct key_responses *known, const struct success_response *read);
bool key_responses_show_absence(const struct key_responses *known,
                                const struct success_response *read);

#endif
