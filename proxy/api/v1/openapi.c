/* Serves /v1/openapi.json, the OpenAPI 3.1 description of this API.
 *
 * Theory of operation. The file openapi.json has the paths, and every schema that does not depend
 * on a fault type. This file adds one schema for each type from the type's table of parameters, so
 * a new type or parameter needs no change here. The schema FaultChange in the file lists the fields
 * that all faults share, and each type's schema starts as a copy of them. */
#include <ctype.h>
#include <string.h>

#include "proxy/api/internal.h"
#include "proxy/base/version.h"
#include "proxy/fault/ruleset_parameter_text.h"
#include "proxy/fault/type.h"

static const char openapi_template[] = {
#embed "proxy/api/v1/openapi.json" suffix(, 0)
};

static json_t *describe_names(const struct ruleset_parameter *parameter)
{
    json_t *names = json_array();
    for (uint64_t i = parameter->minimum; i <= parameter->maximum; i++) {
        const char *name = parameter->kind == RULESET_PARAMETER_DISTRIBUTION
                               ? ruleset_distribution_name((enum ruleset_distribution)i)
                           : parameter->kind == RULESET_PARAMETER_REPLY
                               ? ruleset_reply_name((enum ruleset_reply)i)
                               : ruleset_loss_model_name((enum ruleset_loss_model)i);
        json_array_append_new(names, json_string(name));
    }
    return json_pack("{s:s, s:o}", "type", "string", "enum", names);
}

static json_t *describe_integer(const struct ruleset_parameter *parameter)
{
    bool is_signed =
        parameter->kind == RULESET_PARAMETER_OFFSET || parameter->kind == RULESET_PARAMETER_DRIFT;
    json_t *schema = json_pack("{s:s, s:s, s:I}", "type", "integer", "format", "int64", "minimum",
                               (json_int_t)parameter->minimum);
    if (is_signed || parameter->maximum < INT64_MAX)
        json_object_set_new(schema, "maximum", json_integer((json_int_t)parameter->maximum));
    return schema;
}

static json_t *describe_parameter(const struct ruleset_parameter *parameter)
{
    switch (parameter->kind) {
    case RULESET_PARAMETER_PROBABILITY:
        return json_pack("{s:s, s:f, s:f}", "type", "number", "minimum",
                         (double)parameter->minimum / RANDOM_PPB_ONE, "maximum",
                         (double)parameter->maximum / RANDOM_PPB_ONE);
    case RULESET_PARAMETER_FLAG:
        return json_pack("{s:s}", "type", "boolean");
    case RULESET_PARAMETER_DISTRIBUTION:
    case RULESET_PARAMETER_LOSS_MODEL:
    case RULESET_PARAMETER_REPLY:
        return describe_names(parameter);
    case RULESET_PARAMETER_TEXT:
    case RULESET_PARAMETER_TABLE:
        return json_pack("{s:s}", "type", "string");
    default:
        return describe_integer(parameter);
    }
}

/* `shared` has the fields of every fault. The type's parameters are also added to `changeable`,
 * where they have no range, because several types may use the same key. */
static json_t *describe_type(const struct fault_type *type, json_t *shared, json_t *changeable)
{
    json_t *properties =
        json_pack("{s:{s:s, s:[s]}}", "type", "type", "string", "enum", type->name);
    json_t *required = json_pack("[s]", "type");
    for (size_t i = 0; i < type->parameter_count; i++) {
        const struct ruleset_parameter *parameter = &type->parameters[i];
        json_t *schema = describe_parameter(parameter), *unlimited = json_copy(schema);
        json_object_del(unlimited, "minimum");
        json_object_del(unlimited, "maximum");
        json_object_set_new(changeable, parameter->key, unlimited);
        json_object_set_new(properties, parameter->key, schema);
        if (parameter->required && parameter->models == 0)
            json_array_append_new(required, json_string(parameter->key));
    }
    json_object_update_missing(properties, shared);
    return json_pack("{s:s, s:s*, s:o, s:o}", "type", "object", "description", type->verb.summary,
                     "required", required, "properties", properties);
}

/* Turns "slow_close" into "SlowCloseFault". */
static void append_schema_name(struct text *text, const char *type)
{
    for (const char *at = type; *at; at++) {
        if (*at != '_')
            text_append(text, "%c",
                        at == type || at[-1] == '_' ? toupper((unsigned char)*at) : *at);
    }
    text_append(text, "Fault");
}

static void add_faults(json_t *schemas)
{
    json_t *changeable = json_object_get(json_object_get(schemas, "FaultChange"), "properties");
    for (size_t i = 0; i < ruleset_reach_count; i++)
        json_object_set_new(changeable, ruleset_reach[i].key,
                            describe_parameter(&ruleset_reach[i]));
    json_t *shared = json_copy(changeable), *choices = json_array(), *mapping = json_object();
    for (int i = 0; i < RULESET_FAULT_TYPES; i++) {
        const struct fault_type *type = fault_type_of((enum ruleset_fault_type)i);
        struct text name = {0};
        append_schema_name(&name, type->name);
        json_t *reference = json_sprintf("#/components/schemas/%s", text_get(&name));
        json_object_set_new(schemas, text_get(&name), describe_type(type, shared, changeable));
        json_array_append_new(choices, json_pack("{s:O}", "$ref", reference));
        json_object_set_new(mapping, type->name, reference);
        text_free(&name);
    }
    json_object_set_new(schemas, "Fault",
                        json_pack("{s:o, s:{s:s, s:o}}", "oneOf", choices, "discriminator",
                                  "propertyName", "type", "mapping", mapping));
    json_decref(shared);
}

int api_get_openapi(struct api_call *call, struct error *error)
{
    json_t *document = memory_must(json_loads(openapi_template, JSON_REJECT_DUPLICATES, NULL));
    (void)error;
    json_object_set_new(json_object_get(document, "info"), "version", json_string(SEVER_VERSION));
    add_faults(json_object_get(json_object_get(document, "components"), "schemas"));
    call->result = document;
    return API_OK;
}
