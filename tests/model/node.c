/* A node of a generated system responds to requests as its case says. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/array.h"
#include "tests/model/cluster.h"
#include "tests/model/draw.h"

#define HEARTBEAT_NS (100 * NS_PER_MS)
#define REFUSAL "-NOTDONE unavailable\r\n"

struct reply {
    uint64_t due_ns;
    unsigned client;
    unsigned needs; /* It waits until its node reaches these nodes. */
    size_t backend; /* A proxy has forwarded the request to this node, unless it is 0. */
    char text[48];
};

struct node {
    struct model_cluster *cluster;
    struct member *member;
    size_t index, forwarded;
    struct sim_outlet outlet;
    uint64_t heartbeat_ns;
    struct reply *replies;
    size_t reply_count, reply_capacity;
};

static int start(const struct sim_node_setup *setup, void *disk, struct sim_time time, void **out,
                 struct error *error)
{
    struct model_cluster *cluster = setup->context;
    const struct model_system *system = &cluster->drawn->system;
    struct member *member = &cluster->members[setup->self];
    struct node node = {cluster, member, setup->self, .outlet = setup->outlet};
    bool is_first = member->starts == 0;
    (void)disk, (void)error;
    *member = (struct member){(double)time.now_ns / 1e9, .starts = member->starts + 1,
                              .exits = member->exits, .term = member->term};
    member->listens_s = member->started_s + (is_first ? system->start_s : system->restart_s);
    member->serves_s = member->listens_s + (is_first ? 0 : system->loading_s);
    cluster->facts.restarts += !is_first;
    if (!is_first)
        cluster->planned_s = member->started_s;
    *out = memory_copy(&node, 1, sizeof(node));
    return 0;
}

static void stop(void *self)
{
    struct node *node = self;
    free(node->replies);
    free(node);
}

/* ---- requests -------------------------------------------------------------------------------- */

static double apply_behaviour(const struct node *node, bool writes)
{
    struct model_cluster *cluster = node->cluster;
    const struct behaviour *behaviour = cluster->drawn->behaviour;
    if (!behaviour->respond || !model_is_victim(cluster, node->index))
        return USUAL;
    struct moment at = model_moment(cluster, node->index);
    at.writes = writes;
    at.chance = model_chance(cluster);
    return behaviour->respond(&at);
}

static bool has_right_role(const struct node *node, bool writes)
{
    enum topology topology = node->cluster->drawn->system.topology;
    bool needs_leader = topology == LEADER_ONLY || (topology == LEADER_WRITES && writes);
    return !needs_leader || model_claims(node->cluster, node->index);
}

static bool refuses_anyway(const struct node *node)
{
    const struct model_system *system = &node->cluster->drawn->system;
    double now_s = model_now(node->cluster);
    if (node->member->drained_s > 0)
        return true;
    return now_s < node->member->serves_s || (system->has_hiccups && fmod(now_s, 4) > 3.8) ||
           model_chance(node->cluster) < system->error_rate;
}

static bool awaits_majority(const struct node *node)
{
    double stop_s = node->cluster->drawn->system.stop_s;
    return stop_s < NEVER && node->member->alone_s > (node->member->has_joined ? stop_s : 0);
}

/* The proxy skips the backends that refuse connections, but does not notice those that hang. */
static void forward(struct node *node, struct reply *reply)
{
    struct model_cluster *cluster = node->cluster;
    const struct sim_world *world = cluster->world;
    for (size_t i = 1; i < world->node_count; i++) {
        reply->backend = 1 + node->forwarded++ % (world->node_count - 1);
        if (sim_node_listens(&world->nodes[reply->backend]))
            break;
    }
    if (world->nodes[reply->backend].state == SIM_PAUSED) {
        reply->due_ns = SIM_NEVER;
        cluster->facts.harmed++;
    }
}

