/* Collects the refusals, so that the user sees all of them at once, each with the ways on. */
#include <errno.h>
#include <string.h>

#include "chaos/compose/translate/internal.h"
#include "proxy/base/json_text.h"

void compose_refuse_at(struct translation *all, const char *kind, const char *name,
                       const char *place, const char *reason, const char *advice)
{
    compose_add_unique(
        all->refusals,
        memory_must(json_pack("{s:s, s:s, s:s, s:o}", "place", place, "reason", reason, "advice",
                              advice, "services", compose_find_users(all, kind, name))));
}

void compose_refuse(const struct service *service, const char *key, const char *advice,
                    const char *format, ...)
{
    struct text place = {0}, reason = {0};
    va_list arguments;
    va_start(arguments, format);
    text_append_va(&reason, format, arguments);
    va_end(arguments);
    text_append(&place, "services.%s.%s", service->name, key);
    compose_refuse_at(service->all, "services", service->name, text_get(&place), text_get(&reason),
                      advice);
    text_free(&place);
    text_free(&reason);
}

static void describe(const struct translation *all, const json_t *refusal, const json_t *side,
                     struct text *out)
{
    const json_t *services = json_object_get(refusal, "services");
    size_t count = json_array_size(services);
    text_append(out, "%s: %s", json_text_at(refusal, "reason"), json_text_at(refusal, "advice"));
    if (!count || count == json_object_size(all->services))
        return;
    text_append(out, "; or leave the service%s out with 'without: [", count == 1 ? "" : "s");
    for (size_t i = 0; i < count; i++)
        text_append(out, "%s%s", i ? ", " : "", json_text(json_array_get(services, i)));
    text_append(out, "]' in the experiment's 'compose'");
    if (json_object_size(side)) {
        text_append(out, ", as 'sever init' does");
        return;
    }
    text_append(out, ", or with 'sever init");
    for (size_t i = 0; i < count; i++)
        text_append(out, " --without %s", json_text(json_array_get(services, i)));
    text_append(out, "'");
}

int compose_report_refusals(struct translation *all, struct text *lines, struct error *error)
{
    size_t count = json_array_size(all->refusals);
    json_t *side = compose_choose_side_services(all);
    struct text places = {0}, message = {0};
    for (size_t i = 0; i < count; i++) {
        const json_t *refusal = json_array_get(all->refusals, i);
        const char *place = json_text_at(refusal, "place");
        text_clear(&message);
        describe(all, refusal, side, &message);
        text_append(&places, "%s%s", i ? ", " : "", place);
        if (count > 1)
            text_append(lines, "%s: %s\n", place, text_get(&message));
    }
    if (count > 1)
        error_set(error, -EINVAL, "%zu settings are refused: %s", count, text_get(&places));
    else
        error_set_at(error, -EINVAL, text_get(&places), "%s", text_get(&message));
    json_decref(side);
    text_free(&places);
    text_free(&message);
    return -EINVAL;
}
