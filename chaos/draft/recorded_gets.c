/* Chooses which of the user's GET requests a recorded test repeats:
 *
 * 1. One probe stands for the same path on all nodes.
 * 2. At most GETS_MAX are taken. A new kind of path comes first, then one that has also failed, and
 *    then the most frequent.
 * 3. A probe also goes to the replicas that the user did not ask, because only the leader may
 *    answer it, and another node may lead in the test.
 * 4. It gets `after_write` if it followed a write, or if the user has used another program.
 * 5. It is left out if it needs a node that is still down. */
#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/draft/internal.h"
#include "chaos/experiment/probes.h"
#include "chaos/nemesis/nemesis.h"
#include "proxy/base/monotonic.h"

#define DIGITS "0123456789"
enum { GETS_MAX = 6, NAME_BYTES_MAX = 30 };
enum { LEAST_TIMEOUT_S = 2, SLOWDOWN_MAX = 4, LEAST_INTERVAL_MS = 200 };

struct choice {
    const struct recorded_get *get;
    size_t node;  /* the node that answered `get` */
    size_t index; /* that of its port among the node's ports on localhost, and otherwise 0 */
    node_set nodes;
    uint64_t successes, latest_ns;
    bool has_failed, follows_write, is_taken, resembles_taken;
};

struct chooser {
    const struct recorded_session *session;
    const struct recorded_gets *gets;
    struct recorded_test *test;
    const struct experiment_cluster *section;
    node_set eligible;
    node_set silent; /* These nodes have not answered Sever with HTTP, and are not asked again. */
    struct choice *choices;
    size_t count;
};

/* ---- nodes and ports ------------------------------------------------------------------------- */

/* Returns 0 if the node lacks such a port. One that the kernel has chosen differs in each run. */
static uint16_t find_port(const struct chooser *self, const struct choice *choice, size_t node)
{
    if (!self->section->localhost)
        return choice->get->port;
    const struct experiment_server *server = &self->section->localhost->servers[node];
    return choice->index < server->port_count - server->random_count ? server->ports[choice->index]
                                                                     : 0;
}

/* On localhost, the address matters only if several nodes have the same port. */
static bool locate(const struct chooser *self, struct choice *choice)
{
    struct choice tried = *choice;
    for (tried.node = 0; tried.node < self->section->node_count; tried.node++) {
        bool has_host = node_set_has(choice->get->owners, tried.node);
        if (!has_host && (!self->section->localhost || choice->nodes))
            continue;
        tried.nodes = node_set_of(tried.node);
        for (tried.index = SERVER_PORTS_MAX; tried.index-- > 0;)
            if (find_port(self, &tried, tried.node) == choice->get->port)
                *choice = tried;
    }
    return choice->nodes & self->eligible;
}

static bool may_be_replica(const struct chooser *self, const struct choice *choice, size_t node)
{
    const struct experiment_cluster *section = self->section;
    uint16_t port = find_port(self, choice, node);
    if (section->localhost)
        return port && section->localhost->servers[node].port_count ==
                           section->localhost->servers[choice->node].port_count;
    for (size_t i = 0; i < section->port_count; i++)
        if (section->ports[i].port == port && experiment_node_has_port(section, node, i))
            return true;
    return false;
}

static bool may_speak_http(struct chooser *self, const struct choice *choice, size_t node)
{
    uint16_t port = find_port(self, choice, node);
    if (port == choice->get->port || !node_set_has(self->gets->running, node))
        return true;
    if (!node_set_has(self->silent, node))
        node_set_put(&self->silent, node,
                     !self->gets->speaks_http(self->gets->context, node, port));
    return !node_set_has(self->silent, node);
}

static bool is_part_of_program(const char *word)
{
    return !strchr("-:0123456789", *word) || strncmp(word, "-m ", strlen("-m ")) == 0 ||
           strncmp(word, "-jar ", strlen("-jar ")) == 0;
}

/* Returns the length of the program and its script, which come before other options and numbers. */
static size_t measure_program(const char *command)
{
    size_t length = strcspn(command, " ");
    while (command[length] && is_part_of_program(command + length + 1))
        length += 1 + strcspn(command + length + 1, " ");
    return length;
}

/* Replicas often differ only in a number, as in "server node1.conf" or "web-1". */
static bool have_same_start(const char *one, const char *other, size_t length)
{
    for (size_t i = 0; i < length; i++)
        if (one[i] != other[i] &&
            !(isdigit((unsigned char)one[i]) && isdigit((unsigned char)other[i])))
            return false;
    return true;
}

