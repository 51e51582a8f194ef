/* Tests the parts of `sever run` that differ between a lab and routes (see test_run.c), as root and
 * as an ordinary user. */
#include "tests/integration/lib/sever.h"

#include <signal.h>

static const char *const in_lab[] = {"--network", "lab", NULL};

static const char split_brain[] = "duration: " SPLIT_DURATION "\n"
                                  "timeline:\n"
                                  "  - {at: " SPLIT_BEGINS ", isolate: leader, name: brain}\n"
                                  "  - {at: " SPLIT_HEALED ", heal: all}\n"
                                  "expect:\n"
                                  "  - linearizable\n"
                                  "  - minority stops within " SPLIT_STOPS "\n"
                                  "  - recovers within " SPLIT_RECOVERS "\n"
                                  "  - availability of majority at least 20%\n";

/* This includes faults that apply only to packets. */
static const char every_step[] =
    "duration: 8s\n"
    "timeline:\n"
    "  - {at: 300ms, pause: leader}\n"
    "  - {at: 1s, resume: leader}\n"
    "  - {at: 1500ms, kill: follower}\n"
    "  - {at: 2s, restart: follower}\n"
    "  - {at: 2500ms, clock: {node: follower, offset: +2s, drift: 50ppm}}\n"
    "  - {at: 3s, delay: {link: 'leader<->follower', by: '20ms±5ms'}, name: slow}\n"
    "  - {at: 4s, clear: all}\n"
    "  - {at: 4s, cut: 'leader->rest', name: one}\n"
    "  - {at: 5800ms, heal: all}\n"
    "  - {at: 6s, loss: {link: 'leader<->follower', by: 20%}}\n"
    "  - {at: 6s, fault: {type: duplicate, link: 'leader<->follower', probability: 50%,\n"
    "                     match: 'tcp port 16379'}}\n"
    "expect: [linearizable, availability at least 1%]\n";

static const char slices[] =
    "duration: 1500ms\n"
    "timeline:\n"
    "  - {at: 300ms, fault: {type: slicer, link: 'n1<->n2', average: 10}}\n"
    "expect: [linearizable]\n";

static const char endless[] = "duration: 10m\n"
                              "timeline:\n"
                              "  - {at: 1ms, pause: n2}\n"
                              "expect: [linearizable]\n";

/* Returns a different directory name for each user, because a run needs a new directory. */
static const char *name_of(const char *name, char *buffer, size_t size)
{
    snprintf(buffer, size, "%s%s", name, as_nobody ? "-nobody" : "");
    return buffer;
}

static void a_lab_gives_the_same_verdict_as_routes(void **state)
{
    become_as_asked(state);
    static const char *const bug[] = {"--network", "lab", "--", "--bug", "half-quorum", NULL};
    char name[64], bug_name[64];
    struct child with_bug;
    struct text output = {0};
    write_experiment("split.yaml", head, split_brain);
    start(&with_bug, "split.yaml", name_of("bug", bug_name, sizeof(bug_name)), bug);
    expect_code(run("split.yaml", name_of("correct", name, sizeof(name)), in_lab, &output), PASS,
                &output);
    assert_non_null(strstr(text_get(&output), "in its own network namespace"));
    assert_non_null(strstr(text_get(&output), "took effect: dropped"));
    assert_non_null(strstr(text_get(&output), "minority n"));
    text_clear(&output);
    expect_code(child_finish(&with_bug, &output), FAIL, &output);
    expect_no_process(bug_name);
    assert_non_null(strstr(text_get(&output), "FAIL     linearizable"));
    assert_non_null(strstr(text_get(&output), "--seed 1 --network lab -- --bug half-quorum"));
    text_free(&output);
}

static void every_kind_of_step_has_evidence(void **state)
{
    become_as_asked(state);
    char name[64];
    struct text output = {0};
    write_experiment("steps.yaml", head, every_step);
    expect_code(run("steps.yaml", name_of("steps", name, sizeof(name)), in_lab, &output), PASS,
                &output);
    json_t *journal = read_journal(name), *step;
    size_t i, proved = 0;
    json_array_foreach(json_object_get(journal, "timeline"), i, step) proved +=
        strcmp(json_string_value(json_object_get(step, "proof")), "proved") == 0;
    assert_compare(i, >=, 11);   /* A late run inserts extra "end of" steps. */
    assert_int_equal(proved, 9); /* Clear and heal need no proof. */
    json_decref(journal);
    text_free(&output);
}

static void stream_only_faults_are_refused_in_a_lab(void **state)
{
    (void)state;
    struct text output = {0};
    as_nobody = false;
    write_experiment("slices.yaml", head, slices);
    expect_code(run("slices.yaml", "slices", in_lab, &output), CANNOT_RUN, &output);
    assert_non_null(
        strstr(text_get(&output),
               "slices.yaml:14:5: 'slicer' can't be injected: this fault acts on TCP streams"));
    text_free(&output);
}

