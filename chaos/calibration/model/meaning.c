#include "chaos/calibration/model/meaning.h"

#include <string.h>

#include "proxy/base/random.h"

enum { SIGN_NEGATIVE = 1, SIGN_ZERO = 2, SIGN_POSITIVE = 4 };
enum { DIGIT_MAX = 9, RESULT_MAX = 99999, RANDOM_LENGTH_MIN = 6 };

static uint32_t hash_word(const struct reply_word *word)
{
    return (uint32_t)random_key_fold_text(word->echo != NULL, word->echo ?: word->text);
}

static uint8_t sign_of(const struct reply_word *word)
{
    if (word->kind != REPLY_NUMBER)
        return 0;
    return word->number < 0 ? SIGN_NEGATIVE : word->number == 0 ? SIGN_ZERO : SIGN_POSITIVE;
}

static bool is_random(const struct meaning_field *field)
{
    return field->count > MEANING_VALUES;
}

static bool has_value(const struct meaning_field *field, uint32_t hash)
{
    for (size_t i = 0; i < field->count && i < MEANING_VALUES; i++)
        if (field->values[i] == hash)
            return true;
    return false;
}

static bool names_result(const struct reply_word *word)
{
    static const char *const parts[] = {"ok",   "status", "code", "err*",      "success*", "result",
                                        "acks", "rc",     "ret",  "committed", "replica*", NULL};
    return reply_name_has(word->label, parts);
}

/* A truth value may be the result whatever its name, as in "leader": false. */
static bool is_incidental(const struct reply_word *word)
{
    static const char *const constants[] = {"true", "false", "null", "none", "nil", NULL};
    if (word->echo || (word->kind == REPLY_TEXT && reply_name_has(word->text, constants)))
        return false;
    return reply_is_time(word) || reply_names_request(word) || reply_names_server(word);
}

/* Returns the pattern's count if it has no such field. */
static size_t find_field(const struct meaning_pattern *pattern, uint32_t place)
{
    size_t i = 0;
    while (i < pattern->count && pattern->fields[i].place != place)
        i++;
    return i;
}

static void add_word(struct meaning_pattern *pattern, const struct reply_word *word)
{
    size_t index = find_field(pattern, word->place), length = strlen(word->text);
    if (index == MEANING_FIELDS_MAX)
        return;
    struct meaning_field *field = &pattern->fields[index];
    bool is_digit = word->kind == REPLY_NUMBER && word->number >= 0 && word->number <= DIGIT_MAX;
    if (index == pattern->count) {
        pattern->count++;
        *field = (struct meaning_field){.place = word->place,
                                        .shortest = UINT8_MAX,
                                        .digit = (int8_t)(is_digit ? word->number : -1),
                                        .is_result = names_result(word),
                                        .is_incidental = is_incidental(word)};
    }
    if (!is_random(field) && !has_value(field, hash_word(word))) {
        if (field->count < MEANING_VALUES)
            field->values[field->count] = hash_word(word);
        field->count++;
    }
    field->kinds |= (uint8_t)word->kind;
    field->signs |= sign_of(word);
    field->is_long |= word->kind == REPLY_NUMBER && word->number > RESULT_MAX;
    if (length < field->shortest)
        field->shortest = (uint8_t)length;
}

static void add_example(struct meaning_model *model, const struct meaning_example *example)
{
    const struct reply *reply = example->reply;
    size_t index = 0;
    while (index < model->count && (model->patterns[index].outline != reply->outline ||
                                    model->patterns[index].meaning != example->meaning))
        index++;
    if (index == MEANING_PATTERNS_MAX)
        return;
    struct meaning_pattern *pattern = &model->patterns[index];
    model->count += index == model->count;
    pattern->outline = reply->outline;
    pattern->meaning = example->meaning;
    pattern->examples++;
    for (size_t i = 0; i < reply->count; i++)
        if (!reply->words[i].is_key)
            add_word(pattern, &reply->words[i]);
}

static bool fits_number(const struct meaning_field *field, const struct reply_word *word)
{
    bool has_usual_sign = (field->signs & sign_of(word)) != 0;
    if (field->is_result)
        return field->count > 1 && has_usual_sign && (is_random(field) || !*word->label);
    if (field->count == 1 && field->digit >= 0)
        return *word->label && word->number > field->digit;
    return *word->label || has_usual_sign || (word->number > 0 && field->count > 1);
}

