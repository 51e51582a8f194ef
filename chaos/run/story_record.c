#include "chaos/run/story_record.h"

#include <stdlib.h>

#include "chaos/report/json_fields.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"

static struct story_proof decode_proof(const char *expectation, const json_t *list,
                                       const json_t *mentions)
{
    struct story_proof proof = {.expectation = expectation};
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        const struct story_request request = {.time_ns = (int64_t)number_of(item, "time_ns"),
                                              .node = string_of(item, "node"),
                                              .moment = string_of(item, "moment"),
                                              .text = string_of(item, "text"),
                                              .request = string_of(item, "request"),
                                              .response = string_of(item, "response"),
                                              .repeats = number_of(item, "repeats")};
        ARRAY_APPEND(proof.requests, proof.request_count, request);
    }
    for (size_t i = 0; i < json_array_size(mentions); i++) {
        const json_t *item = json_array_get(mentions, i);
        const struct story_log mention = {string_of(item, "node"), string_of(item, "line")};
        ARRAY_APPEND(proof.mentions, proof.mention_count, mention);
    }
    return proof;
}

struct story_record story_record_decode(json_t *object)
{
    struct story_record story = {.object = json_incref(object),
                                 .evidence = json_object_get(object, "evidence"),
                                 .loss = json_string_value(json_object_get(object, "loss")),
                                 .outage = json_string_value(json_object_get(object, "outage")),
                                 .failure = json_string_value(json_object_get(object, "failure")),
                                 .has_errors = json_is_true(json_object_get(object, "has_errors")),
                                 .has_old_values =
                                     json_is_true(json_object_get(object, "has_old_values")),
                                 .last_seen_ns = number_of(object, "last_seen_ns")};
    const json_t *value, *previous = nullptr;
    const char *key;
    json_object_foreach(story.evidence, key, value)
    {
        struct story_proof proof =
            decode_proof(key, value, json_object_get(json_object_get(object, "mentions"), key));
        proof.repeats_previous = json_equal(value, previous);
        ARRAY_APPEND(story.proofs, story.proof_count, proof);
        previous = value;
    }
    json_object_foreach(json_object_get(object, "logs"), key, value)
    {
        const struct story_log log = {.node = key, .excerpt = json_text(value)};
        ARRAY_APPEND(story.logs, story.log_count, log);
    }
    return story;
}

void story_record_free(struct story_record *story)
{
    for (size_t i = 0; i < story->proof_count; i++) {
        free(story->proofs[i].requests);
        free(story->proofs[i].mentions);
    }
    free(story->proofs);
    free(story->logs);
    json_decref(story->object);
    *story = (struct story_record){0};
}