static bool run_same_program(const struct chooser *self, size_t one, size_t other)
{
    const char *name = self->section->nodes[one];
    if (!self->section->localhost)
        return !self->section->is_stack ||
               have_same_start(name, self->section->nodes[other], strlen(name) + 1);
    const char *command = self->gets->commands[one];
    return have_same_start(command, self->gets->commands[other], measure_program(command));
}

/* Replicas run the same program, or exchange heartbeats. */
static void add_replicas(struct chooser *self, struct choice *choice)
{
    for (node_set left = self->eligible & ~choice->nodes; left; left &= left - 1) {
        size_t node = node_set_first(left);
        if (!may_be_replica(self, choice, node))
            continue;
        bool is_sender = node_set_has(self->test->senders, node);
        node_set_put(&choice->nodes, node,
                     run_same_program(self, choice->node, node) ||
                         (is_sender && may_speak_http(self, choice, node)));
    }
}

/* A request should work at the end of the timeline if it has succeeded without the nodes that are
 * down, or if they are a minority of its replicas. */
static bool needs_stopped_node(const struct chooser *self, const struct choice *choice)
{
    const struct observations *observed = self->session->observed;
    node_set stopped = node_set_all(self->section->node_count) & ~self->gets->running;
    bool is_minority =
        !(stopped & ~choice->nodes) && 2 * node_set_count(stopped) < node_set_count(choice->nodes);
    if (is_minority || observed->exit_count)
        return false;
    for (size_t i = 0; i < observed->periods->count; i++) {
        const struct check_period *period = &observed->periods->items[i];
        if ((period->alive & stopped) && period->end_ns > choice->latest_ns)
            return true;
    }
    return !(choice->nodes & ~stopped);
}

/* ---- the choice ------------------------------------------------------------------------------ */

bool recorded_paths_are_similar(const char *one, const char *other)
{
    for (;; one++, other++) {
        one += strspn(one, DIGITS);
        other += strspn(other, DIGITS);
        if (*one != *other || !*one || *one == '?')
            return *one == *other;
    }
}

static bool is_same_request(const struct chooser *self, const struct choice *one,
                            const struct choice *other)
{
    return strcmp(one->get->path, other->get->path) == 0 &&
           find_port(self, one, other->node) == other->get->port;
}

static void add_choice(struct chooser *self, const struct recorded_get *get)
{
    struct choice added = {.get = get, .follows_write = get->follows_write}, *same = self->choices;
    if (!locate(self, &added))
        return;
    while (same < self->choices + self->count && !is_same_request(self, same, &added))
        same++;
    if (same == self->choices + self->count)
        self->choices[self->count++] = added;
    same->nodes |= added.nodes;
    same->successes += get->successes;
    if (get->latest_ns > same->latest_ns)
        same->latest_ns = get->latest_ns;
    same->has_failed |= get->has_failed;
}

/* Sever cannot read other protocols, so whatever the user has sent to a program that answered none
 * of the GETs, such as a database, may have been a write. */
static bool has_used_other_node(const struct chooser *self)
{
    node_set used = self->gets->contacted;
    for (size_t i = 0; i < self->count; i++)
        for (size_t node = 0; node < self->section->node_count; node++)
            if (node_set_has(self->choices[i].nodes, node) ||
                run_same_program(self, self->choices[i].node, node))
                used &= ~node_set_of(node);
    return used != 0;
}

/* A request that has also failed has probably met a fault. */
static bool is_better(const struct choice *one, const struct choice *other)
{
    if (one->resembles_taken != other->resembles_taken)
        return other->resembles_taken;
    if (one->has_failed != other->has_failed)
        return one->has_failed;
    return one->successes > other->successes;
}

static struct choice *take_best(struct chooser *self)
{
    struct choice *best = NULL, *end = self->choices + self->count;
    for (struct choice *choice = self->choices; choice < end; choice++)
        if (!choice->is_taken && (!best || is_better(choice, best)))
            best = choice;
    if (!best)
        return NULL;
    best->is_taken = true;
    for (struct choice *choice = self->choices; choice < end; choice++)
        choice->resembles_taken |= recorded_paths_are_similar(choice->get->path, best->get->path);
    return best;
}

/* ---- the text -------------------------------------------------------------------------------- */

static void append_port(const struct chooser *self, const struct choice *choice, struct text *out)
{
    if (!self->section->localhost || node_set_count(choice->nodes) == 1)
        text_append(out, "%u", choice->get->port);
    else if (choice->index == 0)
        text_append(out, "{port}");
    else
        text_append(out, "{port.%s}", self->section->ports[choice->index].name);
}

