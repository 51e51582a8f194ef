/* Finds a lasting split brain. The audit writes new keys on each node, and reads them on all.
 * A node that returns another's key is in the same group. The cluster is split if:
 *
 * 1. No fault is active and no node is down, so nothing keeps the groups apart.
 * 2. Two groups acknowledge and return their own writes, both in the first round and in the last.
 * 3. They have shared their writes before the first fault, so they are not shards.
 * 4. Neither returns a write of the other in the time that they get to find each other again. Each
 *    round also reads the first keys, which a slow replica gets first.
 *
 * If both groups have kept a leader beyond the audit's time limit, the run has failed already. The
 * time of rule 4 then counts from writes of the load that followed the heal, so that the waits do
 * not add up. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/audit/keys.h"
#include "proxy/base/minmax.h"

enum { OLD_SAMPLE = 10, ATTEMPTS = 3 };

struct split {
    struct keys_search *search;
    node_set groups[EXPERIMENT_NODES_MAX]; /* the group of each node */
    unsigned first_keys[EXPERIMENT_NODES_MAX], last_keys[EXPERIMENT_NODES_MAX];
    node_set writers; /* In this round, these have acknowledged a write, and a node has one. */
    node_set hanging; /* In this round, a read has timed out on these. */
    /* The remaining members serve the wait. */
    size_t one, other; /* These nodes stand for the two groups. */
    uint64_t since_ns, patience_ns;
    unsigned failures; /* A group has not served in this many rounds in a row. */
    struct error reason;
};

uint64_t keys_find_reunion_ns(const struct audit *audit)
{
    uint64_t length_ns = 0, longest_ns = 0;
    for (size_t i = 0; i < audit->setup.period_count; i++) {
        const struct check_period *period = &audit->setup.periods[i];
        length_ns = period->partitioned ? length_ns + period->end_ns - period->begin_ns : 0;
        longest_ns = max_uint64(longest_ns, length_ns);
    }
    return times_reunion_ns(&audit->experiment->audit, longest_ns);
}

bool keys_is_healed(const struct audit *audit)
{
    const struct check_period *last = &audit->setup.periods[audit->setup.period_count - 1];
    if (audit->down || last->partitioned)
        return false;
    return !last->faulty || last->only_restarting || last->only_initial;
}

/* Adds the nodes that return the key to the writer's group, and returns whether there are any. */
static bool join_holders(struct split *self, size_t writer, unsigned key)
{
    node_set group = 0;
    for (node_set left = key ? self->search->audit->running : 0; left; left &= left - 1) {
        size_t node = node_set_first(left);
        struct history_operation read;
        if (keys_read(self->search, node, key, &read))
            group |= self->groups[node] | self->groups[writer];
        else if (read.timed_out)
            self->hanging |= node_set_of(node);
    }
    for (node_set left = group; left; left &= left - 1)
        self->groups[node_set_first(left)] = group;
    return group != 0;
}

static void play_round(struct split *self)
{
    struct audit *audit = self->search->audit;
    self->writers = self->hanging = 0;
    for (node_set left = audit->running & audit->members; left; left &= left - 1) {
        size_t node = node_set_first(left);
        if (self->groups[node] & self->writers)
            continue;
        join_holders(self, node, self->first_keys[node]);
        bool is_stored = join_holders(self, node, self->last_keys[node]);
        unsigned key = audit_take_key(audit);
        if (!keys_write_on(self->search, node, key))
            continue;
        self->first_keys[node] = self->first_keys[node] ?: key;
        self->last_keys[node] = key;
        is_stored |= join_holders(self, node, key);
        node_set_put(&self->writers, node, is_stored);
    }
}

/* If only leaders serve, the history cannot show that two nodes have had the same data. */
static bool have_same_old_writes(struct keys_search *search, size_t one, size_t other)
{
    uint64_t fault_ns = keys_find_first_fault_ns(search->audit);
    unsigned left = keys_count_affordable(search->audit, OLD_SAMPLE);
    for (size_t i = 0; i < search->count && left; i++) {
        const struct history_operation *write = search->writes[i].operation;
        unsigned key = history_key_number(write->key);
        struct history_operation read;
        if (write->return_ns >= fault_ns)
            continue;
        if (keys_read(search, one, key, &read) && keys_read(search, other, key, &read))
            return true;
        left--;
    }
    return false;
}

static bool were_replicas(struct split *self, size_t one, size_t other)
{
    const struct audit *audit = self->search->audit;
    for (node_set a = self->groups[one]; a; a &= a - 1)
        for (node_set b = self->groups[other]; b; b &= b - 1)
            if (keys_have_shared(audit, audit_node_name(audit, node_set_first(a)),
                                 audit_node_name(audit, node_set_first(b))))
                return true;
    return have_same_old_writes(self->search, one, other);
}

static bool find_rivals(struct split *self, size_t *one, size_t *other)
{
    for (node_set a = self->writers; a; a &= a - 1) {
        *one = node_set_first(a);
        for (node_set b = a & ~self->groups[*one]; b; b &= b - 1) {
            *other = node_set_first(b);
            if (were_replicas(self, *one, *other))
                return true;
        }
    }
    return false;
}

