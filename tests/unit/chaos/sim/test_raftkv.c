/* Three nodes of raftkv under virtual time. What one sends is handed over in the next step, unless
 * one of the two is cut off. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/sim/system.h"
#include "proxy/base/monotonic.h"

enum { NODES = 3, ARGUMENTS_MAX = 16 };

struct letter {
    struct letter *next;
    size_t from, to, length;
    uint8_t bytes[];
};

struct place {
    struct cluster *cluster;
    size_t self;
};

static struct cluster {
    struct place places[NODES];
    void *nodes[NODES], *disks[NODES];
    bool cut[NODES];
    int status[NODES];               /* the exit status of each node that has ended */
    const char *more[ARGUMENTS_MAX]; /* arguments beside the usual ones */
    uint64_t seed, starts;
    struct sim_time time;
    struct letter *first, **last;
    struct text answer;    /* the responses to the only client */
    struct text event_log; /* all messages, responses and log lines */
} cluster;

/* This order differs from raftkv's sorted order. */
static const char names[NODES][RULESET_NAME_MAX] = {"b", "c", "a"};

/* ------------------------------------------------------------------------------ the outlet --- */

static void send_letter(void *context, size_t to, const char *label, const void *bytes,
                        size_t length)
{
    assert_non_null(label);
    const struct place *place = context;
    struct cluster *all = place->cluster;
    struct letter *letter = memory_allocate_zeroed(1, sizeof(*letter) + length);
    letter->from = place->self;
    letter->to = to;
    letter->length = length;
    memcpy(letter->bytes, bytes, length);
    *all->last = letter;
    all->last = &letter->next;
    text_append_bytes(&all->event_log, bytes, length);
}

static void note_answer(void *context, unsigned client, const void *bytes, size_t length)
{
    struct cluster *all = ((struct place *)context)->cluster;
    assert_int_equal(client, 7);
    text_append_bytes(&all->answer, bytes, length);
    text_append_bytes(&all->event_log, bytes, length);
}

static void note_line(void *context, const char *line)
{
    text_append(&((struct place *)context)->cluster->event_log, "%s\n", line);
}

static bool reaches(void *context, size_t to)
{
    const struct place *place = context;
    const struct cluster *all = place->cluster;
    return all->nodes[to] && !all->cut[to] && !all->cut[place->self];
}

/* ------------------------------------------------------------------------------- the nodes --- */

static int start_with(size_t self, const char *const *arguments, struct error *error)
{
    char *words[ARGUMENTS_MAX];
    static struct sim_invariants unchecked;
    struct sim_node_setup setup = {
        .self = self,
        .nodes = names,
        .node_count = NODES,
        .arguments = words,
        .seed = cluster.seed + ++cluster.starts,
        .invariants = &unchecked,
        .outlet = {&cluster.places[self], send_letter, note_answer, note_line, reaches}};
    while (arguments[setup.argument_count]) {
        words[setup.argument_count] = (char *)(uintptr_t)arguments[setup.argument_count];
        setup.argument_count++;
    }
    return sim_raftkv.start(&setup, cluster.disks[self], cluster.time, &cluster.nodes[self], error);
}

static void start(size_t self)
{
    const char *arguments[ARGUMENTS_MAX] = {
        "--id",   names[self], "--peers", "a=10.0.0.1:1,b=10.0.0.2:1,c=10.0.0.3:1",
        "--data", "/nowhere",  "-p",      "6379"};
    struct error error = {0};
    for (size_t i = 0; cluster.more[i]; i++)
        arguments[8 + i] = cluster.more[i];
    assert_int_equal(start_with(self, arguments, &error), 0);
}

static void stop(size_t self)
{
    sim_raftkv.stop(cluster.nodes[self]);
    cluster.nodes[self] = NULL;
}

static void begin(uint64_t seed)
{
    cluster = (struct cluster){.seed = seed, .time = {NS_PER_S, 5 * NS_PER_S}};
    cluster.last = &cluster.first;
    for (size_t i = 0; i < NODES; i++) {
        cluster.places[i] = (struct place){&cluster, i};
        cluster.disks[i] = sim_raftkv.disk_create();
    }
}

static void end(void)
{
    for (size_t i = 0; i < NODES; i++) {
        if (cluster.nodes[i])
            stop(i);
        sim_raftkv.disk_free(cluster.disks[i]);
    }
    for (struct letter *letter = cluster.first, *next; letter; letter = next) {
        next = letter->next;
        free(letter);
    }
    text_free(&cluster.answer);
    text_free(&cluster.event_log);
}

