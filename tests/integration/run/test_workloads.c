/* Runs each workload with a client program, on a correct store and on a faulty one. */
#include "tests/integration/lib/sever.h"

static void write_kind(const char *kind, const char *way, const char *more, const char *expect,
                       const char *name)
{
    const char *source = getenv("SEVER_SOURCE_DIR");
    struct text text = {0};
    /* A long fork needs two clients that keep up with the same group, which load makes rare. */
    int seconds = strcmp(kind, "long-fork") == 0 ? 5 : 1;
    source = source ? source : ".";
    text_append(
        &text,
        "name: workloads\nduration: %ds\n"
        "cluster:\n"
        "  nodes: 1\n  ports: {client: 7000}\n  ready: {within: 30s}\n"
        "  system: client\n"
        "  command: [python3, '%s/tests/integration/run/store.py', serve, %s, %s, '{address}',\n"
        "            '{port.client}']\n"
        "  client: {command: [python3, '%s/tests/integration/run/store.py', ask, '{address}',\n"
        "                     '{port.client}'], shared: true}\n"
        "workload: {kind: %s, clients: 3, rate: 200, timeout: 20s%s}\n"
        "expect: [%s]\n",
        seconds, source, kind, way, source, kind, more, expect);
    write_experiment(name, text_get(&text), "");
    text_free(&text);
}

static void correct_stores_pass_and_faulty_stores_fail(void **state)
{
    (void)state;
    static const struct {
        const char *kind, *more, *expect, *why;
    } kinds[] = {
        {"set", ", mix: {add: 50, read: 50}", "elements seen within 0s", "lacked an element"},
        {"queue", "", "messages arrive once", "were delivered again"},
        {"log", ", keys: 2", "offsets agree", "skipped"},
        {"unique-ids", "", "ids are unique", "had been given before, such as \"id "},
        {"echo", "", "echoes match", "differed from their request"},
        {"bank", ", keys: 5", "balances add up", "did not find a total of 500"},
        {"rw-register", ", keys: 2", "transactions fit serializable", "contradicts what it had"},
        {"kv", ", keys: 2, mix: {read: 50, append: 50}", "linearizable",
         " twice, but it was appended once"},
        {"long-fork", ", keys: 2", "transactions fit snapshot-isolation",
         "G-nonadjacent, a long fork: "},
    };
    child_needs("python3");
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        struct child right, wrong;
        struct text passes = {0}, fails = {0};
        char name[2][32];
        snprintf(name[0], sizeof(name[0]), "%s-right", kinds[i].kind);
        snprintf(name[1], sizeof(name[1]), "%s-wrong", kinds[i].kind);
        write_kind(kinds[i].kind, "right", kinds[i].more, kinds[i].expect, "right.yaml");
        write_kind(kinds[i].kind, "wrong", kinds[i].more, kinds[i].expect, "wrong.yaml");
        start(&right, "right.yaml", name[0], NULL);
        start(&wrong, "wrong.yaml", name[1], NULL);
        expect_code(child_finish(&right, &passes), PASS, &passes);
        expect_code(child_finish(&wrong, &fails), FAIL, &fails);
        if (!strstr(text_get(&fails), kinds[i].why))
            fail_msg("%s: '%s' is not in\n%s", kinds[i].kind, kinds[i].why, text_get(&fails));
        text_free(&passes);
        text_free(&fails);
    }
}

/* A message that was dequeued before the queue refused a request must not count as lost. */
static void a_queue_may_be_busy_while_it_is_emptied(void **state)
{
    (void)state;
    struct text event_log = {0};
    child_needs("python3");
    write_kind("queue", "busy", ", mix: {enqueue: 90, dequeue: 10}", "no acknowledged write lost",
               "busy.yaml");
    expect_code(run("busy.yaml", "busy", NULL, &event_log), UNKNOWN, &event_log);
    if (!strstr(text_get(&event_log), "no fault was ever active"))
        fail_msg("%s", text_get(&event_log));
    text_free(&event_log);
}

/* Draining the queue takes longer than the time limit for one node. */
static void a_slow_queue_loses_nothing_while_it_is_emptied(void **state)
{
    (void)state;
    static const char cluster[] =
        "name: slow\nduration: 1s\n"
        "cluster:\n"
        "  nodes: 1\n  ready: {within: 120s}\n  system: client\n  command: [sleep, '1000']\n"
        "  ports: {client: 7000}\n"
        "  client:\n"
        "    setup: touch {dir}/q\n"
        "    enqueue: test $(wc -l <{dir}/q) -lt 11 && echo {value} >>{dir}/q || echo full\n"
        "    dequeue: m=$(head -n1 {dir}/q); sed -i 1d {dir}/q; test -z $m || sleep 1; echo $m\n"
        "    refused: full\n";
    struct text event_log = {0};
    write_experiment("slow.yaml", cluster,
                     "workload: {kind: queue, clients: 1, mix: {enqueue: 1}, timeout: 20s}\n"
                     "expect: [no acknowledged write lost]\n");
    expect_code(run("slow.yaml", "slow", NULL, &event_log), UNKNOWN, &event_log);
    if (!strstr(text_get(&event_log), "no fault was ever active"))
        fail_msg("%s", text_get(&event_log));
    text_free(&event_log);
}

