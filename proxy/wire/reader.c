/* Theory of operation. Each field passes through one function of this file, which knows its key and
 * so its location. A decoder prefixes its object's location ("faults[2]") afterwards, with
 * error_prefix_place. JSON has one number type, so an integer may be written as 8e7. jansson reads
 * that as a double, which is accepted if it is exact. */
#include "proxy/wire/reader.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/random.h"

#define EXACT_MAX 9007199254740992.0 /* 2^53 */

const char *reader_type_name(const json_t *json)
{
    switch (json_typeof(json)) {
    case JSON_OBJECT:
        return "an object";
    case JSON_ARRAY:
        return "an array";
    case JSON_STRING:
        return "a string";
    case JSON_INTEGER:
    case JSON_REAL:
        return "a number";
    case JSON_TRUE:
    case JSON_FALSE:
        return "true or false";
    case JSON_NULL:
        break;
    }
    return "null";
}

void reader_fail(struct reader *reader, const char *place, const char *format, ...)
{
    char message[ERROR_MESSAGE_MAX];
    if (reader->code < 0)
        return;
    va_list args;
    va_start(args, format);
    vsnprintf(message, sizeof(message), format, args);
    va_end(args);
    reader->code = error_set_at(reader->error, -EINVAL, place, "%s", message);
}

static bool listed(const char *const *keys, const char *key)
{
    for (; *keys; keys++)
        if (strcmp(*keys, key) == 0)
            return true;
    return false;
}

static void refuse_key(struct reader *reader, const char *key, const char *const *keys)
{
    char allowed[ERROR_MESSAGE_MAX / 2] = "";
    size_t length = 0;
    for (size_t i = 0; keys[i] && length < sizeof(allowed); i++)
        length += (size_t)snprintf(allowed + length, sizeof(allowed) - length, "%s%s",
                                   i > 0 ? ", " : "", keys[i]);
    reader_fail(reader, key, "unknown key '%.64s'; the allowed keys are %s", key, allowed);
}

void reader_open(struct reader *reader, json_t *json, const char *const *keys,
                 const char *const *ignored, struct error *error)
{
    *reader = (struct reader){.object = json, .error = error};
    if (!json_is_object(json)) {
        reader_fail(reader, "", "expected an object, not %s", reader_type_name(json));
        return;
    }
    const char *key;
    json_t *value;
    json_object_foreach(json, key, value) if (!listed(keys, key) && !listed(ignored, key))
    {
        refuse_key(reader, key, keys);
        return;
    }
}

bool reader_has(const struct reader *reader, const char *key)
{
    const json_t *value = json_object_get(reader->object, key);
    return value && !json_is_null(value);
}

/* Returns the key's value, or NULL if it is absent. A missing required key is recorded as a
 * failure. */
static json_t *get(struct reader *reader, const char *key, bool required)
{
    if (reader->code < 0)
        return NULL;
    if (reader_has(reader, key))
        return json_object_get(reader->object, key);
    if (required)
        reader_fail(reader, key, "'%s' is missing", key);
    return NULL;
}

json_t *reader_array(struct reader *reader, const char *key)
{
    json_t *value = get(reader, key, false);
    if (value && !json_is_array(value)) {
        reader_fail(reader, key, "expected an array, not %s", reader_type_name(value));
        return NULL;
    }
    return value;
}

int reader_copy_text(json_t *json, const char *place, char *buffer, size_t size,
                     struct error *error)
{
    if (!json_is_string(json))
        return error_set_at(error, -EINVAL, place, "expected a string, not %s",
                            reader_type_name(json));
    size_t length = json_string_length(json);
    if (length >= size)
        return error_set_at(error, -EINVAL, place, "expected a string of at most %zu bytes",
                            size - 1);
    if (memchr(json_string_value(json), '\0', length))
        return error_set_at(error, -EINVAL, place, "a string must not contain NUL");
    memset(buffer, 0, size);
    memcpy(buffer, json_string_value(json), length);
    return 0;
}

void reader_text(struct reader *reader, const char *key, bool required, char *buffer, size_t size)
{
    json_t *value = get(reader, key, required);
    if (value)
        reader->code = reader_copy_text(value, key, buffer, size, reader->error);
}

/* Reads a signed 64-bit integer, which may also be written as an exact real. */
static bool read_integer(struct reader *reader, const char *key, json_t *json, int64_t *value)
{
    if (json_is_integer(json)) {
        *value = json_integer_value(json);
        return true;
    }
    if (!json_is_real(json)) {
        reader_fail(reader, key, "expected an integer, not %s", reader_type_name(json));
        return false;
    }
    double real = json_real_value(json);
    if (!(real >= -EXACT_MAX && real <= EXACT_MAX) || real != (double)(int64_t)real) {
        reader_fail(reader, key, "expected an integer, not %g", real);
        return false;
    }
    *value = (int64_t)real;
    return true;
}

void reader_unsigned(struct reader *reader, const char *key, bool required, uint64_t *value)
{
    json_t *json = get(reader, key, required);
    int64_t number = 0;
    if (!json || !read_integer(reader, key, json, &number))
        return;
    if (number < 0)
        reader_fail(reader, key, "expected a number of at least 0, not %lld", (long long)number);
    else
        *value = (uint64_t)number;
}

void reader_signed(struct reader *reader, const char *key, int64_t *value)
{
    json_t *json = get(reader, key, false);
    int64_t number = 0;
    if (json && read_integer(reader, key, json, &number))
        *value = number;
}

void reader_bool(struct reader *reader, const char *key, bool *value)
{
    json_t *json = get(reader, key, false);
    if (!json)
        return;
    if (!json_is_boolean(json))
        reader_fail(reader, key, "expected true or false, not %s", reader_type_name(json));
    else
        *value = json_is_true(json);
}

void reader_probability(struct reader *reader, const char *key, bool required, uint32_t *ppb)
{
    json_t *json = get(reader, key, required);
    if (!json)
        return;
    double value = json_number_value(json);
    if (!json_is_number(json) || !(value >= 0 && value <= 1))
        reader_fail(reader, key, "expected a number from 0 to 1, such as 0.05 for 5%%");
    else
        *ppb = (uint32_t)(value * RANDOM_PPB_ONE + 0.5);
}

void reader_enum(struct reader *reader, const char *key, bool required, reader_parse_fn parse,
                 int *value)
{
    json_t *json = get(reader, key, required);
    if (!json)
        return;
    struct error why = {0};
    if (!json_is_string(json))
        reader_fail(reader, key, "expected a string, not %s", reader_type_name(json));
    else if (parse(json_string_value(json), value, &why) < 0)
        reader_fail(reader, key, "%s", why.message);
}