static void set_time(uint64_t now_ns)
{
    cluster.time.wall_ns += (int64_t)(now_ns - cluster.time.now_ns);
    cluster.time.now_ns = now_ns;
}

static void hand_over(void)
{
    struct letter *letter = cluster.first;
    cluster.first = NULL;
    cluster.last = &cluster.first;
    for (struct letter *next; letter; letter = next) {
        next = letter->next;
        if (reaches(&cluster.places[letter->from], letter->to))
            sim_raftkv.receive(cluster.nodes[letter->to], letter->from, letter->bytes,
                               letter->length, cluster.time);
        free(letter);
    }
}

static void turn(size_t self)
{
    void *node = cluster.nodes[self];
    if (node && !sim_raftkv.turn(node, cluster.time, &cluster.status[self]))
        stop(self);
}

/* Advances to the next event, and gives every node a turn. */
static void step(void)
{
    uint64_t due_ns = cluster.first ? cluster.time.now_ns + 100 * NS_PER_US : UINT64_MAX;
    for (size_t i = 0; i < NODES; i++) {
        uint64_t next = cluster.nodes[i] ? sim_raftkv.next_due_ns(cluster.nodes[i]) : UINT64_MAX;
        due_ns = next < due_ns ? next : due_ns;
    }
    if (due_ns > cluster.time.now_ns)
        set_time(due_ns);
    hand_over();
    for (size_t i = 0; i < NODES; i++)
        turn(i);
}

static void run_for(uint64_t duration_ns)
{
    uint64_t end_ns = cluster.time.now_ns + duration_ns;
    while (cluster.time.now_ns < end_ns)
        step();
}

static bool status_has(size_t self, const char *line)
{
    struct text text = {0};
    sim_raftkv.read_status(cluster.nodes[self], cluster.time, &text);
    bool found = strstr(text_get(&text), line);
    text_free(&text);
    return found;
}

/* Waits for a leader among the nodes that are not cut off. */
static size_t await_leader(void)
{
    uint64_t end_ns = cluster.time.now_ns + 10 * NS_PER_S;
    for (;; step()) {
        assert_compare(cluster.time.now_ns, <, end_ns);
        for (size_t i = 0; i < NODES; i++)
            if (cluster.nodes[i] && !cluster.cut[i] && status_has(i, "role:leader\r\n"))
                return i;
    }
}

static void ask(size_t self, const char *line)
{
    sim_raftkv.handle_request(cluster.nodes[self], 7, line, strlen(line), cluster.time);
}

/* Sends a command and expects this response prefix within 2 s. Returns the response's time. */
static uint64_t expect(size_t self, const char *line, const char *wanted)
{
    uint64_t end_ns = cluster.time.now_ns + 2 * NS_PER_S;
    text_clear(&cluster.answer);
    ask(self, line);
    turn(self);
    while (cluster.answer.length < strlen(wanted)) {
        assert_compare(cluster.time.now_ns, <, end_ns);
        step();
    }
    assert_memory_equal(text_get(&cluster.answer), wanted, strlen(wanted));
    return cluster.time.now_ns;
}

static void start_all(void)
{
    for (size_t i = 0; i < NODES; i++)
        start(i);
}

/* ----------------------------------------------------------------------------------- tests --- */

static void each_node_answers(void **state)
{
    (void)state;
    begin(1);
    start_all();
    size_t leader = await_leader(), other = (leader + 1) % NODES;
    expect(leader, "SET k 1\r\n", "+OK\r\n");
    expect(other, "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n", "$1\r\n1\r\n");
    expect(other, "MULTI\r\n", "+OK\r\n");
    expect(other, "INCR k\r\n", "+QUEUED\r\n");
    expect(other, "GET k\r\n", "+QUEUED\r\n");
    expect(other, "EXEC\r\n", "*2\r\n:2\r\n$1\r\n2\r\n");
    expect(leader, "TIME\r\n", "*2\r\n$1\r\n5\r\n"); /* This is the simulated wall clock. */
    end();
}

/* All nodes stop together, so only their disks can keep the data. */
static void stopped_nodes_come_back_from_their_disks(void **state)
{
    (void)state;
    begin(2);
    start_all();
    size_t leader = await_leader();
    expect(leader, "SET k kept\r\n", "+OK\r\n");
    ask(leader, "SET k lost\r\n"); /* no turn has ended since */
    for (size_t i = 0; i < NODES; i++)
        stop(i);
    start_all();
    expect(await_leader(), "GET k\r\n", "$4\r\nkept\r\n");
    end();
}

