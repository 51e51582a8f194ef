#include "chaos/run/loss_excuses.h"

#include <stdlib.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/run/loss_window.h"
#include "chaos/run/wrap.h"

static bool applies(const struct run *run)
{
    return run->context->options.wrap && run->context->options.wrap->excuses_losses;
}

static bool counts_losses(const struct run *run)
{
    return applies(run) && experiment_expects(&run->context->experiment, EXPECT_LOST);
}

static void drop_expectation(struct experiment *experiment)
{
    size_t kept = 0;
    for (size_t i = 0; i < experiment->expectation_count; i++)
        if (expectation_type_of(experiment->expectations[i].kind) ==
            expectation_type_of(EXPECT_LOST))
            free(experiment->expectations[i].text);
        else
            experiment->expectations[kept++] = experiment->expectations[i];
    experiment->expectation_count = kept;
}

void loss_excuses_begin(struct run *run)
{
    if (counts_losses(run))
        store_marker_start(&run->marker, &run->driver_setup);
}

void loss_excuses_end(struct run *run)
{
    store_marker_stop(&run->marker);
}

void loss_excuses_precede_audit(struct run *run)
{
    size_t count;
    const struct nemesis_record *records = nemesis_records(run->nemesis, &count);
    if (store_marker_was_deleted(&run->marker, records, count)) {
        text_append(&run->context->report.verdicts.warnings,
                    "lost writes were not tested, because another client seems to have deleted "
                    "Sever's keys\n");
        drop_expectation(&run->context->experiment);
    }
    run->load.only_warns = applies(run) && !counts_losses(run);
}

/* Eviction does not explain a marker that has vanished just when a node restarted. */
static bool is_loss_permitted(const struct run *run)
{
    const struct run_wrap *wrap = run->context->options.wrap;
    if (wrap->may_evict && run->marker.loss_count == 0)
        return true;
    struct loss_window window = {.length_ns = wrap->loss_window_ns};
    window.records = nemesis_records(run->nemesis, &window.record_count);
    window.exits = nemesis_exits(run->nemesis, &window.exit_count);
    return loss_window_covers(&window, &run->load.history);
}

void loss_excuses_follow_audit(struct run *run)
{
    const struct check_keys *keys = &run->load.audit.keys;
    if (!counts_losses(run) || !keys->lost || !is_loss_permitted(run))
        return;
    text_append(&run->context->report.verdicts.warnings,
                "%s; the store's settings permit this loss, so check appendfsync and "
                "maxmemory-policy\n",
                keys->summary);
    drop_expectation(&run->context->experiment);
}