static bool fits_field(const struct meaning_field *field, const struct reply_word *word)
{
    if (has_value(field, hash_word(word)))
        return true;
    if (word->echo)
        return false;
    if (field->is_incidental && !field->is_result && is_incidental(word))
        return true;
    if (word->kind == REPLY_NUMBER && field->kinds & REPLY_NUMBER)
        return fits_number(field, word);
    if (word->kind == REPLY_CODE && field->kinds & REPLY_CODE)
        return !field->is_result || is_random(field);
    /* A random word may happen to have only digits, or none. */
    size_t length = strlen(word->text);
    bool may_be_any = field->kinds != REPLY_NUMBER || word->kind == REPLY_CODE;
    return is_random(field) && may_be_any && length >= field->shortest &&
           (length >= RANDOM_LENGTH_MIN || field->kinds & REPLY_TEXT);
}

/* A read may add details to its data, such as the latest transactions beside a balance. */
static bool is_detail(const struct reply_word *word, const struct reply_word *data)
{
    return data && word->depth > data->depth && !names_result(word);
}

/* A list under a key may have grown by further numbers. */
static bool fits_pattern(const struct meaning_pattern *pattern, const struct reply *reply,
                         uint32_t ignored_place)
{
    if (pattern->outline != reply->outline || reply->is_too_long)
        return false;
    const struct reply_word *data = reply_find(reply, ignored_place);
    for (size_t i = 0; i < reply->count; i++) {
        const struct reply_word *word = &reply->words[i];
        if (word->is_key || word == data || is_detail(word, data))
            continue;
        size_t index = find_field(pattern, word->place);
        bool fits = index < pattern->count
                        ? fits_field(&pattern->fields[index], word)
                        : word->kind != REPLY_TEXT || pattern->count == MEANING_FIELDS_MAX;
        if (!fits)
            return false;
    }
    return true;
}

static bool fits_meaning(const struct meaning_model *model, const struct reply *reply,
                         enum meaning meaning, uint32_t ignored_place)
{
    for (size_t i = 0; i < model->count; i++) {
        const struct meaning_pattern *pattern = &model->patterns[i];
        bool is_proven = meaning == MEANING_SUCCESS || pattern->examples >= MEANING_REFUSALS_MIN;
        if (pattern->meaning == meaning && is_proven && fits_pattern(pattern, reply, ignored_place))
            return true;
    }
    return false;
}

static size_t find_conflict(const struct meaning_model *model,
                            const struct meaning_example *examples, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        enum meaning other =
            examples[i].meaning == MEANING_SUCCESS ? MEANING_REFUSAL : MEANING_SUCCESS;
        if (fits_meaning(model, examples[i].reply, other, 0))
            return i;
    }
    return count;
}

static bool separates(const struct meaning_field *success, const struct meaning_field *refusal)
{
    if (success->kinds != REPLY_NUMBER || refusal->kinds != REPLY_NUMBER)
        return false;
    if (!(success->signs & refusal->signs))
        return true;
    return success->count == 1 && !is_random(refusal) && !success->is_long &&
           !success->is_incidental && !has_value(refusal, success->values[0]);
}

static void mark_results(struct meaning_pattern *success, struct meaning_pattern *refusal)
{
    for (size_t i = 0; i < success->count; i++) {
        size_t index = find_field(refusal, success->fields[i].place);
        if (index < refusal->count && separates(&success->fields[i], &refusal->fields[index]))
            success->fields[i].is_result = refusal->fields[index].is_result = true;
    }
}

size_t meaning_learn(struct meaning_model *model, const struct meaning_example *examples,
                     size_t count)
{
    memset(model, 0, sizeof(*model));
    for (size_t i = 0; i < count; i++)
        add_example(model, &examples[i]);
    if (find_conflict(model, examples, count) == count)
        return count;
    for (struct meaning_pattern *one = model->patterns; one < model->patterns + model->count; one++)
        for (size_t i = 0; one->meaning == MEANING_SUCCESS && i < model->count; i++)
            if (model->patterns[i].meaning == MEANING_REFUSAL &&
                model->patterns[i].outline == one->outline)
                mark_results(one, &model->patterns[i]);
    return find_conflict(model, examples, count);
}

enum meaning meaning_of(const struct meaning_model *model, const struct reply *reply)
{
    bool is_success = fits_meaning(model, reply, MEANING_SUCCESS, 0);
    if (is_success == fits_meaning(model, reply, MEANING_REFUSAL, 0))
        return MEANING_UNKNOWN;
    return is_success ? MEANING_SUCCESS : MEANING_REFUSAL;
}

bool meaning_has_data(const struct meaning_model *model, const struct reply *reply, uint32_t place)
{
    return fits_meaning(model, reply, MEANING_SUCCESS, place);
}
