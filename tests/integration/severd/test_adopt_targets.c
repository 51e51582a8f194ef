/* Tests the targets, permissions and lifetime of adoption. The targets are namespaces, processes,
 * and containers of a mock runtime and of podman. */
#include "tests/integration/severd/adopt_fixture.h"

#include <sys/syscall.h>
#include <sys/un.h>

static pid_t runtime, unborn;
static struct child idlers[PLACES];

static int set_up(void **state)
{
    (void)state;
    make_place(HOST);
    add_bridge(1);
    add_place(A, 1);
    add_place(B, 1);
    return 0;
}

static void end_process(pid_t *pid)
{
    if (*pid > 0 && kill(*pid, SIGKILL) == 0)
        waitpid(*pid, NULL, 0);
    *pid = 0;
}

static int tear_down(void **state)
{
    end_process(&runtime);
    end_process(&unborn);
    unlink(MOCK_ENGINE);
    for (enum place place = HOST; place < PLACES; place++)
        child_kill(&idlers[place]);
    return end_all(state);
}

static void idle_at(enum place place, const char *command)
{
    visit(place);
    begin_idler(&idlers[place], command);
    visit(HOME);
}

/* --- a mock container runtime that serves the files in /run/containers --- */

#define NO_ANSWER "wait"

static void answer_request(int fd)
{
    char request[512] = "", path[256] = "", body[32768] = "";
    if (read(fd, request, sizeof(request) - 1) > 0 && sscanf(request, "GET %255[^? ]", path) == 1) {
        int file = open(words("/run%s", path), O_RDONLY);
        bool found = read(file, body, sizeof(body) - 1) >= 0;
        close(file);
        if (strcmp(body, NO_ANSWER) == 0)
            return;
        dprintf(fd, "HTTP/1.0 %s\r\n\r\n%s", found ? "200 OK" : "404 Not Found", body);
    }
    close(fd);
}

static void start_engine(void)
{
    const struct sockaddr_un address = {AF_UNIX, MOCK_ENGINE};
    int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(listener, (const struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(listen(listener, 16), 0);
    must("mkdir -p /run/containers/shop");
    write_file("/run/containers/json", "[{\"Names\":[\"/shop\"],\"State\":\"running\"}]");
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    if ((runtime = fork()) == 0 && sigaction(SIGPIPE, &ignore, NULL) == 0)
        for (prctl(PR_SET_PDEATHSIG, SIGKILL);;)
            answer_request(accept(listener, NULL, NULL));
    close(listener);
}

/* IDs must differ between concurrent runs, because severd searches the whole machine for them. */
static int id_of(int generation)
{
    return getpid() * 10 + generation;
}

static void report_state(int id, pid_t pid)
{
    write_file("/run/containers/shop/json",
               words("{\"Id\":\"%064d\",\"Name\":\"/shop\",\"State\":{\"Pid\":%d}}", id, pid));
}

static void start_process(enum place place, int id)
{
    must(words("mkdir -p /run/%064d; : >/run/%064d/hostname", id, id));
    idle_at(place,
            words("unshare -m sh -ec 'mount --bind $0 $0; exec \"$@\"' /run/%064d/hostname", id));
}

static void start_container(int id)
{
    start_process(A, id);
    report_state(id, idlers[A].pid);
}

/* Adds a container of the project "app" to the list. HOME means that it has since exited. */
static void add_service(json_t *list, const char *service, int number, enum place place)
{
    int id = id_of((int)place);
    if (place != HOME)
        start_process(place, id);
    const char *name = words("app-%s-%d", service, number);
    must(words("mkdir -p /run/containers/%s", name));
    write_file(words("/run/containers/%s/json", name),
               words("{\"Id\":\"%064d\",\"Name\":\"/%s\",\"State\":{\"Pid\":%d}}", id, name,
                     idlers[place].pid));
    json_array_append_new(
        list, json_pack("{s:[s], s:{s:s, s:s, s:s}}", "Names", name, "Labels",
                        "com.docker.compose.project", "app", "com.docker.compose.service", service,
                        "com.docker.compose.container-number", words("%d", number)));
    assert_int_equal(json_dump_file(list, "/run/containers/json", 0), 0);
}

/* Creates a container that has its files and network, but has not started its program. */
static void prepare_container(int id)
{
    must(words("mkdir -p /run/%064d; : >/run/%064d/hostname", id, id));
    const char *file = words("/run/%064d/hostname", id);
    visit(A);
    if ((unborn = (pid_t)syscall(SYS_clone, CLONE_NEWNS | SIGCHLD, 0, 0, 0, 0)) == 0) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && mount(file, file, NULL, MS_BIND, NULL) == 0)
            pause();
        _exit(1);
    }
    visit(HOME);
}

