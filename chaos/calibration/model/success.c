#include "chaos/calibration/model/success.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "chaos/calibration/model/output.h"
#include "proxy/base/random.h"
#include "proxy/base/text.h"

enum {
    SIGN_HTTP_ERROR = 1,
    SIGN_REDIRECT = 2,
    SIGN_EXIT = 4,
    SIGN_FALSE = 8,
    SIGN_FIRST_WORD = 16
};
enum { MARK_FIELD = 256, MARK_ECHO }; /* These stand for words in a skeleton. */
enum { DIGIT_MAX = 9, HTTP_REDIRECT = 300, HTTP_ERROR = 400 };
enum { RANDOM_ID_MIN = 20, RANDOM_ID_MAX = 256, RANDOM_CHANGES_PERCENT = 40 };

/* This list only keeps a response from counting as a success. Each entry is a word's beginning. */
static const char *const error_words[] = {
    "err",         "fail",        "timeout",     "timed",  "refus", "reject",
    "unavailable", "unable",      "cannot",      "denied", "abort", "invalid",
    "unknown",     "exception",   "uncommitted", "retry",  "moved", "readonly",
    "noquorum",    "clusterdown", "tryagain",    NULL};

/* Returns the index of the entry with which the word begins, or -1. */
static int find_beginning(const char *const *list, const char *word)
{
    for (int i = 0; list[i]; i++)
        if (strncasecmp(word, list[i], strlen(list[i])) == 0)
            return i;
    return -1;
}

static int classify_character(unsigned char character)
{
    return isupper(character) ? 'A' : islower(character) ? 'a' : isdigit(character) ? '0' : '+';
}

/* Returns the length of a random identifier in base64, or 0. Its punctuation is a matter of chance.
 * It changes between capitals, small letters and digits more often than a name does. */
static size_t measure_random_id(const char *text)
{
    const unsigned char *at = (const unsigned char *)text;
    size_t length = 0, changes = 0;
    bool has_capital = false, has_small = false;
    for (; length < RANDOM_ID_MAX && at[length]; length++) {
        int kind = classify_character(at[length]);
        if (kind == '+' && !strchr("+/-_", at[length]))
            break;
        has_capital |= kind == 'A';
        has_small |= kind == 'a';
        changes += length && isalnum(at[length - 1]) && kind != classify_character(at[length - 1]);
    }
    bool is_random = has_capital && has_small && changes * 100 >= length * RANDOM_CHANGES_PERCENT;
    return is_random && length >= RANDOM_ID_MIN ? length : 0;
}

/* Punctuation before a digit continues a word that has one, as in a time, a UUID or an address. */
static size_t word_length(const char *text)
{
    size_t length = 0;
    for (bool has_digit = false; text[length]; length++) {
        const unsigned char *at = (const unsigned char *)text + length;
        bool joins = has_digit && strchr(".:-", at[0]) && isxdigit(at[1]);
        if (!isalnum(at[0]) && at[0] != '_' && !joins)
            break;
        has_digit |= isdigit(at[0]) != 0;
    }
    return length;
}

static bool is_echo(const struct success_response *response, const char *word)
{
    return strcmp(word, response->key) == 0 ||
           output_find_value(word, response->value / OUTPUT_VERSIONS) != 0;
}

/* Zero often means "none" or "no error", so it is no field. Neither is the code of a result. */
static bool is_field(const char *word, bool is_result)
{
    if (is_result || strcmp(word, "0") == 0)
        return false;
    return strpbrk(word, "0123456789") || measure_random_id(word);
}

static void add_word(struct success_shape *shape, const char *word, bool is_result)
{
    if (is_field(word, is_result) && shape->field_count < SUCCESS_FIELDS_MAX) {
        shape->fields[shape->field_count++] =
            word[1] ? random_key_fold_text(0, word) : (uint64_t)(word[0] - '0');
        shape->skeleton = random_key_fold(shape->skeleton, MARK_FIELD);
        return;
    }
    shape->skeleton = random_key_fold_text(shape->skeleton, word);
    int error = find_beginning(error_words, word);
    if (error >= 0)
        shape->error_signs |= (uint32_t)SIGN_FIRST_WORD << error;
    if (strcasecmp(word, "not") == 0 || (is_result && strcasecmp(word, "false") == 0))
        shape->error_signs |= SIGN_FALSE;
}

static bool labels_result(const char *word)
{
    static const char *const labels[] = {"ok",        "committed",   "success",    "status",
                                         "code",      "error",       "errno",      "acks",
                                         "result",    "replicas",    "replicated", "error_code",
                                         "errorcode", "status_code", "statuscode"};
    for (size_t i = 0; i < sizeof(labels) / sizeof(labels[0]); i++)
        if (strcasecmp(word, labels[i]) == 0)
            return true;
    return false;
}

