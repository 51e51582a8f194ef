/* Reads acknowledged writes back during a partition, before a heal lets the cluster repair them.
 *
 * 1. Each node of the minority gets a moment to return the newest writes, which it cannot have.
 * 2. Each serving node is asked for the hot keys, the recent writes and a sample of older ones.
 * 3. A write that all serving nodes lack is a gap. If only some lack it, their reads are stale.
 * 4. Later checks look again for every write that a serving node has not returned.
 *
 * To a calibrated client, an absent key looks like an error. Such a node lacks a write only if it
 * keeps responding as it does for keys that nobody has written, while it returns another key. */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/audit/keys.h"
#include "proxy/base/array.h"

enum { SAMPLE_MIN = 60, UNWRITTEN_KEY = UNIQUE_KEYS_LAST_KEY + 50000000 };

enum presence { PRESENT, ABSENT, UNCERTAIN };

struct reading {
    struct keys_search search;
    struct audit_notes *notes;
    unsigned controls[EXPERIMENT_NODES_MAX]; /* Each node has returned this key, unless it is 0. */
    node_set unreliable;                     /* The errors of these nodes prove nothing. */
};

/* Keys, times and indexes differ between two responses, but an HTTP status must not. */
static bool are_alike(const char *one, const char *other)
{
    static const char digits[] = "0123456789";
    for (const char *start = one; *one && *other;) {
        bool is_status = one - start == 5 && strncmp(start, "HTTP ", 5) == 0;
        if (is_status && strncmp(one, other, 3) != 0)
            return false;
        if (isdigit((unsigned char)*one) && isdigit((unsigned char)*other)) {
            one += strspn(one, digits);
            other += strspn(other, digits);
        } else if (*one++ != *other++) {
            return false;
        }
    }
    return true; /* A long response is truncated. */
}

/* The order of the missing, control and unwritten keys is irregular, so that no rate limit or
 * rotation of backends can produce the same responses. */
static bool confirm_absence(struct reading *self, size_t node, const struct history_operation *miss)
{
    static const char order[] = "CMUCCMMUCUMCCCUMC";
    for (unsigned i = 0; order[i]; i++) {
        struct history_operation read;
        if (order[i] == 'C') {
            if (!keys_read(&self->search, node, self->controls[node], &read))
                return false;
            continue;
        }
        unsigned key = order[i] == 'M' ? history_key_number(miss->key) : UNWRITTEN_KEY + i;
        keys_read(&self->search, node, key, &read);
        if (read.outcome == HISTORY_OK || read.timed_out || !are_alike(miss->reason, read.reason))
            return false;
    }
    return true;
}

static enum presence look_for(struct reading *self, size_t node, const struct keys_write *write,
                              struct history_operation *read)
{
    const struct audit *audit = self->search.audit;
    if (keys_read(&self->search, node, history_key_number(write->operation->key), read)) {
        self->controls[node] = history_key_number(read->key);
        return PRESENT;
    }
    if (write->operation->is_doubtful || read->timed_out ||
        keys_may_be_shards(audit, audit_node_name(audit, node), write->operation->node))
        return UNCERTAIN;
    if (history_is_answered(read))
        return ABSENT;
    if (!audit->experiment->cluster.client.calibrates || !self->controls[node] ||
        node_set_has(self->unreliable, node))
        return UNCERTAIN;
    if (!confirm_absence(self, node, read)) {
        self->unreliable |= node_set_of(node);
        return UNCERTAIN;
    }
    read->outcome = HISTORY_OK;
    read->value = HISTORY_NIL;
    return ABSENT;
}

/* Returns false if the node hangs. */
static bool read_hot_keys(struct reading *self, size_t node)
{
    for (size_t i = 0; i < UNIQUE_KEYS_HOT && self->search.hot[i].key; i++) {
        struct history_operation read;
        if (keys_read(&self->search, node, self->search.hot[i].key, &read)) {
            self->controls[node] = self->search.hot[i].key;
            history_add(&self->notes->reads, &read);
        }
        if (read.timed_out)
            return false;
    }
    return true;
}