/* Returns one word of a RESP command, or "" if the command is shorter. */
static void read_word(const char *command, size_t length, unsigned index, char *word, size_t size)
{
    size_t used = 0;
    for (size_t i = 0, line = 0; i < length && used + 1 < size; line += command[i++] == '\n')
        if (line == 2 * index + 2 && command[i] >= ' ')
            word[used++] = command[i];
    word[used] = '\0';
}

static void execute(struct node *node, const char *value, struct reply *reply)
{
    struct model_cluster *cluster = node->cluster;
    const struct model_system *system = &cluster->drawn->system;
    const char *stored =
        model_is_detached(cluster, node->index) ? cluster->copies[node->index] : cluster->value;
    if (*value)
        snprintf(cluster->value, sizeof(cluster->value), "%s", value);
    if (*value || !*stored)
        snprintf(reply->text, sizeof(reply->text), "%s", *value ? "+OK\r\n" : "$-1\r\n");
    else
        snprintf(reply->text, sizeof(reply->text), "$%zu\r\n%s\r\n", strlen(stored), stored);
    reply->needs = *value && system->writes_wait ? case_voters(cluster->drawn) : 0;
    if (system->topology == PROXY && node->index == 0 && !system->proxy_retries)
        forward(node, reply);
}

static void handle_request(void *self, unsigned client, const void *bytes, size_t length,
                           struct sim_time time)
{
    struct node *node = self;
    struct model_cluster *cluster = node->cluster;
    const struct model_system *system = &cluster->drawn->system;
    struct reply reply = {time.now_ns, client, .text = REFUSAL};
    char key[8], value[sizeof(cluster->value)];
    read_word(bytes, length, 1, key, sizeof(key));
    read_word(bytes, length, 2, value, sizeof(value));
    bool writes = *value || strcmp(key, "work") == 0;
    double effect = apply_behaviour(node, writes);
    bool accepts = (effect == SERVES || has_right_role(node, writes)) && !refuses_anyway(node);
    bool fails = effect == FAILS || (effect != SERVES && awaits_majority(node));
    cluster->facts.requests += !cluster->world->stopped;
    cluster->facts.harmed += !cluster->world->stopped && accepts && effect == FAILS;
    if (accepts && fails && system->hangs)
        return;
    if (accepts && !fails) {
        reply.due_ns += (uint64_t)((system->latency_s + fmax(effect, 0)) * 1e9);
        execute(node, value, &reply);
    }
    ARRAY_RESERVE(node->replies, node->reply_capacity, node->reply_count + 1);
    node->replies[node->reply_count++] = reply;
}

static void leave(void *self, unsigned client)
{
    struct node *node = self;
    for (size_t i = node->reply_count; i-- > 0;)
        if (node->replies[i].client == client)
            node->replies[i] = node->replies[--node->reply_count];
}

/* ---- turns ----------------------------------------------------------------------------------- */

static bool is_held(const struct node *node, const struct reply *reply)
{
    return reply->needs & ~node->member->group;
}

static void send_replies(struct node *node, uint64_t now_ns)
{
    for (size_t i = node->reply_count; i-- > 0;) {
        struct reply *reply = &node->replies[i];
        bool is_lost =
            reply->backend && node->cluster->world->nodes[reply->backend].state == SIM_DOWN;
        const char *text = is_lost ? REFUSAL : reply->text;
        if (!is_lost && (reply->due_ns > now_ns || is_held(node, reply)))
            continue;
        node->outlet.answer(node->outlet.context, reply->client, text, strlen(text));
        *reply = node->replies[--node->reply_count];
    }
}

/* Heartbeats only give the faults some traffic to affect, so a healthy network needs none. */
static void send_heartbeats(const struct node *node)
{
    const struct sim_world *world = node->cluster->world;
    for (size_t i = 0; i < world->node_count; i++) {
        const struct sim_link *link = sim_link_at(&world->network, node->index, i);
        if (i != node->index && (link->cut || link->piped))
            node->outlet.send(node->outlet.context, i, "heartbeat", "", 1);
    }
}

