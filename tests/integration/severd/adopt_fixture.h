/* Runs severd beside the network of adopt_network.h, and checks which datagrams arrive. */
#ifndef SEVER_TESTS_INTEGRATION_SEVERD_ADOPT_FIXTURE_H
#define SEVER_TESTS_INTEGRATION_SEVERD_ADOPT_FIXTURE_H

#include <grp.h>

#include <linux/securebits.h>

#include "tests/integration/lib/severd.h"
#include "tests/integration/severd/adopt_network.h"

enum { NOBODY = 65534, WAIT_LIMIT_MS = 20000, EXCUSES_MAX = 5 };

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
static const bool sanitized = true;
#else
static const bool sanitized = false;
#endif

extern struct severd severd;
struct lapses_state {
    json_int_t seen;
    int excuses;
    uint64_t over_ns;
};
extern struct lapses_state lapses;

#define await(condition)                                                                           \
    for (uint64_t end_ns_ = monotonic_now_ns() + WAIT_LIMIT_MS * NS_PER_MS; !(condition);          \
         poll(NULL, 0, 2))                                                                         \
        if (monotonic_now_ns() > end_ns_)                                                          \
    fail_msg("in vain: %s", #condition)

/* --- severd --- */

void start_severd(const char *const *options);
void stop_severd(void);
void kill_severd(void);
int end_all(void **state);

/* Returns a member of the response, which is valid until the next request. */
json_t *get(const char *path, const char *key);

bool has_text(json_t *object, const char *key, const char *text);
json_t *find(json_t *list, const char *key, const char *text);
json_t *node_of(enum place place);

/* `addresses` is the expected total over all devices. */
bool is_adopted(enum place place, size_t addresses);

const char *link_of(enum place from, enum place to);
void cut(enum place from, enum place to);
void heal(void);
json_int_t count_cut(enum place from, enum place to);
json_int_t count_lapses(void);

/* On a loaded machine, severd may stall until packets bypass it. Returns if severd reports a new
 * fail-open interval, so that the caller can retry. Otherwise it fails the test. */
void require_fail_open(const char *what);

/* --- sockets --- */

int socket_at(enum place place, int family, int type);
bool is_ready(int fd, short events, int wait_ms);

struct pair {
    int sender, receiver; /* For a stream, `receiver` is the listener. */
};

struct pair open_pair_on(enum place from, enum place to, const char *host, int type, uint16_t port);

/* Each pair gets a new port, so that it receives no packets of an earlier pair. */
struct pair open_pair(enum place from, enum place to, const char *host, int type);

/* Completes a UDP flow, so that both ends have sent a datagram. */
struct pair greet(struct pair pair);
struct pair way_back(struct pair pair); /* Returns copies of the sockets in reverse roles. */

/* Closes with a reset, because a closing connection would keep its namespace alive. */
void close_pair(struct pair pair);

void send_byte(int fd, char byte);

/* Counts the copies of a datagram that arrive before the next one. Returns -1 if that is lost. */
int count_copies(struct pair pair);

void expect_copies_at(enum place from, enum place to, const char *address, int copies);

/* Uses severd's drop counter instead of waiting for a timeout. */
bool is_dropped(enum place from, enum place to, struct pair pair);

void expect_cut_at(enum place from, enum place to, const char *address);

/* Checks the receiver's IPv4 and IPv6 addresses on network `net`. */
void expect_cut(enum place from, enum place to, int net);

void expect_copies(enum place from, enum place to, int net, int copies);
void expect_whole(enum place from, enum place to, int net);

#endif
