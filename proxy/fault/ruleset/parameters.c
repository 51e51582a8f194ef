/* Reads, writes and compares the parameters of a fault through their rows. */
#include "proxy/fault/ruleset_parameters.h"

#include <assert.h>
#include <string.h>

bool ruleset_parameter_applies(const struct ruleset_parameter *parameter,
                               const struct ruleset_fault *fault)
{
    return parameter->models == 0 || (parameter->models >> fault->loss.model & 1);
}

/* Returns the size of the parameter's field, so that it can be copied whatever its type. */
static size_t size_of(const struct ruleset_parameter *parameter)
{
    switch (parameter->kind) {
    case RULESET_PARAMETER_NS:
    case RULESET_PARAMETER_OFFSET:
    case RULESET_PARAMETER_DRIFT:
    case RULESET_PARAMETER_BYTES:
    case RULESET_PARAMETER_RATE:
        return sizeof(uint64_t);
    case RULESET_PARAMETER_PROBABILITY:
    case RULESET_PARAMETER_COUNT:
        return sizeof(uint32_t);
    case RULESET_PARAMETER_DISTRIBUTION:
        return sizeof(enum ruleset_distribution);
    case RULESET_PARAMETER_LOSS_MODEL:
        return sizeof(enum ruleset_loss_model);
    case RULESET_PARAMETER_REPLY:
        return sizeof(enum ruleset_reply);
    case RULESET_PARAMETER_FLAG:
        return sizeof(bool);
    case RULESET_PARAMETER_TEXT:
    case RULESET_PARAMETER_TABLE:
        break;
    }
    assert(false && "a string is not a number");
    return 0;
}

_Static_assert(sizeof(enum ruleset_distribution) == sizeof(uint32_t) &&
                   sizeof(enum ruleset_loss_model) == sizeof(uint32_t) &&
                   sizeof(enum ruleset_reply) == sizeof(uint32_t) && sizeof(bool) == 1,
               "a field is 8, 4 or 1 bytes");

bool ruleset_parameter_allows(const struct ruleset_parameter *parameter, uint64_t value)
{
    return value - parameter->minimum <= parameter->maximum - parameter->minimum;
}

uint64_t ruleset_parameter_get(const struct ruleset_parameter *parameter,
                               const struct ruleset_fault *fault)
{
    const char *field = (const char *)fault + parameter->offset;
    uint64_t value = 0;
    uint32_t half;
    bool flag;
    switch (size_of(parameter)) {
    case sizeof(uint64_t):
        memcpy(&value, field, sizeof(value));
        return value;
    case sizeof(uint32_t):
        memcpy(&half, field, sizeof(half));
        return half;
    default:
        memcpy(&flag, field, sizeof(flag));
        return flag;
    }
}

void ruleset_parameter_set(const struct ruleset_parameter *parameter, struct ruleset_fault *fault,
                           uint64_t value)
{
    char *field = (char *)fault + parameter->offset;
    uint32_t half = (uint32_t)value;
    bool flag = value != 0;
    assert(ruleset_parameter_allows(parameter, value));
    switch (size_of(parameter)) {
    case sizeof(uint64_t):
        memcpy(field, &value, sizeof(value));
        break;
    case sizeof(uint32_t):
        memcpy(field, &half, sizeof(half));
        break;
    default:
        memcpy(field, &flag, sizeof(flag));
    }
}

bool ruleset_parameter_is_text(const struct ruleset_parameter *parameter)
{
    return parameter->kind == RULESET_PARAMETER_TEXT || parameter->kind == RULESET_PARAMETER_TABLE;
}

size_t ruleset_parameter_text_size(const struct ruleset_parameter *parameter)
{
    return parameter->kind == RULESET_PARAMETER_TEXT ? (size_t)parameter->maximum + 1
                                                     : RULESET_NAME_MAX;
}

const char *ruleset_parameter_text(const struct ruleset_parameter *parameter,
                                   const struct ruleset_fault *fault)
{
    assert(ruleset_parameter_is_text(parameter));
    return (const char *)fault + parameter->offset;
}

char *ruleset_parameter_text_field(const struct ruleset_parameter *parameter,
                                   struct ruleset_fault *fault)
{
    assert(ruleset_parameter_is_text(parameter));
    return (char *)fault + parameter->offset;
}

bool ruleset_same_parameters(const struct ruleset_fault *a, const struct ruleset_fault *b)
{
    size_t count;
    const struct ruleset_parameter *parameters = ruleset_parameters(a->type, &count);
    assert(a->type == b->type);
    for (size_t i = 0; i < count; i++) {
        const struct ruleset_parameter *parameter = &parameters[i];
        bool same =
            ruleset_parameter_is_text(parameter)
                ? strcmp(ruleset_parameter_text(parameter, a),
                         ruleset_parameter_text(parameter, b)) == 0
                : ruleset_parameter_get(parameter, a) == ruleset_parameter_get(parameter, b);
        if (!same)
            return false;
    }
    return true;
}
