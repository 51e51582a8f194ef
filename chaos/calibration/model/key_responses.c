#include "chaos/calibration/model/key_responses.h"

#include <string.h>

enum { HTTP_CONFLICT = 409, HTTP_PRECONDITION_FAILED = 412 };

static uint64_t identify(const struct success_shape *shape)
{
    return (shape->skeleton ^ shape->hidden) | 1;
}

static bool names_existence(const struct success_response *response)
{
    static const char *const words[] = {"exist", "already", "duplicate", "unique"};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        if (strcasestr(response->text, words[i]))
            return true;
    return response->http_status == HTTP_CONFLICT ||
           response->http_status == HTTP_PRECONDITION_FAILED;
}

bool key_responses_learn_repeat(struct key_responses *known,
                                const struct success_response *response,
                                const struct success_shape *shape)
{
    if ((shape->error_signs || shape->is_blank) && !names_existence(response))
        return false;
    for (size_t i = 0; i < KEY_RESPONSES_REPEATS_MAX; i++)
        if (!known->repeats[i] || known->repeats[i] == identify(shape)) {
            known->repeats[i] = identify(shape);
            return true;
        }
    return false;
}

void key_responses_note_first_write(struct key_responses *known, const struct success_shape *shape)
{
    for (size_t i = 0; i < KEY_RESPONSES_REPEATS_MAX; i++)
        if (known->repeats[i] == identify(shape))
            known->repeats[i] = 0;
}

bool key_responses_acknowledge_repeat(const struct key_responses *known,
                                      const struct success_shape *shape)
{
    for (size_t i = 0; i < KEY_RESPONSES_REPEATS_MAX; i++)
        if (known->repeats[i] == identify(shape))
            return true;
    return false;
}

void key_responses_learn_absence(struct key_responses *known, const struct success_response *read)
{
    known->knows_absence = true;
    known->absent_exit_status = read->exit_status;
    known->absent_http_status = read->http_status;
    known->absent_signs |= success_shape_of(read).error_signs;
}

bool key_responses_show_absence(const struct key_responses *known,
                                const struct success_response *read)
{
    return known->knows_absence && read->exit_status == known->absent_exit_status &&
           read->http_status == known->absent_http_status &&
           !(success_shape_of(read).error_signs & ~known->absent_signs);
}
