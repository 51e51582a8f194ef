#include "chaos/run/story_record.h"

#include <stdlib.h>

#include "chaos/report/json_fields.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"

static struct story_proof decode_proof(const char *expectation, const json_t *list)
{
    struct story_proof proof = {.expectation = expectation};
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        const struct story_request request = {.time_ns = (int64_t)number_of(item, "time_ns"),
                                              .node = string_of(item, "node"),
                                              .moment = string_of(item, "moment"),
                                              .text = string_of(item, "text")};
        ARRAY_APPEND(proof.requests, proof.request_count, request);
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
                                 .last_seen_ns = number_of(object, "last_seen_ns")};
    const json_t *value, *previous = nullptr;
    const char *key;
    json_object_foreach(story.evidence, key, value)
    {
        struct story_proof proof = decode_proof(key, value);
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
    for (size_t i = 0; i < story->proof_count; i++)
        free(story->proofs[i].requests);
    free(story->proofs);
    free(story->logs);
    json_decref(story->object);
    *story = (struct story_record){0};
}