/* The label may be the end of a name, as in raft_term, and may be followed by "id". */
static bool labels_incidental(const char *word)
{
    static const char *const labels[] = {"leader", "primary", "master",  "coordinator", "node",
                                         "server", "member",  "host",    "localhost",   "port",
                                         "term",   "epoch",   "version", "revision"};
    size_t end = strlen(word);
    if (end > 2 && strcasecmp(word + end - 2, "id") == 0)
        end -= word[end - 3] == '_' ? 3 : 2;
    for (size_t i = 0; i < sizeof(labels) / sizeof(labels[0]); i++) {
        size_t length = strlen(labels[i]);
        if (length > end)
            continue;
        const char *last = word + end - length;
        bool is_word = last == word || last[-1] == '_' || isupper((unsigned char)*last);
        if (is_word && strncasecmp(last, labels[i], length) == 0)
            return true;
    }
    return false;
}

/* Matches words such as 127.0.0.1:7001 and 1.5ms. */
static bool is_address_or_duration(const char *word)
{
    size_t length = strspn(word, "0123456789."), dots = 0;
    for (size_t i = 0; i < length; i++)
        dots += word[i] == '.';
    return dots == 3 || strcmp(word + length, "ms") == 0;
}

struct success_shape success_shape_of(const struct success_response *response)
{
    struct success_shape shape = {
        .skeleton =
            random_key_fold((uint64_t)response->exit_status, (uint64_t)response->http_status),
        .error_signs = response->exit_status ? SIGN_EXIT : 0,
        .is_blank = response->http_status == 0,
    };
    if (response->http_status >= HTTP_REDIRECT)
        shape.error_signs |= response->http_status >= HTTP_ERROR ? SIGN_HTTP_ERROR : SIGN_REDIRECT;
    bool is_result = false, is_incidental = false;
    for (const char *at = response->text; *(at += strspn(at, " \t\r\n"));) {
        size_t length = measure_random_id(at) ?: word_length(at);
        shape.is_blank = false;
        if (length == 0) {
            shape.skeleton = random_key_fold(shape.skeleton, (unsigned char)*at++);
            continue;
        }
        char *word = memory_must(strndup(at, length));
        size_t field = shape.field_count;
        if (is_echo(response, word))
            shape.skeleton = random_key_fold(shape.skeleton, MARK_ECHO);
        else
            add_word(&shape, word, is_result);
        if (shape.field_count > field && (is_incidental || is_address_or_duration(word)))
            shape.incidental |= UINT64_C(1) << field;
        at += length;
        is_incidental = labels_incidental(word);
        is_result = labels_result(word) && *at && strchr("\"':=", *at);
        free(word);
    }
    return shape;
}

bool success_has_good_status(const struct success_shape *shape)
{
    return !(shape->error_signs & (SIGN_HTTP_ERROR | SIGN_REDIRECT | SIGN_EXIT));
}

bool success_needs_samples(const struct success_shape *shape)
{
    return shape->incidental != (UINT64_C(1) << shape->field_count) - 1;
}

/* Returns the model's count if it has no pattern with this skeleton. */
static size_t find_pattern(const struct success_model *model, const struct success_shape *shape)
{
    size_t i = 0;
    while (i < model->count && model->patterns[i].skeleton != shape->skeleton)
        i++;
    return i;
}

/* A digit below all known values may count too few replicas, so it does not fit. */
static bool fits(const struct success_field *field, uint64_t value)
{
    bool is_too_low = value <= DIGIT_MAX;
    for (size_t i = 0; i < field->count; i++) {
        if (field->values[i] == value)
            return true;
        is_too_low &= value < field->values[i];
    }
    return field->count == SUCCESS_VALUES && !is_too_low;
}

static void add_success(struct success_model *model, const struct success_shape *shape)
{
    size_t index = find_pattern(model, shape);
    if (index == SUCCESS_PATTERNS_MAX)
        return;
    if (index == model->count)
        model->patterns[model->count++].skeleton = shape->skeleton;
    for (size_t i = 0; i < shape->field_count; i++) {
        struct success_field *field = &model->patterns[index].fields[i];
        if (fits(field, shape->fields[i]))
            continue;
        if (field->count < SUCCESS_VALUES)
            field->count++;
        field->values[field->count - 1] = shape->fields[i];
    }
}

static bool is_error(const struct success_model *model, const struct success_shape *shape)
{
    return (shape->error_signs & ~model->harmless_signs) != 0;
}