static const struct keys_write *find_newest(const struct keys_search *search, node_set writers)
{
    const struct keys_write *newest = NULL;
    for (size_t i = 0; i < search->count; i++) {
        const struct history_operation *write = search->writes[i].operation;
        if (write->is_doubtful ||
            !node_set_has(writers, audit_find_node(search->audit, write->node)))
            continue;
        if (!newest || write->invoke_ns > newest->operation->invoke_ns)
            newest = &search->writes[i];
    }
    return newest;
}

static void read_minority(struct reading *self, size_t node, node_set serving)
{
    struct audit *audit = self->search.audit;
    const struct keys_write *newest = find_newest(&self->search, serving);
    struct history_operation read;
    audit->timeout_ns = times_minority_read_ns(audit->experiment->workload.read_latency_ns);
    if (read_hot_keys(self, node) && newest && look_for(self, node, newest, &read) == ABSENT)
        history_add(&self->notes->reads, &read);
    audit->timeout_ns = 0;
}

/* Removes the nodes that hang from *nodes. */
static void read_write(struct reading *self, const struct keys_write *write, node_set *nodes)
{
    struct history_operation read, miss = {0};
    node_set found[UNCERTAIN + 1] = {0};
    for (node_set left = *nodes; left; left &= left - 1) {
        size_t node = node_set_first(left);
        enum presence presence = look_for(self, node, write, &read);
        found[presence] |= node_set_of(node);
        if (presence == ABSENT)
            miss = read;
        if (read.timed_out)
            *nodes &= ~node_set_of(node);
    }
    self->notes->writes_read += found[PRESENT] || found[ABSENT];
    if (found[ABSENT] || found[UNCERTAIN])
        keys_note_suspect(&self->search, write->operation);
    if (!found[ABSENT])
        return;
    if (found[PRESENT] || found[UNCERTAIN]) {
        history_add(&self->notes->reads, &miss);
        return;
    }
    struct audit_gap gap = {*write->operation, node_set_first(found[ABSENT]), miss.invoke_ns};
    ARRAY_APPEND(self->notes->gaps, self->notes->gap_count, gap);
}

int audit_read_back(const struct audit_setup *setup, node_set nodes)
{
    struct audit audit = keys_prepare_audit(setup);
    const struct check_period *period = &setup->periods[setup->period_count - 1];
    struct reading self = {.search = keys_begin(&audit, setup->notes->read_back_ns),
                           .notes = setup->notes};
    node_set asked = period->alive & audit.running & ~setup->experiment->cluster.clientless;
    self.search.is_spot_check = true;
    self.notes->read_back_ns = audit_now_ns(&audit);
    for (node_set left = asked & period->minority & ~nodes; left; left &= left - 1)
        read_minority(&self, node_set_first(left), nodes);
    uint64_t began_ns = audit_now_ns(&audit);
    for (node_set left = nodes; left; left &= left - 1) {
        size_t node = node_set_first(left);
        const struct keys_write *own = find_newest(&self.search, node_set_of(node));
        if (!read_hot_keys(&self, node))
            nodes &= ~node_set_of(node);
        else if (!self.controls[node] && own) /* It may have nothing but its latest writes. */
            look_for(&self, node, own, &(struct history_operation){0});
    }
    for (size_t i = 0; nodes && i < self.search.count && !audit.is_interrupted; i++) {
        read_write(&self, &self.search.writes[i], &nodes);
        if (audit_now_ns(&audit) >= began_ns + (i < SAMPLE_MIN ? TIMES_SERIES_NS : TIMES_GLANCE_NS))
            break;
    }
    keys_end(&self.search);
    return audit.is_interrupted ? -ECANCELED : 0;
}

void audit_notes_free(struct audit_notes *notes)
{
    history_free(&notes->reads);
    hash_table_free(&notes->suspects);
    hash_table_free(&notes->found_ns);
    hash_table_free(&notes->found_on);
    for (size_t kind = 0; kind < SURPLUS_KINDS; kind++) {
        hash_table_free(&notes->surplus[kind].since_ns);
        hash_table_free(&notes->surplus[kind].counted);
    }
    free(notes->gaps);
    *notes = (struct audit_notes){0};
}