/* --- requests --- */

static void expect_refusal(const char *command, const char *reason)
{
    expect_script(words("severctl %s", command), 1, reason);
    assert_int_equal(json_array_size(get("/v1/adopted", "nodes")), 1);
    assert_int_equal(json_array_size(get("/v1/nodes", "nodes")), 4);
}

static void adoption_of_several_targets_is_atomic(void **state)
{
    (void)state;
    start_severd((const char *[]){"--adopt-by", "nftables", NULL});
    must("severctl nodes add host");
    expect_script("severctl adopt a", 1, "cannot be a member");
    must("severctl nodes remove host");
    expect_script("severctl adopt a", 0, "eth1 10.1.0.2 fd01::2");
    expect_refusal("adopt b shop", MOCK_ENGINE ": No such file");
    expect_refusal("adopt shop", "for a rootless container runtime, start severd as its user");
    expect_refusal("adopt b n=/run/netns", "is not a network namespace");
    expect_refusal("adopt 9999999", "process 9999999");
    expect_refusal("adopt n=host", "shares severd's network namespace");
    expect_refusal("adopt n=a", "already adopted");
    expect_refusal("adopt a=b", "the node name 'a' is in use for /run/netns/a");
    expect_refusal("adopt world=b", "addresses that are not adopted");
    expect_refusal("release b", "no adopted node 'b'");
    expect_refusal("nodes remove a", "only severctl release");
    expect_refusal("clock a +1s", "started under it");
    start_engine();
    report_state(id_of(1), getpid());
    expect_refusal("adopt n=shop", "--pid host");
    ip(B, "link set lo down");
    expect_refusal("adopt b", "ip link set lo up");
    ip(B, "link set lo up");
    expect_whole(A, B, 1);
    must("severctl adopt a b");
    cut(A, B);
    expect_cut(A, B, 1);
    must("severctl release");
    assert_int_equal(json_array_size(get("/v1/nodes", "nodes")), 0);
    expect_whole(A, B, 1);
}

static void expect_nodes(const char *command, const char *nodes)
{
    expect_script(words("severctl %s >/dev/null\n"
                        "echo [$(severctl adopt | awk '$2 == \"adopted\" {print $1}')]",
                        command),
                  0, nodes);
}

static void a_project_is_adopted_as_it_grows_and_released_by_any_name(void **state)
{
    (void)state;
    json_t *list = json_array();
    add_place(C, 1);
    start_engine();
    start_severd(NULL);
    add_service(list, "web", 1, A);
    add_service(list, "init", 1, HOME);
    expect_script("severctl adopt app", 0, "init was skipped: it has just exited");
    expect_script("severctl adopt init", 1, "it has just exited");
    add_service(list, "web", 2, B);
    expect_nodes("adopt web", "[web web-2]");
    add_service(list, "world", 1, C);
    expect_script("severctl adopt app", 1, "choose another with NAME=app-world-1");
    expect_nodes("adopt app w=app-world-1", "[web web-2 w]");
    expect_nodes("adopt app", "[web web-2 w]");
    expect_nodes("release web app/world", "[web-2]");
    expect_nodes("adopt web", "[web-2 web-1]");
    expect_nodes("release app-web-2", "[web-1]");
    expect_nodes("adopt web", "[web-1 web-2]");
    expect_nodes("release app", "[]");
    json_decref(list);
}

static void a_sidecar_needs_no_files_of_its_own(void **state)
{
    (void)state;
    json_t *list = json_array();
    start_engine();
    start_severd(NULL);
    add_service(list, "web", 1, A);
    add_service(list, "side", 1, HOME);
    write_file("/run/containers/app-side-1/json",
               words("{\"Id\":\"%064d\",\"Name\":\"/app-side-1\",\"State\":{\"Pid\":%d},"
                     "\"HostConfig\":{\"NetworkMode\":\"container:%064d\"}}",
                     id_of(HOME), idlers[A].pid, id_of(A)));
    expect_script("severctl adopt app", 0,
                  "side was skipped: it shares another container's network");
    expect_script("severctl release; severctl adopt side", 0, "10.1.0.2");
    json_decref(list);
}

static int count_sockets_and_namespaces(void)
{
    must(words("ls -l /proc/%d/fd 2>&1 | grep -cE 'socket:|net:|/netns/|bpf|pidfd|> /$'",
               severd.pid));
    return (int)strtol(text_get(&printed), NULL, 10);
}

