/* The input is what a Kubernetes API server sends: a line with a list, and then a stream of events.
 * Every object that arrives is read both as a Pod and as a Ruleset. */
#include "tests/fuzz/fuzz.h"

#include "proxy/kubernetes/internal.h"
#include "proxy/kubernetes/resource.h"

static void read_resource(json_t *resource, json_t *pods)
{
    struct kube_spec spec;
    fuzz_is_read(kube_check_selectors(resource, &fuzz_error));
    fuzz_is_read(kube_check_reports(resource, pods, 2, &fuzz_error));
    fuzz_is_read(kube_check_former_hosts(resource, 2, &fuzz_error));
    json_t *merged = kube_merge_reports(resource, pods);
    require(json_array_size(kube_at(merged, "nodes")) == json_array_size(pods));
    require(kube_number(merged, "lapses") >= 0);
    json_decref(merged);
    if (!fuzz_is_read(kube_spec_read(resource, pods, 1000, &spec, &fuzz_error)))
        return;
    require(ruleset_check(&spec.ruleset, &fuzz_error) == 0 && spec.changes_at_ns > 1000);
    require(spec.ruleset.route_count == 0 && spec.ruleset.clock_count == 0);
    json_decref(kube_check_effect(resource, pods, &spec));
    ruleset_free(&spec.ruleset);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    struct kube_client client = {0};
    struct kube_watch *watch = memory_allocate_zeroed(1, sizeof(*watch));
    struct text events = {0};
    char *line = fuzz_take_line(&bytes, &size);
    json_t *page = kube_parse(line), *pods = json_array(), *object;
    const char *key;
    watch->client = &client;
    client.watches = watch;
    text_append_bytes(&events, bytes, size);
    if (fuzz_is_read(kube_watch_take_page(watch, page, &fuzz_error)) && watch->objects)
        fuzz_is_read(kube_watch_take_events(watch, &events, &fuzz_error));
    json_object_foreach(watch->objects, key, object)
        json_array_append_new(pods, kube_pod_summary(object, false));
    json_object_foreach(watch->objects, key, object) read_resource(object, pods);
    kube_watch_free(watch);
    json_decref(pods);
    json_decref(page);
    text_free(&events);
    free(line);
    return 0;
}
