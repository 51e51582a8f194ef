/* A severd beside the network of adopt_network.h, and what becomes of datagrams there. */
#ifndef SEVER_TESTS_INTEGRATION_ADOPT_FIXTURE_H
#define SEVER_TESTS_INTEGRATION_ADOPT_FIXTURE_H

#include <grp.h>

#include <linux/securebits.h>

#include "tests/integration/adopt_network.h"
#include "tests/integration/severd.h"

enum { NOBODY = 65534, PATIENCE_MS = 20000, EXCUSES_MAX = 5 };

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
static const bool sanitized = true;
#else
static const bool sanitized = false;
#endif

static struct severd severd;
static struct {
    json_int_t seen;
    int excuses;
    uint64_t over_ns;
} lapses;

#define await(condition)                                                                           \
    for (uint64_t end_ns_ = monotonic_now_ns() + PATIENCE_MS * NS_PER_MS; !(condition);            \
         poll(NULL, 0, 2))                                                                         \
        if (monotonic_now_ns() > end_ns_)                                                          \
    fail_msg("in vain: %s", #condition)

static inline void skip_because(const char *reason)
{
    print_message("skipped: %s\n", reason);
    skip();
}

/* --- severd --- */

/* The owner of the places, outside of them and without a capability. */
static inline void become_ordinary(struct severd *started)
{
    if (network.root ? chown(started->directory, NOBODY, NOBODY) || setgroups(0, NULL) ||
                           setgid(NOBODY) || setuid(NOBODY)
                     : prctl(PR_SET_SECUREBITS, SECBIT_NOROOT))
        _exit(126);
}

static inline void start_severd(const char *const *options)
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

static inline void stop_severd(void)
{
    struct severd ending = severd;
    severd.pid = 0;
    if (ending.pid)
        severd_stop(&ending);
}

static inline void kill_severd(void)
{
    if (!severd.pid)
        return;
    kill(severd.pid, SIGKILL);
    waitpid(severd.pid, NULL, 0);
    wire_client_destroy(severd.client);
    close(severd.log_fd);
    files_remove_folder(severd.directory);
    severd.pid = 0;
}

static inline int end_all(void **state)
{
    (void)state;
    visit(HOME);
    for (enum place place = HOST; place < PLACES; place++)
        delete_place(place);
    stop_severd();
    return 0;
}

/* A member of the answer, until the next one. */
static inline json_t *get(const char *path, const char *key)
{
    static json_t *answer;
    json_t *next = severd_ask(&severd, "GET", path, NULL);
    json_decref(answer);
    answer = next;
    return json_object_get(answer, key);
}

static inline bool has_text(json_t *object, const char *key, const char *text)
{
    const char *value = json_string_value(json_object_get(object, key));
    return value && strcmp(value, text) == 0;
}

static inline json_t *find(json_t *list, const char *key, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (has_text(json_array_get(list, i), key, text))
            return json_array_get(list, i);
    return NULL;
}

static inline json_t *node_of(enum place place)
{
    return find(get("/v1/adopted", "nodes"), "name", names[place]);
}

/* With that many addresses on all its devices. */
static inline bool is_adopted(enum place place, size_t addresses)
{
    json_t *node = node_of(place), *devices = json_object_get(node, "devices");
    for (size_t i = 0; i < json_array_size(devices); i++)
        addresses -= json_array_size(json_object_get(json_array_get(devices, i), "addresses"));
    return has_text(node, "state", "adopted") && addresses == 0;
}

static inline const char *link_of(enum place from, enum place to)
{
    return words("%s->%s", names[from], names[to]);
}

static inline void cut(enum place from, enum place to)
{
    severd_tell(&severd, "POST", "/v1/partitions",
                json_pack("{s:[s]}", "links", link_of(from, to)));
}

static inline void heal(void)
{
    severd_tell(&severd, "DELETE", "/v1/partitions", NULL);
}

static inline json_int_t count_cut(enum place from, enum place to)
{
    json_t *link =
        find(get(words("/v1/links?node=%s", names[from]), "links"), "link", link_of(from, to));
    return json_integer_value(json_object_get(json_object_get(link, "dropped"), "cut"));
}

static inline json_int_t count_lapses(void)
{
    return json_integer_value(get("/v1/adopted", "lapses"));
}

/* A loaded machine may keep severd waiting until packets pass unjudged. What has gone wrong may be
 * tried again if severd admits to a new lapse; else the test fails. */
static inline void excuse(const char *what)
{
    if (monotonic_now_ns() < lapses.over_ns) { /* it is counted before it has ended */
        poll(NULL, 0, 20);
        return;
    }
    print_message("%s: is there a lapse?\n", what);
    await(count_lapses() > lapses.seen);
    lapses.seen = count_lapses();
    lapses.over_ns = monotonic_now_ns() + 2 * NS_PER_S;
    assert_compare(++lapses.excuses, <=, EXCUSES_MAX);
}

/* --- sockets --- */

static inline int socket_at(enum place place, int family, int type)
{
    visit(place);
    int fd = socket(family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    visit(HOME);
    assert_compare(fd, >=, 0);
    return fd;
}

static inline bool is_ready(int fd, short events, int wait_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = events}, 1, wait_ms) > 0;
}

