/* Treats the input as a shell script. The stages of its pipelines must lie within the text, and a
 * substituted value must be either quoted or refused with an error. */
#include "tests/fuzz/fuzz.h"

#include "chaos/experiment/curl_script.h"
#include "chaos/experiment/pasted.h"
#include "chaos/experiment/shell.h"

static void try_pasting(const char *script)
{
    struct text clean = {0};
    pasted_clean_command(script, &clean);
    if (!strpbrk(script, "\r$\xef"))
        require(strcmp(text_get(&clean), script) == 0);
    if (pasted_find_in_command(script))
        require(pasted_find_in_request(script) && pasted_find_in_script(script));
    pasted_find_in_value(script);
    text_free(&clean);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    struct experiment_pair variable = {(char[]){"dir"}, (char[]){"a '\"$(b)\n"}};
    struct shell_syntax syntax;
    char *script = fuzz_copy_text(bytes, size < 2048 ? size : 2048), *expanded = NULL;
    shell_scan(script, &syntax);
    for (size_t i = 0; i < syntax.stage_count; i++) {
        const struct shell_stage *stage = &syntax.stages[i];
        require(stage->begin <= stage->end && stage->end <= strlen(script));
        require(stage->number == 1 || syntax.stages[stage->previous].end <= stage->begin);
    }
    fuzz_is_read(experiment_expand_script(script, &variable, 1, &expanded, &fuzz_error));
    shell_is_script_file(script, script);
    if (curl_script_is_one_curl(script))
        require(strstr(script, "curl ") != NULL);
    try_pasting(script);
    shell_syntax_free(&syntax);
    free(expanded);
    free(script);
    return 0;
}