/* Isolates the leader, waits for a new one, and then restarts the old one. */
static void run_failover(uint64_t seed)
{
    begin(seed);
    start_all();
    size_t leader = await_leader();
    expect(leader, "SET k 1\r\n", "+OK\r\n");
    cluster.cut[leader] = true;
    expect(await_leader(), "SET k 2\r\n", "+OK\r\n");
    cluster.cut[leader] = false;
    stop(leader);
    run_for(NS_PER_S);
    start(leader);
    run_for(NS_PER_S);
    expect(leader, "GET k\r\n", "$1\r\n2\r\n");
}

static void the_same_seed_gives_the_same_output(void **state)
{
    (void)state;
    run_failover(3);
    struct text first = cluster.event_log;
    cluster.event_log = (struct text){0};
    end();
    run_failover(3);
    assert_int_equal(cluster.event_log.length, first.length);
    assert_memory_equal(text_get(&cluster.event_log), text_get(&first), first.length);
    end();
    run_failover(4);
    assert_false(cluster.event_log.length == first.length &&
                 memcmp(text_get(&cluster.event_log), text_get(&first), first.length) == 0);
    end();
    text_free(&first);
}

/* ------------------------------------------------------------------------------ its options --- */

static void an_isolated_node_refuses_writes_or_exits(void **state)
{
    (void)state;
    begin(5);
    start_all();
    size_t leader = await_leader();
    cluster.cut[leader] = true;
    run_for(NS_PER_S);
    expect(leader, "SET k 1\r\n", "-NOQUORUM ");
    end();
    begin(5);
    cluster.more[0] = "--on-minority";
    cluster.more[1] = "exit";
    start_all();
    leader = await_leader();
    cluster.cut[leader] = true;
    run_for(2 * NS_PER_S);
    assert_null(cluster.nodes[leader]);
    assert_int_equal(cluster.status[leader], 3);
    end();
}

static void the_bug_option_enables_a_planted_bug(void **state)
{
    (void)state;
    begin(6);
    cluster.more[0] = "--bug";
    cluster.more[1] = "half-quorum";
    start_all();
    size_t leader = await_leader();
    cluster.cut[leader] = true;
    run_for(NS_PER_S);
    expect(leader, "SET k 1\r\n", "+OK\r\n"); /* It commits without a majority. */
    end();
}

static void the_work_option_delays_each_command(void **state)
{
    (void)state;
    begin(7);
    cluster.more[0] = "--work";
    cluster.more[1] = "40ms";
    start_all();
    size_t leader = await_leader();
    uint64_t begin_ns = cluster.time.now_ns;
    uint64_t end_ns = expect(leader, "SET k 1\r\nSET k 2\r\n", "+OK\r\n+OK\r\n");
    assert_in_range(end_ns - begin_ns, 80 * NS_PER_MS, 90 * NS_PER_MS);
    end();
}

static void invalid_options_are_refused(void **state)
{
    (void)state;
    static const struct {
        const char *arguments[8], *place, *hint;
    } mistakes[] = {
        {{"--data", "d"}, "--id", "required"},
        {{"--id", "a", "--data", "d"}, "--id", "{name}"}, /* This node is b. */
        {{"--id", "d", "--data", "d"}, "--id", "not a node"},
        {{"--id", "b", "--data", "d", "--peers", "e=10.0.0.1:1"}, "--peers", "not a node"},
        {{"--id", "b", "--data", "d", "--bug", "none"}, "--bug", "half-quorum"},
    };
    begin(8);
    for (size_t i = 0; i < sizeof(mistakes) / sizeof(mistakes[0]); i++) {
        struct error error = {0};
        assert_int_equal(start_with(0, mistakes[i].arguments, &error), -EINVAL);
        assert_string_equal(error.place, mistakes[i].place);
        assert_non_null(strstr(error.message, mistakes[i].hint));
    }
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_node_answers),
        cmocka_unit_test(stopped_nodes_come_back_from_their_disks),
        cmocka_unit_test(the_same_seed_gives_the_same_output),
        cmocka_unit_test(an_isolated_node_refuses_writes_or_exits),
        cmocka_unit_test(the_bug_option_enables_a_planted_bug),
        cmocka_unit_test(the_work_option_delays_each_command),
        cmocka_unit_test(invalid_options_are_refused),
    };
    return cmocka_run_group_tests_name("chaos/sim/raftkv", tests, NULL, NULL);
}
