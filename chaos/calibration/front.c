#include "chaos/calibration/front.h"

#include <string.h>

static node_set join(const node_set *sets, node_set nodes)
{
    node_set all = 0;
    for (; nodes; nodes &= nodes - 1)
        all |= sets[node_set_first(nodes)];
    return all;
}

node_set front_find_candidates(const struct front_map *map)
{
    node_set known = join(map->groups, map->members | join(map->calls, map->members));
    return join(map->groups, node_set_all(map->node_count)) & ~known;
}

node_set front_choose(const struct front_map *map, node_set accepting)
{
    node_set behind = 0, callers = 0;
    accepting = join(map->groups, accepting);
    for (node_set left = accepting; left; left &= left - 1) {
        node_set group = map->groups[node_set_first(left)];
        for (node_set called = join(map->calls, group) & accepting; called; called &= called - 1) {
            node_set other = map->groups[node_set_first(called)];
            if (other != group && !(join(map->calls, other) & group)) {
                behind |= other;
                callers |= group;
            }
        }
    }
    return behind & map->members ? (callers | (accepting & map->members)) & ~behind : 0;
}

bool front_may_be_standby(int http_status, const char *output, size_t writer_count)
{
    static const char *const roles[] = {"primary", "secondary", "master",  "slave",
                                        "leader",  "follower",  "standby", "backup",
                                        "replica", "passive",   "active"};
    /* These statuses find fault with the request itself, and not with the server's state. */
    static const int rejections[] = {400, 404, 405, 415, 422, 501};
    for (size_t i = 0; i < sizeof(roles) / sizeof(roles[0]); i++)
        if (strcasestr(output, roles[i]))
            return true;
    for (size_t i = 0; i < sizeof(rejections) / sizeof(rejections[0]); i++)
        if (http_status == rejections[i])
            return false;
    return http_status || writer_count < 2;
}

node_set front_find_dependencies(const struct front_map *map, node_set serving, node_set standbys)
{
    node_set dependencies = 0;
    serving = join(map->groups, serving);
    for (node_set called = join(map->calls, serving) & ~serving; called; called &= called - 1) {
        node_set group = map->groups[node_set_first(called)];
        if (!(group & standbys) && !(join(map->calls, group) & serving))
            dependencies |= group;
    }
    return dependencies & map->members;
}
