/* Theory of operation. A fault is bypassed if a channel joins the ends of one of its links, and is
 * used while the fault is active. Three kinds of channels count for less:
 *
 * - A fault that selects packets is not meant for anything else, so nothing bypasses it.
 * - A file counts only for a partition between two voters. The services of an application often
 *   share a file, and a partition still shows how they cope without their connections.
 * - The Unix socket of a server that is no voter, such as a syslog daemon, counts only for a fault
 *   that is aimed at that server. */
#include "chaos/cluster/bypasses.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/internal.h"
#include "chaos/cluster/nodes.h"
#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/select.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

#define FIRST_SEARCH_NS (300 * NS_PER_MS) /* A search must not delay the end of a brief fault. */
#define SEARCH_INTERVAL_NS NS_PER_S
enum { NAMED_CHANNELS_MAX = 4 };

struct watched_rule {
    char name[RULESET_NAME_MAX];
    uint64_t since_ns;
    bool is_partition;
    node_set aims;                         /* Each of its links names these nodes. */
    node_set linked[EXPERIMENT_NODES_MAX]; /* It affects a link between the node and these. */
};

static node_set find_end(const struct real_cluster *cluster, const char *end)
{
    size_t node = nemesis_find_node(&cluster->experiment->cluster, end);
    if (strcmp(end, "*") == 0)
        return node_set_all(cluster->node_count);
    return node < cluster->node_count ? node_set_of(node) : 0;
}

static void add_link(const struct real_cluster *cluster, const char *from, const char *to,
                     struct watched_rule *watched)
{
    node_set senders = find_end(cluster, from), receivers = find_end(cluster, to);
    watched->aims &= (strcmp(from, "*") ? senders : 0) | (strcmp(to, "*") ? receivers : 0);
    for (size_t i = 0; i < cluster->node_count; i++) {
        watched->linked[i] |= node_set_has(senders, i) ? receivers & ~node_set_of(i) : 0;
        watched->linked[i] |= node_set_has(receivers, i) ? senders & ~node_set_of(i) : 0;
    }
}

static struct watched_rule watch_rule(const struct real_cluster *cluster,
                                      const struct cluster_rule *rule)
{
    const struct ruleset_partition *partition = &rule->partition;
    struct watched_rule watched = {.since_ns = monotonic_now_ns(),
                                   .is_partition = !rule->fault_count,
                                   .aims = node_set_all(cluster->node_count)};
    memcpy(watched.name, rule->name, sizeof(watched.name));
    for (size_t i = 0; i < partition->link_count; i++)
        add_link(cluster, partition->ends[partition->links[i].from],
                 partition->ends[partition->links[i].to], &watched);
    for (size_t i = 0; i < rule->fault_count; i++)
        if (!rule->faults[i].match[0])
            add_link(cluster, rule->faults[i].link.from, rule->faults[i].link.to, &watched);
    return watched;
}

static bool is_bypass(const struct real_cluster *cluster, const struct watched_rule *rule,
                      const struct bypass_channel *channel)
{
    node_set non_voters = cluster->experiment->cluster.non_voters;
    node_set ignored = channel->is_file ? non_voters : non_voters & channel->server & ~rule->aims;
    if (channel->used_ns < rule->since_ns || (channel->is_file && !rule->is_partition))
        return false;
    for (node_set left = channel->from & ~ignored; left; left &= left - 1)
        if (rule->linked[node_set_first(left)] & channel->to & ~ignored)
            return true;
    return false;
}

/* Two nodes that both read and write a file have a channel in each direction. */
static bool is_named(const struct bypasses *self, const struct bypass_channel *channel)
{
    return strstr(text_get(&self->reason), text_get(&channel->description)) != NULL;
}

static void examine_rule(struct bypasses *self, const struct real_cluster *cluster,
                         const struct watched_rule *rule, const struct bypass_channels *channels)
{
    const char *advice = NULL;
    size_t count = 0;
    if (rule->since_ns < self->found_ns)
        return;
    for (size_t i = 0; i < channels->count && count < NAMED_CHANNELS_MAX; i++) {
        const struct bypass_channel *channel = &channels->items[i];
        if (!is_bypass(cluster, rule, channel) ||
            (advice && (advice != channel->advice || is_named(self, channel))))
            continue;
        if (count++ == 0)
            text_clear(&self->reason);
        text_append(&self->reason, "%s%s", advice ? "; " : "traffic bypassed the fault: ",
                    text_get(&channel->description));
        advice = channel->advice;
    }
    if (!advice)
        return;
    text_append(&self->reason, ". %s", advice);
    self->found_ns = rule->since_ns;
}

static void search(struct bypasses *self, struct real_cluster *cluster, bool is_thorough)
{
    struct bypass_channels channels = {0};
    cluster->owned->list_channels(cluster, is_thorough, &channels);
    for (size_t i = 0; i < self->rule_count; i++)
        examine_rule(self, cluster, &self->rules[i], &channels);
    for (size_t i = 0; i < channels.count; i++)
        text_free(&channels.items[i].description);
    free(channels.items);
}

static bool has_lasting_rule(const struct bypasses *self)
{
    for (size_t i = 0; i < self->rule_count; i++)
        if (monotonic_now_ns() >= self->rules[i].since_ns + FIRST_SEARCH_NS)
            return true;
    return false;
}

/* Only an experiment has a duration. A wrap has no verdict that a bypass could change. Adopted
 * nodes have checks of their own (cluster_check_bypass). */
void bypasses_take_change(struct bypasses *self, struct real_cluster *cluster,
                          const struct cluster_change *change)
{
    if (!cluster->experiment->duration_ns || !cluster->owned)
        return;
    if (change->removed_count)
        search(self, cluster, has_lasting_rule(self));
    for (size_t i = 0; i < change->removed_count; i++)
        for (size_t k = self->rule_count; k-- > 0;)
            if (strcmp(self->rules[k].name, change->removed[i]->name) == 0)
                self->rules[k] = self->rules[--self->rule_count];
    cluster->owned->watch_channels(cluster, self->rule_count || change->added_count);
    for (size_t i = 0; i < change->added_count; i++)
        ARRAY_APPEND(self->rules, self->rule_count, watch_rule(cluster, change->added[i]));
    if (change->added_count)
        self->next_search_ns = monotonic_now_ns() + FIRST_SEARCH_NS;
}

void bypasses_update(struct bypasses *self, struct real_cluster *cluster)
{
    if (!self->rule_count || monotonic_now_ns() < self->next_search_ns)
        return;
    search(self, cluster, true);
    self->next_search_ns = monotonic_now_ns() + SEARCH_INTERVAL_NS;
}

void bypasses_free(struct bypasses *self)
{
    free(self->rules);
    text_free(&self->reason);
    *self = (struct bypasses){0};
}