/* Two masters that know nothing of each other. */
static void an_unready_cluster_is_reported_with_the_reason(void **state)
{
    become_as_asked(state);
    char name[64];
    struct text output = {0};
    write_experiment(
        "apart.yaml",
        "name: apart\n"
        "duration: 1s\n"
        "cluster:\n"
        "  network: lab\n"
        "  system: redis\n"
        "  nodes: 2\n"
        "  command: [sh, -c, 'redis-server --protected-mode no > /dev/null & echo last words;\n"
        "            wait']\n"
        "  ports: {client: 6379}\n"
        "  ready: {within: 3s}\n"
        "workload: {kind: set, clients: 2}\n",
        "expect: [no acknowledged write lost]\n");
    expect_code(run("apart.yaml", name_of("apart", name, sizeof(name)), NULL, &output), CANNOT_RUN,
                &output);
    assert_non_null(
        strstr(text_get(&output),
               "n1 is not ready: it is waiting for replicas: 0 of 1 are connected (its log: "));
    assert_non_null(strstr(text_get(&output), "/n1/log): last words\n"));
    text_free(&output);
}

/* As is usual in containers, the servers listen on 0.0.0.0 and use host names. */
static void ipv4_only_servers_find_each_other_by_name(void **state)
{
    become_as_asked(state);
    char name[64];
    struct text output = {0};
    write_experiment(
        "names.yaml",
        "name: names\n"
        "duration: 1500ms\n"
        "cluster:\n"
        "  network: lab\n"
        "  subnet: 10.9.0.0/24,none\n"
        "  system: redis\n"
        "  nodes: 2\n"
        "  command: [redis-server, --bind, 0.0.0.0, --protected-mode, 'no', --dir, '{dir}']\n"
        "  overrides: {n2: {command: [redis-server, --bind, 0.0.0.0, --protected-mode, 'no',\n"
        "                             --dir, '{dir}', --replicaof, n1 6379]}}\n"
        "  ports: {client: 6379}\n"
        "  leader: 'role:master'\n"
        "workload: {kind: set, clients: 2}\n",
        "expect: [availability at least 1%]\n");
    expect_code(run("names.yaml", name_of("names", name, sizeof(name)), NULL, &output), PASS,
                &output);
    text_free(&output);
}

/* The server is reparented to the node's init. It still belongs to the node, and must survive the
 * end of `once`. */
static void an_orphan_lives_and_dies_with_its_node(void **state)
{
    become_as_asked(state);
    char name[64];
    struct text output = {0};
    write_experiment(
        "orphan.yaml",
        "name: orphan\n"
        "cluster:\n"
        "  system: raftkv\n" /* Its driver needs only GET and SET. */
        "  network: lab\n"
        "  nodes: 2\n"
        "  command: [sh, -c, '(setsid redis-server --bind {address} --port 6379 --dir {dir}\n"
        "            --protected-mode no &);\n"
        "            exec sleep 60']\n"
        "  once: [redis-cli, -h, '{address}', ping]\n"
        "  ports: {client: 6379}\n"
        "workload: {kind: register, clients: 2, rate: 50, timeout: 300ms,\n"
        "           mix: {read: 60, write: 40}}\n",
        "duration: 6s\n" /* for the restart to be seen on a busy machine, too */
        "timeline:\n"
        "  - {at: 300ms, pause: n2}\n"
        "  - {at: 700ms, resume: n2}\n"
        "  - {at: 1s, kill: n1}\n"
        "  - {at: 1500ms, restart: n1}\n"
        "expect: [availability at least 1%]\n");
    expect_code(run("orphan.yaml", name_of("orphan", name, sizeof(name)), NULL, &output), PASS,
                &output);
    assert_non_null(strstr(text_get(&output), "and 1 of its descendants are paused"));
    assert_non_null(strstr(text_get(&output), "kill n1: killed by signal 9"));
    text_free(&output);
}

static void an_ended_run_leaves_nothing(void **state)
{
    become_as_asked(state);
    static const int signals[] = {SIGINT, SIGKILL};
    write_experiment("endless.yaml", head, endless);
    for (size_t i = 0; i < 2; i++) {
        char name[64];
        struct child child;
        struct text output = {0};
        start(&child, "endless.yaml", name_of(i ? "killed" : "interrupted", name, sizeof(name)),
              in_lab);
        await_line(&child, " paused");
        kill(child.pid, signals[i]);
        expect_code(child_finish(&child, &output), 128 + signals[i], &output);
        expect_no_process(name);
        text_free(&output);
    }
}

static void without_severd_the_run_ends(void **state)
{
    become_as_asked(state);
    char name[64];
    struct child child;
    struct text output = {0};
    write_experiment("endless.yaml", head, endless);
    start(&child, "endless.yaml", name_of("alone", name, sizeof(name)), in_lab);
    await_line(&child, " paused");
    kill(find_process(name, "severd --listen unix:"), SIGKILL);
    expect_code(child_finish(&child, &output), CANNOT_RUN, &output);
    assert_non_null(strstr(text_get(&output), "severd ended by itself, killed by signal 9"));
    expect_no_process(name);
    text_free(&output);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(stream_only_faults_are_refused_in_a_lab),
        AS_BOTH(a_lab_gives_the_same_verdict_as_routes),
        AS_BOTH(every_kind_of_step_has_evidence),
        AS_BOTH(an_unready_cluster_is_reported_with_the_reason),
        cmocka_unit_test(ipv4_only_servers_find_each_other_by_name),
        AS_BOTH(an_orphan_lives_and_dies_with_its_node),
        AS_BOTH(an_ended_run_leaves_nothing),
        AS_BOTH(without_severd_the_run_ends),
    };
    return cmocka_run_group_tests_name("run_lab", tests, sever_set_up_in_memory, sever_tear_down);
}