static void shell_clients_support_log_and_bank_workloads(void **state)
{
    (void)state;
    static const char cluster[] =
        "name: commands\nduration: 1s\n"
        "cluster:\n"
        "  nodes: 1\n  ports: {client: 7000}\n  ready: {within: 30s}\n"
        "  system: client\n  command: [sleep, '1000']\n"
        "  client:\n"
        "    ready: 'true'\n"
        "    setup: 'for i in 1 2 3; do echo 100 >{dir}/a$i; done; touch {dir}/log'\n";
    static const char log[] =
        "    send: \"flock {dir}/log sh -c 'wc -l <{dir}/log; echo {value} >>{dir}/log'\"\n"
        "    poll: \"flock {dir}/log awk 'NR > {offset} {{ print NR - 1, $0 }}' {dir}/log\"\n"
        "workload: {kind: log, clients: 3, rate: 60, timeout: 20s}\n"
        "expect: [offsets agree]\n";
    static const char bank[] =
        "    read: 'flock {dir}/log cat {dir}/a1 {dir}/a2 {dir}/a3'\n"
        "    transfer: \"flock {dir}/log sh -c 'a=$(cat {dir}/a{from}); b=$(cat {dir}/a{to});\n"
        "      test $a -ge {value} || {{ echo declined; exit 1; }};\n"
        "      echo $((a - {value})) >{dir}/a{from}; echo $((b + {value})) >{dir}/a{to}'\"\n"
        "    refused: declined\n"
        "workload: {kind: bank, keys: 3, clients: 3, rate: 60, timeout: 20s}\n"
        "expect: [balances add up]\n";
    struct text event_log = {0};
    child_needs("flock");
    write_experiment("log.yaml", cluster, log);
    expect_code(run("log.yaml", "log", NULL, &event_log), PASS, &event_log);
    text_clear(&event_log);
    write_experiment("bank.yaml", cluster, bank);
    expect_code(run("bank.yaml", "bank", NULL, &event_log), PASS, &event_log);
    text_free(&event_log);
}

/* Writes an experiment that isolates the leader of raftkv. A bank gets more keys, because on a busy
 * machine nearly all transfers among three accounts conflict. */
static void write_raftkv(const char *file, const char *kind, const char *expect)
{
    const char *workload = strstr(head, "workload:");
    struct text text = {0};
    text_append(&text,
                "%.*s"
                "workload: {kind: %s, clients: 6, keys: %d, rate: 200, timeout: 2s}\n"
                "duration: 7s\n"
                "timeline:\n"
                "  - {at: 2s, isolate: leader}\n"
                "  - {at: 5s, heal: all}\n"
                "expect: [%s]\n",
                (int)(workload - head), head, kind, strcmp(kind, "bank") == 0 ? 10 : 3, expect);
    write_experiment(file, text_get(&text), "");
    text_free(&text);
}

/* With this bug, two leaders can acknowledge writes. */
static const char *const half[] = {"--", "--bug", "half-quorum", NULL};

static void raftkv_transactions_are_serializable(void **state)
{
    (void)state;
    struct child lists, lists_with_bug, bank, forks;
    write_raftkv("lists.yaml", "list-append", "transactions fit strict-serializable");
    start(&lists, "lists.yaml", "raftkv-lists", NULL);
    start(&lists_with_bug, "lists.yaml", "raftkv-half", half);
    expect_finish(&lists, PASS, "PASS     transactions fit strict-serializable");
    expect_finish(&lists_with_bug, FAIL, "T1");
    write_raftkv("accounts.yaml", "bank", "balances add up");
    write_raftkv("forks.yaml", "long-fork", "transactions fit snapshot-isolation");
    start(&bank, "accounts.yaml", "raftkv-bank", NULL);
    start(&forks, "forks.yaml", "raftkv-fork", NULL);
    expect_finish(&bank, PASS, "PASS     balances add up");
    expect_finish(&forks, PASS, "PASS     transactions fit snapshot-isolation");
    expect_no_process("raftkv-");
}

/* This uses virtual time. On a busy machine, the transactions of one node can lose every conflict
 * for seconds. */
static void each_workload_of_raftkv_recovers(void **state)
{
    (void)state;
    static const char *const kinds[] = {"list-append", "bank", "long-fork", "kv"};
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        char file[256];
        struct child child;
        write_raftkv("recovers.yaml", kinds[i], "recovers within 2s");
        path_of(file, sizeof(file), "recovers.yaml", "");
        start_program(&child, (const char *[]){sever, "sim", file, NULL});
        expect_finish(&child, PASS, "PASS     recovers");
    }
}