static void a_node_stays_adopted_while_its_target_exists(void **state)
{
    (void)state;
    add_place(C, 1);
    idle_at(C, "");
    start_engine();
    start_container(id_of(1));
    start_severd(NULL);
    assert_null(node_of(A));
    int held = count_sockets_and_namespaces();
    expect_script(words("severctl adopt a=shop b c=%d", idlers[C].pid), 0, "shop");
    cut(B, A);
    cut(B, C);
    expect_cut(B, C, 1);
    child_kill(&idlers[C]);
    await(!node_of(C));
    expect_whole(B, C, 1);

    report_state(id_of(1), 0);
    child_kill(&idlers[A]);
    await(has_text(node_of(A), "state", "stopped"));
    ip(A, "link delete eth1");
    delete_place(A);
    add_place(A, 1);
    start_container(id_of(2));
    await(is_adopted(A, 2) && has_text(node_of(A), "id", words("%064d", id_of(2))));
    expect_cut(B, A, 1);
    expect_whole(A, B, 1);

    unlink("/run/containers/shop/json");
    child_kill(&idlers[A]);
    for (enum place place = A; place <= C; place++)
        delete_place(place);
    await(poll(NULL, 0, 20) == 0 && json_array_size(get("/v1/nodes", "nodes")) == 0);
    assert_int_equal(json_array_size(get("/v1/partitions", "partitions")), 0);
    await(count_sockets_and_namespaces() <= held);
    await((ip(HOST, "link show type veth"), printed.length == 0));
}

static void a_recreated_container_is_cut_before_it_runs(void **state)
{
    (void)state;
    start_engine();
    start_container(id_of(1));
    start_severd(NULL);
    must("severctl adopt a=shop b");
    cut(A, B);
    /* Docker does not respond while it starts a container. */
    write_file("/run/containers/shop/json", NO_ANSWER);
    child_kill(&idlers[A]);
    await(has_text(node_of(A), "state", "stopped"));
    ip(A, "link delete eth1");
    delete_place(A);
    add_place(A, 1);
    write_file("/run/containers/json", words("[{\"Names\":[\"/shop2\"],\"Id\":\"%064d\"},"
                                             "{\"Names\":[\"/shop\"],\"Id\":\"%064d\"}]",
                                             id_of(3), id_of(2)));
    prepare_container(id_of(2));
    await(is_adopted(A, 2) && has_text(node_of(A), "id", words("%064d", id_of(2))));
    expect_cut(A, B, 1);
}

/* The container publishes `count` UDP ports from `first` on, and 5301 on the loopback address. */
static void publish(pid_t pid, int first, int count)
{
    json_t *bindings = json_array();
    for (int i = 0; i < count; i++)
        json_array_append_new(bindings, json_pack("{s:s, s:s}", "HostIp", "0.0.0.0", "HostPort",
                                                  words("%d", first + i)));
    json_array_append_new(bindings,
                          json_pack("{s:s, s:s}", "HostIp", "127.0.0.1", "HostPort", "5301"));
    json_t *answer = json_pack("{s:s, s:s, s:{s:i}, s:{s:{s:n, s:o}}}", "Id",
                               words("%064d", id_of(1)), "Name", "/shop", "State", "Pid", pid,
                               "NetworkSettings", "Ports", "1/tcp", "53/udp", bindings);
    assert_int_equal(json_dump_file(answer, "/run/containers/shop/json", 0), 0);
    json_decref(answer);
}

static bool publishes(json_int_t port)
{
    return json_integer_value(json_array_get(json_object_get(node_of(A), "published"), 0)) == port;
}

/* The socket on the host takes the place of docker-proxy. */
static void a_partition_covers_a_relayed_port(void **state)
{
    (void)state;
    start_engine();
    start_process(A, id_of(1));
    publish(idlers[A].pid, 5300, 1);
    start_severd(NULL);
    must("severctl adopt a=shop b; severctl isolate a");
    while (!is_dropped(B, A, open_pair_on(B, HOST, "10.1.0.1", SOCK_DGRAM, 5300)))
        require_fail_open("a datagram has reached the published port");
    assert_int_equal(count_copies(open_pair_on(B, HOST, "10.1.0.1", SOCK_DGRAM, 5301)), 1);
    assert_int_equal(count_copies(open_pair_on(A, HOST, "10.1.0.1", SOCK_DGRAM, 5300)), 1);
    child_kill(&idlers[A]);
    report_state(id_of(1), 0);
    await(has_text(node_of(A), "state", "stopped"));
    prepare_container(id_of(1));
    await(has_text(node_of(A), "state", "adopted"));
    publish(unborn, 5302, 1);
    await(publishes(5302));
    await(is_dropped(B, A, open_pair_on(B, HOST, "10.1.0.1", SOCK_DGRAM, 5302)));
    assert_int_equal(count_copies(open_pair_on(B, HOST, "10.1.0.1", SOCK_DGRAM, 5300)), 1);
}

