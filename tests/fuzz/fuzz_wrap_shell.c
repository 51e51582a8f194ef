/* The input is the history of the shell of `sever wrap`. */
#include "tests/fuzz/fuzz.h"

#include "chaos/wrap/shell.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    static const struct experiment_localhost section;
    struct text history = {0}, script = {0}, warnings = {0};
    text_append_bytes(&history, bytes, size);
    wrap_shell_append_script(history.data, &section, &script, &warnings);
    if (script.length && script.data[script.length - 1] != '\n')
        __builtin_trap();
    text_free(&history);
    text_free(&script);
    text_free(&warnings);
    return 0;
}
