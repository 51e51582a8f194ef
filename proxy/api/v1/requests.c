/* Serves /v1/faults/NAME/requests. */
#include <errno.h>
#include <stdio.h>

#include "proxy/api/internal.h"

static json_t *encode(const struct fault_request *entry)
{
    char text[FAULT_PREVIEW_MAX + 1] = "", hex[2 * FAULT_PREVIEW_MAX + 1] = "";
    for (size_t i = 0, length = entry->preview_length; i < length; i++) {
        unsigned char byte = entry->preview[i];
        if (i < entry->first_length)
            text[i] = (char)(byte >= ' ' && byte <= '~' ? byte : '.');
        snprintf(hex + 2 * i, 3, "%02x", byte);
    }
    return json_pack(
        "{s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:s*, s:s*, s:o*}", "connection",
        (json_int_t)entry->connection, "request", (json_int_t)entry->request, "at_byte",
        (json_int_t)entry->at_byte, "bytes", (json_int_t)entry->bytes, "reply_bytes",
        (json_int_t)entry->reply_bytes, "fingerprint", (json_int_t)entry->fingerprint,
        "size_fingerprint", (json_int_t)entry->size_fingerprint, "preview", *text ? text : NULL,
        "preview_hex", *hex ? hex : NULL, "closed", entry->is_closed ? json_true() : NULL);
}

int api_list_requests(struct api_call *call, struct error *error)
{
    const struct api_backend *backend = &call->api->backend;
    const struct ruleset_fault *fault = ruleset_find_fault(api_current(call), call->name);
    uint64_t identity;
    if (!fault)
        return api_no_such(call, "fault", error);
    if (fault->type != RULESET_RECORD || !backend->fault_requests)
        return error_set(error, -EINVAL,
                         "fault '%s' does not list requests: add a fault of the type record",
                         fault->name);
    const struct fault_requests *log =
        backend->fault_requests(backend->context, fault->name, &identity);
    uint64_t count = log->count;
    json_t *requests = json_array();
    for (size_t i = 0; i < count && i < FAULT_REQUESTS_MAX; i++)
        if (log->entries[i].fault == identity)
            json_array_append_new(requests, encode(&log->entries[i]));
    call->result =
        json_pack("{s:o, s:b}", "requests", requests, "truncated", count > FAULT_REQUESTS_MAX);
    return API_OK;
}