static void append_header(const char *name, const char *value, struct text *out)
{
    text_append(out, "%s%s: ", out->length ? ", " : "", name);
    step_append_quoted(out, value);
}

/* A header is written only if the probe would not send the same by default. */
static void append_headers(const struct chooser *self, const struct choice *choice,
                           struct text *out)
{
    const struct recorded_get *get = choice->get;
    const char *colon = strrchr(get->host, ':');
    struct text host = {0}, all = {0};
    if (colon && strtol(colon + 1, NULL, 10) == choice->get->port) {
        text_append(&host, "%.*s:", (int)(colon - get->host), get->host);
        append_port(self, choice, &host);
    }
    if (get->host[0])
        append_header("Host", host.length && host.length < PROBE_TEXT_MAX ? host.data : get->host,
                      &all);
    if (get->accept[0] && strcmp(get->accept, "*/*") != 0)
        append_header("Accept", get->accept, &all);
    if (all.length)
        text_append(out, ", headers: {%s}", all.data);
    text_free(&host);
    text_free(&all);
}

static void append_name(size_t number, const char *path, struct text *out)
{
    text_append(out, "get%zu", number);
    for (; *path && *path != '?' && out->length < NAME_BYTES_MAX; path++)
        if (isalnum((unsigned char)*path))
            text_append(out, "%s%c", isalnum((unsigned char)path[-1]) ? "" : "-", *path);
}

static void add_probe(const struct chooser *self, const struct choice *choice)
{
    struct recorded_test *test = self->test;
    uint64_t slow_ms = SLOWDOWN_MAX * choice->get->fastest_ns / NS_PER_MS;
    struct text name = {0}, url = {0}, keys = {0};
    append_name(test->probe_count + 1, choice->get->path, &name);
    text_append(&url, PROBE_URL_PREFIX);
    append_port(self, choice, &url);
    text_append(&url, "%s", choice->get->path);
    text_append(&keys, "get: ");
    step_append_quoted(&keys, url.data);
    append_headers(self, choice, &keys);
    text_append(&keys, ", recorded: 200, every: %" PRIu64 "ms, timeout: %" PRIu64 "s",
                LEAST_INTERVAL_MS * (1 + slow_ms / 1000), LEAST_TIMEOUT_S + slow_ms / 1000);
    if (!test->probe_count)
        text_append(&test->notes, "The test repeats these requests of yours as probes:\n");
    text_append(&test->notes, "  GET %s to ", choice->get->path);
    nemesis_append_names(self->section, choice->nodes, &test->notes);
    text_append(&test->notes, "\n");
    struct recorded_probe *probe =
        recorded_add_probe(self->session, name.data, keys.data, choice->nodes, test);
    probe->follows_write = choice->follows_write;
    test->has_http_probe = test->repeats_gets = true;
    text_free(&name);
    text_free(&url);
    text_free(&keys);
}

void recorded_add_gets(const struct recorded_session *session, const struct recorded_gets *gets,
                       struct recorded_test *test)
{
    struct chooser self = {.session = session,
                           .gets = gets,
                           .test = test,
                           .section = &session->experiment->cluster,
                           .eligible = recorded_find_unasked(session),
                           .choices =
                               memory_allocate_zeroed(gets->count + 1, sizeof(struct choice))};
    bool lacks_node = false;
    for (size_t i = 0; i < gets->count; i++)
        add_choice(&self, &gets->items[i]);
    struct choice *choice = take_best(&self);
    for (size_t i = 0; choice && i < GETS_MAX; i++, choice = take_best(&self)) {
        add_replicas(&self, choice);
        choice->follows_write |= has_used_other_node(&self);
        if (needs_stopped_node(&self, choice))
            lacks_node = true;
        else
            add_probe(&self, choice);
    }
    assert(test->probe_count <= GETS_MAX);
    if (test->probe_count)
        text_append(&test->notes, "A probe checks the status, not the content, and is dropped if a "
                                  "fresh cluster lacks its data.\n");
    if (choice || gets->has_more)
        text_append(&test->notes, "You requested more URLs, but a test repeats at most %d.\n",
                    GETS_MAX);
    if (lacks_node)
        text_append(&test->notes, "The test leaves out the requests that need a node that is still "
                                  "down. To keep them, restart it before you end the wrap.\n");
    free(self.choices);
}
