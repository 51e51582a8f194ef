#include "tests/integration/severd/adopt_fixture.h"

struct severd severd;
struct lapses_state lapses;

/* --- severd --- */

/* Becomes the owner of the namespaces, but stays outside them and has no capabilities. */
static void become_ordinary(struct severd *started)
{
    if (network.root ? chown(started->directory, NOBODY, NOBODY) || setgroups(0, NULL) ||
                           setgid(NOBODY) || setuid(NOBODY)
                     : prctl(PR_SET_SECUREBITS, SECBIT_NOROOT))
        _exit(126);
}

void start_severd(const char *const *options)
{
    char programs[PATH_MAX];
    visit(network.rootless ? HOME : HOST);
    severd_launch(&severd, "2", options, network.rootless ? become_ordinary : NULL);
    visit(HOME);
    severd_await_log(&severd, "ready: control");
    files_find_built("bin", programs, sizeof(programs));
    setenv("PATH", words("%s:%s", programs, getenv("PATH")), 1);
    setenv("SEVER_URL", severd.url, 1);
    lapses.seen = lapses.excuses = 0;
}

void stop_severd(void)
{
    struct severd ending = severd;
    severd.pid = 0;
    if (ending.pid)
        severd_stop(&ending);
}

void kill_severd(void)
{
    if (!severd.pid)
        return;
    kill(severd.pid, SIGKILL);
    waitpid(severd.pid, NULL, 0);
    wire_client_destroy(severd.client);
    close(severd.log_fd);
    files_remove_directory(severd.directory);
    severd.pid = 0;
}

int end_all(void **state)
{
    (void)state;
    visit(HOME);
    for (enum place place = HOST; place < PLACES; place++)
        delete_place(place);
    stop_severd();
    return 0;
}

json_t *get(const char *path, const char *key)
{
    static json_t *answer;
    json_t *next = severd_request(&severd, "GET", path, NULL);
    json_decref(answer);
    answer = next;
    return json_object_get(answer, key);
}

bool has_text(json_t *object, const char *key, const char *text)
{
    const char *value = json_string_value(json_object_get(object, key));
    return value && strcmp(value, text) == 0;
}

json_t *find(json_t *list, const char *key, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (has_text(json_array_get(list, i), key, text))
            return json_array_get(list, i);
    return NULL;
}

json_t *node_of(enum place place)
{
    return find(get("/v1/adopted", "nodes"), "name", names[place]);
}

bool is_adopted(enum place place, size_t addresses)
{
    json_t *node = node_of(place), *devices = json_object_get(node, "devices");
    for (size_t i = 0; i < json_array_size(devices); i++)
        addresses -= json_array_size(json_object_get(json_array_get(devices, i), "addresses"));
    return has_text(node, "state", "adopted") && addresses == 0;
}

const char *link_of(enum place from, enum place to)
{
    return words("%s->%s", names[from], names[to]);
}

void cut(enum place from, enum place to)
{
    severd_send(&severd, "POST", "/v1/partitions",
                json_pack("{s:[s]}", "links", link_of(from, to)));
}

void heal(void)
{
    severd_send(&severd, "DELETE", "/v1/partitions", NULL);
}

json_int_t count_cut(enum place from, enum place to)
{
    json_t *link =
        find(get(words("/v1/links?node=%s", names[from]), "links"), "link", link_of(from, to));
    return json_integer_value(json_object_get(json_object_get(link, "dropped"), "cut"));
}

json_int_t count_lapses(void)
{
    return json_integer_value(get("/v1/adopted", "lapses"));
}

void require_fail_open(const char *what)
{
    if (monotonic_now_ns() < lapses.over_ns) { /* A fail-open interval is counted before it ends. */
        poll(NULL, 0, 20);
        return;
    }
    print_message("%s: is there a lapse?\n", what);
    await(count_lapses() > lapses.seen);
    lapses.seen = count_lapses();
    lapses.over_ns = monotonic_now_ns() + 2 * NS_PER_S;
    assert_compare(++lapses.excuses, <=, EXCUSES_MAX);
    note_repetition("severd stalled, and reported that packets bypassed it");
}

/* --- sockets --- */

int socket_at(enum place place, int family, int type)
{
    visit(place);
    int fd = socket(family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    visit(HOME);
    assert_compare(fd, >=, 0);
    return fd;
}

bool is_ready(int fd, short events, int wait_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = events}, 1, wait_ms) > 0;
}

