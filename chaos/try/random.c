/* Chooses the random faults of a try, which its search runs and --save keeps.
 *
 * 1. A kind of fault is drawn only if one of its rows has had a verdict.
 * 2. Restarts and power losses are left out if they have a finding that the milder faults lack. A
 *    store without a disk would otherwise lose writes in every seed, which would hide a loss in a
 *    partition. They stay if there is nothing else to draw.
 * 3. Delay and packet loss need a load with writes. Under a few checks, they often have no effect.
 * 4. Clocks are never drawn. Their offsets reach minutes, and a correct server may then expire its
 *    keys, or pause for as long.
 * 5. A spared node keeps running, and a long outage allows the same exits as in the table.
 * 6. The findings of all rows are known failures, except for those of the faults that stay out. */
#include "chaos/try/internal.h"

/* A fault can also show the findings of the milder ones. */
enum severity { KEEPS_MEMORY, LOSES_MEMORY, LOSES_POWER };

static const struct kind {
    const char *names; /* as in the key `faults` */
    enum nemesis_kind kind;
    enum severity severity;
    bool needs_writes;
    bool needs_others; /* It only uses the other listed kinds. */
} kinds[] = {
    {"partition", NEMESIS_PARTITION, .severity = KEEPS_MEMORY},
    {"pause", NEMESIS_PAUSE, .severity = KEEPS_MEMORY},
    {"kill", NEMESIS_KILL, .severity = LOSES_MEMORY},
    {"delay, loss", NEMESIS_DELAY, .needs_writes = true},
    {"power-off", NEMESIS_POWER_OFF, .severity = LOSES_POWER},
    {"compound", NEMESIS_COMPOUND, .needs_writes = true},
    {"halfway", NEMESIS_HALFWAY, .needs_others = true},
};
enum { KINDS = sizeof(kinds) / sizeof(kinds[0]) };

static enum severity find_severity(enum try_fault fault)
{
    if (plan_loses_power(fault))
        return LOSES_POWER;
    return plan_restarts_nodes(fault) ? LOSES_MEMORY : KEEPS_MEMORY;
}

static bool is_drawn(const struct trial *trial, const struct kind *kind, enum severity limit)
{
    if (kind->severity > limit || (kind->needs_writes && !plan_checks_writes(&trial->facts)))
        return false;
    for (size_t i = 0; i < trial->row_count; i++) {
        const struct try_row *row = &trial->rows[i];
        bool has_verdict = row->state == TRY_PASS || row->state == TRY_FAIL;
        if (has_verdict && plan_row_types[row->fault].random_kinds >> kind->kind & 1)
            return true;
    }
    return false;
}

static bool draws_any(const struct trial *trial, enum severity limit)
{
    for (size_t i = 0; i < KINDS; i++)
        if (!kinds[i].needs_others && is_drawn(trial, &kinds[i], limit))
            return true;
    return false;
}

/* A cache may forget writes in any restart, even if it has kept them in the table. */
static bool is_known(const struct trial *trial, enum severity limit, enum finding_class finding)
{
    unsigned restart = loss_facts_of(&trial->facts) | LOSS_RESTART;
    if (finding_type_of(finding)->may_be_forgetting && limit >= LOSES_MEMORY &&
        plan_checks_writes(&trial->facts) && loss_decide(LOSS_IN_TRY, restart) == LOSS_IS_NORMAL)
        return true;
    for (size_t i = 0; i < trial->row_count; i++) {
        const struct try_row *row = &trial->rows[i];
        if (row->fault == TRY_CLOCK || row->fault == TRY_SEARCH)
            continue;
        if (find_severity(row->fault) <= limit && row->findings[finding].length)
            return true;
    }
    return false;
}

static bool adds_finding(const struct trial *trial, enum severity severity)
{
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++)
        if (is_known(trial, severity, i) && !is_known(trial, severity - 1, i))
            return true;
    return false;
}

static enum severity choose_limit(const struct trial *trial)
{
    enum severity limit = KEEPS_MEMORY;
    while (limit < LOSES_POWER && (!draws_any(trial, limit) || !adds_finding(trial, limit + 1)))
        limit++;
    return limit;
}

bool random_choose(const struct trial *trial, struct try_file *file, struct text *nemesis)
{
    enum severity limit = choose_limit(trial);
    *file = (struct try_file){
        .name = TRY_RANDOM_NAME,
        .basis.checks = checks_of(&trial->facts),
        .basis.claims_consensus = trial->options.claims_consensus,
        .comment = "Each seed draws other faults. To search: sever run random.yaml --search 20"};
    for (size_t i = 0; i < KINDS; i++) {
        if (!is_drawn(trial, &kinds[i], limit) || (kinds[i].needs_others && !nemesis->length))
            continue;
        text_append(nemesis, "%s%s", nemesis->length ? ", " : "{faults: [", kinds[i].names);
        file->timeline.loses_power |= kinds[i].severity == LOSES_POWER;
    }
    if (!nemesis->length)
        return false;
    text_append(nemesis, "], interval: 1s");
    if (plan_find_spared(&trial->facts)) {
        text_append(nemesis, ", keep_running: [");
        plan_append_nodes(&trial->facts, plan_find_spared(&trial->facts), nemesis);
        text_append(nemesis, "]");
    }
    text_append(nemesis, "}");
    file->timeline.dependencies = plan_find_dependencies(&trial->facts);
    file->nemesis = text_get(nemesis);
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++)
        file->basis.is_known[i] = is_known(trial, limit, i);
    return true;
}

int random_save(const struct trial *trial, struct draft_secrets *secrets, struct error *error)
{
    struct try_file file;
    struct text nemesis = {0};
    if (!random_choose(trial, &file, &nemesis))
        return 0;
    file.is_portable = true;
    for (size_t i = 0; i < FINDING_CLASSES; i++)
        file.basis.is_known[i] |= trial->search.has_failed[i];
    int code = try_file_write(trial, &file, trial->save_fd, trial->options.save, secrets, error);
    text_free(&nemesis);
    if (code == 0 && trial->search.experiment.length)
        code = found_save(trial, &file.basis, secrets, error);
    return code;
}