static void a_possible_bypass_is_reported(void **state)
{
    (void)state;
    static const char warning[] = "warning: traffic may bypass a partition of a: severd knows only";
    start_engine();
    start_process(A, id_of(1));
    publish(idlers[A].pid, 6000, 512);
    start_severd(NULL);
    expect_script("severctl adopt a=shop b", 0, warning);
    expect_script("severctl isolate b", 0, warning);
    expect_script("severctl split a / b", 0, warning);
}

/* --- permissions --- */

enum { MEMBER = 65531, STRANGER = 65532, ENGINE_GROUP = 65530 };

static const char *const on_loopback[] = {"--listen", "127.0.0.1:8474", NULL};

static void request_as(int user, const char *command, int code, const char *part)
{
    visit(HOST);
    expect_script(
        words(
            "setpriv --reuid=%d --regid=%d --clear-groups severctl --url http://127.0.0.1:8474 %s",
            user, user, command),
        code, part);
    visit(HOME);
}

static void access_to_roots_container_runtime_permits_adoption(void **state)
{
    (void)state;
    static const char *const guarded[] = {"adopt a",          "cut a world",
                                          "delay '*->*' 1ms", "capture --duration 1ms",
                                          "lab connections",  "release"};
    if (!network.root)
        skip_because("only root can be two users");
    must(words("cd /run; cp /etc/passwd /etc/group .; echo engine:x:%d:member >>group\n"
               "printf '%%s:x:%%d:65534::/:\\n' member %d stranger %d >>passwd\n"
               "mount --bind passwd /etc/passwd; mount --bind group /etc/group",
               ENGINE_GROUP, MEMBER, STRANGER));
    start_engine();
    start_severd(on_loopback);
    assert_int_equal(chmod(MOCK_ENGINE, 0660), 0);
    assert_int_equal(chown(MOCK_ENGINE, MEMBER, ENGINE_GROUP), 0);
    request_as(MEMBER, "adopt a", 1,
               "SEVER_TOKEN"); /* The user's own runtime grants no permission. */
    assert_int_equal(chown(MOCK_ENGINE, 0, ENGINE_GROUP), 0);
    request_as(MEMBER, "lab up n1", 1, "SEVER_TOKEN");
    for (size_t i = 0; i < sizeof(guarded) / sizeof(guarded[0]); i++) {
        json_int_t version = json_integer_value(get("/v1/status", "ruleset_version"));
        request_as(STRANGER, guarded[i], 1, "root's container runtime, or use a token");
        assert_int_equal(json_integer_value(get("/v1/status", "ruleset_version")), version);
        request_as(MEMBER, guarded[i], 0, "");
    }
}

static void access_to_roots_podman_socket_permits_adoption(void **state)
{
    (void)state;
    if (!network.root)
        skip_because("only root can be two users");
    must("mkdir -p /run/podman /run/bin; ln -s /bin/false /run/bin/podman");
    assert_int_equal(mknod("/run/podman/podman.sock", S_IFSOCK | 0600, 0), 0);
    setenv("PATH", words("/run/bin:%s", getenv("PATH")), 1);
    unsetenv("CONTAINER_HOST");
    start_severd(on_loopback);
    setenv("CONTAINER_HOST", "none", 1);
    request_as(NOBODY, "adopt /run/netns/a", 1, "SEVER_TOKEN");
    assert_int_equal(chmod("/run/podman/podman.sock", 0666), 0);
    request_as(NOBODY, "adopt /run/netns/a", 0, "10.1.0.2");
    must("rm -r /run/podman /run/bin");
}

static void the_token_permits_adoption(void **state)
{
    (void)state;
    if (!network.root)
        skip_because("only root can be two users");
    setenv("SEVER_TOKEN", "s3cret", 1);
    start_severd(on_loopback);
    request_as(STRANGER, "adopt a", 0, "10.1.0.2");
    request_as(STRANGER, "cut a peers", 0, "");
    unsetenv("SEVER_TOKEN");
    request_as(STRANGER, "release", 1, "token");
    stop_severd();
    expect_whole(A, B, 1);
}

/* --- podman, with all its files in the test's /run; containers have this machine's /usr --- */

enum { PUBLISHED = 5353 };
static bool has_podman;