struct pair open_pair_on(enum place from, enum place to, const char *host, int type, uint16_t port)
{
    struct address far, any;
    assert_int_equal(address_parse_host(host, &far, NULL), 0);
    int family = far.storage.ss_family;
    assert_int_equal(address_parse_host(family == AF_INET ? "0.0.0.0" : "::", &any, NULL), 0);
    address_set_port(&far, port);
    address_set_port(&any, port);
    struct pair pair = {socket_at(from, family, type), socket_at(to, family, type)};
    assert_int_equal(bind(pair.receiver, (struct sockaddr *)&any.storage, any.length), 0);
    assert_true(type == SOCK_DGRAM || listen(pair.receiver, 1) == 0);
    assert_true(connect(pair.sender, (struct sockaddr *)&far.storage, far.length) == 0 ||
                errno == EINPROGRESS);
    return pair;
}

struct pair open_pair(enum place from, enum place to, const char *host, int type)
{
    static uint16_t port = 10000;
    return open_pair_on(from, to, host, type, port++);
}

void close_pair(struct pair pair)
{
    static const struct linger at_once = {.l_onoff = 1};
    setsockopt(pair.sender, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
    setsockopt(pair.receiver, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
    close(pair.sender);
    close(pair.receiver);
}

void send_byte(int fd, char byte)
{
    assert_int_equal(send(fd, &byte, 1, 0), 1);
}

int count_copies(struct pair pair)
{
    int copies = -1;
    char byte = 0;
    send_byte(pair.sender, '1');
    /* A datagram that waits for ARP can be overtaken. */
    is_ready(pair.receiver, POLLIN, WAIT_LIMIT_MS);
    send_byte(pair.sender, '2');
    while (byte != '2' && is_ready(pair.receiver, POLLIN, WAIT_LIMIT_MS) &&
           read(pair.receiver, &byte, 1) == 1)
        copies++;
    /* A late copy would otherwise reach the next socket that has this port. */
    for (int i = 1; byte == '2' && i < copies && is_ready(pair.receiver, POLLIN, WAIT_LIMIT_MS);
         i++)
        assert_int_equal(read(pair.receiver, &(char){0}, 1), 1);
    close_pair(pair);
    return byte == '2' ? copies : -1;
}

void expect_copies_at(enum place from, enum place to, const char *address, int copies)
{
    char host[ADDRESS_HOST_MAX];
    snprintf(host, sizeof(host), "%s", address);
    int got;
    while ((got = count_copies(open_pair(from, to, host, SOCK_DGRAM))) != copies)
        require_fail_open(
            words("%s, at %s: %d copies, not %d", link_of(from, to), host, got, copies));
}

bool is_dropped(enum place from, enum place to, struct pair pair)
{
    enum { SENT = 5 }; /* This exceeds the kernel's own traffic in that time. */
    json_int_t before = count_cut(from, to);
    for (int i = 0; i < SENT; i++)
        send_byte(pair.sender, 'x');
    await(is_ready(pair.receiver, POLLIN, 0) || count_cut(from, to) >= before + SENT);
    bool arrived = is_ready(pair.receiver, POLLIN, 0);
    close_pair(pair);
    return !arrived;
}

void expect_cut_at(enum place from, enum place to, const char *address)
{
    char host[ADDRESS_HOST_MAX];
    snprintf(host, sizeof(host), "%s", address);
    while (!is_dropped(from, to, open_pair(from, to, host, SOCK_DGRAM)))
        require_fail_open(
            words("%s, at %s: a datagram has crossed the cut", link_of(from, to), host));
}

void expect_cut(enum place from, enum place to, int net)
{
    expect_cut_at(from, to, address_of(to, net, 4));
    expect_cut_at(from, to, address_of(to, net, 6));
}

void expect_copies(enum place from, enum place to, int net, int copies)
{
    expect_copies_at(from, to, address_of(to, net, 4), copies);
    expect_copies_at(from, to, address_of(to, net, 6), copies);
}

void expect_whole(enum place from, enum place to, int net)
{
    expect_copies(from, to, net, 1);
}

struct pair greet(struct pair pair)
{
    char byte;
    struct address client = {.length = sizeof(client.storage)};
    send_byte(pair.sender, 'x');
    assert_true(is_ready(pair.receiver, POLLIN, WAIT_LIMIT_MS));
    recvfrom(pair.receiver, &byte, 1, 0, (struct sockaddr *)&client.storage, &client.length);
    assert_int_equal(connect(pair.receiver, (struct sockaddr *)&client.storage, client.length), 0);
    send_byte(pair.receiver, 'x');
    assert_true(is_ready(pair.sender, POLLIN, WAIT_LIMIT_MS));
    assert_int_equal(read(pair.sender, &byte, 1), 1);
    return pair;
}

struct pair way_back(struct pair pair)
{
    return (struct pair){dup(pair.receiver), dup(pair.sender)};
}