/* Returns a hash of the fields that do not fit the pattern, or 0 if all do. */
static uint64_t hash_unfamiliar(const struct success_pattern *pattern,
                                const struct success_shape *shape)
{
    uint64_t hash = 0, ignored = pattern->ignores_incidental ? shape->incidental : 0;
    for (size_t i = 0; i < shape->field_count; i++)
        if (!(ignored >> i & 1) && !fits(&pattern->fields[i], shape->fields[i]))
            hash = random_key_fold(hash + i, shape->fields[i]) | 1;
    return hash;
}

bool success_differs_in_field(const struct success_model *model, const struct success_shape *shape)
{
    size_t index = find_pattern(model, shape);
    return index < model->count && hash_unfamiliar(&model->patterns[index], shape) != 0;
}

static bool knows_hidden(const struct success_model *model, const struct success_shape *shape)
{
    for (size_t i = 0; i < model->hidden_count; i++)
        if (model->hidden[i] == shape->hidden)
            return true;
    return !shape->hidden;
}

static bool is_refusal(const struct success_model *model, const struct success_shape *shape)
{
    for (size_t i = 0; i < model->refusal_count; i++)
        if (model->refusals[i] == shape->skeleton || model->refusals[i] == shape->hidden)
            return true;
    return false;
}

static void add_refusal(struct success_model *model, const struct success_shape *shape)
{
    bool looks_familiar = find_pattern(model, shape) < model->count;
    bool is_new = !(looks_familiar && knows_hidden(model, shape)) && !is_refusal(model, shape);
    if (is_new && model->refusal_count < SUCCESS_PATTERNS_MAX)
        model->refusals[model->refusal_count++] = looks_familiar ? shape->hidden : shape->skeleton;
}

enum success_match success_classify(const struct success_model *model,
                                    const struct success_shape *shape)
{
    if (is_error(model, shape))
        return SUCCESS_ERROR;
    if (is_refusal(model, shape))
        return SUCCESS_UNLIKELY;
    size_t index = find_pattern(model, shape);
    if (index == model->count || (shape->is_blank && model->distrusts_blank))
        return SUCCESS_UNFAMILIAR;
    if (hash_unfamiliar(&model->patterns[index], shape))
        return SUCCESS_UNFAMILIAR;
    return knows_hidden(model, shape) ? SUCCESS_FAMILIAR : SUCCESS_UNCONFIRMED;
}

/* Returns whether a field may be all that distinguishes a refusal from this success. */
static bool has_similar_refusal(const struct success_pattern *pattern,
                                const struct success_sample *samples, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!samples[i].is_stored && samples[i].shape.skeleton == pattern->skeleton)
            return true;
    return false;
}

/* A write may be stored although the server reports an error, such as a timeout. */
void success_learn(struct success_model *model, const struct success_sample *samples, size_t count)
{
    memset(model, 0, sizeof(*model));
    model->harmless_signs = ~(uint32_t)SIGN_HTTP_ERROR;
    for (size_t i = 0; i < count; i++)
        if (samples[i].is_stored && !(samples[i].shape.error_signs & SIGN_HTTP_ERROR))
            model->harmless_signs &= samples[i].shape.error_signs;
    for (size_t i = 0; i < count; i++) {
        const struct success_shape *shape = &samples[i].shape;
        if (!samples[i].is_stored || is_error(model, shape))
            continue;
        add_success(model, shape);
        if (!knows_hidden(model, shape) && model->hidden_count < SUCCESS_PATTERNS_MAX)
            model->hidden[model->hidden_count++] = shape->hidden;
    }
    bool has_lost_blank = false;
    for (size_t i = 0; i < count; i++) {
        if (samples[i].is_stored)
            continue;
        add_refusal(model, &samples[i].shape);
        if (success_classify(model, &samples[i].shape) != SUCCESS_FAMILIAR)
            continue;
        model->ambiguous_count++;
        has_lost_blank |= samples[i].shape.is_blank;
    }
    model->distrusts_blank = has_lost_blank;
    for (size_t i = 0; i < model->count; i++)
        model->patterns[i].ignores_incidental =
            !has_similar_refusal(&model->patterns[i], samples, count);
}

void success_confirm(struct success_model *model, const struct success_sample *sample)
{
    size_t index = find_pattern(model, &sample->shape);
    if (index == model->count)
        return;
    uint64_t hash =
        sample->shape.skeleton ^ hash_unfamiliar(&model->patterns[index], &sample->shape);
    struct success_candidate *candidate = &model->candidates[hash % SUCCESS_CANDIDATES];
    if (!sample->is_stored || hash != candidate->hash)
        *candidate = (struct success_candidate){.hash = hash};
    if (sample->is_stored && ++candidate->confirmations >= SUCCESS_CONFIRMATIONS)
        add_success(model, &sample->shape);
}