static bool serves(const struct split *self, size_t node)
{
    return (self->groups[node] & self->writers) && !(self->groups[node] & self->hanging);
}

static bool is_insert_after_heal(const struct audit *audit, const struct history_operation *write)
{
    return history_is_acknowledged_write(audit->setup.history, write) &&
           unique_keys_version(write->value) == 0 && write->invoke_ns >= audit->faults_end_ns;
}

/* Returns the time of an early write after the heal that the writer returns and its rival lacks,
 * or else the present. It tries the first, the second, the fourth write, and so on. */
static uint64_t find_unshared_ns(struct keys_search *search, size_t writer, size_t rival)
{
    const struct audit *audit = search->audit;
    const struct history *history = audit->setup.history;
    for (size_t i = 0, count = 0, next = 1; i < history->count; i++) {
        const struct history_operation *write = &history->operations[i];
        if (!is_insert_after_heal(audit, write) ||
            strcmp(write->node, audit_node_name(audit, writer)) != 0 || ++count < next)
            continue;
        next *= 2;
        unsigned key = history_key_number(write->key);
        struct history_operation read;
        if (keys_read(search, writer, key, &read) && !keys_read(search, rival, key, &read) &&
            !read.timed_out)
            return write->return_ns;
    }
    return audit_now_ns(audit);
}

/* Returns the time from which rule 4 counts. */
static uint64_t find_separation_ns(struct split *self, size_t one, size_t other)
{
    const struct audit *audit = self->search->audit;
    if (!(self->groups[one] & audit->rival_leaders) ||
        !(self->groups[other] & audit->rival_leaders))
        return audit_now_ns(audit);
    uint64_t one_ns = find_unshared_ns(self->search, one, other);
    return max_uint64(one_ns, find_unshared_ns(self->search, other, one));
}

static bool have_both_served(struct audit *audit, void *context)
{
    const struct split *self = context;
    return !self->failures && !audit->down;
}

static struct audit_look look_at_groups(struct audit *audit, void *context)
{
    struct split *self = context;
    uint64_t began_ns = audit_now_ns(audit);
    play_round(self);
    self->failures = serves(self, self->one) && serves(self, self->other) ? 0 : self->failures + 1;
    if (audit->down || node_set_has(self->groups[self->one], self->other) ||
        self->failures > ATTEMPTS)
        return audit_done();
    error_set(&self->reason, -EAGAIN,
              "two groups of nodes have shared no new writes for %.0f s, which is a split brain "
              "after %.0f s",
              (double)(audit_now_ns(audit) - self->since_ns) / (double)NS_PER_S,
              (double)self->patience_ns / (double)NS_PER_S);
    return (struct audit_look){.state = AUDIT_WRONG,
                               .finding = EXPECT_LOST,
                               .changed_ns = self->since_ns,
                               .patience_ns = self->patience_ns,
                               .seen_ns = began_ns,
                               .confirm = have_both_served,
                               .interval_ns = KEYS_ROUND_NS,
                               .reason = self->reason.message,
                               .explains_time = true};
}

static void report(const struct audit *audit, node_set one, node_set other)
{
    struct check_keys *keys = &audit->findings->keys;
    struct text names = {0};
    audit_append_names(audit, one, &names);
    text_append(&names, " and ");
    audit_append_names(audit, other, &names);
    keys->split_off = node_set_count(one) < node_set_count(other) ? one : other;
    snprintf(keys->split_brain, sizeof(keys->split_brain),
             "a lasting split brain: the groups %.200s shared their writes before the fault; after "
             "the heal, both acknowledged new writes, and neither returned the other's for %.0f s",
             text_get(&names), (double)keys_find_reunion_ns(audit) / (double)NS_PER_S);
    text_free(&names);
}

bool keys_find_split_brain(struct keys_search *search, void (*meanwhile)(void *context),
                           void *context)
{
    struct split self = {.search = search};
    if (!keys_is_healed(search->audit) || keys_find_first_fault_ns(search->audit) == HISTORY_NEVER)
        return false;
    for (size_t node = 0; node < EXPERIMENT_NODES_MAX; node++)
        self.groups[node] = node_set_of(node);
    play_round(&self);
    play_round(&self); /* A write may take a moment to become visible. */
    if (!find_rivals(&self, &self.one, &self.other))
        return false;
    self.since_ns = find_separation_ns(&self, self.one, self.other);
    /* Even after an early separation, the new keys get time to spread. */
    self.patience_ns = max_uint64(keys_find_reunion_ns(search->audit),
                                  audit_now_ns(search->audit) - self.since_ns + TIMES_SILENCE_NS);
    if (meanwhile)
        meanwhile(context);
    if (keys_await(search, look_at_groups, &self) != AUDIT_STABLE)
        return false;
    report(search->audit, self.groups[self.one], self.groups[self.other]);
    return true;
}
