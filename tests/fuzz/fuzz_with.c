/* Reads any bytes as the options of `sever with`, one "VERB VALUE" on each line. An option is
 * either refused with a reason, or its result is within the limits. */
#include "tests/fuzz/fuzz.h"

#include "chaos/with/plan.h"

/* A service has both of its ports, unless only its name was given. */
static void check_service(const struct with_service *service, const char *value)
{
    bool is_only_name = value[0] >= 'a' && value[0] <= 'z' && !strchr(value, '=');
    require((service->port == 0) == is_only_name);
    require((service->upstream_port == 0) == is_only_name);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    static struct with_plan plan;
    char *text = fuzz_copy_text(bytes, size);
    plan.service_count = 0;
    require(with_plan_add_service(&plan, "db=5432", &fuzz_error) == 0);
    for (char *rest = text, *value; (value = strsep(&rest, "\n"));) {
        const char *verb = strsep(&value, " ");
        if (!value || strcmp(verb, "trace") == 0 || strstr(value, "table="))
            continue; /* These would open a file. */
        if (strcmp(verb, "port") == 0) {
            if (fuzz_is_read(with_plan_add_service(&plan, value, &fuzz_error)))
                check_service(&plan.services[plan.service_count - 1], value);
        } else if (fuzz_is_read(with_plan_add_fault(&plan, verb, value, &fuzz_error))) {
            require(plan.faults[plan.fault_count - 1].at_ns <= RULESET_SPAN_NS_MAX);
        }
    }
    with_plan_free(&plan);
    free(text);
    return 0;
}
