#include "chaos/virtual/differences.h"

#include "chaos/virtual/environment.h"
#include "proxy/base/date.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

enum { SAME_DATE_S = 3600 };

static void describe_date(uint64_t date_s, struct text *out)
{
    uint64_t now_s = (uint64_t)wall_now_ns() / NS_PER_S;
    if (date_s <= now_s && now_s < date_s + SAME_DATE_S)
        return;
    text_append(out, "the guest's clock started at ");
    date_format((int64_t)date_s, out);
    text_append(out, ", when your certificates may not be valid: try --date today\n");
}

void guest_describe_differences(const struct guest_setup *setup, const struct sever_status *status,
                                struct guest_outcome *outcome)
{
    struct text dropped = {0}, *out = &outcome->differences;
    describe_date(setup->date_s, out);
    guest_list_dropped_variables(setup->variables, setup->variable_count, &dropped);
    if (dropped.length)
        plain_append_line(out,
                          "the guest did not get these variables, which --env NAME passes in: %s",
                          text_get(&dropped));
    text_free(&dropped);
    if (status->missing_calls[0])
        plain_append_line(out, "these system calls returned ENOSYS in the guest: %.*s",
                          (int)sizeof(status->missing_calls), status->missing_calls);
    if (status->preempted[0])
        plain_append_line(&outcome->warnings,
                          "this run may not repeat: the program %.16s computed for so long without "
                          "waiting that it was preempted at an arbitrary point",
                          status->preempted);
}