static bool must_exit(const struct node *node)
{
    const struct model_case *drawn = node->cluster->drawn;
    struct member *member = node->member;
    if (member->drained_s <= 0 && member->has_joined && member->alone_s > drawn->system.exit_s) {
        member->drained_s = model_now(node->cluster) + drawn->system.drain_s;
        member->leads = false;
    }
    if (member->drained_s > 0)
        return model_now(node->cluster) >= member->drained_s;
    if (!drawn->behaviour->exits || !model_is_victim(node->cluster, node->index))
        return false;
    struct moment at = model_moment(node->cluster, node->index);
    return drawn->behaviour->exits(&at);
}

static bool turn(void *self, struct sim_time time, int *status)
{
    struct node *node = self;
    send_replies(node, time.now_ns);
    if (time.now_ns < node->heartbeat_ns)
        return true;
    node->heartbeat_ns = time.now_ns + HEARTBEAT_NS;
    send_heartbeats(node);
    if (!must_exit(node))
        return true;
    node->member->exits++;
    *status = node->cluster->drawn->system.exit_status;
    return false;
}

static uint64_t next_due_ns(const void *self)
{
    const struct node *node = self;
    uint64_t due_ns = node->heartbeat_ns;
    for (size_t i = 0; i < node->reply_count; i++)
        if (node->replies[i].due_ns < due_ns && !is_held(node, &node->replies[i]))
            due_ns = node->replies[i].due_ns;
    return due_ns;
}

static void receive(void *self, size_t from, const void *bytes, size_t length, struct sim_time time)
{
    (void)self, (void)from, (void)bytes, (void)length, (void)time;
}

/* The only command is a promotion. */
static void run_command(void *self, const char *program)
{
    const struct node *node = self;
    (void)program;
    node->cluster->leader = node->index;
    node->cluster->term++;
    node->cluster->planned_s = model_now(node->cluster);
}

/* ---- status ---------------------------------------------------------------------------------- */

static bool listens(const void *self, uint64_t now_ns)
{
    const struct node *node = self;
    return (double)now_ns / 1e9 >= node->member->listens_s;
}

static bool is_ready(const void *self, uint64_t now_ns)
{
    const struct node *node = self;
    if (model_is_detached(node->cluster, node->index))
        return false;
    return !node->cluster->drawn->system.ready_is_honest ||
           (double)now_ns / 1e9 >= node->member->serves_s;
}

static bool leads(const void *self, uint64_t *term)
{
    const struct node *node = self;
    const struct model_system *system = &node->cluster->drawn->system;
    *term = system->has_roles && system->has_terms ? node->member->term + 1 : 0;
    return system->has_roles && listens(self, sim_now(node->cluster->world)) &&
           model_claims(node->cluster, node->index);
}

static struct sim_view view(const void *self, uint64_t now_ns)
{
    struct sim_view result = {.leader = SIM_NOBODY};
    (void)now_ns;
    result.role = leads(self, &result.term) ? SIM_LEADER : SIM_FOLLOWER;
    return result;
}

static void read_status(void *self, struct sim_time time, struct text *out)
{
    text_append(out, "role:%s\r\n",
                view(self, time.now_ns).role == SIM_LEADER ? "leader" : "follower");
}

static void *create_no_disk(void)
{
    return NULL;
}

const struct sim_system model_node = {.program = "server",
                                      .start = start,
                                      .stop = stop,
                                      .receive = receive,
                                      .handle_request = handle_request,
                                      .leave = leave,
                                      .turn = turn,
                                      .next_due_ns = next_due_ns,
                                      .read_status = read_status,
                                      .leads = leads,
                                      .view = view,
                                      .disk_create = create_no_disk,
                                      .disk_free = free,
                                      .listens = listens,
                                      .is_ready = is_ready,
                                      .run_command = run_command};
