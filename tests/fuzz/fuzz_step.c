/* The input is a step that a running cluster receives. It must either be refused with a reason, or
 * give a step without a command. */
#include "tests/fuzz/fuzz.h"

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/external.h"

const char *__lsan_default_suppressions(void);

/* libfyaml 0.7 leaks the text of a scalar with many quotes. */
const char *__lsan_default_suppressions(void)
{
    return "leak:libfyaml";
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    static const char file[] = "name: a\nduration: 1s\nworkload: {}\nexpect: [no node crashes]\n"
                               "cluster: {network: lab, nodes: 3, command: [a], ports: {client: 1},"
                               " leader: leads, disk: {}}\n";
    static struct experiment experiment;
    struct experiment_step *step = NULL;
    if (!experiment.name)
        require(experiment_parse(file, sizeof(file) - 1, "f", &experiment, NULL) == 0);
    char *text = strndup((const char *)bytes, size);
    if (fuzz_is_read(step_read_external(&experiment, text, &step, &fuzz_error))) {
        require(step->command.count == 0);
        experiment_free_step(step);
        free(step);
    }
    free(text);
    return 0;
}
