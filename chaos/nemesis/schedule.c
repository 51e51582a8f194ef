/* Decides when each step is played. The steps are played one after the other. A step that needs
 * the leader waits for one, and a step that ends late postpones the rest of the timeline. */
#include <errno.h>
#include <stdio.h>

#include "chaos/nemesis/internal.h"
#include "proxy/base/units.h"

static uint64_t due_ns(const struct nemesis *nemesis, const struct nemesis_record *record)
{
    return nemesis->origin_ns + record->step->at_ns;
}

/* Returns -EAGAIN while the next step has to wait. */
static int begin(struct nemesis *nemesis, struct error *error)
{
    struct nemesis_record *record = &nemesis->records[nemesis->played];
    uint64_t now_ns = nemesis_now(nemesis);
    uint64_t within_ns = nemesis->setup.experiment->cluster.ready_within_ns;
    char within[UNITS_TEXT_MAX];
    if (nemesis_clear_waits(nemesis->records, nemesis->played, now_ns - due_ns(nemesis, record))) {
        nemesis->next_proof_ns = 0;
        return -EAGAIN;
    }
    record->began_ns = record->began_ns ? record->began_ns : now_ns;
    bool needs_leader = select_needs_leader(record->step, &nemesis->memory);
    int leader = needs_leader ? nemesis_find_leader(nemesis) : SELECT_NO_LEADER;
    if (needs_leader && leader == SELECT_NO_LEADER && now_ns < record->began_ns + within_ns)
        return -EAGAIN;
    nemesis->played++;
    if (needs_leader && leader == SELECT_NO_LEADER)
        return error_set(error, -ENOENT, "no node became the leader within %s",
                         units_format_duration(within_ns, within));
    int code = nemesis_act(nemesis, nemesis->played - 1, leader, error);
    return code < 0 ? code : nemesis_commit(nemesis, error);
}

/* Plays or continues one step. Returns -EAGAIN if it is not complete. */
static int play_step(struct nemesis *nemesis, size_t index, struct error *error)
{
    const struct nemesis_events *events = &nemesis->setup.events;
    struct nemesis_record *record = &nemesis->records[index];
    int code = index == nemesis->played ? begin(nemesis, error) : 0;
    if (code == 0)
        code = nemesis_confirm(nemesis, index, error);
    if (code == -EAGAIN)
        return code;
    record->done_ns = nemesis_now(nemesis);
    if (!record->became)
        record->became = memory_copy_text(record->step->text);
    if (code < 0) {
        snprintf(error->place, sizeof(error->place), "line %u, %s", record->step->line,
                 record->step->text);
        return code;
    }
    record->postponed_ns = nemesis_postponement(nemesis->setup.experiment, index,
                                                record->done_ns - due_ns(nemesis, record));
    nemesis->origin_ns += record->postponed_ns;
    if (events->on_step)
        events->on_step(events->context, record);
    return 0;
}

int nemesis_advance(struct nemesis *nemesis, uint64_t *next_ns, struct error *error)
{
    int code = nemesis_observe(nemesis, error);
    size_t index = nemesis->played;
    if (index > 0 && !nemesis->records[index - 1].done_ns)
        index--;
    bool at_end = index == nemesis->record_count;
    uint64_t until_ns = at_end ? nemesis->origin_ns + nemesis->setup.experiment->duration_ns
                               : due_ns(nemesis, &nemesis->records[index]);
    uint64_t now_ns = nemesis_now(nemesis);
    *next_ns = now_ns + NEMESIS_TICK_NS;
    if (code < 0 || now_ns < until_ns) {
        *next_ns = until_ns < *next_ns ? until_ns : *next_ns;
        return code;
    }
    code = at_end ? 0 : play_step(nemesis, index, error);
    if (code == 0)
        *next_ns = at_end ? 0 : now_ns;
    return code == -EAGAIN ? 0 : code;
}

int nemesis_play(struct nemesis *nemesis, struct error *error)
{
    for (;;) {
        uint64_t next_ns = 0;
        int code = nemesis_advance(nemesis, &next_ns, error);
        if (code == 0 && next_ns > nemesis_now(nemesis))
            code = nemesis->cluster->wait(nemesis->context, next_ns, error);
        if (code < 0 || next_ns == 0)
            return code;
    }
}