struct pair {
    int sender, receiver; /* of a stream: its listener */
};

static inline struct pair open_pair_on(enum place from, enum place to, const char *host, int type,
                                       uint16_t port)
{
    struct address far, any;
    assert_int_equal(address_parse_host(host, &far, NULL), 0);
    int family = far.storage.ss_family;
    address_parse_host(family == AF_INET ? "0.0.0.0" : "::", &any, NULL);
    address_set_port(&far, port);
    address_set_port(&any, port);
    struct pair pair = {socket_at(from, family, type), socket_at(to, family, type)};
    assert_int_equal(bind(pair.receiver, (struct sockaddr *)&any.storage, any.length), 0);
    assert_true(type == SOCK_DGRAM || listen(pair.receiver, 1) == 0);
    assert_true(connect(pair.sender, (struct sockaddr *)&far.storage, far.length) == 0 ||
                errno == EINPROGRESS);
    return pair;
}

/* Each on a port of its own, where nothing of an earlier one arrives. */
static inline struct pair open_pair(enum place from, enum place to, const char *host, int type)
{
    static uint16_t port = 10000;
    return open_pair_on(from, to, host, type, port++);
}

/* By a reset: a connection that is still ending would keep its namespace. */
static inline void close_pair(struct pair pair)
{
    static const struct linger at_once = {.l_onoff = 1};
    setsockopt(pair.sender, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
    setsockopt(pair.receiver, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
    close(pair.sender);
    close(pair.receiver);
}

static inline void send_byte(int fd, char byte)
{
    assert_int_equal(send(fd, &byte, 1, 0), 1);
}

/* How often one datagram arrives, before the next one does; -1: that never comes. */
static inline int count_copies(struct pair pair)
{
    int copies = -1;
    char byte = 0;
    send_byte(pair.sender, '1');
    is_ready(pair.receiver, POLLIN, PATIENCE_MS); /* while it waits for ARP it can be overtaken */
    send_byte(pair.sender, '2');
    while (byte != '2' && is_ready(pair.receiver, POLLIN, PATIENCE_MS) &&
           read(pair.receiver, &byte, 1) == 1)
        copies++;
    close_pair(pair);
    return byte == '2' ? copies : -1;
}

static inline void expect_copies_at(enum place from, enum place to, const char *address, int copies)
{
    char host[ADDRESS_HOST_MAX];
    snprintf(host, sizeof(host), "%s", address);
    int got;
    while ((got = count_copies(open_pair(from, to, host, SOCK_DGRAM))) != copies)
        excuse(words("%s, at %s: %d copies, not %d", link_of(from, to), host, got, copies));
}

/* Silence is not waited for: severd counts what it has dropped. */
static inline bool is_dropped(enum place from, enum place to, struct pair pair)
{
    enum { SENT = 5 }; /* more than kernels say by themselves meanwhile */
    json_int_t before = count_cut(from, to);
    for (int i = 0; i < SENT; i++)
        send_byte(pair.sender, 'x');
    await(is_ready(pair.receiver, POLLIN, 0) || count_cut(from, to) >= before + SENT);
    bool arrived = is_ready(pair.receiver, POLLIN, 0);
    close_pair(pair);
    return !arrived;
}

static inline void expect_cut_at(enum place from, enum place to, const char *address)
{
    char host[ADDRESS_HOST_MAX];
    snprintf(host, sizeof(host), "%s", address);
    while (!is_dropped(from, to, open_pair(from, to, host, SOCK_DGRAM)))
        excuse(words("%s, at %s: a datagram has crossed the cut", link_of(from, to), host));
}

/* By IPv4 and IPv6, to its addresses on that network. */
static inline void expect_cut(enum place from, enum place to, int net)
{
    expect_cut_at(from, to, address_of(to, net, 4));
    expect_cut_at(from, to, address_of(to, net, 6));
}

static inline void expect_copies(enum place from, enum place to, int net, int copies)
{
    expect_copies_at(from, to, address_of(to, net, 4), copies);
    expect_copies_at(from, to, address_of(to, net, 6), copies);
}

static inline void expect_whole(enum place from, enum place to, int net)
{
    expect_copies(from, to, net, 1);
}

#endif
