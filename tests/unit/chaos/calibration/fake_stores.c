#include "tests/unit/chaos/calibration/fake_stores.h"

#include <string.h>

#include "proxy/base/json_text.h"

bool fake_is_read(const struct fake_request *request)
{
    return strcmp(request->type, "read") == 0;
}

bool fake_has_key(const struct fake_request *request)
{
    return json_object_get(world.data, request->key) != NULL;
}

struct fake_response fake_store(const struct fake_request *request)
{
    if (strcmp(request->type, "write") == 0) {
        json_object_set_new(world.data, request->key, json_string(request->value));
        return fake_respond(200, "stored");
    }
    if (!fake_has_key(request))
        return fake_respond(404, "no such key");
    if (fake_is_read(request))
        return fake_respond(200, "%s", json_text_at(world.data, request->key));
    json_object_del(world.data, request->key);
    return fake_respond(200, "removed");
}

struct fake_response fake_replica(const struct fake_request *request)
{
    return fake_is_read(request) ? fake_store(request) : fake_respond(503, "read only");
}

struct fake_response fake_stranger(const struct fake_request *)
{
    return fake_respond(404, "no such page");
}
