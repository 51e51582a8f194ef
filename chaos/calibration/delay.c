/* Lets a calibration cope with values that appear several seconds after their writes.
 *
 * An attempt waits only briefly, because its port may be wrong. A few apparent successes of failed
 * attempts are therefore kept, and read again after each further one. Once such a value appears,
 * the calibration's time begins again, and all its waits get longer. */
#include "chaos/calibration/internal.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

#define SPACING_NS (2 * NS_PER_S) /* A cluster that is starting may drop the earliest writes. */
#define LONGEST_PATIENCE_NS (30 * NS_PER_S)

void calibrate_expect_delay(struct calibration *self, uint64_t delay_ns)
{
    self->patience_ns = min_uint64(2 * delay_ns, LONGEST_PATIENCE_NS);
}

static void keep_write(struct calibration *self)
{
    size_t count = self->overdue_count;
    if (count == CALIBRATE_OVERDUE_MAX ||
        (count && calibrate_now_ns(self) < self->overdue[count - 1].written_ns + SPACING_NS))
        return;
    for (size_t i = 0; i < self->write_count; i++) {
        if (!success_has_good_status(&self->writes[i].response.shape))
            continue;
        self->overdue[self->overdue_count++] = self->writes[i];
        return;
    }
}

void calibrate_look_for_late_values(struct calibration *self)
{
    if (self->patience_ns)
        return;
    for (size_t i = self->overdue_count; i-- > 0;) {
        const struct calibrate_write *write = &self->overdue[i];
        if (!calibrate_find_readers(self, node_set_of(write->node), &write->request))
            continue;
        self->began_ns = calibrate_now_ns(self);
        calibrate_expect_delay(self, self->began_ns - write->written_ns);
        return;
    }
    keep_write(self);
}
