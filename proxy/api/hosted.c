#include "proxy/api/hosted.h"

#include <errno.h>
#include <string.h>

struct ends {
    const char *from, *to;
};

static struct ends find_hosts(const json_t *hosts, struct ends link)
{
    return (struct ends){json_string_value(json_object_get(hosts, link.from)) ?: link.from,
                         json_string_value(json_object_get(hosts, link.to)) ?: link.to};
}

static bool is_same(struct ends a, struct ends b)
{
    return strcmp(a.from, b.from) == 0 && strcmp(a.to, b.to) == 0;
}

static bool is_within_process(struct ends real)
{
    return strcmp(real.from, real.to) == 0;
}

[[nodiscard]]
static int refuse(struct ends link, struct ends real, struct error *error)
{
    if (is_within_process(real))
        return error_set(error, -EINVAL,
                         "%s and %s run in one process, so Sever cannot tell their traffic apart: "
                         "start each server as a process of its own, or let each listen on its own "
                         "loopback address and connect from it",
                         link.from, link.to);
    bool is_sender = strcmp(link.from, real.from) != 0;
    const char *host = is_sender ? real.from : real.to;
    return error_set(error, -EINVAL,
                     "%s and %s run in one process, so Sever cannot tell their traffic apart: name "
                     "%s to affect the whole process, or start each server as a process of its own",
                     host, is_sender ? link.from : link.to, host);
}

static struct ends link_at(const struct ruleset_partition *partition, size_t index)
{
    return (struct ends){partition->ends[partition->links[index].from],
                         partition->ends[partition->links[index].to]};
}

static bool cuts(const struct ruleset_partition *partition, struct ends link)
{
    for (size_t i = 0; i < partition->link_count; i++)
        if (is_same(link_at(partition, i), link))
            return true;
    return false;
}

int api_hosted_check_partition(const json_t *hosts, const struct ruleset_partition *partition,
                               struct error *error)
{
    int code = 0;
    for (size_t i = 0; i < partition->link_count; i++) {
        struct ends link = link_at(partition, i), real = find_hosts(hosts, link);
        if (is_same(link, real))
            continue;
        if (is_within_process(real)) /* No other choice of nodes helps, so this reason wins. */
            return refuse(link, real, error);
        if (code == 0 && !cuts(partition, real))
            code = refuse(link, real, error);
    }
    return code;
}

static bool matches(const char *pattern, const char *name)
{
    return strcmp(pattern, "*") == 0 || strcmp(pattern, name) == 0;
}

static bool applies_to(const struct ruleset_fault *fault, struct ends link)
{
    const struct ruleset_link *own = &fault->link;
    return (matches(own->from, link.from) && matches(own->to, link.to)) ||
           (fault->both_ways && matches(own->from, link.to) && matches(own->to, link.from));
}

/* A step with several nodes has a fault for each link, and that of the host does the work. */
int api_hosted_check_fault(const json_t *hosts, const struct ruleset *ruleset,
                           const struct ruleset_fault *fault, struct error *error)
{
    struct ends link = {fault->link.from, fault->link.to}, real = find_hosts(hosts, link);
    if (fault->route[0] || is_same(link, real))
        return 0;
    for (size_t i = 0; !is_within_process(real) && i < ruleset->fault_count; i++)
        if (ruleset->faults[i].type == fault->type && applies_to(&ruleset->faults[i], real))
            return 0;
    return refuse(link, real, error);
}