/* This uses virtual time, because on a busy machine another anomaly may have a shorter cycle. */
static void two_leaders_make_a_long_fork(void **state)
{
    (void)state;
    char file[256], out[256];
    struct child child;
    struct text event_log = {0};
    write_raftkv("raftkv.yaml", "long-fork", "transactions fit snapshot-isolation");
    start_program(&child,
                  (const char *[]){sever, "sim", path_of(file, sizeof(file), "raftkv.yaml", ""),
                                   "--out", path_of(out, sizeof(out), "fork", ""), half[0], half[1],
                                   half[2], NULL});
    expect_code(child_finish(&child, &event_log), FAIL, &event_log);
    if (!strstr(text_get(&event_log), "G-nonadjacent, a long fork: "))
        fail_msg("%s", text_get(&event_log));
    text_free(&event_log);
}

static void a_string_run_and_sever_check_report_the_same_result(void **state)
{
    (void)state;
    static const char *const names[] = {"strings-right", "strings-half"};
    struct child runs[2];
    write_raftkv("raftkv.yaml", "kv", "linearizable");
    for (int wrong = 0; wrong < 2; wrong++)
        start(&runs[wrong], "raftkv.yaml", names[wrong], wrong ? half : NULL);
    for (int wrong = 0; wrong < 2; wrong++) {
        const char *name = names[wrong];
        char path[256];
        struct child check;
        struct text event_log = {0}, checked = {0};
        expect_code(child_finish(&runs[wrong], &event_log), wrong ? FAIL : PASS, &event_log);
        expect_no_process(name);
        start_program(
            &check, (const char *const[]){
                        sever, "check", path_of(path, sizeof(path), name, "history.jsonl"), NULL});
        expect_code(child_finish(&check, &checked), wrong ? FAIL : PASS, &checked);
        const char *core = strchr(text_get(&checked), '\n') + 1;
        assert_int_equal(*core != '\0', wrong);
        if (!strstr(text_get(&event_log), core))
            fail_msg("%s\nis not in\n%s", core, text_get(&event_log));
        text_free(&event_log);
        text_free(&checked);
    }
}

/* An element that survives its removal is reported. */
static void shell_clients_can_remove_set_elements(void **state)
{
    (void)state;
    static const char cluster[] = "name: commands\nduration: 2s\n"
                                  "cluster:\n"
                                  "  nodes: 1\n  ports: {client: 7000}\n  ready: {within: 30s}\n"
                                  "  system: client\n  command: [sleep, '1000']\n"
                                  "  client:\n    ready: 'true'\n    setup: 'mkdir -p {dir}/set'\n "
                                  "   add: 'touch {dir}/set/{value}'\n"
                                  "    read: 'ls {dir}/set'\n    missing: No such file\n";
    static const char load[] =
        "workload: {kind: set, clients: 3, rate: 60, timeout: 20s, mix: {add: 4, read: 2, "
        "remove: 4}}\nexpect: [elements seen within 0s]\n";
    static const char *const removals[] = {"    remove: 'rm {dir}/set/{value}'\n",
                                           "    remove: ': {value}'\n"};
    for (size_t i = 0; i < 2; i++) {
        struct text more = {0}, event_log = {0};
        text_append(&more, "%s%s", removals[i], load);
        write_experiment("removals.yaml", cluster, text_get(&more));
        expect_code(run("removals.yaml", i ? "kept" : "removed", NULL, &event_log), i ? FAIL : PASS,
                    &event_log);
        assert_int_equal(!strstr(text_get(&event_log), "still returned a removed"), i == 0);
        text_free(&more);
        text_free(&event_log);
    }
}

static void a_single_node_is_the_leader(void **state)
{
    (void)state;
    struct text event_log = {0};
    write_experiment("alone.yaml",
                     "name: alone\nduration: 2s\n"
                     "cluster:\n  nodes: 1\n  ports: {client: 6379}\n  ready: {within: 30s}\n"
                     "  command: [raftkv, --id, '{name}', --bind, '{address}', -p,\n"
                     "            '{port.client}', --data, '{dir}']\n",
                     "workload: {kind: set, clients: 2, rate: 100}\n"
                     "timeline: [{at: 1s, pause: n1}, {at: 1300ms, resume: n1}]\n"
                     "expect: [no acknowledged write lost]\n");
    expect_code(run("alone.yaml", "alone", NULL, &event_log), PASS, &event_log);
    text_free(&event_log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(correct_stores_pass_and_faulty_stores_fail),
        cmocka_unit_test(a_slow_queue_loses_nothing_while_it_is_emptied),
        cmocka_unit_test(a_queue_may_be_busy_while_it_is_emptied),
        cmocka_unit_test(shell_clients_support_log_and_bank_workloads),
        cmocka_unit_test(shell_clients_can_remove_set_elements),
        cmocka_unit_test(a_single_node_is_the_leader),
        cmocka_unit_test(raftkv_transactions_are_serializable),
        cmocka_unit_test(each_workload_of_raftkv_recovers),
        cmocka_unit_test(two_leaders_make_a_long_fork),
        cmocka_unit_test(a_string_run_and_sever_check_report_the_same_result),
    };
    return cmocka_run_group_tests_name("workloads", tests, sever_set_up_in_memory, sever_tear_down);
}
