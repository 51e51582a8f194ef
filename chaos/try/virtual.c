/* Moves a try into virtual time. Every experiment that it writes gets the key `virtual`. */
#include "chaos/run/guest/virtual.h"

#include <errno.h>

#include "chaos/draft/yaml.h"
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
