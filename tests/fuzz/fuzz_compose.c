/* Fuzzes the translation of Compose's output, and the parser's reading of the result. */
#include "tests/fuzz/fuzz.h"

#include "chaos/compose/translate/translate.h"
#include "chaos/experiment/experiment.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    static const char file[] = "{nemesis: random, cluster: {compose: c.yaml}}";
    struct compose_input input = {json_loadb((const char *)bytes, size, 0, NULL),
                                  "",
                                  (char *[]){NULL},
                                  "/p/tests",
                                  "/p",
                                  NULL};
    struct experiment experiment = {0};
    struct text warnings = {0};
    char *stack = NULL;
    if (input.model && fuzz_is_read(compose_translate(&input, &stack, &warnings, &fuzz_error))) {
        const struct experiment_overrides overrides = {.stack = stack};
        if (fuzz_is_read(experiment_parse_with(file, strlen(file), "e.yaml", &overrides, NULL,
                                               &experiment, &fuzz_error)))
            require(experiment.cluster.node_count && !experiment.cluster.privileged);
    }
    /* No service may ever run a program of the host. */
    for (size_t i = 0; i < experiment_launch_count(&experiment.cluster); i++)
        require(experiment.cluster.launches[i].image != NULL);
    experiment_free(&experiment);
    json_decref(input.model);
    text_free(&warnings);
    free(stack);
    return 0;
}
