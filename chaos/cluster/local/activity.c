#include "chaos/cluster/local/activity.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/cluster/starvation.h"
#include "chaos/localhost/launcher.h"
#include "chaos/process/log_file.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"
#include "proxy/base/safe_path.h"
#include "proxy/base/sock_diag.h"

#define LONGEST_EXTENSION_NS (10 * NS_PER_S)
#define COMPUTING_PERIOD_NS (500 * NS_PER_MS)
/* A cluster with more kinds of events is logging its data, so further ones do not count. */
enum { EVENTS_MAX = 4096, SLOTS = 2 * EVENTS_MAX, LINE_WORDS_MAX = 12 };
enum { LAUNCHER = EXPERIMENT_NODES_MAX };

struct activity {
    struct real_cluster *cluster;
    uint64_t created_ns, active_ns; /* The latter is 0 until something new is seen. */
    uint64_t log_positions[LAUNCHER + 1];
    size_t source;          /* the node that is being examined, or LAUNCHER */
    uint64_t events[SLOTS]; /* This is a set of hashes, in which 0 marks a free slot. */
    size_t event_count;
    uint64_t period_ns; /* when the present period of activity_is_computing began, or 0 */
    uint64_t runnable_ns[EXPERIMENT_NODES_MAX]; /* the total of each node at that time */
    bool is_computing;
};

static void note_event(struct activity *self, uint64_t kind)
{
    uint64_t hash = random_key_fold(kind, self->source) ?: 1;
    size_t slot = hash % SLOTS;
    while (self->events[slot] && self->events[slot] != hash)
        slot = (slot + 1) % SLOTS;
    if (self->events[slot] || self->event_count == EVENTS_MAX)
        return;
    self->events[slot] = hash;
    self->event_count++;
    self->active_ns = monotonic_now_ns();
}

static uint64_t hash_line(char *line)
{
    uint64_t hash = 0;
    for (size_t count = 0; line && count < LINE_WORDS_MAX;) {
        const char *word = strsep(&line, " \t\r\",=");
        if (!*word || strpbrk(word, "0123456789"))
            continue;
        hash = random_key_fold_text(hash, word);
        count++;
    }
    return hash;
}

static void read_log(struct activity *self, const char *path)
{
    const struct real_cluster *cluster = self->cluster;
    if (!path)
        return;
    const char *name = path + strlen(cluster->directory) + 1;
    int fd = safe_path_open_beneath(cluster->directory_fd, cluster->directory, name, NULL);
    if (fd < 0)
        return;
    struct text lines = {0};
    log_file_read_new(fd, &self->log_positions[self->source], &lines);
    for (char *rest = lines.data; rest && *rest;)
        note_event(self, hash_line(strsep(&rest, "\n")));
    text_free(&lines);
    close(fd);
}

static bool note_listener(void *context, const struct sock_diag_socket *listener)
{
    note_event(context, address_port(&listener->local));
    return true;
}

static void examine_node(struct activity *self, size_t index)
{
    const struct cluster_node *node = &self->cluster->nodes[index];
    struct proc_tree tree = {0};
    self->source = index;
    read_log(self, node->log_path);
    if (node->process.running)
        process_read_tree(&node->process, &tree);
    for (size_t i = 0; i < tree.count; i++)
        note_event(self, random_key_fold_text(0, tree.items[i].stat.name));
    proc_tree_free(&tree);
    if (cluster_go_to_node(self->cluster, index, NULL) == 0)
        (void)sock_diag_list(1u << TCP_LISTEN, note_listener, self);
}

static void examine_launcher(struct activity *self)
{
    const struct localhost *localhost = localhost_of(self->cluster);
    struct census_process *processes;
    size_t count = census_list_processes(localhost->census, &processes);
    self->source = LAUNCHER;
    read_log(self, localhost->log_path.data);
    for (size_t i = 0; i < count; i++)
        note_event(self, random_key_fold_text(0, processes[i].stat.name));
    free(processes);
}

static void examine_cluster(struct activity *self)
{
    for (size_t i = 0; i < self->cluster->node_count; i++)
        examine_node(self, i);
    if (self->cluster->experiment->cluster.localhost)
        examine_launcher(self);
}

struct activity *activity_create(struct real_cluster *cluster)
{
    struct activity *self = memory_allocate_zeroed(1, sizeof(*self));
    self->cluster = cluster;
    self->created_ns = monotonic_now_ns();
    examine_cluster(self);
    self->active_ns = 0;
    return self;
}

bool activity_is_starting(struct activity *self, uint64_t quiet_ns)
{
    examine_cluster(self);
    if (!self->active_ns)
        return false;
    uint64_t extension_ns = (self->active_ns - self->created_ns) / 2;
    if (extension_ns > LONGEST_EXTENSION_NS)
        extension_ns = LONGEST_EXTENSION_NS;
    return monotonic_now_ns() < self->active_ns + quiet_ns + extension_ns;
}

bool activity_is_computing(struct activity *self)
{
    uint64_t now_ns = monotonic_now_ns();
    if (self->period_ns && now_ns < self->period_ns + COMPUTING_PERIOD_NS)
        return self->is_computing;
    self->is_computing = !self->period_ns;
    for (size_t i = 0; i < self->cluster->node_count; i++) {
        if (!self->cluster->nodes[i].process.running)
            continue;
        const struct starvation_times times = starvation_read(self->cluster, i);
        uint64_t runnable_ns = times.ran_ns + times.waited_ns;
        self->is_computing |= runnable_ns > self->runnable_ns[i] + (now_ns - self->period_ns) / 2;
        self->runnable_ns[i] = runnable_ns;
    }
    self->period_ns = now_ns;
    return self->is_computing;
}

void activity_destroy(struct activity *self)
{
    free(self);
}

static bool waits_for_reader(pid_t pid)
{
    char path[64], line[64], *arguments;
    snprintf(path, sizeof(path), "/proc/%d/syscall", (int)pid);
    FILE *file = fopen(path, "re");
    if (!file)
        return false;
    bool has_line = fgets(line, sizeof(line), file) != NULL;
    fclose(file);
    if (!has_line)
        return false;
    long call = strtol(line, &arguments, 10);
    long fd = strtol(arguments, NULL, 16);
    return (call == SYS_write || call == SYS_writev) &&
           (fd == STDOUT_FILENO || fd == STDERR_FILENO);
}

/* A later process of a node may be the idle source of a pipeline, so only the first one counts. */
int activity_find_blocked_writer(const struct real_cluster *cluster)
{
    struct census_process *processes;
    node_set seen = 0;
    int node = -1;
    if (!cluster->experiment->cluster.localhost)
        return -1;
    size_t count = census_list_processes(localhost_of(cluster)->census, &processes);
    for (size_t i = 0; node < 0 && i < count; i++) {
        const struct census_process *process = &processes[i];
        if (process->node < 0 || node_set_has(seen, (size_t)process->node))
            continue;
        seen |= node_set_of((size_t)process->node);
        if (process->stat.state == 'S' && waits_for_reader(process->stat.pid))
            node = process->node;
    }
    free(processes);
    return node;
}
