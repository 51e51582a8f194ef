/* The input is a command of a generated experiment, which must stay valid YAML. */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "chaos/draft/secrets.h"
#include "chaos/experiment/document.h"
#include "chaos/experiment/write.h"
#include "proxy/base/secret_spelling.h"

static bool is_yaml(const struct text *file)
{
    struct document document;
    int code = document_parse(text_get(file), file->length, "", &document, &(struct error){0});
    document_free(&document);
    return code == 0;
}

static const char *define(const char *label, const char *value)
{
    (void)label;
    (void)value;
    return "NEW";
}

/* The command's two halves serve as a secret and as a text that may spell it. */
static void check_spelling(const struct text *command)
{
    size_t half = command->length / 2;
    const char *value = text_get(command) + half;
    struct spelling found = spelling_measure(value, text_get(command), half);
    if (found.length > half || found.value_bytes > strlen(value))
        __builtin_trap();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    char token[] = "TOKEN=zq9-zq8", password[] = "PASSWORD=a b";
    struct text command = {0}, file = {0};
    struct draft_secrets found = {0};
    text_append_bytes(&command, bytes, size);
    check_spelling(&command);
    text_append(&file, "cluster:\n  launcher: [sh, -c, ");
    experiment_write_string(&file, text_get(&command));
    text_append(&file, ", zq9-zq8]\n");
    bool was_yaml = is_yaml(&file);
    draft_secrets_check(&file, &(struct draft_variables){(char *[]){token, password, NULL}, define},
                        &found);
    bool is_silent = strstr(file.data, "zq9-zq8") && !found.remaining.count;
    if (is_silent || is_yaml(&file) != was_yaml)
        __builtin_trap();
    draft_secrets_free(&found);
    text_free(&command);
    text_free(&file);
    return 0;
}
