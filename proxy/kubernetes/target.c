/* Converts targets such as statefulset/db to entries of a Ruleset's spec.pods. */
#include <errno.h>
#include <string.h>

#include "proxy/base/json_text.h"
#include "proxy/kubernetes/resource.h"

/* Each row has the spellings that kubectl accepts. The first is the one in the API's paths. */
static const char *const kinds[][3] = {{"pods", "pod", "po"},
                                       {"statefulsets", "statefulset", "sts"},
                                       {"deployments", "deployment", "deploy"},
                                       {"daemonsets", "daemonset", "ds"}};

static const char *kind_of(const char *target)
{
    const char *slash = strchr(target, '/');
    if (!slash || !slash[1] || slash[1] == '.' ||
        slash[1 + strspn(slash + 1, KUBE_NAME_CHARACTERS)])
        return NULL;
    size_t length = strcspn(target, "./"); /* kubectl prints statefulset.apps/db. */
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
        for (size_t j = 0; j < 3; j++)
            if (strlen(kinds[i][j]) == length && strncmp(target, kinds[i][j], length) == 0)
                return kinds[i][0];
    return NULL;
}

int kube_target_path(const char *target, const char *namespace, struct text *path,
                     struct error *error)
{
    const char *kind = kind_of(target);
    if (!kind && !strpbrk(target, "=("))
        return error_set(error, -EINVAL,
                         "'%.100s' is not a target: write statefulset/NAME, deployment/NAME, "
                         "daemonset/NAME, pod/NAME or a label selector such as app=db",
                         target);
    if (kind && kind != kinds[0][0])
        text_append(path, "/apis/apps/v1/namespaces/%s/%s%s", namespace, kind, strchr(target, '/'));
    return 0;
}

static void append_selector(struct text *text, json_t *selector)
{
    json_t *expressions = kube_at(selector, "matchExpressions"), *value;
    const char *key;
    json_object_foreach(kube_at(selector, "matchLabels"), key, value)
        text_append(text, "%s%s=%s", text->length ? "," : "", key, json_text(value));
    for (size_t i = 0; i < json_array_size(expressions); i++) {
        json_t *expression = json_array_get(expressions, i);
        json_t *values = kube_at(expression, "values");
        const char *test = kube_text(expression, "operator");
        text_append(text, "%s%s%s", text->length ? "," : "",
                    strcmp(test, "DoesNotExist") == 0 ? "!" : "", kube_text(expression, "key"));
        for (size_t j = 0; j < json_array_size(values); j++)
            text_append(text, "%s%s%s",
                        j > 0                     ? ","
                        : strcmp(test, "In") == 0 ? " in ("
                                                  : " notin (",
                        json_text(json_array_get(values, j)),
                        j + 1 == json_array_size(values) ? ")" : "");
    }
}

int kube_target_entry(const char *target, json_t *workload, json_t **entry, struct error *error)
{
    const char *kind = kind_of(target);
    struct text text = {0};
    if (kind && kind != kinds[0][0])
        append_selector(&text, kube_at(workload, "spec.selector"));
    else
        text_append(&text, "%s", kind ? strchr(target, '/') + 1 : target);
    *entry = text.length ? json_pack("{s:s, s:s}", kind == kinds[0][0] ? "name" : "selector",
                                     text_get(&text), "target", target)
                         : NULL;
    text_free(&text);
    return *entry ? 0 : error_set(error, -EINVAL, "%.100s has no label selector", target);
}