static void configure_podman(void)
{
    must("mount -t tmpfs tmpfs /dev/shm; mkdir -p /run/lock /run/image/usr /run/image/etc\n"
         "ln -s usr/bin usr/lib usr/lib64 /run/image");
    write_file("/run/storage.conf",
               "[storage]\ndriver='vfs'\ngraphroot='/run/graph'\nrunroot='/run/state'\n");
    write_file("/run/containers.conf",
               words("[containers]\ndefault_ulimits=['nofile=1024:1024','nproc=1024:1024']\n"
                     "log_driver='k8s-file'\n"
                     "[network]\nnetwork_backend='netavark'\nnetwork_config_dir='/run/networks'\n"
                     "[engine]\ncgroup_manager='cgroupfs'\nevents_logger='none'\n%s",
                     try_script("command -v runc") ? "" : "runtime='runc'\n"));
    setenv("CONTAINERS_STORAGE_CONF", "/run/storage.conf", 1);
    setenv("CONTAINERS_CONF", "/run/containers.conf", 1);
    unsetenv("CONTAINER_HOST");
    has_podman = true;
}

static int podman(const char *command)
{
    visit(HOST);
    int code = try_script(words("podman %s", command));
    visit(HOME);
    if (code)
        print_message("podman %s: %s", command, text_get(&printed));
    return code;
}

static int run_container(enum place place, const char *options)
{
    return podman(
        words("run -d --name %s --network shop --ip %s --mac-address 02:00:00:00:01:%02u %s "
              "-v /usr:/usr:ro --rootfs /run/image sleep 300",
              names[place], address_of(place, 1, 4), place, options));
}

static pid_t pid_of(enum place place)
{
    return (pid_t)json_integer_value(json_object_get(node_of(place), "pid"));
}

static int end_podman(void **state)
{
    int code = has_podman ? podman("rm -af -t 0") : 0;
    setenv("CONTAINER_HOST", "none", 1);
    return end_all(state) || code;
}

static void podman_containers_are_adopted_cut_and_healed(void **state)
{
    (void)state;
    static const char a[] = "10.1.0.2", b[] = "10.1.0.3", look_up[] = "exec a getent ahostsv4 b";
    if (sanitized)
        skip_because("podman's time is spent only in a build without sanitizers");
    if (!network.root || try_script("command -v podman"))
        skip_because("it needs root and podman");
    make_place(HOST);
    configure_podman();
    if (podman("network create --subnet 10.1.0.0/24 shop") || run_container(A, "") ||
        run_container(B, words("-p %d:%d/udp", PUBLISHED, PUBLISHED)) || podman(look_up))
        skip_because("podman can't run containers that find each other here");
    start_severd(NULL);
    expect_script("severctl adopt a b", 0, "eth0 10.1.0.3");
    pid_t first = pid_of(B);
    name_place(A, pid_of(A));
    name_place(B, first);
    expect_copies_at(A, B, b, 1);

    must("severctl cut a b");
    expect_cut_at(A, B, b);
    assert_int_equal(podman(look_up), 0);
    assert_non_null(strstr(text_get(&printed), b));
    assert_int_equal(count_copies(open_pair_on(HOST, B, "10.1.0.1", SOCK_DGRAM, PUBLISHED)), 1);

    delete_place(B);
    assert_int_equal(podman("stop -t 0 b") || podman("start b"), 0);
    await(pid_of(B) != first && is_adopted(B, 1));
    name_place(B, pid_of(B));
    expect_cut_at(A, B, b);
    expect_cut_at(B, A, a);

    kill_severd();
    expect_copies_at(A, B, b, 1);
    expect_copies_at(B, A, a, 1);

    delete_place(A);
    delete_place(B);
    start_severd(NULL);
    must("severctl adopt b");
    assert_int_equal(podman("rm -af -t 0"), 0);
    await(poll(NULL, 0, 20) == 0 && !node_of(B));
}

int main(int argc, char **argv)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(adoption_of_several_targets_is_atomic),
        TEST(a_project_is_adopted_as_it_grows_and_released_by_any_name),
        TEST(a_sidecar_needs_no_files_of_its_own),
        TEST(a_node_stays_adopted_while_its_target_exists),
        TEST(a_recreated_container_is_cut_before_it_runs),
        TEST(a_partition_covers_a_relayed_port),
        TEST(a_possible_bypass_is_reported),
        TEST(access_to_roots_container_runtime_permits_adoption),
        TEST(access_to_roots_podman_socket_permits_adoption),
        TEST(the_token_permits_adoption),
        cmocka_unit_test_teardown(podman_containers_are_adopted_cut_and_healed, end_podman),
    };
    (void)argc;
    network_begin(argv[0]);
    return cmocka_run_group_tests_name("adopt/targets", tests, NULL, NULL);
}
