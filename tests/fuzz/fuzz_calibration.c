/* Fuzzes what a calibrated client does with its commands and their output. Each line is a response.
 * A value must be found after any text, and a learned response must be familiar. */
#include "tests/fuzz/fuzz.h"

#include <inttypes.h>

#include "chaos/calibration/model/id_place.h"
#include "chaos/calibration/model/knowledge.h"
#include "chaos/calibration/model/output.h"
#include "chaos/calibration/model/success.h"
#include "chaos/calibration/model/target.h"
#include "proxy/base/text.h"

enum { TAG = 123456789 };
#define VALUE INT64_C(12345678999999)

static void note_value(void *found, int64_t value)
{
    *(bool *)found |= value == VALUE;
}

static void try_output(const char *input)
{
    struct text text = {0};
    int status = 0;
    text_append(&text, "%sMTIzNDU2Nzg5OTk5OTk=", input);
    require(output_find_value(text.data, TAG) == VALUE);
    bool found = false;
    output_each_value(text.data, OUTPUT_ANYWHERE, note_value, &found);
    require(found);
    text_append(&text, " %" PRId64, VALUE);
    require(output_match_value(text.data, TAG, OUTPUT_WHOLE_NUMBER).value == VALUE);
    found = false;
    output_each_value(text.data, OUTPUT_WHOLE_NUMBER, note_value, &found);
    require(found);
    struct id_place place;
    char id[ID_BYTES_MAX];
    if (id_place_of(input, text.length % 8, &place))
        require(id_place_extract(&place, input, id) && strstr(input, id));
    output_remove_trace(text.data);
    require(output_take_http_status(text.data) >= 0);
    require(strlen(output_skip_headers(text.data, &status)) <= text.length);
    text_free(&text);
}

static void try_target(const char *input)
{
    static const uint16_t port = 7001;
    char *same = target_adapt(input, &(struct target_cluster){0});
    require(strcmp(same, input) == 0);
    free(same);
    free(target_adapt(input, &(struct target_cluster){true, &port, 1, false}));
}

static void try_learning(char *lines)
{
    static struct success_model model;
    struct success_sample samples[SUCCESS_PATTERNS_MAX] = {0};
    size_t count = 0;
    for (; lines && count < SUCCESS_PATTERNS_MAX; count++) {
        const struct success_response response = {
            .http_status = 200, .text = strsep(&lines, "\n"), .key = "k1", .value = VALUE};
        samples[count] = (struct success_sample){success_shape_of(&response), count % 3 != 2};
    }
    success_learn(&model, samples, count);
    for (size_t i = 0; i < count; i++) {
        enum success_match match = success_classify(&model, &samples[i].shape);
        require(!samples[i].is_stored || match != SUCCESS_UNFAMILIAR);
        success_confirm(&model, &samples[i]);
    }
}

/* The two halves of the input are two responses. */
static void try_replies(const char *input)
{
    static struct knowledge found;
    struct account_layout layouts[ACCOUNT_LAYOUTS_MAX];
    struct reply one, other;
    struct text id = {0};
    char *half = memory_must(strndup(input, strlen(input) / 2));
    reply_parse(&(struct reply_source){.text = half}, &one);
    reply_parse(&(struct reply_source){.text = input + strlen(half)}, &other);
    const struct meaning_example examples[] = {
        {&one, MEANING_SUCCESS}, {&other, MEANING_REFUSAL}, {&other, MEANING_REFUSAL}};
    if (meaning_learn(&found.change, examples, 3) == 3)
        require(meaning_of(&found.change, &one) != MEANING_REFUSAL);
    if (places_find_id((const struct reply *[]){&one, &other}, 2, &found.id))
        places_append_id(&found.id, &other, &id);
    const struct places_grant grants[] = {{&one, 0}, {&other, 200}};
    places_find_token(&(struct places_grants){.items = grants, .count = 2});
    places_list_totals(&one, &found.id);
    places_keep_risen(&found.id, &one, &other, 1);
    for (size_t i = accounts_propose(&one, layouts); i-- > 0;) {
        accounts_extract(&layouts[i], &one, &found.accounts);
        require(found.accounts.count >= 2);
        accounts_update(&found.accounts, &layouts[i], &other);
    }
    text_free(&id);
    reply_free(&one);
    reply_free(&other);
    free(half);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    char *input = memory_must(strndup(size ? (const char *)bytes : "", size));
    try_output(input);
    try_target(input);
    try_replies(input);
    try_learning(input);
    free(input);
    return 0;
}
