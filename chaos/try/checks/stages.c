#include "chaos/try/checks/stages.h"

#include <assert.h>

#include "chaos/audit/settling.h"
#include "chaos/audit/surplus.h"
#include "chaos/experiment/type.h"
#include "chaos/try/checks/list.h"

static_assert(FINDING_CLASSES <= AUDIT_STAGES_MAX, "each kind of finding can have a stage");

struct calibrate_checks checks_find_calibration(const struct experiment *experiment)
{
    const char *workload = workload_type_of(experiment->workload.kind)->name;
    const struct check_list all = checks_all();
    struct calibrate_checks found = {.calibrator = checks_find_workload(workload)->calibrator};
    for (size_t i = 0; i < all.count; i++) {
        const struct try_check *check = all.items[i];
        if (check->needs_learner && check->needs_learner(experiment)) {
            assert(found.learner_count < CALIBRATE_LEARNERS_MAX);
            /* cppcheck-suppress AssignmentAddressToInteger ; both are pointers to functions. */
            found.learners[found.learner_count++] = check->learner;
        }
    }
    return found;
}

struct audit_stages checks_find_stages(const struct experiment *experiment)
{
    struct audit_stages found = {0};
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++) {
        const struct finding_type *type = finding_type_of(i);
        if (type->stage && type->stage->applies(experiment))
            found.settling[i] = type->stage;
        if (type->surplus)
            found.surplus[type->surplus->kind] = type->surplus;
    }
    return found;
}
