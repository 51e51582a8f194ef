/* Moves a try into virtual time. Every experiment that it writes gets the key `virtual`. */
#include "chaos/run/guest/virtual.h"

#include <errno.h>

#include "chaos/draft/background.h"
#include "chaos/draft/yaml.h"
#include "chaos/experiment/times.h"
#include "chaos/run/guest/virtual_record.h"
#include "chaos/search/children.h"
#include "chaos/try/internal.h"

int try_check_virtual(const struct virtual_options *options, struct error *error)
{
    const struct experiment experiment = {.virtual.enabled = options->is_requested};
    struct run_options run = {.virtual = *options};
    return run_virtual_merge_options(&experiment, &run, error)
               ?: run_virtual_check(&experiment, &run, error);
}

unsigned virtual_count_guests(const struct trial *trial)
{
    const struct experiment experiment = {.virtual.enabled = true};
    struct run_options run = {.virtual = trial->options.virtual, .jobs = trial->options.jobs};
    if (trial->needs_single_cluster || run_virtual_merge_options(&experiment, &run, NULL) < 0)
        return 1;
    unsigned count = children_choose_jobs(NULL, &run);
    return count < POOL_CLUSTERS_MAX ? count : POOL_CLUSTERS_MAX;
}

/* A guest needs several times the processor time, so it gains only where a try mostly waits. That
 * holds for a worker's leases, but not for a store. */
bool virtual_may_be_faster(const struct trial *trial, uint64_t elapsed_ns)
{
    if (trial->options.virtual.is_requested || trial->options.search_ns ||
        json_array_size(facts_find_key(&trial->facts, "cluster", "allow")))
        return false;
    return background_is_expected(&trial->facts) && elapsed_ns > TIMES_BUDGET_NS;
}

void virtual_append_advice(const struct trial *trial, struct text *out)
{
    const struct virtual_options options = {.is_requested = true};
    if (virtual_may_be_faster(trial, monotonic_now_ns() - trial->began_ns) &&
        try_check_virtual(&options, &(struct error){}) == 0)
        text_append(out,
                    "hint:    --virtual skips the waits for background work, and may be faster.\n");
}

int try_use_virtual_time(struct trial *trial, struct error *error)
{
    struct text key = {0};
    if (json_array_size(facts_find_key(&trial->facts, "cluster", "allow")))
        return error_set_at(error, -EINVAL, "--virtual",
                            "a cluster in virtual time cannot reach the servers in its key "
                            "'allow': start them within the cluster, or omit this option");
    virtual_record_append(&trial->options.virtual, NULL, NULL, &key);
    json_object_update_new(trial->facts.sections, draft_yaml_parse(text_get(&key)));
    text_free(&key);
    return 0;
}
