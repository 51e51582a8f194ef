#include "ctl/lib/fault_words.h"

#include <errno.h>

#include "ctl/lib/parameters.h"
#include "ctl/lib/target.h"

/* Every setting becomes a key of the request body, and severd validates the whole. */
[[nodiscard]]
static int add_settings(const struct fault_settings *settings, json_t *body, struct error *error)
{
    for (size_t i = 0; i < settings->count; i++) {
        const struct fault_setting *setting = &settings->items[i];
        json_t *value = parameter_parse(setting->parameter, setting->text, error);
        if (!value)
            return -EINVAL;
        json_object_set_new(body, setting->parameter->key, value);
    }
    return 0;
}

int fault_words_read(enum ruleset_fault_type type, const char *const words[], size_t count,
                     const struct arguments *arguments, const char *usage, json_t *body,
                     char *described, const char **file, struct error *error)
{
    struct fault_settings settings = {0};
    size_t link = fault_words_count_link(type, words, count, arguments);
    int code = target_parse_fault(arguments, words, link, body, described, FAULT_PLACE_MAX, error);
    if (!code)
        code =
            fault_words_parse(type, words + link, count - link, arguments, usage, &settings, error);
    if (!code)
        code = add_settings(&settings, body, error);
    if (code)
        fault_words_explain_lone_node(words, count, link, error);
    *file = settings.file;
    fault_settings_free(&settings);
    return code;
}

int fault_words_read_changes(enum ruleset_fault_type type, const char *const words[], size_t count,
                             const struct arguments *arguments, json_t *body, struct error *error)
{
    struct fault_settings settings;
    int code = fault_words_parse_changes(type, words, count, arguments, &settings, error);
    if (!code)
        code = add_settings(&settings, body, error);
    if (!code && json_object_size(body) == 0) /* The caller may have added a new length. */
        code = error_set(error, -EINVAL, "no parameter was given: write " FAULT_CHANGE_USAGE);
    fault_settings_free(&settings);
    return code;
}
