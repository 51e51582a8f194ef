/* Finds what the checks contribute to a run. The run hands that down to the calibration and to the
 * audit, which know no check. This applies to every experiment, whoever has written it. */
#ifndef SEVER_CHAOS_TRY_CHECKS_STAGES_H
#define SEVER_CHAOS_TRY_CHECKS_STAGES_H

#include "chaos/audit/audit.h"
#include "chaos/calibration/calibrate.h"

struct calibrate_checks checks_find_calibration(const struct experiment *experiment);
/* Each stage has the index of its kind of finding (findings.h). */
struct audit_stages checks_find_stages(const struct experiment *experiment);

#endif
