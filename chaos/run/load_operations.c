#include "chaos/run/load_operations.h"

#include "chaos/cluster/load.h"
#include "chaos/cluster/local/activity.h"
#include "chaos/cluster/local/formation.h"
#include "chaos/cluster/traffic.h"
#include "chaos/driver/external/check_status.h"
#include "chaos/run/load.h"
#include "proxy/base/monotonic.h"

static struct check_statuses *find_statuses(const struct real_cluster *cluster, size_t probe)
{
    struct driver_setup setup = {};
    cluster_set_up_probe(cluster, probe, &setup);
    return setup.programs ? programs_check_statuses(setup.programs) : nullptr;
}

const struct load_operations load_real_operations = {
    .now_ns = monotonic_now_ns,
    .copy_operations = threads_copy_operations,
    .find_settled_ns = threads_find_settled_ns,
    .find_overdue = threads_find_overdue,
    .find_cost_ns = threads_find_cost_ns,
    .explain_cost = threads_explain_cost,
    .quote_failure = threads_quote_failure,
    .have_repeats = threads_have_repeats,
    .set_pace = threads_set_pace,
    .set_steady = threads_set_steady,
    .find_page_size = load_find_page_size,
    .check_first_writes = load_check_first_writes,
    .check_writes = load_check_writes,
    .create_activity = activity_create,
    .is_starting = activity_is_starting,
    .find_statuses = find_statuses,
    .find_calls = traffic_find_calls,
    .poll_formation = formation_poll,
};
