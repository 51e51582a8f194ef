/* A store maps canonical JSON to canonical JSON. A request is evaluated against a value, which
 * gives the response and the new value. The services differ in which value they use.
 *
 * seq-kv uses any of the last 32 states that is no older than what the sender has seen, or the
 * newest if the request changes something. It derives old states by undoing the latest changes.
 *
 * lww-kv has two stores, and either may respond. Maelstrom's documentation says that they merge,
 * but its code discards the merged result, so nodes must cope with replicas that never converge. */
#include "chaos/maelstrom/services.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/random.h"

enum { STATES = 32, STORES = MAELSTROM_LWW_KV + 2, ENTRY_BYTES = 128 };

const char *const maelstrom_service_names[] = {"lin-kv", "seq-kv", "lww-kv", "lin-tso"};

struct maelstrom_services {
    struct random_stream random;
    json_t *stores[STORES];
    size_t bytes;
    uint64_t timestamp;
    /* Only seq-kv uses the following members. */
    uint64_t newest;
    json_t *seen; /* maps each sender to the latest state that it has seen */
    struct change {
        char *key;
        json_t *before;
    } changes[STATES]; /* [n % STATES] led to state n */
};

struct request {
    enum { READ, WRITE, CAS } type;
    bool creates;
    struct text key, from, to;
};

/* Returns whether the request writes its key. `value` is NULL if the key does not exist. */
static bool writes(const struct request *request, const char *value)
{
    if (request->type != CAS)
        return request->type == WRITE;
    return value ? strcmp(value, text_get(&request->from)) == 0 : request->creates;
}

static void append_response(const struct request *request, const char *value, struct text *out)
{
    if (writes(request, value))
        text_append(out, "{\"type\":\"%s_ok\"", request->type == CAS ? "cas" : "write");
    else if (!value)
        text_append(out, "{\"type\":\"error\",\"code\":20,\"text\":\"key does not exist\"");
    else if (request->type == CAS)
        text_append(
            out,
            "{\"type\":\"error\",\"code\":22,\"text\":\"current value is not the expected one\"");
    else
        text_append(out, "{\"type\":\"read_ok\",\"value\":%s", value);
}

static void apply(struct maelstrom_services *self, json_t *store, const struct request *request,
                  struct text *out)
{
    const char *key = text_get(&request->key);
    const char *value = json_string_value(json_object_get(store, key));
    append_response(request, value, out);
    if (!writes(request, value))
        return;
    self->bytes += request->to.length + (value ? 0 : request->key.length + ENTRY_BYTES);
    self->bytes -= value ? strlen(value) : 0;
    json_object_set_new_nocheck(store, key,
                                memory_must(json_string_nocheck(text_get(&request->to))));
}

static const char *value_in_state(const struct maelstrom_services *self, uint64_t state,
                                  const char *key)
{
    while (++state <= self->newest)
        if (strcmp(self->changes[state % STATES].key, key) == 0)
            return json_string_value(self->changes[state % STATES].before);
    return json_string_value(json_object_get(self->stores[MAELSTROM_SEQ_KV], key));
}

static void apply_sequential(struct maelstrom_services *self, const char *sender,
                             const struct request *request, struct text *out)
{
    const char *key = text_get(&request->key);
    uint64_t state = (uint64_t)json_integer_value(json_object_get(self->seen, sender));
    if (self->newest - state >= STATES)
        state = self->newest - (STATES - 1);
    state += random_below(random_next(&self->random), self->newest - state + 1);
    const char *value = value_in_state(self, state, key);
    if (!writes(request, value) || (value && strcmp(value, text_get(&request->to)) == 0)) {
        append_response(request, value, out);
    } else {
        json_t *store = self->stores[MAELSTROM_SEQ_KV];
        state = ++self->newest;
        struct change *change = &self->changes[state % STATES];
        free(change->key);
        json_decref(change->before);
        *change = (struct change){memory_copy_text(key), json_incref(json_object_get(store, key))};
        apply(self, store, request, out);
    }
    json_object_set_new(self->seen, sender, memory_must(json_integer((json_int_t)state)));
}

static bool ask_store(struct maelstrom_services *self, enum maelstrom_service service,
                      const char *sender, struct raw body, struct text *out)
{
    struct raw type = raw_member(body, "type");
    struct request request = {.type = raw_is_string(type, "cas")     ? CAS
                                      : raw_is_string(type, "write") ? WRITE
                                                                     : READ};
    bool lww = service == MAELSTROM_LWW_KV;
    if (request.type == READ && !raw_is_string(type, "read"))
        return false;
    request.creates = !lww && raw_is_true(raw_member(body, "create_if_not_exists"));
    raw_append_canonical(&request.key, raw_member(body, "key"));
    raw_append_canonical(&request.from, raw_member(body, "from"));
    raw_append_canonical(&request.to, raw_member(body, request.type == CAS ? "to" : "value"));
    if (service == MAELSTROM_SEQ_KV)
        apply_sequential(self, sender, &request, out);
    else
        apply(self, self->stores[service + (lww ? random_next(&self->random) % 2 : 0)], &request,
              out);
    text_free(&request.key);
    text_free(&request.from);
    text_free(&request.to);
    return true;
}

bool maelstrom_services_response(struct maelstrom_services *services,
                                 enum maelstrom_service service, const char *sender,
                                 struct raw body, struct text *response)
{
    if (service == MAELSTROM_LIN_TSO) {
        if (!raw_is_string(raw_member(body, "type"), "ts"))
            return false;
        text_append(response, "{\"type\":\"ts_ok\",\"ts\":%" PRIu64, services->timestamp++);
    } else if (!ask_store(services, service, sender, body, response)) {
        return false;
    }
    text_append(response, ",\"in_reply_to\":");
    raw_append_canonical(response, raw_member(body, "msg_id"));
    text_append(response, "}");
    return true;
}

struct maelstrom_services *maelstrom_services_create(uint64_t seed)
{
    struct maelstrom_services *services = memory_allocate_zeroed(1, sizeof(*services));
    services->random.key = random_key_fold_text(seed, "services");
    services->seen = memory_must(json_object());
    for (size_t i = 0; i < STORES; i++)
        services->stores[i] = memory_must(json_object());
    return services;
}

void maelstrom_services_destroy(struct maelstrom_services *services)
{
    for (size_t i = 0; i < STORES; i++)
        json_decref(services->stores[i]);
    for (size_t i = 0; i < STATES; i++) {
        free(services->changes[i].key);
        json_decref(services->changes[i].before);
    }
    json_decref(services->seen);
    free(services);
}

size_t maelstrom_services_bytes(const struct maelstrom_services *services)
{
    return services->bytes;
}
