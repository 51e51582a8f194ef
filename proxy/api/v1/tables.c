/* Serves /v1/tables. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "proxy/api/internal.h"
#include "proxy/wire/codec.h"

static void set_used_by(const struct api_call *call, json_t *json, const char *table)
{
    const struct ruleset *ruleset = api_current(call);
    json_t *faults = json_array();
    for (size_t i = 0; i < ruleset->fault_count; i++)
        if (api_names_table(&ruleset->faults[i], table))
            json_array_append_new(faults, json_string(ruleset->faults[i].name));
    json_object_set_new(json, "used_by", faults);
}

static int respond_with(struct api_call *call, const char *name, int status)
{
    call->result = wire_encode_table(ruleset_find_table(api_current(call), name));
    set_used_by(call, call->result, name);
    return status;
}

/* The list omits the values, because there can be 64 tables with 65536 values each. */
int api_list_tables(struct api_call *call, struct error *error)
{
    const struct ruleset *ruleset = api_current(call);
    json_t *tables = json_array();
    (void)error;
    for (size_t i = 0; i < ruleset->table_count; i++) {
        const struct ruleset_table *table = &ruleset->tables[i];
        json_t *json =
            json_pack("{s:s, s:I}", "name", table->name, "value_count", (json_int_t)table->count);
        set_used_by(call, json, table->name);
        json_array_append_new(tables, json);
    }
    call->result = json_pack("{s:o}", "tables", tables);
    return API_OK;
}

int api_get_table(struct api_call *call, struct error *error)
{
    if (!ruleset_find_table(api_current(call), call->name))
        return api_no_such(call, "table", error);
    return respond_with(call, call->name, API_OK);
}

int api_add_table(struct api_call *call, struct error *error)
{
    struct ruleset_table table;
    struct ruleset next;
    int code = wire_decode_table(call->body, &table, error);
    if (code < 0)
        return code;
    if (ruleset_find_table(api_current(call), table.name)) {
        free(table.values);
        return error_set_at(error, -EEXIST, "name", "the name '%s' is taken", table.name);
    }
    ruleset_copy(&next, api_current(call));
    ruleset_set_table(&next, &table);
    free(table.values);
    code = api_apply_element(call, &next, "tables", next.table_count - 1, error);
    ruleset_free(&next);
    return code < 0 ? code : respond_with(call, table.name, API_CREATED);
}

/* Returns -EINVAL and names the first fault that uses the table, if there is one. */
[[nodiscard]]
static int check_unused(const struct ruleset *ruleset, const char *table, struct error *error)
{
    for (size_t i = 0; i < ruleset->fault_count; i++) {
        char place[ERROR_PLACE_MAX];
        if (!api_names_table(&ruleset->faults[i], table))
            continue;
        snprintf(place, sizeof(place), "faults[%zu].table", i);
        return error_set_at(error, -EINVAL, place,
                            "fault '%s' uses this table: remove the fault first",
                            ruleset->faults[i].name);
    }
    return 0;
}

int api_remove_table(struct api_call *call, struct error *error)
{
    struct ruleset next;
    if (!ruleset_find_table(api_current(call), call->name))
        return api_no_such(call, "table", error);
    int code = check_unused(api_current(call), call->name, error);
    if (code < 0)
        return code;
    ruleset_copy(&next, api_current(call));
    ruleset_remove_table(&next, call->name);
    code = api_apply(call, &next, error);
    ruleset_free(&next);
    return code < 0 ? code : API_NO_CONTENT;
}
